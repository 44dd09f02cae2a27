//! Keeps the latest conversions of large responses that many callers ask for.
//!
//! The key is the whole response, as the service has just returned it to this caller. A hit therefore skips only the
//! conversion: it needs no invalidation, and reveals nothing that the caller was not given.

use std::collections::VecDeque;
use std::sync::atomic::AtomicUsize;
use std::sync::atomic::Ordering::Relaxed;
use std::sync::{Arc, Mutex};

use bytes::Bytes;
use onsale_units::lock;
use tokio::sync::OwnedMutexGuard;

/// Bounds the time of a search.
const ENTRIES_MAX: usize = 256;

/// `E` says how a response is encoded.
pub struct Cache<E> {
    capacity_bytes: usize,
    /// The most recently used is last.
    entries: Mutex<VecDeque<Entry<E>>>,
}

struct Entry<E> {
    encoding: E,
    source: Bytes,
    /// The size of the source and its conversion.
    bytes: Arc<AtomicUsize>,
    converted: Arc<tokio::sync::Mutex<Option<Bytes>>>,
}

pub enum Lookup<E> {
    Hit(Bytes),
    Miss(Vacancy<E>),
}

/// The right to convert a response. Others who ask for the same one wait until it is filled or dropped.
pub struct Vacancy<E> {
    cache: Arc<Cache<E>>,
    bytes: Arc<AtomicUsize>,
    converted: OwnedMutexGuard<Option<Bytes>>,
}

impl<E: PartialEq> Cache<E> {
    pub fn new(capacity_bytes: usize) -> Arc<Cache<E>> {
        Arc::new(Cache { capacity_bytes, entries: Mutex::default() })
    }

    pub async fn look_up(self: &Arc<Self>, encoding: E, source: &Bytes) -> Lookup<E> {
        let (bytes, converted) = {
            let mut entries = lock(&self.entries);
            let at = entries.iter().rposition(|it| it.encoding == encoding && it.source == *source);
            let entry = at.and_then(|at| entries.remove(at)).unwrap_or_else(|| Entry {
                encoding,
                source: source.clone(),
                bytes: Arc::new(AtomicUsize::new(source.len())),
                converted: Arc::default(),
            });
            let shared = (Arc::clone(&entry.bytes), Arc::clone(&entry.converted));
            entries.push_back(entry);
            shared
        };
        self.trim();
        let converted = converted.lock_owned().await;
        match Option::clone(&converted) {
            Some(hit) => Lookup::Hit(hit),
            None => Lookup::Miss(Vacancy { cache: Arc::clone(self), bytes, converted }),
        }
    }

    fn trim(&self) {
        let mut entries = lock(&self.entries);
        // One that can never fit must not push out the others.
        entries.retain(|it| it.bytes.load(Relaxed) <= self.capacity_bytes);
        while entries.len() > ENTRIES_MAX
            || entries.iter().map(|it| it.bytes.load(Relaxed)).sum::<usize>() > self.capacity_bytes
        {
            entries.pop_front();
        }
    }
}

impl<E: PartialEq> Vacancy<E> {
    pub fn fill(mut self, converted: Bytes) {
        self.bytes.fetch_add(converted.len(), Relaxed);
        *self.converted = Some(converted);
        self.cache.trim();
    }
}

#[cfg(test)]
mod tests {
    use futures::FutureExt as _;

    use super::*;

    /// Returns whether the conversion was cached, and caches it otherwise. Each takes twice its source's size.
    fn is_hit(cache: &Arc<Cache<u8>>, encoding: u8, source: &'static str) -> bool {
        let converted = Bytes::from(source.to_uppercase());
        match cache.look_up(encoding, &Bytes::from(source)).now_or_never().unwrap() {
            Lookup::Hit(hit) => {
                assert_eq!(hit, converted);
                true
            }
            Lookup::Miss(vacancy) => {
                vacancy.fill(converted);
                false
            }
        }
    }

    #[test]
    fn only_the_same_bytes_in_the_same_encoding_hit_and_the_least_recently_used_goes() {
        let cache = Cache::new(24);
        assert!(!is_hit(&cache, 0, "hall") && !is_hit(&cache, 1, "hall") && !is_hit(&cache, 0, "hull"));
        assert!(is_hit(&cache, 0, "hall"));
        assert!(!is_hit(&cache, 0, "bowl"));
        assert!(!is_hit(&cache, 0, "a stadium that is too large"));
        assert!(is_hit(&cache, 0, "hall") && is_hit(&cache, 0, "hull") && is_hit(&cache, 0, "bowl"));
        assert!(!is_hit(&cache, 1, "hall"));
    }

    #[test]
    fn callers_share_one_conversion_and_take_over_an_abandoned_one() {
        let (cache, source) = (Cache::new(24), Bytes::from("hall"));
        let first = cache.look_up(0, &source).now_or_never();
        assert!(matches!(first, Some(Lookup::Miss(_))));
        assert!(cache.look_up(0, &source).now_or_never().is_none());
        drop(first);
        assert!(!is_hit(&cache, 0, "hall") && is_hit(&cache, 0, "hall"));
    }
}
