//! Links an organiser's contacts to their keys, in both directions. It has a row for every order and stays in memory,
//! so its rows refer to keys and events by their slots.

use std::collections::BTreeMap;
use std::ops::RangeInclusive;

use onsale_core::collections::ChunkedSet;
use onsale_core::ids::SaleId;

use super::Key;
use super::key_table::KeyTable;
use super::slots::{Slot, Slots};

/// An event, and the number of an envelope in its vault.
pub(super) type Place = (SaleId, u32);
/// An envelope's number, and its key.
type EventRow = (u32, Slot);
/// A key, an event and an envelope's number.
type KeyRow = (Slot, Slot, u32);

#[derive(Clone, Debug, Default)]
pub(super) struct ContactTable {
    events: Slots<SaleId>,
    /// Each event's slot and its rows, which are ordered by number and key. No set is empty.
    by_event: BTreeMap<SaleId, (Slot, ChunkedSet<EventRow>)>,
    /// Is derived from `by_event`, and ordered by the key's slot and the place.
    by_key: ChunkedSet<KeyRow>,
}

impl ContactTable {
    /// Returns `None` unless the rows ascend, and `keys` has all their keys.
    pub fn from_rows(rows: &[(Place, Key)], keys: &KeyTable) -> Option<ContactTable> {
        if !rows.is_sorted_by(|a, b| a < b) {
            return None;
        }
        // A plain list is faster to search than the table.
        let (sorted_keys, key_slots): (Vec<Key>, Vec<Slot>) = keys.in_range(0..=Key::MAX).unzip();
        let (mut table, mut key_rows) = (ContactTable::default(), Vec::with_capacity(rows.len()));
        for rows in rows.chunk_by(|((a, _), _), ((b, _), _)| a == b) {
            let ((event, _), _) = *rows.first()?;
            let (event_slot, mut event_rows) = (table.events.insert(event), Vec::with_capacity(rows.len()));
            for &((_, number), key) in rows {
                let key_slot = *key_slots.get(sorted_keys.binary_search(&key).ok()?)?;
                event_rows.push((number, key_slot));
                key_rows.push((key_slot, event_slot, number));
            }
            table.by_event.insert(event, (event_slot, ChunkedSet::from_sorted(&event_rows)));
        }
        // The events' slots ascend like their IDs here.
        key_rows.sort_unstable();
        table.by_key = ChunkedSet::from_sorted(&key_rows);
        Some(table)
    }

    pub fn insert(&mut self, (event, number): Place, key: Slot, keys: &KeyTable) {
        let events = &mut self.events;
        let (slot, rows) = self.by_event.entry(event).or_insert_with(|| (events.insert(event), ChunkedSet::default()));
        rows.insert_by_key((number, key), |(number, key)| (number, keys.key(key)));
        self.by_key.insert_by_key((key, *slot, number), |row| with_place(row, &self.events));
    }

    pub fn remove(&mut self, (event, number): Place, key: Slot, keys: &KeyTable) {
        let Some((slot, rows)) = self.by_event.get_mut(&event) else { return };
        rows.remove_by_key((number, key), |(number, key)| (number, keys.key(key)));
        self.by_key.remove_by_key((key, *slot, number), |row| with_place(row, &self.events));
        if rows.iter().next().is_none() {
            self.events.remove(*slot);
            self.by_event.remove(&event);
        }
    }

    pub fn in_event(&self, event: SaleId, numbers: RangeInclusive<u32>) -> impl Iterator<Item = (u32, Slot)> {
        let rows = self.by_event.get(&event).map(|(_, rows)| rows.range_by_key(numbers, |(number, _)| number));
        rows.into_iter().flatten()
    }

    /// Returns a key's contacts in the order of their events and numbers.
    pub fn with_key(&self, key: Slot) -> impl DoubleEndedIterator<Item = Place> {
        let rows = self.by_key.range_by_key(key..=key, |(key, ..)| key);
        rows.map(move |row| with_place(row, &self.events).1)
    }

