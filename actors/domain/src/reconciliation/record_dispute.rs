//! `RecordDispute`: records a chargeback or its outcome.
//!
//! While a dispute is open, its tickets are blocked and its refunds wait. If it is lost, every order that the charge
//! pays for is cancelled, and the buyer is refunded what they cost beyond the disputed amount. `partial` has the
//! exception, for tickets that the buyer could not return.
//!
//! A dispute's stage only advances, so webhooks may arrive twice and in any order.

mod partial;

use onsale_core::change::Change;
use onsale_core::features::Feature;
use onsale_core::ids::OrderId;
use onsale_core::orders::{Charge, ChargeDisposition, ChargeName, Dispute, DisputeStage};
use onsale_core::price::sum;

use crate::command::service::{CommandResult, success};
use crate::money::ledger::Cause;
use crate::orders::purchase::SourceStatus;
use crate::sale::Sale;
use crate::sale::after_sale::{Fund, FundSource, ReversalReason};
use crate::sale::parts::OrderBook;

impl Sale {
    pub(crate) fn record_dispute(
        &mut self,
        order: OrderId,
        name: &ChargeName,
        dispute: Dispute,
        changes: &mut Vec<Change>,
    ) -> CommandResult {
        let (index, charge) = self.orders.payments_mut()?.charge(order, name)?;
        // An existing dispute changes only when it is decided, or when a lost one is won after all.
        let is_decided = charge.is_disputed() && dispute.stage != DisputeStage::Open;
        if charge.dispute().is_some() && !is_decided {
            let is_late_win = dispute.stage == DisputeStage::Won
                && charge.dispute().is_some_and(|it| it.stage == DisputeStage::Lost && it.amount == dispute.amount);
            if is_late_win && self.has(Feature::DisputeSettlement) {
                // The seats may have been sold again, so only the money comes back.
                self.change_charge(order, index, |charge| charge.outside_refunds_mut().reinstated = dispute.amount);
            }
            return success();
        }
        // A charge may also pay for nothing, for example if it is unmatched or owed back.
        let pays = charge.disposition == ChargeDisposition::Pays;
        let is_fully_owed = charge.disposition == ChargeDisposition::Owed;
        let owed_before = charge.owed();
        if self.sale_survives(order, index, dispute) {
            return self.lose_in_part(order, index, dispute, changes);
        }
        let is_orders_payment = self.orders.get(order).is_some_and(|it| it.payment == name.reference);
        let settles_loss =
            self.has(Feature::DisputeSettlement) && dispute.stage == DisputeStage::Lost && is_orders_payment;
        let related = self.order_book().orders_funded_by(order);
        let funded = if pays { self.order_book().amounts_paid_by(order, &related) } else { Vec::new() };

        self.checks_passed = true;
        if dispute.stage == DisputeStage::Open && self.has(Feature::DisputeSequence) {
            self.change_charge(order, index, Charge::separate_earlier_refunds);
        }
        // 1. Find the resale premium (the amount paid above face value) that a lost dispute takes back.
        let (mut premium, mut premium_order) = (0, None);
        if settles_loss && pays {
            // Older orders do not store the money retained from returns, such as cancellation fees. It is derived from
            // the charge, so store it before the charge is marked as lost.
            let money = self.money_of(order);
            self.edit_orders().put_money(order, money);
            let mut ids = funded.iter().map(|(id, _)| *id);
            premium_order = ids.find(|id| self.order_book().has_premium_from(*id, order));
            premium = premium_order.map_or(0, |holder| self.premium(holder));
        }
        // An order can end and keep its premium. A lost charge allows no later refund, so settle that premium too.
        let mut ended_premium = 0;
        if settles_loss && pays && premium_order.is_none() && self.has(Feature::DisputedPremiums) {
            let holder = related.iter().find(|id| self.order_book().has_premium_from(**id, order));
            ended_premium = holder.map_or(0, |holder| self.premium(*holder));
        }
        // 2. Replace waiting refunds, and inform the other events that this payment has funded (the borrowers).
        let (mut lent, mut replaced_for_borrowers) = (0, 0);
        let source = FundSource::Payment { order };
        let claimed_here = sum(funded.iter().map(|(_, amount)| *amount).chain([premium, ended_premium]));
        let ends_refunds = settles_loss && (pays || is_fully_owed && self.lent(source) == 0);
        let replaced_by_payee =
            if ends_refunds { self.replace_charge_refunds(order, index, dispute, claimed_here) } else { None };
        if pays {
            if dispute.stage == DisputeStage::Lost && replaced_by_payee.is_none() {
                replaced_for_borrowers = self.guess_borrowers_refunds(source, &related, owed_before);
            }
            self.dispute_season(order, dispute.stage);
            lent = self.dispute_loans(order, dispute.stage);
        } else if ends_refunds {
            // The charge pays for nothing any more, but other events still count their parts of it as refunded.
            if replaced_by_payee.is_none() {
                replaced_for_borrowers = self.guess_borrowers_refunds(source, &related, owed_before);
            }
            self.announce_source(source, SourceStatus::Lost);
        }
        let now_ms = self.now_ms;
        let season_loss =
            if pays && dispute.stage == DisputeStage::Lost { self.write_off_season_shares(order) } else { 0 };
        // 3. Store the dispute, with the total that the charge still pays for.
        let claimed = sum([claimed_here, season_loss, lent]);
        self.change_payments_and_draft(order, |payments| {
            payments.update_charge(order, index, |charge| charge.record_dispute(dispute, claimed, now_ms))
        });
        // 4. Report the change for each affected order, and cancel its tickets if the dispute is lost.
        let season = FundSource::Share { id: order };
        if pays && self.funds(order).iter().any(|fund| fund.source == season) {
            self.announce_payment_change(order);
        }
        for (id, _) in funded {
            self.announce_payment_change(id);
            if dispute.stage == DisputeStage::Lost
                && let Ok(mut plan) = self.check_full_removal(id)
            {
                plan.premium = if Some(id) == premium_order { premium } else { 0 };
                self.apply_removal(plan.with_reason(ReversalReason::Dispute), 0, changes);
            }
        }
        if settles_loss && pays {
            let disputed = self.order_book().charge_at(order, index).map_or(0, Charge::disputed);
            // Example: of 100 disputed, 30 was owed back anyway and 60 paid for tickets, which leaves an excess of 10.
            let excess = disputed.saturating_sub(owed_before).saturating_sub(claimed);
            self.reverse_excess(order, &related, excess.max(0), ended_premium);
        }
        // 5. Post to the ledger. The organiser bears any loss that the cancellations do not cover.
        if dispute.stage == DisputeStage::Lost {
            self.after_sale.ledger.draft_loss();
        }
        self.post(Cause::Dispute, order);
        let seats = self.revoke_if_charged_back(order, changes);
        if settles_loss && let Some(charge) = self.order_book().charge_at(order, index) {
            // Update the orders' refunded totals, except for the refunds that have come off their payees' already.
            let on_hold = self.season(order).map_or(0, |it| it.dispute.on_hold_for_others);
            let elsewhere = replaced_by_payee.unwrap_or(on_hold.saturating_add(replaced_for_borrowers));
            let change = charge.owed().saturating_sub(owed_before);
            self.adjust_refunded_totals(&related, change.saturating_add(elsewhere));
        }
        // Refunds that were made at the provider may now offset what the charge owes.
        self.assign_advance(order, index, changes)?;
        seats
    }

