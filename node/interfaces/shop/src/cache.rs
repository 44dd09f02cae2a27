//! A size-bounded cache that coalesces concurrent loads of a key, and serves stale values while the engine is
//! unavailable.

use std::any::Any;
use std::collections::HashMap;
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;

use futures::future::BoxFuture;
use onsale_units::lock;
use tokio::time::{Instant, timeout};

use crate::error::Error;

/// How long after its expiry a value may still be served.
const STALE_MAX: Duration = Duration::from_secs(3600);
/// How long a request waits for a new value when there is a stale one.
const RELOAD_TIMEOUT: Duration = Duration::from_secs(2);
/// The time between two loads after a failure.
const FAILURE_TTL: Duration = Duration::from_secs(1);
/// The memory of an entry beside its key and value, including an error.
const ENTRY_BYTES: usize = 1024;

pub type Value = Arc<dyn Any + Send + Sync>;

/// Produces a value and its size in bytes.
pub type Load<'a> = BoxFuture<'a, Result<(Value, usize), Error>>;

/// Encodes a key, so that different values of one type never have the same bytes.
pub fn key(parts: &impl serde::Serialize) -> Vec<u8> {
    let mut key = Vec::with_capacity(96);
    postcard::to_extend(parts, &mut key).expect("keys are plain data");
    key
}

pub struct Cache {
    entries: Mutex<Entries>,
}

struct Entries {
    by_key: HashMap<Vec<u8>, Entry>,
    bytes: usize,
    bytes_max: usize,
}

struct Entry {
    result: Option<Result<Value, Error>>,
    reload_at: Instant,
    usable_until: Instant,
    used_at: Instant,
    value_bytes: usize,
    /// Doubles after each timeout, so that even a slow load eventually completes.
    max_wait: Duration,
    /// Held by the one request that loads the value.
    loading: Arc<tokio::sync::Mutex<()>>,
}

impl Cache {
    pub fn new(bytes_max: usize) -> Cache {
        Cache { entries: Mutex::new(Entries { by_key: HashMap::new(), bytes: 0, bytes_max }) }
    }

    pub fn contains(&self, key: &[u8]) -> bool {
        self.entries().by_key.contains_key(key)
    }

    pub(crate) fn shorten(&self, key: &[u8], ttl: Duration) {
        if let Some(entry) = self.entries().by_key.get_mut(key) {
            entry.reload_at = entry.reload_at.min(Instant::now() + ttl);
        }
    }

    /// Returns the result of the last load, unless it has expired.
    pub fn fresh(&self, key: &[u8]) -> Option<Result<Value, Error>> {
        let now = Instant::now();
        let mut entries = self.entries();
        let entry = entries.by_key.get_mut(key).filter(|entry| now < entry.reload_at)?;
        entry.used_at = now;
        entry.result.clone()
    }

    /// Returns the cached value, or runs `load`. If that request is cancelled, the next one in line runs its own.
    pub async fn get(&self, key: &[u8], ttl: Duration, load: Load<'_>) -> Result<Value, Error> {
        if let Some(result) = self.fresh(key) {
            return result;
        }
        let (loading, stale, overdue, max_wait) = {
            let mut entries = self.entries();
            let entry = entries.entry(key);
            let stale = entry.result.clone().and_then(Result::ok).filter(|_| Instant::now() < entry.usable_until);
            let overdue = entry.reload_at.elapsed();
            (entry.loading.clone(), stale, overdue, entry.max_wait)
        };
        // If another request is reloading a value that expired only recently, do not wait for it.
        let is_loading = loading.try_lock().is_err();
        if let Some(value) = &stale
            && overdue < max_wait
            && is_loading
        {
            return Ok(value.clone());
        }
        // The previous holder of the lock may have stored a fresh value.
        let _guard = loading.lock().await;
        if let Some(result) = self.fresh(key) {
            return result;
        }
        let Some(stale) = stale else {
            let loaded = load.await;
            return self.entries().store(key, ttl, loaded);
        };
        match timeout(max_wait, load).await {
            Ok(loaded) if !loaded.as_ref().is_err_and(Error::is_unavailable) => self.entries().store(key, ttl, loaded),
            // The load timed out, or the engine is unavailable. Serve the stale value, and retry soon.
            failed => {
                let mut entries = self.entries();
                let entry = entries.entry(key);
                entry.reload_at = Instant::now() + FAILURE_TTL;
                entry.max_wait = if failed.is_err() { max_wait * 2 } else { RELOAD_TIMEOUT };
                Ok(stale)
            }
        }
    }

