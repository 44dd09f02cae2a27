//! Works like `replaced_refunds` for a source that was repaid before `Feature::RefundPayees`, and so has no record of
//! whom its refunds are for.

use onsale_core::ids::OrderId;
use onsale_core::price::sum;

use crate::sale::Sale;
use crate::sale::after_sale::FundSource;

impl Sale {
    /// Records how much of each loan of a lost source was paid back. Returns the borrowers' part of `unpaid` refunds.
    ///
    /// The refunds that a borrower asked for during the dispute are known. Earlier ones are attributed to this event's
    /// `orders` first.
    pub(crate) fn guess_borrowers_refunds(&mut self, source: FundSource, orders: &[OrderId], unpaid: i64) -> i64 {
        let loans = self.loans_from(source);
        let mut replaced = sum(loans.iter().map(|(_, loan)| loan.on_hold));
        let records = orders.iter().filter_map(|order| self.after_sale_record(*order));
        let borrowers_least = unpaid.saturating_sub(sum(records.map(|record| record.returned)));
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
    pub(crate) fn guess_share_refunds(&mut self, source: FundSource, holders: &[OrderId], unpaid: i64) {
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
