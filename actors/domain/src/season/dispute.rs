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
use crate::orders::{Deal, DisputeStage, Payee, Repayment};
use crate::price::sum;
use crate::protocol::Message;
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

    /// Returns what the first event has refunded, or owes, for each part.
    pub(crate) fn season_refunds(&self, order: OrderId) -> Vec<(SaleId, i64)> {
        let deal = self.payment(order).and_then(|it| it.deal.as_deref());
        let (Some(season), Some(Deal::AcrossEvents { parts })) = (self.season(order), deal) else {
            return Vec::new();
        };
        let pairs = parts.iter().zip(&season.kept);
        pairs.map(|(&(event, price), &(_, kept))| (event, price.saturating_sub(kept))).collect()
    }

    /// Tells each part how much of its `refunds` a lost dispute has not replaced.
    pub(crate) fn replace_season_refunds(
        &mut self,
        order: OrderId,
        mut refunds: Vec<(SaleId, i64)>,
        replaced: &[Repayment],
    ) {
        let Some(mut season) = self.season(order).filter(|_| !refunds.is_empty()).cloned() else {
            return;
        };
        for (event, amount) in &mut refunds {
            *amount = amount.saturating_sub(Repayment::total(replaced, |it| it == Payee::SeasonPart { event: *event }));
        }
        season.final_refunds = refunds;
        self.send_season_refunds(order, &season);
        self.put_season(order, season);
        self.cap_season_refunds(order);
    }

    pub(super) fn send_season_refunds(&mut self, order: OrderId, season: &Season) {
        for &(event, amount) in season.final_refunds.iter().filter(|it| season.others.contains(&it.0)) {
            self.send(event, Message::SeasonRefunds { order, amount });
        }
    }

    pub(crate) fn receive_season_refunds(&mut self, order: OrderId, (first, own): (SaleId, SaleId), amount: i64) {
        if let Some(mut season) = self.season(order).filter(|it| it.terms.first == first).cloned() {
            season.final_refunds = vec![(own, amount)];
            self.put_season(order, season);
            self.cap_season_refunds(order);
        }
    }

    /// Lowers a part's refunded total to what stands after a lost dispute. A refund may still come before the
    /// cancellation, and is never paid.
    pub(crate) fn cap_season_refunds(&mut self, order: OrderId) {
        let own = |season: &Season| {
            season.final_refunds.iter().find(|it| Some(it.0) == season.share.map(|it| it.event)).copied()
        };
        if let Some((_, max)) = self.season(order).and_then(own) {
            let returned = self.after_sale_record(order).map_or(0, |record| record.returned);
            self.lower_refunded_total(order, returned.saturating_sub(max));
        }
    }

    /// Removes the refunds that were on hold during a lost dispute from the order's refunded total, unless the first
    /// event has said which ones stand. In the first event, `RecordDispute` does this instead.
    pub(super) fn drop_refunds_on_hold(&mut self, order: OrderId, season: &Season) {
        if season.is_disputed() && !season.is_coordinator() && season.final_refunds.is_empty() {
            let amount = sum(self.reversals(order).iter().map(|it| it.on_hold));
            self.change_after_sale_record(order, |record| record.returned = record.returned.saturating_sub(amount));
            self.mark_order_changed(order);
        }
    }
}
