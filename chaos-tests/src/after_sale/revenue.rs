//! Checks the lines of the accounting report.

use std::collections::BTreeMap;

use onsale_api::accounting::Revenue;
use onsale_api::time_zone::Zone;
use onsale_core::features::Feature;
use onsale_domain::money::RevenueItem;
use onsale_domain::money::RevenueItem::*;
use onsale_domain::money::ledger::Account;
use onsale_domain::money::partner_money::{AddItem, PartnerItem};
use onsale_reports::summary::Summary as _;

use super::Simulation;

/// The sums by time and item.
pub(super) type Sums = BTreeMap<(u64, RevenueItem), i64>;

impl Simulation {
    /// Checks that the items of each partner's statement add up to its balance in the ledger.
    fn check_statements(&mut self) {
        let mut unexplained = BTreeMap::<_, i64>::new();
        for leg in self.sale.ledger().balances() {
            if let Account::Partner { partner } = leg.account {
                unexplained.insert((partner, leg.currency), leg.amount);
            }
        }
        let add: AddItem<'_> = &mut |partner, currency, _, item, amount| {
            let sign = if item == PartnerItem::Gross { -1 } else { 1 };
            *unexplained.entry((partner, currency)).or_default() += sign * amount;
        };
        for number in 0..self.sale.revenue_len() {
            self.sale.partner_items_of_posting(number, add);
            self.sale.partner_items_of_order(number, add);
        }
        let unexplained: i64 = unexplained.values().map(|it| it.abs()).sum();
        self.expect_eq("the balances that no statement explains", unexplained, 0_i64);
    }

    /// Checks that the daily summary, which is kept from one command to the next, has missed no change.
    fn check_daily_summary(&mut self, sums: &Sums) {
        self.daily_summary.begin(&self.sale);
        while !self.daily_summary.step(&self.sale, 1) {}
        let days = self.daily_summary.revenue(&[(0..u64::MAX, Zone::default())]).unwrap_or_default().days;
        let kept = |amount: fn(&Revenue) -> i64| days.iter().map(|day| amount(&day.revenue)).sum::<i64>();
        let items = [
            (Tickets, kept(|it| it.tickets)),
            (Sales, kept(|it| it.sales)),
            (Refunds, kept(|it| it.refunds)),
            (Commission, kept(|it| it.commission)),
            (Discounts, kept(|it| it.discounts)),
        ];
        for (item, kept) in items {
            let expected: i64 = sums.iter().filter(|((_, it), _)| *it == item).map(|(_, sum)| sum).sum();
            self.expect_eq("a sum of the daily summary", kept, expected);
        }
    }

    pub(super) fn check_revenue(&mut self) {
        self.check_statements();
        let mut sums = Sums::new();
        self.sale.revenue_lines(0..self.sale.revenue_len(), &mut |line| {
            *sums.entry((line.at_ms, line.item)).or_default() += line.amount;
        });
        sums.retain(|_, sum| *sum != 0);
        // A node serves only the levels that record each change of an order.
        if self.sale.has(Feature::PartnerFeed) {
            self.check_daily_summary(&sums);
        }
        // Sales net of refunds must equal the shares that are distributed to taxes, fees and recipients.
        let (mut tickets, mut unexplained) = (0, 0);
        for ((_, item), sum) in &sums {
            match item {
                Sales | Refunds => unexplained += sum,
                Tax { .. } | Organiser | Fees | Commission | PlatformDiscounts => unexplained -= sum,
                Tickets => tickets += sum,
                Discounts | Vouchers | ProviderFees => {}
            }
        }
        let valid = self.tickets.iter().filter(|model| model.is_valid).count();
        self.expect_eq("the number of reported tickets", tickets, valid as i64);
        self.expect_eq("the revenue that is on no account", unexplained, 0_i64);

        let before = |end_ms: u64| {
            let mut past = sums.clone();
            past.retain(|(at_ms, _), _| *at_ms < end_ms);
            past
        };
        // The revenue of a past period must never change.
        if let Some((end_ms, reported)) = self.past_revenue.take() {
            self.expect_eq("the revenue of the past", before(end_ms), reported);
        }
        let now_ms = self.sale.now_ms();
        self.past_revenue = self.sale.has(Feature::Reversals).then(|| (now_ms, before(now_ms)));
    }
}
