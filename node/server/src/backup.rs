//! Continuous backup, and the way back from it. `config/backup.md` is the operator's manual.
//!
//! ```text
//! shipping ─┬─ shipper    one group's log and snapshots, on its leader
//!           ├─ claim      which cluster a place belongs to
//!           └─ retention  deletes what no kept moment needs
//! drill ────┬─ verify     replays everything, through `playback`
//!           └─ restore ── cut, mend, gap   one moment; what stays of later; what partners were told later
//! reader ───── history    which moments of a group a backup covers
//! layout, store           the names and bytes of the objects; a folder or a bucket
//! ```
//!
//! Everything here blocks. In a node it runs on threads of its own, and no sale waits for it.

mod claim;
mod config;
mod cut;
pub mod drill;
pub mod gap;
mod history;
mod layout;
mod mend;
mod metrics;
mod playback;
mod reader;
pub mod restore;
mod retention;
mod shipper;
mod shipping;
mod source;
mod store;
#[cfg(test)]
mod tests;
pub mod verify;
mod when;

pub use config::BackupConfig;
pub use history::{History, Span, Start};
pub use playback::{Leaderless, idle_sales};
pub use reader::{Backup, Entries, Item, Snapshot};
pub use shipping::Shipping;
pub use store::Store;

use cluster::components::WallClock as _;
use cluster::production::SystemWall;

fn now_ms() -> u64 {
    SystemWall.now_ms()
}

/// Spells Unix milliseconds for people.
fn moment(unix_ms: u64) -> String {
    crate::http::timestamp::show(unix_ms.min(domain::sale::TIME_MAX_MS) as i64)
}
