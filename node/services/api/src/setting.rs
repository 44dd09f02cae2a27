//! The error of an invalid setting, and the check of addresses that configurations and requests share.

use std::fmt;

/// A key whose value cannot be used.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Fault {
    pub key: String,
    pub why: String,
}

impl fmt::Display for Fault {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}: {}", self.key, self.why)
    }
}

impl std::error::Error for Fault {}

pub fn fault(key: &str, why: impl Into<String>) -> Fault {
    Fault {
        key: key.to_owned(),
        why: why.into(),
    }
}

/// Stands in no host's name: blanks, and what a URL has before or behind it.
fn is_foreign(letter: char) -> bool {
    letter.is_whitespace() || letter == '/'
}

pub fn check_address(key: &str, address: &str) -> Result<(), Fault> {
    let port = address
        .rsplit_once(':')
        .filter(|(host, _)| !host.is_empty() && !host.contains(is_foreign))
        .and_then(|(_, port)| port.parse::<u16>().ok());
    match port {
        Some(port) if port > 0 => Ok(()),
        _ => Err(fault(
            key,
            format!("must be host:port with a port from 1 to 65535, not {address:?}"),
        )),
    }
}
