//! Stores the snapshot files of all groups. A dedicated thread writes them, because disk calls block. They are verified
//! when read, and only each group's newest is kept. The replica decides when to take a snapshot, and the state machine
//! provides its content.

mod chunks;
pub(crate) mod format;
mod receiving;
mod store;

pub(crate) use receiving::IncomingSnapshot;
pub(crate) use store::{SnapshotFile, SnapshotStore, stored_level};

#[cfg(test)]
mod tests;
