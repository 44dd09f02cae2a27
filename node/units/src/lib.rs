//! Units that several crates must read in the same way. This crate has no dependencies and does no I/O.

pub mod currency;
pub mod duration;
