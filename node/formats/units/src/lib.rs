//! Parsers and helpers that several crates must agree on: currencies, durations, contact details, files and text
//! matching.

#[doc(hidden)]
pub mod calendar;
#[doc(hidden)]
pub mod color;
pub mod currency;
pub mod duration;
pub mod email;
pub mod file;
#[doc(hidden)]
pub mod message;
pub mod phone;
#[doc(hidden)]
pub mod qr;
#[doc(hidden)]
pub mod slot;
pub mod text;
#[doc(hidden)]
pub mod visit;
