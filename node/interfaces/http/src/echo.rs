//! Echoes a request as it arrived. A *rehearsal* is a node's test of the proxies in front of it, and calls these paths.
//! They lie under the real paths, so that a proxy applies the same rules. They are not part of the API, and need a
//! token that only nodes have.

use std::time::Duration;

use actix_web::http::header::{CACHE_CONTROL, SET_COOKIE};
use actix_web::web::{self, Data, Payload, ServiceConfig};
use actix_web::{HttpRequest, HttpResponse};
use bytes::Bytes;
use futures::{StreamExt as _, stream};
use onsale_api::problem::Problem;
use onsale_api::rehearsal::Echo;
use xxhash_rust::xxh3::xxh3_64;

use crate::state::AppState;

const BODY_BYTES_MAX: usize = 8 << 20;
/// Longer than the rehearsal waits for a stream's first message.
const TIMEOUT: Duration = Duration::from_secs(10);

pub fn configure(config: &mut ServiceConfig) {
    for path in ["/v1/echo/{token}/{name}", "/payments/{provider}/{name}/echo/{token}"] {
        config.service(web::resource(path).to(serve));
    }
}

async fn serve(request: HttpRequest, app: Data<AppState>, payload: Payload) -> HttpResponse {
    if !app.admin.platform.is_echo_token(request.match_info().query("token")) {
        return refusal();
    }
    if request.match_info().query("name") == "live" {
        let messages = stream::iter([Duration::ZERO, TIMEOUT]).then(|pause| async move {
            tokio::time::sleep(pause).await;
            Ok::<_, Problem>(Bytes::from_static(b": echo\n\n"))
        });
        return crate::proxy::event_stream().streaming(messages);
    }
    match tokio::time::timeout(TIMEOUT, payload.to_bytes_limited(BODY_BYTES_MAX)).await {
        Ok(Ok(Ok(body))) => echo(&request, &app, &body),
        _ => HttpResponse::BadRequest().finish(),
    }
}

/// Answers a webhook that a rehearsal has sent. It counts as neither accepted nor rejected.
pub(crate) fn of_webhook(request: &HttpRequest, app: &AppState, body: &[u8]) -> Option<HttpResponse> {
    let rest = body.strip_prefix(Echo::WEBHOOK_PREFIX.as_bytes())?;
    let (token, _) = str::from_utf8(rest).ok()?.split_once('"')?;
    Some(if app.admin.platform.is_echo_token(token) { echo(request, app, body) } else { refusal() })
}

fn refusal() -> HttpResponse {
    HttpResponse::NotFound().insert_header(("onsale-echo", "refused")).finish()
}

fn echo(request: &HttpRequest, app: &AppState, body: &[u8]) -> HttpResponse {
    let headers = request.headers();
    let text = |name: &str| Some(headers.get(name)?.to_str().ok()?.to_owned());
    let marked = headers.iter().filter(|(_, value)| value.as_bytes() == Echo::MARK.as_bytes());
    let serial = onsale_auth::secret::random::<16>().unwrap_or_default();
    let mut response = HttpResponse::Ok();
    if request.match_info().query("name") == "cookie" {
        response.insert_header((SET_COOKIE, "onsale_echo=1; Path=/; HttpOnly; Max-Age=60"));
    }
    response.insert_header((CACHE_CONTROL, "no-store")).json(Echo {
        serial: u128::from_le_bytes(serial).to_string(),
        now_ms: app.admin.node.now_ms(),
        peer: request.peer_addr().map(|it| it.ip()),
        client: crate::checkout::buyer_address(request),
        cdn_client: text("cf-connecting-ip").or(text("true-client-ip")),
        query: request.query_string().into(),
        has_cookie: text("cookie").is_some_and(|it| it.contains("onsale_echo=1")),
        headers: marked.map(|(name, _)| name.to_string()).collect(),
        body: xxh3_64(body).to_string(),
        ..Echo::default()
    })
}
