//! The section `[shedding]` of a node's configuration.

use serde::{Deserialize, Serialize};

/// The conditions under which a node sheds calls by itself.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct SheddingConfig {
    pub automatic: bool,
    /// A checkout that takes longer suffers.
    pub slow_ms: u64,
    /// Slow checkouts count only while this many commands are under way, or this many reads come in a second.
    pub calls_least: usize,
    pub reads_per_s_least: u64,
}

impl Default for SheddingConfig {
    fn default() -> Self {
        SheddingConfig {
            automatic: true,
            slow_ms: 1_000,
            calls_least: 8_192,
            reads_per_s_least: 1_000,
        }
    }
}
