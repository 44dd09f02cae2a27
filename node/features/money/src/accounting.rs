//! Builds the accounting report. Events that this node does not host are fetched from other nodes, so a report is never
//! partial.

use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::Duration;

use onsale_admin::event_facts::PAGE_SIZE;
use onsale_admin::refusals::internal;
use onsale_admin::routes::{Call, Routes};
use onsale_api::accounting::{AccountingBasis, AccountingQuery, DailyRevenue, LocalPeriod};
use onsale_api::call::{Answer, Caller, Refusal};
use onsale_api::operation::Reply;
use onsale_api::operations::money::accounting::{GetAccountingReport, GetRevenue, RevenueQuery};
use onsale_api::problem::{Problem, Reason};
use onsale_api::time_zone::Zone;
use onsale_core::ids::SaleId;
use onsale_domain::Sale;
use onsale_engine::archive::ArchiveSummary;
use onsale_engine::timeline::in_any_zone;
use onsale_map::SaleState;
use onsale_reports::EventFacts;
use onsale_reports::accounting::Accounting;
use onsale_reports::revenue::{RevenueWalk, overlaps};

use crate::MoneyAdmin;

const REMOTE_TIMEOUT: Duration = Duration::from_secs(20);

pub(crate) fn routes(routes: &mut Routes<'_, MoneyAdmin>) {
    routes.add(MoneyAdmin::get_accounting_report);
    routes.add(MoneyAdmin::get_revenue);
}

impl MoneyAdmin {
    async fn get_accounting_report(
        &self,
        call: &Call,
        GetAccountingReport { query }: GetAccountingReport,
    ) -> Answer<Reply> {
        let request = self.node.admit_table(call, query.format)?;
        let (mut report, events, period) = self.begin_accounting(&call.caller, &query)?;
        let organiser = call.caller.organiser.as_deref().or(query.organiser.as_deref());
        for event in events {
            let revenue = self.fetch_revenue(call, event.event_id, &period, organiser).await;
            let revenue = revenue.map_err(|mut problem| {
                problem.detail = problem.detail.prefixed(format_args!("cannot report on {:?}", event.name));
                problem.with("event_id", event.event_id)
            })?;
            report.add(&event, revenue);
        }
        request.reply(report.into_table())
    }

    async fn get_revenue(&self, call: &Call, GetRevenue { event_id, query }: GetRevenue) -> Answer<DailyRevenue> {
        let organiser = call.caller.organiser.as_deref().or(query.organiser.as_deref());
        let period = LocalPeriod { from: query.from, until: query.until };
        let _permit = self.node.report_permit(&call.caller)?;
        self.daily_revenue(event_id, &period, organiser).await
    }

    async fn fetch_revenue(
        &self,
        call: &Call,
        event_id: SaleId,
        period: &LocalPeriod,
        organiser: Option<&str>,
    ) -> Result<DailyRevenue, Problem> {
        let (node, address) = match self.daily_revenue(event_id, period, organiser).await {
            Ok(revenue) => return Ok(revenue),
            Err(Refusal::Problem(problem)) => return Err(problem),
            Err(Refusal::Elsewhere { node, address }) => (node, address),
        };
        let query = RevenueQuery {
            from: period.from.clone(),
            until: period.until.clone(),
            organiser: organiser.map(str::to_owned),
        };
        let query = serde_urlencoded::to_string(query).map_err(internal)?;
        let path = format!("/v1/events/{event_id}/revenue?{query}");
        let forward = &self.node.parts.forward;
        let revenue = forward.get_json(&address, &path, call.credentials.clone(), REMOTE_TIMEOUT).await;
        revenue.ok_or_else(|| {
            Problem::new(Reason::NodeUnreachable, format!("node {node} did not return its revenue. Try again shortly"))
        })
    }

