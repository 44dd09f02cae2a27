//! `NoteDispute`: spreads a season ticket's dispute status. The first event, which holds the payment, sends this to the
//! other events, and then applies it to itself to record that they were informed.
//!
//! A season ticket's `standing` says whether it is unsold, sold or cancelled. Dispute statuses are ordered and only
//! advance, so a repeated or late command changes nothing.

use super::service::{SeatsResult, no_seats};
use crate::after_sale::OutboxTopic;
use crate::features::Feature;
use crate::ids::{OrderId, SaleId};
use crate::sale::Sale;
use crate::season::{DisputeStatus, Season, SeasonStatus};

impl Sale {
    pub(super) fn note_dispute(
        &mut self,
        order: OrderId,
        first: SaleId,
        status: DisputeStatus,
    ) -> SeatsResult {
        let is_newer = |season: &&Season| {
            self.has(Feature::SeasonDisputes)
                && season.terms.first == first
                && season.dispute.announced < status
        };
        if let Some(mut season) = self.season(order).filter(is_newer).cloned() {
            if season.dispute.status < status && season.standing == SeasonStatus::Sold {
                self.mark_order_changed(order);
                self.notify(order, OutboxTopic::PaymentChanged);
            }
            season.dispute.status = season.dispute.status.max(status);
            season.dispute.announced = status;
            self.put_season(order, season);
        }
        no_seats()
    }
}
