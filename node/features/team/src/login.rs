//! Issues access tokens in exchange for a password, or for an API key that a program does not want to send with every
//! request.

use std::time::Duration;

use futures::future::BoxFuture;
use onsale_admin::caller::auth_problem;
use onsale_api::call::Refusal;
use onsale_api::problem::{Problem, Reason};
use onsale_auth::pass::PassKeys as _;
use onsale_auth::password::Throttled;
use onsale_auth::{Refused, access_token};
use onsale_map::ApiKey;

use crate::{TeamAdmin, usernames};

/// An access token, and its expiry in Unix milliseconds.
pub(crate) type Token = (String, u64);

pub(crate) fn no_signing_key() -> Problem {
    Problem::new(Reason::NotReady, "the signing key is not available yet. Try again shortly")
}

/// Returns the error for a request that cannot be redirected.
pub(crate) fn without_redirect(refusal: Refusal) -> Problem {
    match refusal {
        Refusal::Problem(problem) => problem,
        Refusal::Elsewhere { .. } => Problem::unknown_outcome(),
    }
}

/// Returns the error for a password that was not checked or hashed because of a rate limit.
pub(crate) fn throttled(error: Throttled) -> Problem {
    match error {
        Throttled::Busy => {
            Problem::new(Reason::Busy, "too many people are signing in at once. Try again shortly").retry_after_ms(1000)
        }
        Throttled::TooOften(limit) => Problem::new(Reason::Busy, onsale_units::message!("team.often"))
            .retry_after_ms(limit.retry_after.as_millis() as u32),
    }
}

impl TeamAdmin {
    /// Signs in with a password and, if the user has a second factor, its code. Only a console session is later asked
    /// for the password again.
    pub fn log_in<'a>(
        &'a self,
        name: &'a str,
        password: String,
        code: Option<&'a str>,
        lifetime: Duration,
        is_console: bool,
    ) -> BoxFuture<'a, Result<Token, Problem>> {
        Box::pin(async move {
            let user = self.check_password(name, password).await?;
            let user = self.check_second_factor(user, code).await?;
            let authenticated_ms = is_console.then(|| self.node.router().latest_ms());
            self.user_token(&user, lifetime, authenticated_ms).await
        })
    }

    /// Signs a token for the user as they were checked, so that it is void if a credential has changed since.
    pub(crate) async fn user_token(
        &self,
        user: &ApiKey,
        lifetime: Duration,
        authenticated_ms: Option<u64>,
    ) -> Result<Token, Problem> {
        self.ensure_signing_key().await?;
        let (keys, now_ms) = (self.node.authenticator().signing_keys(), self.node.router().latest_ms());
        let (id, fingerprint) = (&user.key_id, user.fingerprint());
        access_token::sign(&keys, id, &fingerprint, lifetime, now_ms, authenticated_ms).ok_or_else(no_signing_key)
    }

    /// Returns the user as stored before the check.
    pub(crate) async fn check_password(&self, name: &str, password: String) -> Result<ApiKey, Problem> {
        // The same answer for a wrong name and a wrong password reveals no usernames.
        let mut refusal = Problem::new(Reason::Unauthenticated, "incorrect username or password");
        let map = self.node.map();
        for key_id in usernames::candidates(&map, name) {
            let hash = self.node.authenticator().password_hash(&key_id);
            let check = self.passwords.verify(&key_id, password.clone(), hash);
            match check.await {
                Ok(true) => return map.keys.get(&key_id).cloned().ok_or(refusal),
                Ok(false) => {}
                Err(error) => refusal = throttled(error),
            }
        }
        Err(refusal)
    }

    /// Issues a token for an API key. `secret` is either the whole key or its secret part.
    pub fn exchange<'a>(
        &'a self,
        key_id: &'a str,
        secret: &'a str,
        lifetime: Duration,
    ) -> BoxFuture<'a, Result<Token, Problem>> {
        Box::pin(async move {
            let text =
                if secret.starts_with("onsale_") { secret.to_owned() } else { format!("onsale_{key_id}_{secret}") };
            let identity = self.node.authenticator().identify(Some(&format!("Bearer {text}"))).map_err(auth_problem)?;
            if *identity.key_id != *key_id {
                return Err(auth_problem(Refused::Invalid));
            }
            self.issue_token(key_id, lifetime).await
        })
    }

    pub(crate) async fn issue_token(&self, key_id: &str, lifetime: Duration) -> Result<Token, Problem> {
        self.ensure_signing_key().await?;
        self.node.authenticator().issue_token(key_id, lifetime).ok_or_else(no_signing_key)
    }
}