    fn entries(&self) -> MutexGuard<'_, Entries> {
        lock(&self.entries)
    }
}

impl Entries {
    fn entry(&mut self, key: &[u8]) -> &mut Entry {
        if self.bytes > self.bytes_max {
            self.evict();
        }
        let now = Instant::now();
        let entry = self.by_key.entry(key.to_owned()).or_insert_with(|| {
            self.bytes += ENTRY_BYTES + key.len();
            Entry {
                result: None,
                reload_at: now,
                usable_until: now,
                used_at: now,
                value_bytes: 0,
                max_wait: RELOAD_TIMEOUT,
                loading: Arc::default(),
            }
        });
        entry.used_at = now;
        entry
    }

    fn store(&mut self, key: &[u8], ttl: Duration, loaded: Result<(Value, usize), Error>) -> Result<Value, Error> {
        let (result, bytes, ttl) = match loaded {
            Ok((value, bytes)) => (Ok(value), bytes, ttl),
            Err(error) => (Err(error), 0, ttl.min(FAILURE_TTL)),
        };
        let entry = self.entry(key);
        entry.result = Some(result.clone());
        entry.max_wait = RELOAD_TIMEOUT;
        entry.reload_at = Instant::now() + ttl;
        entry.usable_until = entry.reload_at + STALE_MAX;
        let freed = std::mem::replace(&mut entry.value_bytes, bytes);
        self.bytes = self.bytes + bytes - freed;
        result
    }

    /// Frees a quarter of the cache, starting with the least recently used entry.
    fn evict(&mut self) {
        let mut entries: Vec<(Vec<u8>, Entry)> = self.by_key.drain().collect();
        entries.sort_unstable_by_key(|(_, entry)| entry.used_at);
        for (key, entry) in entries {
            if self.bytes > self.bytes_max / 4 * 3 {
                self.bytes -= ENTRY_BYTES + key.len() + entry.value_bytes;
            } else {
                self.by_key.insert(key, entry);
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use tokio::time::sleep;

    use super::*;
    use crate::error::Refusal;

    const TTL: Duration = Duration::from_secs(5);

    async fn get(cache: &Cache, key: &str, delay_ms: u64, result: Result<u32, &'static str>) -> Option<u32> {
        let load = Box::pin(async move {
            sleep(Duration::from_millis(delay_ms)).await;
            Ok::<_, Error>((Arc::new(result.map_err(Refusal::new)?) as Value, 1000))
        });
        let value = cache.get(key.as_bytes(), TTL, load).await.ok()?;
        value.downcast_ref().copied()
    }

    #[tokio::test(start_paused = true)]
    async fn concurrent_loads_are_coalesced() {
        let cache = Cache::new(1 << 20);
        let all = futures::future::join_all((1..=20).map(|n| get(&cache, "a", 10, Ok(n))));
        assert_eq!(all.await, [Some(1); 20]);
        sleep(TTL).await;
        assert_eq!(get(&cache, "a", 10, Ok(2)).await, Some(2));
    }

    #[tokio::test(start_paused = true)]
    async fn stale_value_is_served_only_while_engine_is_unavailable() {
        let cache = Cache::new(1 << 20);
        for (pause, delay_ms, result, expected) in [
            (TTL, 1, Ok(1), Some(1)),
            (TTL, 1, Err("BUSY"), Some(1)),
            // The first slow load times out. The second gets twice as long, and completes.
            (TTL, 3000, Ok(2), Some(1)),
            (TTL, 3000, Ok(2), Some(2)),
            (TTL, 1, Err("UNKNOWN_EVENT"), None),
            (TTL, 1, Ok(3), Some(3)),
            (TTL + STALE_MAX, 1, Err("BUSY"), None),
        ] {
            sleep(pause).await;
            assert_eq!(get(&cache, "a", delay_ms, result).await, expected);
        }
    }

    #[tokio::test(start_paused = true)]
    async fn flood_of_keys_stays_bounded_and_spares_a_popular_one() {
        let cache = Cache::new(40_000);
        for n in 0..500 {
            assert_eq!(get(&cache, "popular", 1, Ok(n)).await, Some(0));
            get(&cache, &n.to_string(), 1, Ok(n)).await;
            assert!(cache.entries().by_key.len() <= 21);
        }
    }
}
