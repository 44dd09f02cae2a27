//! Makes the other site take over during faults: either planned takeovers back and forth, or a single forced one.

use std::time::Duration;

use rand::RngExt as _;

use super::network::between;
use super::{ActiveFault, Maintenance, Nemesis, Undo};
use crate::sim::computer::host_name;
use crate::sim::fault::Kind;
use crate::sim::links::LinkFault;
use crate::sim::procedure::{Procedure, Step};
use crate::sim::simulator::Simulator;
use crate::sim::sites::{EAST, WEST};

/// Part of the exit message of an expelled node.
pub(super) const EXPELLED: &str = "must never sell again";

impl Nemesis {
    pub(super) fn begin_takeover(&mut self, sim: &mut Simulator, kind: Kind) -> Option<String> {
        if self.maintenance.is_some() || !self.removed.is_empty() {
            return None;
        }
        // The cluster starts in the west, and each completed takeover switches sides.
        let site = [EAST, WEST][self.counts.get(kind) as usize % 2];
        let procedure = if kind == Kind::PlannedTakeover {
            Procedure::new(&self.plan, Vec::new(), [Step::TakeOver(site)])
        } else {
            // The link between the sites fails first, so that there are orders to lose.
            let partition_time = Duration::from_millis(self.rng.random_range(0..3_000));
            let cut = between(&WEST.nodes.map(host_name), &EAST.nodes.map(host_name));
            self.active.push(ActiveFault {
                ends_at: sim.elapsed() + partition_time + self.plan.tick * 2,
                undo: Undo::Links(sim.break_links(LinkFault::Cut(cut))),
            });
            let (has_witness, loses_power) = (self.rng.random_range(0..3) == 0, self.rng.random_bool(0.5));
            let mut steps = vec![Step::Wait(partition_time), Step::LoseSite { has_witness }];
            if loses_power {
                steps.extend([Step::SwitchSiteOff, Step::ForceTakeover, Step::ReviveSite]);
            } else {
                steps.push(Step::ForceTakeover);
            }
            // The site has time to elect its leaders.
            let must_not_sell = Step::MustNotSell(self.plan.election_limit() / 2);
            steps.extend([must_not_sell, Step::ReconnectWitness, must_not_sell]);
            steps.extend([Step::ReconnectSite, Step::AwaitExpulsion, Step::Settle]);
            Procedure::new(&self.plan, WEST.nodes.into(), steps)
        };
        self.maintenance = Some(Maintenance { kind, procedure });
        Some(format!("by {}", site.name))
    }

    /// Redirects partners to the second site as soon as the first is lost, as the manual requires.
    pub(super) fn poll_lost_site(&mut self, sim: &Simulator) {
        if self.removed.is_empty() && sim.monitor.lost_ms().is_some() {
            self.removed.extend(WEST.nodes);
            self.shop.change_sites(&EAST.nodes);
        }
    }
}
