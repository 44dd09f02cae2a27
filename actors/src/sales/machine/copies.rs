//! Applies the steps that move a sale between Raft groups, and tracks this group's copies of incoming and outgoing
//! sales. The `moves` module chooses the steps.
//!
//! A sale's moves are numbered from 1. `came_by` is the move that brought the sale here, and `fenced_by` is the move
//! that has stopped its writes in order to take it away.
//!
//! The target receives the sale in `Piece`s, and `Open` activates its copy. On the source, `Fence` stops writes and
//! `Lift` resumes them. `Discard` removes the copy that is no longer needed.

use std::collections::BTreeMap;
use std::sync::atomic::Ordering;

use onsale_cluster::group::ProposalOutcome;
use onsale_cluster::machine::{Machine as _, MachineError};
use onsale_core::features::Feature;
use onsale_core::ids::SaleId;
use onsale_log::peer::v1::TakeStepResponse;
use onsale_log::v1 as log;
use onsale_log::v1::move_step::Step;
use onsale_map::sale_index;
use xxhash_rust::xxh3::Xxh3;

use super::{GroupSales, NEWER_VERSION_ERROR, Registry};
use crate::sale::{Origin, SaleHandle, SpawnArgs, StateImage};
use crate::sales::arrival::{IncomingMove, read_head};
use crate::sales::{Sales, propose};

/// The state of a group's copy of a sale. Each `u32` is a move number.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum CopyState {
    None,
    Active {
        came_by: u32,
    },
    Fenced {
        came_by: u32,
        number: u32,
    },
    /// The copy is incomplete or could not be rebuilt.
    Arriving(u32),
    /// The copy is complete, but not yet active.
    Arrived(u32),
}

/// The state of all moves in a group. It is empty if the group has never had one.
#[derive(Default)]
pub(super) struct Copies {
    moved: BTreeMap<SaleId, MoveState>,
    pub arrivals: BTreeMap<SaleId, IncomingMove>,
}

/// A move number of 0 means none.
#[derive(Clone, Copy, Default, PartialEq, Eq)]
pub(super) struct MoveState {
    pub came_by: u32,
    pub fenced_by: u32,
    /// The time of the fence; 0 after a snapshot, which does not keep it.
    pub fenced_at_ms: u64,
}

impl MoveState {
    fn unfenced(came_by: u32) -> MoveState {
        MoveState { came_by, ..MoveState::default() }
    }
}

impl Copies {
    pub fn get(&self, sale: SaleId) -> MoveState {
        self.moved.get(&sale).copied().unwrap_or_default()
    }

    pub(crate) fn is_arriving(&self, sale: SaleId) -> bool {
        self.arrivals.contains_key(&sale)
    }

    pub fn is_empty(&self) -> bool {
        self.moved.is_empty() && self.arrivals.is_empty()
    }

    pub fn set(&mut self, sale: SaleId, moved: MoveState) {
        if moved == MoveState::default() {
            self.moved.remove(&sale);
        } else {
            self.moved.insert(sale, moved);
        }
    }

    /// Returns `None` while empty, so that the group's digest matches that of the first release.
    pub fn digest(&self) -> Option<u64> {
        let moved = self.moved.iter().map(|(id, it)| [id.0, it.came_by.into(), it.fenced_by.into()]);
        let arrivals = self.arrivals.iter().map(|(id, it)| [id.0, it.digest, it.is_complete.into()]);
        (!self.is_empty()).then(|| {
            let mut hasher = Xxh3::new();
            for word in moved.chain(arrivals).flatten() {
                hasher.update(&word.to_le_bytes());
            }
            hasher.digest()
        })
    }

