//! `ReserveGiftCard`: reserves a card's money for a hold. `MakeDeal`, `SellAtCounter` or `PayBasket` then spends it.
//!
//! It does nothing if that command would be a retry or be refused, so the caller gets that command's own answer.

use onsale_core::ids::{HoldId, OrderId, PartnerId, SaleId};
use onsale_core::rejection::Rejection;

use crate::command::service::{CommandResult, success};
use crate::money::gift_cards::{CardKey, NO_ORDER};
use crate::sale::Sale;

impl Sale {
    pub(crate) fn reserve_gift_card(
        &mut self,
        partner: PartnerId,
        hold: HoldId,
        organiser: SaleId,
        order: OrderId,
        card: CardKey,
        amount_max: i64,
    ) -> CommandResult {
        let can_pay = self.contacts().check_counter_hold(hold, partner).is_ok()
            && self.check_unpinned_checkout(hold, order, partner).is_ok()
            && self.orders.check_no_open_payment(hold).is_ok()
            && self.orders.check_new(order).is_ok();
        if !can_pay {
            return success();
        }
        // The event's own voucher with this code takes precedence.
        if self.spendable(card) > 0 {
            self.release_gift_card(hold, None);
            return success();
        }
        self.stored_value().check_not_gift_cards()?;
        self.check_gift_organiser(organiser)?;
        let amount = self.stored_value().gift_card_credit(hold, amount_max);
        if amount <= 0 || order == NO_ORDER {
            return Err(Rejection::UnknownVoucher);
        }

        self.join_gift_cards(organiser, None);
        self.request_gift_reservation((order, card), Some(hold), amount)?;
        success()
    }

    /// Works like `gift_card_credit` for a hold that the partner can check out.
    pub fn quote_gift_card(&self, hold: HoldId, partner: PartnerId, available: i64) -> Result<i64, Rejection> {
        self.check_checkout(self.seating.check_hold(hold, partner)?.hold())?;
        Ok(self.stored_value().gift_card_credit(hold, available))
    }
}
