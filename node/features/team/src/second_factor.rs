//! Sets up, checks, requires and resets team members' second factors.
//!
//! A factor belongs to the account, so every way into it asks for a code: a password, a link, and the team's identity
//! provider, which any manager can replace.

mod codes;

use std::time::Duration;

use data_encoding::BASE32_NOPAD;
use futures::future::BoxFuture;
use onsale_admin::accounts::member;
use onsale_admin::caller::organiser;
use onsale_admin::confirmation::require_recent;
use onsale_admin::refusals::internal;
use onsale_admin::routes::{Call, Routes};
use onsale_api::call::{Answer, Caller};
use onsale_api::operations::team::partners::KeyId;
use onsale_api::operations::team::second_factor::{ChangeSecondFactorPolicy, GetSecondFactorPolicy, ResetSecondFactor};
use onsale_api::problem::{Problem, Reason};
use onsale_api::team_security::{
    RecoveryCodes, SecondFactorPolicy, SecondFactorSecret, SecondFactorStatus, SetSecondFactor,
};
use onsale_auth::access_token::AccessClaims;
use onsale_auth::pass::PassKeys as _;
use onsale_auth::role::{Right, Role, Roles};
use onsale_auth::secret::random;
use onsale_auth::{access_token, username};
use onsale_cluster::author;
use onsale_engine::master_key::second_factor_context;
use onsale_log::v1::map_change::Change;
use onsale_log::v1::{Access, RequireSecondFactor, SecondFactor};
use onsale_map::{ApiKey, KeptDefault, Map};
use onsale_units::message;
use onsale_units::url::percent_encode;

use crate::TeamAdmin;
use crate::login::{Token, no_signing_key, without_redirect};
use crate::usernames::organiser_of;

const RECOVERY_CODES: usize = 10;
/// How long a person has to enter a code after single sign-on.
const CHALLENGE_TTL: Duration = Duration::from_secs(300);

pub(crate) fn routes(routes: &mut Routes<'_, TeamAdmin>) {
    routes.add(TeamAdmin::second_factor_policy);
    routes.add(TeamAdmin::require_second_factor);
    routes.add(TeamAdmin::reset_second_factor);
}

fn code_required() -> Problem {
    Problem::new(Reason::SecondFactorRequired, message!("team.code"))
}

/// Returns the member with another factor, which ends their sessions.
fn with_factor(user: &ApiKey, factor: Option<SecondFactor>) -> ApiKey {
    let mut user = user.clone();
    let access = user.access.get_or_insert_default();
    access.second_factor = factor.map(Box::new);
    access.factor_changes = access.factor_changes.wrapping_add(1);
    user
}

/// Returns whether a member can change where money goes: a payment account, an IBAN or a commission.
fn can_redirect_money(member: &Access) -> bool {
    Roles::of(member).is_some_and(|roles| roles.may(Right::ManageEvents))
}

/// A challenge is a token for another fingerprint than the member's, so it is not a session.
fn challenge_fingerprint(user: &ApiKey) -> Vec<u8> {
    [b"challenge ".to_vec(), user.fingerprint()].concat()
}

impl TeamAdmin {
    /// Uses up a code if the member has a second factor, and returns the member as stored afterwards.
    ///
    /// Right or wrong, the attempt is stored before its result is returned, and only if no other came first. All nodes
    /// together therefore accept a code once, and share one limit.
    pub(crate) async fn check_second_factor(&self, user: ApiKey, code: Option<&str>) -> Result<ApiKey, Problem> {
        let Some(mut factor) = user.second_factor().cloned() else { return Ok(user) };
        let code = code.filter(|code| !code.trim().is_empty());
        let (code, now_ms) = (code.ok_or_else(code_required)?, self.node.now_ms());
        let is_recovery = codes::use_recovery_code(&mut factor, code, now_ms);
        if let wait_ms @ 1.. = factor.locked_until_ms.saturating_sub(now_ms) {
            let reason = message!("team.code.locked", wait_ms.div_ceil(60_000));
            let wait_ms = u32::try_from(wait_ms).unwrap_or(u32::MAX);
            return Err(Problem::new(Reason::Busy, reason).retry_after_ms(wait_ms));
        }
        let is_correct = is_recovery || {
            let context = second_factor_context(&user.key_id);
            let master = self.node.shop_master().await.ok();
            let secret = master.and_then(|it| it.decrypt_secret(&context, &factor.sealed_secret));
            let secret = secret.ok_or_else(|| Problem::new(Reason::Conflict, message!("team.code.sealed")))?;
            codes::use_app_code(&mut factor, &secret, code, now_ms)
        };
        let (mut after, failures) = (user.clone(), factor.failures);
        after.access.get_or_insert_default().second_factor = Some(factor.into());
        // Sign-ins would fill the audit log, so the change has no author.
        author::scope(None, self.replace_key(&user, &after)).await.map_err(without_redirect)?;
        if is_recovery {
            self.email_member(&after, "recovery_code_used").await;
        } else if failures == codes::FAILURES_MAX {
            self.email_member(&after, "second_factor_locked").await;
        }
        if is_correct { Ok(after) } else { Err(code_required().with_explanation(message!("team.code.wrong"))) }
    }

