//! Starts and ends console sessions. A session is an access token in a cookie, issued for an API key, a password, or the
//! sign-in link that a new cluster prints.

use std::sync::Mutex;
use std::time::Duration;

use futures::future::BoxFuture;
use onsale_api::call::Refusal;
use onsale_api::problem::{Problem, Reason};
use onsale_auth::pass::PassKeys as _;
use onsale_auth::secret::random;
use onsale_auth::{Identity, access_token, key};
use onsale_engine::routing::Router as _;
use onsale_log::v1::RevokeTokens;
use onsale_log::v1::map_change::Change;
use onsale_map::{KeptDefault, TokenScope, level};
use onsale_units::{lock, message};
use subtle::ConstantTimeEq as _;

use crate::TeamAdmin;
use crate::login::{Token, no_signing_key, without_redirect};

const LINK_TTL_MS: u64 = 30 * 60_000;

/// The sign-in link that a cluster prints at its first start. It exists only in that process's memory, until it or any
/// key is used.
#[derive(Default)]
pub(crate) struct FirstLink(Mutex<Option<Link>>);

struct Link {
    secret: String,
    key_id: String,
    until_ms: u64,
}

impl FirstLink {
    fn lock(&self) -> std::sync::MutexGuard<'_, Option<Link>> {
        lock(&self.0)
    }

    pub(crate) fn revoke(&self) {
        self.lock().take();
    }

    /// Consumes the link and returns its key's ID. A wrong secret leaves the link valid.
    fn take(&self, secret: &str, now_ms: u64) -> Option<String> {
        let matches = |link: &mut Link| bool::from(link.secret.as_bytes().ct_eq(secret.as_bytes()));
        let link = self.lock().take_if(matches)?;
        (now_ms < link.until_ms).then_some(link.key_id)
    }
}

impl TeamAdmin {
    /// Returns the secret of a link that signs in with this key.
    pub fn offer_link(&self, key_id: String) -> anyhow::Result<String> {
        let secret = hex::encode(random::<16>()?);
        let until_ms = self.node.now_ms() + LINK_TTL_MS;
        *self.first_link.lock() = Some(Link { secret: secret.clone(), key_id, until_ms });
        Ok(secret)
    }

    pub fn session_by_link<'a>(&'a self, secret: &'a str, lifetime: Duration) -> BoxFuture<'a, Result<Token, Problem>> {
        Box::pin(async move {
            // Do this first, so that a failure does not use up the link.
            self.ensure_signing_key().await?;
            let reason = message!("first.link");
            let key_id = self.first_link.take(secret, self.node.now_ms());
            let key_id = key_id.ok_or_else(|| Problem::new(Reason::Unauthenticated, reason))?;
            self.issue_token(&key_id, lifetime).await
        })
    }

    /// Exchanges a key for a token. A token is returned unchanged, so that a session cannot extend itself.
    pub fn session_by_key<'a>(&'a self, bearer: &'a str, lifetime: Duration) -> BoxFuture<'a, Result<Token, Problem>> {
        Box::pin(async move {
            let (caller, now_ms) = (self.authorize(bearer)?, self.node.now_ms());
            self.ensure_signing_key().await?;
            let configured = &self.node.parts.settings.operator_key;
            if bearer == configured {
                let (keys, secret) = (self.node.authenticator().signing_keys(), configured.as_bytes());
                access_token::sign(&keys, &caller.key_id, secret, lifetime, now_ms, None).ok_or_else(no_signing_key)
            } else if key::parse(bearer).is_some() {
                self.issue_token(&caller.key_id, lifetime).await
            } else {
                Ok((bearer.to_owned(), now_ms + lifetime.as_millis() as u64))
            }
        })
    }

    /// Ends a session on every node. One that has already ended is left alone.
    pub fn end_session<'a>(&'a self, token: &'a str) -> BoxFuture<'a, Result<(), Problem>> {
        Box::pin(async move {
            let now_ms = self.node.confirmed_ms();
            let Ok(session) = self.node.authenticator().read_token(token, self.node.now_ms()) else { return Ok(()) };
            if self.node.map().log_level() < level::REVOKED_TOKENS {
                return Ok(());
            }
            let revocations = vec![TokenScope::STAFF.revocation(session.id(), session.ends_ms, 0)];
            let revoke = Change::RevokeTokens(RevokeTokens { now_ms, revocations });
            self.node.change_map(revoke).await.map_err(without_redirect)
        })
    }

    /// Verifies a token that was issued for `http.operator_key`, which is not in the cluster map.
    /// That configured key is called the *first operator*.
    pub(crate) fn session_of_first_operator(&self, token: &str) -> Option<Identity> {
        let first = Identity::first_operator();
        let secret = self.node.parts.settings.operator_key.as_bytes();
        let claims = self.node.authenticator().read_token(token, self.node.now_ms()).ok()?;
        let is_valid = !secret.is_empty() && *claims.key_id == *first.key_id && claims.is_for(secret);
        is_valid.then_some(first)
    }

    /// Returns the names that this cluster's cookie may have, the current one first. Cookies ignore ports, so the name
    /// has to distinguish two clusters on one host.
    pub fn cookie_names(&self) -> Vec<String> {
        let keys = self.node.router().pass_keys();
        keys.iter().map(|key| format!("onsale_{}", key.key_id)).collect()
    }

    pub(crate) async fn ensure_signing_key(&self) -> Result<(), Problem> {
        // A master key that was created later would end the sessions and links that were signed without it.
        if !self.node.map().keeps(KeptDefault::UnprotectedSessions)
            && self.node.router().master_file().awaits_creation()
        {
            let _logged = Box::pin(self.node.shop_master()).await;
        }
        if self.node.router().pass_keys().is_empty()
            && let Err(Refusal::Problem(problem)) = self.node.make_pass_key().await
        {
            return Err(problem);
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn new_link() -> FirstLink {
        FirstLink(Mutex::new(Some(Link { secret: "right".into(), key_id: "first".into(), until_ms: 10 })))
    }

    #[test]
    fn link_works_once_until_it_expires_or_is_revoked() {
        let link = new_link();
        assert_eq!(link.take("wrong", 9), None);
        assert_eq!(link.take("right", 9).as_deref(), Some("first"));
        assert_eq!(link.take("right", 9), None);
        assert_eq!(new_link().take("right", 10), None);
        let link = new_link();
        link.revoke();
        assert_eq!(link.take("right", 9), None);
    }
}
