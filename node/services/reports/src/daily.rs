//! An event's daily summary: its tickets and money on each day at the venue.
//!
//! An update adds only the orders and postings that are new, so its cost does not grow with the event. A refund or
//! another change to an earlier order has all of them read again.

use std::collections::BTreeMap;
use std::ops::Range;

use onsale_api::accounting::{DailyRevenue, Revenue};
use onsale_api::time_zone::Zone;
use onsale_core::orders::payments::Currency;
use onsale_core::stored::Stored;
use onsale_domain::Sale;

use crate::revenue::{Days, add_line, add_revenue, into_daily_revenue, local_day, overlaps};
use crate::summary::{LastingSummary, Position, Summary};

/// A [`Day`] with its map of tax rates.
const DAY_BYTES: usize = 320;

#[derive(Clone)]
pub struct DailySummary {
    zone: Zone,
    position: Position,
    /// How many of the orders and postings at `position` are in `days`.
    orders_read: u32,
    postings_read: u32,
    /// Keyed by the local date, in days since 1970, and by currency.
    days: BTreeMap<(i64, Currency), Day>,
}

#[derive(Clone)]
struct Day {
    /// The times of the first and the last transaction.
    first_ms: u64,
    last_ms: u64,
    revenue: Revenue,
}

onsale_core::stored!(Day: first_ms last_ms revenue);

impl DailySummary {
    pub fn new(zone: Zone) -> DailySummary {
        DailySummary { zone, position: Position::default(), orders_read: 0, postings_read: 0, days: BTreeMap::new() }
    }

    /// Returns the revenue of these times, each in its own time zone. Returns `None` if a bound falls between one
    /// day's transactions, or if a refund has interrupted the last update. The caller then needs a `RevenueWalk`.
    pub fn revenue(&self, parts: &[(Range<u64>, Zone)]) -> Option<DailyRevenue> {
        if !self.is_complete() {
            return None;
        }
        let mut days = Days::new();
        for (&(_, currency), day) in &self.days {
            let active_ms = day.first_ms..=day.last_ms;
            let Some((part, zone)) = parts.iter().find(|(part, _)| overlaps(part, &active_ms)) else { continue };
            let date = local_day(zone, day.first_ms);
            if day.first_ms < part.start || part.end <= day.last_ms || date != local_day(zone, day.last_ms) {
                return None;
            }
            add_revenue(days.entry((date, currency)).or_default(), &day.revenue);
        }
        Some(into_daily_revenue(days))
    }

    fn is_complete(&self) -> bool {
        (self.orders_read, self.postings_read) == (self.position.orders.placed, self.position.postings)
    }
}

impl LastingSummary for DailySummary {
    const NAME: &'static str = "days";

    fn encode(&self) -> Vec<u8> {
        let mut out = self.zone.name().to_owned().to_bytes();
        self.position.put(&mut out);
        self.orders_read.put(&mut out);
        self.postings_read.put(&mut out);
        self.days.put(&mut out);
        out
    }

    fn decode(mut bytes: &[u8], empty: &DailySummary) -> Option<DailySummary> {
        let zone = String::take(&mut bytes)?;
        let summary = DailySummary {
            zone: empty.zone.clone(),
            position: Stored::take(&mut bytes)?,
            orders_read: Stored::take(&mut bytes)?,
            postings_read: Stored::take(&mut bytes)?,
            days: Stored::take(&mut bytes)?,
        };
        (zone == empty.zone.name() && bytes.is_empty()).then_some(summary)
    }
}

impl Summary for DailySummary {
    fn begin(&mut self, sale: &Sale) {
        if !self.position.is_only_extended_in(sale) {
            *self = DailySummary::new(self.zone.clone());
        }
        self.position = Position::of(sale);
    }

    /// The last step ends at the sale's own position, so the summary has both halves of a transaction or neither.
    fn step(&mut self, sale: &Sale, size: u32) -> bool {
        // Starting again might never end while an event is being refunded.
        if !self.position.is_only_extended_in(sale) {
            return true;
        }
        // What was sold since the last step is read in addition, so that the update outruns any sale.
        let (before, now) = (&self.position, Position::of(sale));
        let next = |read: u32, old_end: u32, end: u32| read..end - (old_end - read).saturating_sub(size);
        let orders = next(self.orders_read, before.orders.placed, now.orders.placed);
        let postings = next(self.postings_read, before.postings, now.postings);
        (self.position, self.orders_read, self.postings_read) = (now, orders.end, postings.end);
        sale.revenue_lines_of(orders, postings, &mut |line| {
            let at_ms = line.at_ms;
            let empty = || Day { first_ms: at_ms, last_ms: at_ms, revenue: Revenue::default() };
            let day = self.days.entry((local_day(&self.zone, at_ms), line.currency)).or_insert_with(empty);
            (day.first_ms, day.last_ms) = (day.first_ms.min(at_ms), day.last_ms.max(at_ms));
            add_line(&mut day.revenue, line);
        });
        self.is_complete()
    }

    fn size_bytes(&self) -> usize {
        self.days.len() * DAY_BYTES
    }

    fn has_settings_of(&self, empty: &DailySummary) -> bool {
        self.zone.name() == empty.zone.name()
    }
}
