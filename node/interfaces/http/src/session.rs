//! Handlers for browser sessions. The token is stored in a cookie, which scripts cannot read, and which downloads and
//! event streams send without a custom header.

use actix_web::http::header::{HeaderValue, SET_COOKIE};
use actix_web::web::Data;
use actix_web::{HttpRequest, HttpResponse, HttpResponseBuilder, ResponseError as _};
use onsale_api::call::Caller;
use onsale_api::operations::team::session::{
    ConfirmPassword, ConfirmSession, EndSession, GetSession, Session, SignIn, StartSession,
};
use onsale_api::problem::{Problem, Reason};
use onsale_auth::role::{Right, Role};
use onsale_platform::Subjects;
use serde::de::DeserializeOwned;

use crate::call::{Body, HttpCall, Response, credential};
use crate::cookie::{check_csrf, session_token};
use crate::login::{SESSION_TTL, no_store};
use crate::route_table::Handlers;
use crate::state::AppState;

/// Browsers silently drop a longer cookie.
const COOKIE_BYTES_MAX: usize = 4_000;

pub(crate) fn handlers(handlers: &mut Handlers) {
    handlers.add_public::<StartSession>(|route| route.to(sign_in));
    handlers.add::<GetSession>(show);
    handlers.add_public::<ConfirmSession>(|route| route.to(confirm));
    handlers.add_public::<EndSession>(|route| route.to(sign_out));
}

fn describe(admin: &Subjects, caller: &Caller) -> Session {
    let (name, has_password) = admin.team.account(caller);
    let rights = Right::ALL.into_iter().filter(|right| caller.role.may(*right));
    let organiser = caller.organiser.as_deref();
    Session {
        key_id: onsale_auth::username::strip_own_suffix(&caller.key_id, organiser).into(),
        name,
        has_password,
        second_factor: admin.team.second_factor_status(caller),
        role: caller.role.name(),
        roles: caller.role.iter().map(Role::name).collect(),
        organiser: organiser.map(str::to_owned),
        rights: rights.map(Right::name).collect(),
        is_agent: admin.node.agent_of(caller).is_some(),
    }
}

/// Formats a `Set-Cookie` value. It omits `Path`, so browsers use the directory of the request's URL. For a route
/// directly below `/v1`, that is `/v1` with any prefix that a proxy adds.
fn set_cookie(request: &HttpRequest, admin: &Subjects, name: &str, token: &str, max_age_s: u64) -> String {
    let secure = if crate::proxy::is_https(request, admin) { "; Secure" } else { "" };
    format!("{name}={token}; Max-Age={max_age_s}; HttpOnly; SameSite=Strict{secure}")
}

/// Parses a body that contains credentials. An error names the expected `fields`, and never quotes the body.
pub(crate) fn secret_body<T: DeserializeOwned>(request: &HttpRequest, body: &[u8], fields: &str) -> Result<T, Problem> {
    check_csrf(request)?;
    serde_json::from_slice(body).map_err(|_| Problem::bad_request(format!("body: must contain {fields}")))
}

async fn sign_in(request: HttpRequest, app: Data<AppState>, Body(body): Body) -> Response {
    const FIELDS: &str = "one of: `key`; `name` with `password`; `link`";
    let form: SignIn = secret_body(&request, &body, FIELDS)?;
    let work = app.run(|admin| async move {
        let (team, code) = (&admin.team, form.code.as_deref());
        match (form.key, form.name, form.password, form.link, form.challenge) {
            (Some(key), None, None, None, None) => team.session_by_key(key.trim(), SESSION_TTL).await,
            (None, Some(name), Some(password), None, None) => {
                team.log_in(&name, password, code, SESSION_TTL, true).await
            }
            (None, None, None, Some(link), None) => team.session_by_link(&link, SESSION_TTL).await,
            (None, None, None, None, Some(challenge)) => team.session_by_challenge(&challenge, code, SESSION_TTL).await,
            _ => Err(Problem::bad_request(format!("body: must contain {FIELDS}"))),
        }
    });
    let (token, _) = work.await??;
    session_response(&request, &app.admin, &token)
}

/// Returns the session that a token belongs to, and sets its cookie.
pub(crate) fn session_response(request: &HttpRequest, admin: &Subjects, token: &str) -> Response {
    let caller = admin.team.authorize(token)?;
    if !caller.role.may(Right::ReadEvents) {
        return Err(Problem::new(
            Reason::Forbidden,
            "a partner's key works only with the gRPC API: sign in with a staff key",
        ));
    }
    Ok(with_cookie(request, admin, token)?.json(describe(admin, &caller)))
}

/// Begins a response that stores a session's token in the browser.
pub fn with_cookie(request: &HttpRequest, admin: &Subjects, token: &str) -> Result<HttpResponseBuilder, Problem> {
    let name = admin.team.cookie_names().into_iter().next();
    let name =
        name.ok_or_else(|| Problem::new(Reason::NotReady, "the cluster has no signing key yet: try again shortly"))?;
    if name.len() + token.len() > COOKIE_BYTES_MAX {
        return Err(Problem::new(Reason::TooLarge, "key: a token of more than 4,000 bytes does not fit in a cookie"));
    }
    let cookie = set_cookie(request, admin, &name, token, SESSION_TTL.as_secs());
    let mut response = no_store();
    response.insert_header((SET_COOKIE, cookie));
    Ok(response)
}

async fn confirm(request: HttpRequest, app: Data<AppState>, Body(body): Body) -> Response {
    let ConfirmPassword { password } = secret_body(&request, &body, "`password`")?;
    let token = credential(&request, &app.admin)?;
    let (token, _) = app.run(|admin| async move { admin.team.confirm_password(&token, password).await }).await??;
    session_response(&request, &app.admin, &token)
}

async fn show(call: HttpCall) -> Response {
    Ok(no_store().json(describe(&call.app.admin, &call.caller()?)))
}

async fn sign_out(request: HttpRequest, app: Data<AppState>) -> Response {
    check_csrf(&request)?;
    let mut response = HttpResponse::NoContent().finish();
    if let Some(token) = session_token(&request, &app.admin) {
        let token = token.to_owned();
        let work = app.run(|admin| async move { admin.team.end_session(&token).await });
        if let Err(problem) = work.await? {
            response = problem.error_response();
        }
    }
    // The cookie goes even if the cluster cannot record the sign-out, because the next person may use this browser.
    for name in app.admin.team.cookie_names() {
        if let Ok(cookie) = HeaderValue::try_from(set_cookie(&request, &app.admin, &name, "", 0)) {
            response.headers_mut().append(SET_COOKIE, cookie);
        }
    }
    Ok(response)
}
