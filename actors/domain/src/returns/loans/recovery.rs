//! Keeps the money that events owe each other for a purchase (`orders::purchase`) consistent through a loss of data, a
//! reinstatement and a reset.

use std::sync::Arc;

use onsale_core::ids::OrderId;
use onsale_core::price::sum;
use onsale_core::violation::InvariantReporter;

use crate::orders::OrderEnding;
use crate::orders::purchase::{Purchase, Share, ShareId, SourceStatus};
use crate::sale::Sale;
use crate::sale::after_sale::FundSource;
use crate::sale::extensions::Extensions;

impl Sale {
    pub(crate) fn restate_purchases(&mut self) {
        let purchases = Arc::clone(&self.extensions.purchases);
        for loan in purchases.loans() {
            self.send_refund_due(*loan);
            // A borrower that gets its order only now answers with its balance, which reveals a lost return.
            let left = loan.left.min(loan.claim.limit);
            if left < loan.amount || loan.claim.status != SourceStatus::Undisputed {
                self.send_claim(*loan);
            }
        }
        self.send_share_balances(purchases.shares.clone());
        self.restate_suspensions(&purchases);
        if self.is_event_cancelled() {
            for order in purchases.orders.keys() {
                if self.order_history(*order).and_then(|it| it.ending) == Some(OrderEnding::EventCancelled) {
                    self.reclaim_exchange_fees(*order);
                }
            }
        }
    }

    /// Ends all loans and shares, because a reset in test mode deletes the orders and refunds their payments.
    pub(crate) fn reset_purchases(&mut self) {
        self.extensions.shares.forget_moved();
        let purchases = core::mem::take(&mut self.extensions.purchases);
        // A payment outlives the reset, and its record distinguishes it from that of a season ticket.
        for order in purchases.orders.keys() {
            if self.payment(*order).is_some() {
                self.purchase_mut(*order);
            }
        }
        for mut loan in purchases.loans().copied().filter(|it| it.left > 0) {
            (loan.claim.status, loan.claim.limit) = (SourceStatus::Refunded, 0);
            self.send_claim(loan);
        }
        let (left, status) = (0, SourceStatus::Refunded);
        let open = purchases.shares.iter().filter(|(_, it)| it.left > 0);
        self.send_share_balances(open.map(|(id, it)| (*id, Share { left, status, ..*it })));
    }

    pub fn reinstate_purchases(&mut self, recorded: &Extensions, is_reinstated: impl Fn(OrderId) -> bool) {
        self.extensions.shares.reinstate_moved(&recorded.shares);
        let recorded = &recorded.purchases;
        self.reinstate_suspensions(recorded, &is_reinstated);
        for (order, purchase) in recorded.orders.iter().filter(|(it, _)| is_reinstated(**it)) {
            let mut purchase = Purchase::clone(purchase);
            // Keep what has happened since the restore.
            for current in self.loans(*order) {
                match purchase.loans.iter_mut().find(|it| it.id == current.id) {
                    Some(loan) => {
                        loan.left = loan.left.min(current.left);
                        loan.claim.limit = loan.claim.limit.min(current.claim.limit);
                        loan.claim.status = loan.claim.status.max(current.claim.status);
                        loan.claim.refunded = loan.claim.refunded.max(current.claim.refunded);
                    }
                    None => purchase.loans.push(*current),
                }
            }
            for child @ (link, _) in self.purchase(*order).iter().flat_map(|it| &it.children) {
                if purchase.children.iter().all(|(known, _)| known != link) {
                    purchase.children.push(*child);
                }
            }
            *self.purchase_mut(*order) = purchase;
        }
        for (&id, share) in &recorded.shares {
            if is_reinstated(share.order) {
                self.purchases_mut().shares.entry(id).or_insert(*share);
            }
            let left = self.money_from_share(id);
            if let Some(current) = self.purchases_mut().shares.get_mut(&id) {
                current.left = left;
            }
        }
    }

    /// Returns how much of a share pays for tickets, is retained, or is lent again.
    fn money_from_share(&self, id: ShareId) -> i64 {
        let source = FundSource::Share { id };
        let holders = self.order_book().share_holders(source).into_iter();
        let funds = holders.flat_map(|it| [self.funds(it), self.money_of(it).kept].concat());
        let here = funds.filter(|it| it.source == source).map(|it| it.amount);
        sum(here.chain([self.lent(source)]))
    }

    pub(crate) fn check_purchases(&self, report: &mut InvariantReporter<'_>) {
        for (id, share) in &self.extensions.purchases.shares {
            if share.left != self.money_from_share(*id) {
                let detail = format!("{share:?}");
                report("a share equals the money that comes from it", false, detail);
            }
        }
    }
}
