//! Summarises an archived event's orders and money, so that reports and searches can skip it.

use std::ops::RangeInclusive;

use onsale_core::ids::PartnerId;
use onsale_core::price::ShortString;
use onsale_core::stored::Stored;
use onsale_domain::Sale;
use onsale_domain::money::ledger::Account;

use super::order_filter::OrderFilter;

pub struct Business {
    /// Covers all orders, postings and payments. Later commands, such as the expiry of personal data, do not extend it.
    pub period_ms: RangeInclusive<u64>,
    /// The partners that still owe money or are owed some.
    pub unsettled: Vec<PartnerId>,
    pub orders: OrderFilter,
    pub accounts_without_holder: Vec<ShortString>,
}

impl Business {
    pub(super) fn of(sale: &Sale, orders: OrderFilter) -> Business {
        let (mut first_ms, mut last_ms) = (u64::MAX, 0);
        let mut add = |at_ms: u64| (first_ms, last_ms) = (at_ms.min(first_ms), at_ms.max(last_ms));
        sale.revenue_lines(0..sale.revenue_len(), &mut |line| add(line.at_ms));
        sale.ledger().postings().for_each(|it| add(sale.date_of(it.at_ms)));
        sale.all_till_entries().for_each(|it| add(sale.date_of(it.at_ms)));
        let unsettled = sale.ledger().balances().filter_map(|leg| match leg.account {
            Account::Partner { partner } => Some(partner),
            _ => None,
        });
        Business {
            period_ms: first_ms..=last_ms,
            unsettled: unsettled.collect(),
            orders,
            accounts_without_holder: sale.accounts_without_holder(),
        }
    }
}

impl Stored for Business {
    fn put(&self, out: &mut Vec<u8>) {
        self.period_ms.clone().into_inner().put(out);
        self.unsettled.put(out);
        self.orders.put(out);
        self.accounts_without_holder.put(out);
    }

    fn take(bytes: &mut &[u8]) -> Option<Business> {
        Some(Business {
            period_ms: u64::take(bytes)?..=u64::take(bytes)?,
            unsettled: Stored::take(bytes)?,
            orders: Stored::take(bytes)?,
            accounts_without_holder: Stored::take(bytes)?,
        })
    }
}
