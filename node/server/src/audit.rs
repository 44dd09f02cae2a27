//! The audit trails as outsiders see them: lines, checkpoints, exports, and the check of all three.
//!
//! ```text
//! checkpoint ── signs ──► the cluster's trail ── seals in it ──► each event's changes, and its money
//! ```
//!
//! Records are made in apply (`domain::trail`, `cluster::map::Trail`). Here they become lines of JSON, which are the leaves
//! of RFC 6962 trees. Knows no HTTP: `serve::admin::audit` and `onsale verify-audit` call it.

pub mod export;
pub mod line;
pub mod note;
pub mod search;
pub mod trail;
pub mod trees;
pub mod verify;

#[cfg(test)]
mod tests;
