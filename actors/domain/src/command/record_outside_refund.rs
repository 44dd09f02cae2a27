//! `RecordOutsideRefund`: a provider reports a refund or a reversal that the sale has not asked for.
//!
//! The money first replaces refunds that are owed. The rest is goodwill, unless nothing is left of the charge: then the
//! tickets that it paid for end. News may come twice and in any order.

use super::service::{Served, at_most, served, short};
use crate::after_sale::{OutboxTopic, ReversalReason, Source};
use crate::change::Change;
use crate::ids::OrderId;
use crate::ledger::Cause;
use crate::orders::{Charge, ChargeDisposition, ChargeName, OutsideKind, OutsideRefund, Payment};
use crate::outcome::SeatRuns;
use crate::rejection::Rejection;
use crate::sale::{Rest, Sale};
use crate::season::{DisputeStatus, Season, Standing};

/// The most outside refunds, manual refunds or retries of one charge.
pub(super) const ENTRIES_MAX: usize = 256;

impl Sale {
    pub(super) fn record_outside_refund(
        &mut self,
        order: OrderId,
        name: &ChargeName,
        refund: &OutsideRefund,
        changes: &mut Vec<Change>,
    ) -> Served {
        short([&refund.reference])?;
        let (place, charge) = self.orders.payments_mut()?.charge(order, name)?;
        let others = charge
            .outside()
            .refunds
            .iter()
            .filter(|(_, it)| it.reference.is_empty() || it.reference != refund.reference);
        at_most(others.count().saturating_add(1), ENTRIES_MAX)?;
        if !(1..=charge.money.amount).contains(&refund.amount) {
            return Err(Rejection::AmountNotAllowed {
                most: charge.money.amount.unsigned_abs(),
            });
        }

        let (now_ms, mut is_news) = (self.now_ms, false);
        self.change_charge(order, place, |charge| {
            is_news = charge.note_outside(refund, now_ms)
        });
        if !is_news {
            return served();
        }
        self.note_change(order);
        self.tell(order, OutboxTopic::PaymentChanged);
        self.assign_advance(order, place, changes)
    }

    pub(super) fn charge_at(&self, order: OrderId, place: usize) -> Option<&Charge> {
        self.payment(order)?.charges.get(place)
    }

    /// Changes a charge in a way that concerns no ticket, and posts that.
    pub(super) fn change_charge(
        &mut self,
        order: OrderId,
        place: usize,
        change: impl FnOnce(&mut Charge),
    ) {
        self.changing = true;
        self.with_cash(order, |orders| {
            if let Ok(payments) = orders.payments_mut() {
                payments.set_charge(order, place, change);
            }
        });
        if self.charge_at(order, place).is_some_and(Charge::is_lost) {
            self.after_sale.ledger.draft_loss();
        }
        self.post(Cause::Refund, order);
    }

    /// Returns an order and those that got its money in exchanges.
    pub(super) fn paid_by(&self, order: OrderId) -> Vec<OrderId> {
        let heirs = self.case(order).into_iter().flat_map(|case| &case.heirs);
        [&order].into_iter().chain(heirs).copied().collect()
    }

    /// Decides what a charge's advance has refunded.
    pub(super) fn assign_advance(
        &mut self,
        order: OrderId,
        place: usize,
        changes: &mut Vec<Change>,
    ) -> Served {
        let advance = |sale: &Sale| sale.charge_at(order, place).map_or(0, Charge::advance);
        if advance(self) == 0 {
            return served();
        }
        let now_ms = self.now_ms;
        self.change_charge(order, place, |charge| charge.offset_owed(false, now_ms));
        let pays = self
            .charge_at(order, place)
            .is_some_and(|it| it.lot == ChargeDisposition::Pays);
        let left = self
            .payment(order)
            .filter(|_| pays)
            .map_or(0, Payment::left);
        let (amount, mut seats) = (advance(self), SeatRuns::default());
        if amount > 0 && left > 0 {
            if let Some(season) = self.season(order).filter(|it| !it.kept.is_empty()).cloned() {
                if amount < left {
                    self.refund_first_share(order, &season, amount);
                    return served();
                }
                seats = self.end_refunded_season(order, season, changes)?;
            } else {
                if amount >= left && !self.is_waived_surcharge(order, place) {
                    seats = self.end_refunded_orders(order, changes);
                }
                for paid in self.paid_by(order) {
                    self.refund_from(paid, Source::Payment { order }, advance(self));
                }
            }
        }
        self.change_charge(order, place, |charge| charge.offset_owed(true, now_ms));
        if pays {
            self.refund_unrecorded(order, advance(self));
        }
        Ok(seats)
    }

