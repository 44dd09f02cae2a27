//! The HTTP client for webhooks and SMS services. It connects only to addresses that the SSRF guard allows.

use std::io::{self, Read};
use std::time::Duration;

use jiff::Timestamp;
use jiff::fmt::rfc2822::DateTimeParser;
use ureq::http::{HeaderMap, Response, StatusCode, Uri};
use ureq::tls::{Certificate, RootCerts, TlsConfig, TlsProvider};
use ureq::unversioned::resolver::{ResolvedSocketAddrs, Resolver};
use ureq::unversioned::transport::NextTimeout;
use ureq::{Agent, Body};

use crate::guard::Guard;
use crate::{DeliveryError, DestinationConfig, trust};

pub(crate) const RESPONSE_BYTES_MAX: u64 = 64 * 1024;
const RETRY_AFTER_S_MAX: u64 = 3600;

pub fn agent(config: &DestinationConfig, guard: Guard) -> Result<Agent, String> {
    agent_for(config, onsale_outbound::Destination::Notification(Box::new(guard)))
}

pub fn agent_for(config: &DestinationConfig, destination: onsale_outbound::Destination) -> Result<Agent, String> {
    let roots: Vec<_> =
        trust::ca_certs(&config.ca_cert)?.iter().map(|root| Certificate::from_der(root).to_owned()).collect();
    let tls = TlsConfig::builder()
        .provider(TlsProvider::Rustls)
        .unversioned_rustls_crypto_provider(trust::crypto_provider())
        .root_certs(RootCerts::new_with_certs(&roots))
        .build();
    let options = onsale_outbound::Options {
        tls: Some(tls),
        timeout: Some(config.timeout()),
        idle_connections: Some(32),
        ..Default::default()
    };
    Ok(onsale_outbound::agent(destination, options))
}

impl Resolver for Guard {
    fn resolve(
        &self,
        _: &Uri,
        _: &ureq::config::Config,
        timeout: NextTimeout,
    ) -> Result<ResolvedSocketAddrs, ureq::Error> {
        let mut resolved = self.empty();
        for address in self.addresses(*timeout.after)? {
            resolved.push(address);
        }
        Ok(resolved)
    }
}

/// An HTTP response, with at most 64 KiB of its body.
pub struct Reply {
    pub status: StatusCode,
    pub body: Vec<u8>,
    /// An error if the body could not be read completely.
    pub read: io::Result<usize>,
    pub retry_after: Option<Duration>,
}

impl From<Response<Body>> for Reply {
    fn from(response: Response<Body>) -> Self {
        let (head, body) = response.into_parts();
        let mut bytes = Vec::new();
        let read = body.into_reader().take(RESPONSE_BYTES_MAX).read_to_end(&mut bytes);
        Self { status: head.status, body: bytes, read, retry_after: retry_after(&head.headers) }
    }
}

/// Returns whether a status is about one message, so that others may still be accepted.
pub(crate) fn is_rejection(status: u16) -> bool {
    // The exceptions concern the credentials, the URL, a lock or the server's load.
    matches!(status, 400..500) && !matches!(status, 401..=405 | 407 | 408 | 410 | 421 | 423 | 425 | 429)
}

impl Reply {
    pub fn failure(&self, is_final: bool, reason: String) -> DeliveryError {
        if is_final {
            return DeliveryError::Refused(reason.into());
        }
        DeliveryError::Later { why: reason.into(), after: self.retry_after }
    }
}

/// Reads `Retry-After`, which holds seconds or a date.
pub(crate) fn retry_after(headers: &HeaderMap) -> Option<Duration> {
    let value = headers.get("retry-after")?.to_str().ok()?;
    let seconds = value.parse().ok().or_else(|| {
        let until = DateTimeParser::new().parse_timestamp(value).ok()?;
        u64::try_from(until.as_second() - Timestamp::now().as_second()).ok()
    })?;
    Some(Duration::from_secs(seconds.min(RETRY_AFTER_S_MAX)))
}
