//! Propagates a payment dispute to all events of a season ticket. The first event (the *coordinator*) takes the payment
//! for all of them, so only it hears from the provider.
//!
//! A lost dispute stays `Open` here, because the cancellation that follows it informs the other events.
//!
//! `Season::kept` lists each event's unrefunded share of the payment, and is set only in the first event.

use super::{Season, SeasonStatus};
use crate::after_sale::OutboxTopic;
use crate::features::Feature;
use crate::ids::{OrderId, SaleId};
use crate::orders::DisputeStage;
use crate::price::sum;
use crate::sale::Sale;

/// The status only moves forward, so duplicate and reordered updates are harmless.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub enum DisputeStatus {
    #[default]
    Undisputed,
    Open,
    Won,
    /// The whole payment was refunded outside Onsale. This reaches the events before the cancellation does, so that
    /// they do not treat it as a chargeback.
    Refunded,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct SeasonDispute {
    pub status: DisputeStatus,
    /// The latest status that was announced to the other events.
    pub announced: DisputeStatus,
    /// In the first event, the refunds that other events asked for while the dispute was open.
    pub on_hold_for_others: i64,
}

stored!(DisputeStatus: 1 Undisputed, 2 Open, 3 Won, 4 Refunded);
stored!(SeasonDispute: status announced on_hold_for_others);

impl Season {
    pub(crate) fn is_refunded(&self) -> bool {
        self.dispute.status == DisputeStatus::Refunded
    }

    pub(crate) fn is_disputed(&self) -> bool {
        self.dispute.status == DisputeStatus::Open
    }
}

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
                self.mark_order_changed(order);
                self.notify(order, OutboxTopic::PaymentChanged);
            }
            season.dispute.status = season.dispute.status.max(status);
            season.dispute.announced = status;
            self.put_season(order, season);
        }
    }

    /// Removes the refunds that were on hold during a dispute from the order's refunded total: the dispute was lost, so
    /// the chargeback replaces them. In the first event, `RecordDispute` does this instead.
    pub(super) fn drop_refunds_on_hold(&mut self, order: OrderId, season: &Season) {
        if season.is_disputed() && !season.is_coordinator() {
            let amount = sum(self.reversals(order).iter().map(|it| it.on_hold));
            self.change_after_sale_record(order, |record| record.returned = record.returned.saturating_sub(amount));
            self.mark_order_changed(order);
        }
    }
}
