//! Sends the commands of a series to its organiser, and collects what the performances report. Also starts the
//! `Worker`, and registers the series that an organiser does not know yet.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use futures::future::BoxFuture;
use onsale_admin::refusals::{creation_unfinished, internal};
use onsale_admin::safeguard::Requester;
use onsale_api::call::{Answer, Caller};
use onsale_api::problem::{Problem, Reason};
use onsale_api::series::{PerformanceOutcome, PerformanceResult};
use onsale_cluster::author;
use onsale_cluster::author::Author;
use onsale_core::digest::hash_key;
use onsale_core::ids::{IdempotencyKey, SaleId};
use onsale_domain::administration::series::{GetReports, GetSeries, Reports};
use onsale_domain::command::Service;
use onsale_log::v1::Byline;
use onsale_map::ROOT_GROUP;
use prost::Message as _;
use tokio::time::{Instant, sleep, timeout};

use super::edits::SeriesTask;
use super::worker::{Report, Request, Worker};
use crate::EventAdmin;

/// How long a request waits for all reports, and for the next one.
const WAIT_MAX: Duration = Duration::from_secs(15);
const SILENCE_MAX: Duration = Duration::from_secs(10);
const POLL_INTERVAL: Duration = Duration::from_millis(50);
/// How long a request waits for a command whose failure does not fail the request.
const OPTIONAL_WAIT: Duration = Duration::from_secs(3);
const MIGRATION_PAUSE: Duration = Duration::from_secs(1);

impl EventAdmin {
    /// Changes a series, and waits for a while for its performances. With the same key and task, it only waits again.
    pub(crate) async fn change_series(
        &self,
        caller: &Caller,
        event_id: SaleId,
        key: IdempotencyKey,
        task: SeriesTask,
    ) -> Answer<(u64, Vec<PerformanceResult>)> {
        let deadline = Instant::now() + WAIT_MAX;
        let (series, events) = self.select_for_task(caller, event_id, &task)?;
        // A request that still needs the caller's password gets its own key. Otherwise its retry with the password
        // would get the stored refusal.
        let key = if task.may_change_destinations() && self.node.require_confirmation().is_err() {
            onsale_admin::commands::step(key, 0x50)
        } else {
            key
        };
        let id = hash_key(serde_json::to_vec(&(key.0, event_id.0, &task)).map_err(internal)?);
        let request = Request {
            seat_labels: self.seat_labels(event_id, &task).await?,
            task,
            written_for: (event_id.0, self.node.performance(event_id)?.starts_at_ms),
            roles: caller.role.iter().map(|it| it.name().to_owned()).collect(),
            organiser: caller.organiser.as_deref().map(str::to_owned),
            author: self.node.principal().map(|it| it.to_vec()),
            requester: Requester::deferred(&self.node),
        };
        let encoded = Arc::new(serde_json::to_vec(&request).map_err(internal)?);
        let selected = BTreeSet::from_iter(events.iter().map(|it| SaleId(it.event_id)));
        // There are several only if an operator has handed a performance over.
        let organisers = BTreeSet::from_iter(events.iter().map(|it| it.organiser.clone()));
        let mut reports = Reports::new();
        let may_be_refused = request.task.may_change_destinations() && self.node.require_owner().is_err();
        for organiser in &organisers {
            let mut change = Box::new(match &request.task {
                SeriesTask::Describe(describe) => {
                    self.check_details(event_id, &self.series_details(event_id).await?, describe)?
                }
                _ => self.empty_change(organiser, series),
            });
            (change.id, change.request) = (id, Arc::clone(&encoded));
            change.selected = &selected & &change.dates;
            reports.extend(change.selected.iter().map(|date| (*date, None)));
            let submit = Box::pin(self.submit_series_change(organiser, key, change));
            if may_be_refused {
                // Submit without an author, because every performance may refuse. Those that accept record the author.
                author::scope(None, submit).await?;
            } else {
                submit.await?;
            }
        }
        // Poll until every performance has reported, or the reports stop coming.
        let (mut waiting, mut last_report_at) = (reports.len(), Instant::now());
        while waiting > 0 && Instant::now() < deadline.min(last_report_at + SILENCE_MAX) {
            sleep(POLL_INTERVAL).await;
            for organiser in &organisers {
                // The change is committed, so a failed read must not be reported as a refusal.
                let latest = self.node.query_organiser(organiser, &GetReports { id }).await;
                reports.extend(latest.ok().flatten().unwrap_or_default());
            }
            let remaining = reports.values().filter(|it| it.is_none()).count();
            if remaining < waiting {
                (waiting, last_report_at) = (remaining, Instant::now());
            }
        }
        let rows = events.into_iter().map(|event| {
            let id = SaleId(event.event_id);
            // `Some(None)` means no report yet, and `None` that the performance is still being created.
            let result = match reports.get(&id) {
                Some(Some(report)) => read_report(report),
                Some(None) if last_report_at.elapsed() < SILENCE_MAX => PerformanceResult::default(),
                Some(None) => failed(Problem::new(Reason::UnknownOutcome, onsale_units::message!("setup.unreached"))),
                None => failed(creation_unfinished(id)),
            };
            PerformanceResult { event_id: Some(event.event_id), starts_at: event.starts_at_local, ..result }
        });
        let rows: Vec<_> = rows.collect();
        let refusal = rows.iter().filter_map(|it| it.error.as_ref()).find(|it| !it.is(Reason::UnknownOutcome));
        let has_changed = rows.iter().any(|it| matches!(it.outcome, PerformanceOutcome::Changed));
        if refusal.is_some() || (may_be_refused && !has_changed) {
            Box::pin(self.record_series_outcome(refusal, waiting > 0)).await;
        }
        Ok((series, rows))
    }

