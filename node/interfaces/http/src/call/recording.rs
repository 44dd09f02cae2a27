//! Brings each call that changes something into an audit trail, without its handler knowing.
//!
//! The door makes a byline, and whatever the call proposes carries it into the same log entry (`cluster::author`). A call
//! that succeeded without proposing anything gets an entry of its own before it is answered. Calls that are refused before
//! the log leave no record: else anybody could fill it.

use std::sync::Arc;
use std::time::Duration;

use actix_web::body::{EitherBody, MessageBody};
use actix_web::dev::ServiceResponse;
use actix_web::http::Method;
use actix_web::web::Data;
use actix_web::{HttpMessage as _, HttpRequest};
use cluster::author::{self, Author};
use cluster::node::MapFailure;
use onsale_admin::Admin;
use onsale_api::problem::{Problem, Reason};
use onsale_api::requests;
use onsale_auth::role::Right::*;
use onsale_auth::role::{Right, Role};
use proto::log::v1::Byline;
use sha2::{Digest as _, Sha256};
use tokio::runtime::Handle;
use tokio::task::JoinHandle;
use tokio::time::timeout;

use super::Call;
use crate::policy::Policy;
use crate::state::AppState;

const LOG_TARGET: &str = "onsale::http::recording";

/// Routes other than GET that only look, or whose every change is in a log entry.
const QUIET: [&str; 18] = [
    "/v1/audit/checkpoints",
    "/v1/audit/groups/{group_id}/seals",
    "/v1/events/{event_id}/gate/redeem",
    "/v1/events/{event_id}/gate/scans",
    "/v1/events/{event_id}/gate/search",
    "/v1/events/{event_id}/imports/check",
    "/v1/events/{event_id}/orders/{order_id}/counter-refund/quote",
    "/v1/events/{event_id}/orders/{order_id}/exchange/quote",
    "/v1/events/{event_id}/price-proposals",
    "/v1/events/{event_id}/prices/check",
    "/v1/events/{event_id}/prices/explain",
    "/v1/events/{event_id}/terms/check",
    "/v1/events/{event_id}/terms/preview",
    "/v1/events/{event_id}/tickets/check",
    "/v1/plans/convert",
    "/v1/plans/seat-list",
    "/v1/prices/check",
    "/v1/prices/explain",
];

/// Routes of the first release that work without the root group, besides those that repair the cluster.
const WITHOUT_ROOT: [&str; 1] = ["/v1/events/{event_id}/price-decisions"];

/// Rights under which a GET leaves no record. Under any other it does, so a new right begins on the safe side.
const QUIET_READS: [Right; 10] = [
    ReadEvents,
    SellAtCounter,
    ReadOrders,
    ReadMoney,
    CheckTickets,
    ReadAudit,
    ExportAudit,
    ReadPartners,
    ReadKeys,
    ReadNodes,
];

/// Routes whose bodies are hashed. Any other may hold a password or a buyer's name, which a hash would let people guess.
const HASHED: [&str; 14] = [
    "PATCH /v1/events/{event_id}",
    "PATCH /v1/events/{event_id}/series",
    "PATCH /v1/events/{event_id}/terms",
    "POST /v1/events",
    "POST /v1/events/{event_id}/books/close",
    "POST /v1/events/{event_id}/postpone",
    "POST /v1/events/{event_id}/queue",
    "POST /v1/events/{event_id}/series",
    "PUT /v1/events/{event_id}/listing",
    "PUT /v1/events/{event_id}/policy",
    "PUT /v1/events/{event_id}/prices",
    "PUT /v1/events/{event_id}/queue",
    "PUT /v1/events/{event_id}/queue/times",
    "PUT /v1/events/{event_id}/rules",
];

/// Characters of a name or an id in a record.
const TEXT_MAX: usize = 256;

/// How long an answer waits for its record: where it must, and where it may go without.
const RECORD_LIMIT: Duration = Duration::from_secs(10);
const REPAIR_LIMIT: Duration = Duration::from_secs(1);

