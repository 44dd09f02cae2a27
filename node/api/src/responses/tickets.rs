//! Checks of ticket codes.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// Whether a ticket's code opens the gate.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct TicketCheck {
    pub is_good: bool,
    /// Of a code that is not good.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub why: String,
    /// As people read it, like 1042-3.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub number: String,
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub ticket_type: String,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub place: Option<String>,
    pub is_rotating: bool,
}

/// The key by which scanners know an event's codes.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct ScannerKey {
    pub event_id: u64,
    /// Base64 of its PEM text, as scanners take it.
    pub public_key: String,
}
