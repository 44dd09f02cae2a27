//! The steps of moves in a group's log: what the group has of a sale that comes or goes. `moves` decides which step is due.

use std::collections::BTreeMap;
use std::sync::atomic::Ordering;

use cluster::group::Proposed;
use cluster::machine::{Machine as _, MachineFault};
use cluster::map::sale_index;
use domain::Feature;
use domain::ids::SaleId;
use proto::cluster::v1::TakeStepResponse;
use proto::log::v1 as log;
use proto::log::v1::move_step::Step;
use xxhash_rust::xxh3::Xxh3;

use super::{GroupSales, LATER_VERSION, Registry};
use crate::sale::{Origin, SaleHandle, SpawnArgs};
use crate::sales::arrival::{Arrival, read_head};
use crate::sales::{Sales, propose};

/// What a group has of a sale. The numbers are those of moves.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Copy {
    None,
    Deciding {
        came_by: u32,
    },
    Fenced {
        came_by: u32,
        by: u32,
    },
    /// Pieces that do not make the sale.
    Arriving(u32),
    /// All that the sale was at its fence.
    Arrived(u32),
}

/// What moves have left in a group. Empty in one that has seen none.
#[derive(Default)]
pub(super) struct Copies {
    moved: BTreeMap<SaleId, Moved>,
    pub arrivals: BTreeMap<SaleId, Arrival>,
}

/// Numbers of moves; 0 is none.
#[derive(Clone, Copy, Default, PartialEq, Eq)]
pub(super) struct Moved {
    pub came_by: u32,
    pub fenced_by: u32,
    /// The time of the fence; 0 after a snapshot, which does not keep it.
    pub fenced_at_ms: u64,
}

impl Moved {
    fn unfenced(came_by: u32) -> Moved {
        Moved {
            came_by,
            ..Moved::default()
        }
    }
}

impl Copies {
    pub fn of(&self, sale: SaleId) -> Moved {
        self.moved.get(&sale).copied().unwrap_or_default()
    }

    pub fn is_arriving(&self, sale: SaleId) -> bool {
        self.arrivals.contains_key(&sale)
    }

    pub fn is_empty(&self) -> bool {
        self.moved.is_empty() && self.arrivals.is_empty()
    }

    pub fn set(&mut self, sale: SaleId, moved: Moved) {
        if moved == Moved::default() {
            self.moved.remove(&sale);
        } else {
            self.moved.insert(sale, moved);
        }
    }

    /// Returns `None` while there are none, so that the group's digest is that of the first release.
    pub fn digest(&self) -> Option<u64> {
        let moved = self.moved.iter();
        let moved = moved.map(|(id, it)| [id.0, it.came_by.into(), it.fenced_by.into()]);
        let arrivals = self.arrivals.iter();
        let arrivals = arrivals.map(|(id, it)| [id.0, it.digest, it.is_whole.into()]);
        (!self.is_empty()).then(|| {
            let mut hasher = Xxh3::new();
            for word in moved.chain(arrivals).flatten() {
                hasher.update(&word.to_le_bytes());
            }
            hasher.digest()
        })
    }

    pub fn write(&self) -> (Vec<log::MovedSale>, Vec<log::ArrivingSale>) {
        let moved = self.moved.iter().map(|(id, moved)| log::MovedSale {
            sale_id: id.0,
            came_by: moved.came_by,
            fenced_by: moved.fenced_by,
        });
        let arrivals = self.arrivals.iter().map(|(id, arrival)| log::ArrivingSale {
            sale_id: id.0,
            number: arrival.number,
            pieces: arrival.pieces(),
        });
        (moved.collect(), arrivals.collect())
    }

