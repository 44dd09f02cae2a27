//! `RecordDispute`: a buyer's bank has taken a charge back, or the dispute about it is decided. While it is open its tickets
//! are blocked and its refunds wait. If it is lost, every order that the charge pays for is cancelled, and the
//! buyer gets what they cost beyond the disputed amount.
//!
//! A dispute only moves forward, so news may come twice and in any sequence.

use super::service::{Served, served};
use crate::after_sale::{Fund, OutboxTopic, ReversalReason, Source};
use crate::change::Change;
use crate::features::Feature;
use crate::ids::OrderId;
use crate::ledger::Cause;
use crate::orders::{Charge, ChargeDisposition, ChargeName, Dispute, DisputeStage};
use crate::price::sum;
use crate::sale::{Rest, Sale};

impl Sale {
    pub(super) fn record_dispute(
        &mut self,
        order: OrderId,
        name: &ChargeName,
        dispute: Dispute,
        changes: &mut Vec<Change>,
    ) -> Served {
        let (place, charge) = self.orders.payments_mut()?.charge(order, name)?;
        let is_decided = charge.is_disputed() && dispute.stage != DisputeStage::Open;
        if charge.dispute().is_some() && !is_decided {
            let is_late_win = dispute.stage == DisputeStage::Won
                && charge.is_lost()
                && charge
                    .dispute()
                    .is_some_and(|lost| lost.amount == dispute.amount);
            if is_late_win && self.has(Feature::DisputeSettlement) {
                // The seats may have been sold again, so only the money comes back.
                self.change_charge(order, place, |charge| {
                    charge.outside_mut().reinstated = dispute.amount
                });
            }
            return served();
        }
        let pays = charge.lot == ChargeDisposition::Pays;
        let owed = charge.owed();
        let is_the_orders = self
            .orders
            .bill(order)
            .is_some_and(|bill| bill.payment == name.reference);
        let is_reversed = self.has(Feature::DisputeSettlement)
            && dispute.stage == DisputeStage::Lost
            && is_the_orders;
        let family = self.paid_by(order);
        let funded = family.iter().filter_map(|paid| {
            let fund = self
                .funds(*paid)
                .into_iter()
                .chain(
                    self.premium_source(*paid)
                        .map(|source| Fund { source, amount: 0 }),
                )
                .find(|fund| pays && fund.source == Source::Payment { order })?;
            Some((*paid, fund.amount))
        });
        let funded: Vec<(OrderId, i64)> = funded.collect();

        self.changing = true;
        let (mut premium, mut holder) = (0, None);
        if is_reversed && pays {
            // Money that was kept at level 2 can be found only while the charge stands.
            self.put_money(order, self.money_of(order));
            holder = funded
                .iter()
                .map(|(paid, _)| *paid)
                .find(|paid| self.has_premium_from(*paid, order));
            premium = holder.map_or(0, |holder| self.premium(holder));
        }
        if pays {
            self.dispute_season(order, dispute.stage);
        }
        let now_ms = self.now_ms;
        let of_season = if pays && dispute.stage == DisputeStage::Lost {
            self.lose_season_money(order)
        } else {
            0
        };
        let claimed = sum(funded
            .iter()
            .map(|(_, amount)| *amount)
            .chain([of_season, premium]));
        self.with_cash(order, |orders| {
            if let Ok(payments) = orders.payments_mut() {
                payments.record_dispute(order, place, dispute, claimed, now_ms);
            }
        });
        if pays
            && self
                .funds(order)
                .iter()
                .any(|fund| fund.source == Source::Season { order })
        {
            self.note_change(order);
            self.tell(order, OutboxTopic::PaymentChanged);
        }
        for (paid, _) in funded {
            self.note_change(paid);
            self.tell(paid, OutboxTopic::PaymentChanged);
            if dispute.stage == DisputeStage::Lost
                && let Ok(mut leaving) = self.check_leaving(paid, &[], Rest::AsItIs)
            {
                leaving.premium = if Some(paid) == holder { premium } else { 0 };
                self.take_back(leaving.because(ReversalReason::Dispute), 0, changes);
            }
        }
        if is_reversed && pays {
            let taken = self.charge_at(order, place).map_or(0, Charge::disputed);
            let excess = taken.saturating_sub(owed).saturating_sub(claimed);
            self.lose_other_money(order, &family, excess);
        }
        if dispute.stage == DisputeStage::Lost {
            self.after_sale.ledger.draft_loss();
        }
        self.post(Cause::Dispute, order);
        let seats = self.revoke_if_charged_back(order, changes);
        if is_reversed && let Some(charge) = self.charge_at(order, place) {
            // The other events of a season ticket correct their own refunds.
            let elsewhere = self
                .season(order)
                .map_or(0, |it| it.dispute.on_hold_for_others);
            let change = charge.owed().saturating_sub(owed);
            self.correct_returned(&family, change.saturating_add(elsewhere));
        }
        self.assign_advance(order, place, changes)?;
        seats
    }

    pub(super) fn has_premium_from(&self, order: OrderId, payment: OrderId) -> bool {
        let premium = self.recorded_money(order).and_then(|money| money.premium);
        premium.is_some_and(|premium| premium.fund.source == Source::Payment { order: payment })
    }

    /// Reverses what a dispute took beyond the tickets: a resale's premium, then money that was kept.
    fn lose_other_money(&mut self, payment: OrderId, family: &[OrderId], mut excess: i64) {
        for &order in family {
            if excess <= 0 {
                return;
            }
            let mut reversing = self.begin_reversal(order, ReversalReason::Dispute);
            if self.has_premium_from(order, payment) {
                excess = reversing.repay_premium(excess);
            }
            excess = reversing.repay_kept(excess, |source| {
                source == Source::Payment { order: payment }
            });
            self.reverse(reversing);
        }
    }

    /// Counts the `change` that a lost dispute made to the refunds that a charge owes. It is positive if the tickets cost
    /// more than was disputed, and negative if the dispute replaced refunds that were waiting.
    fn correct_returned(&mut self, family: &[OrderId], mut change: i64) {
        let now_ms = self.now_ms;
        for &order in family {
            self.change_case(order, |case| {
                let mut part = change.max(case.returned.saturating_neg()).min(0);
                let last = case
                    .money
                    .as_mut()
                    .and_then(|money| money.reversals.last_mut());
                if let Some(last) = last.filter(|last| change > 0 && last.at_ms == now_ms) {
                    part = change.min(last.disputed);
                    last.disputed = last.disputed.saturating_sub(part);
                    last.to_provider = last.to_provider.saturating_add(part);
                }
                case.returned = case.returned.saturating_add(part);
                change = change.saturating_sub(part);
            });
            // The other events of a season ticket count their whole shares as disputed.
            if change > 0 && self.season(order).is_some() {
                let rest = core::mem::take(&mut change);
                self.change_case(order, |case| {
                    case.returned = case.returned.saturating_add(rest)
                });
            }
        }
    }
}