    /// Adds an outcome that no performance's command records to the cluster's audit log.
    async fn record_series_outcome(&self, refusal: Option<&Problem>, is_unfinished: bool) {
        let Some(Ok(record)) = self.node.principal().map(Byline::decode) else { return };
        let author = Author::new(&Byline {
            refusal: refusal.map(|it| it.reason.clone()).unwrap_or_default(),
            is_outcome_unknown: refusal.is_none() && is_unfinished,
            ..record
        });
        // A series can be paused while the root group has no majority.
        let recorded = timeout(OPTIONAL_WAIT, author::scope(Some(author), self.node.record_call())).await;
        if !matches!(recorded, Ok(Ok(()))) {
            tracing::warn!("the audit record of a request may be missing");
        }
    }

    /// Tells the organiser about new performances. They sell without it, so this may fail.
    pub(crate) async fn join_series(&self, organiser: &str, series: u64) {
        let _ = timeout(OPTIONAL_WAIT, self.register_series(organiser, series)).await;
    }

    /// Tells the organiser about a deleted performance. If this fails, it finds out with its next message.
    pub(crate) async fn leave_series(&self, organiser: &str, date: SaleId) {
        let leave = self.node.run_for_organiser(organiser, IdempotencyKey::NONE, Service::LeaveSeries { date });
        let _ = timeout(OPTIONAL_WAIT, leave).await;
    }

    async fn register_series(&self, organiser: &str, series: u64) -> Answer<()> {
        let stored = self.node.query_organiser(organiser, &GetSeries { series }).await?;
        let change = Box::new(self.empty_change(organiser, series));
        if !change.dates.is_subset(&stored.unwrap_or_default().dates) {
            self.submit_series_change(organiser, IdempotencyKey::NONE, change).await?;
        }
        Ok(())
    }

    /// Lets this node's sales carry out updates. Then, once the upgrade is finished and this node leads the root group,
    /// gives each organiser the series that it lacks.
    pub fn run_series(self: Arc<Self>) -> BoxFuture<'static, ()> {
        Box::pin(async move {
            self.node.router().sales.set_series_editor(Arc::new(Worker::new(&self)));
            let cluster = &self.node.parts.cluster;
            let mut version = cluster.map_version();
            loop {
                if cluster.ready()
                    && cluster.leader(ROOT_GROUP) == Some(cluster.node_id())
                    && self.migrate_series().await.is_ok()
                {
                    return;
                }
                sleep(MIGRATION_PAUSE).await;
                if let Ok(Err(_stopped)) = timeout(MIGRATION_PAUSE, version.changed()).await {
                    return;
                }
            }
        })
    }

    async fn migrate_series(&self) -> Answer<()> {
        let map = self.node.map();
        let all = BTreeSet::from_iter(
            map.series.values().filter_map(|it| Some((map.sales.get(&it.sale_id)?.organiser.clone(), it.series_id))),
        );
        drop(map);
        for (organiser, series) in all {
            self.register_series(&organiser, series).await?;
        }
        Ok(())
    }
}

fn failed(problem: Problem) -> PerformanceResult {
    PerformanceResult { outcome: PerformanceOutcome::Failed, error: Some(problem), ..PerformanceResult::default() }
}

fn read_report(bytes: &[u8]) -> PerformanceResult {
    let Ok(report) = serde_json::from_slice::<Report>(bytes) else {
        let reason = "the performance was deleted, or did not report an outcome. Check it, and repeat the change";
        return failed(Problem::new(Reason::Conflict, reason));
    };
    report.into_result()
}
