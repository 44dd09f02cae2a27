//! An organiser's mail server as JSON, and its validation.

use onsale_log::v1 as pb;
use onsale_units::message;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::problem::{Problem, invalid};
use crate::requests::{require_text, validate_text};

const PASSWORD_BYTES_MAX: usize = 1024;
const SECRET_BYTES_MAX: usize = 4_096;

/// An SMTP server.
#[derive(Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct MailServer {
    pub host: String,
    pub port: u16,
    pub security: MailSecurity,
    /// Empty if the server needs no login.
    #[serde(default)]
    pub username: String,
    /// Never returned. Omit it to keep the stored one, which needs the same host, port, security and username.
    #[serde(default, skip_serializing)]
    pub password: String,
    /// `address` or `Name <address>`. The name defaults to the organiser's.
    pub sender: String,
    /// Logs in as `username` with XOAUTH2, instead of a password.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub oauth: Option<MailOAuth>,
    /// The emails that the provider accepts in a day, or 0 for any number. Messages and campaigns leave a fifth of them
    /// for tickets. Omit it to keep the host's stored quota. A new host gets that of Google or Microsoft, or else 1,000.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub per_day: Option<u32>,
}

/// An OAuth 2.0 client. Its two secrets are never returned. Omit both to keep the stored ones, which needs every
/// setting but the sender to be unchanged.
#[derive(Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct MailOAuth {
    pub token_url: String,
    pub client_id: String,
    #[serde(default)]
    pub scope: String,
    #[serde(default, skip_serializing)]
    pub client_secret: String,
    /// Without one, the client credentials grant is used.
    #[serde(default, skip_serializing)]
    pub refresh_token: String,
}

/// `none` needs an operator, or a host in `notifications.allow_private`.
#[derive(Clone, Copy, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum MailSecurity {
    Starttls,
    Tls,
    None,
}

#[derive(Serialize, JsonSchema)]
pub struct MailSettings {
    /// The organiser's own server.
    pub server: Option<MailServer>,
    /// Whether any server sends the organiser's emails: its own, the shared one, or one in the node's configuration.
    pub is_sending: bool,
    /// Buyers cannot sign in, because their links must not pass through this server and there is no shared one.
    pub is_sign_in_off: bool,
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct TestMailServer {
    pub server: MailServer,
    /// The recipient of the test email.
    pub to: String,
    /// Its language, such as `zh`.
    #[serde(default)]
    pub language: String,
}

impl MailServer {
    /// Validates the fields. Returns what the cluster map stores, and the secret to encrypt, which may be empty.
    pub fn to_stored(&self, organiser: String) -> Result<(pb::PutMailServer, String), Problem> {
        let mut put = self.settings(organiser)?;
        let Some(oauth) = &self.oauth else {
            return Ok((put, self.password.clone()));
        };
        if put.username.is_empty() || !self.password.is_empty() {
            return invalid(message!("smtp.oauth.login"));
        }
        let (token_url, client_id, scope) = (oauth.token_url.trim(), oauth.client_id.trim(), oauth.scope.trim());
        require_text("oauth.token_url", token_url)?;
        require_text("oauth.client_id", client_id)?;
        validate_text("oauth.scope", scope)?;
        put.oauth =
            Some(pb::MailOauth { token_url: token_url.into(), client_id: client_id.into(), scope: scope.into() });
        let secrets = [oauth.client_secret.trim(), oauth.refresh_token.trim()];
        if secrets.iter().any(|it| it.len() > SECRET_BYTES_MAX || it.contains(char::is_control)) {
            return invalid(message!("smtp.oauth.long"));
        }
        Ok((put, secrets.join("\n").trim_end().into()))
    }

    /// Validates and converts the fields other than `oauth`.
    fn settings(&self, organiser: String) -> Result<pb::PutMailServer, Problem> {
        let host = self.host.trim().trim_matches(['[', ']']);
        let (username, sender) = (self.username.trim(), self.sender.trim());
        require_text("host", host)?;
        validate_text("username", username)?;
        require_text("sender", sender)?;
        if self.port == 0 {
            return invalid("port: must be 1 to 65535");
        }
        if self.password.len() > PASSWORD_BYTES_MAX || self.password.contains(char::is_control) {
            return invalid("password: must be one line of at most 1,024 bytes");
        }
        if username.is_empty() && !self.password.is_empty() {
            return invalid(message!("smtp.username"));
        }
        let security = match self.security {
            MailSecurity::Starttls => pb::MailSecurity::Starttls,
            MailSecurity::Tls => pb::MailSecurity::Tls,
            MailSecurity::None => pb::MailSecurity::Plain,
        };
        Ok(pb::PutMailServer {
            organiser,
            host: host.to_ascii_lowercase(),
            port: self.port.into(),
            security: security.into(),
            username: username.into(),
            sender: sender.into(),
            ..Default::default()
        })
    }
}

impl From<&pb::PutMailServer> for MailServer {
    fn from(stored: &pb::PutMailServer) -> MailServer {
        let oauth = stored.oauth.clone().map(|it| MailOAuth {
            token_url: it.token_url,
            client_id: it.client_id,
            scope: it.scope,
            client_secret: String::new(),
            refresh_token: String::new(),
        });
        MailServer {
            host: stored.host.clone(),
            port: stored.port as u16,
            security: match stored.security() {
                pb::MailSecurity::Unspecified | pb::MailSecurity::Starttls => MailSecurity::Starttls,
                pb::MailSecurity::Tls => MailSecurity::Tls,
                pb::MailSecurity::Plain => MailSecurity::None,
            },
            username: stored.username.clone(),
            password: String::new(),
            sender: stored.sender.clone(),
            per_day: stored.per_day,
            oauth,
        }
    }
}
