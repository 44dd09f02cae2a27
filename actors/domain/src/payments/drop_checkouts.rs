//! `DropCheckouts`: removes the contacts and holders of orders that can no longer be paid.
//!
//! Abandoned checkouts are common during a sale, so this does not make the nodes purge the data from their old logs and
//! snapshots. The next erasure does.

use onsale_core::ids::OrderId;
use onsale_core::orders::Payment;

use crate::command::service::{CommandResult, check_len, success};
use crate::event::schedule::DAY_MS;
use crate::orders::vault::ENVELOPES_PER_COMMAND_MAX;
use crate::sale::Sale;

/// How long a contact is kept for the last message about a slow payment.
pub(crate) const LAST_MESSAGE_MS: u64 = 3 * DAY_MS;

impl Sale {
    pub(crate) fn drop_checkouts(&mut self, orders: &[OrderId]) -> CommandResult {
        check_len(orders.len(), ENVELOPES_PER_COMMAND_MAX)?;

        self.checks_passed = true;
        for order in orders {
            self.drop_if_abandoned(*order);
        }
        success()
    }

    pub(crate) fn drop_if_abandoned(&mut self, order: OrderId) {
        self.take_checkout(order, |sale, entry| sale.is_abandoned(entry, sale.now_ms));
        // No provider closes a bank transfer, so its expired hold is forgotten here.
        let is_over =
            |it: &Payment| it.transfer().is_some() && it.lapsed.is_some() && !it.awaits_statement(self.now_ms);
        if self.payment(order).is_some_and(is_over) {
            self.edit_orders().change_payment(order, |it| it.lapsed = None);
        }
        if self.commitments().late_part(order, self.now_ms).is_none() {
            self.on_checkout_forgotten(order);
        }
    }

    /// Examines a bounded number of checkouts from `from` on. Returns the orders for `DropCheckouts`, and where to continue.
    pub fn abandoned_checkouts(&self, from: OrderId, now_ms: u64) -> (Vec<OrderId>, Option<OrderId>) {
        let mut entries = self.vault.checkouts(from..=OrderId(u128::MAX));
        let page = entries.by_ref().take(ENVELOPES_PER_COMMAND_MAX);
        let abandoned = page.filter(|(_, _, entry)| self.is_abandoned(entry, now_ms));
        let mut orders: Vec<OrderId> = abandoned.map(|(order, ..)| order).collect();
        orders.dedup();
        let next_page = entries.map(|(order, ..)| order).find(|order| *order > from);
        (orders, next_page)
    }
}
