//! Selects the events of the accounting report, and reads their revenue from this node's replicas.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};

use domain::Sale;
use onsale_api::accounting::{AccountingBasis, AccountingQuery, DailyRevenue, LocalPeriod};
use onsale_api::operation::{Answer, Operator};
use onsale_api::problem::Problem;
use onsale_api::time_zone::Zone;
use onsale_engine::archive::ArchiveSummary;
use onsale_reports::EventFacts;
use onsale_reports::accounting::Accounting;
use onsale_reports::revenue::{RevenueWalk, overlaps};

use crate::Admin;
use crate::money::reports::PAGE_SIZE;

impl Admin {
    /// Returns the empty report, its events, and the period to read of each.
    pub fn begin_accounting(
        &self,
        caller: &Operator,
        query: &AccountingQuery,
    ) -> Answer<(Accounting, Vec<EventFacts>, LocalPeriod)> {
        let (mut entries, mut period) = (self.events_visible_to(caller), query.period());
        // Reject an invalid period even if no event is selected.
        period.at(&Zone::default())?;
        let selected = query.events()?;
        let visible: BTreeSet<u64> = entries.iter().map(|entry| entry.sale_id).collect();
        let mut requested = selected.iter().flatten().chain(&query.series);
        if let Some(unknown) = requested.find(|id| !visible.contains(*id)) {
            return Err(Problem::unknown_event(*unknown).into());
        }
        if let Some(selected) = selected {
            entries.retain(|entry| selected.contains(&entry.sale_id));
            if let Some(entry) = entries.iter().find(|it| it.test_mode != query.test_mode) {
                return Err(Problem::bad_request(format!(
                    "events: test money and real money are reported separately. Report {:?} with test_mode={}",
                    entry.name, entry.test_mode
                ))
                .into());
            }
        }
        if let Some(member) = query.series {
            let series = self.series(caller, member)?.events;
            entries.retain(|entry| series.iter().any(|event| event.event_id == entry.sale_id));
        }
        entries.retain(|entry| entry.test_mode == query.test_mode);
        if let Some(organiser) = &query.organiser {
            entries.retain(|entry| entry.organiser == *organiser);
        }

        // On a performance basis, the period selects events by their start, and all of their revenue counts.
        let start_period = (query.basis == Some(AccountingBasis::Performance))
            .then(|| std::mem::take(&mut period));
        let (start_period, mut events) = (start_period.unwrap_or_default(), Vec::new());
        // An event without a start time (0) cannot be placed before the end of a period.
        entries.retain(|entry| entry.starts_at_ms != 0 || start_period.until.is_none());
        for entry in entries {
            let zone = self.zone(entry.sale_id);
            let start_ms = entry.starts_at_ms.max(0) as u64;
            if start_period.at(&zone)?.contains(&start_ms) {
                events.push(EventFacts {
                    event_id: entry.sale_id,
                    name: entry.name,
                    starts_at_ms: entry.starts_at_ms,
                    zone,
                    ..EventFacts::default()
                });
            }
        }
        let name = if query.test_mode {
            "accounting-test-mode"
        } else {
            "accounting"
        };
        let report = Accounting::new(self.report_header(name, None), query.by.unwrap_or_default());
        Ok((report, events, period))
    }

    /// Sums an event's revenue by day, a page at a time. An archived event stays archived: it is loaded for a single
    /// unpaged read, and only if it was active in the period.
    pub async fn daily_revenue(&self, event_id: u64, period: &LocalPeriod) -> Answer<DailyRevenue> {
        let (replica, zone) = (self.replica(event_id)?, self.zone(event_id));
        let period_ms = period.at(&zone)?;
        let mut walk = RevenueWalk::new(zone, period_ms.clone());
        loop {
            // For an archived event, `if_archived` runs before `step`. It returns `Some(None)` to skip an event that
            // had no revenue in the period. Otherwise `step` reads the whole event as one page.
            let page_size = Arc::new(AtomicU32::new(PAGE_SIZE));
            let (archived_size, period_ms) = (Arc::clone(&page_size), period_ms.clone());
            let if_archived = move |summary: &ArchiveSummary| {
                archived_size.store(u32::MAX, Ordering::Relaxed);
                (!overlaps(&period_ms, &summary.revenue_period_ms)).then_some(None)
            };
            let step = move |sale: &Sale, _: u64| {
                Some((walk.step(sale, page_size.load(Ordering::Relaxed)), walk))
            };
            let read = replica.read_or_cached(step, if_archived).await;
            match read.map_err(|failure| self.read_failed(failure))? {
                Some((is_complete, finished)) if is_complete => return Ok(finished.finish()),
                Some((_, unfinished)) => walk = unfinished,
                None => return Ok(DailyRevenue::default()),
            }
        }
    }
}
