//! Settings of a node's sale actors.

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Config {
    /// The capacity of a sale's command queue. Further commands fail as busy, except for a reserve for checkouts.
    pub queue_commands: usize,
    /// The maximum number of commands in one proposal.
    pub batch_commands: usize,
    pub batch_bytes: usize,
    /// The maximum number of proposals that one sale has in flight.
    pub in_flight: usize,
    /// The maximum number of changes retained for watchers. A small sale retains eight per seat, but at least 512.
    pub changes_kept: usize,
    /// The maximum size of the journal of applied commands before a sale takes a new checkpoint. A small sale takes one
    /// at twice the size of its state, but at least 64 KiB.
    pub journal_bytes: usize,
    /// A move between groups is rolled back if it has blocked the sale's writes for this long.
    pub move_pause_max_ms: u64,
    /// How long a group keeps its copy of a sale that has moved away. If the backups of two groups end within this time
    /// of each other, one of them has a complete copy.
    pub move_keep_ms: u64,
    /// A finished sale is offloaded from memory after this long without a command, if the node has an archive.
    pub archive_after_ms: u64,
}

impl Default for Config {
    fn default() -> Self {
        Config {
            queue_commands: 65_536,
            batch_commands: 1000,
            batch_bytes: 64 << 10,
            in_flight: 32,
            changes_kept: 65_536,
            journal_bytes: 64 << 20,
            move_pause_max_ms: 2_000,
            move_keep_ms: 15_000,
            archive_after_ms: 86_400_000,
        }
    }
}
