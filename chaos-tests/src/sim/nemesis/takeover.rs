//! Takeovers by the other site while other faults strike: planned ones back and forth, or a single forced one.

use std::time::Duration;

use rand::RngExt as _;

use super::network::between;
use super::{Active, Nemesis, Service, Undo};
use crate::sim::computer::name;
use crate::sim::fault::Kind;
use crate::sim::links::Damage;
use crate::sim::operation::{Operation, Step};
use crate::sim::sites::{EAST, WEST};
use crate::sim::world::World;

/// A part of the message with which an expelled node ends.
pub(super) const EXPELLED: &str = "must never sell again";

impl Nemesis {
    pub(super) fn begin_takeover(&mut self, world: &mut World, kind: Kind) -> Option<String> {
        if self.service.is_some() || !self.gone.is_empty() {
            return None;
        }
        let site = [EAST, WEST][self.counts.of(kind) as usize % 2];
        let steps = if kind == Kind::PlannedTakeover {
            vec![Step::TakeOver(site)]
        } else {
            // The link between the sites fails first, so that there are orders to lose.
            let apart = Duration::from_millis(self.rng.random_range(0..3_000));
            let cut = between(&WEST.nodes.map(name), &EAST.nodes.map(name));
            self.active.push(Active {
                ends: world.elapsed() + apart + self.plan.tick * 2,
                undo: Undo::Links(world.damage(Damage::Cut(cut))),
            });
            vec![
                Step::Rest(apart),
                Step::LoseSite,
                Step::ForceTakeover,
                Step::ReviveSite,
                Step::AwaitExpulsion,
                Step::Settle,
            ]
        };
        let operation = Operation::new(&self.plan, Vec::new(), steps);
        self.service = Some(Service { kind, operation });
        Some(format!("by {}", site.name))
    }

    /// Takes the first site away from partners as soon as it is lost, as the manual demands.
    pub(super) fn see_lost_site(&mut self, world: &World) {
        if self.gone.is_empty() && world.witness.lost_ms().is_some() {
            self.gone.extend(WEST.nodes);
            self.shop.change_sites(&EAST.nodes);
        }
    }
}
