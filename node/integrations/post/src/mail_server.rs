//! An SMTP server that was entered in a form instead of the node's configuration.

use std::sync::Arc;

use onsale_units::Message;

use crate::guard::{Allowlist, Guard};
use crate::smtp::{Mailbox, Security, Server, Smtp};
use crate::{Destination, DestinationConfig, OAuthConfig, PayloadKind, route};

/// Providers of ordinary mailboxes allow few connections at once.
const CONNECTIONS: usize = 3;

pub struct MailServer<'a> {
    pub host: &'a str,
    pub port: u16,
    pub security: Security,
    pub username: &'a str,
    pub password: &'a str,
    pub sender: &'a str,
    /// Whether an operator has set it up, so that its host may be private.
    pub is_trusted: bool,
    pub per_day: Option<u32>,
}

impl MailServer<'_> {
    /// Checks the settings without connecting. An error message starts with the name of the field.
    /// With OAuth settings, the password is not used.
    pub fn open(
        &self,
        name: &str,
        allow_private: &[String],
        oauth: Option<OAuthConfig>,
    ) -> Result<Destination, Message> {
        let mut allowlist = Allowlist::parse(allow_private)?;
        if self.is_trusted {
            allowlist = allowlist.with_host(self.host);
        }
        let token_guard = oauth.as_ref().map(|it| route::token_endpoint(&it.token_url, &allowlist)).transpose()?;
        let guard = Guard::new(self.host, self.port, &allowlist).map_err(|reason| reason.prefixed("host"))?;
        if self.security == Security::Plain && !guard.is_allowlisted() {
            return Err(onsale_units::message!("smtp.plain"));
        }
        let from = Mailbox::parse(self.sender)
            .filter(|from| !from.needs_utf8())
            .ok_or_else(|| onsale_units::message!("smtp.sender"))?;
        let config = DestinationConfig {
            name: name.into(),
            carries: PayloadKind::Email,
            to: format!("smtp://{}:{}", self.host, self.port),
            user: self.username.into(),
            secret: self.password.into(),
            from: self.sender.into(),
            oauth,
            per_day: self.per_day,
            connections: Some(CONNECTIONS),
            ..DestinationConfig::default()
        };
        let server = Server { security: self.security, from, guard, token_guard };
        let adapter = Smtp::open(&config, server)?;
        Ok((config, Arc::new(adapter)))
    }
}
