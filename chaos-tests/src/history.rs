//! A linearizability checker for histories of client calls.
//!
//! `record` defines the format of a history. `check` replays each sale's history in the order of the revisions in its
//! responses, and rejects it if no legal execution could have given those responses at those times. To test the
//! checker, `generate` produces legal histories from the real domain, and `mutate` corrupts them.
//!
//! The checker knows nothing about nodes or transports. `sim` and `procs` record the histories that it reads.

pub mod check;
pub mod generate;
pub mod mutate;
pub mod record;
