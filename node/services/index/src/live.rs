//! The live holds. They are kept in memory, because each one is soon looked up again.
//!
//! On disk they are a log of insertions and removals, divided into pages. When most entries are obsolete, the oldest
//! pages are compacted. All writes go into the caller's batch. If it fails, the store and this state are both
//! discarded.

use std::collections::{BTreeMap, VecDeque};
use std::ops::Bound;

use onsale_core::ids::{BuyerId, ChannelId, HoldId, PartnerId, SaleId};

use super::chunk::take;
use super::keys;
use super::row::{Row, RowState};
use super::store::{Batch, IndexStore, StoreError, damaged, load_prefix};

/// The number of entries in a page, which takes about 40 KB. Tests use a small number to get many pages.
const PAGE_ENTRIES: usize = if cfg!(test) { 4 } else { 512 };
/// Compaction starts when the log exceeds two entries per live hold by this many.
const SLACK_ENTRIES: usize = if cfg!(test) { 8 } else { 8_192 };

/// A sale ID and a hold ID.
type Key = (u64, u128);

#[derive(Default)]
pub(super) struct Live {
    holds: BTreeMap<Key, LiveHold>,
    pages: VecDeque<Page>,
    next_number: u64,
    /// The total number of entries in all pages.
    entries: usize,
}

/// The fields of a hold's row that are neither in its key nor the same for all live holds.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct LiveHold {
    buyer: BuyerId,
    at_ms: u64,
    deadline_ms: u64,
    /// The page that has the hold's newest entry.
    page: u64,
    partner: PartnerId,
    seats: u32,
    channel: ChannelId,
}

#[derive(Clone, Copy, Debug)]
struct Page {
    number: u64,
    entries: usize,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Entry {
    Insert(Row),
    Remove(Key),
}

impl Live {
    pub fn open(store: &dyn IndexStore) -> Result<Live, StoreError> {
        let mut live = Live::default();
        load_prefix(store, keys::LIVE, |number, value| decode(value).map(|entries| live.replay(number, &entries)))?;
        Ok(live)
    }

    fn replay(&mut self, number: u64, entries: &[Entry]) {
        for entry in entries {
            match entry {
                Entry::Insert(row) => self.holds.insert(key(row), LiveHold::from_row(row, number)),
                Entry::Remove(key) => self.holds.remove(key),
            };
        }
        self.next_number = number + 1;
        self.entries += entries.len();
        self.pages.push_back(Page { number, entries: entries.len() });
    }

    pub fn get(&self, sale: u64, hold: u128) -> Option<Row> {
        let key = (sale, hold);
        self.holds.get(&key).map(|held| held.row(key))
    }

    /// Returns the live holds of one sale, or of all sales.
    pub fn rows(&self, sale: Option<SaleId>) -> impl Iterator<Item = Row> {
        let (from, to) = match sale {
            Some(SaleId(sale)) => ((sale, 0), Bound::Included((sale, u128::MAX))),
            None => ((0, 0), Bound::Unbounded),
        };
        self.holds.range((Bound::Included(from), to)).map(|(key, held)| held.row(*key))
    }

    /// Logs removals and then insertions. A hold may appear in both.
    pub fn write(
        &mut self,
        store: &dyn IndexStore,
        removed: Vec<Key>,
        inserted: &[Row],
        batch: &mut Batch,
    ) -> Result<(), StoreError> {
        let removed = removed.into_iter().map(Entry::Remove);
        let inserted = inserted.iter().copied().map(Entry::Insert);
        self.append(removed.chain(inserted).collect(), batch);
        while self.entries > 2 * self.holds.len() + SLACK_ENTRIES {
            self.compact(store, batch)?;
        }
        Ok(())
    }

    /// Removes up to `max` holds of a sale, and returns how many it removed.
    pub fn clear(&mut self, sale: SaleId, max: usize, batch: &mut Batch) -> usize {
        let removed: Vec<Entry> = self.rows(Some(sale)).take(max).map(|row| Entry::Remove(key(&row))).collect();
        let cleared = removed.len();
        self.append(removed, batch);
        cleared
    }

    fn append(&mut self, entries: Vec<Entry>, batch: &mut Batch) {
        for entries in entries.chunks(PAGE_ENTRIES) {
            batch.put(keys::live(self.next_number), encode(entries));
            self.replay(self.next_number, entries);
        }
    }

    /// Deletes the oldest page, and appends its current insertions again. Its removals can be dropped, because they
    /// only refer to this page or earlier ones.
    fn compact(&mut self, store: &dyn IndexStore, batch: &mut Batch) -> Result<(), StoreError> {
        let Some(page) = self.pages.pop_front() else { return Ok(()) };
        self.entries -= page.entries;
        let page_key = keys::live(page.number);
        // A page that this batch wrote is not in the store yet.
        let bytes = match batch.writes.iter().find(|(key, value)| *key == page_key && value.is_some()) {
            Some((_, bytes)) => bytes.clone(),
            None => store.get(&page_key)?,
        };
        let entries = bytes.and_then(|bytes| decode(&bytes)).ok_or_else(damaged)?;
        batch.remove(page_key);
        let is_current = |entry: &Entry| match entry {
            Entry::Insert(row) => self.holds.get(&key(row)).is_some_and(|held| held.page == page.number),
            Entry::Remove(_) => false,
        };
        let current = entries.into_iter().filter(is_current).collect();
        self.append(current, batch);
        Ok(())
    }
}

fn key(row: &Row) -> Key {
    (row.sale.0, row.hold.0)
}

impl LiveHold {
    fn from_row(row: &Row, page: u64) -> LiveHold {
        LiveHold {
            buyer: row.buyer,
            at_ms: row.at_ms,
            deadline_ms: row.deadline_ms,
            page,
            partner: row.partner,
            seats: row.seats,
            channel: row.channel,
        }
    }

