//! When an order was paid through another event (see `orders::purchase`), only that event sees whether its refunds have
//! been paid out. It reports the amount still due to the order's event.
//!
//! If an unpaid refund's payee is unknown, all refunds of a share count as due, up to what its source still owes.

use onsale_core::ids::OrderId;
use onsale_core::price::sum;

use crate::command::Message;
use crate::orders::purchase::{Loan, ShareId};
use crate::sale::Sale;
use crate::sale::after_sale::FundSource;

impl Sale {
    /// Returns what another event has yet to pay out for an order's refunds.
    pub fn refund_due_elsewhere(&self, order: OrderId) -> i64 {
        let returned = self.order_book().refunded_total(order);
        if returned == 0 || self.purchase_id(order).is_none() {
            return 0;
        }
        let (first, shares) = (self.order_book().first_order(order), self.extensions.purchases.shares.values());
        sum(shares.filter(|it| it.order == first).map(|it| it.refund_due)).min(returned)
    }

    pub fn refunds_due_elsewhere(&self) -> u32 {
        let shares = self.extensions.purchases.shares.values();
        shares.filter(|it| it.refund_due > 0).count() as u32
    }

    pub(crate) fn announce_refunds_due(&mut self, source: FundSource) {
        if !self.extensions.purchases.orders.is_empty() {
            for (_, loan) in self.order_book().loans_from(source) {
                self.send_refund_due(loan);
            }
        }
    }

    pub(crate) fn send_refund_due(&mut self, loan: Loan) {
        let owed = match loan.source {
            FundSource::Payment { order } => {
                self.payment(order).map(|it| sum(it.charges.iter().map(|charge| loan.owed_by(charge))))
            }
            source => self.extensions.purchases.borrowed(source).map(|it| it.refund_due),
        };
        if let Some(owed) = owed.filter(|_| loan.left < loan.amount) {
            let (id, due) = (loan.id, owed.min(loan.amount.saturating_sub(loan.left)));
            self.send(loan.borrower.0, Message::ShareRefundDue { id, due });
        }
    }

    pub(crate) fn receive_refund_due(&mut self, id: ShareId, due: i64) {
        if let Some(share) = self.purchases_mut().shares.get_mut(&id)
            && core::mem::replace(&mut share.refund_due, due) != due
        {
            self.announce_refunds_due(FundSource::Share { id });
        }
    }
}
