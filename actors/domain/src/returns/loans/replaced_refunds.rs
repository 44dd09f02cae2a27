//! When a dispute is lost, the chargeback *replaces* the refunds that were not paid yet. This lowers the refunded
//! totals of their orders, also in other events (`orders::purchase`). A `Span` is a range of a source's cumulative
//! refunds.
//!
//! Only the payment's event knows which refunds were still unpaid. A borrower cannot tell, because its refund may have
//! crossed the message about the dispute. Each lender states which of a share's refunds are replaced, and the borrower
//! adds those that the lender had not heard of.
//!
//! A source that was repaid before `Feature::RefundPayees` has no record of its payees, so they are guessed.

use onsale_core::features::Feature;
use onsale_core::ids::OrderId;
use onsale_core::orders::{ChargeDisposition, Dispute, Payee, Repayment, Span};
use onsale_core::price::sum;

use crate::orders::purchase::{Share, ShareId};
use crate::sale::Sale;
use crate::sale::after_sale::FundSource;
use crate::sale::parts::OrderBook;

impl Sale {
    /// Records the payees of money that is about to be refunded to a source.
    pub(crate) fn note_payees(&mut self, source: FundSource, payees: &[(Payee, i64)]) {
        if !self.has(Feature::RefundPayees) {
            return;
        }
        let (own, share) = match (source, self.extensions.purchases.borrowed(source)) {
            (FundSource::Share { id }, Some(share)) => {
                (share.order, Some((id, share.amount.saturating_sub(share.left))))
            }
            (FundSource::Payment { order }, _) => (order, None),
            _ => return,
        };
        let is_other = |&(payee, amount): &(Payee, i64)| amount > 0 && payee != Payee::Order { order: own };
        let payees = Vec::from_iter(payees.iter().copied().filter(is_other));
        if payees.is_empty() || self.order_book().has_lost_dispute(source) {
            return;
        }
        let Some((id, mut from)) = share else {
            return self.edit_orders().change_payment(own, |payment| {
                if let Some(charge) = payment.charges.iter_mut().find(|it| it.disposition == ChargeDisposition::Pays) {
                    charge.note_payees(&payees);
                }
            });
        };
        for (payee, amount) in payees {
            self.purchase_mut(own).repayments.push((id, Repayment { span: Span { from, amount }, payee }));
            from = from.saturating_add(amount);
        }
    }

    /// Replaces the unpaid refunds of a charge whose dispute is about to be lost. `claimed_here` is what it pays for this
    /// event's orders. Returns the amount that has a payee, or `None` if the record of payees is incomplete.
    pub(crate) fn replace_charge_refunds(
        &mut self,
        order: OrderId,
        index: usize,
        dispute: Dispute,
        claimed_here: i64,
    ) -> Option<i64> {
        let (source, charge) = (FundSource::Payment { order }, self.payment(order)?.charges.get(index)?);
        let season_refunds = self.commitments().season_refunds(order);
        if !self.order_book().knows_payees(
            source,
            charge.repayments(),
            sum(season_refunds.iter().map(|(_, amount)| *amount)),
        ) {
            return None;
        }
        let mut claimed = claimed_here;
        if charge.disposition == ChargeDisposition::Pays {
            let shares = self.season(order).into_iter().flat_map(|it| &it.kept).map(|(_, share)| *share);
            claimed =
                sum(shares.chain([claimed, self.lent(source), self.extensions.purchases.parked(order).unwrap_or(0)]));
        }
        let replaced = Repayment::within(charge.repayments(), &charge.spans_replaced_by(dispute, claimed));
        self.replace_season_refunds(order, season_refunds, &replaced);
        self.replace_refunds(source, &replaced);
        Some(Repayment::total(&replaced, |_| true))
    }

