//! Lists orders as unusual by the limits of the policy. Nothing is refused for it.

use crate::after_sale::Anomaly;
use crate::ids::{BuyerId, OrderId, PartnerId};
use crate::orders::Payment;
use crate::sale::Sale;
use crate::vault::Tag;

impl Sale {
    /// Counts a payment that a buyer begins.
    pub(crate) fn watch_try(&mut self, order: OrderId, partner: PartnerId, buyer: BuyerId) {
        let most = self.policy().watch.tries_max;
        if most > 0
            && let Some(person) = self.seating.buyer(partner, buyer).person()
        {
            let tries = self.after_sale.count_watched(person);
            if tries == most.saturating_add(1) {
                self.after_sale
                    .flag(order, self.now_ms, Anomaly::ManyTries { tries });
            }
        }
    }

    /// Notes that the money of a payment has come.
    pub(crate) fn watch_paid(&mut self, payment: &Payment) {
        let after_ms = self.now_ms.saturating_sub(payment.asked_at_ms);
        if (1..after_ms).contains(&self.policy().watch.paying_max_ms) && !payment.was_processing() {
            self.after_sale
                .flag(payment.order, self.now_ms, Anomaly::PaidSlowly { after_ms });
        }
        let person = self.seating.buyer(payment.partner, payment.buyer).person();
        if let Some(tries) = person.and_then(|person| self.after_sale.watched.get_mut(person)) {
            *tries = 0;
        }
    }

    /// Judges an address that is new to an order. Returns whether the vault has to count it.
    pub(crate) fn watch_address(&mut self, order: OrderId, address: Tag) -> bool {
        let most = self.policy().watch.per_address_max;
        let is_counted = most > 0 && address != 0;
        let orders = self.vault.orders_to(address).saturating_add(1);
        if is_counted && orders > most {
            self.after_sale
                .flag(order, self.now_ms, Anomaly::SharedAddress { orders });
        }
        is_counted
    }
}
