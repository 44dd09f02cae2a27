//! Checks the SPF, DKIM and DMARC records of a sender's domain, which large mailbox providers require of bulk senders.
//!
//! It reads only DNS. Whether the provider signs with the key, and sends from the listed addresses, shows in an email.

use std::net::SocketAddr;
use std::time::Duration;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD_NO_PAD;
use domain::base::Name;
use domain::base::iana::{Rcode, Rtype};
use domain::rdata::Txt;
use domain::resolv::StubResolver;
use domain::resolv::stub::conf::{ResolvConf, ServerConf, Transport};
use futures::future::join_all;

const TIMEOUT: Duration = Duration::from_secs(5);
/// RFC 7208, section 4.6.4.
const SPF_LOOKUPS_MAX: usize = 10;
/// A record may also stand at a parent of the sender's domain. This counts the domain itself.
const DOMAINS_MAX: usize = 4;
/// DNS cannot list a domain's selectors, so these common ones are tried.
const SELECTORS: &str =
    "selector1 selector2 google s1 s2 k1 k2 k3 default dkim mail smtp mx brevo1 mailjet resend fm1 protonmail zmail";

/// Why a record does not pass.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Fault {
    /// DNS gave no answer, for this reason.
    Lookup(String),
    /// This name has no such record.
    Missing(String),
    /// This name has several, which receivers treat as none.
    Several(String),
    /// This record has no usable policy.
    Invalid(String),
    /// The DKIM key at this name is damaged or too short.
    InvalidKey(String),
    /// SPF needs more lookups than receivers make.
    TooManyLookups,
    /// The domain may have a DKIM key, but under none of the common selectors.
    UnknownSelector,
}

pub struct Resolver(StubResolver);

impl Resolver {
    /// Uses the system's resolver if `servers` is empty.
    pub fn new(servers: &[SocketAddr]) -> Resolver {
        let mut settings = if servers.is_empty() { ResolvConf::default() } else { ResolvConf::new() };
        settings.servers.extend(servers.iter().map(|it| ServerConf::new(*it, Transport::UdpTcp)));
        settings.options.timeout = TIMEOUT;
        settings.finalize();
        Resolver(StubResolver::from_conf(settings))
    }

    /// Returns the domain's SPF record, after following those that it includes.
    pub async fn spf(&self, domain: &str) -> Result<String, Fault> {
        let own = self.only_record(domain, is_spf).await?;
        let (mut records, mut lookups) = (vec![own.to_ascii_lowercase()], 0);
        while let Some(record) = records.pop() {
            for term in record.split_whitespace().skip(1) {
                // This lets anybody send for the domain.
                if matches!(term, "all" | "+all") {
                    return Err(Fault::Invalid(record.clone()));
                }
                let term = term.trim_start_matches(['+', '-', '~', '?']);
                let (name, target) = term.split_once([':', '=', '/']).unwrap_or((term, ""));
                lookups += usize::from(matches!(name, "include" | "redirect" | "a" | "mx" | "ptr" | "exists"));
                if lookups > SPF_LOOKUPS_MAX {
                    return Err(Fault::TooManyLookups);
                }
                // A macro depends on the message.
                if matches!(name, "include" | "redirect") && !target.contains('%') {
                    records.push(self.only_record(target, is_spf).await?.to_ascii_lowercase());
                }
                if name == "all" {
                    break;
                }
            }
        }
        Ok(own)
    }

    /// Returns the name of a DKIM key. An empty `selector` tries the common ones.
    pub async fn dkim(&self, domain: &str, selector: &str) -> Result<String, Fault> {
        let selectors = if selector.is_empty() { SELECTORS } else { selector };
        let mut fault = Fault::Missing(format!("{selector}._domainkey.{domain}").trim_start_matches('.').to_owned());
        let mut invalid = None;
        for parent in with_parents(domain) {
            let names = Vec::from_iter(selectors.split(' ').map(|it| format!("{it}._domainkey.{parent}")));
            let answers = join_all(names.iter().map(|name| self.texts(name))).await;
            for (name, answer) in names.into_iter().zip(answers) {
                match answer {
                    Ok(texts) if texts.iter().flatten().any(|it| has_key(it)) => return Ok(name),
                    // An empty key has been revoked.
                    Ok(texts) if texts.iter().flatten().any(|it| tag(it, "p").is_some_and(|key| !key.is_empty())) => {
                        invalid = Some(name);
                    }
                    Ok(_) => {}
                    Err(failure) => fault = failure,
                }
            }
            // A name that does not exist has nothing below it (RFC 8020).
            if selector.is_empty() && self.texts(&format!("_domainkey.{parent}")).await?.is_some() {
                fault = Fault::UnknownSelector;
            }
        }
        Err(invalid.map_or(fault, Fault::InvalidKey))
    }

