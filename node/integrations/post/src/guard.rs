//! Resolves a destination's host and judges the addresses. Adapters connect only to the result.

mod range;

use std::io;
use std::net::{IpAddr, SocketAddr, ToSocketAddrs};
use std::sync::{Mutex, PoisonError, mpsc};
use std::time::{Duration, Instant};

use rustls::pki_types::{DnsName, ServerName};

use range::{Range, is_inside};

/// The life of a look-up. The HTTP client asks for every letter, even on an open connection.
const LOOK_UP_LIFE: Duration = Duration::from_secs(10);

/// The parts of the network that the operator has named.
#[derive(Clone, Debug, Default)]
pub struct Inside {
    hosts: Vec<String>,
    ranges: Vec<Range>,
}

impl Inside {
    pub fn read(entries: &[String]) -> Result<Self, String> {
        let mut inside = Self::default();
        for entry in entries {
            if let Some(range) = Range::read(entry) {
                inside.ranges.push(range);
            } else if DnsName::try_from(entry.as_str()).is_ok() {
                inside.hosts.push(entry.clone());
            } else {
                return Err(format!(
                    "{entry:?} is not a host, an address or a CIDR range"
                ));
            }
        }
        Ok(inside)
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
    inside: Inside,
    last: Mutex<Option<(Instant, Vec<SocketAddr>)>>,
}

impl Guard {
    /// Judges a literal address at once. A name is judged whenever it is resolved.
    pub fn new(host: &str, port: u16, inside: &Inside) -> Result<Self, String> {
        let name = ServerName::try_from(host.to_owned())
            .map_err(|_| units::message!("smtp.host", host))?;
        let guard = Self {
            host: name,
            port,
            inside: inside.clone(),
            last: Mutex::default(),
        };
        match host.parse() {
            Ok(address) if !guard.allows(address) => Err(guard.refusal()),
            _ => Ok(guard),
        }
    }

    /// Checks whether the operator has named the host as it is written.
    pub fn is_named(&self) -> bool {
        let host = self.host.to_str();
        match host.parse() {
            Ok(address) => self.inside.covers(address),
            Err(_) => self
                .inside
                .hosts
                .iter()
                .any(|named| named.eq_ignore_ascii_case(&host)),
        }
    }

    /// Returns the allowed addresses of the host: at least one, and at most eight.
    pub fn addresses(&self, timeout: Duration) -> io::Result<Vec<SocketAddr>> {
        if let ServerName::IpAddress(address) = self.host {
            return Ok(vec![SocketAddr::new(address.into(), self.port)]);
        }
        let last = || self.last.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some((at, addresses)) = &*last()
            && at.elapsed() < LOOK_UP_LIFE
        {
            return Ok(addresses.clone());
        }
        let allowed: Vec<_> = self
            .look_up(timeout)?
            .filter(|address| self.allows(address.ip()))
            .take(8)
            .collect();
        if allowed.is_empty() {
            return Err(io::Error::other(self.refusal()));
        }
        *last() = Some((Instant::now(), allowed.clone()));
        Ok(allowed)
    }

    /// Asks the system's resolver on another thread, because it takes no deadline.
    fn look_up(&self, timeout: Duration) -> io::Result<impl Iterator<Item = SocketAddr>> {
        let wanted = (self.host.to_str().into_owned(), self.port);
        let (sender, receiver) = mpsc::channel();
        std::thread::Builder::new().spawn(move || sender.send(wanted.to_socket_addrs()))?;
        receiver
            .recv_timeout(timeout)
            .map_err(|_| io::Error::other("the DNS lookup timed out"))?
    }

    fn allows(&self, address: IpAddr) -> bool {
        !is_inside(address) || self.inside.covers(address) || self.is_named()
    }

    fn refusal(&self) -> String {
        format!(
            "{} is not a public address. To allow it, add it to notifications.allow_private",
            self.host.to_str()
        )
    }
}
