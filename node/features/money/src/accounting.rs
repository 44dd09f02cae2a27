//! Builds the accounting report from the events' daily summaries. Its totals are never partial, so it fails if an event
//! cannot be read. While a group is down, the JSON form reads a surviving replica and is marked as stale.

use std::collections::BTreeMap;
use std::ops::Range;

use onsale_actors::SaleHandle;
use onsale_admin::event_facts::PAGE_SIZE;
use onsale_admin::routes::{Call, Routes};
use onsale_api::accounting::{AccountingBasis, AccountingQuery, DailyRevenue, LocalPeriod};
use onsale_api::call::{Answer, Caller, Refusal};
use onsale_api::operation::Reply;
use onsale_api::operations::money::accounting::{GetAccountingReport, GetRevenue};
use onsale_api::problem::Problem;
use onsale_api::time_zone::Zone;
use onsale_core::ids::SaleId;
use onsale_domain::Sale;
use onsale_engine::archive::ArchiveSummary;
use onsale_engine::query::{Freshness, Query, Share};
use onsale_engine::timeline::in_any_zone;
use onsale_map::SaleState;
use onsale_reports::EventFacts;
use onsale_reports::accounting::Accounting;
use onsale_reports::daily::DailySummary;
use onsale_reports::revenue::{RevenueWalk, overlaps};
use serde::{Deserialize, Serialize};

use crate::MoneyAdmin;

/// The number of events whose days are in memory together.
const EVENTS_AT_ONCE: usize = 1_000;

pub(crate) fn routes(routes: &mut Routes<'_, MoneyAdmin>) {
    routes.add(MoneyAdmin::get_accounting_report);
    routes.add(MoneyAdmin::get_revenue);
    routes.add_query(MoneyAdmin::revenue_in_group);
}

/// Returns each event's revenue by day.
#[derive(Serialize, Deserialize)]
struct ListRevenue {
    period: LocalPeriod,
    /// Only the times at which an event was this organiser's.
    organiser: Option<String>,
    /// Whether a replica may answer if its leader does not.
    may_lag: bool,
}

impl Query for ListRevenue {
    const NAME: &'static str = "money.revenue";
    const EVENTS_PER_CALL: usize = 200;
    type Part = Vec<(u64, DailyRevenue)>;

    fn freshness(&self) -> Freshness {
        // A replica that is cut off may lack payments, and the totals would not show it.
        if self.may_lag { Freshness::PreferLatest } else { Freshness::Latest }
    }
}

impl MoneyAdmin {
    async fn get_accounting_report(
        &self,
        call: &Call,
        GetAccountingReport { query }: GetAccountingReport,
    ) -> Answer<Reply> {
        let request = self.node.admit_table(call, query.format)?;
        let (mut report, events, period) = self.begin_accounting(&call.caller, &query).await?;
        // The same condition marks the response as stale. A file would not keep that mark.
        let may_lag = query.format.is_none() && self.node.may_be_stale(&call.caller, None);
        let organiser = call.caller.organiser.as_deref().map(str::to_owned).or(query.organiser);
        let events = BTreeMap::from_iter(events.into_iter().map(|event| (event.event_id, event)));
        let ids = Vec::from_iter(events.keys().copied());
        for chunk in ids.chunks(EVENTS_AT_ONCE) {
            let revenue = ListRevenue { period: period.clone(), organiser: organiser.clone(), may_lag };
            let parts = self.node.queries().ask_whole(revenue, chunk.to_vec()).await?;
            for (event_id, revenue) in parts.into_iter().flatten() {
                if let Some(event) = events.get(&SaleId(event_id)) {
                    report.add(event, revenue);
                }
            }
        }
        request.reply(report.into_table())
    }

    async fn get_revenue(&self, call: &Call, GetRevenue { event_id, query }: GetRevenue) -> Answer<DailyRevenue> {
        let organiser = call.caller.organiser.as_deref().or(query.organiser.as_deref());
        let period = LocalPeriod { from: query.from, until: query.until };
        let _permit = self.node.report_permit(&call.caller)?;
        self.daily_revenue(&self.node.replica(event_id)?, &period, organiser).await
    }

    async fn revenue_in_group(&self, query: &ListRevenue, share: &Share) -> Answer<Vec<(u64, DailyRevenue)>> {
        let mut all = Vec::new();
        for replica in &share.events {
            match self.daily_revenue(replica, &query.period, query.organiser.as_deref()).await {
                Ok(revenue) => all.push((replica.id().0, revenue)),
                Err(Refusal::Problem(problem)) => return Err(problem.with("event_id", replica.id()).into()),
                Err(elsewhere) => return Err(elsewhere),
            }
        }
        Ok(all)
    }

    /// Returns the empty report, its events, and the period to read of each.
    async fn begin_accounting(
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
        let ids = match &selected {
            Some(ids) => Vec::from_iter(ids.iter().copied()),
            None => self.node.queries().active_events(organiser, period_ms, None).await,
        };
        let mut entries = self.node.event_index().newest_first(ids);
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

    /// Returns an event's revenue by day. With an `organiser`, it counts only the times at which the event was theirs.
    async fn daily_revenue(
        &self,
        replica: &SaleHandle,
        period: &LocalPeriod,
        organiser: Option<&str>,
    ) -> Answer<DailyRevenue> {
        let parts = self.node.period_parts(&self.node.event_entry(replica.id())?, period, organiser)?;
        if replica.is_archived() {
            let wanted = parts.clone();
            let had_revenue = move |summary: &ArchiveSummary| {
                Some(wanted.iter().any(|(part, _)| overlaps(part, &summary.revenue_period_ms)))
            };
            let is_active = replica.read_or_cached(|_: &Sale, _| true, had_revenue).await;
            if !is_active.map_err(|failure| self.node.read_failed(failure))? {
                return Ok(DailyRevenue::default());
            }
        }
        let summary = self.node.lasting_summary(replica, DailySummary::new(self.node.zone(replica.id()))).await?;
        match summary.revenue(&parts) {
            Some(revenue) => Ok(revenue),
            None => self.walk_revenue(replica, parts).await,
        }
    }

    /// Sums the orders and postings themselves, a page at a time.
    async fn walk_revenue(&self, replica: &SaleHandle, parts: Vec<(Range<u64>, Zone)>) -> Answer<DailyRevenue> {
        let (mut walk, mut is_complete) = (RevenueWalk::of_parts(parts), false);
        while !is_complete {
            // Each read loads an archived event again, so one read takes all of it.
            let size = if replica.is_archived() { u32::MAX } else { PAGE_SIZE };
            let step = move |sale: &Sale| (walk.step(sale, size), walk);
            (is_complete, walk) = replica.peek(step).await.map_err(|failure| self.node.read_failed(failure))?;
        }
        Ok(walk.finish())
    }
}
