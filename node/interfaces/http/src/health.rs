//! Probes: liveness, readiness and metrics. By default, they need no key.

use actix_web::web::Data;
use actix_web::{HttpRequest, HttpResponse};
use onsale_api::operation::Health;
use onsale_api::problem::{Problem, Reason};
use onsale_api::responses::ClockState;
use onsale_auth::role::Right;
use prometheus::{Encoder as _, TextEncoder};
use serde_json::{Value, json};

use crate::call::Call;
use crate::policy::needs;
use crate::state::AppState;

pub async fn alive() -> HttpResponse {
    HttpResponse::Ok().json(json!({ "alive": true }))
}

pub async fn ready(app: Data<AppState>) -> Result<HttpResponse, Problem> {
    let mut answer = readiness(app.admin.health())?;
    if let state @ (ClockState::Provisional | ClockState::Disagrees) = app.admin.clock_state() {
        answer["clock"] = json!(state);
    }
    Ok(HttpResponse::Ok().json(answer))
}

fn readiness(health: Health) -> Result<Value, Problem> {
    let Health {
        node_id,
        is_ready,
        stranger,
        stopped_groups,
        disputed_groups,
    } = health;
    if is_ready {
        let mut answer = json!({ "ready": true, "node_id": node_id });
        if !disputed_groups.is_empty() {
            answer["disputed_groups"] = disputed_groups.into();
        }
        return Ok(answer);
    }
    let stopped: Vec<String> = stopped_groups.iter().map(u32::to_string).collect();
    let why = match (stranger, stopped.is_empty()) {
        (Some(why), _) => why,
        (None, true) => "the node is starting, catching up or shutting down".to_owned(),
        (None, false) => format!(
            "replicas on this node were stopped because they diverged from the others: \
             groups {}",
            stopped.join(", ")
        ),
    };
    Err(Problem::new(Reason::NotReady, why))
}

pub async fn metrics(request: HttpRequest, app: Data<AppState>) -> Result<HttpResponse, Problem> {
    if app.admin.metrics_need_key() {
        Call::require(&request, needs(Right::ReadNodes))?;
    }
    let mut text = Vec::new();
    TextEncoder::new()
        .encode(&app.registry.gather(), &mut text)
        .map_err(|error| Problem::new(Reason::Internal, error.to_string()))?;
    Ok(HttpResponse::Ok()
        .content_type("text/plain; version=0.0.4")
        .body(text))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_node_with_a_stopped_replica_is_not_ready_and_names_the_group() {
        let health = Health {
            stopped_groups: vec![3, 5],
            ..Health::default()
        };
        let problem = readiness(health).expect_err("is not ready");
        assert_eq!((problem.status, &*problem.reason), (503, "NOT_READY"));
        assert!(problem.detail.contains("groups 3, 5"), "{}", problem.detail);
    }

    #[test]
    fn a_node_with_a_disputed_replica_goes_on_and_says_so() {
        let mut health = Health {
            is_ready: true,
            disputed_groups: vec![3],
            ..Health::default()
        };
        let answer = readiness(health.clone()).expect("is ready");
        assert_eq!(answer["disputed_groups"], json!([3]));
        health.disputed_groups.clear();
        let answer = readiness(health).expect("is ready");
        assert!(answer.get("disputed_groups").is_none());
    }
}
