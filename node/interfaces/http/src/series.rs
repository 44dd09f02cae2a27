//! Handlers for a series, which is a set of events that are performances of one production.
//!
//! A request processes the performances in order. A step that needs another node is forwarded with the caller's
//! credentials.
//!
//! The `SourceEvent` is the event that is copied, and a *member* is a performance's entry in the series. A member keeps
//! its `creation_key` until its copy is complete, so that a retry can resume it.

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use domain::ids::IdempotencyKey;
use futures::{FutureExt as _, TryStreamExt as _};
use onsale_admin::SourceEvent;
use onsale_api::operation::{Answer, Operator, Refusal};
use onsale_api::problem::{Problem, Reason};
use onsale_api::requests::{ChangeEvent, CreateEvent};
use onsale_api::responses::PlanFile;
use onsale_api::series::PerformanceOutcome::{self, Created, Failed, Skipped, Unchanged};
use onsale_api::series::{
    ChangeSeries, PerformanceFilter, PerformanceResult, Repetition, Series, SeriesResult,
};
use onsale_api::text::id_text;
use onsale_api::timestamp;
use onsale_auth::role::Right::*;
use onsale_engine::forward::{ForwardError, ForwardedRequest, MESSAGE_IDS_HEADER};
use serde::Serialize;
use serde_json::{Value, json};
use tokio::time::Instant;

use crate::call::{Call, Response};
use crate::policy::needs;
use crate::route_table::RouteTable;
use crate::state::AppState;

/// No further performance is started after this, so that the response arrives before the request times out.
const WORK_LIMIT: Duration = Duration::from_secs(15);

#[rustfmt::skip] // A table.
pub fn routes(routes: &mut RouteTable) {
    routes.get("/v1/events/{event_id}/series", needs(ReadEvents), show)
        .response::<Series>()
        .summary("Lists the performances of the event's series.");
    routes.post("/v1/events/{event_id}/series", needs(ManageEvents), create)
        .body::<Repetition>().response::<SeriesResult>()
        .summary("Copies the event to each date of a repetition rule that its series lacks. Repeat it until `complete`.");
    routes.patch("/v1/events/{event_id}/series", needs(ManageEvents), change)
        .body::<ChangeSeries>().response::<SeriesResult>()
        .summary("Sets prices, policy or state for all or some performances. Repeat it until `complete`.");
}

async fn show(call: Call) -> Response {
    let (event_id, caller) = (call.event_id()?, call.caller()?);
    call.reply(move |admin| async move { admin.series(&caller, event_id) })
        .await
}

async fn create(call: Call) -> Response {
    let may_forward = true;
    let (job, rule) = (Job::new(&call, may_forward)?, call.json()?);
    call.reply(|_| job.create(rule)).await
}

async fn change(call: Call) -> Response {
    // A forwarded change is one step of another node's job, and must not be forwarded again.
    let (job, change) = (Job::new(&call, !call.is_forwarded())?, call.json()?);
    call.reply(|_| job.change(change)).await
}

/// The state of one request. Each step gets a new idempotency key, so that a retry does not replay an earlier
/// rejection.
struct Job {
    app: Arc<AppState>,
    caller: Operator,
    /// The name and value of the header that authenticates the caller.
    credentials: (String, String),
    /// The event in the path.
    event_id: u64,
    may_forward: bool,
    deadline: Instant,
}

impl Job {
    fn new(call: &Call, may_forward: bool) -> Result<Job, Problem> {
        Ok(Job {
            app: Arc::clone(&call.app),
            caller: call.caller()?,
            credentials: call.credentials(),
            event_id: call.event_id()?,
            may_forward,
            deadline: Instant::now() + WORK_LIMIT,
        })
    }

    async fn create(self, rule: Repetition) -> Answer<SeriesResult> {
        let admin = &self.app.admin;
        let original = admin.original(&self.caller, self.event_id).await?;
        let (mut rows, mut has_failed) = (Vec::new(), false);
        for start_ms in rule.starts(admin.rule_start_ms(&original), &original.zone)? {
            let mut row = PerformanceResult {
                starts_at: Some(original.zone.local(start_ms).to_string()),
                ..Default::default()
            };
            match admin.find_performance(&self.caller, original.series_id, start_ms) {
                // The original itself is the performance on its own date.
                _ if start_ms == original.starts_at_ms => {
                    (row.event_id, row.outcome) = (Some(self.event_id), Unchanged)
                }
                // A complete performance exists for this date. Note if it has been rescheduled since (0 means no date).
                Ok(Some(member)) if member.creation_key.is_empty() => {
                    (row.event_id, row.outcome) = (Some(member.sale_id), Unchanged);
                    let moved = admin
                        .created_event_start_ms(member.sale_id)
                        .filter(|at_ms| ![0, start_ms].contains(at_ms));
                    row.notes.extend(moved.map(|at_ms| {
                        format!("it has moved to {}", original.zone.format_time(at_ms))
                    }));
                }
                Ok(None) if start_ms < admin.now_ms() as i64 => {
                    (row.outcome, row.notes) = (Skipped, vec!["the date is in the past".into()]);
                }
                // Leave the date for a later request: a dry run creates nothing, a copy after a failure would probably
                // fail too and leave another unfinished event, and one after the deadline could time out.
                _ if rule.dry_run || has_failed || Instant::now() >= self.deadline => {}
                _ => {
                    let fixed_dates = rule.fixed_sale_dates;
                    let copy = self.copy(&original, start_ms, fixed_dates, &mut row.event_id);
                    let copied = copy.boxed().await;
                    has_failed = copied.is_err();
                    record_outcome(&mut row, copied);
                }
            }
            rows.push(row);
        }
        Ok(result(original.series_id, rows, original.warnings))
    }