    pub fn to_proto(&self) -> (Vec<log::MovedSale>, Vec<log::ArrivingSale>) {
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

    pub fn from_proto(moved: &[log::MovedSale], arrivals: Vec<log::ArrivingSale>, sales: &Sales) -> Copies {
        let mut copies = Copies::default();
        for it in moved {
            let moved = MoveState { came_by: it.came_by, fenced_by: it.fenced_by, fenced_at_ms: 0 };
            copies.set(SaleId(it.sale_id), moved);
        }
        for it in arrivals {
            let mut arrival = IncomingMove::begin(it.number, sales);
            it.pieces.into_iter().for_each(|piece| arrival.add(piece, 0));
            copies.arrivals.insert(SaleId(it.sale_id), arrival);
        }
        copies
    }
}

impl GroupSales {
    /// Applies a step deterministically. A step that does not match the copy's state has no effect.
    pub(super) async fn apply_step(
        &self,
        registry: &mut Registry,
        index: u64,
        at_ms: u64,
        id: SaleId,
        log::MoveStep { number, step }: log::MoveStep,
    ) -> Result<(), MachineError> {
        let unreadable = |why: String| MachineError::Unreadable { index, why };
        let (handle, moved) = (registry.sales.get(&id).cloned(), registry.copies.get(id));
        let arrivals = &mut registry.copies.arrivals;
        let arrival = arrivals.get_mut(&id).filter(|it| it.number == number);
        self.has_moves.store(true, Ordering::Release);
        let step = step.ok_or_else(|| unreadable(NEWER_VERSION_ERROR.into()))?;
        // `handle` is the sale's actor here, if any, and `arrival` the copy that this particular move is sending.
        match (step, handle, arrival) {
            // Move numbers start at 1, and 0 would match the `fenced_by` of an unfenced sale.
            _ if number == 0 => {}
            // Steps on the target, which has no actor for the sale yet.
            (Step::Piece(piece), None, Some(arrival)) => arrival.add(piece, at_ms),
            (Step::Piece(piece), None, None) if piece.offset == 0 => {
                let begin = || IncomingMove::begin(number, &self.sales);
                let arrival = arrivals.entry(id).or_insert_with(begin);
                // A copy from another move must be discarded before a new one can begin.
                if arrival.number == number {
                    arrival.add(piece, at_ms);
                }
            }
            (Step::Open(_), None, Some(arrival)) if arrival.is_complete => {
                self.open(registry, index, id).await?;
            }
            (Step::Discard(_), None, Some(arrival)) => {
                // The vault holds personal data. Setting `erased_index` makes the node remove it from disk too.
                if arrival.has_vault {
                    self.erased_index.store(index, Ordering::Release);
                }
                arrivals.remove(&id);
            }
            // Steps on the source. Matching `came_by` stops a delayed fence from hitting a sale that has left and
            // returned.
            (Step::Fence(log::FenceSale { came_by }), Some(handle), _)
                if moved.fenced_by == 0 && moved.came_by == came_by =>
            {
                let fenced = MoveState { came_by, fenced_by: number, fenced_at_ms: at_ms };
                registry.copies.set(id, fenced);
                self.publish_fence(registry, &handle).await?;
            }
            (Step::Lift(_), Some(handle), _) if moved.fenced_by == number => {
                registry.copies.set(id, MoveState::unfenced(moved.came_by));
                self.publish_fence(registry, &handle).await?;
            }
            (Step::Discard(_), Some(handle), _) if moved.fenced_by == number => {
                let part = handle.request_snapshot_part().await?.await.map_err(|_| MachineError::Stopped)?;
                // A frozen sale's journal may hold personal data that its checkpoint does not show.
                if part.body.has_vault() || part.body.is_frozen() {
                    self.erased_index.store(index, Ordering::Release);
                }
                self.remove(registry, id);
            }
            _ => {}
        }
        Ok(())
    }

    /// Activates a completely received copy by starting its actor.
    async fn open(&self, registry: &mut Registry, index: u64, id: SaleId) -> Result<(), MachineError> {
        let Some(arrival) = registry.copies.arrivals.remove(&id) else {
            return Ok(());
        };
        let came_by = arrival.number;
        // This should succeed, because the leader rebuilt the sale from the same pieces before the move was committed.
        let rebuilt = arrival.finish().await.map_err(|why| MachineError::Unreadable { index, why })?;
        if rebuilt.has_erased() {
            self.erased_index.store(index, Ordering::Release);
        }
        registry.copies.set(id, MoveState::unfenced(came_by));
        let args = SpawnArgs {
            id,
            creation: rebuilt.creation,
            applied_index: sale_index(came_by, index),
            level: self.level.clone(),
            origin: Origin::Moved(rebuilt.sale, rebuilt.recent.into()),
        };
        self.spawn_sale(registry, args).await
    }

    /// Passes the fence state to the sale's actor, and lists the sale in the node's registry only if it is not fenced.
    pub(super) async fn publish_fence(&self, registry: &Registry, handle: &SaleHandle) -> Result<(), MachineError> {
        let MoveState { came_by, fenced_by, .. } = registry.copies.get(handle.id());
        if fenced_by > 0 {
            self.sales.unregister(handle);
        }
        handle.fence(fenced_by > 0).await?;
        if fenced_by == 0 {
            self.sales.register(handle.clone(), came_by);
        }
        Ok(())
    }

