//! Parses a destination's `to` URL and validates the settings that depend on it. Errors start with the setting's key.
//!
//! A `Guard` prevents connections to private addresses that are not on the allowlist. `config.carries` is the kind of
//! notification that the destination receives.

use std::net::IpAddr;
use std::path::PathBuf;

use onsale_payments::signature::standard::Key;
use onsale_units::Message;
use ureq::http::Uri;

use crate::guard::{Allowlist, Guard};
use crate::sms::{self, SmsService};
use crate::smtp::{Mailbox, Security, Server};
use crate::{DestinationConfig, PayloadKind};

const INVALID_URL: &str = "to: must be a URL that begins with https://, http://, smtps://, smtp:// or file:";

/// The validated transport and address of a destination.
pub enum Route {
    Webhook(Uri, Guard),
    Sms(SmsService, Uri, Guard),
    Smtp(Box<Server>),
    Directory(PathBuf),
}

impl Route {
    pub fn parse(config: &DestinationConfig, allowlist: &Allowlist) -> Result<Route, String> {
        sms::check(config)?;
        if config.oauth.is_some() && !config.to.starts_with("smtp") {
            return Err("oauth: applies only to an SMTP server".into());
        }
        if let Some(path) = config.to.strip_prefix("file:") {
            return directory(config, path);
        }
        let uri: Uri = config.to.parse().map_err(|_| INVALID_URL)?;
        let guard = |port| guard(&uri, port, allowlist).map_err(Message::into_text);
        match uri.scheme_str() {
            Some("https") => webhook(config, guard(443)?, uri, allowlist),
            Some("http") => webhook(config, guard(80)?, uri, allowlist),
            Some("smtps") => smtp(config, guard(465)?, &uri, allowlist),
            Some("smtp") => smtp(config, guard(587)?, &uri, allowlist),
            _ => Err(INVALID_URL.into()),
        }
    }
}

/// Returns a URL's host, without the brackets of an IPv6 address.
pub fn host_of(url: &str) -> Option<String> {
    Some(url.parse::<Uri>().ok()?.host()?.trim_matches(['[', ']']).into())
}

/// Returns whether a destination's `to` is a directory or a loopback address.
pub fn is_on_this_machine(to: &str) -> bool {
    let is_loopback = |host: String| host == "localhost" || host.parse::<IpAddr>().is_ok_and(|it| it.is_loopback());
    to.starts_with("file:") || host_of(to).is_some_and(is_loopback)
}

fn guard(uri: &Uri, default_port: u16, allowlist: &Allowlist) -> Result<Guard, Message> {
    let authority = uri.authority().ok_or(INVALID_URL)?;
    if authority.as_str().contains('@') {
        return Err("to: must not contain a username or password".into());
    }
    let port = match authority.port_u16() {
        None if authority.as_str() == authority.host() => default_port,
        None | Some(0) => return Err("to: the port must be 1 to 65535".into()),
        Some(port) => port,
    };
    let host = authority.host().trim_matches(['[', ']']);
    Guard::new(host, port, allowlist).map_err(|cause| cause.prefixed("to"))
}

fn webhook(config: &DestinationConfig, guard: Guard, uri: Uri, allowlist: &Allowlist) -> Result<Route, String> {
    if uri.scheme_str() == Some("http") {
        if !guard.is_allowlisted() {
            let remedy = allowlist.remedy();
            return Err(format!("to: http:// requires an allowed private host, so use https://. {remedy}"));
        }
        require_unset("http://", &[("ca_cert", &config.ca_cert)])?;
    }
    if let Some(service) = config.service {
        return Ok(Route::Sms(service, uri, guard));
    }
    require_unset("a webhook", &[("user", &config.user), ("from", &config.from)])?;
    let key = Key::read(&config.secret);
    if key.secret().is_empty() {
        return Err("secret: a webhook needs a shared secret for its signatures".into());
    }
    // `Key::read` falls back to the literal text if the base64 is invalid.
    if config.secret.starts_with("whsec_") && key.secret() == config.secret.as_bytes() {
        return Err("secret: whsec_ must be followed by base64".into());
    }
    Ok(Route::Webhook(uri, guard))
}

fn smtp(config: &DestinationConfig, guard: Guard, uri: &Uri, allowlist: &Allowlist) -> Result<Route, String> {
    if config.carries != PayloadKind::Email {
        return Err("carries: must be \"email\" for an SMTP server".into());
    }
    if uri.path().len() > 1 || uri.query().is_some() {
        return Err("to: an SMTP URL must contain only a host and a port".into());
    }
    let mut token_guard = None;
    if let Some(oauth) = &config.oauth {
        oauth.check()?;
        require_unset("OAuth", &[("secret", &config.secret)])?;
        if config.user.is_empty() {
            return Err("user: must be the address of the mailbox that OAuth gives access to".into());
        }
        if !oauth.token_url.is_empty() {
            token_guard = Some(token_endpoint(&oauth.token_url, allowlist).map_err(Message::into_text)?);
        }
    } else if config.user.is_empty() != config.secret.is_empty() {
        return Err("user: must be set together with secret or oauth".into());
    }
    let from = Mailbox::parse(&config.from)
        .filter(|from| !from.needs_utf8())
        .ok_or("from: must be `address` or `Name <address>`, with only ASCII before the @")?;
    // Only an allowlisted host without a configured CA certificate may be used without TLS.
    let security = if uri.scheme_str() == Some("smtps") {
        Security::Tls
    } else if guard.is_allowlisted() && config.ca_cert.is_empty() {
        Security::Plain
    } else {
        Security::StartTls
    };
    Ok(Route::Smtp(Box::new(Server { security, from, guard, token_guard })))
}

pub fn token_endpoint(url: &str, allowlist: &Allowlist) -> Result<Guard, Message> {
    const INVALID: &str = "oauth.token_url: must begin with https://, or with http:// for an allowed private host";
    let uri: Uri = url.parse().map_err(|_| INVALID)?;
    let (default_port, is_encrypted) = match uri.scheme_str() {
        Some("https") => (443, true),
        Some("http") => (80, false),
        _ => return Err(INVALID.into()),
    };
    let guard = guard(&uri, default_port, allowlist)
        .map_err(|reason| Message::quoting(reason.replacen("to:", "oauth.token_url:", 1), reason.ids()))?;
    if is_encrypted || guard.is_allowlisted() { Ok(guard) } else { Err(INVALID.into()) }
}

fn directory(config: &DestinationConfig, path: &str) -> Result<Route, String> {
    if path.is_empty() {
        return Err("to: file: must be followed by a directory".into());
    }
    require_unset(
        "a directory",
        &[("secret", &config.secret), ("user", &config.user), ("from", &config.from), ("ca_cert", &config.ca_cert)],
    )?;
    Ok(Route::Directory(path.into()))
}

fn require_unset(route: &str, keys: &[(&str, &str)]) -> Result<(), String> {
    match keys.iter().find(|(_, value)| !value.is_empty()) {
        Some((key, _)) => Err(format!("{key}: has no effect for {route}")),
        None => Ok(()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn public_mail_server_needs_starttls() {
        let config = DestinationConfig {
            carries: PayloadKind::Email,
            to: "smtp://mail.example".into(),
            from: "a@shop.example".into(),
            ..Default::default()
        };
        let route = Route::parse(&config, &Allowlist::default());
        assert!(matches!(route, Ok(Route::Smtp(server)) if server.security == Security::StartTls));
    }
}
