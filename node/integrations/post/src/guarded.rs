//! HTTP clients for user-supplied URLs, with the same protection against request forgery (SSRF) as webhooks.

use std::sync::{Arc, Mutex};
use std::time::Duration;

use onsale_units::{Message, lock};
use ureq::Agent;
use ureq::http::Uri;
use ureq::unversioned::resolver::{ResolvedSocketAddrs, Resolver};
use ureq::unversioned::transport::NextTimeout;

use crate::guard::{Allowlist, Guard};
use crate::{DestinationConfig, http};

/// Returns a client for an organiser's single sign-on. It connects only to the URL's host, which must be public or
/// listed in `allow_private`.
pub fn guarded_agent(url: &str, allow_private: &[String], timeout: Duration) -> Result<Agent, Message> {
    let config = DestinationConfig { timeout_ms: Some(timeout.as_millis() as u64), ..Default::default() };
    let guard = AddressGuard::new(allow_private)?.guard(url)?;
    Ok(http::agent_for(&config, onsale_outbound::Destination::OrganiserSignOn(Box::new(guard)))?)
}

/// The resolver of a client that calls several hosts, each of which must be public or listed in `allow_private`.
#[derive(Debug)]
pub struct AddressGuard {
    allowlist: Allowlist,
    /// The last origin and its guard, which caches the lookup.
    last: Mutex<Option<(String, Arc<Guard>)>>,
}

impl AddressGuard {
    pub fn new(allow_private: &[String]) -> Result<AddressGuard, String> {
        Ok(AddressGuard { allowlist: Allowlist::parse(allow_private)?, last: Mutex::default() })
    }

    /// Checks a URL as far as that is possible without a lookup.
    pub fn check(&self, url: &str) -> Result<(), Message> {
        self.guard(url).map(drop)
    }

    /// Returns the allowed addresses of a URL's host, for a client that makes its own connections.
    pub fn addresses(&self, url: &str, timeout: Duration) -> Result<Vec<std::net::SocketAddr>, String> {
        self.guard(url).map_err(Message::into_text)?.addresses(timeout).map_err(|error| error.to_string())
    }

    fn guard(&self, url: &str) -> Result<Guard, Message> {
        let url: Uri = url.parse().map_err(|_| "the URL is not valid")?;
        let is_https = url.scheme_str() == Some("https");
        let host = url.host().unwrap_or_default().trim_matches(['[', ']']);
        let port = url.port_u16().unwrap_or(if is_https { 443 } else { 80 });
        let guard = Guard::new(host, port, &self.allowlist)?;
        if !is_https && !guard.is_allowlisted() {
            return Err("the URL must begin with https://".into());
        }
        Ok(guard)
    }
}

impl Resolver for AddressGuard {
    fn resolve(
        &self,
        url: &Uri,
        config: &ureq::config::Config,
        timeout: NextTimeout,
    ) -> Result<ResolvedSocketAddrs, ureq::Error> {
        let authority = url.authority().map_or("", |it| it.as_str());
        let origin = format!("{}://{authority}", url.scheme_str().unwrap_or_default());
        let mut last = lock(&self.last);
        let guard = match &*last {
            Some((cached, guard)) if *cached == origin => Arc::clone(guard),
            _ => Arc::new(self.guard(&origin).map_err(std::io::Error::other)?),
        };
        *last = Some((origin, Arc::clone(&guard)));
        drop(last);
        guard.resolve(url, config, timeout)
    }
}
