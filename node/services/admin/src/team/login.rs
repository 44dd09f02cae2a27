//! Tokens that stand for keys: for people who know a password, and for programs that would rather not send their key
//! with each call.

use std::time::Duration;

use cluster::map::ApiKey;
use onsale_api::operation::Refusal;
use onsale_api::problem::{Problem, Reason};
use onsale_auth::Refused;
use onsale_auth::password::NotLooked;

use crate::team::usernames;
use crate::{Admin, refused};

/// A token and its end, Unix milliseconds.
pub(crate) type Token = (String, u64);

pub(crate) fn not_looked(why: NotLooked) -> Problem {
    match why {
        NotLooked::Busy => Problem::new(
            Reason::Busy,
            "too many people are signing in at once. Try again shortly",
        )
        .retry_after_ms(1000),
        NotLooked::TooOften(over) => Problem::new(Reason::Busy, units::message!("team.often"))
            .retry_after_ms(over.retry_after.as_millis() as u32),
    }
}

impl Admin {
    pub async fn log_in(
        &self,
        name: String,
        password: String,
        life: Duration,
    ) -> Result<Token, Problem> {
        let user = self.check_password(&name, password).await?;
        let token = self.stand_in(&user.key_id, life).await?;
        // A password that was replaced during the check must not get a session of the new one.
        if self.parts.cluster.map().keys.get(&user.key_id) != Some(&user) {
            return Err(Problem::new(
                Reason::Conflict,
                "the account was changed at the same time. Try again",
            ));
        }
        Ok(token)
    }

    /// Returns the user as stored before the check.
    pub(crate) async fn check_password(
        &self,
        name: &str,
        password: String,
    ) -> Result<ApiKey, Problem> {
        // The same answer for a wrong name and a wrong password reveals no usernames.
        let mut refusal = Problem::new(Reason::Unauthenticated, "incorrect username or password");
        let map = self.parts.cluster.map();
        for key_id in usernames::candidates(&map, name) {
            let known = self.parts.door.password(&key_id);
            match self
                .passwords
                .are_right(&key_id, password.clone(), known)
                .await
            {
                Ok(true) => return map.keys.get(&key_id).cloned().ok_or(refusal),
                Ok(false) => {}
                Err(why) => refusal = not_looked(why),
            }
        }
        Err(refusal)
    }

    /// A token for who shows a key, by its id and itself or its secret part.
    pub async fn exchange(
        &self,
        key_id: &str,
        secret: &str,
        life: Duration,
    ) -> Result<Token, Problem> {
        let text = match secret.starts_with("onsale_") {
            true => secret.to_owned(),
            false => format!("onsale_{key_id}_{secret}"),
        };
        let identity = self
            .parts
            .door
            .identify(Some(&format!("Bearer {text}")))
            .map_err(refused)?;
        if *identity.key_id != *key_id {
            return Err(refused(Refused::Invalid));
        }
        self.stand_in(key_id, life).await
    }

    pub(crate) async fn stand_in(&self, key_id: &str, life: Duration) -> Result<Token, Problem> {
        let door = &self.parts.door;
        if let Some(token) = door.stand_in(key_id, life) {
            return Ok(token);
        }
        // The first token of a cluster that never had a waiting room: there is nothing to sign it with.
        match self.make_pass_key().await {
            Ok(_) | Err(Refusal::Elsewhere { .. }) => {}
            Err(Refusal::Problem(problem)) => return Err(problem),
        }
        let signed = door.stand_in(key_id, life);
        signed.ok_or_else(|| {
            Problem::new(
                Reason::NotReady,
                "the signing key is not available yet. Try again shortly",
            )
        })
    }
}
