//! What members do without a session: accept an invitation, and change or reset a password.

use std::sync::Arc;
use std::time::Duration;

use cluster::author::{self, Author};
use cluster::map::ApiKey;
use domain::Feature;
use onsale_api::operation::Refusal;
use onsale_api::problem::{Problem, Reason};
use onsale_api::team::{ForgotPassword, SetPassword, TeamMember};
use onsale_auth::pass::PassKeys as _;
use onsale_auth::role::Right;
use onsale_auth::{password, password_link};
use proto::log::v1::Byline;
use units::message;

use crate::Admin;
use crate::team::login::{Token, not_looked};
use crate::team::members::{member, salt};
use crate::team::partners::roles_of;
use crate::team::usernames;

const LOG_TARGET: &str = "onsale::access::password";

impl Admin {
    /// Returns whom a link is for, without using it up.
    pub fn read_password_link(&self, token: &str) -> Result<TeamMember, Problem> {
        Ok(self.member_view(&self.linked(token)?, None))
    }

    fn linked(&self, token: &str) -> Result<ApiKey, Problem> {
        let (map, keys) = (self.parts.cluster.map(), self.parts.place.pass_keys());
        let key = password_link::verify(&keys, token.trim(), self.now_ms(), |key_id| {
            map.keys.get(key_id)
        });
        let why = message!("team.link");
        key.filter(|key| self.parts.door.certified(&key.key_id).is_ok())
            .cloned()
            .ok_or_else(|| Problem::new(Reason::Unauthenticated, why))
    }

    /// Sets a password, which ends the member's sessions and links, and returns a new session.
    pub async fn set_password(
        &self,
        request: SetPassword,
        lifetime: Duration,
    ) -> Result<Token, Problem> {
        self.require_feature(Feature::Team)?;
        if !password::LEN.contains(&request.new_password.chars().count()) {
            let (least, most) = password::LEN.into_inner();
            return Err(Problem::bad_request(message!("team.length", least, most)));
        }
        let key = match (request.token, request.name, request.password) {
            (Some(token), None, None) => self.linked(&token)?,
            (None, Some(name), Some(current)) => match self.check_password(&name, current).await {
                // The status 401 would tell the console that its session has ended.
                Err(problem) if problem.is(Reason::Unauthenticated) => {
                    return Err(Problem::bad_request(message!("team.current")));
                }
                checked => checked?,
            },
            _ => {
                return Err(Problem::bad_request(
                    "body: must contain either `token`, or `name` with `password`",
                ));
            }
        };
        if member(&key).is_none() {
            return Err(Problem::new(
                Reason::Forbidden,
                "a partner's password cannot be changed. Ask an operator for a new one",
            ));
        }
        let hash = self
            .passwords
            .hash(request.new_password, salt()?)
            .await
            .map_err(not_looked)?;
        let hash = hash.map_err(|error| Problem::new(Reason::Internal, error.to_string()))?;
        self.activate(&key, hash, "/v1/password").await?;
        self.stand_in(&key.key_id, lifetime).await
    }

    /// Stores a password hash and ends the invitation.
    pub(crate) async fn activate(
        &self,
        before: &ApiKey,
        password_hash: String,
        path: &str,
    ) -> Result<(), Problem> {
        let mut after = before.clone();
        let access = after.access.get_or_insert_default();
        (access.password_hash, access.invited_until_ms) = (password_hash, 0);
        self.replace_own_key(before, &after, path).await
    }

    /// Changes a key for its holder, who is not signed in yet. The audit record names that key.
    pub async fn replace_own_key(
        &self,
        before: &ApiKey,
        after: &ApiKey,
        path: &str,
    ) -> Result<(), Problem> {
        let actor = Author::new(&Byline {
            actor: before.key_id.clone(),
            role: roles_of(before).to_string(),
            route: format!("POST {path}"),
            right: Right::ManageKeys.name().into(),
            object: path.into(),
            call: salt()?.to_vec().into(),
            ..Byline::default()
        });
        let replaced = author::within(Some(actor), self.replace_key(before, after)).await;
        replaced.map_err(|refusal| match refusal {
            Refusal::Problem(problem) => problem,
            Refusal::Elsewhere { .. } => Problem::unknown_outcome(),
        })
    }

    /// Emails a link to each account with this address. It does not wait, so its timing reveals no account.
    pub fn forgot_password(self: Arc<Self>, request: ForgotPassword) -> Result<(), Problem> {
        self.require_feature(Feature::Team)?;
        let map = self.parts.cluster.map();
        for key_id in usernames::candidates(&map, &request.email) {
            let is_open = |key: &&ApiKey| match member(key) {
                // Somebody who has only used single sign-on must lose access when the provider's account is closed.
                Some(access) if access.invited_until_ms == 0 => {
                    password::is_set(&access.password_hash)
                }
                Some(access) => self.now_ms() < access.invited_until_ms,
                None => false,
            };
            if let Some(key) = map.keys.get(&key_id).filter(is_open).cloned()
                && self.parts.door.certified(&key_id).is_ok()
                && self.reset_emails.check(key_id, 1).is_ok()
            {
                tokio::spawn(Arc::clone(&self).email_link(key, request.language.clone()));
            }
        }
        Ok(())
    }

    async fn email_link(self: Arc<Self>, key: ApiKey, language: String) {
        let sent = async {
            self.must_have_signing_key().await?;
            self.send_link(&key, None, &language).await
        };
        let why = match sent.await {
            Ok(link) if link.emailed => return,
            Ok(link) => link
                .email_error
                .unwrap_or_else(|| "there is no mail server or email address".into()),
            Err(problem) => problem.detail,
        };
        tracing::warn!(target: LOG_TARGET, user = key.key_id, why, "cannot email a password reset link");
    }
}