    pub fn read(
        moved: &[log::MovedSale],
        arrivals: Vec<log::ArrivingSale>,
        sales: &Sales,
    ) -> Copies {
        let mut copies = Copies::default();
        for it in moved {
            let moved = Moved {
                came_by: it.came_by,
                fenced_by: it.fenced_by,
                fenced_at_ms: 0,
            };
            copies.set(SaleId(it.sale_id), moved);
        }
        for it in arrivals {
            let mut arrival = Arrival::begin(it.number, sales);
            it.pieces
                .into_iter()
                .for_each(|piece| arrival.add(piece, 0));
            copies.arrivals.insert(SaleId(it.sale_id), arrival);
        }
        copies
    }
}

impl GroupSales {
    /// Applies a step on every replica alike.
    pub(super) async fn apply_step(
        &self,
        registry: &mut Registry,
        index: u64,
        at_ms: u64,
        id: SaleId,
        log::MoveStep { number, step }: log::MoveStep,
    ) -> Result<(), MachineFault> {
        let unreadable = |why: String| MachineFault::Unreadable { index, why };
        let (handle, moved) = (registry.sales.get(&id).cloned(), registry.copies.of(id));
        let arrivals = &mut registry.copies.arrivals;
        let arrival = arrivals.get_mut(&id).filter(|it| it.number == number);
        self.has_moves.store(true, Ordering::Release);
        match (
            step.ok_or_else(|| unreadable(LATER_VERSION.into()))?,
            handle,
            arrival,
        ) {
            _ if number == 0 => {}
            (Step::Piece(piece), None, Some(arrival)) => arrival.add(piece, at_ms),
            (Step::Piece(piece), None, None) if piece.offset == 0 => {
                let begin = || Arrival::begin(number, &self.sales);
                let arrival = arrivals.entry(id).or_insert_with(begin);
                if arrival.number == number {
                    arrival.add(piece, at_ms);
                }
            }
            (Step::Open(_), None, Some(arrival)) if arrival.is_whole => {
                self.open(registry, index, id).await?;
            }
            (Step::Discard(_), None, Some(arrival)) => {
                if arrival.has_vault {
                    self.erased.store(index, Ordering::Release);
                }
                arrivals.remove(&id);
            }
            (Step::Fence(log::FenceSale { came_by }), Some(handle), _)
                if moved.fenced_by == 0 && moved.came_by == came_by =>
            {
                let fenced = Moved {
                    came_by,
                    fenced_by: number,
                    fenced_at_ms: at_ms,
                };
                registry.copies.set(id, fenced);
                self.show(registry, &handle).await?;
            }
            (Step::Lift(_), Some(handle), _) if moved.fenced_by == number => {
                registry.copies.set(id, Moved::unfenced(moved.came_by));
                self.show(registry, &handle).await?;
            }
            (Step::Discard(_), Some(handle), _) if moved.fenced_by == number => {
                let part = handle.barrier().await.map_err(|_| MachineFault::Stopped)?;
                let part = part.await.map_err(|_| MachineFault::Stopped)?;
                // A frozen sale's last good state says nothing of what its journal has.
                if part.body.has_vault() || part.body.is_frozen() {
                    self.erased.store(index, Ordering::Release);
                }
                self.forget(registry, id);
            }
            _ => {}
        }
        Ok(())
    }

    async fn open(
        &self,
        registry: &mut Registry,
        index: u64,
        id: SaleId,
    ) -> Result<(), MachineFault> {
        let Some(arrival) = registry.copies.arrivals.remove(&id) else {
            return Ok(());
        };
        let came_by = arrival.number;
        // The leader has built it from the same pieces before the move was committed.
        let built = arrival.finish().await;
        let built = built.map_err(|why| MachineFault::Unreadable { index, why })?;
        if built.has_erased() {
            self.erased.store(index, Ordering::Release);
        }
        registry.copies.set(id, Moved::unfenced(came_by));
        let birth = SpawnArgs {
            id,
            creation: built.creation,
            applied_index: sale_index(came_by, index),
            level: self.level.clone(),
            origin: Origin::Moved(built.sale, built.recent.into()),
        };
        self.settle(registry, birth).await
    }

