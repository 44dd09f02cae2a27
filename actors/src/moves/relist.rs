//! Repairs the cluster map after a forced takeover, which may have truncated the groups' logs at different times. It
//! runs on a node with a replica of every group. Once a sale is in the map again, `reconcile` reactivates it.
//!
//! A sale's moves between groups are numbered from 1. A complete copy (`WholeSale`) records the move that brought it
//! (`came_by`) and the move that stopped its writes (`stopped_by`), each 0 if none. It `is_arrival` if it has not been
//! activated yet. In the map, a sale is `Reserved` until its creation has finished.

use std::cmp::Reverse;

use onsale_cluster::machine::Machine as _;
use onsale_cluster::node::MapFailure;
use onsale_core::ids::SaleId;
use onsale_core::rejection::Phase;
use onsale_log::peer::v1::WholeSale;
use onsale_log::v1 as log;
use onsale_log::v1::map_change::Change;
use onsale_log::v1::{ReserveSale, SetSaleState};
use onsale_map::{Assignment, SaleEntry, SaleState};

use super::Mover;
use crate::sales::GroupSales;

/// An error after which the repair can be retried.
#[derive(Debug, thiserror::Error)]
pub enum RelistFailure {
    #[error("event {0} cannot be read")]
    Unread(u64),
    #[error(transparent)]
    Map(#[from] MapFailure),
}

impl Mover {
    /// Adds the sales that exist in a group but not in the map, and returns their IDs. Organisers are repaired too.
    pub async fn relist(&self) -> Result<Vec<SaleId>, RelistFailure> {
        let (machines, mut copies) = (self.sales.machines(), Vec::new());
        for machine in &machines {
            let sales = machine.inventory(Vec::new()).await.sales;
            copies.extend(sales.into_iter().map(|copy| (machine, copy)));
        }
        // The first copy of each sale wins, so sort the most recently active one first.
        copies.sort_by_key(|(_, copy)| (copy.sale_id, copy.is_arrival, Reverse(copy.came_by)));
        let mut relisted = Vec::new();
        for (machine, copy) in copies {
            if self.cluster.map().actor(copy.sale_id).is_none() {
                self.reserve(machine, copy.sale_id).await?;
                relisted.push(SaleId(copy.sale_id));
            }
            self.finish_creation(machine, &copy).await?;
            self.catch_up_with_moves(machine, &copy).await?;
        }
        self.reset_lost_organisers().await?;
        relisted.retain(|id| !id.is_organiser());
        Ok(relisted)
    }

    /// Reserves the organisers that no group has again, so that they restart empty instead of staying unreachable.
    async fn reset_lost_organisers(&self) -> Result<(), MapFailure> {
        let map = self.cluster.map();
        for (&sale_id, entry) in &map.organisers {
            let Some(assignment) = map.assignment(sale_id) else {
                continue;
            };
            if entry.state == SaleState::Reserved || self.sales.has_whole_copy(SaleId(sale_id)).await {
                continue;
            }
            tracing::warn!(organiser = entry.organiser, "an organiser's state was lost; it restarts empty");
            if assignment.moving.is_some() {
                let ended = Assignment { moving: None, ..assignment.clone() };
                self.cluster.change_map(assignment.change_to(sale_id, &ended)).await?;
            }
            self.cluster.change_map(Change::RemoveSale(log::RemoveSale { sale_id, moves: assignment.moves })).await?;
            self.cluster.change_map(Change::ReserveSale(entry.to_reserve_change())).await?;
        }
        Ok(())
    }

    /// Returns the sales in the map that no group has. A sale that is fenced, or complete in another group than the map
    /// says, is not lost, because `reconcile` repairs that.
    pub async fn lost(&self) -> Vec<SaleId> {
        let mut lost = Vec::new();
        for listed in self.cluster.map().inventory().listed {
            let id = SaleId(listed.sale_id);
            if !id.is_organiser() && !self.sales.has_whole_copy(id).await {
                lost.push(id);
            }
        }
        lost
    }

    async fn reserve(&self, machine: &GroupSales, sale_id: u64) -> Result<(), RelistFailure> {
        if SaleId(sale_id).is_organiser() {
            let name = machine.organiser_name(SaleId(sale_id)).await.ok_or(RelistFailure::Unread(sale_id))?;
            let entry = SaleEntry::of_organiser(sale_id, machine.group(), &name);
            self.cluster.change_map(Change::ReserveSale(entry.to_reserve_change())).await?;
            return Ok(());
        }
        let test_mode = machine.is_in_test_mode(SaleId(sale_id)).await;
        let reserve = Change::ReserveSale(ReserveSale {
            sale_id,
            group_id: machine.group(),
            name: format!("Event {sale_id}"),
            test_mode: test_mode.ok_or(RelistFailure::Unread(sale_id))?,
            ..ReserveSale::default()
        });
        self.cluster.change_map(reserve).await?;
        tracing::warn!(sale_id, "restored an event that was missing from the cluster map");
        Ok(())
    }

    /// Marks a sale as created if it was moved, froze or went on sale, all of which require a finished creation.
    async fn finish_creation(&self, machine: &GroupSales, copy: &WholeSale) -> Result<(), RelistFailure> {
        let sale_id = copy.sale_id;
        let listed = self.cluster.map().actor(sale_id).map(|it| it.state);
        if listed != Some(SaleState::Reserved) {
            return Ok(());
        }
        let was_never_moved = copy.came_by == 0 && copy.stopped_by == 0;
        if was_never_moved && !SaleId(sale_id).is_organiser() {
            let summary = async { machine.sale(SaleId(sale_id)).await?.summary().await.ok() };
            let summary = summary.await.ok_or(RelistFailure::Unread(sale_id))?;
            if summary.phase == Phase::Announced && summary.frozen.is_none() {
                return Ok(());
            }
        }
        let state = log::SaleState::Opened.into();
        self.cluster.change_map(Change::SetSaleState(SetSaleState { sale_id, state })).await?;
        Ok(())
    }

    /// Records the number of the move that brought a sale to its assigned group. That number is needed to interpret the
    /// sale's log indexes.
    async fn catch_up_with_moves(&self, machine: &GroupSales, copy: &WholeSale) -> Result<(), MapFailure> {
        let is_behind = |assignment: &Assignment| {
            assignment.group == machine.group() && assignment.moving.is_none() && assignment.moves < copy.came_by
        };
        let assignment = self.cluster.map().assignment(copy.sale_id);
        let Some(assignment) = assignment.filter(is_behind) else {
            return Ok(());
        };
        let next = Assignment { came_by: copy.came_by, moves: copy.came_by.max(copy.stopped_by), ..assignment.clone() };
        self.cluster.change_map(assignment.change_to(copy.sale_id, &next)).await.map(drop)
    }
}
