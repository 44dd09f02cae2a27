//! An organiser's mail server as JSON, and its validation.

pub mod account;

use onsale_proto::log::v1 as pb;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::problem::Problem;
use crate::requests::validate_text;

const PASSWORD_BYTES_MAX: usize = 1024;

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
    /// Validates the fields, and converts all but the password to the form that the cluster map stores.
    pub fn to_stored(&self, organiser: String) -> Result<pb::PutMailServer, Problem> {
        let host = self.host.trim().trim_matches(['[', ']']);
        let (username, sender) = (self.username.trim(), self.sender.trim());
        validate_text("host", host, true)?;
        validate_text("username", username, false)?;
        validate_text("sender", sender, true)?;
        if self.port == 0 {
            return Err(Problem::bad_request("port: must be 1 to 65535"));
        }
        if self.password.len() > PASSWORD_BYTES_MAX || self.password.contains(char::is_control) {
            return Err(Problem::bad_request(
                "password: must be one line of at most 1,024 bytes",
            ));
        }
        if username.is_empty() && !self.password.is_empty() {
            return Err(Problem::bad_request(onsale_units::message!(
                "smtp.username"
            )));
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
        MailServer {
            host: stored.host.clone(),
            port: stored.port as u16,
            security: match stored.security() {
                pb::MailSecurity::Unspecified | pb::MailSecurity::Starttls => {
                    MailSecurity::Starttls
                }
                pb::MailSecurity::Tls => MailSecurity::Tls,
                pb::MailSecurity::Plain => MailSecurity::None,
            },
            username: stored.username.clone(),
            password: String::new(),
            sender: stored.sender.clone(),
        }
    }
}
