//! Compares the map with the groups after a forced takeover, which may have cut their logs at different moments. It runs
//! on a node that has a replica of every group. Once a sale is listed, `reconcile` lifts its fence or opens it.

use std::cmp::Reverse;

use cluster::machine::Machine as _;
use cluster::map::{SaleState, Stay};
use cluster::node::MapFailure;
use domain::ids::SaleId;
use domain::rejection::Phase;
use proto::cluster::v1::WholeSale;
use proto::log::v1::map_change::Change;
use proto::log::v1::{self as log, ReserveSale, SetSaleState};

use super::Mover;
use crate::sales::GroupSales;

/// A failure after which the comparison can be repeated.
#[derive(Debug, thiserror::Error)]
pub enum RelistFailure {
    #[error("event {0} cannot be read")]
    Unread(u64),
    #[error(transparent)]
    Map(#[from] MapFailure),
}

impl Mover {
    /// Brings the map up to the sales that the groups have. Returns those that it lacked.
    pub async fn relist(&self) -> Result<Vec<SaleId>, RelistFailure> {
        let (machines, mut copies) = (self.sales.machines(), Vec::new());
        for machine in &machines {
            let sales = machine.inventory(Vec::new()).await.sales;
            copies.extend(sales.into_iter().map(|copy| (machine, copy)));
        }
        // The first copy of a sale is listed: the last one that has decided.
        copies.sort_by_key(|(_, copy)| (copy.sale_id, copy.is_arrival, Reverse(copy.came_by)));
        let mut relisted = Vec::new();
        for (machine, copy) in copies {
            if !self.road.map().sales.contains_key(&copy.sale_id) {
                self.reserve(machine, copy.sale_id).await?;
                relisted.push(SaleId(copy.sale_id));
            }
            self.finish_creation(machine, &copy).await?;
            self.catch_up_with_moves(machine, &copy).await?;
        }
        Ok(relisted)
    }

    /// Returns the sales of the map that no group has. One that is fenced, or whole in another group than the map names,
    /// is not lost: the groups' leaders mend that.
    pub async fn lost(&self) -> Vec<SaleId> {
        let mut lost = Vec::new();
        for listed in self.road.map().inventory().listed {
            if !self.sales.has_whole_copy(SaleId(listed.sale_id)).await {
                lost.push(SaleId(listed.sale_id));
            }
        }
        lost
    }

    async fn reserve(&self, machine: &GroupSales, sale_id: u64) -> Result<(), RelistFailure> {
        let test_mode = machine.is_in_test_mode(SaleId(sale_id)).await;
        let reserve = Change::ReserveSale(ReserveSale {
            sale_id,
            group_id: machine.group(),
            name: format!("Event {sale_id}"),
            test_mode: test_mode.ok_or(RelistFailure::Unread(sale_id))?,
            ..ReserveSale::default()
        });
        self.road.change_map(reserve).await?;
        tracing::warn!(
            sale_id,
            "restored an event that was missing from the cluster map"
        );
        Ok(())
    }

    /// Only a sale whose creation was finished can have been moved, been frozen by a command or gone on sale.
    async fn finish_creation(
        &self,
        machine: &GroupSales,
        copy: &WholeSale,
    ) -> Result<(), RelistFailure> {
        let sale_id = copy.sale_id;
        let listed = self.road.map().sales.get(&sale_id).map(|entry| entry.state);
        if listed != Some(SaleState::Reserved) {
            return Ok(());
        }
        if (copy.came_by, copy.stopped_by) == (0, 0) {
            let summary = async { machine.sale(SaleId(sale_id)).await?.summary().await.ok() };
            let summary = summary.await.ok_or(RelistFailure::Unread(sale_id))?;
            if summary.phase == Phase::Announced && summary.frozen.is_none() {
                return Ok(());
            }
        }
        let state = log::SaleState::Opened.into();
        let opened = Change::SetSaleState(SetSaleState { sale_id, state });
        self.road.change_map(opened).await?;
        Ok(())
    }

    /// Writes down the move that has brought a sale to the group that the map names. Its log indexes are read by that number.
    async fn catch_up_with_moves(
        &self,
        machine: &GroupSales,
        copy: &WholeSale,
    ) -> Result<(), MapFailure> {
        let is_behind = |stay: &Stay| {
            stay.group == machine.group() && stay.moving.is_none() && stay.moves < copy.came_by
        };
        let Some(stay) = self.road.map().stay(copy.sale_id).filter(is_behind) else {
            return Ok(());
        };
        let next = Stay {
            came_by: copy.came_by,
            moves: copy.came_by.max(copy.stopped_by),
            ..stay.clone()
        };
        let changed = self.road.change_map(stay.replace(copy.sale_id, &next));
        changed.await.map(drop)
    }
}
