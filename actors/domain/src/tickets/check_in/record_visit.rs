//! `RecordVisit`: records an entry or exit with a membership card. The node has checked that the card admits here.

use onsale_core::change::Change;
use onsale_core::features::Feature;
use onsale_core::rejection::Rejection;

use crate::command::service::{CommandResult, success};
use crate::promotions::memberships::{CardKey, Visit};
use crate::sale::Sale;

impl Sale {
    pub(crate) fn record_visit(
        &mut self,
        card: CardKey,
        visit: Visit,
        needs_place: bool,
        changes: &mut Vec<Change>,
    ) -> CommandResult {
        self.after_sale.header.check_not_cancelled()?;
        if self.vault.terms().real_names {
            return Err(Rejection::DocumentNeeded);
        }
        if !self.member_cards().check_visit(card, visit)? {
            return success();
        }
        if !visit.is_exit && self.has(Feature::CardPlaces) {
            let place = self.take_card_place(card, visit.day, changes);
            if needs_place {
                place?;
            }
        }
        self.put_visit(card, visit);
        success()
    }
}