    /// Creates one performance or completes an unfinished one, and returns the outcome with notes for the caller. Sets
    /// `created_event_id` once the event exists, so that it is reported even if a later step fails.
    async fn copy(
        &self,
        original: &SourceEvent,
        start_ms: i64,
        fixed_sale_dates: bool,
        created_event_id: &mut Option<u64>,
    ) -> Answer<(PerformanceOutcome, Vec<String>)> {
        let (admin, entry) = (&self.app.admin, &original.summary.entry);
        let member = admin
            .plan_performance(&self.caller, original, start_ms, self.app.make_key())
            .await?;
        let event_id = member.sale_id;
        // Without a creation key, the copy is already complete.
        let Ok(key) = <[u8; 16]>::try_from(&member.creation_key[..]) else {
            *created_event_id = Some(event_id);
            return Ok((Unchanged, Vec::new()));
        };
        // Create the event, unless an earlier attempt did. Then copy its settings, prices and policy.
        if admin.created_event_start_ms(event_id).is_none() {
            let key = IdempotencyKey(u128::from_be_bytes(key));
            let body = new_event(original, start_ms)?;
            let event = serde_json::from_slice::<CreateEvent<'_>>(&body)
                .map_err(internal)?
                .into_event(key, &body, false)?;
            if let Err(refusal) = admin.create(event).boxed().await {
                self.forward(refusal, "POST", String::new(), key, body)
                    .await?;
            }
        }
        *created_event_id = Some(event_id);
        admin
            .copy_settings(original, event_id, || self.app.make_key())
            .await?;
        let mut notes = Vec::new();
        if original.prices.is_some() || original.policy.is_some() {
            let (prices, policy) = (original.prices.clone(), original.policy.clone());
            let change = ChangeSeries {
                prices,
                policy,
                fixed_sale_dates,
                ..Default::default()
            };
            (_, notes) = self.change_one(event_id, &change).await?;
        }
        // Set the sale's opening time last, because the sale may open at once. A fixed date is not shifted.
        if let Some(opens_at) = entry.sale_opens_at.as_deref() {
            let to_ms = if fixed_sale_dates {
                original.starts_at_ms
            } else {
                start_ms
            };
            let change = ChangeEvent {
                sale_opens_at: shifted(original, Some(opens_at), to_ms),
                ..Default::default()
            };
            let (key, body) = (self.app.make_key(), encode(&change)?);
            let local = admin.change(&self.caller, event_id, key, change.into_change()?);
            if let Err(refusal) = local.boxed().await {
                self.forward(refusal, "PATCH", format!("/{event_id}"), key, body)
                    .await?;
            }
        }
        admin.finish_performance(member).await?;
        Ok((Created, notes))
    }

    async fn change(self, change: ChangeSeries) -> Answer<SeriesResult> {
        let admin = &self.app.admin;
        let (series_id, events) =
            admin.select_performances(&self.caller, self.event_id, &change)?;
        let mut rows = Vec::new();
        for event in events {
            let mut row = PerformanceResult {
                event_id: Some(event.event_id),
                starts_at: event.starts_at_local,
                ..Default::default()
            };
            if Instant::now() < self.deadline {
                record_outcome(&mut row, self.change_one(event.event_id, &change).await);
            }
            rows.push(row);
        }
        // An invalid price list or policy fails for every performance, so report it once.
        if rows
            .iter()
            .all(|row| matches!(row.outcome, Failed | Skipped))
            && let Some(problem) = rows.iter().find_map(|row| row.error.clone())
        {
            return Err(problem.into());
        }
        Ok(result(series_id, rows, Vec::new()))
    }

