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
use actix_web::rt::time::timeout;
use actix_web::web::Data;
use actix_web::{HttpMessage as _, HttpRequest};
use cluster::author::{self, Author};
use proto::log::v1::Byline;
use sha2::{Digest as _, Sha256};

use super::door::{Call, Door};
use super::problem::{Problem, Reason};
use super::rows::Policy;
use crate::access::role::Right::{self, *};
use crate::access::role::Role;

/// Routes other than GET that only look, or whose every change is in a log entry.
const QUIET: [&str; 8] = [
    "/v1/audit/checkpoints",
    "/v1/audit/groups/{group_id}/seals",
    "/v1/events/{event_id}/gate/redeem",
    "/v1/events/{event_id}/gate/scans",
    "/v1/events/{event_id}/prices/check",
    "/v1/events/{event_id}/tickets/check",
    "/v1/prices/check",
    "/v1/prices/explain",
];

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
const HASHED: [&str; 11] = [
    "PATCH /v1/events/{event_id}",
    "POST /v1/events",
    "POST /v1/events/{event_id}/books/close",
    "POST /v1/events/{event_id}/postpone",
    "POST /v1/events/{event_id}/queue",
    "PUT /v1/events/{event_id}/listing",
    "PUT /v1/events/{event_id}/policy",
    "PUT /v1/events/{event_id}/prices",
    "PUT /v1/events/{event_id}/queue",
    "PUT /v1/events/{event_id}/queue/times",
    "PUT /v1/events/{event_id}/rules",
];

/// Parts of a path that a record keeps. Any other may name a buyer, and stays as the table of routes has it.
const KEPT_IDS: [&str; 8] = [
    "destination",
    "event_id",
    "group_id",
    "hold_id",
    "key_id",
    "node_id",
    "order_id",
    "place",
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
            ManageNodes | DumpSales => Recording::IfPossible,
            _ => Recording::Always,
        }
    }
}

/// Makes the byline of a call that was let in. A scanner is no person, and the sale keeps its scans anyway.
pub(super) fn open(call: &Call) -> Result<(), Problem> {
    let (by, policy) = (call.operator()?, call.policy()?);
    if by.role == Role::Scanner {
        return Ok(());
    }
    let request = &call.request;
    let path = request.match_pattern().unwrap_or_default();
    let route = format!("{} {path}", request.method());
    let is_hashed = HASHED.contains(&&*route);
    let body_sha256 = is_hashed.then(|| Sha256::digest(&call.body).to_vec());
    let author = Author::new(&Byline {
        actor: by.key_id.chars().take(TEXT_MAX).collect(),
        role: by.role.name().into(),
        route,
        right: policy.right.name().into(),
        object: object(&path, |name| call.text(name)),
        event_id: call.number("event_id").unwrap_or(0),
        call: call.key.0.to_be_bytes().to_vec().into(),
        body_sha256: body_sha256.unwrap_or_default().into(),
    });
    let recording = Recording::of(request.method().as_str(), &path, policy);
    request.extensions_mut().insert((author, recording));
    Ok(())
}

fn object<'a>(path: &str, value: impl Fn(&str) -> &'a str) -> String {
    let parts = path.split('/').map(|part| {
        let name = part.strip_prefix('{').and_then(|it| it.strip_suffix('}'));
        match name.filter(|name| KEPT_IDS.contains(name)) {
            Some(name) => value(name).chars().take(TEXT_MAX).collect(),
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

/// Records a successful call that no log entry has recorded, before its answer leaves.
pub(super) async fn close<B: MessageBody>(
    response: ServiceResponse<B>,
) -> ServiceResponse<EitherBody<B>> {
    if response.status().is_success()
        && let Err(problem) = record(response.request()).await
    {
        return response.error_response(problem).map_into_right_body();
    }
    response.map_into_left_body()
}

async fn record(request: &HttpRequest) -> Result<(), Problem> {
    let (Some((author, recording)), Some(door)) =
        (opened(request), request.app_data::<Data<Door>>())
    else {
        return Ok(());
    };
    let limit = match recording {
        _ if author.is_recorded() => return Ok(()),
        Recording::Quiet => return Ok(()),
        Recording::IfPossible => REPAIR_LIMIT,
        Recording::Always => RECORD_LIMIT,
    };
    let admin = Arc::clone(&door.admin);
    let call = format!(
        "{} {}",
        request.method(),
        request.match_pattern().unwrap_or_default()
    );
    // The task goes on when the answer no longer waits for it.
    let task = door.runtime.spawn(author::within(Some(author), async move {
        let recorded = admin.record_call().await;
        recorded.inspect_err(|why| tracing::warn!(call, %why, "a call may lack its audit record"))
    }));
    if matches!(timeout(limit, task).await, Ok(Ok(Ok(())))) || recording == Recording::IfPossible {
        Ok(())
    } else if request.method() == Method::GET {
        let why = "this is handed out only with an audit record, and the root group takes none at the moment";
        Err(Problem::new(Reason::NoLeader, why))
    } else {
        Err(Problem::unknown_outcome())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::http::policies;
    use crate::http::rows::needs;

    #[test]
    fn the_lists_name_only_routes_that_exist() {
        let routes = policies();
        for quiet in QUIET {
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
    fn a_record_keeps_no_part_of_a_path_that_may_name_a_buyer() {
        let path = object("/v1/events/{event_id}/people/{mail}", |name| match name {
            "event_id" => "7",
            _ => "ada@example.org",
        });
        assert_eq!(path, "/v1/events/7/people/{mail}");
    }
}
