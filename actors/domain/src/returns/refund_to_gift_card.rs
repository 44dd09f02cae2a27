//! `RefundToGiftCard`: works like `TakeBack`, but puts the money on a new gift card. What a voucher or another card has
//! paid goes back to it.

use onsale_core::change::Change;
use onsale_core::ids::OrderId;
use onsale_core::rejection::Rejection;

use crate::command::service::CommandResult;
use crate::money::gift_cards::EntryId;
use crate::money::postings::withdraw_funds;
use crate::returns::removal::Removal;
use crate::sale::Sale;
use crate::sale::after_sale::{Fund, FundSource};

impl Sale {
    pub(crate) fn refund_to_gift_card(
        &mut self,
        order: OrderId,
        places: &[u16],
        changes: &mut Vec<Change>,
    ) -> CommandResult {
        self.stored_value().check_not_gift_cards()?;
        let code = self.stored_value().gift_code(order, None).ok_or(Rejection::NotForGiftCards)?;
        let plan = self.check_staff_refund(order, places)?;
        let mut funds = self.funds(order);
        let refunded = withdraw_funds(&mut funds, plan.worth);
        let is_voucher = |fund: &Fund| matches!(fund.source, FundSource::Voucher { .. });
        let (vouchers, other_funds): (Vec<_>, Vec<_>) = refunded.into_iter().partition(is_voucher);
        // A share must go back to the event that took its payment.
        if other_funds.is_empty() || other_funds.iter().any(|it| matches!(it.source, FundSource::Share { .. })) {
            return Err(Rejection::NotForGiftCards);
        }

        let (source, amount) = (self.open_refund_card(order, &code), Fund::total(&other_funds));
        funds.extend(vouchers);
        funds.push(Fund { source, amount });
        self.change_after_sale_record(order, |record| record.funds = funds);
        Ok(self.refund(plan, changes))
    }

    /// Reserves the whole value of the cards whose purchase is to be refunded.
    pub(crate) fn reserve_refunded_cards(&mut self, removal: &Removal) -> Result<(), Rejection> {
        let cards = removal.tickets.iter().filter_map(|it| self.stored_value().sold_card_id(it));
        let limits = cards.filter_map(|id| Some((id, self.stored_value().gift_entry(id)?.credited)));
        let limits = Vec::from_iter(limits);
        self.reserve_card_debits(&limits)
    }

    /// Succeeds once the organiser lets the debits of every card reach its limit.
    pub(crate) fn reserve_card_debits(&mut self, limits: &[(EntryId, i64)]) -> Result<(), Rejection> {
        let mut result = Ok(());
        for (id, limit) in limits {
            match self.request_gift_reservation(*id, None, *limit) {
                Ok(()) => {}
                Err(pending) if pending.is_pending() => result = Err(pending),
                Err(refusal) => {
                    limits.iter().for_each(|(id, _)| self.end_gift_reservation(*id));
                    return Err(refusal);
                }
            }
        }
        result
    }
}
