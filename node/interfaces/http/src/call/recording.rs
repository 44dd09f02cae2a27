//! Records each write and each sensitive read in the audit log, without help from the handler.
//!
//! An authorized request gets an `Author`, which identifies the caller. Any command that the request proposes carries
//! the author into its log entry (`onsale_cluster::author`). A request that succeeds without proposing anything gets
//! its own entry before the response is sent. So that a crash cannot lose that entry, the node stores it before the
//! work begins. Requests that are rejected before they reach the log leave no record, because anyone could otherwise
//! fill it.

use std::sync::Arc;
use std::time::Duration;

use actix_web::body::{EitherBody, MessageBody};
use actix_web::dev::ServiceResponse;
use actix_web::http::Method;
use actix_web::web::Data;
use actix_web::{HttpMessage as _, HttpRequest};
use onsale_admin::LocalNode;
use onsale_admin::pending_records::PendingRecord;
use onsale_api::operation::Recording;
use onsale_api::problem::{Problem, Reason};
use onsale_api::requests;
use onsale_auth::role::Right::{CheckTickets, ManageOrders, Refund, SellAtCounter};
use onsale_auth::role::{Right, Role};
use onsale_cluster::author::{self, Author};
use onsale_cluster::node::MapFailure;
use onsale_log::v1::Byline;
use sha2::{Digest as _, Sha256};
use tokio::runtime::Handle;
use tokio::task::JoinHandle;
use tokio::time::timeout;

use super::HttpCall;
use crate::state::AppState;

/// Permissions whose frequent requests do all their work through the log, and need no record in advance.
const ONLY_COMMANDS: [Right; 4] = [SellAtCounter, ManageOrders, Refund, CheckTickets];

/// The maximum length of a name or ID in a record, in characters.
const TEXT_MAX: usize = 256;

/// How long a response waits for a mandatory record, and for a best-effort one.
const RECORD_TIMEOUT: Duration = Duration::from_secs(10);
const BEST_EFFORT_TIMEOUT: Duration = Duration::from_secs(1);

/// Attaches an `Author` to an authorized request. Scans are stored in the sale, so a scanner gets one only for
/// corrections.
pub(super) fn attach_author(call: &HttpCall) -> Result<(), Problem> {
    let (caller, policy) = (call.caller()?, call.policy()?);
    if caller.role == Role::Scanner && policy.recording != Some(Recording::Always) {
        return Ok(());
    }
    let request = &call.request;
    let path = request.match_pattern().unwrap_or_default();
    let route = format!("{} {path}", request.method());
    let body_sha256 = policy.hashes_body.then(|| Sha256::digest(&call.body).to_vec());
    // A `Byline` is the audit record's account of who made which request.
    let author = Author::new(&Byline {
        actor: caller.key_id.chars().take(TEXT_MAX).collect(),
        role: caller.role.to_string(),
        route,
        right: policy.right.name().into(),
        object: fill_path(&path, |name| safe_id(call, name)),
        event_id: call.param("event_id").parse().unwrap_or(0),
        call: call.key.0.to_be_bytes().to_vec().into(),
        body_sha256: body_sha256.unwrap_or_default().into(),
        ..Byline::default()
    });
    let recording = policy.recording_of(request.method().as_str());
    if recording != Recording::Quiet && caller.organiser.is_some() {
        call.app.recorded_calls.check(caller.key_id.clone(), 1).map_err(|limit| {
            let detail = "this key has made too many calls that the audit log records. Slow down, and try again";
            Problem::new(Reason::Busy, detail).retry_after_ms(limit.retry_after.as_millis() as u32)
        })?;
    }
    request.extensions_mut().insert((author, recording));
    Ok(())
}

/// Stores the record of a write before its work begins. A read needs none, because its response waits for its entry.
pub(super) async fn store_in_advance(call: &HttpCall) -> Result<(), Problem> {
    let Some((author, recording)) = audit_context(&call.request) else {
        return Ok(());
    };
    let is_needed = match recording {
        Recording::Quiet => false,
        Recording::IfPossible => true,
        Recording::Always => call.is_write() && !ONLY_COMMANDS.contains(&call.policy()?.right),
    };
    if is_needed && let Some(pending) = call.app.admin.node.begin_audited_call(&author).await {
        call.request.extensions_mut().insert(pending);
    }
    Ok(())
}

/// Returns a path parameter if it is an ID. Any other text may be a secret or identify a buyer.
fn safe_id<'a>(call: &'a HttpCall, name: &str) -> Option<&'a str> {
    let (text, admin) = (call.param(name), &call.app.admin);
    let is_id = match name {
        "event_id" | "group_id" | "node_id" | "index" | "card_number" | "tag_id" | "place" | "actor_id"
        | "partner_id" => text.parse::<u64>().is_ok(),
        "hold_id" | "order_id" | "debt_id" | "upload_id" | "hall_id" | "till_id" | "booking_id" | "customer_id" => {
            requests::id("id", text).is_ok()
        }
        // A secret looks like any other name, so only existing names count.
        "key_id" => admin.node.has_key(text),
        "destination" => admin.platform.has_destination(text),
        _ => false,
    };
    is_id.then_some(text)
}

