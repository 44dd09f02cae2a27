//! Reports: tables computed from a sale's orders, as JSON, CSV, NDJSON and XLSX. All formats are written from the same
//! rows, so a screen and its export cannot differ.
//!
//! It is a crate of its own so that exports are fully optimised while the other use cases compile quickly.

pub mod accounting;
pub mod answers;
pub mod buyers;
pub mod daily;
pub mod export;
mod facts;
pub mod lists;
pub mod order_search;
pub mod order_terms;
pub mod promo_codes;
pub mod revenue;
pub mod summary;
pub mod tallies;
mod xlsx;

pub use self::facts::{EventFacts, OrderFacts, section_counts};
