//! Assembles the router, with the middleware that counts, logs and traces each request.

use std::sync::Arc;

use actix_web::body::{BoxBody, MessageBody};
use actix_web::dev::{ServiceRequest, ServiceResponse};
use actix_web::http::StatusCode;
use actix_web::http::header::{ALLOW, ContentType, HeaderName, HeaderValue};
use actix_web::middleware::{Next, from_fn};
use actix_web::web::{self, ServiceConfig, get, head};
use actix_web::{Error, HttpMessage as _, HttpRequest, HttpResponse, Resource, ResponseError as _, Route};
use onsale_admin::logging::STAFF_ACTIONS_TARGET;
use onsale_api::call::Caller;
use onsale_api::operation::Operation as _;
use onsale_api::operations::box_office::check_in::RedeemTicket;
use onsale_api::operations::platform::openapi::GetOpenApi;
use onsale_api::problem::{Problem, Reason};
use onsale_engine::trace::{CallSpan, STATE_HEADER, TRACE_HEADER};
use tokio::time::Instant;

use crate::policy::allowed_methods;
use crate::route_table::Handlers;
use crate::state::AppState;
use crate::{console, fence, health, migration, payments, recovery};

/// Returns the operations that need more of HTTP than a use case sees.
pub(crate) fn handlers() -> Handlers {
    let mut handlers = Handlers::default();
    handlers.add_public::<GetOpenApi>(|route| route.to(describe));
    crate::changes::handlers(&mut handlers);
    crate::check_in::handlers(&mut handlers);
    crate::checkout::handlers(&mut handlers);
    crate::emails::handlers(&mut handlers);
    crate::events::handlers(&mut handlers);
    crate::live::handlers(&mut handlers);
    crate::login::handlers(&mut handlers);
    crate::nodes::handlers(&mut handlers);
    crate::pairing::handlers(&mut handlers);
    crate::payments::handlers(&mut handlers);
    crate::second_factor::handlers(&mut handlers);
    crate::session::handlers(&mut handlers);
    crate::sso::handlers(&mut handlers);
    crate::team::handlers(&mut handlers);
    handlers
}

pub fn configure(config: &mut ServiceConfig) {
    // Probes and pages need no key, and are not part of the API.
    let scope = web::scope("")
        .wrap(from_fn(refuse_if_unavailable))
        .wrap(from_fn(observe))
        .service(get_or_head("/", |route| route.to(console::page)))
        .service(get_or_head("/healthz", |route| route.to(health::alive)))
        .service(get_or_head("/readyz", |route| route.to(health::ready)))
        .service(get_or_head("/metrics", |route| route.to(health::metrics)))
        .service(resource("/console/{file:.+}").route(get().to(console::file)))
        .service(resource("/sso/callback").route(get().to(crate::sso::callback)))
        .configure(crate::echo::configure)
        .service(resource("/gate").route(get().to(crate::door::page)))
        .service(resource("/gate/{file:.+}").route(get().to(console::file)))
        .service(resource("/gate.js").route(get().to(crate::door::service_worker)));
    config.service(
        scope.configure(|config| handlers().configure(config, resource)).default_service(web::to(unknown_path)),
    );
}

/// Returns a resource that also serves HEAD, which many probes use. `to` gives a route its handler.
fn get_or_head(path: &str, to: fn(Route) -> Route) -> Resource {
    resource(path).route(to(get())).route(to(head()))
}

/// Returns a resource that rejects unsupported methods with 405.
fn resource(path: &str) -> Resource {
    web::resource(path).default_service(web::to(wrong_method))
}

async fn unknown_path(request: HttpRequest) -> Result<HttpResponse, Problem> {
    Err(Problem::new(Reason::UnknownPath, format!("{} was not found", request.path())))
}

async fn wrong_method(request: HttpRequest) -> HttpResponse {
    let detail = format!("this path does not support {}", request.method());
    let mut response = Problem::new(Reason::MethodNotAllowed, detail).error_response();
    let methods = allowed_methods(&request).unwrap_or_else(|| "GET, HEAD".into());
    if let Ok(methods) = HeaderValue::from_str(&methods) {
        response.headers_mut().insert(ALLOW, methods);
    }
    response
}

