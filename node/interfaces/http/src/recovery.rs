//! Refuses sales and check-ins until the cluster has recovered from a restore or a takeover.

use actix_web::dev::ServiceRequest;
use actix_web::http::Method;
use onsale_api::problem::{Problem, Reason};
use onsale_platform::Subjects;

/// The paths below `/v1` that accept writes meanwhile: signing in, and repairing the cluster.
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

pub(crate) fn refusal(admin: &Subjects, request: &ServiceRequest) -> Option<Problem> {
    let notice = admin.platform.recovery_notice()?;
    // The router matches the decoded path.
    (!is_served(request.method(), request.match_info().as_str())).then(|| Problem::new(Reason::NotReady, notice))
}

/// Staff can read everything but a door's lists, with which an offline scanner would admit refunded tickets.
fn is_served(method: &Method, path: &str) -> bool {
    match Vec::from_iter(path.split('/').skip(1))[..] {
        ["v1", "events", _, "gate", ..] => false,
        ["v1", "events", _, "reapply" | "reinstatements" | "pause" | "resume"] => true,
        ["v1", prefix, ..] if SERVED.contains(&prefix) => true,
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
