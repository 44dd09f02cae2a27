//! What links the orders that exchanges and resales make of one purchase, from log level 3 on.

use crate::ids::OrderId;

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Lineage {
    /// The purchase whose refund terms this order inherits; `None` in that purchase itself.
    pub first: Option<OrderId>,
    /// By place, sorted: the time that was left before its old slot when a ticket moved to a later one. Tiers that had
    /// ended stay ended.
    pub notices_ms: Vec<(u16, u64)>,
    /// The later orders that share a discount. Only the first order lists them.
    pub relatives: Vec<OrderId>,
    /// Money kept from refunds, because other orders still have a discount that needed the returned tickets.
    pub withheld: i64,
    /// The discount that returns have lost and that no refund has covered yet. Only the order that got it has this.
    pub uncovered: i64,
    /// Money kept in exchanges and resales, such as exchange fees. Cancelling the event refunds it.
    pub retained: i64,
    /// The discounts came with another buyer's resold ticket, so this buyer is never charged for them.
    pub is_second_hand: bool,
    /// The amount by which a resold ticket cost less than in the first order.
    pub markdown: i64,
}

stored!(Lineage: first notices_ms relatives withheld uncovered retained is_second_hand markdown);
