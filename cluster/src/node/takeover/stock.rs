//! Finds the sales that a forced takeover would lose although every group is complete until a moment. Pure.
//!
//! The logs end at different times. One group may have discarded a sale that it has moved, while the log of the other
//! ends before the sale has arrived.

use std::collections::BTreeMap;

use proto::cluster::v1::{Inventory, ListedSale, WholeSale};

use crate::types::{GroupId, ROOT_GROUP};

/// Returns the sales of the map that no group has, or that may go on from a copy without all that was sold before
/// `since_ms`. Every group must be complete until then.
pub fn endangered(inventories: &BTreeMap<GroupId, &Inventory>, since_ms: u64) -> Vec<u64> {
    let mut copies = BTreeMap::<u64, BTreeMap<GroupId, &WholeSale>>::new();
    for (group, inventory) in inventories {
        for sale in &inventory.sales {
            copies.entry(sale.sale_id).or_default().insert(*group, sale);
        }
    }
    let is_kept = |listed: &ListedSale| {
        let is_complete = |copy: &&WholeSale| is_complete(copy, listed, since_ms);
        // The group that the map names keeps the sale if it can. Otherwise any other may claim it.
        copies.get(&listed.sale_id).is_some_and(|copies| {
            let named = copies.get(&listed.group_id);
            named.map_or_else(|| copies.values().all(is_complete), is_complete)
        })
    };
    let root = inventories.get(&ROOT_GROUP).into_iter();
    let lost = root.flat_map(|root| &root.listed).filter(|it| !is_kept(it));
    lost.map(|listed| listed.sale_id).collect()
}

/// Returns whether no other copy can have sold anything before `since_ms` that this one lacks.
fn is_complete(copy: &WholeSale, listed: &ListedSale, since_ms: u64) -> bool {
    let number = copy.stopped_by;
    if number == 0 || copy.stopped_at_ms >= since_ms {
        true
    } else if copy.is_arrival {
        // The source sells on if the move is undone.
        listed.came_by == number || listed.decided < number
    } else {
        // The target sells if the move is committed.
        listed.came_by < number
    }
}
