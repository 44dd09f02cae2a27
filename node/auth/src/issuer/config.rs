//! One entry of `[[access.issuers]]` in a node's configuration.

use serde::{Deserialize, Serialize};

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct IssuerConfig {
    /// As its tokens name it.
    pub issuer: String,
    /// Whom its tokens must be for.
    pub audience: String,
    /// Where its public keys are: `https://…`.
    pub keys: String,
    /// The claims that say what somebody may do, and of whose events.
    pub role_claim: String,
    pub organiser_claim: String,
}

impl Default for IssuerConfig {
    fn default() -> Self {
        IssuerConfig {
            issuer: String::new(),
            audience: "onsale".into(),
            keys: String::new(),
            role_claim: "onsale_role".into(),
            organiser_claim: "onsale_organiser".into(),
        }
    }
}
