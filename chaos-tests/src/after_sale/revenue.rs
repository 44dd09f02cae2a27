//! Checks the lines of the accounting report.

use std::collections::BTreeMap;

use onsale_core::features::Feature;
use onsale_domain::money::RevenueItem;
use onsale_domain::money::RevenueItem::*;
use onsale_domain::money::ledger::Account;
use onsale_domain::money::partner_money::{AddItem, PartnerItem};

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

    pub(super) fn check_revenue(&mut self) {
        self.check_statements();
        let mut sums = Sums::new();
        self.sale.revenue_lines(0..self.sale.revenue_len(), &mut |line| {
            *sums.entry((line.at_ms, line.item)).or_default() += line.amount;
        });
        sums.retain(|_, sum| *sum != 0);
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
