//! The last few results of a computation that a rush repeats: most buyers want one of a handful of baskets.
//!
//! A cache and no part of the state. A restored sale begins without it and must decide alike.

use std::collections::VecDeque;

const KEPT: usize = 16;

#[derive(Clone, Debug)]
pub(crate) struct Recent<T>(VecDeque<T>);

impl<T> Default for Recent<T> {
    fn default() -> Self {
        Recent(VecDeque::new())
    }
}

impl<T> Recent<T> {
    #[inline]
    pub(crate) fn find(&self, is_it: impl Fn(&T) -> bool) -> Option<&T> {
        self.0.iter().find(|known| is_it(known))
    }

    pub(crate) fn add(&mut self, result: T) {
        self.0.truncate(KEPT - 1);
        self.0.push_front(result);
    }
}