    /// Reverses the part of a lost dispute that exceeds the tickets: first a resale premium, then retained money.
    /// `ended_premium` is reversed in addition.
    fn reverse_excess(&mut self, payment: OrderId, related: &[OrderId], mut excess: i64, ended_premium: i64) {
        for &order in related {
            let has_premium = self.order_book().has_premium_from(order, payment);
            if has_premium {
                excess = excess.saturating_add(ended_premium);
            }
            if excess <= 0 {
                continue;
            }
            let mut reversal = self.begin_reversal(order, ReversalReason::Dispute);
            if has_premium {
                excess = reversal.repay_premium(excess);
            }
            excess = reversal.repay_retained(excess, |source| source == FundSource::Payment { order: payment });
            self.reverse(reversal);
        }
    }

    /// Adjusts the orders' refunded totals by `change` after a lost dispute. It is positive if the tickets cost more
    /// than was disputed, and negative if the dispute replaced refunds that were waiting.
    fn adjust_refunded_totals(&mut self, related: &[OrderId], mut change: i64) {
        let now_ms = self.now_ms;
        for &order in related {
            self.change_after_sale_record(order, |record| {
                // A decrease comes off the order's refunded total, down to 0. An increase turns disputed money into a
                // refund, in the reversal that this command has just added.
                let mut part = change.max(record.returned.saturating_neg()).min(0);
                let last = record.money.as_mut().and_then(|it| it.reversals.last_mut());
                if let Some(last) = last.filter(|last| change > 0 && last.at_ms == now_ms) {
                    part = change.min(last.disputed);
                    last.disputed = last.disputed.saturating_sub(part);
                    last.to_provider = last.to_provider.saturating_add(part);
                }
                record.returned = record.returned.saturating_add(part);
                change = change.saturating_sub(part);
            });
            // Other events count their whole shares as disputed.
            if change > 0 && (self.season(order).is_some() || !self.loans(order).is_empty()) {
                let remainder = core::mem::take(&mut change);
                self.change_after_sale_record(order, |record| {
                    record.returned = record.returned.saturating_add(remainder)
                });
            }
        }
    }
}

impl OrderBook<'_> {
    /// Returns the `related` orders that a payment pays for, each with its amount: 0 if it pays only for a premium.
    fn amounts_paid_by(self, payment: OrderId, related: &[OrderId]) -> Vec<(OrderId, i64)> {
        let funded = related.iter().filter_map(|id| {
            let source = self.premium_source(*id);
            let premium = source.map(|source| Fund { source, amount: 0 });
            let mut funds = self.funds(*id).into_iter().chain(premium);
            let fund = funds.find(|fund| fund.source == FundSource::Payment { order: payment })?;
            Some((*id, fund.amount))
        });
        funded.collect()
    }
}
