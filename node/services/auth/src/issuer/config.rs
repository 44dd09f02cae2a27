//! One entry of `[[access.issuers]]` in a node's configuration.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use crate::role::Role;

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct IssuerConfig {
    /// The `iss` claim of the issuer's tokens.
    pub issuer: String,
    /// The `aud` claim that bearer tokens must have.
    pub audience: String,
    /// The HTTPS URL of the issuer's public keys (JWKS).
    pub keys: String,
    /// The claim that lists a user's roles.
    pub role_claim: String,
    /// The claim that restricts a user to one organiser's events.
    pub organiser_claim: String,
    /// Maps the provider's names to roles. If it has entries, no other name gives a role.
    pub roles: BTreeMap<String, String>,
    /// The organiser of everybody from this issuer, instead of a claim.
    pub organiser: String,
    /// Turns on sign-in to the console.
    pub client_id: String,
    pub client_secret: String,
    /// The scopes to request besides `openid`.
    pub scopes: Vec<String>,
    /// The name on the sign-in button.
    pub name: String,
}

impl Default for IssuerConfig {
    fn default() -> Self {
        IssuerConfig {
            issuer: String::new(),
            audience: "onsale".into(),
            keys: String::new(),
            role_claim: "onsale_role".into(),
            organiser_claim: "onsale_organiser".into(),
            roles: BTreeMap::new(),
            organiser: String::new(),
            client_id: String::new(),
            client_secret: String::new(),
            scopes: vec!["email".into(), "profile".into()],
            name: String::new(),
        }
    }
}

impl IssuerConfig {
    /// Returns the role for a value of the role claim. Partners have keys, never an issuer's token.
    pub fn role(&self, value: &str) -> Option<Role> {
        let name = if self.roles.is_empty() { value } else { self.roles.get(value)?.as_str() };
        Role::read(name).filter(|role| *role != Role::Partner)
    }

    /// Returns the name on the sign-in button, which defaults to the issuer's host.
    pub fn label(&self) -> &str {
        self.issuer.split('/').nth(2).filter(|_| self.name.is_empty()).unwrap_or(&self.name)
    }
}
