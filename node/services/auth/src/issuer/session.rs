//! Console sessions of people whose roles come from a configured issuer. They have no stored key, so the session's token
//! carries the roles. It ends early if the issuer's configuration changes.

use std::time::Duration;

use anyhow::{Context as _, ensure};

use super::{Claims, IssuerConfig, Issuers};
use crate::access_token::{self, AccessClaims};
use crate::identity::Identity;
use crate::pass::{PASS_LEN_MAX, PassKey};
use crate::role::{Role, Roles};

/// The prefix of a session token's subject. It cannot match a key ID, which has no colon.
const PREFIX: &str = "sso:";

impl Claims {
    /// Returns when the provider last asked the person for credentials, or `now_ms` if it does not say.
    pub fn authenticated_ms(&self, now_ms: u64) -> u64 {
        let at_s = self.more.get("auth_time").and_then(|it| it.as_u64());
        at_s.map_or(now_ms, |at_s| at_s.saturating_mul(1000))
    }
}

impl IssuerConfig {
    fn fingerprint(&self) -> Vec<u8> {
        let settings =
            (&self.issuer, &self.client_id, &self.role_claim, &self.roles, &self.organiser_claim, &self.organiser);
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
        let fields = (&*person.key_id, person.role.to_string(), person.organiser.as_deref());
        let subject = format!("{PREFIX}{}", serde_json::to_string(&fields)?);
        let (fingerprint, at_ms) = (self.fingerprint(), Some(claims.authenticated_ms(now_ms)));
        let token = access_token::sign(keys, &subject, &fingerprint, lifetime, now_ms, at_ms);
        let token = token.context("the signing key is not available yet. Try again shortly")?;
        ensure!(
            token.0.len() <= PASS_LEN_MAX,
            "the account's name, subject, issuer and organiser exceed about 430 bytes together. Shorten one of them"
        );
        Ok(token)
    }
}

impl Issuers {
    /// Returns the person of a session token, if an issuer still has the configuration that it was signed for.
    pub(crate) fn session(&self, token: &AccessClaims) -> Option<Identity> {
        let fields = token.key_id.strip_prefix(PREFIX)?;
        self.clients().find(|config| token.is_for(&config.fingerprint()))?;
        let (actor, roles, organiser): (String, String, Option<String>) = serde_json::from_str(fields).ok()?;
        let roles = Roles::new(roles.split('+').filter_map(Role::read))?;
        Some(Identity::external(&actor, roles, organiser.map(Into::into), token.ends_ms))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn session_outlasts_the_providers_token_but_not_the_configuration() {
        let claims = r#"{"iss": "idp", "sub": "7", "aud": "", "exp": 1, "onsale_role": ["sre", "auditor"]}"#;
        let config = IssuerConfig { client_id: "console".into(), ..IssuerConfig::default() };
        let keys = [PassKey::new([1; 32], 0)];
        let claims: Claims = serde_json::from_str(claims).unwrap();
        let ttl = Duration::from_secs(600);
        let (token, _) = config.session(&claims, &keys, ttl, 0).unwrap();
        let token = access_token::read(&keys, &token, 500_000).unwrap();
        let changed = IssuerConfig { organiser: "Opera".into(), ..config.clone() };
        let user = Issuers::new(&[config]).session(&token).unwrap();
        assert_eq!(user.role.to_string(), "auditor+sre");
        assert!(Issuers::new(&[changed]).session(&token).is_none());
    }
}
