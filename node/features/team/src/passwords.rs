//! Lets team members accept an invitation, and change or reset their password. None of this needs a session.

use std::sync::Arc;
use std::time::Duration;

use futures::FutureExt as _;
use futures::future::BoxFuture;
use onsale_admin::accounts::{member, roles_of};
use onsale_admin::refusals::internal;
use onsale_api::problem::{Problem, Reason};
use onsale_api::team::{ForgotPassword, SetPassword, TeamMember};
use onsale_auth::pass::PassKeys as _;
use onsale_auth::role::Right;
use onsale_auth::{password, password_link};
use onsale_cluster::author;
use onsale_cluster::author::Author;
use onsale_log::v1::Byline;
use onsale_map::ApiKey;
use onsale_units::message;

use crate::login::{Token, throttled, without_redirect};
use crate::members::salt;
use crate::{TeamAdmin, usernames};

/// Longer than an email waits for its turn.
const EMAIL_WAIT: Duration = Duration::from_secs(6);

impl TeamAdmin {
    /// Returns the member whom a link is for, without using the link up.
    pub fn read_password_link(&self, token: &str) -> Result<TeamMember, Problem> {
        Ok(self.member_view(&self.verify_link(token)?, None))
    }

    fn verify_link(&self, token: &str) -> Result<ApiKey, Problem> {
        let (map, keys) = (self.node.map(), self.node.authenticator().signing_keys());
        let key = password_link::verify(&keys, token.trim(), self.node.now_ms(), |key_id| map.keys.get(key_id));
        let reason = message!("team.link");
        // `identify_certified` checks that the account is still valid.
        key.filter(|key| self.node.authenticator().identify_certified(&key.key_id).is_ok())
            .cloned()
            .ok_or_else(|| Problem::new(Reason::Unauthenticated, reason))
    }

    /// Sets a password, which ends the member's sessions and links, and returns a new session.
    pub fn set_password(&self, request: SetPassword, lifetime: Duration) -> BoxFuture<'_, Result<Token, Problem>> {
        Box::pin(async move {
            let code = request.code.as_deref();
            if !password::LEN.contains(&request.new_password.chars().count()) {
                let (min, max) = password::LEN.into_inner();
                return Err(Problem::bad_request(message!("team.length", min, max)));
            }
            let key = match (request.token, request.name, request.password) {
                (Some(token), None, None) => self.verify_link(&token)?,
                (None, Some(name), Some(current)) => match self.check_password(&name, current).await {
                    // The status 401 would tell the console that its session has ended.
                    Err(problem) if problem.is(Reason::Unauthenticated) => {
                        return Err(Problem::bad_request(message!("team.current")));
                    }
                    result => result?,
                },
                _ => return Err(Problem::bad_request("body: must contain either `token`, or `name` with `password`")),
            };
            if member(&key).is_none() {
                let reason = "a partner's password cannot be changed. Ask an operator for a new one";
                return Err(Problem::new(Reason::Forbidden, reason));
            }
            let key = self.check_second_factor(key, code).await?;
            let hash =
                self.passwords.hash(request.new_password, salt()?).await.map_err(throttled)?.map_err(internal)?;
            let user = self.activate(&key, hash, "/v1/password").await?;
            if member(&key).is_some_and(|access| access.invited_until_ms == 0) {
                self.email_member(&user, "password_changed").await;
            }
            self.user_token(&user, lifetime, Some(self.node.router().latest_ms())).await
        })
    }

    /// Notifies a member of a change to their credentials. The change stands even if the email fails.
    pub(crate) async fn email_member(&self, key: &ApiKey, occasion: &'static str) {
        let Some(email) = self.email_to(key, occasion) else { return };
        // After the timeout, the delivery continues on its own thread.
        let sent = tokio::time::timeout(EMAIL_WAIT, self.node.send_staff_email(email)).await;
        if let Ok(Err(problem)) = sent {
            tracing::warn!(
                user = key.key_id,
                occasion,
                why = problem.detail.as_str(),
                "cannot email a security notice"
            );
        }
    }

    /// Stores a password hash and ends the invitation. Returns the member as stored.
    pub(crate) async fn activate(&self, before: &ApiKey, password_hash: String, path: &str) -> Result<ApiKey, Problem> {
        let mut after = before.clone();
        let access = after.access.get_or_insert_default();
        (access.password_hash, access.invited_until_ms) = (password_hash, 0);
        access.link_source.clear();
        // The creator of a login no longer knows its password.
        if member(before).is_some() {
            access.source.clear();
        }
        self.replace_own_key(before, &after, path).await?;
        Ok(after)
    }

    /// Changes a key for its holder, who is not signed in yet. The audit record names that key and the HTTP route
    /// `path`.
    pub fn replace_own_key<'a>(
        &'a self,
        before: &'a ApiKey,
        after: &'a ApiKey,
        path: &'a str,
    ) -> BoxFuture<'a, Result<(), Problem>> {
        Box::pin(async move {
            let actor = Author::new(&Byline {
                actor: before.key_id.clone(),
                role: roles_of(before).to_string(),
                route: format!("POST {path}"),
                right: Right::ManageKeys.name().into(),
                object: path.into(),
                call: salt()?.to_vec().into(),
                ..Byline::default()
            });
            author::scope(Some(actor), self.replace_key(before, after)).await.map_err(without_redirect)
        })
    }

    /// Emails a link to each account with this address. It does not wait, so its timing reveals no account.
    pub fn forgot_password(self: Arc<Self>, request: ForgotPassword) -> Result<(), Problem> {
        let map = self.node.map();
        for key_id in usernames::candidates(&map, &request.email) {
            let may_reset = |key: &&ApiKey| match member(key) {
                // A member who has only used single sign-on may not set a password, which would outlive their account
                // at the identity provider.
                Some(access) if access.invited_until_ms == 0 => password::is_set(&access.password_hash),
                Some(access) => self.node.now_ms() < access.invited_until_ms,
                None => false,
            };
            if let Some(key) = map.keys.get(&key_id).filter(may_reset).cloned()
                && self.node.authenticator().identify_certified(&key_id).is_ok()
                && self.reset_emails.check(key_id, 1).is_ok()
            {
                tokio::spawn(Arc::clone(&self).email_link(key, request.language.clone()).boxed());
            }
        }
        Ok(())
    }

    async fn email_link(self: Arc<Self>, key: ApiKey, language: String) {
        let sent = async {
            self.ensure_signing_key().await?;
            self.send_link(&key, None, "", &language).await
        };
        let reason = match sent.await {
            Ok(link) if link.emailed => return,
            Ok(link) => link.email_error.unwrap_or_else(|| "there is no mail server or email address".into()),
            Err(problem) => problem.detail,
        };
        tracing::warn!(user = key.key_id, why = reason.as_str(), "cannot email a password reset link");
    }
}
