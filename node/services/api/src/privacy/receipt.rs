//! Formats and parses the receipt for an erasure of personal data.
//!
//! A receipt such as `3.120-5.77` lists each Raft group that applied the erasure, with the log index there.

use onsale_map::Indexes;

/// The reason for refusing a receipt whose erasure a restore may have undone.
pub const PREDATES_RESTORE: &str = "was issued before the cluster was restored from a backup, which may have undone the erasure. Erase again for a new receipt";

const GROUPS_MAX: usize = 4_096;

pub fn write(indexes: &Indexes) -> String {
    let parts: Vec<String> = indexes.iter().map(|(group, index)| format!("{group}.{index}")).collect();
    // Every node has applied index 0, so this receipt is always satisfied.
    if parts.is_empty() { "0.0".into() } else { parts.join("-") }
}

pub fn read(text: &str) -> Option<Indexes> {
    let parse = |part: &str| {
        let (group, index) = part.split_once('.')?;
        Some((group.parse().ok()?, index.parse().ok()?))
    };
    text.trim().splitn(GROUPS_MAX, '-').map(parse).collect()
}
