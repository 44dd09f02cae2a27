//! Guards against server-side request forgery (SSRF). It resolves a destination's host and drops private addresses that
//! the operator has not allowed. Adapters connect only to the remaining ones.

mod range;

use std::io;
use std::net::{IpAddr, SocketAddr, ToSocketAddrs};
use std::sync::{Mutex, mpsc};
use std::time::{Duration, Instant};

use onsale_units::{Message, lock};
use rustls::pki_types::{DnsName, ServerName};
use tokio::sync::{Semaphore, oneshot};

use range::{Range, is_private};

/// How long a DNS result is cached. The HTTP client resolves for every request, even on an open connection.
const DNS_TTL: Duration = Duration::from_secs(10);
const DNS_TIMED_OUT: &str = "the DNS lookup timed out";

/// Bounds the threads that wait for the system resolver on behalf of asynchronous callers.
static LOOKUPS: Semaphore = Semaphore::const_new(32);

/// The private hosts and address ranges that the operator allows.
#[derive(Clone, Debug, Default)]
pub struct Allowlist {
    hosts: Vec<String>,
    ranges: Vec<Range>,
    /// Whether it guards a destination of the configuration file, which has a setting of its own.
    is_for_destination: bool,
}

impl Allowlist {
    pub fn parse(entries: &[String]) -> Result<Self, String> {
        let mut allowlist = Self::default();
        for entry in entries {
            if let Some(range) = Range::parse(entry) {
                allowlist.ranges.push(range);
            } else if DnsName::try_from(entry.as_str()).is_ok() {
                allowlist.hosts.push(entry.clone());
            } else {
                return Err(format!("{entry:?} is not a host, an address or a CIDR range"));
            }
        }
        Ok(allowlist)
    }

    /// Adds one host, for a single receiver that the operator has chosen.
    pub(crate) fn with_host(mut self, host: &str) -> Self {
        match Range::parse(host) {
            Some(range) => self.ranges.push(range),
            None => self.hosts.push(host.into()),
        }
        self
    }

    pub(crate) fn for_destination(&self) -> Self {
        Self { is_for_destination: true, ..self.clone() }
    }

    /// Says how to allow a host. It names the narrowest setting that applies.
    pub(crate) fn remedy(&self) -> &'static str {
        if self.is_for_destination {
            "An operator can set allow_private = true in the destination"
        } else {
            "An operator can add it to notifications.allow_private"
        }
    }

    fn covers(&self, address: IpAddr) -> bool {
        self.ranges.iter().any(|range| range.contains(address))
    }
}

/// The source of addresses for one destination.
#[derive(Debug)]
pub struct Guard {
    pub host: ServerName<'static>,
    port: u16,
    allowlist: Allowlist,
    cache: Mutex<Option<(Instant, Vec<SocketAddr>)>>,
}

impl Guard {
    /// Checks an IP address immediately. A host name is checked whenever it is resolved.
    pub fn new(host: &str, port: u16, allowlist: &Allowlist) -> Result<Self, Message> {
        let name = ServerName::try_from(host.to_owned()).map_err(|_| onsale_units::message!("smtp.host", host))?;
        let guard = Self { host: name, port, allowlist: allowlist.clone(), cache: Mutex::default() };
        match host.parse() {
            Ok(address) if !guard.allows(address) => Err(guard.refusal().into()),
            _ => Ok(guard),
        }
    }

    /// Returns whether the host itself is on the allowlist, without resolving it.
    pub(crate) fn is_allowlisted(&self) -> bool {
        let host = self.host.to_str();
        match host.parse() {
            Ok(address) => self.allowlist.covers(address),
            Err(_) => (self.allowlist.hosts.iter()).any(|it| it.eq_ignore_ascii_case(&host)),
        }
    }

    /// Returns the allowed addresses of the host: at least one, and at most eight.
    pub fn addresses(&self, timeout: Duration) -> io::Result<Vec<SocketAddr>> {
        match self.known_addresses() {
            Some(addresses) => Ok(addresses),
            None => self.keep_allowed(self.look_up(timeout)?),
        }
    }

    /// Like `addresses`, without blocking. It avoids the runtime's blocking threads, which slow DNS could exhaust.
    pub(crate) async fn await_addresses(&self, timeout: Duration) -> io::Result<Vec<SocketAddr>> {
        if let Some(addresses) = self.known_addresses() {
            return Ok(addresses);
        }
        let target = (self.host.to_str().into_owned(), self.port);
        let lookup = async move {
            let permit = LOOKUPS.acquire().await;
            let (sender, receiver) = oneshot::channel();
            std::thread::Builder::new().name("dns".into()).spawn(move || {
                let _permit = permit;
                let _ = sender.send(target.to_socket_addrs());
            })?;
            receiver.await.map_err(io::Error::other)?
        };
        let found = tokio::time::timeout(timeout, lookup).await.map_err(|_| io::Error::other(DNS_TIMED_OUT))?;
        self.keep_allowed(found?)
    }

    fn known_addresses(&self) -> Option<Vec<SocketAddr>> {
        if let ServerName::IpAddress(address) = self.host {
            return Some(vec![SocketAddr::new(address.into(), self.port)]);
        }
        lock(&self.cache).as_ref().filter(|(at, _)| at.elapsed() < DNS_TTL).map(|(_, addresses)| addresses.clone())
    }

    fn keep_allowed(&self, found: impl Iterator<Item = SocketAddr>) -> io::Result<Vec<SocketAddr>> {
        let allowed: Vec<_> = found.filter(|address| self.allows(address.ip())).take(8).collect();
        if allowed.is_empty() {
            return Err(io::Error::other(self.refusal()));
        }
        *lock(&self.cache) = Some((Instant::now(), allowed.clone()));
        Ok(allowed)
    }

    /// Runs the system resolver on another thread, because it has no timeout.
    fn look_up(&self, timeout: Duration) -> io::Result<impl Iterator<Item = SocketAddr>> {
        let target = (self.host.to_str().into_owned(), self.port);
        let (sender, receiver) = mpsc::channel();
        std::thread::Builder::new().spawn(move || sender.send(target.to_socket_addrs()))?;
        receiver.recv_timeout(timeout).map_err(|_| io::Error::other(DNS_TIMED_OUT))?
    }

    fn allows(&self, address: IpAddr) -> bool {
        !is_private(address) || self.allowlist.covers(address) || self.is_allowlisted()
    }

    fn refusal(&self) -> String {
        format!("{} is not a public address. {}", self.host.to_str(), self.allowlist.remedy())
    }
}