    /// Tells a sale and the node whether the sale is fenced. The node finds only those that are not.
    pub(super) async fn show(
        &self,
        registry: &Registry,
        handle: &SaleHandle,
    ) -> Result<(), MachineFault> {
        let Moved {
            came_by, fenced_by, ..
        } = registry.copies.of(handle.id());
        if fenced_by > 0 {
            self.sales.hide(handle);
        }
        let told = handle.fence(fenced_by > 0).await;
        told.map_err(|_| MachineFault::Stopped)?;
        if fenced_by == 0 {
            self.sales.arrive(handle.clone(), came_by);
        }
        Ok(())
    }

    pub(crate) fn leads(&self) -> bool {
        self.leads.load(Ordering::Acquire)
    }

    /// Returns whether this node leads, and has been handed all that was committed before the call.
    pub(crate) async fn prove(&self) -> bool {
        self.handle.read_barrier().await.is_ok()
    }

    /// Returns the sales that are in a move, and if asked also those that have come by one.
    pub(crate) async fn moved_sales(&self, with_settled: bool) -> Vec<SaleId> {
        if !self.has_moves.load(Ordering::Acquire) {
            return Vec::new();
        }
        let Copies { moved, arrivals } = &self.registry.lock().await.copies;
        let moved = moved
            .iter()
            .filter(|(_, it)| with_settled || it.fenced_by > 0);
        moved
            .map(|(id, _)| id)
            .chain(arrivals.keys())
            .copied()
            .collect()
    }

    pub(crate) async fn sale(&self, id: SaleId) -> Option<SaleHandle> {
        self.registry.lock().await.sales.get(&id).cloned()
    }

    /// Returns whether a sale is in test mode: also a frozen or fenced one, or one that is not opened yet.
    pub(crate) async fn is_in_test_mode(&self, id: SaleId) -> Option<bool> {
        if let Some(handle) = self.sale(id).await {
            return Some(handle.summary().await.ok()?.rules.test_mode);
        }
        let pieces = self
            .registry
            .lock()
            .await
            .copies
            .arrivals
            .get(&id)?
            .pieces();
        let read = move || Some(read_head(&pieces)?.rules().test_mode);
        self.sales.background().work("arrival", read).await?
    }

    pub(crate) async fn copy(&self, id: SaleId) -> Copy {
        let registry = self.registry.lock().await;
        if let Some(arrival) = registry.copies.arrivals.get(&id) {
            let (number, is_whole, applied) = (arrival.number, arrival.is_whole, arrival.applied());
            drop(registry);
            return if is_whole && applied.await.is_ok() {
                Copy::Arrived(number)
            } else {
                Copy::Arriving(number)
            };
        }
        let Moved {
            came_by, fenced_by, ..
        } = registry.copies.of(id);
        match fenced_by {
            _ if !registry.sales.contains_key(&id) => Copy::None,
            0 => Copy::Deciding { came_by },
            by => Copy::Fenced { came_by, by },
        }
    }

    /// See `Sales::take_step`.
    pub(crate) async fn take_step(
        &self,
        id: SaleId,
        step: log::MoveStep,
    ) -> Option<TakeStepResponse> {
        if !self.leads() || !Feature::Moves.is_active_at(self.level.get()) || step.step.is_none() {
            return None;
        }
        let number = step.number;
        let entry = self.sales.entry(id, 0, log::part::Body::MoveStep(step));
        let Proposed::Committed { .. } = propose(self.handle.as_ref(), entry).await else {
            return None;
        };
        let registry = self.registry.lock().await;
        let mut told = TakeStepResponse {
            is_whole: registry.sales.contains_key(&id),
            erased_index: self.erased(),
            ..TakeStepResponse::default()
        };
        if let Some(arrival) = registry.copies.arrivals.get(&id) {
            let (is_whole, applied) = (arrival.is_whole, arrival.applied());
            if arrival.number == number {
                told.received = arrival.received;
            }
            drop(registry);
            told.fault = applied.await.err().unwrap_or_default();
            told.is_whole = is_whole && told.fault.is_empty();
        }
        Some(told)
    }
}
