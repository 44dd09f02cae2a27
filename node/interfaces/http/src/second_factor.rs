//! Handlers for second factors. A member's own routes need a session but no permission, and work before enrolment.

use actix_web::HttpRequest;
use actix_web::http::Method;
use actix_web::web::Data;
use onsale_api::profile::OrganiserQuery;
use onsale_api::team_security::{
    RecoveryCodes, SecondFactorPolicy, SecondFactorSecret, SetSecondFactor, SetSecondFactorPolicy,
};
use onsale_auth::role::Right::*;
use schemars::JsonSchema;
use serde::Deserialize;

use crate::call::{Body, Call, Response, credential, task_failed};
use crate::cookie::check_csrf;
use crate::login::no_store;
use crate::partners::key_id;
use crate::policy::needs;
use crate::route_table::RouteTable;
use crate::session::{Session, secret_body, session_response, with_cookie};
use crate::state::AppState;

#[rustfmt::skip] // A table.
pub fn routes(routes: &mut RouteTable) {
    routes.public(Method::POST, "/v1/second-factor-secret", |route| route.to(new_secret))
        .response::<SecondFactorSecret>()
        .summary("Generates a secret for an authenticator app. Requires a member's session and the header X-Onsale-Console.");
    routes.public(Method::POST, "/v1/second-factor", |route| route.to(set))
        .body::<SetSecondFactor>().response::<RecoveryCodes>()
        .summary("Sets the caller's second factor and ends their other sessions. Requires a member's session and the header X-Onsale-Console.");
    routes.public(Method::POST, "/v1/second-factor-removal", |route| route.to(remove))
        .body::<RemoveSecondFactor>().response::<Session>()
        .summary("Removes the caller's second factor. Requires a member's session and the header X-Onsale-Console.");
    routes.get("/v1/second-factor-policy", needs(ReadKeys).organiser_scoped(), policy)
        .query::<OrganiserQuery>().response::<SecondFactorPolicy>()
        .summary("Returns whether a team requires a second factor, and who has one.");
    routes.put("/v1/second-factor-policy", needs(ManageKeys).organiser_scoped(), set_policy)
        .query::<OrganiserQuery>().body::<SetSecondFactorPolicy>()
        .summary("Sets whether a team requires a second factor. This also applies to open sessions.");
    routes.delete("/v1/team/{key_id}/second-factor", needs(ManageKeys).organiser_scoped(), reset)
        .summary("Removes a member's second factor and ends their sessions. Only for operators.");
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct RemoveSecondFactor {
    /// A code from the authenticator app, or a recovery code.
    code: Option<String>,
}

async fn new_secret(request: HttpRequest, app: Data<AppState>) -> Response {
    check_csrf(&request)?;
    let token = credential(&request, &app.admin)?;
    Ok(no_store().json(app.admin.new_second_factor_secret(&token)?))
}

async fn set(request: HttpRequest, app: Data<AppState>, Body(body): Body) -> Response {
    let body = secret_body(&request, &body, "`secret` and `new_code`")?;
    let (admin, token) = (app.admin.clone(), credential(&request, &app.admin)?);
    let work = app.runtime.spawn(async move { admin.set_second_factor(&token, body).await });
    let ((token, _), codes) = work.await.map_err(task_failed)??;
    Ok(with_cookie(&request, &app.admin, &token)?.json(codes))
}

async fn remove(request: HttpRequest, app: Data<AppState>, Body(body): Body) -> Response {
    let RemoveSecondFactor { code } = secret_body(&request, &body, "`code`")?;
    let (admin, token) = (app.admin.clone(), credential(&request, &app.admin)?);
    let work = app.runtime.spawn(async move { admin.remove_second_factor(&token, code.as_deref()).await });
    let (token, _) = work.await.map_err(task_failed)??;
    session_response(&request, &app.admin, &token)
}

async fn policy(call: Call) -> Response {
    let (query, caller) = (call.query::<OrganiserQuery>()?, call.caller()?);
    call.reply(move |admin| async move { admin.second_factor_policy(&caller, query.organiser) }).await
}

async fn set_policy(call: Call) -> Response {
    let (query, caller) = (call.query::<OrganiserQuery>()?, call.caller()?);
    let SetSecondFactorPolicy { required } = call.json()?;
    call.reply_empty(move |admin| async move { admin.require_second_factor(&caller, query.organiser, required).await })
        .await
}

async fn reset(call: Call) -> Response {
    let (caller, id) = (call.caller()?, key_id(&call));
    call.reply_empty(move |admin| async move { admin.reset_second_factor(&caller, &id).await }).await
}
