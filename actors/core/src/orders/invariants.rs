//! Checks the invariants of prices and discount usage by recounting them.
//!
//! `claim` takes an invariant's name, whether it holds, and details for the report. A *place* is one ticket.

// This never runs while a command is applied, and an overflow here would itself reveal a violation.
#![allow(clippy::arithmetic_side_effects)]

use super::prices::RuleUsage;
use super::{BuyerLookup, Orders, Prices};
use crate::price::Kind;
use crate::seating::{Buyer, Seating};
use crate::violation::InvariantReporter;

impl Orders {
    pub fn check(&self, seating: &Seating, claim: &mut InvariantReporter<'_>) {
        let Some(prices) = self.prices() else { return };
        for (id, price) in prices.hold_prices() {
            let tickets = seating.hold(id).map(|hold| seating.tickets_in(&hold.seats) as usize);
            let is_valid = tickets == Some(price.tickets.len());
            claim("a hold has a price for each place", is_valid, format!("{id:?} {price:?}"));
        }
        for (id, price) in prices.order_prices() {
            let sold = self.get(id).and_then(|record| seating.sold(record.sold));
            let is_valid = sold.map(|sold| seating.tickets_in(&sold.seats) as usize) == Some(price.tickets.len());
            claim("an order has a price for each place", is_valid, format!("{id:?} {price:?}"));
        }
        let records = &self.records;
        let owners = BuyerLookup { seating, records };
        let counted = prices.recounted(&owners);
        claim("promo codes have the uses of their holds and orders", counted.codes == prices.codes, String::new());
        let counted = counted.usage();
        claim(
            "discount usage matches the holds and orders",
            counted == prices.usage(),
            format!("{counted:?}, not {:?}", prices.usage()),
        );
        // Count by partner, because buyers that were merged into one person later may together exceed the limit.
        for usage in prices.recounted_by(&owners, Buyer::partner_scoped).usage() {
            if let Some(limit) = prices.exceeded_limit(usage) {
                claim("no discount gives away more than it may", false, format!("{usage:?} {limit}"));
            }
        }
    }
}

impl Prices {
    /// Returns the name of a limit that a rule exceeds even in the most generous version of the price list.
    fn exceeded_limit(&self, usage: &RuleUsage) -> Option<&'static str> {
        // `None` means unlimited, and `zip` keeps it that way once any version has no limit.
        let (mut budget, mut uses, mut tier_tickets, mut per_buyer) = (Some(0), Some(0), Some(0), Some(0));
        for version in 1..=self.version() {
            let Some(prices) = self.list(version) else {
                continue;
            };
            let rules = prices.list.terms.rules().iter().zip(&prices.list.limits);
            for (rule, limits) in rules.filter(|(_, limits)| usage.is_for(&limits.id)) {
                let until_sold = match rule.kind {
                    Kind::First { until_sold, .. } => Some(until_sold),
                    _ => None,
                };
                budget = budget.zip(limits.budget).map(|(a, b)| a.max(b));
                uses = uses.zip(limits.uses).map(|(a, b)| a.max(b));
                per_buyer = (per_buyer.zip(limits.uses_per_buyer)).map(|(a, b)| a.max(b));
                tier_tickets = tier_tickets.zip(until_sold).map(|(a, b)| a.max(b));
            }
        }
        match usage {
            _ if budget.is_some_and(|budget| usage.amount() > budget) => Some("budget"),
            _ if uses.is_some_and(|uses| usage.orders() > uses) => Some("uses"),
            _ if per_buyer.is_some_and(|uses| usage.max_per_buyer() > uses) => Some("uses per buyer"),
            _ if tier_tickets.is_some_and(|tier| usage.tickets() > tier) => Some("tier"),
            _ => None,
        }
    }
}
