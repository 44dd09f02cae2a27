//! Reserves ports for nodes that are not yet running.
//!
//! A port stays unbound until its node listens on it, so two clusters that start at once could choose the same one. To
//! prevent that, choosing a TCP port also binds the UDP port of the same number, as a lock between processes.

use std::collections::VecDeque;
use std::io;
use std::net::{TcpListener, UdpSocket};
use std::sync::Mutex;

use onsale_units::lock;
use rand::{RngExt as _, rngs::StdRng};

/// Lies below the kernel's ephemeral range, so that outgoing connections cannot take the ports of a restarting node.
const RANGE: std::ops::Range<u16> = 10_000..32_000;
/// Each claim is an open file, so only the latest are kept.
const CLAIMS_MAX: usize = 96;

/// Reserves three unused ports, skipping those for which `is_taken` returns true.
pub fn reserve(is_taken: impl Fn(u16) -> bool) -> io::Result<[u16; 3]> {
    let mut rng: StdRng = rand::make_rng();
    let mut found = Vec::with_capacity(3);
    let mut last = io::Error::from(io::ErrorKind::AddrInUse);
    for _ in 0..1000 {
        let port = rng.random_range(RANGE);
        if is_taken(port) {
            continue;
        }
        match claim(port) {
            Ok(()) => found.push(port),
            Err(error) => last = error,
        }
        if let [first, second, third] = found[..] {
            return Ok([first, second, third]);
        }
    }
    Err(last)
}

fn claim(port: u16) -> io::Result<()> {
    static CLAIMS: Mutex<VecDeque<UdpSocket>> = Mutex::new(VecDeque::new());
    let claim = UdpSocket::bind(("127.0.0.1", port))?;
    TcpListener::bind(("127.0.0.1", port))?;
    let mut claims = lock(&CLAIMS);
    if claims.len() == CLAIMS_MAX {
        claims.pop_front();
    }
    claims.push_back(claim);
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ports_are_distinct_and_not_taken() {
        let [first, second, third] = reserve(|port| port % 2 == 0).unwrap();
        assert!(first != second && second != third && third != first);
        assert!([first, second, third].iter().all(|port| port % 2 == 1));
    }

    #[test]
    fn reserved_port_cannot_be_claimed_again() {
        for port in reserve(|_| false).unwrap() {
            assert_eq!(claim(port).unwrap_err().kind(), io::ErrorKind::AddrInUse);
        }
    }
}
