//! Sums one event's revenue by day from its orders and postings, for a period that its daily summary cannot answer. It
//! works in small steps, so that the sale can keep selling in between.

use std::collections::BTreeMap;
use std::ops::{Range, RangeInclusive};

use onsale_api::accounting::{DailyRevenue, Revenue, RevenueDay};
use onsale_api::ledger::currency_name;
use onsale_api::time_zone::Zone;
use onsale_core::orders::payments::Currency;
use onsale_domain::Sale;
use onsale_domain::money::{RevenueItem, RevenueLine};

const DAY_MS: i64 = 86_400_000;

/// Keyed by the venue's local date, in days since 1970, and by currency.
pub(crate) type Days = BTreeMap<(i64, Currency), Revenue>;

pub struct RevenueWalk {
    /// The times to report, oldest first, each with its time zone.
    parts: Vec<(Range<u64>, Zone)>,
    /// Contains all parts.
    period_ms: Range<u64>,
    /// The range of revenue records that are still to be read, and the number of ledger postings at the first step.
    progress: Option<(Range<u32>, u32)>,
    days: Days,
}

pub fn overlaps(period_ms: &Range<u64>, active_ms: &RangeInclusive<u64>) -> bool {
    period_ms.start <= *active_ms.end() && *active_ms.start() < period_ms.end
}

impl RevenueWalk {
    pub fn of_parts(parts: Vec<(Range<u64>, Zone)>) -> RevenueWalk {
        let ends = parts.first().zip(parts.last());
        RevenueWalk {
            period_ms: ends.map_or(0..0, |((first, _), (last, _))| first.start..last.end),
            parts,
            progress: None,
            days: BTreeMap::new(),
        }
    }

    /// Reads up to `size` orders and postings, and returns whether the walk is complete.
    pub fn step(&mut self, sale: &Sale, size: u32) -> bool {
        // Cap the period at the time of the first step, so that it includes both halves of a transaction or neither.
        self.period_ms.end = self.period_ms.end.min(sale.date_of(sale.now_ms()) + 1);
        if !overlaps(&self.period_ms, &sale.revenue_period_ms()) {
            return true;
        }
        let all = (0..sale.revenue_len(), sale.ledger().postings_len() as u32);
        let (unread, postings) = self.progress.take().unwrap_or(all);
        let next = unread.end.min(unread.start.saturating_add(size));
        sale.revenue_lines(unread.start..next, &mut |line| self.add(line));
        if next < unread.end {
            self.progress = Some((next..unread.end, postings));
            return false;
        }
        // A posting made since the first step, but in the same millisecond, belongs to the period and was not read. In
        // that case, discard the sums and start again.
        let later = sale.ledger().posting(postings);
        let is_complete = later.is_none_or(|posting| sale.date_of(posting.at_ms) >= self.period_ms.end);
        if !is_complete {
            self.days.clear();
        }
        is_complete
    }

    fn add(&mut self, line: RevenueLine) {
        let part = self.parts.iter().find(|(period, _)| period.contains(&line.at_ms));
        let Some((_, zone)) = part.filter(|_| line.at_ms < self.period_ms.end) else { return };
        add_line(self.days.entry((local_day(zone, line.at_ms), line.currency)).or_default(), line);
    }

    pub fn finish(self) -> DailyRevenue {
        into_daily_revenue(self.days)
    }
}

/// Returns the local date, in days since 1970.
pub(crate) fn local_day(zone: &Zone, at_ms: u64) -> i64 {
    zone.local(at_ms as i64).clock_ms().div_euclid(DAY_MS)
}

pub(crate) fn add_line(revenue: &mut Revenue, line: RevenueLine) {
    let sum = match line.item {
        RevenueItem::Sales => &mut revenue.sales,
        RevenueItem::Refunds => &mut revenue.refunds,
        RevenueItem::Tax { rate_ppm } => revenue.tax.entry(rate_ppm).or_default(),
        RevenueItem::Organiser => &mut revenue.ticket_income,
        RevenueItem::Fees => &mut revenue.fee_income,
        RevenueItem::Commission => &mut revenue.commission,
        RevenueItem::PlatformDiscounts => &mut revenue.platform_discounts,
        RevenueItem::Discounts => &mut revenue.discounts,
        RevenueItem::Vouchers => &mut revenue.voucher_change,
        RevenueItem::ProviderFees => &mut revenue.provider_fees,
        RevenueItem::Tickets => &mut revenue.tickets,
    };
    *sum = sum.wrapping_add(line.amount);
}

pub(crate) fn add_revenue(sum: &mut Revenue, more: &Revenue) {
    let add = |sum: &mut i64, more: i64| *sum = sum.wrapping_add(more);
    add(&mut sum.tickets, more.tickets);
    add(&mut sum.sales, more.sales);
    add(&mut sum.refunds, more.refunds);
    add(&mut sum.ticket_income, more.ticket_income);
    add(&mut sum.fee_income, more.fee_income);
    add(&mut sum.commission, more.commission);
    add(&mut sum.platform_discounts, more.platform_discounts);
    add(&mut sum.discounts, more.discounts);
    add(&mut sum.voucher_change, more.voucher_change);
    add(&mut sum.provider_fees, more.provider_fees);
    for (&rate, &amount) in &more.tax {
        add(sum.tax.entry(rate).or_default(), amount);
    }
}

pub(crate) fn into_daily_revenue(days: Days) -> DailyRevenue {
    let utc = Zone::default();
    let days = days.into_iter().filter(|(_, revenue)| *revenue != Revenue::default());
    let days = days.map(|((day, currency), revenue)| RevenueDay {
        day: utc.civil(day * DAY_MS).date().to_string(),
        currency: currency_name(currency),
        revenue,
    });
    DailyRevenue { days: days.collect() }
}
