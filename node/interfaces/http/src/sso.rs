//! Handlers for single sign-on: configuring an organiser's identity provider, and signing in through it.

use actix_web::http::Method;
use actix_web::http::header::{CACHE_CONTROL, LOCATION};
use actix_web::web::Data;
use actix_web::{HttpRequest, HttpResponse};
use onsale_api::problem::Problem;
use onsale_api::profile::OrganiserQuery;
use onsale_api::sso::{FinishSignOn, IdentityProvider, SetIdentityProvider, SignOnOptions, SignOnStarted, StartSignOn};
use onsale_auth::role::Right::*;

use crate::call::{Body, Call, Response, parse_query, task_failed};
use crate::login::{SESSION_TTL, no_store};
use crate::policy::needs;
use crate::route_table::RouteTable;
use crate::session::{Session, secret_body, session_response};
use crate::state::AppState;

#[rustfmt::skip] // A table.
pub fn routes(routes: &mut RouteTable) {
    routes.get("/v1/identity-provider", needs(ReadKeys).organiser_scoped(), show)
        .query::<OrganiserQuery>().response::<IdentityProvider>()
        .summary("Returns the OpenID Connect provider of an organiser's team, without its secret.");
    routes.put("/v1/identity-provider", needs(ManageKeys).organiser_scoped(), put)
        .query::<OrganiserQuery>().body::<SetIdentityProvider>()
        .summary("Sets the OpenID Connect provider of an organiser's team, after checking that it responds.");
    routes.delete("/v1/identity-provider", needs(ManageKeys).organiser_scoped(), remove)
        .query::<OrganiserQuery>()
        .summary("Turns off single sign-on for an organiser's team.");
    routes.public(Method::GET, "/v1/sso", |route| route.to(options))
        .query::<OrganiserQuery>().response::<SignOnOptions>()
        .summary("Lists the providers that the sign-in page offers.");
    routes.public(Method::POST, "/v1/sso", |route| route.to(start))
        .body::<StartSignOn>().response::<SignOnStarted>()
        .summary("Starts a sign-in at a provider. Requires the header X-Onsale-Console.");
    routes.public(Method::POST, "/v1/sso-session", |route| route.to(finish))
        .body::<FinishSignOn>().response::<Session>()
        .summary("Redeems a provider's response and sets a session cookie. Requires the header X-Onsale-Console.");
}

async fn show(call: Call) -> Response {
    let (query, caller) = (call.query::<OrganiserQuery>()?, call.caller()?);
    call.reply(move |admin| async move { admin.identity_provider(&caller, query.organiser) }).await
}

async fn put(call: Call) -> Response {
    set(&call, Some(call.json()?)).await
}

async fn remove(call: Call) -> Response {
    set(&call, None).await
}

async fn set(call: &Call, provider: Option<SetIdentityProvider>) -> Response {
    let (query, caller) = (call.query::<OrganiserQuery>()?, call.caller()?);
    call.reply_empty(move |admin| async move { admin.set_identity_provider(&caller, query.organiser, provider).await })
        .await
}

async fn options(request: HttpRequest, app: Data<AppState>) -> Response {
    let query: OrganiserQuery = parse_query(request.query_string()).map_err(Problem::bad_request)?;
    Ok(no_store().json(app.admin.sign_on_options(query.organiser.as_deref())))
}

async fn start(request: HttpRequest, app: Data<AppState>, Body(body): Body) -> Response {
    let admin = app.admin.clone();
    let body = secret_body(&request, &body, "`provider` and `console_url`")?;
    let work = app.runtime.spawn(async move { admin.start_sign_on(body).await });
    Ok(no_store().json(work.await.map_err(task_failed)??))
}

/// Hands the provider's response to the console, which has the attempt's secret. The relative URL suits any proxy.
pub(crate) async fn callback(request: HttpRequest) -> HttpResponse {
    HttpResponse::SeeOther()
        .insert_header((LOCATION, format!("../#sso={}", request.query_string())))
        .insert_header((CACHE_CONTROL, "no-store"))
        .finish()
}

async fn finish(request: HttpRequest, app: Data<AppState>, Body(body): Body) -> Response {
    let admin = app.admin.clone();
    let body = secret_body(&request, &body, "`start`, `secret` and `response`")?;
    let work = app.runtime.spawn(async move { admin.finish_sign_on(body, SESSION_TTL).await });
    session_response(&request, &app.admin, &work.await.map_err(task_failed)??.0)
}
