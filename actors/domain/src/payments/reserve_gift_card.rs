//! `ReserveGiftCard`: reserves the money of one or more cards for a hold. `MakeDeal`, `SellAtCounter` or `PayBasket`
//! then spends it.
//!
//! It does nothing if that command would be a retry or be refused, so the caller gets that command's own answer.

use onsale_core::ids::{HoldId, OrderId, PartnerId, SaleId};
use onsale_core::rejection::Rejection;

use crate::command::service::{CommandResult, check_len, success};
use crate::money::gift_cards::{CARDS_PER_ORDER_MAX, CardKey, NO_ORDER};
use crate::sale::Sale;

impl Sale {
    /// Each card comes with the most that it may pay, and pays what the earlier ones have left.
    pub(crate) fn reserve_gift_card(
        &mut self,
        partner: PartnerId,
        hold: HoldId,
        organiser: SaleId,
        order: OrderId,
        first: (CardKey, i64),
        further: &[(CardKey, i64)],
    ) -> CommandResult {
        let can_pay = self.contacts().check_counter_hold(hold, partner).is_ok()
            && self.check_unpinned_checkout(hold, order, partner).is_ok()
            && self.orders.check_no_open_payment(hold).is_ok()
            && self.orders.check_new(order).is_ok();
        if !can_pay {
            return success();
        }
        // The event's own voucher with this code takes precedence.
        if further.is_empty() && self.spendable(first.0) > 0 {
            self.release_cards_of_hold(hold, None);
            return success();
        }
        self.stored_value().check_not_gift_cards()?;
        self.check_gift_organiser(organiser)?;
        check_len(further.len().saturating_add(1), CARDS_PER_ORDER_MAX)?;
        let (mut cards, mut paid) = (Vec::<(CardKey, i64)>::new(), 0_i64);
        for &(card, amount_max) in core::iter::once(&first).chain(further) {
            let amount = self.stored_value().gift_card_credit(hold, paid, amount_max);
            if amount > 0 && cards.iter().all(|(earlier, _)| *earlier != card) {
                cards.push((card, amount));
                paid = paid.saturating_add(amount);
            }
        }
        if cards.is_empty() || order == NO_ORDER {
            return Err(Rejection::UnknownVoucher);
        }

        self.join_gift_cards(organiser, None);
        self.request_gift_reservations(hold, order, &cards)?;
        success()
    }

    /// Works like `gift_card_credit` for a hold that the partner can check out.
    pub fn quote_gift_card(&self, hold: HoldId, partner: PartnerId, available: i64) -> Result<i64, Rejection> {
        self.check_checkout(self.seating.check_hold(hold, partner)?.hold())?;
        Ok(self.stored_value().gift_card_credit(hold, 0, available))
    }
}