    /// Returns the DMARC record that applies to the domain.
    pub async fn dmarc(&self, domain: &str) -> Result<String, Fault> {
        for parent in with_parents(domain) {
            let record = match self.only_record(&format!("_dmarc.{parent}"), is_dmarc).await {
                Err(Fault::Missing(_)) => continue,
                result => result?,
            };
            let policy = tag(&record, "p").unwrap_or_default().to_ascii_lowercase();
            let is_valid = matches!(policy.as_str(), "none" | "quarantine" | "reject");
            return if is_valid { Ok(record) } else { Err(Fault::Invalid(record)) };
        }
        Err(Fault::Missing(format!("_dmarc.{domain}")))
    }

    async fn only_record(&self, name: &str, is_wanted: fn(&str) -> bool) -> Result<String, Fault> {
        let mut records = self.texts(name).await?.into_iter().flatten().filter(|it| is_wanted(it));
        match (records.next(), records.next()) {
            (Some(record), None) => Ok(record),
            (Some(_), Some(_)) => Err(Fault::Several(name.to_owned())),
            (None, _) => Err(Fault::Missing(name.to_owned())),
        }
    }

    /// Returns a name's TXT records, or `None` if the name does not exist.
    async fn texts(&self, name: &str) -> Result<Option<Vec<String>>, Fault> {
        let failed = |reason: &dyn std::fmt::Display| Fault::Lookup(format!("{name}: {reason}"));
        let Ok(parsed) = name.parse::<Name<Vec<u8>>>() else {
            return Ok(None);
        };
        let response = self.0.query((parsed, Rtype::TXT)).await.map_err(|error| failed(&error))?;
        let code = response.header().rcode();
        if code == Rcode::NXDOMAIN {
            return Ok(None);
        } else if code != Rcode::NOERROR {
            return Err(failed(&code));
        }
        // The resolver has followed any CNAME, so the records may have another owner.
        let mut texts = Vec::new();
        for record in response.answer().map_err(|error| failed(&error))?.limit_to::<Txt<_>>() {
            let record = record.map_err(|error| failed(&error))?;
            let bytes = Vec::from_iter(record.data().iter().flatten().copied());
            texts.push(String::from_utf8_lossy(&bytes).into_owned());
        }
        Ok(Some(texts))
    }
}

fn is_spf(text: &str) -> bool {
    text.split(' ').next().is_some_and(|it| it.eq_ignore_ascii_case("v=spf1"))
}

fn is_dmarc(text: &str) -> bool {
    text.split(';').next().and_then(|first| tag(first, "v")) == Some("DMARC1")
}

/// Returns whether a DKIM record has a whole key: Ed25519, or RSA with at least 1,024 bits (RFC 8301).
fn has_key(record: &str) -> bool {
    let text: String = tag(record, "p").unwrap_or_default().split_whitespace().collect();
    let key = STANDARD_NO_PAD.decode(text.trim_end_matches('=')).unwrap_or_default();
    if tag(record, "k").is_some_and(|it| it.eq_ignore_ascii_case("ed25519")) {
        return key.len() == 32;
    }
    // An RSA key is a DER sequence, which states its length. These two forms are for 128 bytes and more.
    match key.as_slice() {
        [0x30, 0x81, length @ 128..=255, rest @ ..] => rest.len() == usize::from(*length),
        [0x30, 0x82, high @ 1..=255, low, rest @ ..] => rest.len() == usize::from(u16::from_be_bytes([*high, *low])),
        _ => false,
    }
}

/// Reads a value from a list such as `v=DMARC1; p=none`.
fn tag<'a>(record: &'a str, name: &str) -> Option<&'a str> {
    let mut pairs = record.split(';').filter_map(|it| it.split_once('='));
    pairs.find(|(key, _)| key.trim().eq_ignore_ascii_case(name)).map(|(_, value)| value.trim())
}

/// Returns the domain and its parents, without the top level.
fn with_parents(domain: &str) -> Vec<&str> {
    let all = std::iter::successors(Some(domain), |it| Some(it.split_once('.')?.1).filter(|rest| rest.contains('.')));
    all.take(DOMAINS_MAX).collect()
}
