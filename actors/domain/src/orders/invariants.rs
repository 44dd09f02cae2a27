//! What must always be true of prices, checked slowly: see `invariants`.

// Never called while a command is applied; an overflow here is a violation found.
#![allow(clippy::arithmetic_side_effects)]

use super::Orders;
use super::prices::{Given, Owners, Prices};
use crate::price::Kind;
use crate::seating::{Buyer, Seating};
use crate::violation::Claim;

impl Orders {
    pub(crate) fn check(&self, seating: &Seating, claim: &mut Claim<'_>) {
        let Some(prices) = self.prices() else { return };
        let fits = |places: Option<u32>, tickets: usize| {
            places.is_some_and(|places| places as usize == tickets)
        };
        for (id, price) in prices.of_holds() {
            let places = seating.hold(id).map(|hold| seating.tickets_in(&hold.seats));
            let is_there = fits(places, price.tickets.len());
            claim(
                "a hold has a price for each place",
                is_there,
                format!("{id:?} {price:?}"),
            );
        }
        for (id, price) in prices.of_orders() {
            let sold = self.bill(id).and_then(|bill| seating.sold(bill.sold));
            let places = sold.map(|sold| seating.tickets_in(&sold.seats));
            let is_there = fits(places, price.tickets.len());
            claim(
                "an order has a price for each place",
                is_there,
                format!("{id:?} {price:?}"),
            );
        }
        let bills = &self.bills;
        let owners = Owners { seating, bills };
        let counted = prices.counted(&owners);
        claim(
            "promo codes have the uses of their holds and orders",
            counted.codes == prices.codes,
            String::new(),
        );
        let counted = counted.given();
        claim(
            "discounts have given away what holds and orders have of them",
            counted == prices.given(),
            format!("{counted:?}, not {:?}", prices.given()),
        );
        // Buyers that have become one person since may have more together than one may.
        for given in prices.counted_by(&owners, Buyer::of_partner).given() {
            if let Some(limit) = prices.overspent(given) {
                claim(
                    "no discount gives away more than it may",
                    false,
                    format!("{given:?} {limit}"),
                );
            }
        }
    }
}

impl Prices {
    /// What a rule has given away beyond the widest limits that any list has set it.
    fn overspent(&self, given: &Given) -> Option<&'static str> {
        let (mut budget, mut uses, mut tier, mut of_buyer) = (Some(0), Some(0), Some(0), Some(0));
        for version in 1..=self.version() {
            let Some(known) = self.list(version) else {
                continue;
            };
            let rules = known.list.terms.rules().iter().zip(&known.list.limits);
            for (rule, limits) in rules.filter(|(_, limits)| given.is_of(&limits.id)) {
                let until_sold = match rule.kind {
                    Kind::First { until_sold, .. } => Some(until_sold),
                    _ => None,
                };
                budget = budget.zip(limits.budget).map(|(a, b)| a.max(b));
                uses = uses.zip(limits.uses).map(|(a, b)| a.max(b));
                of_buyer = (of_buyer.zip(limits.uses_per_buyer)).map(|(a, b)| a.max(b));
                tier = tier.zip(until_sold).map(|(a, b)| a.max(b));
            }
        }
        match given {
            _ if budget.is_some_and(|budget| given.amount() > budget) => Some("budget"),
            _ if uses.is_some_and(|uses| given.orders() > uses) => Some("uses"),
            _ if of_buyer.is_some_and(|uses| given.most_of_a_buyer() > uses) => {
                Some("uses per buyer")
            }
            _ if tier.is_some_and(|tier| given.tickets() > tier) => Some("tier"),
            _ => None,
        }
    }
}
