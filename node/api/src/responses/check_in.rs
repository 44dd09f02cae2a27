//! Uploads of scanners and the check-in report. Only the OpenAPI document uses these; see `after_sale`.

use schemars::JsonSchema;

#[derive(JsonSchema)]
pub struct Uploaded {
    pub recorded: u32,
    pub unknown: u32,
    pub conflicts: Vec<Conflict>,
}

#[derive(JsonSchema)]
pub struct GateReport {
    pub tickets: u32,
    pub entered: u32,
    pub conflicts: Vec<Conflict>,
}

/// A scan that an offline gate accepted but should have refused.
#[derive(JsonSchema)]
pub struct Conflict {
    pub ticket: String,
    pub reason: String,
    pub gate: String,
    pub at: String,
    pub earlier_gate: Option<String>,
    pub earlier_at: Option<String>,
}