/// Refuses what the node cannot serve without the right to sell, or during a migration or a recovery.
async fn refuse_if_unavailable(
    request: ServiceRequest,
    next: Next<impl MessageBody + 'static>,
) -> Result<ServiceResponse<BoxBody>, Error> {
    let checks = [fence::refusal, migration::refusal, recovery::refusal];
    let app = request.app_data::<web::Data<AppState>>();
    if let Some(problem) = app.and_then(|app| checks.iter().find_map(|check| check(&app.admin, &request))) {
        return Ok(request.into_response(problem.error_response()));
    }
    Ok(next.call(request).await?.map_into_boxed_body())
}

/// Counts each call, and logs each that may have changed something.
async fn observe(
    mut request: ServiceRequest,
    next: Next<impl MessageBody + 'static>,
) -> Result<ServiceResponse<impl MessageBody>, Error> {
    // Most rejections never yield. Without this, a connection that pipelines thousands of requests starves the worker's
    // other connections and stalls its clock, which then makes those connections time out.
    tokio::task::yield_now().await;
    let started = Instant::now();
    crate::peer_paths::translate(&mut request);
    let span = start_span(&request);
    let response = next.call(request).await?;
    let mut response = crate::call::recording::ensure_recorded(response).await.map_into_boxed_body();
    if let Some(span) = &span {
        finish_span(span, &mut response);
    }
    let request = response.request();
    let status = response.status().as_u16();
    let method = request.method().as_str();
    let route = request.match_pattern().unwrap_or_else(|| "unknown".into());
    let route = payments::route_label(&route);
    if let Some(app) = request.app_data::<web::Data<AppState>>() {
        let (label, elapsed) = (method_label(method, status), started.elapsed());
        app.metrics.observe_call(label, route, status, elapsed);
    }
    if method != "GET"
        && route != RedeemTicket::PATH
        && let Some(caller) = request.extensions().get::<Caller>()
    {
        tracing::info!(
            target: STAFF_ACTIONS_TARGET,
            operator = caller.key_id,
            role = caller.role.name(),
            method,
            path = request.path(),
            status,
            trace_id = span.map(|span| format!("{:032x}", span.trace_id())),
            "operator call"
        );
    }
    Ok(response)
}

/// Starts the span of an API request if it is traced, and stores the span in the request's extensions.
fn start_span(request: &ServiceRequest) -> Option<Arc<CallSpan>> {
    if !request.path().starts_with("/v1/") {
        return None;
    }
    let app = request.app_data::<web::Data<AppState>>()?;
    let header = |name| request.headers().get(name)?.to_str().ok();
    let state = || header(STATE_HEADER);
    let span = app.tracer.start_call("http", header(TRACE_HEADER), state)?;
    request.extensions_mut().insert(Arc::clone(&span));
    Some(span)
}

/// Ends the span, and adds its `traceparent` to the response. The span of an unauthenticated request is discarded.
fn finish_span(span: &CallSpan, response: &mut ServiceResponse<impl MessageBody>) {
    let is_authenticated = response.request().extensions().get::<Caller>().is_some();
    if !is_authenticated {
        return span.forget();
    }
    let status = response.status();
    let request = response.request();
    let method = method_label(request.method().as_str(), status.as_u16());
    let route = request.match_pattern();
    let route = route.as_deref().unwrap_or("unknown");
    span.rename(format!("{method} {route}"));
    span.set_attribute("http.response.status_code", status.as_u16().into());
    if let Ok(parent) = HeaderValue::try_from(span.traceparent()) {
        let name = HeaderName::from_static(TRACE_HEADER);
        response.headers_mut().insert(name, parent);
    }
    span.end(status.is_server_error());
}

/// Maps any method to a fixed set of labels, so that unsupported methods create no new time series.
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

async fn describe() -> HttpResponse {
    HttpResponse::Ok().content_type(ContentType::json()).body(include_str!("../openapi.json"))
}

#[cfg(test)]
mod tests {
    use std::cell::Cell;
    use std::rc::Rc;

    use actix_web::App;
    use actix_web::test::{TestRequest, call_service, init_service};

    use super::*;

    #[test]
    fn other_tasks_run_between_immediately_rejected_requests() {
        const REQUESTS: u32 = 100;
        actix_web::rt::System::new().block_on(async {
            let service = init_service(App::new().configure(configure)).await;
            let turns = Rc::new(Cell::new(0));
            let counter = Rc::clone(&turns);
            actix_web::rt::spawn(async move {
                loop {
                    counter.set(counter.get() + 1);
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