    /// Opens a session after single sign-on. A provider's response works only once, so a member with a second factor
    /// gets a challenge to send back with the code.
    pub(crate) async fn session_or_challenge(
        &self,
        key_id: &str,
        lifetime: Duration,
        authenticated_ms: u64,
    ) -> Result<Token, Problem> {
        self.ensure_signing_key().await?;
        let user = self.node.map().keys.get(key_id).cloned();
        let user = user.ok_or_else(|| Problem::new(Reason::Unauthenticated, message!("team.expired")))?;
        if user.second_factor().is_none() {
            return self.user_token(&user, lifetime, Some(authenticated_ms)).await;
        }
        let (keys, now_ms) = (self.node.authenticator().signing_keys(), self.node.router().latest_ms());
        let fingerprint = challenge_fingerprint(&user);
        let challenge = access_token::sign(&keys, key_id, &fingerprint, CHALLENGE_TTL, now_ms, None);
        let (challenge, _) = challenge.ok_or_else(no_signing_key)?;
        Err(code_required().with("challenge", challenge))
    }

    pub fn session_by_challenge<'a>(
        &'a self,
        challenge: &'a str,
        code: Option<&'a str>,
        lifetime: Duration,
    ) -> BoxFuture<'a, Result<Token, Problem>> {
        Box::pin(async move {
            let (keys, now_ms) = (self.node.authenticator().signing_keys(), self.node.router().latest_ms());
            let user = access_token::read(&keys, challenge, now_ms).ok().and_then(|claims| {
                let user = self.node.map().keys.get(&claims.key_id).cloned();
                user.filter(|user| claims.is_for(&challenge_fingerprint(user)))
            });
            let user = user.ok_or_else(|| Problem::new(Reason::Unauthenticated, message!("team.code.late")))?;
            let user = self.check_second_factor(user, code).await?;
            self.user_token(&user, lifetime, Some(now_ms)).await
        })
    }

    /// Returns whether a member must have a second factor. Asking only before a change of the payment details would not
    /// do, because a thief with the password could set one up then.
    fn needs_second_factor(&self, map: &Map, member: &Access) -> bool {
        let is_optional = self.node.parts.settings.has_local_console || map.keeps(KeptDefault::OptionalSecondFactor);
        map.second_factor_teams.contains(&member.organiser) || (!is_optional && can_redirect_money(member))
    }

    /// Refuses a member who needs a second factor and has none. This runs for every request.
    pub fn check_enrolment(&self, caller: &Caller) -> Result<(), Problem> {
        let map = self.node.map();
        let access = map.keys.get(&caller.key_id).and_then(member);
        if access.is_some_and(|it| it.second_factor.is_none() && self.needs_second_factor(&map, it)) {
            return Err(Problem::new(Reason::SecondFactorNotSetUp, message!("team.factor.missing")));
        }
        Ok(())
    }

    /// Returns `None` unless the caller is a team member.
    pub fn second_factor_status(&self, caller: &Caller) -> Option<SecondFactorStatus> {
        let map = self.node.map();
        let access = member(map.keys.get(&caller.key_id)?)?;
        let factor = access.second_factor.as_ref();
        Some(SecondFactorStatus {
            enabled: factor.is_some(),
            required: self.needs_second_factor(&map, access),
            recovery_codes_left: factor.map_or(0, |it| it.recovery_hashes.len()),
        })
    }

    fn confirmed_account(&self, token: &str) -> Result<(ApiKey, AccessClaims), Problem> {
        let (user, session) = self.own_account(token)?;
        require_recent(&session, self.node.router().latest_ms())?;
        Ok((user, session))
    }

    pub fn new_second_factor_secret(&self, token: &str) -> Result<SecondFactorSecret, Problem> {
        let (user, _) = self.confirmed_account(token)?;
        let secret = BASE32_NOPAD.encode(&random::<{ codes::SECRET_BYTES }>().map_err(internal)?);
        // A colon ends the issuer, and a long name makes the QR code hard to scan.
        let team = String::from_iter(organiser_of(&user).chars().filter(|it| *it != ':').take(24));
        let issuer = percent_encode(format!("Onsale {team}").trim());
        let name = percent_encode(username::without_suffix(&user.key_id));
        let uri = format!("otpauth://totp/{issuer}:{name}?secret={secret}&issuer={issuer}");
        let qr = onsale_tickets::svg(&uri).unwrap_or_default();
        Ok(SecondFactorSecret { secret, uri, qr })
    }

    /// Sets or replaces the caller's factor. Returns the only session that remains, and new recovery codes.
    pub fn set_second_factor<'a>(
        &'a self,
        token: &'a str,
        request: SetSecondFactor,
    ) -> BoxFuture<'a, Result<(Token, RecoveryCodes), Problem>> {
        Box::pin(async move {
            let (user, session) = self.confirmed_account(token)?;
            // Finding a code of the old factor takes time, so the new code may be up to ten minutes old.
            let ages = if user.second_factor().is_some() { 0..10 } else { 0..1 };
            let mut times_ms = ages.map(|minutes| self.node.now_ms().saturating_sub(minutes * 60_000));
            let last_step = times_ms
                .find_map(|at_ms| codes::step_of(&request.secret, &request.new_code, at_ms))
                .ok_or_else(|| Problem::bad_request(message!("team.code.new")))?;
            let sealed_secret = self.encrypt_factor(&user.key_id, &request.secret).await?;
            let mut recovery_codes = Vec::new();
            for _ in 0..RECOVERY_CODES {
                recovery_codes.push(codes::recovery_code(random().map_err(internal)?));
            }
            let factor = SecondFactor {
                sealed_secret: sealed_secret.into(),
                recovery_hashes: recovery_codes.iter().map(|it| codes::recovery_hash(it)).collect(),
                last_step,
                ..SecondFactor::default()
            };
            let before = self.check_second_factor(user, request.code.as_deref()).await?;
            let after = with_factor(&before, Some(factor));
            self.replace_own_key(&before, &after, "/v1/second-factor").await?;
            self.email_member(&after, "second_factor_set").await;
            let token = self.continue_session(&after, &session)?;
            Ok((token, RecoveryCodes { recovery_codes }))
        })
    }

    async fn encrypt_factor(&self, key_id: &str, secret: &str) -> Result<Vec<u8>, Problem> {
        let no_key = |error| Problem::new(Reason::Conflict, format!("cannot store second factors: {error}"));
        let master = self.node.shop_master().await.map_err(no_key)?;
        let sealed = master.encrypt_secret(&second_factor_context(key_id), secret);
        sealed.ok_or_else(|| internal("cannot encrypt the second factor"))
    }

    pub fn remove_second_factor<'a>(
        &'a self,
        token: &'a str,
        code: Option<&'a str>,
    ) -> BoxFuture<'a, Result<Token, Problem>> {
        Box::pin(async move {
            let (mut user, session) = self.confirmed_account(token)?;
            if member(&user).is_some_and(|it| self.needs_second_factor(&self.node.map(), it)) {
                return Err(Problem::new(Reason::Forbidden, message!("team.factor.required")));
            }
            if user.second_factor().is_some() {
                let before = self.check_second_factor(user, code).await?;
                user = with_factor(&before, None);
                self.replace_own_key(&before, &user, "/v1/second-factor-removal").await?;
                self.email_member(&user, "second_factor_removed").await;
            }
            self.continue_session(&user, &session)
        })
    }

    /// Removes a member's factor. A manager can already reset the password, so this needs an operator.
    async fn reset_second_factor(
        &self,
        call: &Call,
        ResetSecondFactor { key_id: KeyId(key_id) }: ResetSecondFactor,
    ) -> Answer<()> {
        let before = self.editable_member(&call.caller, &key_id.trim().to_lowercase())?;
        if !call.caller.role.has(Role::Operator) {
            let reason = "only an operator can reset a second factor. Ask one, or use a recovery code";
            return Err(Problem::new(Reason::Forbidden, reason).into());
        }
        self.node.require_confirmation()?;
        if before.second_factor().is_some() {
            self.replace_key(&before, &with_factor(&before, None)).await?;
            self.email_member(&before, "second_factor_removed").await;
        }
        Ok(())
    }

    async fn second_factor_policy(
        &self,
        call: &Call,
        GetSecondFactorPolicy { query }: GetSecondFactorPolicy,
    ) -> Answer<SecondFactorPolicy> {
        let caller = &call.caller;
        let (map, team) = (self.node.map(), organiser(query.organiser, caller)?.unwrap_or_default());
        let enrolled = (map.keys.values())
            .filter(|key| key.second_factor().is_some() && caller.can_access(organiser_of(key)))
            .map(|key| username::strip_own_suffix(&key.key_id, caller.organiser.as_deref()).to_owned());
        Ok(SecondFactorPolicy { required: map.second_factor_teams.contains(&team), enrolled: enrolled.collect() })
    }

    async fn require_second_factor(
        &self,
        call: &Call,
        ChangeSecondFactorPolicy { query, body }: ChangeSecondFactorPolicy,
    ) -> Answer<()> {
        let team = organiser(query.organiser, &call.caller)?.unwrap_or_default();
        self.node
            .must_not_outlive(&call.caller, 0)
            .map_err(|problem| problem.with_explanation(message!("team.factor.temporary")))?;
        self.node.require_confirmation()?;
        if body.required {
            // The team would be locked out if nobody could set up a factor.
            self.encrypt_factor("", "").await?;
        }
        let put = RequireSecondFactor { organiser: team.clone(), is_required: body.required };
        self.node.change_for_organiser(&team, Change::RequireSecondFactor(put)).await
    }
}
