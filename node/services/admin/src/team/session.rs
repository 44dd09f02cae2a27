//! Sessions of the console: a token in a cookie, got for a key, a password or the link of a first start.

use std::sync::{Mutex, PoisonError};
use std::time::Duration;

use onsale_api::operation::Refusal;
use onsale_api::problem::{Problem, Reason};
use onsale_auth::pass::PassKeys as _;
use onsale_auth::secret::random;
use onsale_auth::{Identity, access_token, key};
use subtle::ConstantTimeEq as _;

use crate::Admin;
use crate::team::login::Token;

const LINK_LIFE_MS: u64 = 30 * 60_000;

/// The link that a cluster's first start prints. It lives in that process alone, until it or any key is used.
#[derive(Default)]
pub(crate) struct FirstLink(Mutex<Option<Link>>);

struct Link {
    secret: String,
    key_id: String,
    until_ms: u64,
}

impl FirstLink {
    fn lock(&self) -> std::sync::MutexGuard<'_, Option<Link>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(crate) fn end(&self) {
        self.lock().take();
    }

    /// Returns the key that the link stands for, once. A wrong guess leaves the link as it is.
    fn take(&self, secret: &str, now_ms: u64) -> Option<String> {
        let is_shown =
            |link: &mut Link| bool::from(link.secret.as_bytes().ct_eq(secret.as_bytes()));
        let link = self.lock().take_if(is_shown)?;
        (now_ms < link.until_ms).then_some(link.key_id)
    }
}

impl Admin {
    /// Returns the secret of a link that signs in with this key.
    pub fn offer_link(&self, key_id: String) -> anyhow::Result<String> {
        let secret = hex::encode(random::<16>()?);
        let until_ms = self.now_ms() + LINK_LIFE_MS;
        *self.first_link.lock() = Some(Link {
            secret: secret.clone(),
            key_id,
            until_ms,
        });
        Ok(secret)
    }

    pub async fn session_by_link(&self, secret: &str, life: Duration) -> Result<Token, Problem> {
        // Before the link is spent, so that a failure here does not cost it.
        self.must_have_signing_key().await?;
        let why = units::message!("first.link");
        let key_id = self.first_link.take(secret, self.now_ms());
        self.stand_in(
            &key_id.ok_or_else(|| Problem::new(Reason::Unauthenticated, why))?,
            life,
        )
        .await
    }

    /// Returns a token in place of a key. A token stays as it is, so that no session prolongs another.
    pub async fn session_by_key(&self, shown: &str, life: Duration) -> Result<Token, Problem> {
        let (caller, now_ms) = (self.authorize(shown)?, self.now_ms());
        self.must_have_signing_key().await?;
        let configured = &self.parts.settings.operator_key;
        if shown == configured {
            let keys = self.parts.place.pass_keys();
            let signed =
                access_token::sign(&keys, &caller.key_id, configured.as_bytes(), life, now_ms);
            signed.ok_or_else(|| {
                Problem::new(
                    Reason::NotReady,
                    "the signing key is not available yet. Try again shortly",
                )
            })
        } else if key::parse(shown).is_some() {
            self.stand_in(&caller.key_id, life).await
        } else {
            Ok((shown.to_owned(), now_ms + life.as_millis() as u64))
        }
    }

    /// Reads a token that stands for `http.operator_key`, which the cluster map does not know.
    pub(crate) fn session_of_first_operator(&self, token: &str) -> Option<Identity> {
        let (first, configured) = (
            Identity::first_operator(),
            &self.parts.settings.operator_key,
        );
        let stands =
            access_token::read(&self.parts.place.pass_keys(), token, self.now_ms()).ok()?;
        (!configured.is_empty()
            && *stands.key_id == *first.key_id
            && stands.is_for(configured.as_bytes()))
        .then_some(first)
    }

    /// Returns the names that this cluster's cookie may have, the present one first. Cookies ignore ports, so the name
    /// tells two clusters on one host apart.
    pub fn cookie_names(&self) -> Vec<String> {
        let keys = self.parts.place.pass_keys();
        keys.iter()
            .map(|key| format!("onsale_{}", key.key_id))
            .collect()
    }

    pub fn speaks_tls(&self) -> bool {
        self.parts.settings.has_tls
    }

    pub(crate) async fn must_have_signing_key(&self) -> Result<(), Problem> {
        if self.parts.place.pass_keys().is_empty()
            && let Err(Refusal::Problem(problem)) = self.make_pass_key().await
        {
            return Err(problem);
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn offered() -> FirstLink {
        FirstLink(Mutex::new(Some(Link {
            secret: "right".into(),
            key_id: "first".into(),
            until_ms: 10,
        })))
    }

    #[test]
    fn a_link_serves_once_in_its_time_and_before_any_key() {
        let link = offered();
        assert_eq!(link.take("wrong", 9), None);
        assert_eq!(link.take("right", 9).as_deref(), Some("first"));
        assert_eq!(link.take("right", 9), None);
        assert_eq!(offered().take("right", 10), None);
        let link = offered();
        link.end();
        assert_eq!(link.take("right", 9), None);
    }
}
