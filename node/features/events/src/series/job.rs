//! Answers the requests that change a series or copy an event.
//!
//! A change is one command to the organiser. A `copy` takes several steps, and one that needs another node is forwarded
//! with the caller's credentials.

mod copy;

use std::sync::atomic::{AtomicU32, Ordering};
use std::time::Duration;

use bytes::Bytes;
use futures::future::BoxFuture;
use futures::{FutureExt as _, TryStreamExt as _};
use onsale_admin::refusals::internal;
use onsale_admin::routes::{Call, Routes};
use onsale_api::call::{Answer, Refusal};
use onsale_api::operations::events::series::{
    AddSeriesDates, ChangeSeries, CopyEvent, DescribeSeries, EditSeries, GetSeries,
};
use onsale_api::problem::{Problem, Reason};
use onsale_api::requests::ChangeEvent;
use onsale_api::series::PerformanceOutcome::{self, Failed, Skipped};
use onsale_api::series::{CopiedEvent, PerformanceResult, Series, SeriesResult};
use onsale_api::text::id_text;
use onsale_auth::secret::random;
use onsale_core::ids::{IdempotencyKey, SaleId};
use onsale_engine::forward::{ForwardError, ForwardedRequest, MESSAGE_IDS_HEADER};
use onsale_units::message::{Message, listed_ids};
use serde::{Deserialize as _, Serialize};
use serde_json::Value;
use tokio::time::Instant;

use super::edits::SeriesTask;
use crate::EventAdmin;

/// No further performance is started after this, so that the response arrives before the request times out.
const WORK_LIMIT: Duration = Duration::from_secs(15);

pub(crate) fn routes(routes: &mut Routes<'_, EventAdmin>) {
    routes.add(EventAdmin::get_series);
    routes.add(EventAdmin::add_series_dates);
    routes.add(EventAdmin::change_performances);
    routes.add(EventAdmin::describe_series);
    routes.add(EventAdmin::edit_series);
}

impl EventAdmin {
    async fn get_series(&self, call: &Call, GetSeries { event_id }: GetSeries) -> Answer<Series> {
        self.node.series(&call.caller, event_id)
    }

    async fn add_series_dates(
        &self,
        call: &Call,
        AddSeriesDates { event_id, query, body }: AddSeriesDates,
    ) -> Answer<SeriesResult> {
        Job::new(self, call, event_id).add_performances(body, query.inherit.unwrap_or(true)).await
    }

    async fn change_performances(
        &self,
        call: &Call,
        ChangeSeries { event_id, body }: ChangeSeries,
    ) -> Answer<SeriesResult> {
        // Repeating this request tries the failed performances again, even under the same key.
        let job = Job { key: self.make_key()?, ..Job::new(self, call, event_id) };
        job.change(SeriesTask::Change(Box::new(body))).await
    }

    async fn describe_series(
        &self,
        call: &Call,
        DescribeSeries { event_id, body }: DescribeSeries,
    ) -> Answer<SeriesResult> {
        Job::new(self, call, event_id).change(SeriesTask::Describe(Box::new(body))).await
    }

    async fn edit_series(&self, call: &Call, EditSeries { event_id, body }: EditSeries) -> Answer<SeriesResult> {
        Job::new(self, call, event_id).change(SeriesTask::Edit(body)).await
    }

    pub fn copy_event<'a>(
        &'a self,
        call: &'a Call,
        CopyEvent { event_id, body }: CopyEvent,
        invited_only: Option<bool>,
    ) -> BoxFuture<'a, Answer<CopiedEvent>> {
        Box::pin(Job { invited_only, ..Job::new(self, call, event_id) }.copy_event(body))
    }

    /// Generates a UUIDv7 idempotency key, which another node accepts in a header.
    fn make_key(&self) -> Result<IdempotencyKey, Problem> {
        let random = random().map_err(internal)?;
        let key = uuid::Builder::from_unix_timestamp_millis(self.node.confirmed_ms(), &random);
        Ok(IdempotencyKey(key.into_uuid().as_u128()))
    }
}

/// One request to change a series or copy an event.
struct Job<'a> {
    admin: &'a EventAdmin,
    call: &'a Call,
    event_id: SaleId,
    key: IdempotencyKey,
    /// Whether a copy outside the series is to admit only invited partners, if the request says so.
    invited_only: Option<bool>,
    deadline: Instant,
}

impl<'a> Job<'a> {
    fn new(admin: &'a EventAdmin, call: &'a Call, event_id: SaleId) -> Job<'a> {
        Job { admin, call, event_id, key: call.key, invited_only: None, deadline: Instant::now() + WORK_LIMIT }
    }

    async fn change(self, task: SeriesTask) -> Answer<SeriesResult> {
        let admin = self.admin;
        let changing = admin.change_series(&self.call.caller, self.event_id, self.key, task);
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

    async fn change_event(&self, event_id: SaleId, change: ChangeEvent) -> Answer<()> {
        let (key, body) = (self.admin.make_key()?, encode(&change)?);
        let local = self.admin.change(&self.call.caller, event_id, key, change.into_change()?);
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
                self.call.credentials.clone(),
                (MESSAGE_IDS_HEADER.into(), "1".into()),
                ("idempotency-key".into(), id_text(key.0)),
            ],
            body,
        };
        let unreachable =
            |failure: ForwardError| Problem::new(Reason::NodeUnreachable, format!("node {node} {failure}"));
        let response = self.admin.node.parts.forward.send(&address, request).await.map_err(unreachable)?;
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
