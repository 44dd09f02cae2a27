//! What an event records about changed, disowned and unverified email addresses of orders. It contains no personal
//! data, and outlives an erasure.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use onsale_core::ids::OrderId;
use onsale_core::stored;

use crate::sale::Sale;

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Corrections {
    /// How often an order's address has changed before its payment, when it had no `AfterSaleRecord` to count in.
    pub unpaid: BTreeMap<OrderId, u32>,
    /// The orders that the owner of their address has reported as somebody else's.
    pub disowned: BTreeSet<OrderId>,
    /// The purchases that count against a limit under an unverified address.
    pub unverified: BTreeSet<OrderId>,
}

stored!(Corrections: [721 bounded: 1 unverified] unpaid disowned);

impl Sale {
    /// Returns how often an order's email address has changed. Links that were sent before a change are invalid.
    pub fn email_changes(&self, order: OrderId) -> u32 {
        let unpaid = self.extensions.corrections.unpaid.get(&order).copied();
        unpaid.max(self.after_sale_record(order).map(|it| it.email_changes)).unwrap_or(0)
    }

    pub fn is_disowned(&self, order: OrderId) -> bool {
        self.extensions.corrections.disowned.contains(&order)
    }

    /// Returns the reported orders that staff have neither moved nor cancelled.
    pub fn disowned_orders(&self) -> impl Iterator<Item = OrderId> {
        let all = self.extensions.corrections.disowned.iter().copied();
        all.filter(|order| self.is_paid(*order) || self.is_awaited(*order))
    }

    /// Returns whether an order waits for a bank transfer or a debit, in this event or in the first of its basket.
    pub fn is_awaited(&self, order: OrderId) -> bool {
        self.payment(order).is_some_and(|it| it.is_processing())
            || self.awaited_basket_parts().any(|(it, _)| it == order)
    }

    /// Moves the count of a new order's address changes to its after-sale record.
    pub(crate) fn carry_email_changes(&mut self, order: OrderId) {
        if self.extensions.corrections.unpaid.contains_key(&order) {
            let count = self.email_changes(order);
            self.corrections_mut().unpaid.remove(&order);
            self.change_after_sale_record(order, |record| record.email_changes = count);
        }
    }

    pub(crate) fn corrections_mut(&mut self) -> &mut Corrections {
        Arc::make_mut(&mut self.extensions.corrections)
    }
}
