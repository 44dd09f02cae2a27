//! The section `[shop]`, which `onsale serve` and `onsale shop` both read.

use std::net::{IpAddr, SocketAddr};

use ipnet::IpNet;
use onsale_api::setting::{SettingError, check_address, invalid_setting};
use serde::{Deserialize, Serialize};
use tonic::transport::Uri;

/// An attacker who guesses the secret can forge a link to any order.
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
        let defaults = onsale_shop::Config::default();
        ShopConfig {
            enabled: true,
            address: "127.0.0.1:7600".into(),
            public_url: String::new(),
            api_key: String::new(),
            secrets: Vec::new(),
            trusted_proxies: Vec::new(),
            limit_factor: defaults.limit_factor,
            connections_max: defaults.connections_max,
        }
    }
}

impl ShopConfig {
    /// Validates and converts the section. The caller adds the nodes, and defaults for the settings that are empty.
    pub(crate) fn settings(&self) -> Result<onsale_shop::Config, SettingError> {
        check_address("shop.address", &self.address)?;
        let api_key = self.api_key.trim();
        if !api_key.is_empty() && onsale_auth::key::parse(api_key).is_none() {
            return Err(invalid_setting(
                "shop.api_key",
                "is not a valid API key. Copy all of it, beginning with onsale_",
            ));
        }
        let secrets: Vec<Vec<u8>> = self.secrets.iter().map(|it| it.trim().into()).collect();
        if secrets.iter().any(|secret| secret.len() < SECRET_MIN) {
            let reason =
                format!("must have at least {SECRET_MIN} characters each. Generate one with `openssl rand -hex 32`");
            return Err(invalid_setting("shop.secrets", reason));
        }
        if !(1..=1_000_000).contains(&self.connections_max) {
            return Err(invalid_setting("shop.connections_max", "must be 1 to 1000000"));
        }
        let proxies = self.trusted_proxies.iter().map(|it| network(it.trim()));
        Ok(onsale_shop::Config {
            public_url: self.origin()?,
            nodes: Vec::new(),
            api_key: api_key.into(),
            secrets,
            trusted_proxies: proxies.collect::<Result<_, _>>()?,
            limit_factor: self.limit_factor,
            connections_max: self.connections_max,
        })
    }

    /// Normalises `public_url` to the form of a browser's `Origin` header.
    fn origin(&self) -> Result<String, SettingError> {
        let url = self.public_url.trim().to_ascii_lowercase();
        if url.is_empty() {
            let address = self.address.parse::<SocketAddr>();
            if address.is_ok_and(|address| address.ip().is_unspecified()) {
                let reason = "is required when the shop listens on all interfaces, because emails link to it. Set it to \
                     the address that buyers open";
                return Err(invalid_setting("shop.public_url", reason));
            }
            return Ok(url);
        }
        let (scheme, host) = url.split_once("://").unwrap_or(("https", url.as_str()));
        let host = host.trim_end_matches('/');
        let host = host.strip_suffix(if scheme == "http" { ":80" } else { ":443" }).unwrap_or(host);
        let origin = format!("{scheme}://{host}");
        if !matches!(scheme, "http" | "https") || host.contains(['/', '?', '#', '@']) || origin.parse::<Uri>().is_err()
        {
            let reason =
                format!("must be a URL without a path, such as https://tickets.example, but is {:?}", self.public_url);
            return Err(invalid_setting("shop.public_url", reason));
        }
        Ok(origin)
    }
}

fn network(text: &str) -> Result<IpNet, SettingError> {
    text.parse::<IpNet>().or_else(|_| text.parse::<IpAddr>().map(IpNet::from)).map_err(|_| {
        invalid_setting(
            "shop.trusted_proxies",
            format!("{text:?} is not a valid IP address or range, such as 10.0.0.0/8"),
        )
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(text: &str) -> Result<onsale_shop::Config, SettingError> {
        toml::from_str::<ShopConfig>(text).unwrap().settings()
    }

    #[test]
    fn ordinary_spellings_are_accepted() {
        for url in ["tickets.example", "HTTPS://Tickets.Example/", "https://tickets.example:443"] {
            let text = format!("public_url = {url:?}\ntrusted_proxies = ['::1', '10.0.0.0/8']");
            let settings = read(&text).unwrap();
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
