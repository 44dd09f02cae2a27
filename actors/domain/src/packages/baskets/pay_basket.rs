//! `PayBasket`: starts the payment of a basket in its first event. A free basket is bought at once.
//!
//! The other events get the command before the first does, and only check their parts. That spares the buyer a payment
//! which would be refunded.

use std::sync::Arc;

use onsale_core::change::Change;
use onsale_core::ids::{PartnerId, SaleId};
use onsale_core::orders::Payment;
use onsale_core::price::{AMOUNT_MAX, ShortString};
use onsale_core::rejection::Rejection;

use super::EVENTS_MAX;
use crate::command::service::{CommandResult, check_len, success};
use crate::orders::basket_part::Basket;
use crate::protocol::transaction::first_and_others;
use crate::sale::Sale;

impl Sale {
    /// `event` is this one.
    pub(crate) fn pay_basket(
        &mut self,
        partner: PartnerId,
        event: SaleId,
        basket: &Arc<Basket>,
        provider: ShortString,
        changes: &mut Vec<Change>,
    ) -> CommandResult {
        first_and_others(&Vec::from_iter(basket.parts.iter().map(|part| part.event)))?;
        check_len(basket.parts.len(), EVENTS_MAX)?;
        if basket.partner != partner {
            return Err(Rejection::OrderOfAnotherPartner);
        }
        if basket.parts.iter().any(|it| !(0..=AMOUNT_MAX).contains(&it.total)) {
            return Err(Rejection::SeasonPriceDiffers);
        }
        let (own, order, money) = (basket.part(event)?, basket.order, basket.total());
        self.check_unpinned_checkout(own.hold, order, partner)?;
        let held = self.check_basket_part(basket, own)?;
        let new = self.orders.check_new(order)?;
        self.extensions.protocol.check_capacity()?;
        self.orders.check_payment_capacity()?;
        if money.amount > 0 && provider.is_empty() {
            return Err(Rejection::PriceAboveMaximum { total: money.amount.unsigned_abs() });
        }
        // A provider's page offers no debits, because the other events could not be asked whether they would wait.
        let slow = if money.amount > 0 && provider.is(Payment::BANK_TRANSFER) {
            self.check_slow_payment(order, held.hold(), provider, None)?
        } else {
            None
        };
        let has_gift_card = self.stored_value().basket_credit(basket, own)? > 0;
        self.release_cards_of_hold(own.hold, has_gift_card.then_some(order));
        if event != basket.first() {
            return success();
        }

        self.put_basket(basket, own);
        if money.amount == 0 {
            self.begin_basket(Arc::clone(basket), held, None, changes);
            return success();
        }
        let (hold, deal) = (held.hold(), Some(Box::new(basket.deal())));
        self.orders.await_payment(new, hold, provider, money, deal, self.now_ms);
        self.flag_excess_attempts(order, partner, hold.buyer);
        self.enable_slow_payment(order, slow, changes);
        self.announce_basket_payment(order);
        success()
    }
}
