//! Refunds across events. When money paid here funds an order in another event, this event is the *lender* and records
//! a *loan*, and the *borrower* holds a *share*; see `orders::purchase`. This file is the lender's side: it refunds the
//! payment when a share falls, and sends the borrower a *claim* when the payment is disputed or refunded.

mod borrower;
mod recovery;
mod replaced_refunds;
pub(super) mod sell;
mod suspension;

use onsale_core::change::Change;
use onsale_core::ids::{OrderId, PartnerId, SaleId};
use onsale_core::orders::{DisputeStage, Payee};
use onsale_core::price::sum;
use onsale_core::rejection::Rejection;

use crate::command::Message;
use crate::money::ledger::{Account, Cause};
use crate::orders::purchase::{Claim, Loan, SUBJECT, Share, ShareId, SourceStatus, share_id};
use crate::protocol::Finding;
use crate::protocol::orphans::Link;
use crate::sale::Sale;
use crate::sale::after_sale::{Fund, FundSource, Reversal, ReversalReason};

impl Sale {
    /// Records that `funds` pay for the borrower, and that `fee` was kept. The caller credits the clearing account.
    pub(crate) fn lend(&mut self, lender @ (_, order): Link, borrower: Link, funds: &[Fund], fee: i64) {
        let purchase = self.purchase_mut(order);
        purchase.children.push((borrower, fee));
        purchase.loans.reserve_exact(funds.len());
        for (index, &Fund { source, amount }) in (0..).zip(funds) {
            purchase.loans.push(Loan {
                id: share_id(lender, borrower, index),
                borrower,
                source,
                amount,
                left: amount,
                claim: Claim { status: SourceStatus::Undisputed, limit: amount, refunded: 0 },
                on_hold: 0,
            });
        }
        for loan in Vec::from_iter(self.loans(order).iter().copied().filter(|it| it.borrower == borrower)) {
            if self.is_suspended(order, loan.source) {
                self.send_suspension(order, loan);
            }
        }
    }

    pub(crate) fn send_claim(&mut self, loan: Loan) {
        if loan.source != FundSource::Partner {
            let (id, claim) = (loan.id, loan.claim);
            let replaced = self.extensions.purchases.replaced.get(&id).cloned().unwrap_or_default();
            self.send(loan.borrower.0, Message::ShareClaim { id, claim, replaced });
        }
    }

    /// Refunds the amount by which a share has fallen.
    pub(crate) fn receive_share_balance(&mut self, peer: SaleId, id: ShareId, share: Share, changes: &mut Vec<Change>) {
        let Share { left, status, .. } = share;
        let (lender @ (_, order), borrower) = (share.lender, (peer, share.order));
        let Some(mut loan) = self.loans(order).iter().find(|it| it.id == id).copied() else {
            if left < share.amount && !status.has_ended() && !self.rules().test_mode {
                self.report_discrepancy(
                    SUBJECT,
                    vec![lender, borrower],
                    Finding::Lost { why: Rejection::UnknownPayment },
                );
            }
            return;
        };
        // The borrower has lost a return that was refunded, or this event has lost the end of a dispute. Returning the
        // tickets again, or recording the dispute again, settles it without a second refund.
        if !loan.claim.status.has_ended() && (left > loan.left || status == SourceStatus::Lost) {
            return self.report_discrepancy(SUBJECT, vec![lender, borrower], Finding::Kept { peer });
        }
        let amount = loan.left.saturating_sub(left.max(0));
        if amount <= 0 {
            return;
        }
        self.repay_loan(order, &mut loan, amount, &mut Reversal::default());
        if let FundSource::Payment { order } = loan.source {
            self.assign_paying_advance(order, changes);
        }
    }

    fn repay_loan(&mut self, order: OrderId, loan: &mut Loan, amount: i64, record: &mut Reversal) {
        let source = loan.source;
        let (fund, on_hold_before) = (Fund { source, amount }, record.on_hold);
        self.record_repayment(order, fund, record);
        let on_hold = record.on_hold.saturating_sub(on_hold_before);
        loan.on_hold = loan.on_hold.saturating_add(on_hold);
        let payee = Payee::Loan { id: loan.id, from: loan.amount.saturating_sub(loan.left) };
        self.note_payees(source, &[(payee, amount)]);
        loan.left = loan.left.saturating_sub(amount);
        self.put_loan(order, *loan);
        let partner = self.orders.get(order).map_or(PartnerId(0), |it| it.partner);
        self.repay_order(order, partner, fund);
        self.draft(Account::Clearing, amount);
        self.post(Cause::Return, order);
        self.mark_order_changed(order);
    }

