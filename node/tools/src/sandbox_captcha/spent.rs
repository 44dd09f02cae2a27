//! Remembers the tokens that have been used, so that each is accepted only once. The oldest are evicted.

use std::collections::{HashMap, VecDeque};
use std::hash::BuildHasher as _;

const TOKENS_MAX: usize = 1 << 18;

#[derive(Default)]
pub struct UsedTokens {
    /// Maps each token's hash to the hash of the idempotency key with which it was first verified.
    keys: HashMap<u64, Option<u64>>,
    oldest_first: VecDeque<u64>,
}

impl UsedTokens {
    /// Marks a token as used. Returns `false` if it was used before, unless with the same idempotency key.
    pub fn spend(&mut self, token: &str, key: Option<&str>) -> bool {
        let hash = |text: &str| self.keys.hasher().hash_one(text);
        let (token, key) = (hash(token), key.map(hash));
        if let Some(first) = self.keys.get(&token) {
            return first.is_some() && *first == key;
        }
        if self.oldest_first.len() == TOKENS_MAX
            && let Some(oldest) = self.oldest_first.pop_front()
        {
            self.keys.remove(&oldest);
        }
        self.keys.insert(token, key);
        self.oldest_first.push_back(token);
        true
    }
}
