//! Reconciles the statements of payment providers with our orders and their tickets.
//!
//! ```text
//! files ─ source ─ table ─ formats ─ rows ─┐
//!                                          ├─ join ─ compare ─ proposals ─ differences, summary
//! orders ──────────────────────────────────┘ (spill) (coverage)
//! ```
//!
//! [`reconcile()`] does all of it, and [`read`] only reads one file. [`transfers`] finds the bank transfers that
//! pay for orders. The crate changes no order and calls no provider.

#![forbid(unsafe_code)]

mod compare;
mod coverage;
mod difference;
mod entries;
mod formats;
mod join;
mod money;
mod order;
mod proposals;
mod reconcile;
mod row;
mod source;
mod spill;
pub mod statement;
mod summary;
mod table;
mod time;
pub mod transfers;
mod workbook;

pub use difference::{Difference, DifferenceKind};
pub use entries::entries;
pub use order::{Kind, Movement, Order};
pub use reconcile::{Error, Options, reconcile};
pub use row::{Item, Row, RowKind};
pub use source::read;
pub use summary::Summary;
pub use time::DateOrder;
