//! Counts orders with the same `Price::origin` as one use of a rule.

use std::collections::BTreeMap;

/// The number of prices that have a rule, by origin, and by person and origin.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct SharedUses {
    by_origin: BTreeMap<u32, u32>,
    by_person: BTreeMap<(u128, u32), u32>,
}

impl SharedUses {
    /// Counts a price, or takes it back. Returns whether it was the first or the last of its origin.
    pub(super) fn count(&mut self, origin: u32, person: Option<u128>, takes: bool) -> bool {
        if let Some(person) = person {
            count(&mut self.by_person, (person, origin), takes);
        }
        count(&mut self.by_origin, origin, takes)
    }

    pub(super) fn has(&self, origin: u32) -> bool {
        self.by_origin.contains_key(&origin)
    }

    pub(super) fn of_person(&self, person: u128) -> u32 {
        self.by_person
            .range((person, 0)..=(person, u32::MAX))
            .count() as u32
    }
}

fn count<K: Ord + Copy>(counts: &mut BTreeMap<K, u32>, key: K, takes: bool) -> bool {
    let before = counts.remove(&key).unwrap_or(0);
    let after = before.saturating_add_signed(if takes { 1 } else { -1 });
    if after > 0 {
        counts.insert(key, after);
    }
    (before == 0) != (after == 0)
}
