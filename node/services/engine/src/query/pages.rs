//! Merges the groups' sorted pages. A cursor is a row's sort key, so it holds on any node, and after events have moved.

use serde::{Deserialize, Serialize};

/// The rows from a cursor on, each with its unique key.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SortedPage<K, T> {
    pub rows: Vec<(K, T)>,
    /// The lowest key that has not been examined, or `None` at the end. It is the next page's cursor.
    pub next: Option<K>,
}

impl<K, T> Default for SortedPage<K, T> {
    fn default() -> Self {
        SortedPage { rows: Vec::new(), next: None }
    }
}

impl<K: Ord + Clone, T> SortedPage<K, T> {
    /// Returns the first `limit` rows of pages that start at the same cursor. The result ends where the first of them
    /// stopped examining, because rows may sort there that nobody has read. It can therefore be short before the end.
    pub fn merge(pages: impl IntoIterator<Item = SortedPage<K, T>>, limit: usize) -> SortedPage<K, T> {
        let (mut rows, mut next) = (Vec::<(K, T)>::new(), None::<K>);
        for page in pages {
            rows.extend(page.rows);
            next = next.into_iter().chain(page.next).min();
        }
        rows.retain(|(key, _)| next.as_ref().is_none_or(|next| key < next));
        rows.sort_unstable_by(|(one, _), (other, _)| one.cmp(other));
        let next = rows.get(limit).map(|(key, _)| key.clone()).or(next);
        rows.truncate(limit);
        SortedPage { rows, next }
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    /// Returns a group's even keys from the cursor on, after examining at most `budget` keys.
    fn page(keys: &[u8], cursor: u8, budget: usize) -> SortedPage<u8, ()> {
        let rest = &keys[keys.partition_point(|key| *key < cursor)..];
        let even = rest.iter().take(budget).filter(|key| key.is_multiple_of(2));
        SortedPage { rows: even.map(|key| (*key, ())).collect(), next: rest.get(budget).copied() }
    }

    proptest! {
        #[test]
        fn pages_have_every_row_once_and_in_order_while_rows_change_groups(
            keys in prop::collection::btree_set(any::<u8>(), 0..60),
            limit in 1..8_usize,
            budget in 1..8_usize,
        ) {
            let (mut listed, mut cursor, mut round) = (Vec::new(), Some(0_u8), 0_usize);
            while let Some(from) = cursor {
                round += 1;
                let mut groups = [Vec::new(), Vec::new(), Vec::new()];
                for key in &keys {
                    groups[usize::from(*key) / round % 3].push(*key);
                }
                let merged = SortedPage::merge(groups.iter().map(|keys| page(keys, from, budget)), limit);
                prop_assert!(merged.rows.len() <= limit);
                prop_assert!(merged.next.is_none_or(|next| next > from));
                listed.extend(merged.rows.iter().map(|(key, _)| *key));
                cursor = merged.next;
            }
            prop_assert_eq!(listed, Vec::from_iter(keys.iter().copied().filter(|key| key.is_multiple_of(2))));
        }
    }
}
