//! Handlers of team members and their passwords.

use actix_web::http::Method;
use actix_web::web::Data;
use actix_web::{HttpRequest, HttpResponse};
use onsale_api::problem::Problem;
use onsale_api::team::{
    EditMember, ForgotPassword, InviteMember, MemberLink, PasswordLink, RenewLink, SetPassword,
    Team, TeamMember,
};
use onsale_auth::role::Right::*;

use crate::call::{Call, Small};
use crate::login::{OF_PEOPLE, broke_off, unkept};
use crate::partners::key_id;
use crate::policy::needs;
use crate::route_table::RouteTable;
use crate::session::{Session, secret_body, signed_in};
use crate::state::AppState;

type Response = Result<HttpResponse, Problem>;

#[rustfmt::skip] // A table.
pub fn rows(rows: &mut RouteTable) {
    rows.get("/v1/team", needs(ReadKeys).by_organiser(), list)
        .answers::<Team>()
        .says("Lists team members and open invitations.");
    rows.post("/v1/team", needs(ManageKeys).by_organiser(), invite)
        .takes::<InviteMember>().answers::<MemberLink>()
        .says("Invites a person, by email if there is a mail server. To remove a member, revoke the key.");
    rows.put("/v1/team/{key_id}", needs(ManageKeys).by_organiser(), edit)
        .takes::<EditMember>().answers::<TeamMember>()
        .says("Replaces a member's name, roles and end of access. This also applies to open sessions.");
    rows.post("/v1/team/{key_id}/link", needs(ManageKeys).by_organiser(), renew_link)
        .takes::<RenewLink>().answers::<MemberLink>()
        .says("Sends a new invitation or password reset link. Earlier links stop working.");
    rows.open(Method::POST, "/v1/password", |route| route.to(set_password))
        .takes::<SetPassword>().answers::<Session>()
        .says("Sets a password, ends the user's sessions and signs in. Requires the header X-Onsale-Console.");
    rows.open(Method::POST, "/v1/password-link", |route| route.to(read_link))
        .takes::<PasswordLink>().answers::<TeamMember>()
        .says("Returns whom an invitation or reset link is for. Requires the header X-Onsale-Console.");
    rows.open(Method::POST, "/v1/password-reset", |route| route.to(forgot_password))
        .takes::<ForgotPassword>()
        .says("Emails a reset link, if the address has an account. Requires the header X-Onsale-Console.");
}

async fn list(call: Call) -> Response {
    let by = call.operator()?;
    call.answer(move |admin| async move { Ok(admin.list_team(&by)) })
        .await
}

async fn invite(call: Call) -> Response {
    let (by, key, body) = (call.operator()?, call.key, call.json::<InviteMember>()?);
    call.answer(move |admin| async move { admin.invite(&by, key, body).await })
        .await
}

async fn edit(call: Call) -> Response {
    let (by, id, body) = (call.operator()?, key_id(&call), call.json::<EditMember>()?);
    call.answer(move |admin| async move { admin.edit_member(&by, &id, body).await })
        .await
}

async fn renew_link(call: Call) -> Response {
    let (by, id, body) = (call.operator()?, key_id(&call), call.json::<RenewLink>()?);
    call.answer(move |admin| async move { admin.renew_link(&by, &id, body).await })
        .await
}

async fn set_password(request: HttpRequest, app: Data<AppState>, Small(body): Small) -> Response {
    let body = secret_body(
        &request,
        &body,
        "`new_password`, and either `token` or `name` with `password`",
    )?;
    let admin = app.admin.clone();
    let work = app.spawn(async move { admin.set_password(body, OF_PEOPLE).await });
    signed_in(&request, &app.admin, &work.await.map_err(broke_off)??.0)
}

async fn read_link(request: HttpRequest, app: Data<AppState>, Small(body): Small) -> Response {
    let PasswordLink { token } = secret_body(&request, &body, "`token`")?;
    Ok(unkept().json(app.admin.read_password_link(&token)?))
}

async fn forgot_password(
    request: HttpRequest,
    app: Data<AppState>,
    Small(body): Small,
) -> Response {
    let (admin, body) = (app.admin.clone(), secret_body(&request, &body, "`email`")?);
    app.spawn(async move { admin.forgot_password(body) })
        .await
        .map_err(broke_off)??;
    Ok(HttpResponse::NoContent().finish())
}
