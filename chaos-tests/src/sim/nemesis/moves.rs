//! Moves sales between groups at random times, through the presumed leader. A request is never repeated, so an
//! interrupted move must finish or abort by itself.

use std::time::Duration;

use onsale_core::ids::SaleId;
use onsale_map::GroupId;
use rand::RngExt as _;
use tokio::sync::oneshot::Receiver;
use tokio::sync::oneshot::error::TryRecvError;

use super::Nemesis;
use crate::sim::fault::Kind;
use crate::sim::simulator::Simulator;

#[derive(Default)]
pub(super) struct Moves {
    next_at: Duration,
    /// The pending requests. Each reports whether its move was committed.
    calls: Vec<Receiver<bool>>,
    /// Describes a move that is still in progress in the newest cluster map.
    in_progress: Option<String>,
}

impl Moves {
    pub(crate) fn unfinished(&self) -> Option<String> {
        let pending = (!self.calls.is_empty()).then(|| "a move request is pending".to_owned());
        self.in_progress.clone().or(pending)
    }
}

impl Nemesis {
    pub(super) fn begin_move(&mut self, sim: &Simulator) {
        // `lacks_a_voter` is true while an injected divergence has disabled a replica. That fault tracks its replica by
        // group, so sales must not move meanwhile.
        if !self.plan.faults.contains(&Kind::MoveSale)
            || sim.elapsed() < self.moves.next_at
            || self.logic.lacks_a_voter()
        {
            return;
        }
        self.moves.next_at = sim.elapsed() + Duration::from_millis(self.rng.random_range(50..800));
        let sales: Vec<u64> = self.plan.actor_ids().collect();
        let to: GroupId = self.rng.random_range(1..=self.plan.sale_groups);
        let (Some(sale), Some(node)) = (self.choose(&sales), self.random_node(sim)) else {
            return;
        };
        let leader = sim.handle(node).and_then(|handle| {
            let group = handle.cluster.map().assignment(sale)?.group;
            handle.cluster.leader(group).filter(|_| group != to)
        });
        if let Some(leader) = leader.filter(|leader| sim.is_up(*leader)) {
            let event = format_args!("sale {sale} to g{to} at n{leader}");
            sim.trace.event("fault", Kind::MoveSale.name(), event);
            self.moves.calls.push(
                sim.spawn_on(
                    leader,
                    move |handle| async move { handle.mover.move_sale(SaleId(sale), to).await.is_ok() },
                ),
            );
        }
    }

    pub(super) fn poll_moves(&mut self, sim: &Simulator) {
        if !self.plan.faults.contains(&Kind::MoveSale) {
            return;
        }
        // Count the committed moves, and keep only the calls that are still pending.
        self.moves.calls.retain_mut(|call| {
            let answer = call.try_recv();
            self.counts.add(Kind::MoveSale, (answer == Ok(true)).into());
            answer == Err(TryRecvError::Empty)
        });
        let handles = sim.running_nodes().into_iter().filter_map(|id| sim.handle(id));
        let newest = handles.map(|handle| handle.cluster.map()).max_by_key(|map| map.version);
        self.moves.in_progress = newest.and_then(|map| {
            let mut assignments = map.assignments.iter();
            let (sale, assignment) = assignments.find(|(_, it)| it.moving.is_some())?;
            Some(format!("the move of sale {sale} does not end: {assignment:?}"))
        });
    }
}
