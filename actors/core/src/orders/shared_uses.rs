//! Counts all orders that descend from one purchase (the same `Price::origin`) as a single use of a discount rule.

use std::collections::BTreeMap;

/// Reference counts of the prices that use one rule.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct SharedUses {
    by_origin: BTreeMap<u32, u32>,
    by_person: BTreeMap<(u128, u32), u32>,
}

impl SharedUses {
    /// Adds or removes a price. Returns whether it was the first or the last of its origin.
    pub(super) fn count(&mut self, origin: u32, person: Option<u128>, is_added: bool) -> bool {
        if let Some(person) = person {
            count(&mut self.by_person, (person, origin), is_added);
        }
        count(&mut self.by_origin, origin, is_added)
    }

    pub(super) fn has(&self, origin: u32) -> bool {
        self.by_origin.contains_key(&origin)
    }

    pub(super) fn of_person(&self, person: u128) -> u32 {
        self.by_person.range((person, 0)..=(person, u32::MAX)).count() as u32
    }
}

fn count<K: Ord + Copy>(counts: &mut BTreeMap<K, u32>, key: K, is_added: bool) -> bool {
    let before = counts.remove(&key).unwrap_or(0);
    let after = before.saturating_add_signed(if is_added { 1 } else { -1 });
    if after > 0 {
        counts.insert(key, after);
    }
    (before == 0) != (after == 0)
}
