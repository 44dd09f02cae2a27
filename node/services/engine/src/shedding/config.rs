//! The section `[shedding]` of a node's configuration.

use serde::{Deserialize, Serialize};

/// The conditions under which a node sheds load automatically.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct SheddingConfig {
    pub automatic: bool,
    /// How long a call may wait for CPU time in all.
    pub slow_ms: u64,
    /// Waiting counts only with this many batches in flight, or more than `reads_per_s_least` reads per second.
    pub calls_least: usize,
    pub reads_per_s_least: u64,
}

impl Default for SheddingConfig {
    fn default() -> Self {
        SheddingConfig { automatic: true, slow_ms: 1_000, calls_least: 64, reads_per_s_least: 1_000 }
    }
}
