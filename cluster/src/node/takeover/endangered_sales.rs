//! Finds the sales that a forced takeover would lose, even though every group's log is complete up to some time.
//!
//! The logs end at different times. If a sale was moving between groups, the source may already have deleted it, while
//! the target's log ends before its arrival. Moves are numbered per sale (see `map/assignment.rs`).
//!
//! The root group's `Inventory` has the map's entry for each sale (`ListedSale`). A sale group's inventory has the
//! copies that the group holds (`WholeSale`). A sale that may be lost is called *endangered*.

use std::collections::BTreeMap;

use onsale_log::peer::v1::{Inventory, ListedSale, WholeSale};
use onsale_map::{GroupId, ROOT_GROUP};

/// Returns the sales in the map that no group holds, or that might continue from a copy which lacks orders from before
/// `since_ms`. Every group's log must be complete up to that time.
pub fn endangered(inventories: &BTreeMap<GroupId, &Inventory>, since_ms: u64) -> Vec<u64> {
    let mut copies = BTreeMap::<u64, BTreeMap<GroupId, &WholeSale>>::new();
    for (group, inventory) in inventories {
        for sale in &inventory.sales {
            copies.entry(sale.sale_id).or_default().insert(*group, sale);
        }
    }
    let is_safe = |listed: &ListedSale| {
        let is_complete = |copy: &&WholeSale| is_complete(copy, listed, since_ms);
        // The group that the map names keeps the sale if it can. Otherwise any other may claim it.
        copies.get(&listed.sale_id).is_some_and(|copies| {
            copies.get(&listed.group_id).map_or_else(|| copies.values().all(is_complete), is_complete)
        })
    };
    let root = inventories.get(&ROOT_GROUP).into_iter();
    let lost = root.flat_map(|root| &root.listed).filter(|it| !is_safe(it));
    lost.map(|listed| listed.sale_id).collect()
}

/// Returns whether no other copy can have sold anything before `since_ms` that this one lacks.
fn is_complete(copy: &WholeSale, listed: &ListedSale, since_ms: u64) -> bool {
    // The number of the move that has paused this copy, or 0 if it is selling.
    let pausing_move = copy.stopped_by;
    let (last_committed_move, last_decided_move) = (listed.came_by, listed.decided);
    if pausing_move == 0 || copy.stopped_at_ms >= since_ms {
        true
    } else if copy.is_arrival {
        // This is the target's copy. The source resumes selling if the move is undone, so the move must be committed or
        // still undecided.
        last_committed_move == pausing_move || last_decided_move < pausing_move
    } else {
        // This is the source's copy. The target starts selling if the move is committed, so it must not be.
        last_committed_move < pausing_move
    }
}
