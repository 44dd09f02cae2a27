//! The section `[trace]` of a node's configuration.

use serde::{Deserialize, Serialize};

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct TraceConfig {
    /// The fraction of calls and background work to sample, from 0 to 1, besides calls that request a trace.
    pub ratio: f64,
    /// The maximum number of calls and messages traced per second, across all callers.
    pub calls_per_s: u32,
    /// The OTLP/gRPC collector that receives spans. If empty, spans are logged.
    pub otlp_endpoint: String,
}

impl Default for TraceConfig {
    fn default() -> Self {
        TraceConfig { ratio: 0.0, calls_per_s: 100, otlp_endpoint: String::new() }
    }
}
