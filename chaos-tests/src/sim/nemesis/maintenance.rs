//! Takes a node out of service and brings it back under the same ID. The node is either drained and promoted, or
//! started on the wrong data directories. Only one node is affected at a time, which any group can tolerate.

use std::time::Duration;

use onsale_map::NodeId;
use rand::RngExt as _;

use super::{Maintenance, Nemesis};
use crate::sim::fault::Kind;
use crate::sim::procedure::{Procedure, Step};
use crate::sim::simulator::Simulator;

/// In a grown cluster, this node's log starts before the other nodes existed.
const FOUNDER: NodeId = 1;
/// How long to wait for a drain. The node keeps its replicas if no other node can take them.
const DRAIN_TIMEOUT: Duration = Duration::from_secs(12);

impl Nemesis {
    pub(super) fn begin_maintenance(&mut self, sim: &Simulator, kind: Kind) -> Option<String> {
        if self.replacement.is_some() || !self.corrupted.is_empty() {
            return None;
        }
        let node = if self.rng.random_bool(0.5) { FOUNDER } else { self.random_node(sim)? };
        if !sim.is_up(node) || self.removed.contains(&node) {
            return None;
        }
        let mut ms = |range| Duration::from_millis(self.rng.random_range(range));
        let (downtime, remount, pause) = (ms(100..2_000), ms(100..2_000), ms(500..8_000));
        let steps = match kind {
            Kind::DrainAndPromote => {
                let restarts = self.rng.random_bool(0.4);
                let restart = restarts.then_some(Step::Restart(node, downtime));
                let mut steps = vec![Step::Drain(node), Step::AwaitDrain(node, DRAIN_TIMEOUT)];
                steps.extend(restart);
                steps.push(Step::Promote(node));
                steps
            }
            Kind::EmptyDisk => {
                vec![Step::Unmount(node, downtime), Step::Wait(pause), Step::Replace(node)]
            }
            Kind::NotMounted => {
                let (unmount, mount) = (Step::Unmount(node, downtime), Step::Mount(node, remount));
                vec![unmount, Step::Wait(pause), mount]
            }
            Kind::CopiedDataDir => {
                let mut others = sim.running_nodes();
                others.retain(|id| *id != node);
                let copy = Step::MountCopy(node, self.choose(&others)?, downtime);
                vec![copy, Step::MustNotStart(node, pause), Step::Mount(node, remount)]
            }
            Kind::PartialDataDir => {
                let half = Step::MountHalf(node, self.rng.random_bool(0.5), downtime);
                vec![half, Step::MustNotStart(node, pause), Step::Mount(node, remount)]
            }
            _ => return None,
        };
        if kind != Kind::DrainAndPromote {
            // The node may report the wrong directories and exit.
            self.may_exit.insert(node);
        }
        let steps = steps.into_iter().chain([Step::Settle]);
        let procedure = Procedure::new(&self.plan, vec![node], steps);
        self.maintenance = Some(Maintenance { kind, procedure });
        Some(format!("n{node}"))
    }
}
