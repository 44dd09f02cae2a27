//! The *borrower's* side of a purchase that was paid in another event, the *lender* (see `orders::purchase`). It
//! records its *share* of the payment, and applies the lender's *claims* about disputes and refunds.

use onsale_core::change::Change;
use onsale_core::ids::OrderId;
use onsale_core::orders::Span;

use crate::money::ledger::{Account, Cause};
use crate::orders::purchase::{Claim, Purchases, Share, ShareId, SourceKind, SourceStatus, share_id};
use crate::protocol::orphans::Link;
use crate::sale::Sale;
use crate::sale::after_sale::{Fund, FundSource, ReversalReason};

impl Sale {
    /// Ends the tickets that an order's first `count` shares pay for, also after exchanges. The lender cannot if it has
    /// lost its loans. Returns whether any of that money was left.
    pub(crate) fn recall_shares(&mut self, own: Link, lender: Link, count: usize, changes: &mut Vec<Change>) -> bool {
        let ids = (0..count as u32).map(|index| share_id(lender, own, index));
        let shares = &self.extensions.purchases.shares;
        let left = Vec::from_iter(ids.filter(|id| shares.get(id).is_some_and(|it| it.left > 0)));
        let claim = Claim { status: SourceStatus::Refunded, limit: 0, refunded: 0 };
        for &id in &left {
            self.receive_claim(id, claim, &[], changes);
        }
        !left.is_empty()
    }

    /// Accepts the money that a lender has passed to an order, and drafts it. Returns it as funds.
    pub(crate) fn borrow(&mut self, own: Link, lender: Link, credits: &[(SourceKind, i64)]) -> Vec<Fund> {
        let ((_, order), mut funds) = (own, Vec::new());
        for (index, &(kind, amount)) in (0..).zip(credits) {
            let source = if kind == SourceKind::Seller {
                FundSource::Partner
            } else {
                let id = share_id(lender, own, index);
                let share = Share {
                    lender,
                    order,
                    kind,
                    amount,
                    left: amount,
                    refund_due: 0,
                    status: SourceStatus::Undisputed,
                };
                self.purchases_mut().shares.insert(id, share);
                FundSource::Share { id }
            };
            funds.push(Fund { source, amount });
            self.draft(Account::Clearing, amount);
        }
        let purchase = self.purchase_mut(order);
        (purchase.id, purchase.parent) = (Some(lender), Some(lender));
        purchase.has_borrowed_transfer = credits.iter().any(|(kind, _)| *kind == SourceKind::BankTransfer);
        purchase.credit = Fund::total(&funds);
        funds
    }

    pub(crate) fn receive_claim(&mut self, id: ShareId, claim: Claim, replaced: &[Span], changes: &mut Vec<Change>) {
        let source = FundSource::Share { id };
        let purchases = self.purchases_mut();
        let Some(share) = purchases.shares.get_mut(&id) else {
            purchases.early_claims.insert(id, claim);
            return;
        };
        let before = *share;
        share.status = before.status.max(claim.status);
        let holders = self.order_book().share_holders(source);
        if before.status < claim.status {
            if claim.status == SourceStatus::Lost {
                self.replace_share_refunds(id, before, claim.refunded, replaced);
            }
            self.announce_source(source, claim.status);
            for &order in &holders {
                self.apply_source_status(order, source, claim.status, changes);
            }
        }
        let left = |sale: &Sale| sale.extensions.purchases.borrowed(source).map_or(0, |it| it.left);
        for order in holders {
            self.refund_from(order, source, left(self).saturating_sub(claim.limit));
        }
        self.reclaim(source, left(self).saturating_sub(claim.limit));
        // A refund has reported the balance. Otherwise, report it for a lender that is recovering from a loss of data.
        if left(self) == before.left {
            self.send_share_balance(id);
        }
    }

    /// Announces a dispute about an order's money, or cancels the order if that money is gone.
    fn apply_source_status(
        &mut self,
        order: OrderId,
        source: FundSource,
        status: SourceStatus,
        changes: &mut Vec<Change>,
    ) {
        let funds = self.funds(order);
        // Partial refunds may have used up the order's part of a payment that is now fully refunded.
        let is_affected = funds.iter().any(|it| it.source == source)
            || status == SourceStatus::Refunded && funds.is_empty() && self.is_paid(order);
        if is_affected {
            self.announce_payment_change(order);
        }
        // A withdrawn order has no funds, but what it has retained still pays for its cards' purchases.
        if is_affected || self.order_book().withdrawal(order).is_some() {
            self.update_issued_cards(Cause::Dispute, order);
        }
        if status == SourceStatus::Lost {
            if is_affected {
                self.cancel_charged_back(order, changes);
            }
            let mut reversal = self.begin_reversal(order, ReversalReason::Dispute);
            reversal.repay_retained(i64::MAX, |it| it == source);
            self.reverse(reversal);
            self.post(Cause::Dispute, order);
        } else if status == SourceStatus::Refunded
            && is_affected
            && let Ok(plan) = self.check_take_back(order, &[])
        {
            self.refund(plan, changes);
        }
    }

    pub(crate) fn cancel_charged_back(&mut self, order: OrderId, changes: &mut Vec<Change>) {
        if let Ok(plan) = self.check_full_removal(order) {
            self.apply_removal(plan.with_reason(ReversalReason::Dispute), 0, changes);
            self.post(Cause::Dispute, order);
        }
    }
}

impl Purchases {
    /// Returns whether the payer of a basket has refunded this part's share, which ends its tickets.
    pub(crate) fn is_recalled(&self, own: Link, payer: Link) -> bool {
        self.has_share_status(FundSource::Share { id: share_id(payer, own, 0) }, SourceStatus::Refunded)
    }
}
