//! `RecordVisit`: records an entry or exit with a membership card. The node has checked that the card admits here.

use super::service::{SeatsResult, no_seats};
use crate::after_sale::EventStatus;
use crate::change::Change;
use crate::features::Feature;
use crate::memberships::{CardKey, Visit};
use crate::rejection::Rejection;
use crate::sale::Sale;

impl Sale {
    pub(super) fn record_visit(
        &mut self,
        card: CardKey,
        visit: Visit,
        needs_place: bool,
        changes: &mut Vec<Change>,
    ) -> SeatsResult {
        if self.after_sale_header().status == EventStatus::Cancelled {
            return Err(Rejection::EventCancelled);
        }
        if self.vault.terms().real_names {
            return Err(Rejection::DocumentNeeded);
        }
        if !self.check_visit(card, visit)? {
            return no_seats();
        }
        if !visit.is_exit && self.has(Feature::CardPlaces) {
            let place = self.take_card_place(card, visit.day, changes);
            if needs_place {
                place?;
            }
        }
        self.put_visit(card, visit);
        no_seats()
    }
}
