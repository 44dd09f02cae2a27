//! Handlers for the report of a recovery, and the middleware that keeps sales and doors closed until it has finished.

use actix_web::body::{BoxBody, MessageBody};
use actix_web::dev::{ServiceRequest, ServiceResponse};
use actix_web::http::Method;
use actix_web::middleware::Next;
use actix_web::web::Data;
use actix_web::{Error, ResponseError as _};
use onsale_api::problem::{Problem, Reason};
use onsale_api::recovery::{ContinueRecovery, LastRecovery};
use onsale_auth::role::Right::{ManageNodes, ReadNodes};

use crate::call::{Call, Response};
use crate::policy::needs;
use crate::route_table::RouteTable;
use crate::state::AppState;

/// The subjects below `/v1` that can be changed meanwhile: signing in, and repairing the cluster.
const SERVED: [&str; 16] = [
    "backup",
    "cluster",
    "confirmation",
    "groups",
    "invitations",
    "keys",
    "log-in",
    "master-key",
    "nodes",
    "recovery",
    "session",
    "sso",
    "sso-session",
    "standby",
    "transactions",
    "upgrade",
];

#[rustfmt::skip] // A table.
pub fn routes(routes: &mut RouteTable) {
    routes.get("/v1/recovery", needs(ReadNodes), show)
        .response::<LastRecovery>()
        .summary("Returns the progress and the report of the last restore, recovery or forced takeover.");
    routes.post("/v1/recovery/continue", needs(ManageNodes), resume)
        .body::<ContinueRecovery>().response::<LastRecovery>()
        .summary("Ends a step of the recovery that waits for an operator. Without one, it changes nothing.");
    routes.post("/v1/recovery/acknowledge", needs(ManageNodes), acknowledge)
        .summary("Records that the decisions in the report have been dealt with. Safe to retry.");
}

async fn show(call: Call) -> Response {
    call.reply(move |admin| async move { Ok(admin.last_recovery()) }).await
}

async fn resume(call: Call) -> Response {
    let request = call.json::<ContinueRecovery>()?;
    call.reply(move |admin| async move { admin.continue_recovery(request).await }).await
}

async fn acknowledge(call: Call) -> Response {
    call.reply_empty(move |admin| async move { admin.acknowledge_recovery().await }).await
}

pub(crate) async fn refuse_requests(
    request: ServiceRequest,
    next: Next<impl MessageBody + 'static>,
) -> Result<ServiceResponse<BoxBody>, Error> {
    let app = request.app_data::<Data<AppState>>();
    // The router matches the decoded path.
    if let Some(notice) = app.and_then(|app| app.admin.recovery_notice())
        && !is_served(request.method(), request.match_info().as_str())
    {
        let response = Problem::new(Reason::NotReady, notice).error_response();
        return Ok(request.into_response(response));
    }
    Ok(next.call(request).await?.map_into_boxed_body())
}

/// Staff can read everything but a door's lists, with which an offline scanner would admit refunded tickets.
fn is_served(method: &Method, path: &str) -> bool {
    match Vec::from_iter(path.split('/').skip(1))[..] {
        ["v1", "events", _, "gate", ..] => false,
        ["v1", "events", _, "reapply" | "reinstatements" | "pause" | "resume"] => true,
        ["v1", subject, ..] if SERVED.contains(&subject) => true,
        _ => [Method::GET, Method::HEAD].contains(method),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_reads_and_repairs_are_served() {
        for path in ["/v1/events/7/counter/holds", "/v1/events/7/gate/redeem", "/v1/events/7/orders/1/cancel"] {
            assert!(!is_served(&Method::POST, path), "{path}");
        }
        assert!(!is_served(&Method::GET, "/v1/events/7/gate/bundle"));
        assert!(is_served(&Method::GET, "/v1/events/7") && is_served(&Method::POST, "/v1/events/7/reapply"));
    }
}
