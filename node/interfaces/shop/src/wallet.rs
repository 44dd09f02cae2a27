//! `/wallet/EVENT/ORDER/LANGUAGE/v1/…`: the web service through which Apple devices keep their passes up to date. It
//! translates Apple's protocol to `SyncApplePass`. Devices send no cookies or forms, so it bypasses the route table.

use api::{ApplePassAction as Action, ApplePassResult as Answer};
use hyper::Method;
use serde_json::{Value, json};

use crate::prelude::*;

pub(crate) const PREFIX: &str = "/wallet/";

const REQUESTS: Limit = Limit::new("wallet_requests", 3000, Duration::from_secs(60));
/// Limits the downloads of each pass, because signing one is expensive.
const DOWNLOADS: Limit = Limit::new("wallet_downloads", 60, Duration::from_secs(3_600));
const LOG_ENTRIES_MAX: usize = 5;
const LOG_CHARACTERS_MAX: usize = 300;

/// Returns the URL to which the engine appends a pass's own path.
pub(crate) fn service_url(cx: &Context) -> String {
    format!("{}{PREFIX}", cx.origin())
}

pub(crate) async fn serve(cx: &Context, method: &Method, body: &[u8]) -> Response {
    answer(cx, method, body).await.unwrap_or_else(|error| {
        empty(match error {
            Error::TooMany(_) => 429,
            Error::Refused(refusal) if refusal.is_unavailable() || refusal.is("SIGNER_FAILED") => 503,
            Error::Refused(refusal) if refusal.is("BAD_REQUEST") => 400,
            _ => 404,
        })
    })
}

async fn answer(cx: &Context, method: &Method, body: &[u8]) -> Reply {
    cx.check_rate_limit(&REQUESTS, &cx.client_key(), 1)?;
    let Some(mut request) = parse(method, cx.path(), body)? else {
        return Ok(empty(200));
    };
    let token = cx.header("authorization").and_then(|it| it.strip_prefix("ApplePass "));
    request.authentication_token = token.unwrap_or_default().into();
    request.updated_since = cx.value("passesUpdatedSince").into();
    request.web_service_url = service_url(cx);
    let action = request.action();
    if action == Action::Get {
        cx.check_rate_limit(&DOWNLOADS, request.authentication_token.as_bytes(), 1)?;
    }
    let response = cx.call(request).await?;
    Ok(match (action, response.result()) {
        (_, Answer::Unauthorized | Answer::Unspecified) => empty(401),
        (_, Answer::Created) => empty(201),
        (Action::List, Answer::Unchanged) => empty(204),
        (_, Answer::Unchanged) => empty(304),
        (Action::List, Answer::Ok) => {
            Response::json(&json!({ "serialNumbers": response.serial_numbers, "lastUpdated": response.last_updated }))
        }
        // `If-Modified-Since` is ignored, because a pass can change twice within a second.
        (Action::Get, Answer::Ok) => {
            let now = jiff::Timestamp::from_millisecond(now_ms() as i64).unwrap_or_default();
            let modified = now.strftime("%a, %d %b %Y %H:%M:%S GMT").to_string();
            Response::new("application/vnd.apple.pkpass", response.pkpass).header("last-modified", &modified)
        }
        (_, Answer::Ok) => empty(200),
    })
}

/// Reads a request's path and body. Returns `None` for a device's log, which needs no call.
fn parse(method: &Method, path: &str, body: &[u8]) -> Result<Option<api::SyncApplePassRequest>, Error> {
    let segments: Vec<&str> = path.strip_prefix(PREFIX).unwrap_or_default().split('/').collect();
    let [event, order, language, "v1", rest @ ..] = segments.as_slice() else {
        return Err(Error::NotFound);
    };
    let body: Value = serde_json::from_slice(body).unwrap_or_default();
    let (action, device, pass_type, serial) = match (method.as_str(), rest) {
        ("POST", ["devices", device, "registrations", kind, serial]) => (Action::Register, *device, *kind, *serial),
        ("DELETE", ["devices", device, "registrations", kind, serial]) => (Action::Unregister, *device, *kind, *serial),
        ("GET", ["devices", device, "registrations", kind]) => (Action::List, *device, *kind, ""),
        ("GET", ["passes", kind, serial]) => (Action::Get, "", *kind, *serial),
        ("POST", ["log"]) => {
            // Anybody can send these, so they stay out of the default log.
            for entry in body["logs"].as_array().into_iter().flatten().filter_map(Value::as_str).take(LOG_ENTRIES_MAX) {
                let entry: String = entry.chars().take(LOG_CHARACTERS_MAX).collect();
                tracing::debug!(?entry, "an Apple device reported a problem with a pass");
            }
            return Ok(None);
        }
        _ => return Err(Error::NotFound),
    };
    Ok(Some(api::SyncApplePassRequest {
        event_id: event.parse().map_err(|_| Error::NotFound)?,
        order_index: order.parse().map_err(|_| Error::NotFound)?,
        language: (*language).into(),
        action: action.into(),
        device_id: device.into(),
        pass_type_id: pass_type.into(),
        serial_number: serial.into(),
        push_token: body["pushToken"].as_str().unwrap_or_default().into(),
        ..Default::default()
    }))
}

fn empty(status: u16) -> Response {
    Response::default().status(status)
}