    pub(crate) fn is_leader(&self) -> bool {
        self.is_leader.load(Ordering::Acquire)
    }

    /// Confirms that this node leads and has delivered everything committed before the call.
    pub(crate) async fn confirm_leadership(&self) -> bool {
        self.handle.read_barrier().await.is_ok()
    }

    /// Returns the sales that are being moved, and optionally those that have moved here earlier.
    pub(crate) async fn moved_sales(&self, include_finished: bool) -> Vec<SaleId> {
        if !self.has_moves.load(Ordering::Acquire) {
            return Vec::new();
        }
        let Copies { moved, arrivals } = &self.registry.lock().await.copies;
        let selected = moved.iter().filter(|(_, it)| include_finished || it.fenced_by > 0);
        let ids = selected.map(|(id, _)| id);
        ids.chain(arrivals.keys()).copied().collect()
    }

    pub(crate) async fn sale(&self, id: SaleId) -> Option<SaleHandle> {
        self.registry.lock().await.sales.get(&id).cloned()
    }

    /// Returns whether a sale is in test mode, even if it is frozen, fenced or not yet active.
    pub(crate) async fn is_in_test_mode(&self, id: SaleId) -> Option<bool> {
        if let Some(handle) = self.sale(id).await {
            return Some(handle.summary().await.ok()?.rules.test_mode);
        }
        let pieces = {
            let registry = self.registry.lock().await;
            registry.copies.arrivals.get(&id)?.pieces()
        };
        let read = move || Some(read_head(&pieces)?.rules().test_mode);
        self.sales.background().run_blocking("arrival", read).await?
    }

    /// Returns an organiser's name, even if its actor is frozen, fenced or not yet active.
    pub(crate) async fn organiser_name(&self, id: SaleId) -> Option<String> {
        let state = match self.sale(id).await {
            Some(handle) => match handle.loaded_part().await.ok()?.body {
                StateImage::Live(image) => image.state(),
                StateImage::Frozen(frozen) => frozen.checkpoint.state(),
                StateImage::Archived(_) => return None,
            },
            None => {
                let registry = self.registry.lock().await;
                read_head(&registry.copies.arrivals.get(&id)?.pieces())?.export()
            }
        };
        Some(state.extensions.organiser?.name.clone())
    }

    pub(crate) async fn copy_state(&self, id: SaleId) -> CopyState {
        let registry = self.registry.lock().await;
        if let Some(arrival) = registry.copies.arrivals.get(&id) {
            let (number, is_complete, applied) = (arrival.number, arrival.is_complete, arrival.applied());
            drop(registry);
            return if is_complete && applied.await.is_ok() {
                CopyState::Arrived(number)
            } else {
                CopyState::Arriving(number)
            };
        }
        let MoveState { came_by, fenced_by, .. } = registry.copies.get(id);
        match fenced_by {
            _ if !registry.sales.contains_key(&id) => CopyState::None,
            0 => CopyState::Active { came_by },
            number => CopyState::Fenced { came_by, number },
        }
    }

    /// Proposes a step of a move, and reports the state of this group's copy afterwards. Returns `None` unless the step
    /// is known to be committed.
    pub(crate) async fn propose_move_step(&self, id: SaleId, step: log::MoveStep) -> Option<TakeStepResponse> {
        if !self.is_leader() || !Feature::Moves.is_active_at(self.level.get()) || step.step.is_none() {
            return None;
        }
        let number = step.number;
        let entry = self.sales.entry(id, 0, log::part::Body::MoveStep(step));
        let ProposalOutcome::Committed { .. } = propose(self.handle.as_ref(), entry).await else {
            return None;
        };
        let registry = self.registry.lock().await;
        let mut response = TakeStepResponse {
            is_whole: registry.sales.contains_key(&id),
            erased_index: self.erased(),
            ..TakeStepResponse::default()
        };
        if let Some(arrival) = registry.copies.arrivals.get(&id) {
            let (is_complete, applied) = (arrival.is_complete, arrival.applied());
            if arrival.number == number {
                response.received = arrival.received;
            }
            // Release the lock before waiting for the received pieces to be applied, since log delivery needs it.
            drop(registry);
            response.fault = applied.await.err().unwrap_or_default();
            response.is_whole = is_complete && response.fault.is_empty();
        }
        Some(response)
    }
}
