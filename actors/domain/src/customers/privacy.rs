//! The end of personal data: how long it is kept, and the commands that audit, expire, erase and re-encrypt it.

mod erase_envelopes;
mod expire_envelopes;
mod expire_texts;
mod note_reading;
pub mod retention;
mod rewrap_envelopes;

pub use expire_texts::TextTerm;