    /// Returns the contacts in the order of their places and keys.
    pub fn rows(&self) -> impl Iterator<Item = (Place, Slot)> {
        let events = self.by_event.iter();
        events.flat_map(|(&event, (_, rows))| rows.iter().map(move |(number, key)| ((event, number), key)))
    }

    pub fn has_sound_index(&self) -> bool {
        let mut by_key = Vec::from_iter(self.rows().map(|(place, key)| (key, place)));
        by_key.sort_unstable();
        self.by_key.iter().map(|row| with_place(row, &self.events)).eq(by_key)
    }
}

fn with_place((key, event, number): KeyRow, events: &Slots<SaleId>) -> (Slot, Place) {
    (key, (events.get(event), number))
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use onsale_core::stored::Stored;

    use super::*;
    use crate::customers::Customers;
    use crate::customers::tags::Tags;

    type Model = BTreeSet<(Place, Key)>;

    /// Returns the stored form of customers who have only these contacts and keys.
    fn encode(contacts: &impl Stored, keys: &KeyTable) -> Vec<u8> {
        let no_rows = 0u32.to_bytes();
        let mut bytes = 0u64.to_bytes();
        for part in [&no_rows, &no_rows, &contacts.to_bytes(), &keys.to_bytes(), &no_rows, &Tags::default().to_bytes()]
        {
            bytes.extend_from_slice(part);
        }
        bytes
    }

    fn assert_matches(all: &Customers, model: &Model, (place, key): (Place, Key)) {
        let by_key = BTreeSet::from_iter(model.iter().map(|&(place, key)| (key, place)));
        let bytes = encode(model, &all.keys);
        let decoded = Customers::from_bytes(&bytes);
        assert_eq!(decoded.as_ref(), Some(all));
        for all in decoded.iter().chain([all]) {
            let in_event = model.range((place, 0)..=(place, Key::MAX)).map(|&((_, number), key)| (number, key));
            assert!(all.contacts_in(place.0, place.1..=place.1).eq(in_event));
            assert!(all.contacts_from(key).eq(by_key.iter().copied().filter(|it| it.0 >= key)));
            assert!(all.contacts_of(key).eq(model.iter().rev().filter(|it| it.1 == key).map(|it| it.0)));
            assert_eq!(all.to_bytes(), bytes);
            assert!(all.contacts.has_sound_index());
        }
    }

    #[test]
    fn small_rows_answer_and_encode_like_one_plain_set() {
        assert_eq!((size_of::<EventRow>(), size_of::<KeyRow>()), (8, 12));
        let (mut all, mut model) = (Customers::default(), Model::new());
        let row = |step: u32| {
            let key = Key::from(step & 63).wrapping_mul(0x9e37_79b9_7f4a_7c15_f39c_c060_5ced_c835);
            ((SaleId(u64::from(step & 3).wrapping_neg()), step >> 3), key)
        };
        // The second round uses the events' slots again, in another order.
        for steps in [0..1_000, 2..600] {
            for (place, key) in steps.clone().map(row) {
                let slot = all.keys.link(key, (1, false));
                all.contacts.insert(place, slot, &all.keys);
                model.insert((place, key));
            }
            for (place, key) in steps.map(row) {
                if place.1 & 31 == 0 {
                    assert_matches(&all, &model, (place, key));
                }
                all.remove_contact(place, key);
                model.remove(&(place, key));
            }
            assert!(all.contacts.by_event.is_empty() && all.contacts.by_key.iter().next().is_none());
        }
        let with_unknown_key = (row(0).0, 5);
        for rows in [vec![row(8), row(0)], vec![row(0), row(0)], vec![with_unknown_key]] {
            assert_eq!(Customers::from_bytes(&encode(&rows, &all.keys)), None);
        }
    }
}
