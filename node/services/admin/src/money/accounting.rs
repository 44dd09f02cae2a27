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
        let starts = (query.basis == Some(AccountingBasis::Performance))
            .then(|| std::mem::take(&mut period));
        let (starts, mut events) = (starts.unwrap_or_default(), Vec::new());
        entries.retain(|entry| entry.starts_at_ms != 0 || starts.until.is_none());
        for entry in entries {
            let zone = self.zone(entry.sale_id);
            let start_ms = entry.starts_at_ms.max(0) as u64;
            if starts.at(&zone)?.contains(&start_ms) {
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
            // For an archived event, `if_archived` runs first. It either skips the event or lifts the page size.
            let size = Arc::new(AtomicU32::new(PAGE_SIZE));
            let (archived_size, period_ms) = (Arc::clone(&size), period_ms.clone());
            let if_archived = move |note: &ArchiveSummary| {
                archived_size.store(u32::MAX, Ordering::Relaxed);
                (!overlaps(&period_ms, &note.revenue_period_ms)).then_some(None)
            };
            let step = move |sale: &Sale, _: u64| {
                Some((walk.step(sale, size.load(Ordering::Relaxed)), walk))
            };
            let read = replica.read_or_cached(step, if_archived).await;
            match read.map_err(|failure| self.read_failed(failure))? {
                Some((false, unfinished)) => walk = unfinished,
                Some((true, complete)) => return Ok(complete.finish()),
                None => return Ok(DailyRevenue::default()),
            }
        }
    }
}