    /// Charges the organiser with a refund of money that was kept at log level 2, and that no order has a record of.
    fn refund_unrecorded(&mut self, order: OrderId, advance: i64) {
        let payment = self.payment(order).filter(|it| !it.is_for_season());
        let (amount, now_ms) = (advance.min(payment.map_or(0, Payment::left)), self.now_ms);
        if amount > 0 {
            self.with_cash(order, |orders| {
                if let Ok(payments) = orders.payments_mut() {
                    payments.owe(order, amount, false, now_ms);
                }
            });
            self.after_sale.ledger.draft_loss();
            self.post(Cause::Refund, order);
        }
    }

    /// Returns whether the merchant has given back only what an exchange cost on top of the old tickets.
    fn is_waived_surcharge(&self, order: OrderId, place: usize) -> bool {
        let mut refunds = self
            .charge_at(order, place)
            .into_iter()
            .flat_map(|it| &it.outside().refunds);
        let is_credit = |source| {
            source != Source::Payment { order } && !matches!(source, Source::Voucher { .. })
        };
        self.funds(order).iter().any(|fund| is_credit(fund.source))
            && refunds.all(|(_, it)| it.kind != OutsideKind::Reversal)
    }

    /// Returns the seats of the last order that ends.
    fn end_refunded_orders(&mut self, payment: OrderId, changes: &mut Vec<Change>) -> SeatRuns {
        let mut seats = SeatRuns::default();
        for order in self.paid_by(payment) {
            if let Ok(leaving) = self.check_leaving(order, &[], Rest::AsItIs) {
                seats = self.refund(self.with_released(self.with_premium(leaving)), changes);
            }
        }
        seats
    }

    /// Refunds up to `most` of what one source has paid for an order, as goodwill.
    fn refund_from(&mut self, order: OrderId, source: Source, most: i64) {
        if most <= 0 || self.orders.bill(order).is_none() {
            return;
        }
        let mut reversing = self.begin_reversal(order, ReversalReason::Goodwill);
        let left = reversing.repay_kept(most, |it| it == source);
        let left = reversing.repay_source_as_goodwill(left, source);
        if matches!(source, Source::Payment { order: payment } if self.has_premium_from(order, payment))
        {
            reversing.repay_premium(left);
        }
        self.reverse(reversing);
        self.post(Cause::Return, order);
    }

    /// Takes a partial refund of a season ticket off this event's share. The rest stays an advance on later refunds.
    fn refund_first_share(&mut self, order: OrderId, season: &Season, advance: i64) {
        let Some(share) = season.share.filter(|_| season.standing == Standing::Sold) else {
            return;
        };
        // `RefundShare` is about to offset what the share has lost already.
        let coming = season.clone().lower_kept(share.event, share.left);
        self.refund_from(
            order,
            Source::Season { order },
            advance.saturating_sub(coming),
        );
    }

    fn end_refunded_season(
        &mut self,
        order: OrderId,
        mut season: Season,
        changes: &mut Vec<Change>,
    ) -> Served {
        let amount = season.take_kept();
        season.dispute.status = DisputeStatus::Refunded;
        self.repay_season(order, &season, amount);
        self.put_season(order, season);
        self.revoke_if_charged_back(order, changes)
    }
}
