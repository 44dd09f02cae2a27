//! `RefundToGiftCard`: works like `TakeBack`, but puts the money on a new gift card. What a voucher or another card has
//! paid goes back to it.

use super::service::SeatsResult;
use crate::after_sale::{Fund, FundSource};
use crate::change::Change;
use crate::ids::OrderId;
use crate::rejection::Rejection;
use crate::sale::{Sale, withdraw_funds};

impl Sale {
    pub(super) fn refund_to_gift_card(
        &mut self,
        order: OrderId,
        places: &[u16],
        changes: &mut Vec<Change>,
    ) -> SeatsResult {
        self.check_not_gift_cards()?;
        let code = self.gift_code(order, None).ok_or(Rejection::NotForGiftCards)?;
        let plan = self.check_staff_refund(order, places)?;
        let mut funds = self.funds(order);
        let refunded = withdraw_funds(&mut funds, plan.worth);
        let is_voucher = |fund: &Fund| matches!(fund.source, FundSource::Voucher { .. });
        let (vouchers, money): (Vec<_>, Vec<_>) = refunded.into_iter().partition(is_voucher);
        // A share must go back to the event that took its payment.
        if money.is_empty() || money.iter().any(|it| matches!(it.source, FundSource::Share { .. })) {
            return Err(Rejection::NotForGiftCards);
        }

        let (source, amount) = (self.open_refund_card(order, &code), Fund::total(&money));
        funds.extend(vouchers);
        funds.push(Fund { source, amount });
        self.change_after_sale_record(order, |record| record.funds = funds);
        Ok(self.refund(plan, changes))
    }
}
