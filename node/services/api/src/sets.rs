//! Builds sets by insertion, because `BTreeSet::from_iter` compiles a whole sort for each call.

use std::collections::BTreeSet;

pub fn set_of<T: Ord>(items: impl IntoIterator<Item = T>) -> BTreeSet<T> {
    let mut set = BTreeSet::new();
    set.extend(items);
    set
}
