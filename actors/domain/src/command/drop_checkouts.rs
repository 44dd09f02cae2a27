//! `DropCheckouts`: removes the contacts and holders of orders that can no longer be paid.
//!
//! Abandoned checkouts are common during a sale, so this does not make the nodes purge the data from their old logs and
//! snapshots. The next erasure does.

use super::service::{SeatsResult, check_len, no_seats};
use crate::idempotency::RETENTION_MS;
use crate::ids::OrderId;
use crate::orders::{LATE_PAYMENT_MS, Payment, Stage, WaitStage};
use crate::sale::Sale;
use crate::season::Season;
use crate::vault::{ENVELOPES_PER_COMMAND_MAX, Origin, VaultEntry};

/// The time to deliver the last message about a slow payment.
const LAST_MESSAGE_MS: u64 = 3 * 86_400_000;

impl Sale {
    pub(super) fn drop_checkouts(&mut self, orders: &[OrderId]) -> SeatsResult {
        check_len(orders.len(), ENVELOPES_PER_COMMAND_MAX)?;

        self.changing = true;
        for order in orders {
            self.drop_if_abandoned(*order);
        }
        no_seats()
    }

    pub(super) fn drop_if_abandoned(&mut self, order: OrderId) {
        self.take_checkout(order, |sale, entry| sale.is_abandoned(entry, sale.now_ms));
        // No provider closes a bank transfer, so its expired hold is forgotten here.
        let is_over =
            |it: &Payment| it.transfer().is_some() && it.lapsed.is_some() && !it.awaits_statement(self.now_ms);
        if self.payment(order).is_some_and(is_over) {
            self.change_payment(order, |it| it.lapsed = None);
        }
        if self.late_part(order, self.now_ms).is_none() {
            self.forget_late_part(order);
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

    fn is_abandoned(&self, entry: &VaultEntry, now_ms: u64) -> bool {
        let Origin::Checkout { order, hold, .. } = entry.origin else {
            return false;
        };
        // Count the age from the end of the wait for a slow payment (a bank transfer or debit), or else from the
        // checkout.
        let since_ms = match self.payment(order).map(Payment::wait) {
            Some(WaitStage::Running { .. }) => return false,
            Some(WaitStage::Ended { at_ms }) => at_ms,
            Some(WaitStage::NotStarted) | None => entry.at_ms,
        };
        let age_ms = now_ms.saturating_sub(since_ms);
        match (self.payment(order), hold) {
            // The purchase of a season ticket is still being decided.
            _ if self.season(order).is_some_and(Season::is_pinned) => false,
            _ if self.is_basket_settling(order) => false,
            _ if self.is_exchange_deciding(order) => false,
            _ if self.is_charged_without_order(order) => age_ms >= LAST_MESSAGE_MS,
            // The hold has expired, but late money can still buy its seats.
            (Some(payment), _) if payment.lapsed.is_some() => age_ms >= LATE_PAYMENT_MS,
            (Some(payment), _) if payment.was_processing() => age_ms >= LAST_MESSAGE_MS,
            (Some(payment), _) => payment.stage != Stage::Awaiting,
            (None, Some(_)) if self.late_part(order, now_ms).is_some() => false,
            (None, Some(_)) if self.is_announcing_cancellation() => false,
            (None, Some(hold)) => self.seating.hold(hold).is_none(),
            // A retry may still start the payment.
            (None, None) => age_ms >= RETENTION_MS,
        }
    }
}
