//! Handlers for setting and resetting a password, which need no session.

use std::sync::Arc;

use actix_web::web::Data;
use actix_web::{HttpRequest, HttpResponse};
use onsale_api::operations::team::members::{ChangePassword, ReadPasswordLink, RequestPasswordReset};
use onsale_api::team::{PasswordLink, SetPassword};

use crate::call::{Body, Response};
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
    let (token, _) = app.run(|admin| async move { admin.team.set_password(body, SESSION_TTL).await }).await??;
    session_response(&request, &app.admin, &token)
}

async fn read_link(request: HttpRequest, app: Data<AppState>, Body(body): Body) -> Response {
    let PasswordLink { token } = secret_body(&request, &body, "`token`")?;
    Ok(no_store().json(app.admin.team.read_password_link(&token)?))
}

async fn forgot_password(request: HttpRequest, app: Data<AppState>, Body(body): Body) -> Response {
    let body = secret_body(&request, &body, "`email`")?;
    app.run(|admin| async move { Arc::clone(&admin.team).forgot_password(body) }).await??;
    Ok(HttpResponse::NoContent().finish())
}
