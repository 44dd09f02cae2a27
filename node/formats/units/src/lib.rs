//! Parsers and helpers that several crates must agree on: currencies, durations, contact details, files, text matching
//! and the limit under overload.

pub mod calendar;
pub mod color;
pub mod country;
pub mod currency;
pub mod duration;
pub mod email;
pub mod file;
pub mod message;
mod mutex;
pub mod overload;
pub mod phone;
pub mod qr;
pub mod slot;
pub mod text;
pub mod url;
pub mod visit;

pub use self::message::Message;
pub use self::mutex::lock;
