//! Completes or rolls back the moves of sales, by comparing each group's copy with the cluster map. It runs on the
//! group's leader and is stateless, so a new leader simply continues.
//!
//! A sale's moves are numbered from 1. In its `Assignment`, `moves` is the latest number, and `came_by` the move that
//! brought it to its group. A *fence* stops writes to the source's copy. `Open` activates the target's copy, and
//! reports `is_whole` if that copy is complete.

use std::collections::BTreeSet;
use std::sync::Weak;
use std::time::Duration;

use onsale_cluster::machine::Machine as _;
use onsale_core::ids::SaleId;
use onsale_log::v1::move_step::Step;
use onsale_log::v1::{DiscardCopy, FenceSale, LiftFence, OpenArrival};
use onsale_map::{Assignment, GroupId, MoveStage};
use tokio::time::{sleep, timeout};

use super::step::{NextStep, next_step};
use super::{MoveGuard, Mover, STEP_TIMEOUT};
use crate::sales::CopyState;

const POLL_INTERVAL: Duration = Duration::from_millis(100);
/// Sales with no move in progress are rarely checked, because only a restore can leave work for them.
const POLLS_PER_FULL_SCAN: u32 = 50;
/// The delay after a step that made no progress.
const BACK_OFF: Duration = Duration::from_millis(250);

/// Spawns a task for each sale that appears to need a step. Sales that were never moved are ignored.
pub(super) async fn run(mover: Weak<Mover>) {
    for poll in (0..POLLS_PER_FULL_SCAN).cycle() {
        let is_full_scan = poll == 0;
        sleep(POLL_INTERVAL).await;
        let Some(mover) = mover.upgrade() else { return };
        let map = mover.cluster.map();
        for machine in mover.sales.machines().iter().filter(|it| it.is_leader()) {
            let group = machine.group();
            // Check the sales that have been moved according to either the map or the group.
            let assignments =
                map.assignments.iter().filter(|(_, assignment)| is_full_scan || assignment.moving.is_some());
            let mut sales: BTreeSet<SaleId> = assignments.map(|(id, _)| SaleId(*id)).collect();
            sales.extend(machine.moved_sales(is_full_scan).await);
            for sale in sales {
                let copy = machine.copy_state(sale).await;
                if next_step(group, copy, map.assignment(sale.0).as_ref()).is_some()
                    && let Some(guard) = mover.try_lock(group, sale)
                {
                    tokio::spawn(async move {
                        if guard.reconcile().await.is_none() {
                            sleep(BACK_OFF).await;
                        }
                    });
                }
            }
        }
    }
}

impl MoveGuard {
    /// Performs the next step. Returns `None` if there is none or it failed.
    pub(super) async fn reconcile(&self) -> Option<()> {
        let (step, copy, assignment) = self.find_step().await?;
        tracing::debug!(sale = self.sale.0, group = self.group, ?step, "reconciling an event move");
        match step {
            NextStep::Lift(number) => self.propose(number, Step::Lift(LiftFence {})).await,
            NextStep::Open(number) => self.propose(number, Step::Open(OpenArrival {})).await,
            NextStep::Discard(number) => self.propose(number, Step::Discard(DiscardCopy {})).await,
            NextStep::Undo => {
                let current = assignment?;
                let mut undone = current.clone();
                undone.moving.as_mut()?.stage = MoveStage::Undone;
                self.replace(&current, undone).await
            }
            NextStep::ClearTarget(to) => {
                let assignment = assignment?;
                let discard = self.remote_step(to, assignment.moves, Step::Discard(DiscardCopy {}));
                let response = timeout(STEP_TIMEOUT, discard).await.ok()?;
                self.end(&assignment, to, response.erased_index).await
            }
            NextStep::End => {
                let erased_index = self.mover.sales.machine(self.group)?.erased();
                self.end(&assignment?, self.group, erased_index).await
            }
            NextStep::GiveWay => self.resolve_duplicate(copy, &assignment?).await,
        }
    }

    pub(super) async fn lift_fence_if_due(&self) {
        if let Some((NextStep::Lift(number), ..)) = self.find_step().await {
            self.propose(number, Step::Lift(LiftFence {})).await;
        }
    }

    /// Returns the next step and the states from which it follows. The copy is read before and after the map, so if it
    /// is unchanged, both states held at the same instant. The step stays safe afterwards, because it takes effect only
    /// on that exact copy or assignment, and the map never reverses the outcome of a move.
    async fn find_step(&self) -> Option<(NextStep, CopyState, Option<Assignment>)> {
        let machine = self.mover.sales.machine(self.group)?;
        let read_copy = || async {
            // Only a confirmed leader is certain to read the latest state.
            if machine.confirm_leadership().await { Some(machine.copy_state(self.sale).await) } else { None }
        };
        let copy = read_copy().await?;
        let assignment = self.latest_map().await.ok()?.assignment(self.sale.0);
        if read_copy().await? != copy {
            return None;
        }
        let step = next_step(self.group, copy, assignment.as_ref())?;
        Some((step, copy, assignment))
    }

    /// Handles a complete copy of a sale that the map assigns to another group. See [`NextStep::GiveWay`].
    async fn resolve_duplicate(&self, copy: CopyState, assignment: &Assignment) -> Option<()> {
        let (came_by, last_move) = match copy {
            CopyState::Active { came_by } => (came_by, came_by),
            CopyState::Fenced { came_by, number } => (came_by, number),
            CopyState::Arrived(number) => (number, number),
            CopyState::None | CopyState::Arriving(_) => return None,
        };
        // Ask the assigned group to activate its copy. If it has no complete one, claim the sale for this group.
        let step = Step::Open(OpenArrival {});
        let open = self.remote_step(assignment.group, assignment.came_by, step);
        if !timeout(STEP_TIMEOUT, open).await.ok()?.is_whole {
            let (sale, group, named) = (self.sale.0, self.group, assignment.group);
            tracing::warn!(sale, group, named, "the cluster map assigns the sale to a group that has no copy of it");
            let claimed = Assignment {
                group,
                came_by,
                moves: assignment.moves.max(last_move).max(1),
                moving: None,
                traces: assignment.traces.clone(),
            };
            return self.replace(assignment, claimed).await;
        }
        // The assigned group has the sale, so this copy must go. An active one is fenced now, and discarded in a later
        // step.
        if let CopyState::Active { came_by } = copy {
            let number = assignment.moves.max(last_move).max(1);
            return self.propose(number, Step::Fence(FenceSale { came_by })).await;
        }
        // Keep the copy for a while, so that backups that end at slightly different times still contain a complete one.
        if assignment.moving.map(|it| it.stage) == Some(MoveStage::Committed) {
            let keep_ms = self.mover.sales.config().move_keep_ms;
            sleep(Duration::from_millis(keep_ms)).await;
        }
        self.propose(last_move, Step::Discard(DiscardCopy {})).await
    }

    /// Removes the move from the map, and records up to which index the `cleared` group's log may hold personal data.
    async fn end(&self, assignment: &Assignment, cleared: GroupId, erased_index: u64) -> Option<()> {
        let mut ended = Assignment { moving: None, ..assignment.clone() };
        if erased_index > 0 {
            ended.traces.insert(cleared, erased_index);
        }
        self.replace(assignment, ended).await
    }

    async fn replace(&self, assignment: &Assignment, next: Assignment) -> Option<()> {
        let change = assignment.change_to(self.sale.0, &next);
        self.mover.cluster.change_map(change).await.ok().map(drop)
    }

    async fn propose(&self, number: u32, step: Step) -> Option<()> {
        self.local_step(number, step).await.map(drop)
    }
}