    /// Returns the empty report, its events, and the period to read of each.
    fn begin_accounting(
        &self,
        caller: &Caller,
        query: &AccountingQuery,
    ) -> Answer<(Accounting, Vec<EventFacts>, LocalPeriod)> {
        let (own, mut period) = (caller.organiser.as_deref(), query.period());
        let period_ms = in_any_zone(period.at(&Zone::default())?);
        let (selected, series_member) = (query.events()?, query.series.map(SaleId));
        for &id in selected.iter().flatten().chain(&series_member) {
            let entry = self.node.event_entry(id)?;
            if entry.state == SaleState::Reserved || own.is_some_and(|it| !entry.has_belonged_to(it)) {
                return Err(Problem::unknown_event(id).into());
            }
        }
        let organiser = own.or(query.organiser.as_deref());
        let mut entries = {
            let index = self.node.event_index();
            index.newest_first(match &selected {
                Some(ids) => Vec::from_iter(ids.iter().copied()),
                None => index.during(organiser, period_ms),
            })
        };
        if selected.is_some()
            && let Some(entry) = entries.iter().find(|it| it.test_mode != query.test_mode)
        {
            return Err(Problem::bad_request(format!(
                "events: test money and real money are reported separately. Report {:?} with test_mode={}",
                entry.name, entry.test_mode
            ))
            .into());
        }
        if let Some(member) = series_member {
            let series = self.node.series(caller, member)?.events;
            entries.retain(|entry| series.iter().any(|event| event.event_id == entry.sale_id));
        }
        entries.retain(|entry| entry.test_mode == query.test_mode);
        if let Some(organiser) = &query.organiser {
            entries.retain(|entry| caller.can_access(organiser) && entry.has_belonged_to(organiser));
        }

        // On a performance basis, the period selects events by their start, and all of their revenue counts.
        let start_period = (query.basis == Some(AccountingBasis::Performance)).then(|| std::mem::take(&mut period));
        let start_period = start_period.unwrap_or_default();
        // An event without a start time (0) cannot be placed before the end of a period.
        entries.retain(|entry| entry.starts_at_ms != 0 || start_period.until.is_none());
        let mut events = Vec::new();
        for entry in entries {
            let start_ms = entry.starts_at_ms.max(0) as u64;
            let starts = self.node.period_parts(&entry, &start_period, None)?;
            let parts = self.node.period_parts(&entry, &period, organiser)?;
            if starts.iter().any(|(part, _)| part.contains(&start_ms))
                && let Some((_, zone)) = parts.into_iter().next()
            {
                events.push(EventFacts {
                    event_id: SaleId(entry.sale_id),
                    name: entry.name,
                    starts_at_ms: entry.starts_at_ms,
                    zone,
                    ..EventFacts::default()
                });
            }
        }
        let name = if query.test_mode { "accounting-test-mode" } else { "accounting" };
        let report = Accounting::new(self.node.report_header(name, None), query.by.unwrap_or_default());
        Ok((report, events, period))
    }

    /// Sums an event's revenue by day, a page at a time. With an `organiser`, it counts only the times at which
    /// the event was theirs.
    async fn daily_revenue(
        &self,
        event_id: SaleId,
        period: &LocalPeriod,
        organiser: Option<&str>,
    ) -> Answer<DailyRevenue> {
        let replica = self.node.replica(event_id)?;
        let parts = self.node.period_parts(&self.node.event_entry(event_id)?, period, organiser)?;
        let mut walk = RevenueWalk::of_parts(parts.clone());
        loop {
            // For an archived event, `if_archived` runs before `step`. It returns `Some(None)` to skip an event that
            // had no revenue in the period. Otherwise `step` reads the whole event as one page.
            let page_size = Arc::new(AtomicU32::new(PAGE_SIZE));
            let (archived_size, parts) = (Arc::clone(&page_size), parts.clone());
            let if_archived = move |summary: &ArchiveSummary| {
                archived_size.store(u32::MAX, Ordering::Relaxed);
                let is_active = parts.iter().any(|(part, _)| overlaps(part, &summary.revenue_period_ms));
                (!is_active).then_some(None)
            };
            let step = move |sale: &Sale, _: u64| Some((walk.step(sale, page_size.load(Ordering::Relaxed)), walk));
            let read = replica.read_or_cached(step, if_archived).await;
            match read.map_err(|failure| self.node.read_failed(failure))? {
                Some((is_complete, walk)) if is_complete => return Ok(walk.finish()),
                Some((_, unfinished)) => walk = unfinished,
                None => return Ok(DailyRevenue::default()),
            }
        }
    }
}
