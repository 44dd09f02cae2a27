//! `RecordOutsideRefund`: records a refund or reversal that was made at the provider, without a request from the sale.
//!
//! Until it is assigned, the money is an *advance* on the charge. It first offsets refunds that are owed. The rest
//! counts as *goodwill*, which leaves the tickets valid, unless the charge is now fully refunded: then they are
//! cancelled. Webhooks may arrive twice and in any order.

use onsale_core::change::Change;
use onsale_core::features::Feature;
use onsale_core::ids::OrderId;
use onsale_core::orders::{Charge, ChargeDisposition, ChargeName, DisputeStage, OutsideKind, OutsideRefund, Payment};
use onsale_core::outcome::SeatRuns;
use onsale_core::rejection::Rejection;

use crate::command::service::{CommandResult, check_len, check_texts, success};
use crate::money::ledger::Cause;
use crate::orders::purchase::SourceStatus;
use crate::orders::season_part::{Season, SeasonStatus};
use crate::sale::Sale;
use crate::sale::after_sale::{FundSource, ReversalReason};
use crate::sale::parts::OrderBook;

/// The most outside refunds, manual refunds or retries of one charge.
pub(crate) const ENTRIES_MAX: usize = 256;

impl Sale {
    pub(crate) fn record_outside_refund(
        &mut self,
        order: OrderId,
        name: &ChargeName,
        refund: &OutsideRefund,
        changes: &mut Vec<Change>,
    ) -> CommandResult {
        check_texts([&refund.reference])?;
        let (index, charge) = self.orders.payments_mut()?.charge(order, name)?;
        // A repeated webhook has the same reference, and does not count towards the limit again.
        let recorded = charge.outside_refunds().refunds.iter();
        let others = recorded.filter(|(_, it)| it.reference.is_empty() || it.reference != refund.reference);
        check_len(others.count().saturating_add(1), ENTRIES_MAX)?;
        if !(1..=charge.money.amount).contains(&refund.amount) {
            return Err(Rejection::AmountNotAllowed { most: charge.money.amount.unsigned_abs() });
        }

        // Winning a dispute undoes its reversal, whichever of the two is reported first.
        let is_undone = refund.kind == OutsideKind::Reversal
            && charge.dispute().map(|it| it.stage) == Some(DisputeStage::Won)
            && self.has(Feature::DisputeSequence);
        let refund = &OutsideRefund { has_failed: refund.has_failed || is_undone, ..refund.clone() };
        let (now_ms, mut is_new) = (self.now_ms, false);
        self.change_charge(order, index, |charge| is_new = charge.record_outside(refund, now_ms));
        if !is_new {
            return success();
        }
        self.announce_payment_change(order);
        self.assign_advance(order, index, changes)
    }

    pub(crate) fn assign_paying_advance(&mut self, order: OrderId, changes: &mut Vec<Change>) {
        let mut charges = self.payment(order).into_iter().flat_map(|it| &it.charges);
        if let Some(index) = charges.position(|it| it.disposition == ChargeDisposition::Pays) {
            // Only a season ticket can fail, and its payment is never lent.
            let _seats = self.assign_advance(order, index, changes);
        }
    }

