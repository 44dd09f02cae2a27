//! Handlers for signing in through an identity provider.

use actix_web::http::header::{CACHE_CONTROL, LOCATION};
use actix_web::web::Data;
use actix_web::{HttpRequest, HttpResponse};
use onsale_api::operation::parse_query;
use onsale_api::operations::team::sso::{BeginSignOn, CompleteSignOn, ListSignOnOptions};
use onsale_api::problem::Problem;
use onsale_api::profile::OrganiserQuery;

use crate::call::{Body, Response};
use crate::login::{SESSION_TTL, no_store};
use crate::route_table::Handlers;
use crate::session::{secret_body, session_response};
use crate::state::AppState;

pub(crate) fn handlers(handlers: &mut Handlers) {
    handlers.add_public::<ListSignOnOptions>(|route| route.to(options));
    handlers.add_public::<BeginSignOn>(|route| route.to(start));
    handlers.add_public::<CompleteSignOn>(|route| route.to(finish));
}

async fn options(request: HttpRequest, app: Data<AppState>) -> Response {
    let query: OrganiserQuery = parse_query(request.query_string()).map_err(Problem::bad_request)?;
    Ok(no_store().json(app.admin.team.sign_on_options(query.organiser.as_deref())))
}

async fn start(request: HttpRequest, app: Data<AppState>, Body(body): Body) -> Response {
    let body = secret_body(&request, &body, "`provider` and `console_url`")?;
    let work = app.run(|admin| async move { admin.team.start_sign_on(body).await });
    Ok(no_store().json(work.await??))
}

/// Hands the provider's response to the console, which has the attempt's secret. The relative URL suits any proxy.
pub(crate) async fn callback(request: HttpRequest) -> HttpResponse {
    HttpResponse::SeeOther()
        .insert_header((LOCATION, format!("../#sso={}", request.query_string())))
        .insert_header((CACHE_CONTROL, "no-store"))
        .finish()
}

async fn finish(request: HttpRequest, app: Data<AppState>, Body(body): Body) -> Response {
    let body = secret_body(&request, &body, "`start`, `secret` and `response`")?;
    let work = app.run(|admin| async move { admin.team.finish_sign_on(body, SESSION_TTL).await });
    let (token, _) = work.await??;
    session_response(&request, &app.admin, &token)
}
