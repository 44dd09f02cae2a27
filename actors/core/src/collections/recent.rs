//! Caches the last few results of a computation. During an on-sale, most buyers request one of a handful of baskets.
//!
//! The cache is not part of the replicated state. A restored sale starts without it and must make the same decisions.

use std::collections::VecDeque;

const CAPACITY: usize = 16;

#[derive(Clone, Debug)]
pub struct RecentCache<T>(VecDeque<T>);

impl<T> Default for RecentCache<T> {
    fn default() -> Self {
        RecentCache(VecDeque::new())
    }
}

impl<T> RecentCache<T> {
    #[inline]
    pub fn find(&self, predicate: impl Fn(&T) -> bool) -> Option<&T> {
        self.0.iter().find(|entry| predicate(entry))
    }

    pub fn add(&mut self, result: T) {
        self.0.truncate(CAPACITY - 1);
        self.0.push_front(result);
    }
}
