//! Handlers of `/v1/session`, and the cookie that stands for a browser's key. Scripts cannot read the cookie, and a download
//! or an event stream carries it without a header.

use std::sync::Arc;

use actix_web::http::Method;
use actix_web::http::header::{COOKIE, SET_COOKIE};
use actix_web::web::Data;
use actix_web::{HttpRequest, HttpResponse};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::api::Operator;
use super::door::{Call, Door, Small};
use super::log_in::{OF_PEOPLE, broke_off, unkept};
use super::problem::{Problem, Reason};
use super::rows::{Rows, needs};
use crate::access::role::Right;
use crate::serve::admin::Admin;

type Response = Result<HttpResponse, Problem>;

/// A page of another origin cannot send this header, though it may make the browser send the cookie: ports do not count
/// for `SameSite`.
const CONSOLE_HEADER: &str = "x-onsale-console";
/// Browsers drop a longer cookie without a word.
const COOKIE_BYTES_MAX: usize = 4_000;

#[rustfmt::skip] // A table.
pub fn rows(rows: &mut Rows) {
    rows.open(Method::POST, "/v1/session", |route| route.to(begin))
        .takes::<SignIn>().answers::<Session>()
        .says("Sets a cookie that stands for a key for 12 hours. This call, and each write with the cookie, needs the header X-Onsale-Console.");
    rows.get("/v1/session", needs(Right::ReadEvents).by_organiser(), show)
        .answers::<Session>()
        .says("Returns the caller's role and rights.");
    rows.open(Method::DELETE, "/v1/session", |route| route.to(end))
        .says("Removes the cookie from the browser.");
}

/// One of: a key or a token, a name with its password, the secret of a first start's link.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct SignIn {
    key: Option<String>,
    name: Option<String>,
    password: Option<String>,
    link: Option<String>,
}

#[derive(Serialize, JsonSchema)]
struct Session {
    /// The id of a key, or a person's name.
    key_id: String,
    role: &'static str,
    /// The organiser to whose events the caller is bound; null: all events.
    organiser: Option<String>,
    rights: Vec<&'static str>,
}

impl From<Operator> for Session {
    fn from(caller: Operator) -> Session {
        Session {
            key_id: caller.key_id,
            role: caller.role.name(),
            organiser: caller.organiser.as_deref().map(str::to_owned),
            rights: caller
                .role
                .rights()
                .iter()
                .map(|right| right.name())
                .collect(),
        }
    }
}

/// Returns the token in this cluster's cookie.
pub fn cookie<'r>(request: &'r HttpRequest, admin: &Admin) -> Option<&'r str> {
    // Another program's cookie on this host need not be text.
    let cookies = request
        .headers()
        .get_all(COOKIE)
        .flat_map(|line| line.as_bytes().split(|byte| *byte == b';'));
    let cookies: Vec<_> = cookies
        .filter_map(|pair| str::from_utf8(pair).ok()?.trim().split_once('='))
        .collect();
    if cookies.is_empty() {
        return None;
    }
    let named = |wanted: &String| cookies.iter().find(|(name, _)| name == wanted);
    admin
        .cookie_names()
        .iter()
        .find_map(named)
        .map(|(_, token)| *token)
}

/// Refuses a write that a page of another origin may have caused.
pub fn must_be_meant(request: &HttpRequest) -> Result<(), Problem> {
    if request.method() == Method::GET || request.headers().contains_key(CONSOLE_HEADER) {
        return Ok(());
    }
    Err(Problem::new(
        Reason::Forbidden,
        "a write in a session needs the header X-Onsale-Console",
    ))
}

fn set_cookie(admin: &Admin, name: &str, token: &str, life_s: u64) -> String {
    let secure = if admin.speaks_tls() { "; Secure" } else { "" };
    format!("{name}={token}; Path=/v1; Max-Age={life_s}; HttpOnly; SameSite=Strict{secure}")
}

async fn begin(request: HttpRequest, door: Data<Door>, Small(body): Small) -> Response {
    must_be_meant(&request)?;
    // The refusal never quotes the body, which has a secret.
    let wrong =
        || Problem::bad_request("body: must have a key, or a name and a password, or a link");
    let asked: SignIn = serde_json::from_slice(&body).map_err(|_| wrong())?;
    let admin = Arc::clone(&door.admin);
    let work = door.runtime.spawn(async move {
        match (asked.key, asked.name, asked.password, asked.link) {
            (Some(key), None, None, None) => admin.session_by_key(key.trim(), OF_PEOPLE).await,
            (None, Some(name), Some(password), None) => {
                admin.log_in(name, password, OF_PEOPLE).await
            }
            (None, None, None, Some(link)) => admin.session_by_link(&link, OF_PEOPLE).await,
            _ => Err(wrong()),
        }
    });
    let (token, _) = work.await.map_err(broke_off)??;
    let caller = door.admin.authorize(&token)?;
    if !caller.role.may(Right::ReadEvents) {
        return Err(Problem::new(
            Reason::Forbidden,
            "this is a partner's key: it sells through gRPC",
        ));
    }
    let name = door.admin.cookie_names().into_iter().next();
    let name = name.ok_or_else(|| {
        Problem::new(
            Reason::NotReady,
            "there is no key yet to sign with: ask again",
        )
    })?;
    if name.len() + token.len() > COOKIE_BYTES_MAX {
        return Err(Problem::new(
            Reason::TooLarge,
            "key: a token of more than 4,000 bytes fits no cookie",
        ));
    }
    let cookie = set_cookie(&door.admin, &name, &token, OF_PEOPLE.as_secs());
    Ok(unkept()
        .insert_header((SET_COOKIE, cookie))
        .json(Session::from(caller)))
}

async fn show(call: Call) -> Response {
    Ok(unkept().json(Session::from(call.operator()?)))
}

async fn end(request: HttpRequest, door: Data<Door>) -> Response {
    must_be_meant(&request)?;
    let mut response = HttpResponse::NoContent();
    for name in door.admin.cookie_names() {
        response.append_header((SET_COOKIE, set_cookie(&door.admin, &name, "", 0)));
    }
    Ok(response.finish())
}
