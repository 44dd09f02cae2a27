//! Keeps the summaries from which reports are made, and brings one up to date when a report needs it.
//!
//! They are in this node's memory, within a budget. A sale does no work for them while nobody asks, and a summary of an
//! unchanged event is returned without waking its actor. The lasting ones of an archived event are also in the archive.

use std::any::{Any, TypeId};
use std::collections::HashMap;
use std::sync::{Arc, Mutex};

use onsale_actors::{SaleHandle, Sales};
use onsale_api::call::Answer;
use onsale_core::ids::SaleId;
use onsale_domain::Sale;
use onsale_reports::summary::{LastingSummary, Summary};
use onsale_units::lock;

use crate::LocalNode;
use crate::event_facts::PAGE_SIZE;

const BYTES_MAX: usize = 64 << 20;
/// The memory of an entry whose value is empty.
const ENTRY_BYTES: usize = 256;

/// Holds one value of each type for an event or an organiser. Those that were used least recently are dropped first.
#[derive(Default)]
pub struct Summaries {
    values: Mutex<Values>,
    copies: Mutex<Copies>,
}

#[derive(Default)]
struct Values {
    entries: HashMap<(TypeId, SaleId), Entry>,
    bytes: usize,
    /// Counts the uses of all entries.
    uses: u64,
}

struct Entry {
    value: Arc<dyn Any + Send + Sync>,
    bytes: usize,
    last_use: u64,
}

/// Numbers the copies of each sale on this node. A copy ends when the sale is archived, loaded, moved, or replaced by a
/// snapshot. Within one, only log entries change the sale.
#[derive(Default)]
struct Copies {
    /// How far the list of these changes has been read. A copy's number is the position at which it was noticed.
    position: u64,
    numbers: HashMap<SaleId, u64>,
    /// The number of every other sale's copy.
    others: u64,
}

/// A summary that includes at least the first `applied_entries` of a copy.
struct Versioned<S> {
    copy: u64,
    applied_entries: u64,
    summary: Arc<S>,
}

impl Summaries {
    pub fn get<T: Send + Sync + 'static>(&self, id: SaleId) -> Option<Arc<T>> {
        let values = &mut *lock(&self.values);
        let entry = values.entries.get_mut(&(TypeId::of::<T>(), id))?;
        values.uses += 1;
        entry.last_use = values.uses;
        Arc::clone(&entry.value).downcast().ok()
    }

    /// Replaces the value of this type. One that would take more than half of the budget is not kept.
    pub fn put<T: Send + Sync + 'static>(&self, id: SaleId, value: Arc<T>, size_bytes: usize) {
        lock(&self.values).put((TypeId::of::<T>(), id), value, size_bytes.saturating_add(ENTRY_BYTES));
    }

    fn keep<S: Summary>(&self, id: SaleId, copy: u64, applied_entries: u64, summary: S) -> Arc<S> {
        let summary = Arc::new(summary);
        let versioned = Versioned { copy, applied_entries, summary: Arc::clone(&summary) };
        self.put(id, Arc::new(versioned), summary.size_bytes());
        summary
    }

    fn copy_of(&self, sales: &Sales, id: SaleId) -> u64 {
        let copies = &mut *lock(&self.copies);
        let changed = sales.archive_changes(&mut copies.position);
        let position = copies.position;
        match changed {
            Some(ids) => copies.numbers.extend(ids.into_iter().map(|id| (SaleId(id), position))),
            None => *copies = Copies { position, numbers: HashMap::new(), others: position },
        }
        copies.numbers.get(&id).copied().unwrap_or(copies.others)
    }
}

impl Values {
    fn put(&mut self, key: (TypeId, SaleId), value: Arc<dyn Any + Send + Sync>, bytes: usize) {
        self.remove(key);
        if bytes > BYTES_MAX / 2 {
            return;
        }
        self.uses += 1;
        self.bytes += bytes;
        self.entries.insert(key, Entry { value, bytes, last_use: self.uses });
        if self.bytes <= BYTES_MAX {
            return;
        }
        // A quarter of the budget is freed at once, so that the entries are rarely sorted.
        let mut by_age = Vec::from_iter(self.entries.iter().map(|(key, entry)| (entry.last_use, *key)));
        by_age.sort_unstable_by_key(|(last_use, _)| *last_use);
        for (_, oldest) in by_age {
            if self.bytes > BYTES_MAX / 4 * 3 {
                self.remove(oldest);
            }
        }
    }

