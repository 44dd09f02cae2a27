//! Links an organiser's keys to their customers, in both directions. It stays in memory, so each key is kept once, and
//! the indexes have only its slot.

use std::ops::RangeInclusive;

use onsale_core::collections::ChunkedSet;
use onsale_core::stored::Stored;

use super::slots::{Slot, Slots};
use super::{CustomerId, Key};

/// A customer, and whether the key came from a merged duplicate.
type Owner = (CustomerId, bool);

/// Is packed, because a `u128` would round it up to a multiple of 16 bytes.
#[derive(Clone, Copy, Debug, Default)]
#[repr(C, packed(4))]
struct Row {
    key: Key,
    id: CustomerId,
    is_merged: bool,
}

#[derive(Clone, Debug, Default)]
pub(super) struct KeyTable {
    rows: Slots<Row>,
    by_key: ChunkedSet<Slot>,
    /// Is ordered by `Row::by_owner`.
    by_owner: ChunkedSet<Slot>,
    customers: u32,
}

impl Row {
    fn owner(self) -> Owner {
        (self.id, self.is_merged)
    }

    fn by_owner(self) -> (Owner, Key) {
        (self.owner(), self.key)
    }
}

impl KeyTable {
    /// Gives a key to a customer, and returns its slot. A known key keeps its slot.
    pub fn link(&mut self, key: Key, (id, is_merged): Owner) -> Slot {
        let row = Row { key, id, is_merged };
        let slot = if let Some(slot) = self.slot(key) {
            self.disown(slot);
            self.rows.set(slot, row);
            slot
        } else {
            let slot = self.rows.insert(row);
            self.by_key.insert_by_key(slot, |it| self.rows.get(it).key);
            slot
        };
        self.customers = self.customers.saturating_add(u32::from(!self.has(id)));
        self.by_owner.insert_by_key(slot, |it| self.rows.get(it).by_owner());
        slot
    }

    /// Removes a key, and returns its customer. No contact may have the key, because its slot is used again.
    pub fn unlink(&mut self, key: Key) -> Option<CustomerId> {
        let slot = self.slot(key)?;
        let id = self.disown(slot);
        self.by_key.remove_by_key(slot, |it| self.rows.get(it).key);
        self.rows.remove(slot);
        Some(id)
    }

    fn disown(&mut self, slot: Slot) -> CustomerId {
        let id = self.rows.get(slot).id;
        self.by_owner.remove_by_key(slot, |it| self.rows.get(it).by_owner());
        self.customers = self.customers.saturating_sub(u32::from(!self.has(id)));
        id
    }

    pub fn customer_count(&self) -> u32 {
        self.customers
    }

    pub fn has(&self, id: CustomerId) -> bool {
        self.of_customers(id..=id).next().is_some()
    }

    pub fn key(&self, slot: Slot) -> Key {
        self.rows.get(slot).key
    }

    pub fn slot(&self, key: Key) -> Option<Slot> {
        self.in_range(key..=key).next().map(|(_, slot)| slot)
    }

    pub fn owner(&self, key: Key) -> Option<Owner> {
        self.slot(key).map(|slot| self.rows.get(slot).owner())
    }

    /// Returns the keys in ascending order.
    pub fn in_range(&self, keys: RangeInclusive<Key>) -> impl Iterator<Item = (Key, Slot)> {
        self.by_key.range_by_key(keys, move |it| self.key(it)).map(move |slot| (self.key(slot), slot))
    }

    /// Returns the keys in the order of their customers. Those of merged duplicates come last for each.
    pub fn of_customers(&self, ids: RangeInclusive<CustomerId>) -> impl DoubleEndedIterator<Item = (Owner, Key)> {
        let slots = self.by_owner.range_by_key(ids, move |it| self.rows.get(it).id);
        slots.map(move |slot| self.rows.get(slot).by_owner())
    }

