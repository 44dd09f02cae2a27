//! Hashes and verifies users' passwords with Argon2id, using OWASP's minimum parameters. A hash takes 19 MiB and about
//! 30 ms of CPU, so hashes run one at a time from a bounded queue, and a flood of sign-ins cannot slow sales.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use sha2::{Digest as _, Sha256};
use tokio::sync::Semaphore;

use crate::limit::{OverLimit, RateLimit};
use argon2::{Algorithm, Argon2, Params, PasswordHasher as _, PasswordVerifier as _, Version};

pub const LEN: std::ops::RangeInclusive<usize> = 10..=200;

const RUNNING_MAX: usize = 1;
const WAITING_MAX: usize = 32;

/// The sign-in attempts allowed for each username.
const ATTEMPTS_PER_MINUTE: u32 = 10;

/// Unknown users are checked against this hash, so that timing does not reveal which usernames exist.
const DUMMY_HASH: &str =
    "$argon2id$v=19$m=19456,t=2,p=1$AAAAAAAAAAAAAAAAAAAAAA$AAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA";

/// Returns what is stored for a user who has no password. Like a hash, it is unique, so sessions can depend on it.
pub fn placeholder_hash(random: [u8; 16]) -> String {
    format!("!{}", hex::encode(random))
}

pub fn is_set(hash: &str) -> bool {
    hash.starts_with('$')
}

fn argon2() -> Argon2<'static> {
    let params = Params::new(19 * 1024, 2, 1, None).unwrap_or_default();
    Argon2::new(Algorithm::Argon2id, Version::V0x13, params)
}

/// Returns a PHC string, which includes the salt and parameters.
fn hash(password: &str, salt: [u8; 16]) -> anyhow::Result<String> {
    let hash = argon2().hash_password_with_salt(password.as_bytes(), &salt);
    Ok(hash.map_err(|error| anyhow::anyhow!("the password cannot be hashed: {error}"))?.to_string())
}

fn matches(password: &str, hash: &str) -> bool {
    argon2().verify_password(password.as_bytes(), hash).is_ok()
}

/// The reason that a password was not processed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Throttled {
    /// This name was tried too often.
    TooOften(OverLimit),
    Busy,
}

/// The queue through which all passwords are hashed.
pub struct Passwords {
    running: Arc<Semaphore>,
    waiting: AtomicUsize,
    /// Keyed by the digest of the username, because the caller controls its length.
    by_name: RateLimit<[u8; 32]>,
}

impl Default for Passwords {
    fn default() -> Self {
        Passwords {
            running: Arc::new(Semaphore::new(RUNNING_MAX)),
            waiting: AtomicUsize::new(0),
            by_name: RateLimit::per_minute(ATTEMPTS_PER_MINUTE),
        }
    }
}

impl Passwords {
    /// Returns whether a password matches `hash`, which is `None` for an unknown user.
    pub async fn verify(&self, name: &str, password: String, hash: Option<Arc<str>>) -> Result<bool, Throttled> {
        let slot = QueueSlot::take(&self.waiting).ok_or(Throttled::Busy)?;
        self.by_name.check(Sha256::digest(name).into(), 1).map_err(Throttled::TooOften)?;
        let check = move || matches(&password, hash.as_deref().unwrap_or(DUMMY_HASH)) && hash.is_some();
        self.run(slot, check).await
    }

    pub async fn hash(&self, password: String, salt: [u8; 16]) -> Result<anyhow::Result<String>, Throttled> {
        let slot = QueueSlot::take(&self.waiting).ok_or(Throttled::Busy)?;
        self.run(slot, move || hash(&password, salt)).await
    }

    async fn run<T: Send + 'static>(
        &self,
        _slot: QueueSlot<'_>,
        work: impl FnOnce() -> T + Send + 'static,
    ) -> Result<T, Throttled> {
        let permit = Arc::clone(&self.running).acquire_owned().await.map_err(|_| Throttled::Busy)?;
        let task = tokio::task::spawn_blocking(move || {
            // The thread holds the permit, so that no other hash starts even if the caller has given up.
            let _permit = permit;
            work()
        });
        task.await.map_err(|_| Throttled::Busy)
    }
}

/// A slot in the queue, which is released on drop.
struct QueueSlot<'a>(&'a AtomicUsize);

impl<'a> QueueSlot<'a> {
    fn take(waiting: &'a AtomicUsize) -> Option<QueueSlot<'a>> {
        let one_more = |waiting| (waiting < WAITING_MAX).then_some(waiting + 1);
        waiting.try_update(Ordering::Relaxed, Ordering::Relaxed, one_more).ok().map(|_| QueueSlot(waiting))
    }
}

impl Drop for QueueSlot<'_> {
    fn drop(&mut self) {
        self.0.fetch_sub(1, Ordering::Relaxed);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn password_matches_only_its_own_hash() {
        let hash: Arc<str> = hash("correct horse battery", [7; 16]).unwrap().into();
        assert!(hash.starts_with("$argon2id$v=19$m=19456,t=2,p=1$"), "{hash}");
        let passwords = Passwords::default();
        let verify = async |password: &str, hash| passwords.verify("anna", password.into(), hash).await;
        assert_eq!(verify("correct horse battery", Some(hash.clone())).await, Ok(true));
        assert_eq!(verify("correct horse batterz", Some(hash)).await, Ok(false));
        assert_eq!(verify("", None).await, Ok(false));
        // A malformed dummy would be rejected faster than a real hash.
        assert!(argon2::PasswordHash::new(DUMMY_HASH).is_ok());
    }

    #[tokio::test]
    async fn sign_ins_are_limited_in_total_and_per_user() {
        let passwords = Arc::new(Passwords::default());
        let tries = (0..1000).map(|number| {
            let passwords = Arc::clone(&passwords);
            tokio::spawn(async move { passwords.verify(&format!("name {number}"), "guess".into(), None).await })
        });
        let mut refused = 0;
        for task in tries.collect::<Vec<_>>() {
            refused += usize::from(task.await.unwrap() == Err(Throttled::Busy));
        }
        assert_eq!(refused, 1000 - WAITING_MAX);
        let (mut attempts, began) = (0, std::time::Instant::now());
        while passwords.verify("anna", "guess".into(), None).await == Ok(false) {
            attempts += 1;
        }
        // On a busy machine, the allowance refills meanwhile.
        let refilled = (began.elapsed() * ATTEMPTS_PER_MINUTE).as_secs() as u32 / 60;
        assert!((ATTEMPTS_PER_MINUTE..=ATTEMPTS_PER_MINUTE + refilled).contains(&attempts), "{attempts}");
    }
}
