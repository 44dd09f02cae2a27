//! `StageExchange`: checks the cart for an exchange into this event, and stores the buyer's personal data as its
//! checkout, because messages must not carry any. If no exchange follows, `DropCheckouts` removes the data.

use std::sync::Arc;

use crate::command::service::{CommandResult, check_len, success};
use crate::exchanges::between_events::Exchange;
use crate::orders::vault::{Envelope, Origin};
use crate::sale::Sale;

impl Sale {
    /// Returns the cart's seats, or none if this is the retry of an unfinished `Rebook`.
    pub(crate) fn stage_exchange(
        &mut self,
        exchange: &Exchange,
        contact: Option<&Arc<Envelope>>,
        holders: &[Option<Arc<Envelope>>],
    ) -> CommandResult {
        let order = exchange.trade_in.new_order;
        if self.after_sale.header.check_credited(order).is_err() {
            return success();
        }
        let (held, _) = self.check_exchange_cart(exchange)?;
        // The holders are followed by the answers for the order and for each ticket.
        let tickets = exchange.ticket_types.len();
        check_len(holders.len().saturating_sub(1), tickets.saturating_mul(2))?;

        self.checks_passed = true;
        self.take_exchange_people(exchange);
        let holders = (0..=u16::MAX).map(Some).zip(holders.iter().map(Option::as_ref));
        for (place, person) in holders.chain([(None, contact)]) {
            // The order is valid without data that the vault refuses, and staff can add it later.
            if let Some(person) = person.filter(|it| self.vault.check_new(it).is_ok()) {
                let origin = Origin::Checkout { order, hold: Some(exchange.hold), place, group: 0 };
                self.store_staff_envelope(exchange.seller, origin, person);
            }
        }
        Ok(held.hold().seats.clone())
    }
}
