//! Decisions that only old log entries need, and the work that those left unfinished. Replay depends on their results,
//! so they must not change.
//!
//! Each module names the `Feature` that replaced it. `old_records` has the logic that old data still needs today.

mod imports;
mod pending;
mod rebooking;
mod returns;
pub mod seasons;
