//! Handlers for team members and their passwords.

use actix_web::http::Method;
use actix_web::web::Data;
use actix_web::{HttpRequest, HttpResponse};
use onsale_api::team::{
    EditMember, ForgotPassword, InviteMember, MemberLink, PasswordLink, RenewLink, SetPassword, Team, TeamMember,
};
use onsale_api::team_security::{DerivedAccess, DerivedAccessQuery};
use onsale_auth::role::Right::*;

use crate::call::{Body, Call, Response, task_failed};
use crate::login::{SESSION_TTL, no_store};
use crate::partners::key_id;
use crate::policy::needs;
use crate::route_table::RouteTable;
use crate::session::{Session, secret_body, session_response};
use crate::state::AppState;

#[rustfmt::skip] // A table.
pub fn routes(routes: &mut RouteTable) {
    routes.get("/v1/team", needs(ReadKeys).organiser_scoped(), list)
        .response::<Team>()
        .summary("Lists team members and open invitations.");
    routes.post("/v1/team", needs(ManageKeys).organiser_scoped(), invite)
        .body::<InviteMember>().response::<MemberLink>()
        .summary("Invites a person, by email if there is a mail server. To remove a member, revoke the key.");
    routes.put("/v1/team/{key_id}", needs(ManageKeys).organiser_scoped(), edit)
        .body::<EditMember>().response::<TeamMember>()
        .summary("Replaces a member's name, roles and end of access. This also applies to open sessions.");
    routes.post("/v1/team/{key_id}/link", needs(ManageKeys).organiser_scoped(), renew_link)
        .body::<RenewLink>().response::<MemberLink>()
        .summary("Sends a new invitation or password reset link. Earlier links stop working.");
    routes.get("/v1/team/{key_id}/derived-access", needs(ReadKeys).organiser_scoped(), derived_access)
        .query::<DerivedAccessQuery>().response::<DerivedAccess>()
        .summary("Lists the keys, paired phones and links that would end if a member were removed or changed.");
    routes.post("/v1/team/{key_id}/take-over-keys", needs(ManageKeys).organiser_scoped(), take_over_keys)
        .summary("Makes a member's keys and paired phones depend on the caller's access instead.");
    routes.public(Method::POST, "/v1/password", |route| route.to(set_password))
        .body::<SetPassword>().response::<Session>()
        .summary("Sets a password, ends the user's sessions and signs in. Requires the header X-Onsale-Console.");
    routes.public(Method::POST, "/v1/password-link", |route| route.to(read_link))
        .body::<PasswordLink>().response::<TeamMember>()
        .summary("Returns whom an invitation or reset link is for. Requires the header X-Onsale-Console.");
    routes.public(Method::POST, "/v1/password-reset", |route| route.to(forgot_password))
        .body::<ForgotPassword>()
        .summary("Emails a reset link, if the address has an account. Requires the header X-Onsale-Console.");
}

async fn list(call: Call) -> Response {
    let caller = call.caller()?;
    call.reply(move |admin| async move { Ok(admin.list_team(&caller)) }).await
}

async fn invite(call: Call) -> Response {
    let (caller, key, body) = (call.caller()?, call.key, call.json::<InviteMember>()?);
    call.reply(move |admin| async move { admin.invite(&caller, key, body).await }).await
}

async fn edit(call: Call) -> Response {
    let (caller, id, body) = (call.caller()?, key_id(&call), call.json::<EditMember>()?);
    call.reply(move |admin| async move { admin.edit_member(&caller, &id, body).await }).await
}

async fn renew_link(call: Call) -> Response {
    let (caller, id, body) = (call.caller()?, key_id(&call), call.json::<RenewLink>()?);
    call.reply(move |admin| async move { admin.renew_link(&caller, &id, body).await }).await
}

async fn derived_access(call: Call) -> Response {
    let (caller, id, plan) = (call.caller()?, key_id(&call), call.query()?);
    call.reply(move |admin| async move { Ok(admin.preview_derived_access(&caller, &id, plan)?) }).await
}

async fn take_over_keys(call: Call) -> Response {
    let (caller, id) = (call.caller()?, key_id(&call));
    call.reply_empty(move |admin| async move { admin.take_over_keys(&caller, &id).await }).await
}

async fn set_password(request: HttpRequest, app: Data<AppState>, Body(body): Body) -> Response {
    let expected = "`new_password`, and either `token` or `name` with `password`";
    let body: SetPassword = secret_body(&request, &body, expected)?;
    let admin = app.admin.clone();
    let work = app.runtime.spawn(async move { admin.set_password(body, SESSION_TTL).await });
    let (token, _) = work.await.map_err(task_failed)??;
    session_response(&request, &app.admin, &token)
}

async fn read_link(request: HttpRequest, app: Data<AppState>, Body(body): Body) -> Response {
    let PasswordLink { token } = secret_body(&request, &body, "`token`")?;
    Ok(no_store().json(app.admin.read_password_link(&token)?))
}

async fn forgot_password(request: HttpRequest, app: Data<AppState>, Body(body): Body) -> Response {
    let (admin, body) = (app.admin.clone(), secret_body(&request, &body, "`email`")?);
    app.runtime.spawn(async move { admin.forgot_password(body) }).await.map_err(task_failed)??;
    Ok(HttpResponse::NoContent().finish())
}
