//! `NoteDispute`: the first event of a season ticket tells the others of a dispute, and then notes that they know.

use super::service::{Served, served};
use crate::after_sale::OutboxTopic;
use crate::features::Feature;
use crate::ids::{OrderId, SaleId};
use crate::sale::Sale;
use crate::season::{DisputeStatus, Season, Standing};

impl Sale {
    pub(super) fn note_dispute(
        &mut self,
        order: OrderId,
        first: SaleId,
        status: DisputeStatus,
    ) -> Served {
        let is_news = |known: &&Season| {
            self.has(Feature::SeasonDisputes)
                && known.terms.first == first
                && known.dispute.announced < status
        };
        if let Some(mut season) = self.season(order).filter(is_news).cloned() {
            if season.dispute.status < status && season.standing == Standing::Sold {
                self.note_change(order);
                self.tell(order, OutboxTopic::PaymentChanged);
            }
            season.dispute.status = season.dispute.status.max(status);
            season.dispute.announced = status;
            self.put_season(order, season);
        }
        served()
    }
}
