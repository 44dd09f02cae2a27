//! Continuous backup, and the way back from it. `config/backup.md` is the operator's manual.
//!
//! ```text
//! shipping ─┬─ shipper    one group's log and snapshots, on its leader
//!           ├─ claim      which cluster a place belongs to
//!           ├─ lag        what the store has, against what is committed
//!           └─ upkeep ─── compaction, retention   merges small chunks; deletes what no kept moment needs
//! drill ────┬─ verify     replays everything, through `playback`
//!           └─ restore ─┬─ cut, converge   the state at one time, or at the ends of all logs
//!                       ├─ mend, gap       what stays of later; what partners were told later
//!                       ├─ earlier         prepares for `reapply`, which merges later orders into an event
//!                       └─ target          the data directory that is made
//! reader ───── history, entries, read_ahead   which moments of a group a backup covers; its log
//! layout, store           the names and bytes of the objects; a directory or a bucket
//! ```
//!
//! Everything here blocks. In a node it runs on threads of its own, and no sale waits for it.

mod claim;
mod compaction;
mod config;
mod converge;
mod cut;
pub mod drill;
mod earlier;
mod entries;
pub mod gap;
mod history;
mod lag;
mod layout;
mod mend;
mod metrics;
mod playback;
mod read_ahead;
mod reader;
pub mod reapply;
pub mod restore;
mod retention;
mod shipper;
mod shipping;
mod source;
mod store;
mod target;
#[cfg(test)]
mod tests;
mod upkeep;
pub mod verify;
mod when;

pub use config::BackupConfig;
pub use entries::Entries;
pub use history::{History, Span, Start};
pub use playback::{Leaderless, idle_sales};
pub use reader::{Backup, Item, Snapshot};
pub use shipping::Shipping;
pub use store::Store;
pub use target::must_be_whole;

use cluster::components::WallClock as _;
use cluster::production::SystemWall;

fn now_ms() -> u64 {
    SystemWall.now_ms()
}

/// Spells Unix milliseconds for people.
fn moment(unix_ms: u64) -> String {
    crate::http::timestamp::show(unix_ms.min(domain::sale::TIME_MAX_MS) as i64)
}