    fn remove(&mut self, key: (TypeId, SaleId)) {
        self.bytes -= self.entries.remove(&key).map_or(0, |entry| entry.bytes);
    }
}

impl LocalNode {
    /// Returns a summary that includes every log entry that has been delivered to the replica. It starts from `empty`
    /// if none is kept. An archived event stays archived.
    pub async fn summary<S: Summary>(&self, replica: &SaleHandle, empty: S) -> Answer<Arc<S>> {
        let copy = self.summaries.copy_of(&self.router().sales, replica.id());
        // In this order, so that the count includes an entry that is applied in between.
        let is_idle = replica.unapplied_entries() == 0;
        let applied_entries = replica.applied_entries();
        let kept = self.summaries.get::<Versioned<S>>(replica.id());
        let mut summary = match kept.filter(|it| it.copy == copy && it.summary.has_settings_of(&empty)) {
            Some(kept) if is_idle && kept.applied_entries == applied_entries => return Ok(Arc::clone(&kept.summary)),
            Some(kept) => S::clone(&kept.summary),
            None => empty,
        };
        let (mut has_begun, mut is_over) = (false, false);
        while !is_over {
            // Each read loads an archived event again, outside its actor, so one read takes all of it.
            let size = if replica.is_archived() { u32::MAX } else { PAGE_SIZE };
            let step = move |sale: &Sale| {
                if !has_begun {
                    summary.begin(sale);
                }
                (summary.step(sale, size), summary)
            };
            (is_over, summary) = replica.peek(step).await.map_err(|failure| self.read_failed(failure))?;
            has_begun = true;
        }
        Ok(self.summaries.keep(replica.id(), copy, applied_entries, summary))
    }

    /// Like `summary`, but loads an archived event only if the archive lacks its summary, which it then stores there.
    pub async fn lasting_summary<S: LastingSummary>(&self, replica: &SaleHandle, empty: S) -> Answer<Arc<S>> {
        let (id, sales) = (replica.id(), &self.router().sales);
        let (copy, applied_entries) = (self.summaries.copy_of(sales, id), replica.applied_entries());
        let kept = self.summaries.get::<Versioned<S>>(id);
        let is_kept = kept.is_some_and(|it| it.copy == copy && it.summary.has_settings_of(&empty));
        if !is_kept && replica.is_archived() {
            let (settings, mut summary) = (empty.clone(), empty.clone());
            let decode = move |bytes: &[u8]| S::decode(bytes, &settings);
            let derive = move |sale: &Sale| {
                summary.begin(sale);
                while !summary.step(sale, u32::MAX) {}
                let bytes = summary.encode();
                (summary, bytes)
            };
            let stored = replica.read_attachment(S::NAME, decode, derive).await;
            if let Some(summary) = stored.map_err(|failure| self.read_failed(failure))? {
                return Ok(self.summaries.keep(id, copy, applied_entries, summary));
            }
        }
        self.summary(replica, empty).await
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn least_recently_used_values_make_room() {
        let summaries = Summaries::default();
        let kept = || Vec::from_iter((1..=6).filter(|id| summaries.get::<u64>(SaleId(*id)).is_some()));
        for id in [1, 2, 2, 2, 3, 4] {
            summaries.put(SaleId(id), Arc::new(id), BYTES_MAX / 5);
        }
        assert_eq!(kept(), [1, 2, 3, 4], "a replaced value counts once");
        assert_eq!(summaries.get::<u64>(SaleId(1)), Some(Arc::new(1)));
        assert_eq!(summaries.get::<u32>(SaleId(1)), None, "each type has its own entry");
        summaries.put(SaleId(5), Arc::new(5_u64), BYTES_MAX / 5);
        summaries.put(SaleId(6), Arc::new(6_u64), BYTES_MAX);
        assert_eq!(kept(), [1, 4, 5]);
    }
}
