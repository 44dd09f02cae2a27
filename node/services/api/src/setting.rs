//! The error type for invalid settings, and the validation of `host:port` addresses in configurations and requests.

use std::fmt;

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SettingError {
    pub key: String,
    pub why: String,
}

impl fmt::Display for SettingError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}: {}", self.key, self.why)
    }
}

impl std::error::Error for SettingError {}

pub fn invalid_setting(key: &str, reason: impl Into<String>) -> SettingError {
    SettingError { key: key.to_owned(), why: reason.into() }
}

/// Returns whether a character cannot occur in a host name. A slash suggests that a URL was given.
fn is_forbidden(letter: char) -> bool {
    letter.is_whitespace() || letter == '/'
}

pub fn check_address(key: &str, address: &str) -> Result<(), SettingError> {
    let port = address
        .rsplit_once(':')
        .filter(|(host, _)| !host.is_empty() && !host.contains(is_forbidden))
        .and_then(|(_, port)| port.parse::<u16>().ok());
    match port {
        Some(port) if port > 0 => Ok(()),
        _ => Err(invalid_setting(key, format!("must be host:port with a port from 1 to 65535, not {address:?}"))),
    }
}
