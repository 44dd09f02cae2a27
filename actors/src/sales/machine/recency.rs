//! Finds the sales that have had a log entry since some index, without visiting the others. Readers do the sorting, so
//! that deliveries need not.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::Ordering::Relaxed;

use onsale_core::ids::SaleId;
use onsale_map::GroupId;

use crate::sale::{ReadFailure, SaleHandle};
use crate::sales::Sales;

#[derive(Default)]
pub(super) struct Recency {
    /// Each sale with its last index at the time of the last read.
    sorted: BTreeSet<(u64, SaleId)>,
    /// All indices in `sorted` are below this, and all later ones are not. It is 0 until the first read.
    end: u64,
    /// The entries of `sorted` that are out of date, each once.
    outdated: Vec<(u64, SaleId)>,
}

fn last_index(sale: &SaleHandle) -> u64 {
    sale.shared.delivered_index.load(Relaxed)
}

impl Recency {
    pub fn record(&mut self, sale: &SaleHandle, index: u64) {
        let before = last_index(sale);
        sale.shared.delivered_index.store(index, Relaxed);
        if before < self.end {
            self.outdated.push((before, sale.id()));
        }
    }

    /// Must be called when a sale is added, removed or replaced.
    pub fn clear(&mut self) {
        *self = Recency::default();
    }

    fn after(&mut self, index: u64, sales: &BTreeMap<SaleId, SaleHandle>) -> Vec<SaleHandle> {
        let entry = |sale: &SaleHandle| (last_index(sale), sale.id());
        if self.end == 0 {
            self.sorted = sales.values().map(entry).collect();
        }
        for (old_index, id) in self.outdated.drain(..) {
            self.sorted.remove(&(old_index, id));
            self.sorted.extend(sales.get(&id).map(entry));
        }
        self.end = self.sorted.last().map_or(0, |(last, _)| last + 1);
        let later = self.sorted.range((index.saturating_add(1), SaleId(0))..);
        later.filter_map(|(_, id)| sales.get(id).cloned()).collect()
    }
}

impl Sales {
    /// Returns a group's frozen events, whose changes cannot be read. It wakes no actor.
    pub async fn frozen_events(&self, group: GroupId) -> Result<Vec<u64>, ReadFailure> {
        let machine = self.machine(group).ok_or(ReadFailure::Stopped)?;
        let registry = machine.registry.lock().await;
        let frozen = registry.sales.values().filter(|it| it.shared.is_frozen.load(Relaxed) && !it.id().is_organiser());
        Ok(frozen.map(|it| it.id().0).collect())
    }

    /// Returns a group's events that have had an entry after a log index, by ID. This includes fenced ones.
    pub async fn changed_after(&self, group: GroupId, index: u64) -> Result<Vec<SaleHandle>, ReadFailure> {
        let machine = self.machine(group).ok_or(ReadFailure::Stopped)?;
        let mut sales = {
            let registry = &mut *machine.registry.lock().await;
            registry.recency.after(index, &registry.sales)
        };
        sales.retain(|sale| !sale.id().is_organiser());
        sales.sort_unstable_by_key(SaleHandle::id);
        Ok(sales)
    }
}
