//! What outsiders can verify without a cluster: the audit logs, and the shuffle of a waiting room.
//!
//! ```text
//! checkpoint ── signs ──► the cluster's log ── tree heads in it ──► each event's changes, and its money
//! ```
//!
//! Records are made in apply. Here they become lines of JSON, which are the leaves of RFC 6962 trees.

pub mod command;
pub mod export;
pub mod line;
pub mod log;
pub mod note;
pub mod search;
pub mod trees;
pub mod verify;
pub mod waiting_room;

#[cfg(test)]
mod tests;
