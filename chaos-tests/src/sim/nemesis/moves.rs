//! An operator who moves sales between groups, at a pace of their own and through whichever node says that it leads.
//! Nobody asks twice: a move that breaks off has to end by itself.

use std::time::Duration;

use cluster::types::GroupId;
use domain::ids::SaleId;
use rand::RngExt as _;
use tokio::sync::oneshot::{Receiver, error::TryRecvError};

use super::Nemesis;
use crate::sim::fault::Kind;
use crate::sim::world::World;

#[derive(Default)]
pub(super) struct Moves {
    next: Duration,
    /// Whether each was committed.
    asked: Vec<Receiver<bool>>,
    /// A move that has not ended in some node's map.
    open: Option<String>,
}

impl Moves {
    pub fn unfinished(&self) -> Option<String> {
        let asked = (!self.asked.is_empty()).then(|| "a move has no answer".to_owned());
        self.open.clone().or(asked)
    }
}

impl Nemesis {
    pub(super) fn begin_move(&mut self, world: &World) {
        // A replica that is made to differ is followed in its group.
        if !self.plan.faults.contains(&Kind::MoveSale)
            || world.elapsed() < self.moves.next
            || self.logic.lacks_a_voter()
        {
            return;
        }
        self.moves.next = world.elapsed() + Duration::from_millis(self.rng.random_range(50..800));
        let sales: Vec<u64> = self.plan.all_ids().collect();
        let to: GroupId = self.rng.random_range(1..=self.plan.sale_groups);
        let (Some(sale), Some(node)) = (self.any(&sales), self.any_up(world)) else {
            return;
        };
        let leader = world.hands(node).and_then(|hands| {
            let group = hands.cluster.map().stay(sale)?.group;
            hands.cluster.leader(group).filter(|_| group != to)
        });
        if let Some(leader) = leader.filter(|leader| world.is_up(*leader)) {
            let event = format_args!("sale {sale} to g{to} at n{leader}");
            world.trace.event("fault", Kind::MoveSale.name(), event);
            self.moves
                .asked
                .push(world.ask(leader, move |hands| async move {
                    hands.mover.move_sale(SaleId(sale), to).await.is_ok()
                }));
        }
    }

    pub(super) fn see_moves(&mut self, world: &World) {
        if !self.plan.faults.contains(&Kind::MoveSale) {
            return;
        }
        self.moves.asked.retain_mut(|asked| {
            let answer = asked.try_recv();
            self.counts.add(Kind::MoveSale, (answer == Ok(true)).into());
            answer == Err(TryRecvError::Empty)
        });
        let maps = world.up().into_iter().filter_map(|id| world.hands(id));
        let newest = maps
            .map(|hands| hands.cluster.map())
            .max_by_key(|map| map.version);
        self.moves.open = newest.and_then(|map| {
            let (sale, stay) = map.stays.iter().find(|(_, stay)| stay.moving.is_some())?;
            Some(format!("the move of sale {sale} does not end: {stay:?}"))
        });
    }
}
