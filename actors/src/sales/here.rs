//! The sales that have a replica on this node and are not fenced.
//!
//! Two groups may have the same sale here for a moment: the replica of the group that it has left may be behind. The copy
//! that came by the later move stands for the sale.

use std::collections::BTreeMap;
use std::sync::Arc;

use cluster::types::GroupId;
use domain::ids::SaleId;

use crate::sale::SaleHandle;

/// Ordered, so that every run of a simulation lists the sales alike.
#[derive(Default)]
pub(super) struct Here(BTreeMap<SaleId, Vec<Copy>>);

struct Copy {
    came_by: u32,
    group: GroupId,
    handle: SaleHandle,
}

impl Here {
    pub fn get(&self, sale: SaleId) -> Option<&SaleHandle> {
        Some(&self.0.get(&sale)?.last()?.handle)
    }

    /// Returns each sale once.
    pub fn sales(&self) -> impl Iterator<Item = &SaleHandle> {
        self.0
            .values()
            .filter_map(|copies| Some(&copies.last()?.handle))
    }

    pub fn ids(&self) -> Vec<SaleId> {
        self.0.keys().copied().collect()
    }

    pub fn add(&mut self, handle: SaleHandle, came_by: u32) {
        let (copies, group) = (self.0.entry(handle.id()).or_default(), handle.group());
        copies.retain(|copy| copy.group != group);
        copies.reserve_exact(1);
        copies.push(Copy {
            came_by,
            group,
            handle,
        });
        copies.sort_by_key(|copy| copy.came_by);
    }

    pub fn remove(&mut self, handle: &SaleHandle) {
        let copies = self.0.entry(handle.id()).or_default();
        copies.retain(|copy| !Arc::ptr_eq(&copy.handle.shared, &handle.shared));
        if copies.is_empty() {
            self.0.remove(&handle.id());
        }
    }
}
