//! Bounds the memory of a price list's old versions, from log level 3 on. The oldest are *abridged*: they lose their
//! source files, promo codes and price tables, and keep only what existing holds and orders need.
//!
//! Sizes are estimates of memory.

use std::collections::BTreeSet;
use std::sync::Arc;

use super::Prices;
use crate::orders::PriceList;
use crate::orders::price_list::{ListsSize, SOURCES_MAX};

/// The limit on the bytes of all abridged versions that holds and orders use.
const ABRIDGED_MAX: usize = 256 << 20;

impl Prices {
    fn lists(&self) -> impl Iterator<Item = &PriceList> {
        self.versions.iter().map(|version| &*version.stored)
    }

    /// Returns whether a new list fits without abridging any version.
    pub fn fits_unabridged(&self, new: &PriceList) -> bool {
        let whole = self.lists().filter(|list| !list.is_abridged());
        whole.chain([new]).map(PriceList::size_bytes).sum::<usize>() <= SOURCES_MAX
    }

    /// Returns whether a new list fits once unused versions are dropped and the others are abridged.
    pub(crate) fn fits_abridged(&self, new: &PriceList, expired_holds: &[u32]) -> bool {
        let used = self.lists().zip(self.used_versions(expired_holds));
        let used: Vec<&PriceList> = used.filter_map(|(list, is_used)| is_used.then_some(list)).collect();
        let rules = used.iter().flat_map(|stored| &stored.list.limits);
        let rules: BTreeSet<&str> = rules.map(|rule| &*rule.id).collect();
        new.fits_beside(ListsSize { rules: rules.len(), source_bytes: 0 })
            && used.iter().map(|it| it.abridged_size_bytes()).sum::<usize>() <= ABRIDGED_MAX
    }

    /// Abridges old versions until half of the space is free, so that the next changes need no pass over the orders.
    /// The caller must add `new` next.
    pub fn abridge_for(&mut self, new: &PriceList) {
        let mut bytes = new.size_bytes();
        let newest_first = self.versions.iter_mut().rev();
        for version in newest_first.filter(|it| !it.stored.is_abridged()) {
            bytes = bytes.saturating_add(version.stored.size_bytes());
            if bytes.saturating_mul(2) > SOURCES_MAX {
                version.stored = Arc::new(version.stored.abridged());
            }
        }
    }
}