    /// Replaces the unpaid refunds of a lost share: the lender's `spans`, and all beyond what it knew. `refunded` is the
    /// rest of what it knew.
    pub(crate) fn replace_share_refunds(&mut self, id: ShareId, share: Share, refunded: i64, spans: &[Span]) {
        let (source, repaid) = (FundSource::Share { id }, share.amount.saturating_sub(share.left));
        let recorded = self.purchase(share.order).into_iter().flat_map(|it| &it.repayments);
        let recorded = Vec::from_iter(recorded.filter(|(share_id, _)| *share_id == id).map(|(_, it)| *it));
        let holders = self.order_book().share_holders(source);
        if !self.order_book().knows_payees(source, &recorded, 0) {
            return self.guess_share_refunds(source, &holders, repaid.saturating_sub(refunded));
        }
        let unreported = Span { from: refunded.saturating_add(Span::total(spans)), amount: repaid };
        // After a loss of data, the lender may know more refunds than this event does.
        let spans =
            Vec::from_iter(spans.iter().chain([&unreported]).map(|it| Span::between(it.from, it.until().min(repaid))));
        let replaced = Repayment::within(&recorded, &spans);
        self.replace_refunds(source, &replaced);
        let mut rest = Span::total(&spans).saturating_sub(Repayment::total(&replaced, |_| true));
        for order in holders {
            rest = rest.saturating_sub(self.lower_refunded_total(order, rest));
        }
    }

    /// Updates this event's orders, and prepares the claims that tell the borrowers.
    fn replace_refunds(&mut self, source: FundSource, replaced: &[Repayment]) {
        for (order, mut loan) in self.order_book().loans_from(source) {
            let spans = Repayment::of_loan(replaced, loan.id);
            loan.claim.refunded = loan.amount.saturating_sub(loan.left).saturating_sub(Span::total(&spans));
            self.put_loan(order, loan);
            if !spans.is_empty() {
                self.purchases_mut().replaced.insert(loan.id, spans);
            }
        }
        for repayment in replaced {
            if let Payee::Order { order } = repayment.payee {
                self.lower_refunded_total(order, repayment.span.amount);
            }
        }
    }

    /// Takes up to `max` off an order's refunded total, and returns that amount.
    pub(crate) fn lower_refunded_total(&mut self, order: OrderId, max: i64) -> i64 {
        let returned = self.order_book().refunded_total(order);
        let part = max.min(returned).max(0);
        if part > 0 {
            self.checks_passed = true;
            self.change_after_sale_record(order, |record| record.returned = returned.saturating_sub(part));
            self.mark_order_changed(order);
        }
        part
    }

    /// Records how much of each loan of a lost source was paid back. Returns the borrowers' part of `unpaid` refunds.
    ///
    /// The refunds that a borrower asked for during the dispute are known. Earlier ones are attributed to this event's
    /// `orders` first.
    pub(crate) fn guess_borrowers_refunds(&mut self, source: FundSource, orders: &[OrderId], unpaid: i64) -> i64 {
        let loans = self.order_book().loans_from(source);
        let mut replaced = sum(loans.iter().map(|(_, loan)| loan.on_hold));
        let borrowers_least =
            unpaid.saturating_sub(sum(orders.iter().map(|order| self.order_book().refunded_total(*order))));
        for (order, mut loan) in loans {
            let earlier = loan.repaid_before_dispute();
            let part = borrowers_least.saturating_sub(replaced).clamp(0, earlier);
            replaced = replaced.saturating_add(part);
            loan.claim.refunded = earlier.saturating_sub(part);
            self.put_loan(order, loan);
        }
        replaced
    }

    /// Takes the `unpaid` refunds of a lost share off its `holders`, and off the events that they have lent it to.
    fn guess_share_refunds(&mut self, source: FundSource, holders: &[OrderId], unpaid: i64) {
        let elsewhere = self.guess_borrowers_refunds(source, holders, unpaid);
        let mut rest = unpaid.saturating_sub(elsewhere);
        let on_hold = |order| sum(self.reversals(order).iter().map(|it| it.on_hold));
        // Begin with the refunds that are known to have waited for the dispute.
        let known = holders.iter().map(|order| (*order, on_hold(*order)));
        let others = holders.iter().map(|order| (*order, i64::MAX));
        for (order, most) in Vec::from_iter(known.chain(others)) {
            rest = rest.saturating_sub(self.lower_refunded_total(order, rest.min(most)));
        }
    }
}

impl OrderBook<'_> {
    /// Returns whether all that other events have given back to a source is recorded.
    fn knows_payees(self, source: FundSource, recorded: &[Repayment], by_seasons: i64) -> bool {
        let loans = self.loans_from(source).into_iter().map(|(_, it)| it.amount.saturating_sub(it.left));
        Feature::RefundPayees.is_active_at(self.level)
            && Repayment::total(recorded, |it| !matches!(it, Payee::Order { .. })) >= sum(loans.chain([by_seasons]))
    }
}
