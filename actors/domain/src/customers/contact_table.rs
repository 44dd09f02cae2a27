//! Links an organiser's contacts to their keys, in both directions. It has a row for every order and stays in memory,
//! so its rows are kept small.

use std::collections::BTreeMap;
use std::ops::RangeInclusive;

use onsale_core::collections::ChunkedSet;
use onsale_core::ids::SaleId;
use onsale_core::stored::Stored;

use super::Key;
use super::packed::Packed;

/// An event, and the number of an envelope in its vault.
type Place = (SaleId, u32);
type EventRow = (u32, Packed<Key>);
type KeyRow = (Packed<Key>, Packed<SaleId>, u32);

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct ContactTable {
    /// No set is empty.
    by_event: BTreeMap<SaleId, ChunkedSet<EventRow>>,
    /// Derived from `by_event`.
    by_key: ChunkedSet<KeyRow>,
}

impl ContactTable {
    pub fn insert(&mut self, (event, number): Place, key: Key) {
        self.by_event.entry(event).or_default().insert((number, Packed(key)));
        self.by_key.insert((Packed(key), Packed(event), number));
    }

    pub fn remove(&mut self, (event, number): Place, key: Key) {
        if let Some(rows) = self.by_event.get_mut(&event) {
            rows.remove(&(number, Packed(key)));
            if rows.iter().next().is_none() {
                self.by_event.remove(&event);
            }
        }
        self.by_key.remove(&(Packed(key), Packed(event), number));
    }

    pub fn in_event(&self, event: SaleId, numbers: RangeInclusive<u32>) -> impl Iterator<Item = (u32, Key)> {
        let all = (*numbers.start(), Packed(0))..=(*numbers.end(), Packed(Key::MAX));
        let rows = self.by_event.get(&event).map(|rows| rows.range(all));
        rows.into_iter().flatten().map(|(number, Packed(key))| (number, key))
    }

    /// Returns the contacts in the order of their keys, events and numbers.
    pub fn with_keys(&self, keys: RangeInclusive<Key>) -> impl DoubleEndedIterator<Item = (Key, Place)> {
        let first = (Packed(*keys.start()), Packed(SaleId(0)), 0);
        let last = (Packed(*keys.end()), Packed(SaleId(u64::MAX)), u32::MAX);
        self.by_key.range(first..=last).map(|(Packed(key), Packed(event), number)| (key, (event, number)))
    }

    pub fn has_sound_index(&self) -> bool {
        self.by_key == index(self.rows())
    }

    fn rows(&self) -> impl Iterator<Item = (Place, Key)> {
        let events = self.by_event.iter();
        events.flat_map(|(&event, rows)| rows.iter().map(move |(number, Packed(key))| ((event, number), key)))
    }
}

fn index(rows: impl Iterator<Item = (Place, Key)>) -> ChunkedSet<KeyRow> {
    rows.map(|((event, number), key)| (Packed(key), Packed(event), number)).collect()
}

/// Is encoded as one set of places with their keys.
impl Stored for ContactTable {
    fn put(&self, out: &mut Vec<u8>) {
        (self.rows().count() as u32).put(out);
        self.rows().for_each(|row| row.put(out));
    }

    fn take(bytes: &mut &[u8]) -> Option<Self> {
        let rows = Vec::<(Place, Key)>::take(bytes).filter(|rows| rows.is_sorted_by(|a, b| a < b))?;
        let mut by_event = BTreeMap::new();
        for rows in rows.chunk_by(|((a, _), _), ((b, _), _)| a == b) {
            let ((event, _), _) = *rows.first()?;
            by_event.insert(event, rows.iter().map(|&((_, number), key)| (number, Packed(key))).collect());
        }
        Some(ContactTable { by_event, by_key: index(rows.iter().copied()) })
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    #[test]
    fn small_rows_answer_and_encode_like_one_plain_set() {
        assert_eq!((size_of::<EventRow>(), size_of::<KeyRow>()), (20, 28));
        let (mut table, mut model) = (ContactTable::default(), BTreeSet::new());
        let row = |step: u32| {
            let key = Key::from(step & 63).wrapping_mul(0x9e37_79b9_7f4a_7c15_f39c_c060_5ced_c835);
            ((SaleId(u64::from(step & 3).wrapping_neg()), step >> 3), key)
        };
        for (place, key) in (0..1_000).map(row) {
            table.insert(place, key);
            model.insert((place, key));
        }
        for (place, key) in (0..1_000).map(row) {
            let in_event = model.range((place, 0)..=(place, Key::MAX)).map(|&((_, number), key)| (number, key));
            assert!(table.in_event(place.0, place.1..=place.1).eq(in_event));
            if place.1 & 15 == 0 {
                let by_key = BTreeSet::from_iter(model.iter().map(|&(place, key)| (key, place)));
                assert!(table.with_keys(key..=Key::MAX).eq(by_key.into_iter().filter(|it| it.0 >= key)));
                assert_eq!(table.to_bytes(), model.to_bytes());
                assert_eq!(ContactTable::from_bytes(&model.to_bytes()).as_ref(), Some(&table));
                assert!(table.has_sound_index());
            }
            table.remove(place, key);
            model.remove(&(place, key));
        }
        assert_eq!(table, ContactTable::default());
        for rows in [vec![row(8), row(0)], vec![row(0), row(0)]] {
            assert_eq!(ContactTable::from_bytes(&rows.to_bytes()), None);
        }
    }
}
