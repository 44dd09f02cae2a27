//! Evidence that third parties can verify without a cluster: the audit logs, and the shuffle of a waiting room.
//!
//! ```text
//! checkpoint ── signs ──► the cluster's log ── tree heads in it ──► each event's changes, and its money
//! ```
//!
//! The state machines create audit records when they apply commands. This crate formats the records as lines of JSON,
//! which are the leaves of RFC 6962 Merkle trees.

pub mod command;
pub mod export;
pub mod log;
pub mod note;
pub mod search;
pub mod trees;
pub mod verify;
pub mod waiting_room;

#[cfg(test)]
mod tests;
