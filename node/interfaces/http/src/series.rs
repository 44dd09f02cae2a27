//! Handlers for a series, which is a set of events that are performances of one production.
//!
//! A change is one command to the organiser. A `copy` takes several steps, and one that needs another node is forwarded
//! with the caller's credentials.

mod copy;

use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::Duration;

use bytes::Bytes;
use futures::{FutureExt as _, TryStreamExt as _};
use onsale_admin::series_edits::{EditSeries, SeriesTask};
use onsale_api::operation::{Answer, Operator, Refusal};
use onsale_api::problem::{Problem, Reason};
use onsale_api::requests::ChangeEvent;
use onsale_api::series::PerformanceOutcome::{self, Failed, Skipped};
use onsale_api::series::details::{DescribeSeries, SeriesDescription};
use onsale_api::series::{ChangeSeries, CopiedEvent, CopyEvent, PerformanceResult, Repetition, Series, SeriesResult};
use onsale_api::text::id_text;
use onsale_auth::role::Right::*;
use onsale_domain::ids::IdempotencyKey;
use onsale_engine::forward::{ForwardError, ForwardedRequest, MESSAGE_IDS_HEADER};
use onsale_units::message::{Message, listed_ids};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::Value;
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
        .query::<AddDatesQuery>().body::<Repetition>().response::<SeriesResult>()
        .summary("Copies the event to each date of a repetition rule that its series lacks. Repeat it until `complete`.");
    routes.patch("/v1/events/{event_id}/series", needs(ManageEvents), change)
        .body::<ChangeSeries>().response::<SeriesResult>()
        .summary("Sets prices, policy or state for all or some performances. Repeat it until `complete`.");
    routes.get("/v1/events/{event_id}/series/details", needs(ReadEvents), details)
        .response::<SeriesDescription>()
        .summary("Returns the name, place and listing of the event's series, and which performances override them.");
    routes.patch("/v1/events/{event_id}/series/details", needs(ManageEvents), describe)
        .body::<DescribeSeries>().response::<SeriesResult>()
        .summary("Changes the name, place or listing of a series, or removes overrides.");
    routes.post("/v1/events/{event_id}/series/edits", needs(ManageEvents), edit)
        .body::<EditSeries>().response::<SeriesResult>()
        .summary("Edits the terms, blocked seats, payment accounts or waiting rooms of several performances.");
    routes.post("/v1/events/{event_id}/copy", needs(ManageEvents), copy_event)
        .body::<CopyEvent>().response::<CopiedEvent>()
        .summary("Copies the event as a draft, and moves all its dates to a new start.");
}

#[derive(Deserialize, JsonSchema)]
struct AddDatesQuery {
    /// Gives the new dates the details of the series, even where the copied event overrides them. A date in another
    /// hall passes on its venue together with its plan. Defaults to true.
    inherit: Option<bool>,
}

async fn show(call: Call) -> Response {
    let (event_id, caller) = (call.event_id()?, call.caller()?);
    call.reply(move |admin| async move { admin.series(&caller, event_id) }).await
}

async fn create(call: Call) -> Response {
    let (job, rule) = (Job::new(&call)?, call.json()?);
    let AddDatesQuery { inherit } = call.query()?;
    call.reply(|_| job.add_dates(rule, inherit.unwrap_or(true))).await
}

async fn copy_event(call: Call) -> Response {
    let (mut job, copy) = (Job::new(&call)?, call.json()?);
    job.invited_only = crate::agents::invited_only(&call)?;
    call.reply(|_| job.copy_event(copy)).await
}

async fn details(call: Call) -> Response {
    let event_id = call.event_id()?;
    call.reply(move |admin| async move { admin.describe_series(event_id).await }).await
}

async fn change(call: Call) -> Response {
    // Repeating this request tries the failed performances again, even under the same key.
    run(&call, call.app.make_key(), SeriesTask::Change(call.json()?)).await
}

async fn describe(call: Call) -> Response {
    run(&call, call.key, SeriesTask::Describe(call.json()?)).await
}

async fn edit(call: Call) -> Response {
    run(&call, call.key, SeriesTask::Edit(call.json()?)).await
}

async fn run(call: &Call, key: IdempotencyKey, task: SeriesTask) -> Response {
    let job = Job { key, ..Job::new(call)? };
    call.reply(|_| job.change(task)).await
}

/// The state of one request.
struct Job {
    app: Arc<AppState>,
    caller: Operator,
    /// The name and value of the header that authenticates the caller.
    credentials: (String, String),
    /// The event in the path.
    event_id: u64,
    key: IdempotencyKey,
    /// Whether a copy outside the series is to admit only invited partners, if the request says so.
    invited_only: Option<bool>,
    deadline: Instant,
}

