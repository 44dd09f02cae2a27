//! The section `[shedding]` of a node's configuration.

use serde::{Deserialize, Serialize};

/// The conditions under which a node sheds load automatically.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct SheddingConfig {
    pub automatic: bool,
    /// A checkout that takes longer than this counts as slow.
    pub slow_ms: u64,
    /// Slow checkouts count only with this many commands in flight, or more than `reads_per_s_least` reads per second.
    pub calls_least: usize,
    pub reads_per_s_least: u64,
}

impl Default for SheddingConfig {
    fn default() -> Self {
        SheddingConfig { automatic: true, slow_ms: 1_000, calls_least: 8_192, reads_per_s_least: 1_000 }
    }
}