    fn row(&self, (sale, hold): Key) -> Row {
        Row {
            sale: SaleId(sale),
            at_ms: self.at_ms,
            hold: HoldId(hold),
            order: None,
            state: RowState::Held,
            partner: self.partner,
            channel: self.channel,
            buyer: self.buyer,
            seats: self.seats,
            held_at_ms: self.at_ms,
            deadline_ms: self.deadline_ms,
        }
    }
}

const INSERT: u8 = 1;
const REMOVE: u8 = 2;

fn encode(entries: &[Entry]) -> Vec<u8> {
    let mut bytes = Vec::with_capacity(entries.len() * 71);
    for entry in entries {
        let (kind, (sale, hold)) = match entry {
            Entry::Insert(row) => (INSERT, key(row)),
            Entry::Remove(key) => (REMOVE, *key),
        };
        bytes.push(kind);
        bytes.extend(sale.to_le_bytes());
        bytes.extend(hold.to_le_bytes());
        if let Entry::Insert(row) = entry {
            bytes.extend(row.at_ms.to_le_bytes());
            bytes.extend(row.deadline_ms.to_le_bytes());
            bytes.extend(row.buyer.0.to_le_bytes());
            bytes.extend(row.partner.0.to_le_bytes());
            bytes.extend(row.seats.to_le_bytes());
            bytes.extend(row.channel.0.to_le_bytes());
        }
    }
    bytes
}

/// Returns `None` if the bytes are corrupt.
fn decode(mut bytes: &[u8]) -> Option<Vec<Entry>> {
    let mut entries = Vec::new();
    let bytes = &mut bytes;
    while !bytes.is_empty() {
        let [kind] = take(bytes)?;
        let key = (u64::from_le_bytes(take(bytes)?), u128::from_le_bytes(take(bytes)?));
        entries.push(match kind {
            INSERT => {
                let held = LiveHold {
                    at_ms: u64::from_le_bytes(take(bytes)?),
                    deadline_ms: u64::from_le_bytes(take(bytes)?),
                    buyer: BuyerId(u128::from_le_bytes(take(bytes)?)),
                    partner: PartnerId(u32::from_le_bytes(take(bytes)?)),
                    seats: u32::from_le_bytes(take(bytes)?),
                    channel: ChannelId(u16::from_le_bytes(take(bytes)?)),
                    page: 0,
                };
                Entry::Insert(held.row(key))
            }
            REMOVE => Entry::Remove(key),
            _ => return None,
        });
    }
    Some(entries)
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::super::MemoryStore;
    use super::*;

    fn row(sale: u64, hold: u8, seats: u32) -> Row {
        let held = LiveHold {
            buyer: BuyerId(7),
            at_ms: 1,
            deadline_ms: 2,
            page: 0,
            partner: PartnerId(3),
            seats,
            channel: ChannelId(4),
        };
        held.row((sale, hold.into()))
    }

    fn pages(store: &MemoryStore) -> usize {
        let mut count = 0;
        let end = keys::prefix_end(keys::LIVE);
        let result = store.scan(keys::LIVE, end.as_deref(), &mut |_, _| {
            count += 1;
            true
        });
        result.unwrap();
        count
    }

    proptest! {
        #[test]
        fn live_holds_match_a_plain_map(
            drains in prop::collection::vec(
                (
                    prop::collection::vec((0..2_u64, 0..20_u8), 0..8),
                    prop::collection::vec((0..2_u64, 0..20_u8), 0..8),
                ),
                0..40,
            ),
        ) {
            let mut store = MemoryStore::default();
            let mut live = Live::default();
            let mut naive: BTreeMap<Key, Row> = BTreeMap::new();
            for (number, (removed, inserted)) in drains.into_iter().enumerate() {
                let removed: Vec<Key> = removed.into_iter().map(|(sale, hold)| (sale, hold.into())).collect();
                let inserted: Vec<Row> = inserted
                    .into_iter()
                    .map(|(sale, hold)| row(sale, hold, number as u32))
                    .collect();
                for key in &removed {
                    naive.remove(key);
                }
                naive.extend(inserted.iter().map(|row| (key(row), *row)));
                let mut batch = Batch::default();
                live.write(&store, removed, &inserted, &mut batch).unwrap();
                store.apply(batch).unwrap();
                prop_assert!(live.entries <= 2 * naive.len() + SLACK_ENTRIES);
                prop_assert_eq!(pages(&store), live.pages.len());
                let opened = Live::open(&store).unwrap();
                for live in [&live, &opened] {
                    let all: Vec<Row> = live.rows(None).collect();
                    let expected: Vec<Row> = naive.values().copied().collect();
                    prop_assert_eq!(all, expected);
                    let count = live.rows(Some(SaleId(1))).count();
                    prop_assert_eq!(count, naive.keys().filter(|(sale, _)| *sale == 1).count());
                }
            }
        }
    }

    #[test]
    fn truncated_page_fails_to_decode() {
        let page = encode(&[Entry::Insert(row(1, 2, 3)), Entry::Remove((1, 2))]);
        assert_eq!(decode(&page).map(|entries| entries.len()), Some(2));
        assert_eq!(decode(&page[1..]), None);
        assert_eq!(decode(&page[..page.len() - 1]), None);
    }
}
