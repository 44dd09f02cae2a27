//! Handlers for setting and resetting a password, which need no session.

use actix_web::web::Data;
use actix_web::{HttpRequest, HttpResponse};
use onsale_api::operations::team::members::{ChangePassword, ReadPasswordLink, RequestPasswordReset};
use onsale_api::team::{PasswordLink, SetPassword};

use crate::call::{Body, Response, task_failed};
use crate::login::{SESSION_TTL, no_store};
use crate::route_table::Handlers;
use crate::session::{secret_body, session_response};
use crate::state::AppState;

pub(crate) fn handlers(handlers: &mut Handlers) {
    handlers.add_public::<ChangePassword>(|route| route.to(set_password));
    handlers.add_public::<ReadPasswordLink>(|route| route.to(read_link));
    handlers.add_public::<RequestPasswordReset>(|route| route.to(forgot_password));
}

async fn set_password(request: HttpRequest, app: Data<AppState>, Body(body): Body) -> Response {
    let expected = "`new_password`, and either `token` or `name` with `password`";
    let body: SetPassword = secret_body(&request, &body, expected)?;
    let team = app.admin.team.clone();
    let work = app.runtime.spawn(async move { team.set_password(body, SESSION_TTL).await });
    let (token, _) = work.await.map_err(task_failed)??;
    session_response(&request, &app.admin, &token)
}

async fn read_link(request: HttpRequest, app: Data<AppState>, Body(body): Body) -> Response {
    let PasswordLink { token } = secret_body(&request, &body, "`token`")?;
    Ok(no_store().json(app.admin.team.read_password_link(&token)?))
}

async fn forgot_password(request: HttpRequest, app: Data<AppState>, Body(body): Body) -> Response {
    let (team, body) = (app.admin.team.clone(), secret_body(&request, &body, "`email`")?);
    app.runtime.spawn(async move { team.forgot_password(body) }).await.map_err(task_failed)??;
    Ok(HttpResponse::NoContent().finish())
}