    /// Refunds what an order has lent to an event whose part is lost.
    pub(crate) fn recall_loans(&mut self, order: OrderId, event: SaleId) {
        let borrowers = self.loans(order).iter().map(|it| it.borrower);
        for borrower in Vec::from_iter(borrowers.filter(|(sale, _)| *sale == event)) {
            self.recall_from(order, borrower);
        }
    }

    /// Refunds what an order has lent to a lost order. Returns the amounts by destination.
    pub(crate) fn recall_from(&mut self, order: OrderId, borrower: Link) -> Reversal {
        let mut record = Reversal { at_ms: self.now_ms, ..Reversal::default() };
        let loans = self.loans(order).iter().copied();
        for mut loan in Vec::from_iter(loans.filter(|it| it.borrower == borrower && it.left > 0)) {
            let amount = loan.left;
            loan.claim.status = loan.claim.status.max(SourceStatus::Refunded);
            loan.claim.limit = 0;
            // This ends any tickets that the money still pays for, also after further exchanges.
            self.send_claim(loan);
            self.repay_loan(order, &mut loan, amount, &mut record);
        }
        record
    }

    pub(crate) fn announce_source(&mut self, source: FundSource, status: SourceStatus) {
        for (order, mut loan) in self.order_book().loans_from(source) {
            if loan.claim.status < status {
                loan.claim.status = status;
                if status.has_ended() {
                    loan.claim.limit = 0;
                }
                self.put_loan(order, loan);
                self.send_claim(loan);
            }
        }
    }

    /// Asks the borrowers of a source for `total`, including what they were asked for before. Returns whether any money
    /// has yet to come back.
    pub(crate) fn reclaim(&mut self, source: FundSource, total: i64) -> bool {
        let loans = self.order_book().loans_from(source);
        let mut claimed = sum(loans.iter().map(|(_, loan)| loan.claimed()));
        for (order, mut loan) in loans {
            let unclaimed = loan.left.min(loan.claim.limit);
            let part = total.saturating_sub(claimed).min(unclaimed);
            if part > 0 {
                claimed = claimed.saturating_add(part);
                loan.claim.limit = unclaimed.saturating_sub(part);
                self.put_loan(order, loan);
                self.send_claim(loan);
            }
        }
        claimed > 0
    }

    /// Passes a dispute about a payment on. If it is lost, writes off the money that is lent or parked, and returns that
    /// amount. The caller must post the ledger draft.
    pub(crate) fn dispute_loans(&mut self, payment: OrderId, stage: DisputeStage) -> i64 {
        let source = FundSource::Payment { order: payment };
        let status = match stage {
            DisputeStage::Open => SourceStatus::Disputed,
            DisputeStage::Won => SourceStatus::Won,
            DisputeStage::Lost => SourceStatus::Lost,
        };
        self.announce_source(source, status);
        if stage != DisputeStage::Lost {
            return 0;
        }
        let mut amount = self.clear_loans(source);
        if let Some(parked) = self.extensions.purchases.parked(payment) {
            self.purchase_mut(payment).parked = Some(0);
            amount = amount.saturating_add(parked);
        }
        if amount > 0 {
            self.draft(Account::Clearing, amount);
        }
        amount
    }

    /// Sets the loans of a source to 0, and returns their previous total.
    pub(crate) fn clear_loans(&mut self, source: FundSource) -> i64 {
        let total = self.lent(source);
        for (order, loan) in self.order_book().loans_from(source) {
            self.put_loan(order, Loan { left: 0, ..loan });
        }
        total
    }

    /// Asks the old event to refund the exchange fees of an order, because its new event is cancelled.
    pub(crate) fn reclaim_exchange_fees(&mut self, order: OrderId) {
        let child = self.order_book().first_order(order);
        if let Some(((event, order), _)) = self.exchanged_from(child) {
            self.send(event, Message::RefundExchangeFee { order, child });
        }
    }

    pub(crate) fn refund_exchange_fee(&mut self, order: OrderId, child: Link) {
        if self.purchase(order).is_none() {
            return;
        }
        let mut children = self.purchase_mut(order).children.iter_mut();
        if let Some((_, fee)) = children.find(|(link, _)| *link == child) {
            let fee = core::mem::take(fee);
            self.refund_retained(order, fee, ReversalReason::Imposed);
            self.reclaim_exchange_fees(order);
        }
    }
}
