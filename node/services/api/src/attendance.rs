//! JSON types for check-in: searching for tickets at the door, undoing scans and counting attendance.

use onsale_tickets::bundle::Passage;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// Without `scan_id` and `gate`, the ticket's last scan is undone. A paired phone must send both.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct UndoScan {
    /// The ticket's ID or number.
    pub ticket: String,
    pub scan_id: Option<u64>,
    pub gate: Option<String>,
}

#[derive(Serialize, JsonSchema)]
pub struct CheckedOut {
    pub checked_out: usize,
}

#[derive(Serialize, JsonSchema)]
pub struct AreaAttendance {
    /// Null for the tickets that were refunded after their entry.
    pub section: Option<u16>,
    pub name: String,
    pub inside: u32,
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct DoorSearch {
    /// A barcode, a ticket number, or parts of a buyer's or holder's name.
    pub q: String,
}

#[derive(Serialize, JsonSchema)]
pub struct DoorMatches {
    /// At most 100.
    pub tickets: Vec<DoorMatch>,
    pub has_more: bool,
}

#[derive(Serialize, JsonSchema)]
pub struct DoorMatch {
    pub id: String,
    /// The number with its check letters.
    pub number: String,
    #[serde(rename = "type")]
    pub kind: String,
    pub place: String,
    pub holder: String,
    /// Empty if the buyer has given the ticket away.
    pub buyer: String,
    /// Oldest first.
    pub scans: Vec<Passage>,
}