    pub fn has_sound_index(&self) -> bool {
        let mut by_owner = Vec::from_iter(self.by_key.iter());
        by_owner.sort_unstable_by_key(|it| self.rows.get(*it).by_owner());
        self.entries().is_sorted_by(|a, b| a.0 < b.0)
            && self.by_owner.iter().eq(by_owner)
            && self.customers == self.count_customers()
    }

    fn count_customers(&self) -> u32 {
        let (ids, mut last) = (self.by_owner.iter().map(|it| self.rows.get(it).id), None);
        ids.filter(|id| last.replace(*id) != Some(*id)).count() as u32
    }

    fn entries(&self) -> impl Iterator<Item = (Key, Owner)> {
        self.by_key.iter().map(move |slot| (self.key(slot), self.rows.get(slot).owner()))
    }
}

/// Ignores the slots.
impl PartialEq for KeyTable {
    fn eq(&self, other: &Self) -> bool {
        self.entries().eq(other.entries())
    }
}

/// Is encoded as one set of keys with their owners.
impl Stored for KeyTable {
    fn put(&self, out: &mut Vec<u8>) {
        (self.by_key.iter().count() as u32).put(out);
        self.entries().for_each(|entry| entry.put(out));
    }

    fn take(bytes: &mut &[u8]) -> Option<Self> {
        let entries = Vec::<(Key, Owner)>::take(bytes).filter(|all| all.is_sorted_by(|a, b| a.0 < b.0))?;
        let (mut rows, mut slots) = (Slots::<Row>::default(), Vec::with_capacity(entries.len()));
        for (key, (id, is_merged)) in entries {
            slots.push(rows.insert(Row { key, id, is_merged }));
        }
        let by_key = ChunkedSet::from_sorted(&slots);
        slots.sort_by_cached_key(|it| rows.get(*it).by_owner());
        let mut table = KeyTable { rows, by_key, by_owner: ChunkedSet::from_sorted(&slots), customers: 0 };
        table.customers = table.count_customers();
        Some(table)
    }
}

#[cfg(test)]
mod tests {
    use std::collections::{BTreeMap, BTreeSet};

    use super::*;

    #[test]
    fn keys_answer_and_encode_like_a_plain_map() {
        assert_eq!((size_of::<Row>(), size_of::<Slot>()), (28, 4));
        let (mut table, mut model) = (KeyTable::default(), BTreeMap::<Key, Owner>::new());
        for step in 0..4_000u32 {
            let random = step.wrapping_mul(0x9e37_79b9);
            let key = Key::from(random >> 23).wrapping_mul(0x9e37_79b9_7f4a_7c15_f39c_c060_5ced_c835);
            if step & 1_024 == 0 || step & 3 == 0 {
                let (owner, known) = ((CustomerId::from((random >> 8) & 127), random & 2 == 0), table.slot(key));
                let slot = table.link(key, owner);
                assert_eq!((table.key(slot), known.unwrap_or(slot)), (key, slot));
                model.insert(key, owner);
            } else {
                assert_eq!(table.unlink(key), model.remove(&key).map(|(id, _)| id));
            }
            assert_eq!(table.owner(key), model.get(&key).copied());
            if step & 63 == 0 {
                let by_owner = BTreeSet::from_iter(model.iter().map(|(key, owner)| (*owner, *key)));
                let ids = BTreeSet::from_iter(model.values().map(|(id, _)| *id));
                let decoded = KeyTable::from_bytes(&model.to_bytes());
                assert_eq!(decoded.as_ref(), Some(&table));
                for table in decoded.iter().chain([&table]) {
                    let newest_first = by_owner.iter().rev().copied().filter(|((id, _), _)| *id <= 90);
                    assert!(table.of_customers(0..=90).rev().eq(newest_first));
                    assert_eq!((table.to_bytes(), table.customer_count() as usize), (model.to_bytes(), ids.len()));
                    assert!(table.has_sound_index());
                }
            }
        }
        let two_owners: Vec<(Key, Owner)> = vec![(1, (1, false)), (1, (2, false))];
        assert_eq!(KeyTable::from_bytes(&two_owners.to_bytes()), None);
    }
}
