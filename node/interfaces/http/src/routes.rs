//! Which path and method goes to which handler, and what is counted, logged and traced about each call.

use std::sync::{Arc, LazyLock};

use actix_web::body::MessageBody;
use actix_web::dev::{ServiceRequest, ServiceResponse};
use actix_web::http::header::{ALLOW, ContentType, HeaderName, HeaderValue};
use actix_web::http::{Method, StatusCode};
use actix_web::middleware::{Next, from_fn};
use actix_web::web::{self, ServiceConfig, get, head};
use actix_web::{
    Error, HttpMessage as _, HttpRequest, HttpResponse, Resource, ResponseError as _, Route,
};
use onsale_admin::logging::OPERATORS;
use onsale_api::operation::Operator;
use onsale_api::problem::{Problem, Reason};
use onsale_engine::trace::{CallSpan, STATE_HEADER, TRACE_HEADER, Value};
use tokio::time::Instant;

use crate::policy::{Policy, methods};
use crate::route_table::RouteTable;
use crate::state::AppState;
use crate::{
    after_sale, audit, box_office, catalogue, check_in, console, events, forecast, health, ledger,
    live, login, nodes, openapi, partners, payments, prices, reports, search, session, standby,
    tickets, upgrade, waiting_room,
};

pub(crate) fn rows() -> RouteTable {
    let mut rows = RouteTable::default();
    rows.part("Events", events::rows);
    rows.part("Events", crate::seats::rows);
    rows.part("Events", crate::series::rows);
    rows.part("Events", crate::imports::rows);
    rows.part("Events", crate::moves::rows);
    rows.part("Events", live::rows);
    rows.part("Halls", crate::halls::rows);
    rows.part("Catalogue", catalogue::rows);
    rows.part("Catalogue", crate::profile::rows);
    rows.part("Catalogue", crate::mail_server::rows);
    rows.part("Catalogue", crate::checklist::rows);
    rows.part("Catalogue", crate::uploads::rows);
    rows.part("Waiting rooms", waiting_room::rows);
    rows.part("Prices", prices::rows);
    rows.part("Prices", crate::terms::rows);
    rows.part("Prices", crate::promo_codes::rows);
    rows.part("Forecasts", forecast::rows);
    rows.part("Counter", box_office::rows);
    rows.part("Counter", crate::till::rows);
    rows.part("Counter", crate::refunds::rows);
    rows.part("Orders", search::rows);
    rows.part("Orders", crate::orders::rows);
    rows.part("Orders", crate::reinstate::rows);
    rows.part("After the purchase", after_sale::rows);
    rows.part("After the purchase", crate::undelivered::rows);
    rows.part("After the purchase", crate::leases::rows);
    rows.part("After the purchase", crate::emails::rows);
    rows.part("Personal data", crate::privacy::rows);
    rows.part("Gates", tickets::rows);
    rows.part("Gates", check_in::rows);
    rows.part("Gates", crate::attendance::rows);
    rows.part("Gates", crate::pairing::rows);
    rows.part("Gates", crate::door::rows);
    rows.part("Reports", reports::rows);
    rows.part("Reports", crate::accounting::rows);
    rows.part("Money", ledger::rows);
    rows.part("Money", payments::rows);
    rows.part("Money", crate::bank_transfers::rows);
    rows.part("Money", crate::payment_accounts::rows);
    rows.part("Audit", audit::rows);
    rows.part("Access", partners::rows);
    rows.part("Access", login::rows);
    rows.part("Access", session::rows);
    rows.part("Access", crate::team::rows);
    rows.part("Access", crate::sso::rows);
    rows.part("Cluster", nodes::rows);
    rows.part("Cluster", crate::clock::rows);
    rows.part("Cluster", crate::problems::rows);
    rows.part("Cluster", standby::rows);
    rows.part("Cluster", upgrade::rows);
    rows.part("Cluster", crate::master_key::rows);
    rows.part("Cluster", crate::shedding::rows);
    rows.part("Cluster", crate::feature_flags::rows);
    rows.part("Description", description_rows);
    rows
}

/// Each route that needs a key: method, path, and what it needs.
pub fn policies() -> Vec<(String, &'static str, Policy)> {
    rows().policies()
}

pub fn configure(config: &mut ServiceConfig) {
    let rows = rows();
    // Probes and pages: they need no key, and are no part of the API.
    let scope = web::scope("")
        .wrap(from_fn(observe))
        .service(looked_at(
            "/",
            get().to(console::page),
            head().to(console::page),
        ))
        .service(looked_at(
            "/healthz",
            get().to(health::alive),
            head().to(health::alive),
        ))
        .service(looked_at(
            "/readyz",
            get().to(health::ready),
            head().to(health::ready),
        ))
        .service(looked_at(
            "/metrics",
            get().to(health::metrics),
            head().to(health::metrics),
        ))
        .service(at("/console/{file:.+}").route(get().to(console::file)))
        .service(at("/sso/callback").route(get().to(crate::sso::callback)))
        .service(at("/gate").route(get().to(crate::door::page)))
        .service(at("/gate/{file:.+}").route(get().to(console::file)))
        .service(at("/gate.js").route(get().to(crate::door::service_worker)));
    config.service(
        scope
            .configure(|config| rows.configure(config, at))
            .default_service(web::to(unknown_path)),
    );
}

/// A resource for browsers and probes: many of those ask by HEAD.
fn looked_at(path: &str, get: Route, head: Route) -> Resource {
    at(path).route(get).route(head)
}

/// A resource that answers other methods with a problem.
fn at(path: &str) -> Resource {
    web::resource(path).default_service(web::to(wrong_method))
}

