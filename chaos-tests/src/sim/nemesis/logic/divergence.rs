//! Makes one node skip a command, as if its RAM were faulty. Checks that the divergent replica is detected and stays
//! stopped, then replaces the RAM and rebuilds the replica.

use std::fmt;
use std::time::Duration;

use onsale_cluster::DigestStatus;
use onsale_core::ids::SaleId;
use onsale_map::{GroupId, NodeId};
use rand::RngExt as _;

use super::{Decision, Nemesis, Pending, RETRY_DELAY};
use crate::sim::fault::{Kind, skip_key};
use crate::sim::procedure::incomplete_reason;
use crate::sim::simulator::Simulator;

/// The time, in addition to an election, in which an otherwise healthy cluster must detect the divergence. It allows
/// for a few gossip rounds after the next digest.
const DETECTION_TIMEOUT: Duration = Duration::from_secs(10);

pub(crate) struct Divergence {
    node: NodeId,
    sale: u64,
    group: GroupId,
    phase: Phase,
}

enum Phase {
    /// The command is retried until it is committed.
    Sending { call: Option<Pending<Option<Decision>>>, retry_at: Duration },
    /// The replica has diverged, or will when it reaches the command.
    Undetected { deadline: Duration },
    /// The divergence was detected. The replica is left stopped for a while.
    Stopped { until: Duration },
    /// The rebuild is requested until it is complete, because a restarted process forgets the request.
    Rebuilding { call: Option<Pending<bool>>, retry_at: Duration },
}

impl Phase {
    fn send_at(retry_at: Duration) -> Phase {
        let call = None;
        Phase::Sending { call, retry_at }
    }

    fn rebuild_at(retry_at: Duration) -> Phase {
        let call = None;
        Phase::Rebuilding { call, retry_at }
    }
}

impl Divergence {
    pub(crate) fn is_undetected(&self) -> bool {
        matches!(self.phase, Phase::Sending { .. } | Phase::Undetected { .. })
    }
}

impl fmt::Display for Divergence {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Divergence { node, sale, group, phase } = self;
        let phase = match phase {
            Phase::Sending { .. } => "its command is not decided",
            Phase::Undetected { .. } => "it is not detected yet",
            Phase::Stopped { .. } => "it is to be rebuilt",
            Phase::Rebuilding { .. } => "it is being rebuilt",
        };
        write!(f, "n{node} in group {group}, diverging in sale {sale}: {phase}")
    }
}

impl Nemesis {
    /// Starts the fault only if the cluster is healthy and no replica lags. Otherwise a divergent leader could send its
    /// snapshot to a lagging replica, and the correct state could no longer be identified.
    pub(super) fn inject_divergence(&mut self, sim: &Simulator) -> Option<String> {
        if !self.is_quiet(sim) {
            return None;
        }
        let mut nodes = sim.running_nodes();
        nodes.retain(|node| !self.logic.diverged.contains(node));
        let node = self.choose(&nodes)?;
        let mut sales = sim.handle(node)?.sales.all();
        // A divergent leader could send messages that no log explains.
        sales.retain(|sale| self.plan.all_ids().any(|id| id == sale.id().0));
        let index = self.rng.random_range(0..sales.len().max(1));
        let handle = sales.get(index)?;
        let (SaleId(sale), group) = (handle.id(), handle.group());
        self.logic.diverged.insert(node);
        self.logic.divergence = Some(Divergence { node, sale, group, phase: Phase::send_at(Duration::ZERO) });
        Some(format!("n{node} in sale {sale}"))
    }

