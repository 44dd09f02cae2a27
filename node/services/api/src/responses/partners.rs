//! Responses that describe partners, API keys and access tokens.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct PartnerView {
    pub partner_id: u32,
    pub name: String,
    pub channel: u16,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct PartnerList {
    pub partners: Vec<PartnerView>,
}

/// A key without its secret.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct KeyView {
    pub key_id: String,
    pub partner_id: u32,
    pub operator: bool,
    #[serde(default)]
    pub role: String,
    /// A team member's roles besides `role`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub more_roles: Vec<String>,
    /// The organiser that the key is limited to. Empty means all events.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub organiser: String,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub from: Option<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub until: Option<String>,
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub holder: String,
    /// Whether this is a user with a password. If so, `key_id` is the username.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub logs_in: bool,
    /// Whether a box office handles other partners' orders. If absent, each event's policy decides.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub all_orders: Option<bool>,
    /// The key ID or username of its creator. Absent if the audit log does not record the creation.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub created_by: Option<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub created_at: Option<String>,
    /// Whether its creator has since been revoked.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub creator_revoked: bool,
}

/// An access token, which can be used in place of a key until it expires.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct LoggedIn {
    pub token: String,
    pub ends_at: String,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct KeyList {
    pub keys: Vec<KeyView>,
}

/// A new key. Its secret is shown only once.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct NewKey {
    #[serde(flatten)]
    pub view: KeyView,
    /// The API key, or the user's new password.
    pub key: String,
    /// Why the key may not work as intended.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub warnings: Vec<String>,
}
