//! The section `[https]`, and the hosts that follow from it and from the two public URLs.

use std::collections::BTreeMap;
use std::path::PathBuf;

use hyper::Uri;
use onsale_api::setting::{SettingError, check_address, invalid_setting};
use serde::{Deserialize, Serialize};

use super::Config;

/// `config/default.toml` describes the keys.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct HttpsConfig {
    pub enabled: bool,
    pub address: String,
    pub http_address: String,
    pub shop_aliases: Vec<String>,
    pub console_aliases: Vec<String>,
    pub email: String,
    pub acme_directory: String,
    pub acme_ca_cert: PathBuf,
}

impl Default for HttpsConfig {
    fn default() -> Self {
        HttpsConfig {
            enabled: false,
            address: "[::]:443".into(),
            http_address: "[::]:80".into(),
            shop_aliases: Vec::new(),
            console_aliases: Vec::new(),
            email: String::new(),
            acme_directory: "https://acme-v02.api.letsencrypt.org/directory".into(),
            acme_ca_cert: PathBuf::new(),
        }
    }
}

/// What a host serves.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Site {
    Shop,
    ShopAlias,
    Console,
    ConsoleAlias,
}

impl HttpsConfig {
    /// Validates the section, and returns the hosts to serve. There are none if it is disabled.
    pub fn hosts(&self, config: &Config) -> Result<BTreeMap<String, Site>, SettingError> {
        let mut hosts = BTreeMap::new();
        if !self.enabled {
            return Ok(hosts);
        }
        self.check(config)?;
        let shop = [config.shop.settings()?.public_url];
        let console = [config.http.public_url.clone()];
        for (key, names, site) in [
            ("shop.public_url", &shop[..], Site::Shop),
            ("http.public_url", &console[..], Site::Console),
            ("https.shop_aliases", &self.shop_aliases[..], Site::ShopAlias),
            ("https.console_aliases", &self.console_aliases[..], Site::ConsoleAlias),
        ] {
            for name in names {
                let is_url = matches!(site, Site::Shop | Site::Console);
                if is_url && !name.trim().to_lowercase().starts_with("https://") {
                    return Err(invalid_setting(key, "must begin with https:// when https.enabled is true"));
                }
                let host = domain(name).map_err(|reason| invalid_setting(key, reason))?;
                if hosts.insert(host, site).is_some() {
                    let reason = format!(
                        "{name} is used twice. The shop, the console and each alias need a domain of their own"
                    );
                    return Err(invalid_setting(key, reason));
                }
            }
        }
        Ok(hosts)
    }

    fn check(&self, config: &Config) -> Result<(), SettingError> {
        if !config.cluster.is_single_node() || !config.shop.enabled {
            let reason = "needs a single node that runs the shop. Otherwise, use a reverse proxy";
            return Err(invalid_setting("https.enabled", reason));
        }
        check_address("https.address", &self.address)?;
        check_address("https.http_address", &self.http_address)?;
        let directory = self.acme_directory.parse::<Uri>();
        if !directory.is_ok_and(|it| it.scheme_str() == Some("https")) {
            return Err(invalid_setting("https.acme_directory", "must be a URL that begins with https://"));
        }
        match onsale_units::email::to_ascii(&self.email) {
            Err(reason) if !self.email.is_empty() => {
                Err(invalid_setting("https.email", format!("is not a valid email address: {reason}")))
            }
            _ => Ok(()),
        }
    }
}

/// Returns the ASCII form of a domain, which may be written as a URL.
pub fn domain(input: &str) -> Result<String, String> {
    let text = input.trim().to_ascii_lowercase();
    let text = text.strip_prefix("https://").or(text.strip_prefix("http://")).unwrap_or(&text);
    let text = text.trim_end_matches('/').trim_end_matches(":443").trim_end_matches('.');
    let domain = onsale_units::email::ascii_domain(text).filter(|it| it.contains('.') && it.len() < 250);
    domain.ok_or_else(|| {
        format!("{input:?} is not a valid domain. Use a name such as tickets.example, without a port or a path")
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn domain_is_accepted_in_any_ordinary_spelling() {
        for input in [" HTTPS://Tickets.Example/ ", "http://tickets.example", "tickets.example.:443"] {
            assert_eq!(domain(input).unwrap(), "tickets.example");
        }
        assert_eq!(domain("BÜCHER.example").unwrap(), "xn--bcher-kva.example");
        for input in ["", "localhost", "192.0.2.1", "*.a.example", "a.example/shop", "a.example:8443", "../a.example"] {
            assert!(domain(input).is_err(), "{input}");
        }
    }

    #[test]
    fn errors_name_the_key() {
        let valid = "shop.public_url = 'a.example'\nhttp.public_url = 'https://b.example'\n[https]\nenabled = true\n#";
        let read = |text: &str| Config::validate(text, "node.toml".as_ref());
        assert!(read(valid).unwrap().https.enabled);
        for (from, to, expected) in [
            ("b.example", "A.example", "is used twice"),
            ("b.example", "b.example/office", "http.public_url"),
            ("'a.example", "'http://a.example", "shop.public_url"),
            ("#", "shop_aliases = ['b.example']", "https.shop_aliases"),
            ("#", "acme_directory = 'http://ca.example'", "https.acme_directory"),
            ("#", "email = 'nobody'", "https.email"),
            ("#", "port = 1", "line 5: https.port"),
            ("[https]", "shop.enabled = false\n[https]", "https.enabled"),
        ] {
            let error = read(&valid.replace(from, to)).unwrap_err().to_string();
            assert!(error.contains(expected), "{error}");
        }
    }
}
