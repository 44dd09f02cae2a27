//! Support for running behind a reverse proxy that has default settings.

use std::time::Duration;

use actix_web::http::header::{CACHE_CONTROL, HeaderMap};
use actix_web::{HttpRequest, HttpResponse, HttpResponseBuilder};
use onsale_platform::Subjects;

/// Begins a response of server-sent events.
pub(crate) fn event_stream() -> HttpResponseBuilder {
    let mut response = HttpResponse::Ok();
    response.content_type("text/event-stream");
    // Without this header, nginx holds an event stream back until its buffer is full.
    response.insert_header(("x-accel-buffering", "no")).insert_header((CACHE_CONTROL, "no-store"));
    response
}

/// Longer than the minute for which most proxies reuse an idle connection.
pub(crate) const IDLE_TIMEOUT: Duration = Duration::from_secs(75);

/// Returns whether the browser uses HTTPS. Any client can claim so, which only makes its own cookies stricter.
pub(crate) fn is_https(request: &HttpRequest, admin: &Subjects) -> bool {
    admin.node.speaks_tls() || indicates_https(request.headers())
}

/// Returns whether a request names a loopback host, and shows no sign of a proxy.
pub(crate) fn is_local(request: &HttpRequest) -> bool {
    let headers = request.headers();
    let host = headers.get("host").and_then(|host| host.to_str().ok()).or(request.uri().host()).unwrap_or_default();
    let is_proxied =
        ["forwarded", "x-forwarded-for", "x-real-ip", "via"].iter().any(|name| headers.contains_key(*name));
    !is_proxied && !onsale_engine::shops::is_public(&format!("http://{host}"))
}

fn indicates_https(headers: &HeaderMap) -> bool {
    // The first entry of a list is from the proxy that is nearest to the browser.
    let first = |name: &str| {
        let list = headers.get(name).and_then(|value| value.to_str().ok());
        let entry = list.and_then(|list| list.split(',').next());
        entry.unwrap_or_default().replace([' ', '"'], "").to_ascii_lowercase()
    };
    // Proxies add no header by default, but a browser names its origin in every POST.
    first("origin").starts_with("https://")
        || first("x-forwarded-proto") == "https"
        || first("forwarded").split(';').any(|pair| pair == "proto=https")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn https_is_recognised_from_any_one_header() {
        for (name, value, expected) in [
            ("origin", "https://office.example", true),
            ("origin", "http://192.0.2.1:7200", false),
            ("x-forwarded-proto", "HTTPS, http", true),
            ("x-forwarded-proto", "http, https", false),
            ("forwarded", "for=192.0.2.1; Proto=\"https\", proto=http", true),
            ("forwarded", "host=https.example;proto=http", false),
        ] {
            let mut headers = HeaderMap::new();
            headers.insert(name.parse().unwrap(), value.parse().unwrap());
            assert_eq!(indicates_https(&headers), expected, "{name}: {value}");
        }
    }
}
