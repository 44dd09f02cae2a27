//! Handlers of `/v1/session`, and the cookie that stands for a browser's key. Scripts cannot read the cookie, and a download
//! or an event stream carries it without a header.

use std::sync::Arc;

use actix_web::http::Method;
use actix_web::http::header::SET_COOKIE;
use actix_web::web::Data;
use actix_web::{HttpRequest, HttpResponse};
use onsale_admin::Admin;
use onsale_api::operation::Operator;
use onsale_api::problem::{Problem, Reason};
use onsale_auth::role::{Right, Role};
use schemars::JsonSchema;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

use crate::call::{Call, Small};
use crate::cookie::must_be_meant;
use crate::login::{OF_PEOPLE, broke_off, unkept};
use crate::policy::needs;
use crate::route_table::RouteTable;
use crate::state::AppState;

type Response = Result<HttpResponse, Problem>;

/// Browsers drop a longer cookie without a word.
const COOKIE_BYTES_MAX: usize = 4_000;

#[rustfmt::skip] // A table.
pub fn rows(rows: &mut RouteTable) {
    rows.open(Method::POST, "/v1/session", |route| route.to(begin))
        .takes::<SignIn>().answers::<Session>()
        .says("Signs in and sets a session cookie for 12 hours. This request and every write with \
             the cookie require the header X-Onsale-Console.");
    rows.get("/v1/session", needs(Right::ReadEvents).by_organiser(), show)
        .answers::<Session>()
        .says("Returns the caller's role and permissions.");
    rows.open(Method::DELETE, "/v1/session", |route| route.to(end))
        .says("Signs out by removing the session cookie from the browser.");
}

/// Credentials: an API key or token, a username and password, or the secret of the link printed at first start.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct SignIn {
    key: Option<String>,
    name: Option<String>,
    password: Option<String>,
    link: Option<String>,
}

#[derive(Serialize, JsonSchema)]
pub struct Session {
    /// The key ID or username.
    key_id: String,
    /// The person's name, or the key's label or ID.
    name: String,
    has_password: bool,
    /// The first of `roles`, which has the most permissions.
    role: &'static str,
    roles: Vec<&'static str>,
    /// The organiser that the caller is limited to. Null means all events.
    organiser: Option<String>,
    rights: Vec<&'static str>,
}

impl Session {
    fn new(admin: &Admin, caller: &Operator) -> Session {
        let (name, has_password) = admin.account(caller);
        let rights = Right::ALL
            .into_iter()
            .filter(|right| caller.role.may(*right));
        Session {
            key_id: onsale_auth::username::shown(&caller.key_id, caller.organiser.as_deref())
                .into(),
            name,
            has_password,
            role: caller.role.name(),
            roles: caller.role.iter().map(Role::name).collect(),
            organiser: caller.organiser.as_deref().map(str::to_owned),
            rights: rights.map(Right::name).collect(),
        }
    }
}

/// Without `Path`, the cookie applies to `/v1` under any prefix of a proxy, if a route directly below `/v1` sets it.
fn set_cookie(
    request: &HttpRequest,
    admin: &Admin,
    name: &str,
    token: &str,
    life_s: u64,
) -> String {
    let secure = if crate::proxy::is_https(request, admin) {
        "; Secure"
    } else {
        ""
    };
    format!("{name}={token}; Max-Age={life_s}; HttpOnly; SameSite=Strict{secure}")
}

/// Reads a request of the sign-in page. An error names the expected `fields`, and never quotes the body.
pub fn secret_body<T: DeserializeOwned>(
    request: &HttpRequest,
    body: &[u8],
    fields: &str,
) -> Result<T, Problem> {
    must_be_meant(request)?;
    serde_json::from_slice(body)
        .map_err(|_| Problem::bad_request(format!("body: must contain {fields}")))
}

async fn begin(request: HttpRequest, app: Data<AppState>, Small(body): Small) -> Response {
    must_be_meant(&request)?;
    // The refusal never quotes the body, which has a secret.
    let wrong =
        || Problem::bad_request("body: must contain one of: `key`; `name` with `password`; `link`");
    let asked: SignIn = serde_json::from_slice(&body).map_err(|_| wrong())?;
    let admin = Arc::clone(&app.admin);
    let work = app.spawn(async move {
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
    signed_in(&request, &app.admin, &token)
}

/// Answers with a token's session, and sets its cookie.
pub fn signed_in(request: &HttpRequest, admin: &Admin, token: &str) -> Response {
    let caller = admin.authorize(token)?;
    if !caller.role.may(Right::ReadEvents) {
        return Err(Problem::new(
            Reason::Forbidden,
            "a partner's key works only with the gRPC API: sign in with a staff key",
        ));
    }
    let name = admin.cookie_names().into_iter().next();
    let name = name.ok_or_else(|| {
        Problem::new(
            Reason::NotReady,
            "the cluster has no signing key yet: try again shortly",
        )
    })?;
    if name.len() + token.len() > COOKIE_BYTES_MAX {
        return Err(Problem::new(
            Reason::TooLarge,
            "key: a token of more than 4,000 bytes does not fit in a cookie",
        ));
    }
    let cookie = set_cookie(request, admin, &name, token, OF_PEOPLE.as_secs());
    Ok(unkept()
        .insert_header((SET_COOKIE, cookie))
        .json(Session::new(admin, &caller)))
}

async fn show(call: Call) -> Response {
    Ok(unkept().json(Session::new(&call.app.admin, &call.operator()?)))
}

async fn end(request: HttpRequest, app: Data<AppState>) -> Response {
    must_be_meant(&request)?;
    let mut response = HttpResponse::NoContent();
    for name in app.admin.cookie_names() {
        response.append_header((SET_COOKIE, set_cookie(&request, &app.admin, &name, "", 0)));
    }
    Ok(response.finish())
}
