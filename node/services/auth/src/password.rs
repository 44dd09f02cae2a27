//! Passwords of people: argon2id with OWASP's least parameters, in a lane of its own. A hash takes 19 MiB and some
//! 30 ms of a processor, so log-ins by the thousand must wait for each other and not for sales.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use sha2::{Digest as _, Sha256};
use tokio::sync::Semaphore;

use crate::limit::{OverLimit, RateLimit};
use argon2::password_hash::{PasswordHash, PasswordHasher as _, PasswordVerifier as _, SaltString};
use argon2::{Algorithm, Argon2, Params, Version};

/// Shorter ones are guessed, longer ones are no passwords.
pub const LEN: std::ops::RangeInclusive<usize> = 10..=200;

/// Hashes that are computed at once, and that wait.
const AT_ONCE: usize = 1;
const WAITING_MAX: usize = 32;

/// Log-ins of one name in a minute.
const PER_NAME_MIN: u32 = 10;

/// Takes as long as any other, for names that there are not: nobody learns by the clock who is known.
const NOBODYS: &str = "$argon2id$v=19$m=19456,t=2,p=1$AAAAAAAAAAAAAAAAAAAAAA$AAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA";

/// Returns what is stored for a user who has no password. Like a hash, it is unique, so sessions can depend on it.
pub fn unset(random: [u8; 16]) -> String {
    format!("!{}", hex::encode(random))
}

pub fn is_set(hash: &str) -> bool {
    hash.starts_with('$')
}

fn argon2() -> Argon2<'static> {
    let params = Params::new(19 * 1024, 2, 1, None).unwrap_or_default();
    Argon2::new(Algorithm::Argon2id, Version::V0x13, params)
}

/// The hash of a password, with its salt and parameters, as text.
fn hash(password: &str, salt: [u8; 16]) -> anyhow::Result<String> {
    let failed = |error: argon2::password_hash::Error| {
        anyhow::anyhow!("the password cannot be hashed: {error}")
    };
    let salt = SaltString::encode_b64(&salt).map_err(failed)?;
    let hash = argon2()
        .hash_password(password.as_bytes(), &salt)
        .map_err(failed)?;
    Ok(hash.to_string())
}

fn matches(password: &str, hash: &str) -> bool {
    let hash = PasswordHash::new(hash);
    hash.is_ok_and(|hash| argon2().verify_password(password.as_bytes(), &hash).is_ok())
}

/// Why nobody looked at a password.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum NotLooked {
    /// This name was tried too often.
    TooOften(OverLimit),
    /// Too many others wait.
    Busy,
}

/// Where passwords are looked at, a few at a time.
pub struct Passwords {
    lane: Arc<Semaphore>,
    waiting: AtomicUsize,
    /// Keyed by the digest of a name, whose length the caller chooses.
    by_name: RateLimit<[u8; 32]>,
}

impl Default for Passwords {
    fn default() -> Self {
        Passwords {
            lane: Arc::new(Semaphore::new(AT_ONCE)),
            waiting: AtomicUsize::new(0),
            by_name: RateLimit::per_minute(PER_NAME_MIN),
        }
    }
}

impl Passwords {
    /// Whether it is the password behind the hash; `None`: there is nobody of this name.
    pub async fn are_right(
        &self,
        name: &str,
        password: String,
        hash: Option<Arc<str>>,
    ) -> Result<bool, NotLooked> {
        let place = Waiting::take(&self.waiting).ok_or(NotLooked::Busy)?;
        let counted = self.by_name.check(Sha256::digest(name).into(), 1);
        counted.map_err(NotLooked::TooOften)?;
        let check =
            move || matches(&password, hash.as_deref().unwrap_or(NOBODYS)) && hash.is_some();
        self.in_turn(place, check).await
    }

    /// Hashes a new password, in the same lane.
    pub async fn hash(
        &self,
        password: String,
        salt: [u8; 16],
    ) -> Result<anyhow::Result<String>, NotLooked> {
        let place = Waiting::take(&self.waiting).ok_or(NotLooked::Busy)?;
        self.in_turn(place, move || hash(&password, salt)).await
    }

    async fn in_turn<T: Send + 'static>(
        &self,
        _place: Waiting<'_>,
        work: impl FnOnce() -> T + Send + 'static,
    ) -> Result<T, NotLooked> {
        let permit = Arc::clone(&self.lane)
            .acquire_owned()
            .await
            .map_err(|_| NotLooked::Busy)?;
        let looked = tokio::task::spawn_blocking(move || {
            // Also of a caller who has gone: another must not begin beside it.
            let _permit = permit;
            work()
        });
        looked.await.map_err(|_| NotLooked::Busy)
    }
}

/// A place among those who wait, given back at the end.
struct Waiting<'a>(&'a AtomicUsize);

impl<'a> Waiting<'a> {
    fn take(waiting: &'a AtomicUsize) -> Option<Waiting<'a>> {
        let one_more = |waiting| (waiting < WAITING_MAX).then_some(waiting + 1);
        let taken = waiting.fetch_update(Ordering::Relaxed, Ordering::Relaxed, one_more);
        taken.ok().map(|_| Waiting(waiting))
    }
}

impl Drop for Waiting<'_> {
    fn drop(&mut self) {
        self.0.fetch_sub(1, Ordering::Relaxed);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn a_password_is_known_by_its_hash() {
        let hash: Arc<str> = hash("correct horse battery", [7; 16]).unwrap().into();
        assert!(
            hash.starts_with("$argon2id$v=19$m=19456,t=2,p=1$"),
            "{hash}"
        );
        let passwords = Passwords::default();
        let look =
            async |password: &str, hash| passwords.are_right("anna", password.into(), hash).await;
        assert_eq!(
            look("correct horse battery", Some(hash.clone())).await,
            Ok(true)
        );
        assert_eq!(look("correct horse batterz", Some(hash)).await, Ok(false));
        assert_eq!(look("", None).await, Ok(false));
        assert!(
            PasswordHash::new(NOBODYS).is_ok(),
            "takes as long as a real one"
        );
    }

    #[tokio::test]
    async fn log_ins_by_the_thousand_are_refused_at_once() {
        let passwords = Arc::new(Passwords::default());
        let tries = (0..1000).map(|number| {
            let passwords = Arc::clone(&passwords);
            tokio::spawn(async move {
                passwords
                    .are_right(&format!("name {number}"), "guess".into(), None)
                    .await
            })
        });
        let mut refused = 0;
        for tried in tries.collect::<Vec<_>>() {
            refused += usize::from(tried.await.unwrap() == Err(NotLooked::Busy));
        }
        assert_eq!(refused, 1000 - WAITING_MAX);
        let mut of_one = 0;
        while passwords.are_right("anna", "guess".into(), None).await == Ok(false) {
            of_one += 1;
        }
        assert_eq!(of_one, PER_NAME_MIN);
    }
}
