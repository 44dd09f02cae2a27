//! Logic that only the logs and data of earlier releases need. Replay depends on its results, so they must not change.
//!
//! Each module names the `Feature` that replaced it.

mod discounts;
mod imports;
mod invoices;
mod order_money;
mod rebooking;
mod returns;
pub(crate) mod seasons;
