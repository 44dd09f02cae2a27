//! The check-in report, and the response to an upload of scans.

use schemars::JsonSchema;
use serde::Serialize;

#[derive(Serialize, JsonSchema)]
pub struct Uploaded {
    pub recorded: u32,
    pub unknown: u32,
    pub conflicts: Vec<Conflict>,
}

#[derive(Serialize, JsonSchema)]
pub struct GateReport {
    pub tickets: u32,
    /// The tickets that have entered at least once, including those that were refunded since.
    pub entered: u32,
    /// The tickets whose last scan is an entry.
    pub inside: u32,
    /// The membership cards whose last scan is an entry today. They are not part of `inside`.
    pub cards_inside: u32,
    /// The sections that have somebody inside.
    pub areas: Vec<crate::attendance::AreaAttendance>,
    /// The doors that the entry rules name.
    pub doors: Vec<String>,
    /// Those of `doors` that admit only to an add-on.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub reserved_doors: Vec<String>,
    pub conflicts: Vec<Conflict>,
}

/// A scan that an offline gate accepted but should have refused.
#[derive(Serialize, JsonSchema)]
pub struct Conflict {
    pub ticket: String,
    pub reason: String,
    pub gate: String,
    pub at: String,
    pub earlier_gate: Option<String>,
    pub earlier_at: Option<String>,
}
