//! Propagates a payment dispute to all events of a season ticket. Only the first event, which took the payment, hears
//! from the provider.
//!
//! A lost dispute stays `Open` here, because the cancellation that follows it informs the other events.
//!
//! `Season::kept` lists each event's unrefunded share of the payment, and is set only in the first event.

use onsale_core::change::Change;
use onsale_core::features::Feature;
use onsale_core::ids::{OrderId, SaleId};
use onsale_core::orders::DisputeStage;
use onsale_core::price::sum;

use crate::command::service::CommandResult;
use crate::orders::season_part::{DisputeStatus, Season, SeasonStatus};
use crate::sale::Sale;
use crate::sale::parts::OrderEditor;

impl Sale {
    /// Records a dispute's status in the first event, to be sent to the others.
    pub(crate) fn dispute_season(&mut self, order: OrderId, stage: DisputeStage) {
        let is_paid_here =
            |season: &&Season| self.has(Feature::SeasonDisputes) && !season.kept.is_empty() && !season.is_refunded();
        if let Some(mut season) = self.season(order).filter(is_paid_here).cloned() {
            season.dispute.status = match stage {
                DisputeStage::Open => DisputeStatus::Open,
                DisputeStage::Won => DisputeStatus::Won,
                DisputeStage::Lost => return,
            };
            self.put_season(order, season);
        }
    }

    /// Records the status that the event `first` has announced.
    pub(crate) fn note_dispute(&mut self, order: OrderId, first: SaleId, status: DisputeStatus) {
        let is_newer = |season: &&Season| {
            self.has(Feature::SeasonDisputes) && season.terms.first == first && season.dispute.announced < status
        };
        if let Some(mut season) = self.season(order).filter(is_newer).cloned() {
            if season.dispute.status < status && season.standing == SeasonStatus::Sold {
                self.announce_payment_change(order);
            }
            season.dispute.status = season.dispute.status.max(status);
            season.dispute.announced = status;
            self.put_season(order, season);
        }
    }

    pub(crate) fn receive_season_refunds(&mut self, order: OrderId, first: SaleId, own: SaleId, amount: i64) {
        if let Some(mut season) = self.season(order).filter(|it| it.terms.first == first).cloned() {
            season.final_refunds = vec![(own, amount)];
            self.put_season(order, season);
            self.cap_season_refunds(order);
        }
    }

    pub(crate) fn end_refunded_season(
        &mut self,
        order: OrderId,
        mut season: Season,
        changes: &mut Vec<Change>,
    ) -> CommandResult {
        self.refund_all_shares(order, &mut season);
        season.dispute.status = DisputeStatus::Refunded;
        self.put_season(order, season);
        self.revoke_if_charged_back(order, changes)
    }
}

impl OrderEditor<'_> {
    /// Removes the refunds that were on hold during a lost dispute from the order's refunded total, unless the first
    /// event has said which ones stand. In the first event, `RecordDispute` does this instead.
    pub(super) fn drop_refunds_on_hold(&mut self, order: OrderId, season: &Season) {
        if season.is_disputed() && !season.is_coordinator() && season.final_refunds.is_empty() {
            let amount = sum(self.order_book().reversals(order).iter().map(|it| it.on_hold));
            self.change_after_sale_record(order, |record| record.returned = record.returned.saturating_sub(amount));
            self.mark_order_changed(order);
        }
    }
}
