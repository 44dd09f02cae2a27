//! The visits that shops have counted for an organiser's events. They are not in the events, so that a report neither
//! competes with a rush nor wakes an archived event.

mod count_visits;

use std::collections::{BTreeMap, VecDeque};

use onsale_core::ids::{PartnerId, SaleId};
use onsale_core::stored;

use crate::sale::organiser::{Organiser, Query};

pub const REPORT_EVENTS_MAX: usize = 200;
/// The most pairs of an event and a shop. Beyond it, the oldest event's counts are dropped.
pub const ENTRIES_MAX: usize = 20_000;
/// The number of reports whose repetition is recognised.
const REPORTS_MAX: usize = 1_024;

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Visits {
    /// The event was in test mode. Its counts start again when it leaves that, as its orders do.
    pub is_test: bool,
    pub event_views: u64,
    pub picker_views: u64,
    pub baskets: u64,
}

impl Visits {
    pub fn add(&mut self, other: Visits) {
        self.event_views = self.event_views.saturating_add(other.event_views);
        self.picker_views = self.picker_views.saturating_add(other.picker_views);
        self.baskets = self.baskets.saturating_add(other.baskets);
    }
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct VisitCounts {
    /// Each has the time of its first report.
    totals: BTreeMap<(SaleId, PartnerId), (u64, Visits)>,
    /// Oldest first.
    reports: VecDeque<(PartnerId, u128)>,
}

stored!(Visits: is_test event_views picker_views baskets);
stored!(VisitCounts: totals reports);

impl VisitCounts {
    pub(crate) fn add(&mut self, shop: PartnerId, report: u128, events: &[(SaleId, Visits)], now_ms: u64) {
        // A report stays known for as long as its shop repeats it.
        let is_repeat = self.reports.contains(&(shop, report));
        self.reports.retain(|it| *it != (shop, report));
        if self.reports.len() >= REPORTS_MAX {
            self.reports.pop_front();
        }
        self.reports.push_back((shop, report));
        if is_repeat {
            return;
        }
        for &(event, visits) in events {
            match self.totals.get_mut(&(event, shop)) {
                Some((_, total)) if total.is_test == visits.is_test => total.add(visits),
                // The reporting node has not yet learned that the event left test mode.
                Some(_) if visits.is_test => {}
                _ => {
                    self.totals.insert((event, shop), (now_ms, visits));
                }
            }
        }
        let excess = self.totals.len().saturating_sub(ENTRIES_MAX);
        if excess > 0 {
            let mut by_age = Vec::from_iter(self.totals.iter().map(|(key, (since_ms, _))| (*since_ms, *key)));
            by_age.sort_unstable();
            for (_, key) in by_age.iter().take(excess) {
                self.totals.remove(key);
            }
        }
    }
}

/// Returns each shop's counts for an event, with the time of its first report.
pub struct GetVisits {
    pub event: SaleId,
}

stored!(GetVisits: event);

impl Query for GetVisits {
    type Output = BTreeMap<PartnerId, (u64, Visits)>;

    fn run(&self, organiser: &Organiser) -> Self::Output {
        let shops = (self.event, PartnerId(0))..=(self.event, PartnerId(u32::MAX));
        organiser.visits.totals.range(shops).map(|((_, shop), total)| (*shop, *total)).collect()
    }
}
