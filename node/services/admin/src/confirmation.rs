//! Requires a person in the console to have entered the password recently before a sensitive change.

use onsale_api::problem::{Problem, Reason};
use onsale_auth::access_token;
use onsale_auth::access_token::AccessClaims;
use onsale_auth::pass::{PassKey, PassKeys as _};
use onsale_units::message;

use crate::LocalNode;
use crate::caller::auth_problem;

const CONFIRMATION_MS: u64 = 10 * 60_000;

tokio::task_local! {
    static CREDENTIAL: String;
}

/// Runs a request's work with the key or token that it presented. Spawned tasks do not inherit it.
pub fn with_credential<F: Future>(credential: String, work: F) -> impl Future<Output = F::Output> {
    CREDENTIAL.scope(credential, work)
}

pub fn require_recent(session: &AccessClaims, now_ms: u64) -> Result<(), Problem> {
    if now_ms.saturating_sub(session.authenticated_ms) < CONFIRMATION_MS {
        return Ok(());
    }
    Err(Problem::new(Reason::ConfirmationRequired, message!("team.confirm")))
}

fn check(credential: &str, keys: &[PassKey], now_ms: u64) -> Result<(), Problem> {
    if access_token::issuer_of(credential).as_deref() != Some(access_token::ISSUER) {
        return Ok(());
    }
    match access_token::read(keys, credential, now_ms).map_err(auth_problem)? {
        session if session.is_console => require_recent(&session, now_ms),
        _ => Ok(()),
    }
}

impl LocalNode {
    /// Refuses a person's console session unless they proved who they are in the last ten minutes. Programs, and work
    /// outside a request's task, are never refused.
    pub fn require_confirmation(&self) -> Result<(), Problem> {
        let router = self.router();
        CREDENTIAL
            .try_with(|it| check(it.trim(), &self.authenticator().signing_keys(), router.latest_ms()))
            .unwrap_or(Ok(()))
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;

    #[test]
    fn only_a_console_session_is_asked_after_ten_minutes() {
        let (keys, hour) = ([PassKey::new([1; 32], 0)], Duration::from_secs(3600));
        let sign = |at_ms| access_token::sign(&keys, "user", b"", hour, 0, at_ms).unwrap().0;
        let refusal = |token: &str, now_ms| check(token, &keys, now_ms).err().map(|it| it.reason);
        assert_eq!(refusal(&sign(Some(0)), 599_999), None);
        // A provider's clock that is ahead does not lengthen the time.
        for session in [sign(Some(0)), sign(Some(500_000))] {
            assert_eq!(refusal(&session, 600_000).unwrap(), "CONFIRMATION_REQUIRED");
            assert_eq!(refusal(&session, 3_600_000).unwrap(), "UNAUTHENTICATED");
        }
        for program in [sign(None), onsale_auth::key::make([1; 36]).text] {
            assert_eq!(refusal(&program, 600_000), None);
        }
    }
}