impl Job {
    fn new(call: &Call) -> Result<Job, Problem> {
        Ok(Job {
            app: Arc::clone(&call.app),
            caller: call.caller()?,
            credentials: call.credentials(),
            event_id: call.event_id()?,
            key: call.key,
            invited_only: None,
            deadline: Instant::now() + WORK_LIMIT,
        })
    }

    async fn change(self, task: SeriesTask) -> Answer<SeriesResult> {
        let admin = &self.app.admin;
        let changing = admin.change_series(&self.caller, self.event_id, self.key, task);
        let (series_id, rows) = changing.boxed().await?;
        // The console asks for the password, and repeats the request.
        let mut errors = rows.iter().filter_map(|row| row.error.as_ref());
        if let Some(problem) = errors.find(|it| it.is(Reason::ConfirmationRequired)) {
            return Err(problem.clone().into());
        }
        // An invalid price list or policy fails for every performance, so report it once.
        if rows.iter().all(|row| matches!(row.outcome, Failed | Skipped))
            && let Some(problem) = rows.iter().find_map(|row| row.error.clone())
        {
            return Err(problem.into());
        }
        Ok(result(series_id, rows, Vec::new()))
    }

    async fn change_event(&self, event_id: u64, change: ChangeEvent) -> Answer<()> {
        let (key, body) = (self.app.make_key(), encode(&change)?);
        let local = self.app.admin.change(&self.caller, event_id, key, change.into_change()?);
        if let Err(refusal) = local.boxed().await {
            self.forward(refusal, "PATCH", format!("/{event_id}"), key, body).await?;
        }
        Ok(())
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
            Refusal::Elsewhere { node, address } if !address.is_empty() => (node, address),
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
        let unreachable =
            |failure: ForwardError| Problem::new(Reason::NodeUnreachable, format!("node {node} {failure}"));
        let sending = self.app.forward.send(&address, request);
        let response = sending.await.map_err(unreachable)?;
        let is_success = response.status < 300;
        let stream = response.into_stream();
        let parts: Vec<Bytes> = stream.try_collect().await.map_err(unreachable)?;
        let body = parts.concat();
        if is_success {
            return Ok(body);
        }
        Err(problem_in(&body).into())
    }
}

/// Returns a source of idempotency keys, which yields the same sequence for the same `key`.
fn step_keys(key: IdempotencyKey) -> impl Fn() -> IdempotencyKey {
    let count = AtomicU32::new(1);
    move || IdempotencyKey(key.0 ^ u128::from(count.fetch_add(1, Ordering::Relaxed)) << 24)
}

/// Reads another node's error response.
fn problem_in(response: &[u8]) -> Problem {
    let mut problem = serde_json::from_slice::<Problem>(response).unwrap_or_else(internal);
    problem.detail = Message::quoting(problem.detail.into_text(), &listed_ids(response));
    problem
}

fn warnings_in(response: &[u8]) -> Vec<Message> {
    let body: Value = serde_json::from_slice(response).unwrap_or_default();
    let texts = Vec::<String>::deserialize(&body["warnings"]).unwrap_or_default();
    let ids = listed_ids(response);
    Vec::from_iter(texts.into_iter().map(|it| Message::quoting(it, &ids)))
}

fn record_outcome(row: &mut PerformanceResult, answer: Answer<(PerformanceOutcome, Vec<Message>)>) {
    row.outcome = Failed;
    match answer {
        Ok(outcome) => (row.outcome, row.notes) = outcome,
        Err(Refusal::Problem(problem)) => row.error = Some(problem),
        Err(Refusal::Elsewhere { .. }) => {
            row.error = Some(Problem::new(Reason::NoLeader, "the event's leader is changing: try again shortly"));
        }
    }
}

fn result(series_id: u64, performances: Vec<PerformanceResult>, warnings: Vec<Message>) -> SeriesResult {
    let complete = performances.iter().all(|row| row.outcome.is_done());
    SeriesResult { series_id, complete, performances, warnings }
}

fn encode(body: &impl Serialize) -> Result<Bytes, Problem> {
    serde_json::to_vec(body).map(Bytes::from).map_err(internal)
}

fn internal(error: serde_json::Error) -> Problem {
    Problem::new(Reason::Internal, error.to_string())
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use onsale_units::message;

    use super::*;

    #[test]
    fn message_ids_survive_forwarding() {
        let sent = message!("gate.early", message!("duration.hours", 3)).prefixed("code");
        let failure = message::to_json(&Problem::bad_request(sent.clone())).unwrap();
        assert_eq!(problem_in(&failure).detail.ids(), sent.ids());
        let success = message::to_json(&BTreeMap::from([("warnings", [&sent])])).unwrap();
        assert_eq!(warnings_in(&success)[0].ids(), sent.ids());
    }
}
