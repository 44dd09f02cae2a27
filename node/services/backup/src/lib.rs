//! Continuous backup and restore. `docs/operator/backup-and-restore.md` is the operator's manual.
//!
//! ```text
//! service ──── probe      starts and stops shipping while the node runs; tests a store
//! shipping ─┬─ shipper    one group's log and snapshots, on its leader
//!           ├─ claim      which cluster a store belongs to
//!           ├─ lag        how far the store is behind the committed log
//!           └─ maintenance ── compaction, retention   merges small chunks; deletes what no restore point needs
//! drill ────┬─ verify     replays everything, through `playback`
//!           └─ restore ─┬─ cut, converge   the state at one time, or at the ends of all logs
//!                       ├─ premature       undoes what a wrong clock or date did too early
//!                       ├─ rewind          declares what happens to each later change
//!                       ├─ carry_over, gap   applies those rules; lists the changes acknowledged later
//!                       ├─ organisers      adds the organiser actors that the restore point or the map lacks
//!                       ├─ later_orders    prepares for `reapply`, which merges later orders into an event
//!                       └─ target          the new data directory
//! fence ────── predecessor   stops a cluster that was replaced; what a restored node does at its first start
//! generations             where the backup continues after a restore or a takeover
//! lost_tail               what the old backup has beyond the logs that survived a takeover
//! leftovers               deletes the gap files and the old data of a recovery
//! in_place                a restore on the nodes of the backed-up cluster
//! reader ───── history, entries, read_ahead   a group's restore points and its log
//! base, scratch           a snapshot in parts; the files that keep a replay's states out of memory
//! uploads                 the pictures, which are objects beside the logs
//! layout, store           the names and bytes of the objects; a directory or a bucket
//! ```
//!
//! Everything here blocks. In a node it runs on threads of its own, and no sale waits for it.

mod base;
mod carry_over;
mod claim;
mod compaction;
mod config;
mod converge;
mod cut;
mod directory;
pub mod drill;
pub mod encrypted;
mod entries;
pub mod fence;
pub mod gap;
pub mod generations;
mod history;
pub mod in_place;
mod lag;
mod later_orders;
mod layout;
pub mod leftovers;
pub mod lost_tail;
mod metrics;
mod organisers;
pub mod playback;
mod premature;
mod probe;
mod read_ahead;
mod reader;
pub mod reapply;
pub mod restore;
pub mod restore_point;
mod retention;
mod rewind;
mod scratch;
pub mod service;
mod shipping;
mod store;
mod target;
#[cfg(test)]
mod tests;
mod uploads;
pub mod verify;

use onsale_cluster::components::WallClock as _;
use onsale_cluster::production::SystemWallClock;

pub use self::config::BackupConfig;
pub use self::converge::{resolve_groups, resolve_sales};
pub use self::directory::open_directory;
pub use self::entries::{Entries, Item};
pub use self::history::{History, ReplayStart, Span};
pub use self::playback::{Leaderless, idle_sales};
pub use self::probe::ProbeFailure;
pub use self::reader::{Backup, Snapshot};
pub use self::store::{DerivedKey, MasterKeySource, Plaintext, Store};
pub(crate) use self::target::ensure_complete;

pub fn now_ms() -> u64 {
    SystemWallClock.now_ms()
}

fn format_time(unix_ms: u64) -> String {
    onsale_api::timestamp::format(unix_ms.min(onsale_core::bounds::TIME_MAX_MS) as i64)
}

/// Prints a command's result, ignoring a closed pipe.
pub fn print(text: impl std::fmt::Display) -> anyhow::Result<()> {
    use std::io::Write as _;
    match writeln!(std::io::stdout(), "{text}") {
        Err(error) if error.kind() == std::io::ErrorKind::BrokenPipe => Ok(()),
        result => Ok(result?),
    }
}
