//! Units, text and files that several crates must read in the same way.

pub mod currency;
pub mod duration;
pub mod file;
pub mod text;
