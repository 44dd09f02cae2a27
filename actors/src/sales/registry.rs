//! The registry of the sales that have a replica on this node, except those that are fenced for a move.
//!
//! After a move, two groups on this node may briefly have the same sale, because the old group's replica lags. The copy
//! from the later move wins.

use std::collections::BTreeMap;
use std::sync::Arc;

use onsale_core::ids::SaleId;
use onsale_map::GroupId;

use crate::sale::SaleHandle;

/// Ordered, so that every run of a simulation lists the sales alike.
#[derive(Default)]
pub(super) struct NodeRegistry(BTreeMap<SaleId, Vec<Entry>>);

struct Entry {
    move_number: u32,
    group: GroupId,
    handle: SaleHandle,
}

impl NodeRegistry {
    pub fn get(&self, sale: SaleId) -> Option<&SaleHandle> {
        Some(&self.0.get(&sale)?.last()?.handle)
    }

    /// Returns each sale once.
    pub fn sales(&self) -> impl Iterator<Item = &SaleHandle> {
        self.0.values().filter_map(|copies| Some(&copies.last()?.handle))
    }

    pub fn ids(&self) -> Vec<SaleId> {
        self.0.keys().copied().collect()
    }

    pub fn add(&mut self, handle: SaleHandle, move_number: u32) {
        let (copies, group) = (self.0.entry(handle.id()).or_default(), handle.group());
        copies.retain(|copy| copy.group != group);
        copies.reserve_exact(1);
        copies.push(Entry { move_number, group, handle });
        copies.sort_by_key(|copy| copy.move_number);
    }

    pub fn remove(&mut self, handle: &SaleHandle) {
        let copies = self.0.entry(handle.id()).or_default();
        copies.retain(|copy| !Arc::ptr_eq(&copy.handle.shared, &handle.shared));
        if copies.is_empty() {
            self.0.remove(&handle.id());
        }
    }
}
