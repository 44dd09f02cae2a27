//! Links the orders that descend from one purchase through exchanges and resales, from log level 3 on.

use onsale_core::ids::OrderId;
use onsale_core::stored;

use crate::sale::parts::OrderBook;

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Lineage {
    /// The purchase whose refund terms this order inherits; `None` in that purchase itself.
    pub first: Option<OrderId>,
    /// For each ticket that moved to a later time slot: its index in the order, and the time that was left before its
    /// old slot. Sorted. This prevents a move from reviving expired refund tiers.
    pub notices_ms: Vec<(u16, u64)>,
    /// The later orders that share a discount. Only the first order lists them.
    pub relatives: Vec<OrderId>,
    /// Money kept from refunds, because other orders still have a discount that needed the returned tickets.
    pub withheld: i64,
    /// The discount that returns have forfeited and that has not been withheld yet. Set only on the order that got it.
    pub uncovered: i64,
    /// Money kept in exchanges and resales, such as exchange fees. Cancelling the event refunds it.
    pub retained: i64,
    /// The discounts came with another buyer's resold ticket, so this buyer is never charged for them.
    pub is_second_hand: bool,
    /// The amount by which a resold ticket cost less than in the first order.
    pub markdown: i64,
}

stored!(Lineage: first notices_ms relatives withheld uncovered retained is_second_hand markdown);

impl<'a> OrderBook<'a> {
    pub(crate) fn lineage(self, order: OrderId) -> Option<&'a Lineage> {
        self.after_sale_record(order)?.lineage.as_deref()
    }

    /// Returns the purchase from which an order descends, or the order itself.
    pub(crate) fn first_order(self, order: OrderId) -> OrderId {
        self.lineage(order).and_then(|lineage| lineage.first).unwrap_or(order)
    }

    /// Returns the number of the order whose policy sets the refund terms, or `u32::MAX` for an unknown order.
    pub(crate) fn terms_number(self, order: OrderId) -> u32 {
        self.orders.number_of(self.first_order(order)).or(self.orders.number_of(order)).unwrap_or(u32::MAX)
    }

    /// Returns whether the order's discounts came with a resold ticket. Its buyer is never charged for them.
    pub(crate) fn is_second_hand(self, order: OrderId) -> bool {
        self.lineage(order).is_some_and(|lineage| lineage.is_second_hand)
    }
}
