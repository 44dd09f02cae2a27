//! `RecordVisit`: records an entry or exit with a membership card. The node has checked that the card admits here.

use super::service::{SeatsResult, no_seats};
use crate::after_sale::EventStatus;
use crate::memberships::{CardKey, Visit};
use crate::rejection::Rejection;
use crate::sale::Sale;

impl Sale {
    pub(super) fn record_visit(&mut self, card: CardKey, visit: Visit) -> SeatsResult {
        if self.after_sale_header().status == EventStatus::Cancelled {
            return Err(Rejection::EventCancelled);
        }
        if self.vault.terms().real_names {
            return Err(Rejection::DocumentNeeded);
        }
        self.put_visit(card, visit)?;
        no_seats()
    }
}