    /// Advances the fault through its phases. It is taken out of `self` and stored again at the end, so an early return
    /// ends the fault.
    pub(super) fn advance_divergence(&mut self, sim: &mut Simulator) {
        let Some(mut fault) = self.logic.divergence.take() else {
            return;
        };
        let now = sim.elapsed();
        let has_moved = has_moved(sim, &fault);
        if has_moved && !matches!(fault.phase, Phase::Rebuilding { .. }) {
            // Load balancing may move the group back, so replace the faulty RAM now. If the group returns before the
            // node has dropped its divergent replica, that replica still needs a rebuild.
            sim.computers[&fault.node].replace_memory();
            let until = self.restart_time(sim);
            sim.kill(fault.node, Some(until));
            let event = format_args!("{fault}: its group was moved away");
            sim.trace.event("fault", "moved", event);
            fault.phase = Phase::rebuild_at(now);
        }
        let handle = sim.handle(fault.node);
        // The result of comparing this replica's state digest with those of its peers.
        let health = handle.as_ref().and_then(|handle| {
            let by_group = handle.cluster.digest_statuses();
            by_group.get(&fault.group).copied()
        });
        let is_stopped = health.is_some_and(DigestStatus::is_stopped);
        let is_running = handle.is_some();
        let is_unloaded = handle.as_ref().is_some_and(|handle| handle.cluster.group(fault.group).is_none());
        let is_serving =
            handle.is_some_and(|handle| handle.sales.get(SaleId(fault.sale)).is_some() && handle.cluster.ready());
        match &mut fault.phase {
            Phase::Sending { call: None, retry_at } => {
                if *retry_at <= now {
                    let key = skip_key(fault.node);
                    let call = self.send_no_op(sim, fault.sale, key);
                    let retry_at = now + RETRY_DELAY;
                    fault.phase = Phase::Sending { call, retry_at };
                }
            }
            Phase::Sending { call: Some(call), .. } => match call.poll(sim) {
                None => {}
                // The call has returned in time, and with a decision, so the command is committed.
                Some(Some(Some(_))) => {
                    let deadline = now + self.plan.election_limit() + DETECTION_TIMEOUT;
                    fault.phase = Phase::Undetected { deadline };
                }
                Some(_) => fault.phase = Phase::send_at(now + RETRY_DELAY),
            },
            Phase::Undetected { .. } if is_stopped && is_unloaded => {
                self.counts.add(Kind::ReplicaDiffers, 1);
                let ms = self.rng.random_range(300..6_000);
                let until = now + Duration::from_millis(ms);
                fault.phase = Phase::Stopped { until };
                let event = format_args!("{fault}, in {ms} ms");
                sim.trace.event("fault", "found out", event);
            }
            Phase::Undetected { deadline } if *deadline <= now => {
                self.violations.push(format!("a divergence was not detected: {fault}"));
                return;
            }
            Phase::Undetected { .. } => {}
            Phase::Stopped { .. } if is_running && !is_stopped => {
                self.violations.push(format!("a stopped replica was started again: {fault}"));
                return;
            }
            Phase::Stopped { until } => {
                if *until <= now || self.logic.is_healing {
                    // With its faulty RAM, the node would diverge again when it replays the command.
                    sim.computers[&fault.node].replace_memory();
                    let until = self.restart_time(sim);
                    sim.kill(fault.node, Some(until));
                    fault.phase = Phase::rebuild_at(now);
                }
            }
            Phase::Rebuilding { call: Some(call), .. } => {
                if call.poll(sim).is_some() {
                    fault.phase = Phase::rebuild_at(now + RETRY_DELAY);
                }
            }
            // The rebuild is complete when the replica serves again or, if its group has moved away, is gone.
            Phase::Rebuilding { .. }
                if !is_stopped
                    && (if has_moved { is_unloaded } else { is_serving })
                    // The group cannot lose another node until it has all its voters, wherever they are.
                    && incomplete_reason(sim, fault.group).is_none() =>
            {
                let event = format_args!("{fault}: done");
                sim.trace.event("fault", "rebuilt", event);
                return;
            }
            Phase::Rebuilding { call: None, retry_at } => {
                if *retry_at <= now && health == Some(DigestStatus::Stopped) && !has_moved {
                    let group = fault.group;
                    let call = sim
                        .spawn_on(fault.node, move |handle| async move { handle.cluster.rebuild(group).await.is_ok() });
                    fault.phase = Phase::Rebuilding { call: Some(Pending::new(call, sim)), retry_at: now };
                }
            }
        }
        self.logic.divergence = Some(fault);
    }
}

/// Returns whether load balancing has moved the group away from the divergent node.
fn has_moved(sim: &Simulator, fault: &Divergence) -> bool {
    let handles = sim.running_nodes().into_iter().filter_map(|id| sim.handle(id));
    let newest = handles.map(|handle| handle.cluster.map()).max_by_key(|map| map.version);
    let placement = newest.and_then(|map| map.groups.get(&fault.group).cloned());
    placement.is_some_and(|placement| !placement.replicas.contains(&fault.node))
}
