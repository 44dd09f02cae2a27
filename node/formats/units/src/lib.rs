//! Units, text and files that several crates must read in the same way.

pub mod currency;
pub mod duration;
pub mod email;
pub mod file;
#[doc(hidden)]
pub mod message;
pub mod phone;
pub mod text;
