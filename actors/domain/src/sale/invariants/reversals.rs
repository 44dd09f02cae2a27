//! Checks that reversals (returns and refunds) keep orders, invoices and the ledger consistent.

use onsale_core::features::Feature;
use onsale_core::ids::OrderId;
use onsale_core::price::sum;
use onsale_core::violation::InvariantReporter;

use crate::money::invoicing::Invoice;
use crate::money::ledger::{Account, Cause, PostedShares};
use crate::sale::Sale;
use crate::sale::after_sale::Fund;

impl Sale {
    pub(super) fn check_reversals(&self, claim: &mut InvariantReporter<'_>) {
        if !self.has(Feature::Reversals) || self.orders.prices().is_none() {
            return;
        }
        let orders = || self.orders.records().map(|(order, _)| order);
        for order in orders() {
            if let Some(invariant) = self.violated_invariant(order) {
                let detail = format!("{order:?} {:?}", self.after_sale_record(order));
                claim(invariant, false, detail);
            }
        }
        // Shares are the parts of a price that go to the organiser, partners, tax and the platform. Returns at
        // log level 2 did not record theirs, so the ledger cannot be reconciled if there are any.
        if !orders().any(|order| self.order_book().lost_tickets_at_level_2(order)) {
            let difference = self.share_mismatch();
            claim(
                "the ledger has the shares of its orders",
                difference == PostedShares::default(),
                format!("{difference:?}"),
            );
        }
    }

    fn violated_invariant(&self, order: OrderId) -> Option<&'static str> {
        // `funds` pays for the current tickets. `kept` was retained from returns, such as a cancellation fee. `premium`
        // was paid above face value in a resale.
        let funds = Fund::total(&self.after_sale_record(order)?.funds);
        if self.is_paid(order) && self.price_of_order(order)?.price.total > funds {
            return Some("no price is above what was paid");
        }
        if let documents @ [_, ..] = self.invoices(order) {
            let money = self.money_of(order);
            let premium = money.premium.map_or(0, |premium| premium.fund.amount);
            if Invoice::balance(documents).total() != sum([funds, Fund::total(&money.kept), premium]) {
                return Some("invoices less credit notes equal what was paid");
            }
        }
        let money = self.order_book().recorded_money(order)?;
        let kept = Fund::total(&money.kept);
        // A valid ticket that the platform funds entirely has postings, although the buyer paid nothing.
        let is_free = self.is_paid(order) && self.listed_price_of_order(order)?.price.total == 0;
        let posted = money.posted.plus(&money.posted_for_kept);
        if (funds, kept) == (0, 0) && !is_free && posted != PostedShares::default() {
            return Some("a fully refunded order leaves every account at zero");
        }
        if (money.posted.total(), money.posted_for_kept.total()) != (funds, kept) {
            return Some("an order's shares add up to its money");
        }
        // A partner cannot owe more than the refunds that it had to pay, and the index lists exactly the orders with a
        // debt.
        let refunded = sum(money.reversals.iter().map(|reversal| reversal.by_partner));
        let is_listed = self.after_sale.unpaid.contains(&order);
        (!(0..=refunded).contains(&money.unpaid) || is_listed != (money.unpaid > 0))
            .then_some("unpaid refunds are listed")
    }

    /// Returns the difference between orders and postings. The organiser is left out, because it also bears lost
    /// disputes.
    fn share_mismatch(&self) -> PostedShares {
        // Credits are negative in postings and positive in orders, so the two cancel out. Imported shares were never
        // posted, and the money that a partner collected is not a share.
        let postings = self.ledger().postings();
        let mut amounts: Vec<_> = postings
            .filter(|it| it.cause != Cause::Transfer)
            .flat_map(|it| it.legs.iter())
            .map(|leg| (leg.account, leg.amount))
            .collect();
        for (order, record) in self.orders.records() {
            let (money, partner) = (self.money_of(order), record.partner);
            let collected = sum(self.partner_cash_flows(order).into_iter().map(|(_, amount)| amount));
            amounts.extend(money.posted.credits());
            amounts.extend(money.posted_for_kept.credits());
            if let Some(imported) = self.after_sale_record(order).and_then(|after_sale| after_sale.imported.as_deref())
            {
                amounts.extend(PostedShares::default().minus(imported).credits());
            }
            amounts.push((Account::Partner { partner }, collected.wrapping_neg()));
        }
        amounts.retain(|(account, _)| account.has_price_share() && *account != Account::Organiser);
        amounts.into_iter().collect()
    }
}
