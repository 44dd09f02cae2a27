//! Delivers a letter as a signed HTTP request and judges the answer.

use std::io::Read;
use std::time::Duration;

use jiff::Timestamp;
use jiff::fmt::rfc2822::DateTimeParser;
use payments::signature::standard::{Key, sign};
use serde_json::Value;
use ureq::http::{Response, Uri};
use ureq::tls::{Certificate, RootCerts, TlsConfig, TlsProvider};
use ureq::unversioned::resolver::{ResolvedSocketAddrs, Resolver};
use ureq::unversioned::transport::{DefaultConnector, NextTimeout};
use ureq::{Agent, Body};

use crate::guard::Guard;
use crate::{
    Adapter, Carries, DestinationConfig, Letter, Receipt, Undelivered, envelope, text, trust,
};

const ANSWER_BYTES_MAX: u64 = 64 * 1024;
const REFERENCE_BYTES_MAX: usize = 128;
const PAUSE_S_MAX: u64 = 3600;

pub struct Webhook {
    agent: Agent,
    uri: Uri,
    key: Key,
    carries: Carries,
}

impl Webhook {
    pub fn open(config: &DestinationConfig, uri: Uri, guard: Guard) -> Result<Self, String> {
        let roots: Vec<_> = trust::authorities(&config.authority)?
            .iter()
            .map(|root| Certificate::from_der(root).to_owned())
            .collect();
        let tls = TlsConfig::builder()
            .provider(TlsProvider::Rustls)
            .unversioned_rustls_crypto_provider(trust::cryptography())
            .root_certs(RootCerts::new_with_certs(&roots))
            .build();
        let settings = Agent::config_builder()
            .tls_config(tls)
            .proxy(None)
            .max_redirects(0)
            .http_status_as_error(false)
            .max_idle_connections(32)
            .max_idle_connections_per_host(32)
            .timeout_global(Some(Duration::from_millis(config.timeout_ms)))
            .user_agent(concat!("onsale/", env!("CARGO_PKG_VERSION")))
            .build();
        Ok(Self {
            agent: Agent::with_parts(settings, DefaultConnector::default(), guard),
            uri,
            key: Key::read(&config.secret),
            carries: config.carries,
        })
    }
}

impl Adapter for Webhook {
    fn deliver(&self, letter: &Letter) -> Result<Receipt, Undelivered> {
        if !letter.id.bytes().all(|byte| byte.is_ascii_graphic()) {
            return Err(Undelivered::refused("the letter's id is not visible ASCII"));
        }
        let body = envelope::encode(letter, self.carries)?;
        let now_s = Timestamp::now().as_second().to_string();
        let signature = sign(self.key.secret(), &letter.id, &now_s, &body);
        let request = self
            .agent
            .post(&self.uri)
            .header(
                "content-type",
                "application/cloudevents+json; charset=utf-8",
            )
            .header("webhook-id", &letter.id)
            .header("webhook-timestamp", now_s)
            .header("webhook-signature", signature);
        judge(request.send(&body).map_err(Undelivered::later)?)
    }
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

fn judge(answer: Response<Body>) -> Result<Receipt, Undelivered> {
    let (head, body) = answer.into_parts();
    let mut bytes = Vec::new();
    let read = body
        .into_reader()
        .take(ANSWER_BYTES_MAX)
        .read_to_end(&mut bytes);
    if head.status.is_success() {
        // The lost part may have held a reference, which the next attempt fetches.
        read.map_err(Undelivered::later)?;
        return Ok(Receipt {
            reference: reference(&bytes).unwrap_or_default(),
        });
    }
    let status = head.status.as_u16();
    let why = text::excerpt(&format!(
        "HTTP {status} {}",
        String::from_utf8_lossy(&bytes)
    ));
    let concerns_all_letters = matches!(status, 401..=405 | 407 | 408 | 410 | 421 | 425 | 429);
    if head.status.is_client_error() && !concerns_all_letters {
        return Err(Undelivered::Refused(why));
    }
    let after = head
        .headers
        .get("retry-after")
        .and_then(|value| pause(value.to_str().ok()?));
    Err(Undelivered::Later { why, after })
}

fn reference(body: &[u8]) -> Option<String> {
    let answer: Value = serde_json::from_slice(body).ok()?;
    let reference = answer["reference"].as_str()?;
    (reference.len() <= REFERENCE_BYTES_MAX).then(|| text::line(reference))
}

/// Reads `Retry-After`, which holds seconds or a date.
fn pause(value: &str) -> Option<Duration> {
    let pause_s = value.parse().ok().or_else(|| {
        let until = DateTimeParser::new().parse_timestamp(value).ok()?;
        u64::try_from(until.as_second() - Timestamp::now().as_second()).ok()
    })?;
    Some(Duration::from_secs(pause_s.min(PAUSE_S_MAX)))
}
