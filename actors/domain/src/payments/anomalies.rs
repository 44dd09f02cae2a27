//! Flags suspicious orders for review, using the policy's thresholds. It never rejects an order.

use onsale_core::ids::{BuyerId, OrderId, PartnerId};
use onsale_core::orders::Payment;

use crate::orders::outbox::Anomaly;
use crate::orders::vault::Tag;
use crate::sale::Sale;

impl Sale {
    /// Counts a buyer's payment attempt, and flags the first one above the limit.
    pub(crate) fn flag_excess_attempts(&mut self, order: OrderId, partner: PartnerId, buyer: BuyerId) {
        let max = self.policy().watch.tries_max;
        if max > 0
            && let Some(person) = self.seating.buyer(partner, buyer).person()
        {
            let tries = self.after_sale.count_payment_try(person);
            if tries == max.saturating_add(1) {
                self.after_sale.flag_unusual(order, self.now_ms, Anomaly::ManyTries { tries });
            }
        }
    }

    /// Flags a payment that took too long, and resets the buyer's count of attempts.
    pub(crate) fn flag_late_payment(&mut self, payment: &Payment) {
        let after_ms = self.now_ms.saturating_sub(payment.asked_at_ms);
        let max_ms = self.policy().watch.paying_max_ms;
        // Bank debits and transfers are exempt, because they are always slow.
        if max_ms > 0 && after_ms > max_ms && !payment.was_processing() {
            self.after_sale.flag_unusual(payment.order, self.now_ms, Anomaly::PaidSlowly { after_ms });
        }
        let person = self.seating.buyer(payment.partner, payment.buyer).person();
        if let Some(tries) = person.and_then(|person| self.after_sale.payment_tries.get_mut(person)) {
            *tries = 0;
        }
    }

    /// Flags an order if too many others share its new address. Returns whether the vault must count the address.
    pub(crate) fn flag_shared_address(&mut self, order: OrderId, address: Tag) -> bool {
        let max = self.policy().watch.per_address_max;
        let is_counted = max > 0 && address != 0;
        let orders = self.vault.order_count_for_address(address).saturating_add(1);
        if is_counted && orders > max {
            self.after_sale.flag_unusual(order, self.now_ms, Anomaly::SharedAddress { orders });
        }
        is_counted
    }
}
