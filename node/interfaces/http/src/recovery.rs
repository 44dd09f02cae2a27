//! The middleware that keeps sales and doors closed until a recovery has finished.

use actix_web::body::{BoxBody, MessageBody};
use actix_web::dev::{ServiceRequest, ServiceResponse};
use actix_web::http::Method;
use actix_web::middleware::Next;
use actix_web::web::Data;
use actix_web::{Error, ResponseError as _};
use onsale_api::problem::{Problem, Reason};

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

pub(crate) async fn refuse_requests(
    request: ServiceRequest,
    next: Next<impl MessageBody + 'static>,
) -> Result<ServiceResponse<BoxBody>, Error> {
    let app = request.app_data::<Data<AppState>>();
    // The router matches the decoded path.
    if let Some(notice) = app.and_then(|app| app.admin.platform.recovery_notice())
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
