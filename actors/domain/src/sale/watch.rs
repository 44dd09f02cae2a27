//! Lists orders as unusual by the limits of the policy. Nothing is refused for it.

use crate::entry::folded;
use crate::ids::{BuyerId, OrderId, PartnerId};
use crate::office::{Oddity, key_of};
use crate::sale::Sale;
use crate::till::Payment;

impl Sale {
    /// Counts a payment that a buyer begins.
    pub(crate) fn watch_try(&mut self, order: OrderId, partner: PartnerId, buyer: BuyerId) {
        let most = self.policy().watch.tries_max;
        if most > 0
            && let Some(person) = self.floor.buyer(partner, buyer).person()
        {
            let tries = self.office.count_watched(person);
            if tries == most.saturating_add(1) {
                self.office
                    .flag(order, self.now_ms, Oddity::ManyTries { tries });
            }
        }
    }

    /// Notes that the money of a payment has come.
    pub(crate) fn watch_paid(&mut self, payment: &Payment) {
        let after_ms = self.now_ms.saturating_sub(payment.asked_at_ms);
        if (1..after_ms).contains(&self.policy().watch.paying_max_ms) {
            self.office
                .flag(payment.order, self.now_ms, Oddity::PaidSlowly { after_ms });
        }
        let person = self.floor.buyer(payment.partner, payment.buyer).person();
        if let Some(tries) = person.and_then(|person| self.office.watched.get_mut(person)) {
            *tries = 0;
        }
    }

    /// Counts an address that is new to an order.
    pub(crate) fn watch_address(&mut self, order: OrderId, address: &str) {
        let most = self.policy().watch.per_address_max;
        if most > 0 && !address.is_empty() {
            let orders = self.office.count_watched(key_of(folded(address)));
            if orders > most {
                self.office
                    .flag(order, self.now_ms, Oddity::SharedAddress { orders });
            }
        }
    }
}
