//! Checks the password of a person who is signed in to the console, which allows sensitive changes for a while.
//!
//! The session's token says when the password was entered, so every node decides alike, whether the token arrives in a
//! cookie or in a header.

use futures::future::BoxFuture;
use onsale_admin::accounts::member;
use onsale_api::problem::{Problem, Reason};
use onsale_auth::access_token;
use onsale_auth::access_token::AccessClaims;
use onsale_auth::pass::PassKeys as _;
use onsale_map::ApiKey;
use onsale_units::message;

use crate::TeamAdmin;
use crate::login::{Token, no_signing_key, throttled};

impl TeamAdmin {
    /// Checks a session's password, and returns a confirmed session that ends at the same time.
    pub fn confirm_password<'a>(&'a self, token: &'a str, password: String) -> BoxFuture<'a, Result<Token, Problem>> {
        Box::pin(async move {
            let (user, mut session) = self.own_account(token)?;
            let hash = self.node.authenticator().password_hash(&user.key_id);
            let is_correct = self.passwords.verify(&user.key_id, password, hash).await;
            if !is_correct.map_err(throttled)? {
                return Err(Problem::bad_request(message!("team.current")));
            }
            session.authenticated_ms = self.node.router().latest_ms();
            self.continue_session(&user, &session)
        })
    }

    /// Returns the team member whose session this is.
    pub(crate) fn own_account(&self, token: &str) -> Result<(ApiKey, AccessClaims), Problem> {
        let (caller, router) = (self.authorize(token)?, self.node.router());
        let session = access_token::read(&self.node.authenticator().signing_keys(), token, router.latest_ms());
        let user = self.node.map().keys.get(&caller.key_id).cloned();
        let reason = "only a team member has a password and a second factor here. Sign in as one";
        user.zip(session.ok())
            .filter(|(user, session)| member(user).is_some() && session.is_for(&user.fingerprint()))
            .ok_or_else(|| Problem::new(Reason::Forbidden, reason))
    }

    /// Signs a session again, without extending it.
    pub(crate) fn continue_session(&self, user: &ApiKey, session: &AccessClaims) -> Result<Token, Problem> {
        access_token::resign(&self.node.authenticator().signing_keys(), session, &user.fingerprint())
            .ok_or_else(no_signing_key)
    }
}
