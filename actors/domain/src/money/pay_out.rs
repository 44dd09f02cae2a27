//! `PayOut`: a clerk hands a buyer the whole refund that is owed. A second attempt finds nothing owed, and is rejected.

use onsale_core::ids::OrderId;
use onsale_core::rejection::Rejection;

use crate::command::service::{CommandResult, success};
use crate::money::Creditor;
use crate::orders::till::{Purpose, Tender};
use crate::sale::Sale;

impl Sale {
    pub(crate) fn pay_out(&mut self, order: OrderId, amount: i64, tender: &Tender) -> CommandResult {
        self.orders.get(order).ok_or(Rejection::UnknownOrder)?;
        // Pay nothing out while an exchange from another event may still be refused.
        self.after_sale.header.check_credited(order)?;
        let owed = self.debt(Creditor::Buyer { order });
        if amount != owed || owed == 0 {
            return Err(Rejection::AmountNotAllowed { most: owed.unsigned_abs() });
        }

        self.checks_passed = true;
        // Any till may take a refund over from its partner, whose feed must then say so.
        if self.payable_at_till(order, tender.seller) == 0 {
            self.orders.note_change(order);
        }
        self.set_unpaid(order, 0);
        self.add_till_entry(tender, Purpose::Payout, order, amount.saturating_neg());
        success()
    }
}
