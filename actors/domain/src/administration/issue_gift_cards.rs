//! `IssueGiftCards`: makes an event's tickets gift cards, or turns its vouchers into gift cards.

use onsale_core::ids::SaleId;
use onsale_core::rejection::Rejection;

use crate::command::service::{CommandResult, success};
use crate::money::gift_cards::Issue;
use crate::sale::Sale;

impl Sale {
    /// Returns whether the event's tickets are gift cards, or can become them.
    pub fn can_sell_gift_cards(&self) -> bool {
        self.sells_gift_cards()
            || self.orders_placed() == 0
                && self.seating.holds().next().is_none()
                && self.kind().is_event()
                && self.price_list().is_some_and(|(_, it)| it.list.suits_gift_cards())
    }

    pub(crate) fn issue_gift_cards(&mut self, organiser: SaleId, secret: [u8; 32], issue: &Issue) -> CommandResult {
        self.check_gift_organiser(organiser)?;
        self.check_no_import()?;
        if *issue == Issue::Sell && !self.can_sell_gift_cards() {
            return Err(Rejection::RulesInvalid);
        }

        self.join_gift_cards(organiser, Some(secret));
        match issue {
            Issue::Prepare => {}
            Issue::Sell => self.start_selling_gift_cards(),
            Issue::Convert { vouchers } => vouchers.iter().for_each(|key| self.convert_voucher(*key)),
        }
        success()
    }
}