    /// Changes one performance, locally if possible and otherwise on the node that leads it.
    async fn change_one(
        &self,
        event_id: u64,
        change: &ChangeSeries,
    ) -> Answer<(PerformanceOutcome, Vec<String>)> {
        let (admin, key) = (&self.app.admin, self.app.make_key());
        let local = admin.change_performance(&self.caller, event_id, key, self.event_id, change);
        let refusal = match local.boxed().await {
            Ok(outcome) => return Ok(outcome),
            Err(refusal) => refusal,
        };
        let only = PerformanceFilter {
            events: Some(vec![event_id]),
            ..Default::default()
        };
        let body = encode(&ChangeSeries {
            only,
            ..change.clone()
        })?;
        let path = format!("/{}/series", self.event_id);
        let response = self.forward(refusal, "PATCH", path, key, body).await?;
        let mut result: SeriesResult = serde_json::from_slice(&response).map_err(internal)?;
        let row = result.performances.pop().unwrap_or_default();
        Ok((row.outcome, row.notes))
    }

    /// Sends a step to the node that a refusal names, and returns the response's body. `path` follows `/v1/events`.
    async fn forward(
        &self,
        refusal: Refusal,
        method: &str,
        path: String,
        key: IdempotencyKey,
        body: Bytes,
    ) -> Answer<Vec<u8>> {
        let (node, address) = match refusal {
            Refusal::Elsewhere { node, address } if self.may_forward && !address.is_empty() => {
                (node, address)
            }
            refusal => return Err(refusal),
        };
        let request = ForwardedRequest {
            method: method.into(),
            path_and_query: format!("/v1/events{path}"),
            headers: vec![
                self.credentials.clone(),
                (MESSAGE_IDS_HEADER.into(), "1".into()),
                ("idempotency-key".into(), id_text(key.0)),
            ],
            body,
        };
        let unreachable = |failure: ForwardError| {
            Problem::new(Reason::NodeUnreachable, format!("node {node} {failure}"))
        };
        let sending = self.app.forward.send(&address, request);
        let response = sending.await.map_err(unreachable)?;
        let is_success = response.status < 300;
        let stream = response.into_stream();
        let parts: Vec<Bytes> = stream.try_collect().await.map_err(unreachable)?;
        let body = parts.concat();
        crate::message_ids::collect_from_peer(&body);
        if is_success {
            return Ok(body);
        }
        Err(serde_json::from_slice::<Problem>(&body)
            .unwrap_or_else(internal)
            .into())
    }
}

/// Returns the body of `POST /v1/events` for a copy.
fn new_event(original: &SourceEvent, start_ms: i64) -> Result<Bytes, Problem> {
    #[derive(Serialize)]
    struct Body<'a> {
        #[serde(flatten)]
        details: Value,
        #[serde(flatten)]
        plan: &'a PlanFile,
    }
    let entry = &original.summary.entry;
    let details = json!({
        "name": entry.name,
        "venue": entry.venue,
        "address": entry.address,
        "organiser": entry.organiser,
        "time_zone": entry.time_zone,
        "starts_at": timestamp::format(start_ms),
        "ends_at": shifted(original, entry.ends_at.as_deref(), start_ms),
        "sale_closes_at": shifted(original, entry.sale_closes_at.as_deref(), start_ms),
        "test_mode": entry.test_mode,
        "rules": original.summary.rules,
    });
    encode(&Body {
        details,
        plan: &original.plan,
    })
}

/// Moves one of the original's timestamps to the performance that starts at `start_ms`.
fn shifted(original: &SourceEvent, at: Option<&str>, start_ms: i64) -> Option<String> {
    let at_ms = original
        .zone
        .shift(timestamp::parse(at?)?, original.starts_at_ms, start_ms);
    Some(timestamp::format(at_ms))
}

fn record_outcome(row: &mut PerformanceResult, answer: Answer<(PerformanceOutcome, Vec<String>)>) {
    row.outcome = Failed;
    match answer {
        Ok(outcome) => (row.outcome, row.notes) = outcome,
        Err(Refusal::Problem(problem)) => row.error = Some(problem),
        Err(Refusal::Elsewhere { .. }) => {
            row.error = Some(Problem::new(
                Reason::NoLeader,
                "the event's leader is changing: try again shortly",
            ));
        }
    }
}

fn result(
    series_id: u64,
    performances: Vec<PerformanceResult>,
    warnings: Vec<String>,
) -> SeriesResult {
    let complete = performances.iter().all(|row| row.outcome.is_done());
    SeriesResult {
        series_id,
        complete,
        performances,
        warnings,
    }
}

fn encode(body: &impl Serialize) -> Result<Bytes, Problem> {
    serde_json::to_vec(body).map(Bytes::from).map_err(internal)
}

fn internal(error: serde_json::Error) -> Problem {
    Problem::new(Reason::Internal, error.to_string())
}
