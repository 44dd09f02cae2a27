//! Browser sessions, whose token is stored in a cookie.

use onsale_auth::role::Right::*;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::operation::{PUBLIC, needs, operations};
use crate::team_security::SecondFactorStatus;

operations! {
    /// Signs in and sets a session cookie for 12 hours. This request and every write with the cookie require the header
    /// X-Onsale-Console.
    StartSession: POST "/v1/session" {
        policy: PUBLIC,
        body: SignIn,
        response: Session,
    }

    /// Returns the caller's role and permissions.
    GetSession: GET "/v1/session" {
        policy: needs(ReadEvents).organiser_scoped().or_agent(),
        response: Session,
    }

    /// Allows sensitive changes for ten minutes. Requires a member's session and the header X-Onsale-Console.
    ConfirmSession: POST "/v1/confirmation" {
        policy: PUBLIC,
        body: ConfirmPassword,
        response: Session,
    }

    /// Ends the session in the cookie on every node, and removes the cookie.
    EndSession: DELETE "/v1/session" {
        policy: PUBLIC,
    }
}

/// Credentials: an API key or token, a username and password, or the secret of the link printed at first start.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct SignIn {
    pub key: Option<String>,
    pub name: Option<String>,
    pub password: Option<String>,
    pub link: Option<String>,
    /// Continues a single sign-on that failed with `SECOND_FACTOR_REQUIRED`.
    pub challenge: Option<String>,
    /// For a user with a second factor: a code from the authenticator app, or a recovery code.
    pub code: Option<String>,
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ConfirmPassword {
    pub password: String,
}

#[derive(Serialize, JsonSchema)]
pub struct Session {
    /// The key ID or username.
    pub key_id: String,
    /// The person's name, or the key's label or ID.
    pub name: String,
    pub has_password: bool,
    /// Absent unless the caller is a team member.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub second_factor: Option<SecondFactorStatus>,
    /// The first of `roles`, which has the most permissions.
    pub role: &'static str,
    pub roles: Vec<&'static str>,
    /// The organiser that the caller is limited to. Null means all events.
    pub organiser: Option<String>,
    pub rights: Vec<&'static str>,
    /// Whether the caller is an agent, who can only sell and read their own orders and statement.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_agent: bool,
}
