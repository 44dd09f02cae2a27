//! Responses for verifying ticket codes.

use onsale_units::Message;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// Whether a ticket code is valid.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct TicketCheck {
    pub is_good: bool,
    /// Why the code is not valid.
    #[serde(default, skip_serializing_if = "str::is_empty")]
    pub why: Message,
    /// The ticket number, such as 1042-3.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub number: String,
    /// The number to print and to type, such as 1042-3-KQFMB. Other events refuse it.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub typed_number: String,
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub ticket_type: String,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub place: Option<String>,
    pub is_rotating: bool,
}

/// The public key that scanners use to verify an event's ticket codes.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct ScannerKey {
    pub event_id: u64,
    /// The PEM text in base64, as scanners expect it.
    pub public_key: String,
}
