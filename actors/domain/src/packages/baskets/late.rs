//! Remembers the hold of a basket's part that waits for a bank transfer to another event. If the hold expires and a
//! statement then shows that the buyer paid in time, `ReopenTransfer` restores it.

use std::sync::Arc;

use onsale_core::change::Change;
use onsale_core::features::Feature;
use onsale_core::ids::OrderId;
use onsale_core::orders::LATE_PAYMENT_MS;
use onsale_core::rejection::Rejection;

use super::wait::MARGIN_MS;
use crate::orders::basket_part::{Basket, BasketPart, LatePart};
use crate::sale::Sale;

impl Sale {
    /// Remembers a waiting hold as it is now, and forgets those that can no longer be paid.
    pub(super) fn remember_part(&mut self, basket: &Arc<Basket>, own: BasketPart) {
        let is_waiting =
            self.has(Feature::BookingDays) && self.commitments().awaited_basket(own.hold) == Some(basket.order);
        let Some((hold, priced)) = self.hold(own.hold).zip(self.price_of_hold(own.hold)).filter(|_| is_waiting) else {
            return;
        };
        let part = LatePart {
            basket: Arc::clone(basket),
            own,
            buyer: hold.buyer,
            channel: hold.channel,
            seats: hold.seats.as_slice().to_vec(),
            price: priced.price,
            gift_cards: self.stored_value().reserved_gift_cards(own.hold, basket.order),
            until_ms: hold.deadline_ms.saturating_add(LATE_PAYMENT_MS),
        };
        let now_ms = self.now_ms;
        let late = &mut self.baskets_mut().late;
        late.retain(|_, it| now_ms < it.until_ms);
        late.insert(basket.order, part);
    }

    pub(crate) fn forget_late_part(&mut self, order: OrderId) {
        if self.extensions.baskets.late.contains_key(&order) {
            self.baskets_mut().late.remove(&order);
        }
    }

    /// Restores a part's hold, or else reserves its gift card.
    pub(crate) fn reopen_basket_part(
        &mut self,
        order: OrderId,
        until_ms: u64,
        changes: &mut Vec<Change>,
    ) -> Result<(), Rejection> {
        let part = self.commitments().late_part(order, self.now_ms).ok_or(Rejection::UnknownPayment)?.clone();
        let (id, partner) = (part.own.hold, part.basket.partner);
        let until_ms = until_ms.saturating_add(MARGIN_MS);
        if self.commitments().awaited_basket(id) == Some(order) {
            self.reserve_gift_cards_again(id, order, &part.gift_cards)?;
            let held = self.seating.check_hold(id, partner)?;
            self.keep_hold_until(held, until_ms, changes);
            return Ok(());
        }
        let _free = self.orders.check_new(order)?;
        self.await_shared(id, &part.price)?;
        let hold = self.transient_hold(id, part.buyer, partner, part.channel);
        let held = self.restore_as(&hold, &part.expired_hold(), changes).ok_or(Rejection::HoldExpired)?;

        self.move_deadline(held, until_ms, changes);
        self.put_basket(&part.basket, part.own);
        self.baskets_mut().waiting.insert(id, order);
        Ok(())
    }
}
