//! JSON types for second factors, and for *derived access*: the keys and links that end with a member's own access.
//! Types that hold a secret do not implement `Debug`.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

#[derive(Serialize, JsonSchema)]
pub struct SecondFactorStatus {
    pub enabled: bool,
    /// Whether the member's team requires a second factor.
    pub required: bool,
    pub recovery_codes_left: usize,
}

/// A secret for an authenticator app. It is not stored yet.
#[derive(Serialize, JsonSchema)]
pub struct SecondFactorSecret {
    /// In Base32.
    pub secret: String,
    /// The `otpauth:` URI.
    pub uri: String,
    /// The URI as a QR code in SVG.
    pub qr: String,
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct SetSecondFactor {
    pub secret: String,
    /// The code that the app shows for `secret`.
    pub new_code: String,
    /// A code or recovery code of the factor that is replaced, if there is one.
    pub code: Option<String>,
}

#[derive(Serialize, JsonSchema)]
pub struct RecoveryCodes {
    /// Each works once, instead of a code from the app. They are not shown again.
    pub recovery_codes: Vec<String>,
}

#[derive(Serialize, JsonSchema)]
pub struct SecondFactorPolicy {
    pub required: bool,
    /// The key IDs of the members who have a second factor, in all teams that the caller can see.
    pub enrolled: Vec<String>,
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct SetSecondFactorPolicy {
    pub required: bool,
}

#[derive(Deserialize, JsonSchema)]
pub struct DerivedAccessQuery {
    /// The member's planned roles, separated by commas. Without them, the plan is to remove the member.
    pub roles: Option<String>,
    /// The planned end of the member's access. Defaults to never.
    pub until: Option<String>,
}

/// What a change to a member would end.
#[derive(Default, Serialize, JsonSchema)]
pub struct DerivedAccess {
    /// The API keys and paired phones that would be revoked, or expire earlier.
    pub keys: Vec<DerivedKey>,
    /// The usernames of the members whose unused invitation or reset link would stop working.
    pub links: Vec<String>,
}

#[derive(Serialize, JsonSchema)]
pub struct DerivedKey {
    pub key_id: String,
    pub holder: String,
    pub role: &'static str,
    /// The key's new end. Null if it would be revoked.
    pub until: Option<String>,
}
