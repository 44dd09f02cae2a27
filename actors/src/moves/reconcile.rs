//! Finishes and undoes moves on the leaders of their groups. It keeps nothing, so the next leader goes on.

use std::collections::BTreeSet;
use std::sync::Weak;
use std::time::Duration;

use cluster::machine::Machine as _;
use cluster::map::{Move, MoveStage, Stay};
use cluster::types::GroupId;
use domain::ids::SaleId;
use proto::log::v1::move_step::Step;
use proto::log::v1::{DiscardCopy, FenceSale, LiftFence, OpenArrival};
use tokio::time::{sleep, timeout};

use super::step::{NextStep, due};
use super::{Mover, STEP_LIMIT, Turn};
use crate::sales::Copy;

const LOG_TARGET: &str = "actors::moves::tend";

const LOOK_EVERY: Duration = Duration::from_millis(100);
/// Sales whose moves have ended are looked at once in so many looks: only a restore leaves anything to do about them.
const LOOKS_PER_SURVEY: u32 = 50;
/// The pause after an errand that led nowhere.
const BACK_OFF: Duration = Duration::from_millis(250);
/// The time for which an errand asks another group.
const ASK_LIMIT: Duration = STEP_LIMIT;

/// Begins a task for each sale that seems to need one. Sales that were never moved are not looked at.
pub(super) async fn look_out(mover: Weak<Mover>) {
    for look in (0..LOOKS_PER_SURVEY).cycle() {
        let is_survey = look == 0;
        sleep(LOOK_EVERY).await;
        let Some(mover) = mover.upgrade() else { return };
        let map = mover.road.map();
        for machine in mover.sales.machines().iter().filter(|it| it.leads()) {
            let group = machine.group();
            let stays = map
                .stays
                .iter()
                .filter(|(_, stay)| is_survey || stay.moving.is_some());
            let mut sales: BTreeSet<SaleId> = stays.map(|(id, _)| SaleId(*id)).collect();
            sales.extend(machine.moved_sales(is_survey).await);
            for sale in sales {
                if due(group, machine.copy(sale).await, map.stay(sale.0).as_ref()).is_some()
                    && let Some(turn) = mover.take_turn(group, sale)
                {
                    tokio::spawn(async move {
                        if turn.tend().await.is_none() {
                            sleep(BACK_OFF).await;
                        }
                    });
                }
            }
        }
    }
}

impl Turn {
    /// Does the errand that is due. Returns `None` if there is none or it failed.
    pub(super) async fn tend(&self) -> Option<()> {
        let (errand, copy, stay) = self.find_errand().await?;
        tracing::debug!(
            target: LOG_TARGET,
            sale = self.sale.0,
            group = self.group,
            ?errand,
            "reconciling an event move"
        );
        match errand {
            NextStep::Lift(number) => self.own(number, Step::Lift(LiftFence {})).await,
            NextStep::Open(number) => self.own(number, Step::Open(OpenArrival {})).await,
            NextStep::Discard(number) => self.own(number, Step::Discard(DiscardCopy {})).await,
            NextStep::Undo => {
                let (stay, stage) = (stay?, MoveStage::Undone);
                let moving = Some(Move {
                    stage,
                    ..stay.moving?
                });
                self.replace(
                    &stay,
                    Stay {
                        moving,
                        ..stay.clone()
                    },
                )
                .await
            }
            NextStep::ClearTarget(to) => {
                let stay = stay?;
                let discard = self.step_at(to, stay.moves, Step::Discard(DiscardCopy {}));
                let told = timeout(ASK_LIMIT, discard).await.ok()?;
                self.end(&stay, to, told.erased_index).await
            }
            NextStep::End => {
                let erased_index = self.mover.sales.machine(self.group)?.erased();
                self.end(&stay?, self.group, erased_index).await
            }
            NextStep::GiveWay => self.give_way(copy, &stay?).await,
        }
    }

    /// Lifts the fence if that is due.
    pub(super) async fn tend_fence(&self) {
        if let Some((NextStep::Lift(number), ..)) = self.find_errand().await {
            self.own(number, Step::Lift(LiftFence {})).await;
        }
    }

    /// Reads the map between two looks at the copy that agree: both were so at one moment. What is done then has effect only
    /// on that copy or that stay, and a move that the map has decided stays decided.
    async fn find_errand(&self) -> Option<(NextStep, Copy, Option<Stay>)> {
        let machine = self.mover.sales.machine(self.group)?;
        let look = || async {
            if machine.prove().await {
                Some(machine.copy(self.sale).await)
            } else {
                None
            }
        };
        let copy = look().await?;
        let stay = self.present_map().await.ok()?.stay(self.sale.0);
        if look().await? != copy {
            return None;
        }
        Some((due(self.group, copy, stay.as_ref())?, copy, stay))
    }

    async fn give_way(&self, copy: Copy, stay: &Stay) -> Option<()> {
        let (came_by, last) = match copy {
            Copy::Deciding { came_by } => (came_by, came_by),
            Copy::Fenced { came_by, by } => (came_by, by),
            Copy::Arrived(number) => (number, number),
            Copy::None | Copy::Arriving(_) => return None,
        };
        let open = self.step_at(stay.group, stay.came_by, Step::Open(OpenArrival {}));
        if !timeout(ASK_LIMIT, open).await.ok()?.is_whole {
            let (sale, group, named) = (self.sale.0, self.group, stay.group);
            tracing::warn!(
                target: LOG_TARGET,
                sale,
                group,
                named,
                "the cluster map assigns the sale to a group that has no copy of it"
            );
            let claimed = Stay {
                group,
                came_by,
                moves: stay.moves.max(last).max(1),
                moving: None,
                traces: stay.traces.clone(),
            };
            return self.replace(stay, claimed).await;
        }
        if let Copy::Deciding { came_by } = copy {
            let number = stay.moves.max(last).max(1);
            return self.own(number, Step::Fence(FenceSale { came_by })).await;
        }
        if stay
            .moving
            .is_some_and(|moving| moving.stage == MoveStage::Committed)
        {
            sleep(Duration::from_millis(
                self.mover.sales.config().move_keep_ms,
            ))
            .await;
        }
        self.own(last, Step::Discard(DiscardCopy {})).await
    }

    async fn end(&self, stay: &Stay, cleared: GroupId, erased_index: u64) -> Option<()> {
        let mut ended = Stay {
            moving: None,
            ..stay.clone()
        };
        if erased_index > 0 {
            ended.traces.insert(cleared, erased_index);
        }
        self.replace(stay, ended).await
    }

    async fn replace(&self, stay: &Stay, next: Stay) -> Option<()> {
        let changed = self.mover.road.change_map(stay.replace(self.sale.0, &next));
        changed.await.ok().map(drop)
    }

    async fn own(&self, number: u32, step: Step) -> Option<()> {
        self.step_here(number, step).await.map(drop)
    }
}