async fn unknown_path(request: HttpRequest) -> Result<HttpResponse, Problem> {
    Err(Problem::new(
        Reason::UnknownPath,
        format!("{} was not found", request.path()),
    ))
}

async fn wrong_method(request: HttpRequest) -> HttpResponse {
    let why = format!("this path does not support {}", request.method());
    let mut response = Problem::new(Reason::MethodNotAllowed, why).error_response();
    let methods = methods(&request).unwrap_or_else(|| "GET, HEAD".into());
    if let Ok(methods) = HeaderValue::from_str(&methods) {
        response.headers_mut().insert(ALLOW, methods);
    }
    response
}

/// Resolves aliases, counts each call, and logs each that may have changed something.
async fn observe(
    mut request: ServiceRequest,
    next: Next<impl MessageBody + 'static>,
) -> Result<ServiceResponse<impl MessageBody>, Error> {
    // Most refusals wait for nothing. Without this, a connection that sends thousands of requests at once keeps the worker
    // from other connections and from its clock, by which it then takes them for overdue.
    tokio::task::yield_now().await;
    let begun = Instant::now();
    crate::aliases::rewrite(&mut request);
    let traced = trace(&request);
    let collector = units::message::Collector::default();
    let handled = collector.clone().scope(async { next.call(request).await });
    let response = crate::call::recording::close(handled.await?).await;
    let mut response = crate::message_ids::attach(response.map_into_boxed_body(), &collector);
    if let Some(traced) = &traced {
        finish(traced, &mut response);
    }
    let request = response.request();
    let status = response.status().as_u16();
    let method = request.method().as_str();
    let route = request
        .match_pattern()
        .unwrap_or_else(|| "unknown".to_owned());
    if let Some(app) = request.app_data::<web::Data<AppState>>() {
        app.metrics.observe_call(
            method_label(method, status),
            &route,
            status,
            begun.elapsed(),
        );
    }
    if method != "GET"
        && route != check_in::REDEEM
        && let Some(operator) = request.extensions().get::<Operator>()
    {
        tracing::info!(
            target: OPERATORS,
            operator = operator.key_id,
            role = operator.role.name(),
            method,
            path = request.path(),
            status,
            trace_id = traced.map(|traced| format!("{:032x}", traced.trace_id())),
            "operator call"
        );
    }
    Ok(response)
}

/// The span of a call of the API, where it is traced: it is found in the request.
fn trace(request: &ServiceRequest) -> Option<Arc<CallSpan>> {
    if !request.path().starts_with("/v1/") {
        return None;
    }
    let app = request.app_data::<web::Data<AppState>>()?;
    let header = |name| request.headers().get(name)?.to_str().ok();
    let state = || header(STATE_HEADER);
    let traced = app.tracer.call("http", header(TRACE_HEADER), state)?;
    request.extensions_mut().insert(Arc::clone(&traced));
    Some(traced)
}

/// Ends it with the answer's head, which says where it is found; a caller without a key is nobody, and
/// not told of.
fn finish(traced: &CallSpan, response: &mut ServiceResponse<impl MessageBody>) {
    let is_known = response.request().extensions().get::<Operator>().is_some();
    if !is_known {
        return traced.forget();
    }
    let status = response.status();
    let request = response.request();
    let method = method_label(request.method().as_str(), status.as_u16());
    let route = request.match_pattern();
    traced.rename(format!(
        "{method} {}",
        route.as_deref().unwrap_or("unknown")
    ));
    traced.note(
        "http.response.status_code",
        Value::Number(status.as_u16().into()),
    );
    if let Ok(parent) = HeaderValue::try_from(traced.traceparent()) {
        let name = HeaderName::from_static(TRACE_HEADER);
        response.headers_mut().insert(name, parent);
    }
    traced.end(status.is_server_error());
}

/// A closed set, whatever callers send: what a route does not take is no series of its own.
pub(crate) fn method_label(method: &str, status: u16) -> &'static str {
    match method {
        _ if status == StatusCode::METHOD_NOT_ALLOWED.as_u16() => "other",
        "GET" => "GET",
        "POST" => "POST",
        "PUT" => "PUT",
        "PATCH" => "PATCH",
        "DELETE" => "DELETE",
        _ => "other",
    }
}

pub(crate) static OPENAPI: LazyLock<String> =
    LazyLock::new(|| format!("{:#}\n", openapi::document(&rows())));

fn description_rows(rows: &mut RouteTable) {
    rows.open(Method::GET, "/v1/openapi.json", |route| route.to(describe))
        .answers::<serde_json::Map<String, serde_json::Value>>()
        .says("Returns the OpenAPI document.");
}

async fn describe() -> HttpResponse {
    HttpResponse::Ok()
        .content_type(ContentType::json())
        .body(OPENAPI.as_str())
}

#[cfg(test)]
mod tests {
    use std::cell::Cell;
    use std::rc::Rc;

    use actix_web::App;
    use actix_web::test::{TestRequest, call_service, init_service};

    use super::*;

    #[test]
    fn other_work_has_a_turn_between_requests_that_are_refused_at_once() {
        const REQUESTS: u32 = 100;
        actix_web::rt::System::new().block_on(async {
            let service = init_service(App::new().configure(configure)).await;
            let turns = Rc::new(Cell::new(0));
            let counted = Rc::clone(&turns);
            actix_web::rt::spawn(async move {
                loop {
                    counted.set(counted.get() + 1);
                    tokio::task::yield_now().await;
                }
            });
            for _ in 0..REQUESTS {
                let request = TestRequest::with_uri("/nowhere").to_request();
                let response = call_service(&service, request).await;
                assert_eq!(response.status(), StatusCode::NOT_FOUND);
            }
            assert!(turns.get() >= REQUESTS, "{} turns", turns.get());
        });
    }
}