    pub(crate) fn assign_advance(&mut self, order: OrderId, index: usize, changes: &mut Vec<Change>) -> CommandResult {
        let advance = |sale: &Sale| sale.order_book().charge_at(order, index).map_or(0, Charge::advance);
        if advance(self) == 0 {
            return success();
        }
        let now_ms = self.now_ms;
        // First offset the owed refunds that the advance clearly replaces.
        self.change_charge(order, index, |charge| charge.offset_owed(now_ms));
        let charge = self.order_book().charge_at(order, index);
        // Only a charge that pays for the order, unlike an unmatched one, can affect its tickets.
        let pays = charge.is_some_and(|it| it.disposition == ChargeDisposition::Pays);
        let refundable = self.payment(order).filter(|_| pays).map_or(0, Payment::refundable);
        let (amount, mut seats) = (advance(self), SeatRuns::default());
        // Then take the rest from the tickets, and cancel them if it covers all that is refundable. A season ticket's
        // `kept` lists each event's unrefunded share.
        if amount > 0 && refundable > 0 {
            if let Some(season) = self.season(order).filter(|it| !it.kept.is_empty()).cloned() {
                if amount < refundable {
                    self.refund_first_share(order, &season, amount);
                    return success();
                }
                seats = self.on_season_refunded_outside(order, season, changes)?;
            } else if self.extensions.purchases.parked(order).is_some() {
                return success();
            } else {
                let source = FundSource::Payment { order };
                if amount >= refundable && !self.order_book().is_waived_surcharge(order, index) {
                    self.announce_source(source, SourceStatus::Refunded);
                    seats = self.end_refunded_orders(order, changes);
                }
                for id in self.order_book().orders_funded_by(order) {
                    self.refund_from(id, source, advance(self));
                }
                // The advance waits to offset the refunds of the orders in other events.
                if self.reclaim(source, advance(self)) {
                    return Ok(seats);
                }
            }
        }
        // As a last resort, offset any refund that is still owed.
        self.change_charge(order, index, |charge| charge.offset_any_owed(now_ms));
        if pays {
            self.refund_unrecorded(order, advance(self));
        }
        Ok(seats)
    }

    /// Charges the organiser for refunding money, such as a cancellation fee, that older rules retained without
    /// recording it on an order.
    fn refund_unrecorded(&mut self, order: OrderId, advance: i64) {
        let payment = self.payment(order).filter(|it| !it.spans_events());
        let amount = advance.min(payment.map_or(0, Payment::refundable));
        let now_ms = self.now_ms;
        if amount > 0 {
            self.change_payments_and_draft(order, |payments| payments.schedule_refund(order, amount, false, now_ms));
            self.withdraw_refund_cards(order, amount);
            self.after_sale.ledger.draft_loss();
            self.post(Cause::Refund, order);
        }
    }

    /// Cancels all orders that a payment has funded, and returns the seats of the last one.
    fn end_refunded_orders(&mut self, payment: OrderId, changes: &mut Vec<Change>) -> SeatRuns {
        let mut seats = SeatRuns::default();
        for order in self.order_book().orders_funded_by(payment) {
            if let Ok(plan) = self.check_full_removal(order) {
                seats = self.refund(self.with_released(self.order_book().with_premium(plan)), changes);
            }
        }
        seats
    }

    /// Refunds up to `max` of one source's funds for an order, as goodwill.
    pub(crate) fn refund_from(&mut self, order: OrderId, source: FundSource, max: i64) {
        if max <= 0 || self.orders.get(order).is_none() {
            return;
        }
        let mut reversal = self.begin_reversal(order, ReversalReason::Goodwill);
        // Each step returns what is left to refund: first money retained from returns, then ticket money, then the
        // amount paid above face value in a resale.
        let left = reversal.repay_retained(max, |it| it == source);
        let left = reversal.repay_source_as_goodwill(left, source);
        if matches!(source, FundSource::Payment { order: payment } if self.order_book().has_premium_from(order, payment))
        {
            reversal.repay_premium(left);
        }
        self.reverse(reversal);
        self.post(Cause::Return, order);
    }

    /// Takes a partial refund of a season ticket off this event's share. The rest stays an advance on later refunds.
    fn refund_first_share(&mut self, order: OrderId, season: &Season, advance: i64) {
        let is_sold = season.standing == SeasonStatus::Sold;
        let Some(share) = season.share.filter(|_| is_sold) else {
            return;
        };
        // Skip the part that a pending `RefundShare` will offset, for tickets that were already returned.
        let pending = season.clone().lower_share(share.event, share.left);
        let amount = advance.saturating_sub(pending);
        self.refund_from(order, FundSource::Share { id: order }, amount);
    }
}

impl OrderBook<'_> {
    /// Returns whether the merchant has given back only what an exchange cost on top of the old tickets.
    fn is_waived_surcharge(self, order: OrderId, index: usize) -> bool {
        let mut refunds = self.charge_at(order, index).into_iter().flat_map(|it| &it.outside_refunds().refunds);
        let is_credit =
            |source| source != FundSource::Payment { order } && !matches!(source, FundSource::Voucher { .. });
        self.funds(order).iter().any(|fund| is_credit(fund.source))
            && refunds.all(|(_, it)| it.kind != OutsideKind::Reversal)
    }
}
