//! Console sessions of people whose roles come from a configured issuer. They have no stored key, so the session's token
//! carries the roles. It ends early if the issuer's configuration changes.

use std::time::Duration;

use anyhow::{Context as _, ensure};

use super::{Claims, IssuerConfig, Issuers};
use crate::access_token::{self, StandsFor};
use crate::identity::Identity;
use crate::pass::{PASS_LEN_MAX, PassKey};
use crate::role::{Role, Roles};

/// Starts the token's subject. No key ID contains a colon.
const PREFIX: &str = "sso:";

impl IssuerConfig {
    fn mark(&self) -> Vec<u8> {
        let settings = (
            &self.issuer,
            &self.client_id,
            &self.role_claim,
            &self.roles,
            &self.organiser_claim,
            &self.organiser,
        );
        serde_json::to_vec(&settings).unwrap_or_default()
    }

    /// Returns a session's token and its expiry.
    pub fn session(
        &self,
        claims: &Claims,
        keys: &[PassKey],
        lifetime: Duration,
        now_ms: u64,
    ) -> anyhow::Result<(String, u64)> {
        let person = claims.identity(self)?;
        let fields = (
            &*person.key_id,
            person.role.to_string(),
            person.organiser.as_deref(),
        );
        let subject = format!("{PREFIX}{}", serde_json::to_string(&fields)?);
        let token = access_token::sign(keys, &subject, &self.mark(), lifetime, now_ms);
        let token = token.context("the signing key is not available yet. Try again shortly")?;
        ensure!(
            token.0.len() <= PASS_LEN_MAX,
            "the account's name, subject, issuer and organiser exceed about 450 bytes together. Shorten one of them"
        );
        Ok(token)
    }
}

impl Issuers {
    pub(crate) fn session(&self, token: &StandsFor) -> Option<Identity> {
        let fields = token.key_id.strip_prefix(PREFIX)?;
        self.clients().find(|config| token.is_for(&config.mark()))?;
        let (actor, roles, organiser): (String, String, Option<String>) =
            serde_json::from_str(fields).ok()?;
        let roles = Roles::new(roles.split('+').filter_map(Role::read))?;
        Some(Identity::vouched(
            &actor,
            roles,
            organiser.map(Into::into),
            token.ends_ms,
        ))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn session_outlasts_the_providers_token_but_not_the_configuration() {
        let claims =
            r#"{"iss": "idp", "sub": "7", "aud": "", "exp": 1, "onsale_role": ["sre", "auditor"]}"#;
        let config = IssuerConfig {
            client_id: "console".into(),
            ..IssuerConfig::default()
        };
        let keys = [PassKey::new([1; 32], 0)];
        let (token, _) = config
            .session(
                &serde_json::from_str(claims).unwrap(),
                &keys,
                Duration::from_secs(600),
                0,
            )
            .unwrap();
        let token = access_token::read(&keys, &token, 500_000).unwrap();
        let changed = IssuerConfig {
            organiser: "Opera".into(),
            ..config.clone()
        };
        assert_eq!(
            Issuers::new(&[config])
                .session(&token)
                .unwrap()
                .role
                .to_string(),
            "auditor+sre"
        );
        assert!(Issuers::new(&[changed]).session(&token).is_none());
    }
}
