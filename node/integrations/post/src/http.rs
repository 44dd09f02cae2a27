//! The HTTP client of webhooks and SMS services. It connects only to what the guard allows.

use std::io::{self, Read};
use std::time::Duration;

use jiff::Timestamp;
use jiff::fmt::rfc2822::DateTimeParser;
use ureq::http::{Response, StatusCode, Uri};
use ureq::tls::{Certificate, RootCerts, TlsConfig, TlsProvider};
use ureq::unversioned::resolver::{ResolvedSocketAddrs, Resolver};
use ureq::unversioned::transport::NextTimeout;
use ureq::{Agent, Body};

use crate::guard::Guard;
use crate::{DestinationConfig, Undelivered, trust};

const ANSWER_BYTES_MAX: u64 = 64 * 1024;
const PAUSE_S_MAX: u64 = 3600;

pub fn agent(config: &DestinationConfig, guard: Guard) -> Result<Agent, String> {
    let roots: Vec<_> = trust::authorities(&config.authority)?
        .iter()
        .map(|root| Certificate::from_der(root).to_owned())
        .collect();
    let tls = TlsConfig::builder()
        .provider(TlsProvider::Rustls)
        .unversioned_rustls_crypto_provider(trust::cryptography())
        .root_certs(RootCerts::new_with_certs(&roots))
        .build();
    let options = outbound::Options {
        tls: Some(tls),
        timeout: Some(Duration::from_millis(config.timeout_ms)),
        idle_connections: Some(32),
        ..Default::default()
    };
    let destination = outbound::Destination::Notification(Box::new(guard));
    Ok(outbound::agent(destination, options))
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

/// A receiver's answer, with at most 64 KiB of its body.
pub struct Answer {
    pub status: StatusCode,
    pub body: Vec<u8>,
    /// An error if the body broke off.
    pub read: io::Result<usize>,
    pause: Option<Duration>,
}

impl From<Response<Body>> for Answer {
    fn from(response: Response<Body>) -> Self {
        let (head, body) = response.into_parts();
        let mut bytes = Vec::new();
        let read = body
            .into_reader()
            .take(ANSWER_BYTES_MAX)
            .read_to_end(&mut bytes);
        let after = head.headers.get("retry-after");
        Self {
            status: head.status,
            body: bytes,
            read,
            pause: after.and_then(|value| pause(value.to_str().ok()?)),
        }
    }
}

impl Answer {
    /// Checks whether the status concerns this letter alone, so that other letters can go on.
    pub fn blames_the_letter(&self) -> bool {
        let concerns_all_letters = matches!(
            self.status.as_u16(),
            401..=405 | 407 | 408 | 410 | 421 | 425 | 429
        );
        self.status.is_client_error() && !concerns_all_letters
    }

    pub fn failure(&self, is_final: bool, why: String) -> Undelivered {
        if is_final {
            return Undelivered::Refused(why);
        }
        Undelivered::Later {
            why,
            after: self.pause,
        }
    }
}

/// Reads `Retry-After`, which holds seconds or a date.
fn pause(value: &str) -> Option<Duration> {
    let pause_s = value.parse().ok().or_else(|| {
        let until = DateTimeParser::new().parse_timestamp(value).ok()?;
        u64::try_from(until.as_second() - Timestamp::now().as_second()).ok()
    })?;
    Some(Duration::from_secs(pause_s.min(PAUSE_S_MAX)))
}
