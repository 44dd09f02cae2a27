//! Finds a client's address behind trusted proxies, and counts the connections from each address.

use std::collections::HashMap;
use std::net::{IpAddr, SocketAddr};
use std::sync::{Arc, Mutex};

use hyper::HeaderMap;
use ipnet::IpNet;
use onsale_units::lock;

use crate::config::Config;

const CONNECTIONS_PER_CLIENT: u32 = 256;

/// Returns the nearest address that is not a trusted proxy. A client can forge only the entries before its own.
pub fn client(peer: IpAddr, headers: &HeaderMap, proxies: &[IpNet]) -> IpAddr {
    let lines = headers.get_all("x-forwarded-for").into_iter().rev();
    let mut hops = lines.flat_map(|line| line.as_bytes().rsplit(|byte| *byte == b','));
    let mut client = peer;
    while is_trusted(client, proxies)
        && let Some(hop) = hops.next().and_then(parse)
    {
        client = hop;
    }
    client
}

pub(crate) fn is_trusted(address: IpAddr, proxies: &[IpNet]) -> bool {
    proxies.iter().any(|range| range.contains(&address.to_canonical()))
}

/// Returns the key for limits. One IPv6 subscriber has a whole /64.
pub fn key(address: IpAddr) -> [u8; 16] {
    match address.to_canonical() {
        IpAddr::V4(address) => address.to_ipv6_mapped().octets(),
        IpAddr::V6(address) => (address.to_bits() & (u128::MAX << 64)).to_be_bytes(),
    }
}

fn parse(hop: &[u8]) -> Option<IpAddr> {
    let hop = std::str::from_utf8(hop).ok()?.trim();
    hop.parse().ok().or_else(|| Some(hop.parse::<SocketAddr>().ok()?.ip()))
}

#[derive(Default)]
pub struct OpenConnections(Mutex<HashMap<[u8; 16], u32>>);

/// Counts one connection while it lives.
pub(crate) struct ConnectionGuard(Arc<OpenConnections>, [u8; 16]);

impl ConnectionGuard {
    /// Returns `None` if the client has too many connections.
    pub fn admit(all: Arc<OpenConnections>, peer: IpAddr, config: &Config) -> Option<Self> {
        let (guard, open) = ConnectionGuard::new(all, key(peer));
        // A trusted proxy carries many clients, and a `limit_factor` of 0 turns the limit off.
        let is_exempt = is_trusted(peer, &config.trusted_proxies) || config.limit_factor == 0;
        let max = CONNECTIONS_PER_CLIENT.saturating_mul(config.limit_factor);
        (is_exempt || open <= max).then_some(guard)
    }

    /// Also returns how many connections the client now has.
    fn new(all: Arc<OpenConnections>, client: [u8; 16]) -> (ConnectionGuard, u32) {
        let mut counts = lock(&all.0);
        let count = counts.entry(client).or_default();
        *count += 1;
        (ConnectionGuard(all.clone(), client), *count)
    }
}

impl Drop for ConnectionGuard {
    fn drop(&mut self) {
        let ConnectionGuard(all, client) = &*self;
        let mut counts = lock(&all.0);
        if let Some(count @ 2..) = counts.remove(client) {
            counts.insert(*client, count - 1);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn published_shop_tells_apart_the_buyers_behind_a_local_proxy() {
        let mut headers = HeaderMap::new();
        headers.insert("x-forwarded-for", "192.0.2.9".try_into().unwrap());
        for (url, peer, expected) in [
            ("https://tickets.example", "127.0.0.1", "192.0.2.9"),
            ("https://tickets.example", "::1", "192.0.2.9"),
            ("https://tickets.example", "192.0.2.1", "192.0.2.1"),
            ("http://127.0.0.1:7600", "127.0.0.1", "127.0.0.1"),
        ] {
            let mut config = Config { public_url: url.into(), ..Config::default() };
            config.trust_local_proxy();
            assert_eq!(client(peer.parse().unwrap(), &headers, &config.trusted_proxies).to_string(), expected);
        }
    }

    #[test]
    fn only_trusted_proxies_name_the_client() {
        for (peer, forwarded, expected) in [
            ("192.0.2.1", "192.0.2.9", "192.0.2.1"),
            ("10.0.0.1", "192.0.2.9, 192.0.2.2, 10.0.0.2", "192.0.2.2"),
            ("::ffff:10.0.0.1", "é, 192.0.2.2:4000", "192.0.2.2"),
            ("10.0.0.1", "192.0.2.9, unknown", "10.0.0.1"),
            // Addresses in the same /64 have the same key.
            ("10.0.0.1", "2001:db8::1", "2001:db8::2"),
        ] {
            let mut headers = HeaderMap::new();
            headers.insert("x-forwarded-for", forwarded.as_bytes().try_into().unwrap());
            let found = client(peer.parse().unwrap(), &headers, &["10.0.0.0/8".parse().unwrap()]);
            assert_eq!(key(found), key(expected.parse().unwrap()), "{forwarded}");
        }
    }
}
