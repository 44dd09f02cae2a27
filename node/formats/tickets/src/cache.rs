//! Bounded caches of pure functions. They must not be given personal data, because no erasure reaches them.

use std::collections::HashMap;
use std::hash::Hash;
use std::sync::{LazyLock, Mutex};

pub type Cache<K, V> = LazyLock<Mutex<HashMap<K, V>>>;

/// Never waits for the lock, because a thread with a low priority may hold it.
pub fn cached<K: Eq + Hash, V: Clone>(cache: &Cache<K, V>, max: usize, key: K, compute: impl FnOnce() -> V) -> V {
    if let Some(value) = cache.try_lock().ok().and_then(|entries| entries.get(&key).cloned()) {
        return value;
    }
    let value = compute();
    if let Ok(mut cache) = cache.try_lock() {
        if cache.len() >= max {
            cache.clear();
        }
        cache.insert(key, value.clone());
    }
    value
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn value_is_computed_once_until_the_cache_is_full() {
        let cache: Cache<u8, ()> = LazyLock::new(Mutex::default);
        let mut computed = Vec::new();
        for key in [1, 2, 1, 2, 3, 3, 1] {
            cached(&cache, 2, key, || computed.push(key));
        }
        assert_eq!(computed, [1, 2, 3, 1]);
    }
}
