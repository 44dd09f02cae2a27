//! The counter: carts, sales, refunds and exchanges by a clerk, the cash sessions of tills, and the leases of counters
//! that sell offline.

mod collect_goods;
mod end_lease;
mod exchange_at_counter;
mod hold_at_counter;
mod hold_for_order;
mod lease_seats;
mod refund_at_counter;
mod report_lease;
mod sell_at_counter;
mod sell_season_at_counter;
pub mod tills;

pub use refund_at_counter::{CounterRefund, QuoteRefund, RefundTerms};
pub(crate) use sell_at_counter::CounterSale;
