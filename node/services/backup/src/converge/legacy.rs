//! Settles the work that began before log level 4, when each feature had a protocol of its own.

pub mod exchanges;
pub mod imports;
pub mod seasons;
pub mod tail;
