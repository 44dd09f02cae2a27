//! Probes: liveness and readiness, which need no key, and the metrics.

use actix_web::web::Data;
use actix_web::{HttpRequest, HttpResponse};
use onsale_api::call::Health;
use onsale_api::operation::needs;
use onsale_api::problem::{Problem, Reason};
use onsale_api::responses::ClockState;
use onsale_auth::role::Right;
use prometheus::{Encoder as _, TextEncoder};
use serde_json::{Value, json};

use crate::call::{HttpCall, Response, credential};
use crate::state::AppState;

pub(crate) async fn alive() -> HttpResponse {
    HttpResponse::Ok().json(json!({ "alive": true }))
}

pub async fn ready(request: HttpRequest, app: Data<AppState>) -> Response {
    let mut health = app.admin.node.health();
    // A script that has restarted a drained node waits for it with this, before it promotes the node.
    health.is_drained &= !request.query_string().split('&').any(|it| it == "allow_drained=true");
    // A node that is excluded from the cluster reports that instead, because its migration cannot end.
    if let (None, Some(notice)) = (&health.exclusion, app.admin.platform.migration_notice()) {
        return Err(Problem::new(Reason::NotReady, notice));
    }
    if let Some(notice) = app.admin.platform.recovery_notice()
        && health.exclusion.is_none()
        && app.admin.node.is_recovering_by_itself()
    {
        return Err(Problem::new(Reason::NotReady, notice));
    }
    let mut body = readiness(health)?;
    if let state @ (ClockState::Provisional | ClockState::Disagrees) = app.admin.node.clock_state() {
        body["clock"] = json!(state);
    }
    Ok(HttpResponse::Ok().json(body))
}

fn readiness(health: Health) -> Result<Value, Problem> {
    let Health { node_id, is_ready, is_drained, exclusion, stopped_groups, disputed_groups } = health;
    if is_ready && is_drained {
        let detail =
            format!("the node is drained. To put it back into service, run `onsale ctl nodes promote {node_id}`");
        return Err(Problem::new(Reason::NotReady, detail));
    }
    if is_ready {
        let mut body = json!({ "ready": true, "node_id": node_id });
        // A disputed group's replicas disagree, but this node's has not been stopped, so the node stays ready.
        if !disputed_groups.is_empty() {
            body["disputed_groups"] = disputed_groups.into();
        }
        return Ok(body);
    }
    let stopped: Vec<String> = stopped_groups.iter().map(u32::to_string).collect();
    let detail = match (exclusion, stopped.is_empty()) {
        (Some(detail), _) => detail,
        (None, true) => "the node is starting, catching up or shutting down".to_owned(),
        (None, false) => format!(
            "replicas on this node were stopped because they diverged from the others: groups {}",
            stopped.join(", ")
        ),
    };
    Err(Problem::new(Reason::NotReady, detail))
}

pub async fn metrics(request: HttpRequest, app: Data<AppState>) -> Response {
    let has_metrics_key = credential(&request, &app.admin).is_ok_and(|key| app.admin.team.is_metrics_key(key.trim()));
    if app.admin.team.metrics_need_key(crate::proxy::is_local(&request)) && !has_metrics_key {
        HttpCall::require(&request, needs(Right::ReadNodes))?;
    }
    let mut text = Vec::new();
    TextEncoder::new()
        .encode(&app.registry.gather(), &mut text)
        .map_err(|error| Problem::new(Reason::Internal, error.to_string()))?;
    Ok(HttpResponse::Ok().content_type("text/plain; version=0.0.4").body(text))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn stopped_replica_fails_readiness_and_is_reported() {
        let health = Health { stopped_groups: vec![3, 5], ..Health::default() };
        let problem = readiness(health).expect_err("is not ready");
        assert_eq!((problem.status, &*problem.reason), (503, "NOT_READY"));
        assert!(problem.detail.contains("groups 3, 5"), "{}", problem.detail);
    }

    #[test]
    fn disputed_replica_is_reported_without_failing_readiness() {
        let mut health = Health { is_ready: true, disputed_groups: vec![3], ..Health::default() };
        let body = readiness(health.clone()).expect("is ready");
        assert_eq!(body["disputed_groups"], json!([3]));
        health.disputed_groups.clear();
        let body = readiness(health).expect("is ready");
        assert!(body.get("disputed_groups").is_none());
    }
}
