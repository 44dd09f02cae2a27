//! What links the orders that exchanges and resales make of one purchase, from log level 3 on.

use crate::ids::OrderId;

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Lineage {
    /// The purchase whose refund terms this order inherits; `None` in that purchase itself.
    pub first: Option<OrderId>,
    /// The time that was left before the old slot when the tickets moved to a later one. Tiers that had ended stay ended.
    pub notice_ms: Option<u64>,
    /// The later orders that share a discount. Only the first order lists them.
    pub relatives: Vec<OrderId>,
    /// Money kept from refunds, because other orders still have a discount that needed the returned tickets.
    pub withheld: i64,
    /// The amount by which a resold ticket cost less than in the first order.
    pub markdown: i64,
}

stored!(Lineage: first notice_ms relatives withheld markdown);
