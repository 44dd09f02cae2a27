//! Texts, money and dates in the reader's language, for the shop, emails, documents and the console.
//!
//! ```text
//! Catalogue (a crate's built-in .ftl files) ─┬─► Languages ─► Language ─┬─ message   Fluent texts with CLDR plurals
//! Translations (the operator's files) ───────┘                          └─ formats   money, numbers and dates
//! ```
//!
//! The key `core.search` of the catalogue `shop` has the Fluent ID `shop-core-search`. Every text is plain text, which
//! the caller escapes.

#![forbid(unsafe_code)]

mod catalogue;
mod formats;
mod language;
mod languages;
mod memo;
mod message;
pub mod names;
mod tag;
#[cfg(test)]
mod tests;
mod toml_file;
mod translations;

pub use catalogue::{COMMON, Catalogue};
pub use formats::DateStyle;
pub use include_dir;
pub use language::Language;
pub use languages::Languages;
pub use memo::Memo;
pub use tag::{canonical_tag, weighted};
pub use translations::Translations;
