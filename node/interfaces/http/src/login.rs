//! Handlers of `/v1/log-in` and `/oauth/token`: a password or a key in, a token that stands for it out. They need no key
//! of their own.

use std::sync::Arc;
use std::time::Duration;

use actix_web::http::Method;
use actix_web::http::header::{AUTHORIZATION, CACHE_CONTROL};
use actix_web::web::Data;
use actix_web::{HttpRequest, HttpResponse};
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use onsale_api::problem::{Problem, Reason};
use onsale_api::responses::LoggedIn;
use onsale_api::text::moment_text;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::call::Small;
use crate::route_table::RouteTable;
use crate::state::AppState;

type Response = Result<HttpResponse, Problem>;

/// A working day, and a call's worth of patience.
pub const OF_PEOPLE: Duration = Duration::from_secs(12 * 3600);
const OF_PROGRAMS: Duration = Duration::from_secs(600);

#[rustfmt::skip] // A table.
pub fn rows(rows: &mut RouteTable) {
    rows.open(Method::POST, "/v1/log-in", |route| route.to(log_in))
        .takes::<LogIn>().answers::<LoggedIn>()
        .says("Exchanges a username and password for a token.");
    rows.open(Method::POST, "/oauth/token", |route| route.to(exchange))
        .takes_as::<Grant>("application/x-www-form-urlencoded").answers::<Granted>().refuses::<NotGranted<'_>>(400).refuses::<NotGranted<'_>>(401)
        .says("Exchanges an API key for a token (OAuth 2.0 client credentials). Errors use the \
             format of RFC 6749.");
}

#[derive(Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct LogIn {
    pub name: String,
    pub password: String,
}

/// A token for a person who has a password here.
pub async fn log_in(app: Data<AppState>, Small(body): Small) -> Response {
    // What was sent is never told: it has a password.
    let asked: Result<LogIn, _> = serde_json::from_slice(&body);
    let asked =
        asked.map_err(|_| Problem::bad_request("body: must be {\"name\": …, \"password\": …}"))?;
    let admin = Arc::clone(&app.admin);
    let work = app.spawn(async move { admin.log_in(asked.name, asked.password, OF_PEOPLE).await });
    let (token, ends_ms) = work.await.map_err(broke_off)??;
    Ok(unkept().json(LoggedIn {
        token,
        ends_at: moment_text(ends_ms),
    }))
}

#[derive(Deserialize, JsonSchema)]
struct Grant {
    grant_type: String,
    #[serde(default)]
    client_id: String,
    #[serde(default)]
    client_secret: String,
}

#[derive(Serialize, JsonSchema)]
struct Granted {
    access_token: String,
    token_type: &'static str,
    /// The token's lifetime in seconds.
    expires_in: u64,
}

#[derive(Serialize, JsonSchema)]
struct NotGranted<'a> {
    error: &'a str,
    error_description: &'a str,
}

/// OAuth 2.0, client credentials (RFC 6749, section 4.4): `client_id` is a key's id, `client_secret` the key.
pub async fn exchange(request: HttpRequest, app: Data<AppState>, Small(body): Small) -> Response {
    let grant: Result<Grant, _> = serde_urlencoded::from_bytes(&body);
    let Ok(grant) = grant else {
        return Ok(refused(400, "invalid_request", "grant_type is missing"));
    };
    if grant.grant_type != "client_credentials" {
        return Ok(refused(
            400,
            "unsupported_grant_type",
            "grant_type must be client_credentials",
        ));
    }
    let shown = request
        .headers()
        .get(AUTHORIZATION)
        .and_then(|value| value.to_str().ok());
    let (client_id, secret) = shown
        .and_then(basic)
        .unwrap_or((grant.client_id, grant.client_secret));
    let admin = Arc::clone(&app.admin);
    let work = app.spawn(async move { admin.exchange(&client_id, &secret, OF_PROGRAMS).await });
    match work.await.map_err(broke_off)? {
        Ok((token, ends_ms)) => {
            let left_s = ends_ms.saturating_sub(app.admin.now_ms()) / 1000;
            Ok(unkept().json(Granted {
                access_token: token,
                token_type: "Bearer",
                expires_in: left_s,
            }))
        }
        Err(problem) if problem.status == 401 => {
            Ok(refused(401, "invalid_client", &problem.detail))
        }
        Err(problem) => Err(problem),
    }
}

/// The two halves of `Basic …`.
fn basic(value: &str) -> Option<(String, String)> {
    let (scheme, text) = value.split_once(' ')?;
    let text = scheme
        .eq_ignore_ascii_case("basic")
        .then(|| STANDARD.decode(text.trim()).ok())??;
    let (name, secret) = std::str::from_utf8(&text).ok()?.split_once(':')?;
    Some((name.to_owned(), secret.to_owned()))
}

/// In the words of RFC 6749, which clients of OAuth read.
fn refused(status: u16, error: &str, why: &str) -> HttpResponse {
    let status = actix_web::http::StatusCode::from_u16(status).unwrap_or_default();
    let mut response = HttpResponse::build(status);
    if status.as_u16() == 401 {
        response.insert_header(("www-authenticate", "Basic realm=\"onsale\""));
    }
    response.json(NotGranted {
        error,
        error_description: why,
    })
}

pub fn unkept() -> actix_web::HttpResponseBuilder {
    let mut response = HttpResponse::Ok();
    response.insert_header((CACHE_CONTROL, "no-store"));
    response
}

pub fn broke_off(_panicked: tokio::task::JoinError) -> Problem {
    Problem::new(
        Reason::Internal,
        "the request failed unexpectedly: check the node's log",
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn credentials_are_read_as_clients_send_them() {
        let text = STANDARD.encode("00ab12cd:onsale_00ab12cd_x");
        let read = basic(&format!("Basic {text}"));
        assert_eq!(read, Some(("00ab12cd".into(), "onsale_00ab12cd_x".into())));
        assert_eq!(basic("Bearer x"), None);
        assert_eq!(basic("Basic ???"), None);
    }
}
