//! Handlers for `/v1/log-in` and `/oauth/token`, which exchange a password or an API key for an access token.

use std::time::Duration;

use actix_web::http::StatusCode;
use actix_web::http::header::{AUTHORIZATION, CACHE_CONTROL};
use actix_web::web::Data;
use actix_web::{HttpRequest, HttpResponse};
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use onsale_api::operations::team::login::{ExchangeKey, Grant, Granted, LogIn, LogInWithPassword, NotGranted};
use onsale_api::problem::Problem;
use onsale_api::responses::LoggedIn;
use onsale_api::text::time_text;

use crate::call::{Body, Response};
use crate::route_table::Handlers;
use crate::state::AppState;

/// A user's token lasts for a working day. A program can fetch a new one at any time, so its token is short-lived.
pub(crate) const SESSION_TTL: Duration = Duration::from_secs(12 * 3600);
const OAUTH_TTL: Duration = Duration::from_secs(600);

pub(crate) fn handlers(handlers: &mut Handlers) {
    handlers.add_public::<LogInWithPassword>(|route| route.to(log_in));
    handlers.add_public::<ExchangeKey>(|route| route.to(exchange));
}

async fn log_in(app: Data<AppState>, Body(body): Body) -> Response {
    // The error must not quote the body, which contains a password.
    let LogIn { name, password, code } = serde_json::from_slice(&body)
        .map_err(|_| Problem::bad_request("body: must be {\"name\": …, \"password\": …}"))?;
    let work =
        app.run(|admin| async move { admin.team.log_in(&name, password, code.as_deref(), SESSION_TTL, false).await });
    let (token, ends_ms) = work.await??;
    Ok(no_store().json(LoggedIn { token, ends_at: time_text(ends_ms) }))
}

/// Implements the client credentials grant (RFC 6749, section 4.4), with a key's ID as `client_id` and the key as
/// `client_secret`.
async fn exchange(request: HttpRequest, app: Data<AppState>, Body(body): Body) -> Response {
    let Ok(grant) = serde_urlencoded::from_bytes::<Grant>(&body) else {
        return Ok(oauth_error(StatusCode::BAD_REQUEST, "invalid_request", "grant_type is missing"));
    };
    if grant.grant_type != "client_credentials" {
        return Ok(oauth_error(
            StatusCode::BAD_REQUEST,
            "unsupported_grant_type",
            "grant_type must be client_credentials",
        ));
    }
    let authorization = request.headers().get(AUTHORIZATION).and_then(|value| value.to_str().ok());
    let (client_id, secret) = authorization.and_then(parse_basic).unwrap_or((grant.client_id, grant.client_secret));
    let work = app.run(|admin| async move { admin.team.exchange(&client_id, &secret, OAUTH_TTL).await });
    match work.await? {
        Ok((token, ends_ms)) => {
            let expires_in = ends_ms.saturating_sub(app.admin.node.now_ms()) / 1000;
            Ok(no_store().json(Granted { access_token: token, token_type: "Bearer", expires_in }))
        }
        Err(problem) if problem.status == 401 => {
            Ok(oauth_error(StatusCode::UNAUTHORIZED, "invalid_client", &problem.detail))
        }
        Err(problem) => Err(problem),
    }
}

/// Returns the username and password of a `Basic …` header.
fn parse_basic(value: &str) -> Option<(String, String)> {
    let (scheme, text) = value.split_once(' ')?;
    let text = scheme.eq_ignore_ascii_case("basic").then(|| STANDARD.decode(text.trim()).ok())??;
    let (name, secret) = std::str::from_utf8(&text).ok()?.split_once(':')?;
    Some((name.to_owned(), secret.to_owned()))
}

/// Builds an error in the format of RFC 6749, which OAuth clients expect.
fn oauth_error(status: StatusCode, error: &str, detail: &str) -> HttpResponse {
    let mut response = HttpResponse::build(status);
    if status == StatusCode::UNAUTHORIZED {
        response.insert_header(("www-authenticate", "Basic realm=\"onsale\""));
    }
    response.json(NotGranted { error, error_description: detail })
}

pub(crate) fn no_store() -> actix_web::HttpResponseBuilder {
    let mut response = HttpResponse::Ok();
    response.insert_header((CACHE_CONTROL, "no-store"));
    response
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn basic_credentials_are_parsed() {
        let text = STANDARD.encode("00ab12cd:onsale_00ab12cd_x");
        let credentials = parse_basic(&format!("Basic {text}"));
        assert_eq!(credentials, Some(("00ab12cd".into(), "onsale_00ab12cd_x".into())));
        assert_eq!(parse_basic("Bearer x"), None);
        assert_eq!(parse_basic("Basic ???"), None);
    }
}
