//! Handlers of single sign-on: an organiser's provider, and the steps of a sign-in.

use actix_web::http::Method;
use actix_web::http::header::{CACHE_CONTROL, LOCATION};
use actix_web::web::Data;
use actix_web::{HttpRequest, HttpResponse};
use onsale_api::problem::Problem;
use onsale_api::profile::OrganiserQuery;
use onsale_api::sso::{
    FinishSignOn, IdentityProvider, SetIdentityProvider, SignOnOptions, SignOnStarted, StartSignOn,
};
use onsale_auth::role::Right::*;

use crate::call::{Call, Small, read_query};
use crate::login::{OF_PEOPLE, broke_off, unkept};
use crate::policy::needs;
use crate::route_table::RouteTable;
use crate::session::{Session, secret_body, signed_in};
use crate::state::AppState;

type Response = Result<HttpResponse, Problem>;

#[rustfmt::skip] // A table.
pub fn rows(rows: &mut RouteTable) {
    rows.get("/v1/identity-provider", needs(ReadKeys).by_organiser(), show)
        .asks::<OrganiserQuery>().answers::<IdentityProvider>()
        .says("Returns the OpenID Connect provider of an organiser's team, without its secret.");
    rows.put("/v1/identity-provider", needs(ManageKeys).by_organiser(), put)
        .asks::<OrganiserQuery>().takes::<SetIdentityProvider>()
        .says("Sets the OpenID Connect provider of an organiser's team, after checking that it responds.");
    rows.delete("/v1/identity-provider", needs(ManageKeys).by_organiser(), remove)
        .asks::<OrganiserQuery>()
        .says("Turns off single sign-on for an organiser's team.");
    rows.open(Method::GET, "/v1/sso", |route| route.to(options))
        .asks::<OrganiserQuery>().answers::<SignOnOptions>()
        .says("Lists the providers that the sign-in page offers.");
    rows.open(Method::POST, "/v1/sso", |route| route.to(start))
        .takes::<StartSignOn>().answers::<SignOnStarted>()
        .says("Starts a sign-in at a provider. Requires the header X-Onsale-Console.");
    rows.open(Method::POST, "/v1/sso-session", |route| route.to(finish))
        .takes::<FinishSignOn>().answers::<Session>()
        .says("Redeems a provider's response and sets a session cookie. Requires the header X-Onsale-Console.");
}

async fn show(call: Call) -> Response {
    let (query, by) = (call.query::<OrganiserQuery>()?, call.operator()?);
    call.answer(move |admin| async move { admin.identity_provider(&by, query.organiser) })
        .await
}

async fn put(call: Call) -> Response {
    set(&call, Some(call.json()?)).await
}

async fn remove(call: Call) -> Response {
    set(&call, None).await
}

async fn set(call: &Call, provider: Option<SetIdentityProvider>) -> Response {
    let (query, by) = (call.query::<OrganiserQuery>()?, call.operator()?);
    call.done(move |admin| async move {
        admin
            .set_identity_provider(&by, query.organiser, provider)
            .await
    })
    .await
}

async fn options(request: HttpRequest, app: Data<AppState>) -> Response {
    let query: OrganiserQuery = read_query(request.query_string()).map_err(Problem::bad_request)?;
    Ok(unkept().json(app.admin.sign_on_options(query.organiser.as_deref())))
}

async fn start(request: HttpRequest, app: Data<AppState>, Small(body): Small) -> Response {
    let (admin, body) = (
        app.admin.clone(),
        secret_body(&request, &body, "`provider` and `console_url`")?,
    );
    let work = app.spawn(async move { admin.start_sign_on(body).await });
    Ok(unkept().json(work.await.map_err(broke_off)??))
}

/// Hands the provider's response to the console, which has the attempt's secret. The relative URL suits any proxy.
pub async fn callback(request: HttpRequest) -> HttpResponse {
    HttpResponse::SeeOther()
        .insert_header((LOCATION, format!("../#sso={}", request.query_string())))
        .insert_header((CACHE_CONTROL, "no-store"))
        .finish()
}

async fn finish(request: HttpRequest, app: Data<AppState>, Small(body): Small) -> Response {
    let (admin, body) = (
        app.admin.clone(),
        secret_body(&request, &body, "`start`, `secret` and `response`")?,
    );
    let work = app.spawn(async move { admin.finish_sign_on(body, OF_PEOPLE).await });
    signed_in(&request, &app.admin, &work.await.map_err(broke_off)??.0)
}
