//! The section `[shop]`, which `onsale serve` and `onsale shop` both read.

use std::net::{IpAddr, SocketAddr};

use ipnet::IpNet;
use onsale_api::setting::{Fault, check_address, fault};
use serde::{Deserialize, Serialize};
use tonic::transport::Uri;

/// A guessed secret opens every order.
const SECRET_MIN: usize = 32;

/// `config/default.toml` describes the keys.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct ShopConfig {
    pub enabled: bool,
    pub address: String,
    pub public_url: String,
    pub api_key: String,
    pub secrets: Vec<String>,
    pub trusted_proxies: Vec<String>,
    pub limit_factor: u32,
    pub connections_max: usize,
}

impl Default for ShopConfig {
    fn default() -> Self {
        let own = onsale_shop::Config::default();
        ShopConfig {
            enabled: true,
            address: "127.0.0.1:7600".into(),
            public_url: String::new(),
            api_key: String::new(),
            secrets: Vec::new(),
            trusted_proxies: Vec::new(),
            limit_factor: own.limit_factor,
            connections_max: own.connections_max,
        }
    }
}

impl ShopConfig {
    /// Checks the section and converts it. The result has no nodes yet, and lacks what the section leaves empty.
    pub(crate) fn settings(&self) -> Result<onsale_shop::Config, Fault> {
        check_address("shop.address", &self.address)?;
        let api_key = self.api_key.trim();
        if !api_key.is_empty() && onsale_auth::key::parse(api_key).is_none() {
            return Err(fault(
                "shop.api_key",
                "is not a valid API key. Copy all of it, beginning with onsale_",
            ));
        }
        let secrets: Vec<Vec<u8>> = self
            .secrets
            .iter()
            .map(|secret| secret.trim().into())
            .collect();
        if secrets.iter().any(|secret| secret.len() < SECRET_MIN) {
            let why = format!(
                "must have at least {SECRET_MIN} characters each. Generate one with `openssl rand -hex 32`"
            );
            return Err(fault("shop.secrets", why));
        }
        if !(1..=1_000_000).contains(&self.connections_max) {
            return Err(fault("shop.connections_max", "must be 1 to 1000000"));
        }
        Ok(onsale_shop::Config {
            public_url: self.origin()?,
            nodes: Vec::new(),
            api_key: api_key.into(),
            secrets,
            trusted_proxies: self
                .trusted_proxies
                .iter()
                .map(|proxy| network(proxy.trim()))
                .collect::<Result<_, _>>()?,
            limit_factor: self.limit_factor,
            connections_max: self.connections_max,
        })
    }

    /// Returns `public_url` as browsers spell an origin.
    fn origin(&self) -> Result<String, Fault> {
        let typed = self.public_url.trim().to_ascii_lowercase();
        if typed.is_empty() {
            if self
                .address
                .parse::<SocketAddr>()
                .is_ok_and(|address| address.ip().is_unspecified())
            {
                let why = "is required when the shop listens on all interfaces, because emails link to it. Set it to \
                     the address that buyers open";
                return Err(fault("shop.public_url", why));
            }
            return Ok(typed);
        }
        let (scheme, host) = typed.split_once("://").unwrap_or(("https", typed.as_str()));
        let host = host.trim_end_matches('/');
        let host = host
            .strip_suffix(if scheme == "http" { ":80" } else { ":443" })
            .unwrap_or(host);
        let origin = format!("{scheme}://{host}");
        if !matches!(scheme, "http" | "https")
            || host.contains(['/', '?', '#', '@'])
            || origin.parse::<Uri>().is_err()
        {
            let why = format!(
                "must be a URL without a path, such as https://tickets.example, but is {:?}",
                self.public_url
            );
            return Err(fault("shop.public_url", why));
        }
        Ok(origin)
    }
}

fn network(text: &str) -> Result<IpNet, Fault> {
    text.parse::<IpNet>()
        .or_else(|_| text.parse::<IpAddr>().map(IpNet::from))
        .map_err(|_| {
            fault(
                "shop.trusted_proxies",
                format!("{text:?} is not a valid IP address or range, such as 10.0.0.0/8"),
            )
        })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(text: &str) -> Result<onsale_shop::Config, Fault> {
        toml::from_str::<ShopConfig>(text).unwrap().settings()
    }

    #[test]
    fn ordinary_spellings_are_accepted() {
        for url in [
            "tickets.example",
            "HTTPS://Tickets.Example/",
            "https://tickets.example:443",
        ] {
            let settings = read(&format!(
                "public_url = {url:?}\ntrusted_proxies = ['::1', '10.0.0.0/8']"
            ))
            .unwrap();
            assert_eq!(settings.public_url, "https://tickets.example");
            assert_eq!(settings.trusted_proxies.len(), 2);
        }
    }

    #[test]
    fn errors_name_the_key_and_show_no_secret() {
        for (text, key) in [
            ("address = '0.0.0.0:80'", "public_url"),
            ("public_url = 'https://example.org/shop'", "public_url"),
            ("public_url = 'https://'", "public_url"),
            ("secrets = ['hunter2']", "secrets"),
            ("api_key = 'hunter2'", "api_key"),
            ("trusted_proxies = ['nginx']", "trusted_proxies"),
        ] {
            let error = read(text).err().unwrap();
            assert_eq!(error.key, format!("shop.{key}"));
            assert!(!error.why.contains("hunter2"));
        }
    }
}
