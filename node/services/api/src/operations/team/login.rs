//! Exchanges a password or an API key for an access token.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::operation::{PUBLIC, operations};
use crate::responses::LoggedIn;

operations! {
    /// Exchanges a username and password for a token.
    LogInWithPassword: POST "/v1/log-in" {
        policy: PUBLIC,
        body: LogIn,
        response: LoggedIn,
    }

    /// Exchanges an API key for a token (OAuth 2.0 client credentials). Errors use the format of RFC 6749.
    ExchangeKey: POST "/oauth/token" {
        policy: PUBLIC,
        file: [],
        response: Granted,
        docs: |docs| docs
            .body_as::<Grant>("application/x-www-form-urlencoded")
            .response_with_status::<NotGranted<'_>>(400)
            .response_with_status::<NotGranted<'_>>(401),
    }
}

#[derive(Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct LogIn {
    pub name: String,
    pub password: String,
    /// For a user with a second factor: a code from the authenticator app, or a recovery code.
    pub code: Option<String>,
}

#[derive(Deserialize, JsonSchema)]
pub struct Grant {
    pub grant_type: String,
    #[serde(default)]
    pub client_id: String,
    #[serde(default)]
    pub client_secret: String,
}

#[derive(Serialize, JsonSchema)]
pub struct Granted {
    pub access_token: String,
    pub token_type: &'static str,
    /// The token's lifetime in seconds.
    pub expires_in: u64,
}

#[derive(Serialize, JsonSchema)]
pub struct NotGranted<'a> {
    pub error: &'a str,
    pub error_description: &'a str,
}
