//! An event's daily summary: its tickets and money on each day at the venue.
//!
//! The days are kept for each *block* of orders and postings with consecutive numbers, so that new sales cost only the
//! blocks that they fall into. A refund or another change to an earlier order has all blocks read again.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::sync::Arc;

use onsale_api::accounting::{DailyRevenue, Revenue};
use onsale_api::time_zone::Zone;
use onsale_core::orders::payments::Currency;
use onsale_core::stored::Stored;
use onsale_domain::Sale;

use crate::revenue::{Days, add_line, add_revenue, into_daily_revenue, local_day, overlaps};
use crate::summary::{LastingSummary, Position, Summary};

const BLOCK_SIZE: u32 = 128;
/// A [`Day`] with its map of tax rates.
const DAY_BYTES: usize = 320;

#[derive(Clone)]
pub struct DailySummary {
    zone: Zone,
    position: Position,
    blocks: BTreeMap<u32, Arc<[Day]>>,
    /// The blocks that are not up to date at `position`.
    unread: BTreeSet<u32>,
}

/// One block's revenue on one day, in one currency.
struct Day {
    /// The times of the first and the last transaction.
    first_ms: u64,
    last_ms: u64,
    currency: Currency,
    revenue: Revenue,
}

onsale_core::stored!(Day: first_ms last_ms currency revenue);

impl DailySummary {
    pub fn new(zone: Zone) -> DailySummary {
        DailySummary { zone, position: Position::default(), blocks: BTreeMap::new(), unread: BTreeSet::new() }
    }

    /// Returns the revenue of these times, each in its own time zone. Returns `None` if a bound falls between one
    /// day's transactions, or if a refund has interrupted the last update. The caller then needs a `RevenueWalk`.
    pub fn revenue(&self, parts: &[(Range<u64>, Zone)]) -> Option<DailyRevenue> {
        if !self.unread.is_empty() {
            return None;
        }
        let mut days = Days::new();
        for day in self.blocks.values().flat_map(|block| block.iter()) {
            let active_ms = day.first_ms..=day.last_ms;
            let Some((part, zone)) = parts.iter().find(|(part, _)| overlaps(part, &active_ms)) else { continue };
            let date = local_day(zone, day.first_ms);
            if day.first_ms < part.start || part.end <= day.last_ms || date != local_day(zone, day.last_ms) {
                return None;
            }
            add_revenue(days.entry((date, day.currency)).or_default(), &day.revenue);
        }
        Some(into_daily_revenue(days))
    }

    /// Moves to the sale's position, and marks the blocks that have gained an order or a posting.
    fn advance(&mut self, sale: &Sale) {
        let now = Position::of(sale);
        for added in [self.position.orders.placed..now.orders.placed, self.position.postings..now.postings] {
            if !added.is_empty() {
                self.unread.extend(added.start / BLOCK_SIZE..added.end.div_ceil(BLOCK_SIZE));
            }
        }
        self.position = now;
    }

    fn read_block(&self, sale: &Sale, block: u32) -> Arc<[Day]> {
        let (first, mut days) = (block * BLOCK_SIZE, BTreeMap::<(i64, Currency), Day>::new());
        sale.revenue_lines(first..sale.revenue_len().min(first.saturating_add(BLOCK_SIZE)), &mut |line| {
            let (at_ms, currency) = (line.at_ms, line.currency);
            let empty = || Day { first_ms: at_ms, last_ms: at_ms, currency, revenue: Revenue::default() };
            let day = days.entry((local_day(&self.zone, at_ms), currency)).or_insert_with(empty);
            (day.first_ms, day.last_ms) = (day.first_ms.min(at_ms), day.last_ms.max(at_ms));
            add_line(&mut day.revenue, line);
        });
        days.into_values().collect()
    }
}

impl LastingSummary for DailySummary {
    const NAME: &'static str = "days";

    fn encode(&self) -> Vec<u8> {
        let mut out = self.zone.name().to_owned().to_bytes();
        self.position.put(&mut out);
        self.blocks.put(&mut out);
        self.unread.put(&mut out);
        out
    }

    fn decode(mut bytes: &[u8], empty: &DailySummary) -> Option<DailySummary> {
        let zone = String::take(&mut bytes)?;
        let summary = DailySummary {
            zone: empty.zone.clone(),
            position: Stored::take(&mut bytes)?,
            blocks: Stored::take(&mut bytes)?,
            unread: Stored::take(&mut bytes)?,
        };
        (zone == empty.zone.name() && bytes.is_empty()).then_some(summary)
    }
}

impl Summary for DailySummary {
    fn begin(&mut self, sale: &Sale) {
        if !self.position.is_only_extended_in(sale) {
            *self = DailySummary::new(self.zone.clone());
        }
        self.advance(sale);
    }

    /// The last step leaves all blocks at one position, so the summary has both halves of a transaction or neither.
    fn step(&mut self, sale: &Sale, size: u32) -> bool {
        // Starting again might never end while an event is being refunded.
        if !self.position.is_only_extended_in(sale) {
            return true;
        }
        // What was sold since the last step is read in addition, so that the update outruns any sale.
        let left = self.unread.len().saturating_sub(size.div_ceil(BLOCK_SIZE) as usize);
        self.advance(sale);
        while self.unread.len() > left
            && let Some(block) = self.unread.pop_first()
        {
            let days = self.read_block(sale, block);
            self.blocks.insert(block, days);
        }
        self.unread.is_empty()
    }

    fn size_bytes(&self) -> usize {
        self.blocks.values().map(|days| days.len() * DAY_BYTES).sum()
    }

    fn has_settings_of(&self, empty: &DailySummary) -> bool {
        self.zone.name() == empty.zone.name()
    }
}
