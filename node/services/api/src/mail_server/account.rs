//! The bodies of the mail server's routes. They extend the released types, which cannot gain fields.

use onsale_proto::log::v1 as pb;
use onsale_units::message;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::{MailServer, MailSettings};
use crate::problem::Problem;
use crate::requests::validate_text;

const SECRET_BYTES_MAX: usize = 4_096;

/// An SMTP server.
#[derive(Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(rename = "MailServer")]
pub struct MailAccount {
    #[serde(flatten)]
    pub server: MailServer,
    /// Logs in as `username` with XOAUTH2, instead of a password.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub oauth: Option<MailOAuth>,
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

#[derive(Serialize, JsonSchema)]
#[schemars(rename = "MailSettings")]
pub struct MailStatus {
    /// The organiser's own server.
    pub server: Option<MailAccount>,
    /// Whether any server sends the organiser's emails: its own, the shared one, or one in the node's configuration.
    pub is_sending: bool,
    /// Buyers cannot sign in, because their links must not pass through this server and there is no shared one.
    pub is_sign_in_off: bool,
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(rename = "TestMailServer")]
pub struct TestMailAccount {
    pub server: MailAccount,
    /// The recipient of the test email.
    pub to: String,
    /// Its language, such as `zh`.
    #[serde(default)]
    pub language: String,
}

impl MailAccount {
    /// Validates the fields. Returns what the cluster map stores, and the secret to encrypt, which may be empty.
    pub fn to_stored(&self, organiser: String) -> Result<(pb::PutMailServer, String), Problem> {
        let mut put = self.server.to_stored(organiser)?;
        let Some(oauth) = &self.oauth else {
            return Ok((put, self.server.password.clone()));
        };
        if put.username.is_empty() || !self.server.password.is_empty() {
            return Err(Problem::bad_request(message!("smtp.oauth.login")));
        }
        let text = |field: &str, value: &str, is_required| {
            validate_text(field, value.trim(), is_required).map(|()| value.trim().to_owned())
        };
        put.oauth = Some(pb::MailOauth {
            token_url: text("oauth.token_url", &oauth.token_url, true)?,
            client_id: text("oauth.client_id", &oauth.client_id, true)?,
            scope: text("oauth.scope", &oauth.scope, false)?,
        });
        let secrets = [oauth.client_secret.trim(), oauth.refresh_token.trim()];
        if secrets
            .iter()
            .any(|it| it.len() > SECRET_BYTES_MAX || it.contains(char::is_control))
        {
            return Err(Problem::bad_request(message!("smtp.oauth.long")));
        }
        Ok((put, secrets.join("\n").trim_end().into()))
    }
}

impl From<&pb::PutMailServer> for MailAccount {
    fn from(stored: &pb::PutMailServer) -> MailAccount {
        let oauth = stored.oauth.clone().map(|it| MailOAuth {
            token_url: it.token_url,
            client_id: it.client_id,
            scope: it.scope,
            client_secret: String::new(),
            refresh_token: String::new(),
        });
        MailAccount {
            server: stored.into(),
            oauth,
        }
    }
}

impl From<MailServer> for MailAccount {
    fn from(server: MailServer) -> MailAccount {
        MailAccount {
            server,
            oauth: None,
        }
    }
}

impl From<MailStatus> for MailSettings {
    fn from(status: MailStatus) -> MailSettings {
        MailSettings {
            server: status.server.map(|it| it.server),
            is_sending: status.is_sending,
        }
    }
}