/// What becomes of a successful call that has proposed nothing.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Recording {
    /// It has changed nothing, and leaves no record.
    Quiet,
    /// It gets a record if the root group can take one. Repairs must work while that has no majority.
    IfPossible,
    /// Its answer is withheld unless it has a record.
    Always,
}

impl Recording {
    pub fn of(method: &str, path: &str, policy: Policy) -> Recording {
        let is_quiet = match method {
            "GET" => QUIET_READS.contains(&policy.right),
            _ => QUIET.contains(&path),
        };
        match policy.right {
            _ if policy.is_recorded => Recording::Always,
            _ if is_quiet => Recording::Quiet,
            _ if WITHOUT_ROOT.contains(&path) => Recording::IfPossible,
            ManageNodes | DumpSales => Recording::IfPossible,
            _ => Recording::Always,
        }
    }
}

/// Makes the byline of a call that was let in. The sale keeps a scanner's scans, so only its corrections get one.
pub(super) fn open(call: &Call) -> Result<(), Problem> {
    let (by, policy) = (call.operator()?, call.policy()?);
    if by.role == Role::Scanner && !policy.is_recorded {
        return Ok(());
    }
    let request = &call.request;
    let path = request.match_pattern().unwrap_or_default();
    let route = format!("{} {path}", request.method());
    let is_hashed = HASHED.contains(&&*route);
    let body_sha256 = is_hashed.then(|| Sha256::digest(&call.body).to_vec());
    let author = Author::new(&Byline {
        actor: by.key_id.chars().take(TEXT_MAX).collect(),
        role: by.role.to_string(),
        route,
        right: policy.right.name().into(),
        object: object(&path, |name| id_in(call, name)),
        event_id: call.number("event_id").unwrap_or(0),
        call: call.key.0.to_be_bytes().to_vec().into(),
        body_sha256: body_sha256.unwrap_or_default().into(),
        is_outcome_unknown: false,
        organiser: String::new(),
    });
    let recording = Recording::of(request.method().as_str(), &path, policy);
    request.extensions_mut().insert((author, recording));
    Ok(())
}

/// Returns a part of the call's path if it is an id. Any other text may be a secret or name a buyer.
fn id_in<'a>(call: &'a Call, name: &str) -> Option<&'a str> {
    let (text, admin) = (call.text(name), &call.app.admin);
    let is_id = match name {
        "event_id" | "group_id" | "node_id" | "index" | "place" => text.parse::<u64>().is_ok(),
        "hold_id" | "order_id" | "debt_id" | "upload_id" | "hall_id" | "till_id" => {
            requests::id("id", text).is_ok()
        }
        // A secret has the shape of a name.
        "key_id" => admin.has_key(text),
        "destination" => admin.has_destination(text),
        _ => false,
    };
    is_id.then_some(text)
}

/// Fills a route's path with ids. Parts without one stay as the table of routes has them.
fn object<'a>(path: &str, id: impl Fn(&str) -> Option<&'a str>) -> String {
    let parts = path.split('/').map(|part| {
        let name = part.strip_prefix('{').and_then(|it| it.strip_suffix('}'));
        match name.and_then(&id) {
            Some(id) => id.chars().take(TEXT_MAX).collect(),
            None => part.to_owned(),
        }
    });
    parts.collect::<Vec<String>>().join("/")
}

fn opened(request: &HttpRequest) -> Option<(Arc<Author>, Recording)> {
    request.extensions().get().cloned()
}

pub(super) fn author(request: &HttpRequest) -> Option<Arc<Author>> {
    opened(request).map(|(author, _)| author)
}

/// Records a successful call whose handler did no work through `Call::run`, before its answer leaves.
pub(crate) async fn close<B: MessageBody>(
    response: ServiceResponse<B>,
) -> ServiceResponse<EitherBody<B>> {
    if response.status().is_success()
        && let Some(recorder) = Recorder::of(response.request())
        && let Err(problem) = recorder.done().await
    {
        return response.error_response(problem).map_into_right_body();
    }
    response.map_into_left_body()
}

/// Writes a call's own entry. It travels with the call's work, which goes on when the caller hangs up.
pub(super) struct Recorder {
    admin: Arc<Admin>,
    runtime: Handle,
    author: Arc<Author>,
    recording: Recording,
    method: Method,
    path: String,
}

