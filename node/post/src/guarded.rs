//! An HTTP client for other URLs that users enter, under the same rules as a webhook's.

use std::time::Duration;

use ureq::Agent;
use ureq::http::Uri;

use crate::guard::{Guard, Inside};
use crate::{DestinationConfig, http};

/// Returns a client that connects only to the URL's host, which must be public or listed in `allow_private`.
pub fn guarded_agent(
    url: &str,
    allow_private: &[String],
    timeout: Duration,
) -> Result<Agent, String> {
    let url: Uri = url.parse().map_err(|_| "the URL is not valid")?;
    let is_https = url.scheme_str() == Some("https");
    let host = url.host().unwrap_or_default().trim_matches(['[', ']']);
    let port = url.port_u16().unwrap_or(if is_https { 443 } else { 80 });
    let guard = Guard::new(host, port, &Inside::read(allow_private)?)?;
    if !is_https && !guard.is_named() {
        return Err("the URL must begin with https://".into());
    }
    let config = DestinationConfig {
        timeout_ms: timeout.as_millis() as u64,
        ..Default::default()
    };
    http::agent(&config, guard)
}