/// Substitutes IDs into a route pattern. A parameter without an ID keeps its placeholder.
fn fill_path<'a>(path: &str, id: impl Fn(&str) -> Option<&'a str>) -> String {
    let parts = path.split('/').map(|part| {
        let name = part.strip_prefix('{').and_then(|it| it.strip_suffix('}'));
        match name.and_then(&id) {
            Some(id) => id.chars().take(TEXT_MAX).collect(),
            None => part.to_owned(),
        }
    });
    parts.collect::<Vec<String>>().join("/")
}

fn audit_context(request: &HttpRequest) -> Option<(Arc<Author>, Recording)> {
    request.extensions().get().cloned()
}

pub(super) fn author(request: &HttpRequest) -> Option<Arc<Author>> {
    audit_context(request).map(|(author, _)| author)
}

/// Records a successful request whose handler did not use `HttpCall::run`, before its response is sent.
pub(crate) async fn ensure_recorded<B: MessageBody>(response: ServiceResponse<B>) -> ServiceResponse<EitherBody<B>> {
    let recorder = Recorder::for_request(response.request());
    // The stored record goes before the response does, unless the recorder needs it.
    drop(response.request().extensions_mut().remove::<Arc<PendingRecord>>());
    if let Some(recorder) = recorder.filter(|_| response.status().is_success())
        && let Err(problem) = recorder.record_success().await
    {
        return response.error_response(problem).map_into_right_body();
    }
    response.map_into_left_body()
}

/// Writes a request's own audit entry. It moves into the request's task, which continues if the caller disconnects.
pub(super) struct Recorder {
    node: Arc<LocalNode>,
    runtime: Handle,
    author: Arc<Author>,
    pending: Option<Arc<PendingRecord>>,
    recording: Recording,
    method: Method,
    path: String,
}

impl Recorder {
    /// Returns `None` for a call that needs no entry of its own.
    pub(super) fn for_request(request: &HttpRequest) -> Option<Recorder> {
        let (author, recording) = audit_context(request)?;
        let app = request.app_data::<Data<AppState>>()?;
        (recording != Recording::Quiet && !author.is_recorded()).then(|| Recorder {
            node: Arc::clone(&app.admin.node),
            runtime: app.runtime.clone(),
            author,
            pending: request.extensions().get().cloned(),
            recording,
            method: request.method().clone(),
            path: request.match_pattern().unwrap_or_default(),
        })
    }

    /// Records a call that succeeded, unless a proposal has done so. An error withholds the call's answer.
    pub(super) async fn record_success(self) -> Result<(), Problem> {
        let Some(task) = self.spawn_write(Arc::clone(&self.author)) else {
            return Ok(());
        };
        if self.recording == Recording::IfPossible {
            let _logged = timeout(BEST_EFFORT_TIMEOUT, task).await;
            Ok(())
        } else if matches!(timeout(RECORD_TIMEOUT, task).await, Ok(Ok(true))) {
            Ok(())
        } else if self.method == Method::GET {
            let detail = "this request must be audited, but the root group cannot write the audit \
                 record: try again later";
            Err(Problem::new(Reason::NoLeader, detail))
        } else {
            Err(Problem::unknown_outcome())
        }
    }

    /// Records a call that may have taken effect, unless a proposal has done so. The answer does not wait.
    pub(super) fn record_unknown_outcome(self) {
        self.spawn_write(self.author.with_unknown_outcome());
    }

    /// Spawns a task that writes the entry and returns whether it succeeded. Dropping the handle does not cancel it.
    fn spawn_write(&self, author: Arc<Author>) -> Option<JoinHandle<bool>> {
        if self.author.is_recorded() {
            return None;
        }
        self.author.set_recorded();
        let node = Arc::clone(&self.node);
        let call = format!("{} {}", self.method, self.path);
        let pending = self.pending.clone().inspect(|it| it.set_entry_missing(true));
        Some(self.runtime.spawn(author::scope(Some(author), async move {
            let recorded = node.record_call().await;
            if let Some(pending) = pending {
                pending.set_entry_missing(recorded.is_err());
            }
            let warn =
                |error: &MapFailure| tracing::warn!(call, why = %error, "cannot write the audit record of a request yet");
            recorded.inspect_err(warn).is_ok()
        })))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn record_omits_path_parameters_that_may_identify_a_buyer() {
        let path = fill_path("/v1/events/{event_id}/people/{mail}", |name| (name == "event_id").then_some("7"));
        assert_eq!(path, "/v1/events/7/people/{mail}");
    }
}