impl Recorder {
    /// Returns `None` for a call that needs no entry of its own.
    pub(super) fn of(request: &HttpRequest) -> Option<Recorder> {
        let (author, recording) = opened(request)?;
        let app = request.app_data::<Data<AppState>>()?;
        (recording != Recording::Quiet && !author.is_recorded()).then(|| Recorder {
            admin: Arc::clone(&app.admin),
            runtime: app.runtime.clone(),
            author,
            recording,
            method: request.method().clone(),
            path: request.match_pattern().unwrap_or_default(),
        })
    }

    /// Records a call that succeeded, unless a proposal has done so. An error withholds the call's answer.
    pub(super) async fn done(self) -> Result<(), Problem> {
        let Some(task) = self.begin(Arc::clone(&self.author)) else {
            return Ok(());
        };
        if self.recording == Recording::IfPossible {
            let _logged = timeout(REPAIR_LIMIT, task).await;
            Ok(())
        } else if matches!(timeout(RECORD_LIMIT, task).await, Ok(Ok(true))) {
            Ok(())
        } else if self.method == Method::GET {
            let why = "this request must be audited, but the root group cannot write the audit \
                 record: try again later";
            Err(Problem::new(Reason::NoLeader, why))
        } else {
            Err(Problem::unknown_outcome())
        }
    }

    /// Records a call that may have taken effect, unless a proposal has done so. The answer does not wait.
    pub(super) fn unknown(self) {
        self.begin(self.author.with_unknown_outcome());
    }

    /// Starts a task that returns whether the entry was written. It goes on when nobody waits for it.
    fn begin(&self, author: Arc<Author>) -> Option<JoinHandle<bool>> {
        if self.author.is_recorded() {
            return None;
        }
        self.author.set_recorded();
        let (admin, call) = (
            Arc::clone(&self.admin),
            format!("{} {}", self.method, self.path),
        );
        Some(self.runtime.spawn(author::within(Some(author), async move {
            let recorded = admin.record_call().await;
            let warn =
                |why: &MapFailure| tracing::warn!(target: LOG_TARGET, call, %why, "the audit record of a request may be missing");
            recorded.inspect_err(warn).is_ok()
        })))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::policies;
    use crate::policy::needs;

    #[test]
    fn the_lists_name_only_routes_that_exist() {
        let routes = policies();
        for quiet in QUIET.into_iter().chain(WITHOUT_ROOT) {
            let mut posts = routes.iter().filter(|(method, ..)| method == "POST");
            assert!(posts.any(|(_, path, _)| *path == quiet), "{quiet}");
        }
        for hashed in HASHED {
            let mut names = routes
                .iter()
                .map(|(method, path, _)| format!("{method} {path}"));
            assert!(names.any(|name| name == hashed), "{hashed}");
        }
    }

    #[test]
    fn a_route_that_nobody_has_thought_of_is_recorded() {
        let of = |method, policy| Recording::of(method, "/v1/new", policy);
        assert_eq!(of("POST", needs(ReadOrders)), Recording::Always);
        assert_eq!(of("GET", needs(KeepBooks)), Recording::Always);
        assert_eq!(of("GET", needs(ReadOrders).recorded()), Recording::Always);
        assert_eq!(of("GET", needs(ReadOrders)), Recording::Quiet);
    }

    #[test]
    fn prices_are_proposed_and_decided_without_the_root_group() {
        let of = |end| {
            Recording::of(
                "POST",
                &format!("/v1/events/{{event_id}}/{end}"),
                needs(ManageEvents),
            )
        };
        assert_eq!(of("price-proposals"), Recording::Quiet);
        assert_eq!(of("price-decisions"), Recording::IfPossible);
    }

    #[test]
    fn a_record_keeps_no_part_of_a_path_that_may_name_a_buyer() {
        let path = object("/v1/events/{event_id}/people/{mail}", |name| {
            (name == "event_id").then_some("7")
        });
        assert_eq!(path, "/v1/events/7/people/{mail}");
    }
}
