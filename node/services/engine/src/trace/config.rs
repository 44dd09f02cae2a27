//! The section `[trace]` of a node's configuration.

use serde::{Deserialize, Serialize};

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct TraceConfig {
    /// The share of partners' and operators' calls traced beside those whose caller asks, from 0 to 1.
    pub ratio: f64,
    /// Calls and messages traced in a second at most, over all callers.
    pub calls_per_s: u32,
    /// Where spans go by OTLP over gRPC; empty: into the log.
    pub otlp_endpoint: String,
}

impl Default for TraceConfig {
    fn default() -> Self {
        TraceConfig {
            ratio: 0.0,
            calls_per_s: 100,
            otlp_endpoint: String::new(),
        }
    }
}
