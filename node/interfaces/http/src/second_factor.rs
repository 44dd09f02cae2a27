//! Handlers for a member's own second factor. They need a session but no permission, and work before enrolment.

use actix_web::HttpRequest;
use actix_web::web::Data;
use onsale_api::operations::team::second_factor::{
    CreateSecondFactorSecret, DisableSecondFactor, EnrolSecondFactor, RemoveSecondFactor,
};

use crate::call::{Body, Response, credential};
use crate::cookie::check_csrf;
use crate::login::no_store;
use crate::route_table::Handlers;
use crate::session::{secret_body, session_response, with_cookie};
use crate::state::AppState;

pub(crate) fn handlers(handlers: &mut Handlers) {
    handlers.add_public::<CreateSecondFactorSecret>(|route| route.to(new_secret));
    handlers.add_public::<EnrolSecondFactor>(|route| route.to(set));
    handlers.add_public::<DisableSecondFactor>(|route| route.to(remove));
}

async fn new_secret(request: HttpRequest, app: Data<AppState>) -> Response {
    check_csrf(&request)?;
    let token = credential(&request, &app.admin)?;
    Ok(no_store().json(app.admin.team.new_second_factor_secret(&token)?))
}

async fn set(request: HttpRequest, app: Data<AppState>, Body(body): Body) -> Response {
    let body = secret_body(&request, &body, "`secret` and `new_code`")?;
    let token = credential(&request, &app.admin)?;
    let work = app.run(|admin| async move { admin.team.set_second_factor(&token, body).await });
    let ((token, _), codes) = work.await??;
    Ok(with_cookie(&request, &app.admin, &token)?.json(codes))
}

async fn remove(request: HttpRequest, app: Data<AppState>, Body(body): Body) -> Response {
    let RemoveSecondFactor { code } = secret_body(&request, &body, "`code`")?;
    let token = credential(&request, &app.admin)?;
    let (token, _) =
        app.run(|admin| async move { admin.team.remove_second_factor(&token, code.as_deref()).await }).await??;
    session_response(&request, &app.admin, &token)
}
