//! Runs an operator's multi-step procedures, such as growing the cluster, replacing a node, or taking one out of
//! service. Each step is retried through random nodes until it succeeds. `nemesis` and `run` start procedures, and the
//! final checks cover their effects.

use std::collections::VecDeque;
use std::fmt;
use std::time::Duration;

use onsale_cluster::node::AdminFailure;
use onsale_cluster::{Cluster, ReplicaState};
use onsale_log::v1::PutNode;
use onsale_map::{GroupId, NodeId, NodeState, ROOT_GROUP};
use rand::RngExt as _;
use rand::rngs::StdRng;
use tokio::sync::oneshot::Receiver;
use tokio::sync::oneshot::error::TryRecvError;

use super::apply_monitor::ApplyMonitor;
use super::computer::NodeHandle;
use super::lost_site::LostSite;
use super::plan::{Plan, partner_address, peer_address};
use super::simulator::Simulator;
use super::sites::{self, Site, WEST};

const ROOT_VOTERS_MAX: usize = 5;
const RETRY_DELAY: Duration = Duration::from_millis(500);
/// The start of the refusal to replace a node whose current data directory the cluster already accepts.
const NOTHING_TO_REPLACE: &str = "nothing to replace";
const POLL_INTERVAL: Duration = Duration::from_millis(100);

pub struct Procedure {
    /// The nodes that the procedure changes. Requests go to the other nodes.
    targets: Vec<NodeId>,
    steps: VecDeque<Step>,
    reply: Option<Receiver<Result<(), String>>>,
    /// The time of the next attempt, or of the current one while it is pending.
    retry_at: Duration,
    timeout: Duration,
    step_start: Option<Duration>,
    last_error: String,
    pub violations: Vec<String>,
    pub(crate) lost_site: LostSite,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Step {
    /// Registers a running node with the cluster.
    Add(NodeId),
    Promote(NodeId),
    Drain(NodeId),
    /// Sets the number of replicas of each sale group.
    SetReplicas(u32),
    /// Waits at most this long for a drained node to lose its replicas. They stay if no other node can take them.
    AwaitDrain(NodeId, Duration),
    /// Kills the process, and restarts it after this time.
    Restart(NodeId, Duration),
    Wait(Duration),
    /// Cuts the power, and restarts the node after this time with empty directories.
    Unmount(NodeId, Duration),
    /// Like `Unmount`, but restores the most recently unmounted directories.
    Mount(NodeId, Duration),
    /// Like `Unmount`, but with copies of the second node's directories.
    MountCopy(NodeId, NodeId, Duration),
    /// Like `Unmount`, but with only the log (`true`) or only the snapshots (`false`).
    MountHalf(NodeId, bool, Duration),
    /// Checks for this long that every attempt to start the node fails.
    MustNotStart(NodeId, Duration),
    /// Readmits a node that has new directories. Its earlier votes and acknowledgements no longer count.
    Replace(NodeId),
    /// Waits until every group has all the members that it should have.
    Settle,
    Remove(NodeId),
    /// Switches a removed node off, which must be safe immediately.
    SwitchOff(NodeId),
    StandBy(NodeId),
    /// Waits until the standbys know how far their copies are complete.
    CatchUp,
    /// Asks for a planned takeover until the site sells.
    TakeOver(Site),
    /// Cuts the first site off from all other hosts.
    LoseSite {
        has_witness: bool,
    },
    /// Cuts the power of the first site.
    SwitchSiteOff,
    ForceTakeover,
    /// Starts the first site again on its old disks.
    ReviveSite,
    /// Checks for this long that the first site decides no command.
    MustNotSell(Duration),
    ReconnectWitness,
    ReconnectSite,
    /// Waits until each node of the first site has exited as expelled, and the nemesis has switched it off.
    AwaitExpulsion,
}

impl Procedure {
    pub fn new(plan: &Plan, targets: Vec<NodeId>, steps: impl IntoIterator<Item = Step>) -> Procedure {
        Procedure {
            targets,
            steps: steps.into_iter().collect(),
            reply: None,
            retry_at: Duration::ZERO,
            timeout: plan.election_limit() * 2,
            step_start: None,
            last_error: "not asked yet".into(),
            violations: Vec::new(),
            lost_site: LostSite::default(),
        }
    }

    pub(crate) fn replacement(plan: &Plan, old: NodeId, new: NodeId) -> Procedure {
        let steps = [Step::Add(new), Step::Promote(new), Step::Drain(old), Step::Remove(old), Step::SwitchOff(old)];
        Procedure::new(plan, vec![old, new], steps)
    }

    /// Makes as much progress as this tick allows, and returns whether the procedure is finished.
    pub fn advance(&mut self, sim: &mut Simulator, rng: &mut StdRng) -> bool {
        let now = sim.elapsed();
        if let Some(reply) = &mut self.reply {
            match reply.try_recv() {
                Ok(Ok(())) => self.finish_step(),
                Ok(Err(reason)) => self.retry_later(now, reason),
                Err(TryRecvError::Closed) => self.retry_later(now, "the node went away".into()),
                Err(TryRecvError::Empty) if self.retry_at + self.timeout < now => {
                    self.retry_later(now, "no answer".into());
                }
                Err(TryRecvError::Empty) => {}
            }
        }
        let Some(step) = self.steps.front().copied() else {
            return true;
        };
        let step_start = *self.step_start.get_or_insert(now);
        match step {
            Step::SwitchOff(node) => {
                sim.retire(node);
                self.finish_step();
            }
            Step::Restart(node, downtime) => {
                sim.kill(node, Some(now + downtime));
                self.finish_step();
            }
            Step::Wait(duration) => {
                if step_start + duration <= now {
                    self.finish_step();
                }
            }
            Step::Unmount(node, downtime) => {
                sim.cut_power(node, Some(now + downtime));
                sim.computers[&node].unmount();
                self.finish_step();
            }
            Step::Mount(node, downtime) => {
                sim.cut_power(node, Some(now + downtime));
                sim.computers[&node].mount();
                self.finish_step();
            }
            Step::MountCopy(node, source, downtime) => {
                sim.cut_power(node, Some(now + downtime));
                sim.computers[&node].mount_copy_of(&sim.computers[&source]);
                self.finish_step();
            }
            Step::MountHalf(node, has_log, downtime) => {
                sim.cut_power(node, Some(now + downtime));
                sim.computers[&node].mount_half(has_log);
                self.finish_step();
            }
            Step::MustNotStart(node, duration) => {
                if sim.handle(node).is_some() {
                    let violation = format!("n{node} runs on a copied or incomplete data directory");
                    self.violations.push(violation);
                    self.finish_step();
                } else if step_start + duration <= now {
                    self.finish_step();
                }
            }
            Step::LoseSite { has_witness } => {
                self.lost_site.cut_off(sim, has_witness);
                self.finish_step();
            }
            Step::SwitchSiteOff => {
                for node in WEST.nodes {
                    sim.cut_power(node, None);
                }
                self.finish_step();
            }
            Step::MustNotSell(duration) => {
                if self.lost_site.probe(sim, rng) {
                    self.violations.push("the first site still sells after a forced takeover".into());
                    self.finish_step();
                } else if step_start + duration <= now {
                    self.finish_step();
                }
            }
            Step::ReconnectWitness => {
                sim.witness.cut_off(&[]);
                self.finish_step();
            }
            Step::ReconnectSite => {
                self.lost_site.reconnect(sim);
                self.finish_step();
            }
            Step::ReviveSite => {
                for node in WEST.nodes {
                    sim.restart(node);
                }
                self.finish_step();
            }
            Step::AwaitExpulsion => {
                if WEST.nodes.iter().all(|node| sim.is_retired(*node)) {
                    self.finish_step();
                }
            }
            Step::TakeOver(site) if self.retry_at <= now && site.is_active(sim) => self.finish_step(),
            // These steps poll, and their next poll is not due yet.
            Step::AwaitDrain(..) | Step::Settle if self.retry_at > now => {}
            Step::AwaitDrain(node, timeout) => {
                self.retry_at = now + POLL_INTERVAL;
                if step_start + timeout <= now || is_drained(sim, node) {
                    self.finish_step();
                }
            }
            Step::Settle => {
                self.retry_at = now + POLL_INTERVAL;
                match unsettled_reason(sim) {
                    None => self.finish_step(),
                    Some(reason) => self.last_error = reason,
                }
            }
            _ => self.send(sim, rng, step),
        }
        self.steps.is_empty()
    }

    fn send(&mut self, sim: &Simulator, rng: &mut StdRng, step: Step) {
        let now = sim.elapsed();
        if self.reply.is_some() || self.retry_at > now {
            return;
        }
        let mut others = sim.running_nodes();
        others.retain(|id| !self.targets.contains(id));
        if others.is_empty() {
            return;
        }
        let node = others[rng.random_range(0..others.len())];
        self.retry_at = now;
        let monitor = sim.monitor.clone();
        self.reply = Some(sim.spawn_on(node, move |handle| execute(handle, monitor, step)));
    }

    fn finish_step(&mut self) {
        self.steps.pop_front();
        self.reply = None;
        self.step_start = None;
    }

    fn retry_later(&mut self, now: Duration, reason: String) {
        self.reply = None;
        self.retry_at = now + RETRY_DELAY;
        self.last_error = reason;
    }
}

impl fmt::Display for Procedure {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Procedure { steps, last_error, .. } = self;
        write!(f, "an operator is at {:?}: {last_error}", steps.front())
    }
}

/// Returns whether a node has no replica except the root group's, both in fact and in its cluster map.
fn is_drained(sim: &Simulator, node: NodeId) -> bool {
    sim.handle(node).is_some_and(|handle| {
        let mut status = handle.cluster.status().into_iter();
        status.all(|status| status.group == ROOT_GROUP) && handle.cluster.map().groups_on(node).next().is_none()
    })
}

/// Returns why the cluster has not settled: a running node is not ready, or a group lacks voters.
fn unsettled_reason(sim: &Simulator) -> Option<String> {
    let nodes = sim.running_nodes().into_iter();
    let handles = nodes.filter_map(|id| sim.handle(id));
    // A replaced node becomes ready only when all its groups have accepted its new directory.
    let not_ready = handles.map(|handle| handle.cluster).find(|cluster| !cluster.ready());
    if let Some(cluster) = not_ready {
        return Some(format!("n{} is not ready", cluster.node_id()));
    }
    let mut groups = ROOT_GROUP..=sim.plan().sale_groups;
    groups.find_map(|group| incomplete_reason(sim, group))
}

/// Describes a group unless its leader has the expected number of voters and no membership change in progress.
pub(crate) fn incomplete_reason(sim: &Simulator, group: GroupId) -> Option<String> {
    let nodes = sim.running_nodes().into_iter();
    let handles = nodes.filter_map(|id| sim.handle(id));
    let clusters: Vec<Cluster> = handles.map(|handle| handle.cluster).collect();
    let maps = clusters.iter().map(|cluster| cluster.map());
    let Some(map) = maps.max_by_key(|map| map.version) else {
        return Some("no node is up".into());
    };
    let is_active = |state| state == NodeState::Active;
    let active = map.nodes.values().filter(|node| is_active(node.state));
    let active = active.count();
    let max_voters = match group {
        ROOT_GROUP => ROOT_VOTERS_MAX,
        _ => sim.plan().replicas,
    };
    let status = clusters.iter().flat_map(|cluster| cluster.status());
    let replicas: Vec<_> = status.filter(|status| status.group == group).collect();
    let is_complete = replicas.iter().any(|status| {
        status.state == ReplicaState::Leader && status.settled && status.voters.len() == max_voters.min(active)
    });
    (!is_complete).then(|| format!("with {active} active nodes: {replicas:?}"))
}

async fn execute(handle: NodeHandle, monitor: ApplyMonitor, step: Step) -> Result<(), String> {
    let cluster = &handle.cluster;
    let result = match step {
        Step::Add(node) => {
            let node = PutNode {
                node_id: node,
                peer_address: peer_address(node),
                partner_address: partner_address(node),
                ..PutNode::default()
            };
            cluster.add_node(node).await
        }
        Step::Promote(node) => cluster.promote(node).await,
        Step::Drain(node) => cluster.drain(node).await,
        Step::SetReplicas(count) => cluster.set_replica_count(count).await,
        Step::Remove(node) => match cluster.map().nodes.get(&node).map(|entry| entry.state) {
            // Removed already, by an attempt whose answer was lost.
            None => Ok(()),
            Some(NodeState::Draining | NodeState::Learner) => remove(cluster, node).await,
            // A delayed promotion took effect after the drain. Drain again, and fail so that the removal is retried.
            Some(_) => {
                let reason = "it had been promoted again, and is drained".into();
                cluster.drain(node).await.and(Err(AdminFailure::Refused(reason)))
            }
        },
        Step::Replace(node) => replace(cluster, node).await,
        Step::StandBy(node) => cluster.make_standby(node).await,
        Step::CatchUp => match sites::complete_until_ms(&handle).await? {
            0 => return Err("the standbys have not caught up".into()),
            _ => Ok(()),
        },
        Step::TakeOver(site) => match cluster.switch_site(site.name).await {
            // Keep retrying: `advance` finishes this step once the site is actually selling.
            Ok(()) => return Err("the groups have not followed the map yet".into()),
            failed => failed,
        },
        Step::ForceTakeover => {
            let result = sites::force_takeover(&handle, &monitor).await;
            return result.map_err(|error| error.to_string());
        }
        // The operator does these without asking a node.
        _ => Ok(()),
    };
    result.map_err(|failure| failure.to_string())
}

/// `nodes remove`. Exchanging one of four nodes takes the root group from five voters back to four, which needs
/// `--accept-reduced-redundancy`. Every other exchange must succeed without that flag.
async fn remove(cluster: &Cluster, node: NodeId) -> Result<(), AdminFailure> {
    let map = cluster.map();
    let states = map.nodes.values().map(|entry| entry.state);
    let active = states.filter(|state| *state == NodeState::Active).count();
    if active == ROOT_VOTERS_MAX - 1 && map.groups_on(node).next().is_none() {
        cluster.reduce_redundancy(node).await?;
    }
    cluster.remove(node).await
}

/// Runs `nodes replace` idempotently.
async fn replace(cluster: &Cluster, node: NodeId) -> Result<(), AdminFailure> {
    match cluster.replace(node, None).await {
        // An earlier attempt succeeded, but its response was lost.
        Err(AdminFailure::Refused(reason)) if reason.starts_with(NOTHING_TO_REPLACE) => Ok(()),
        result => result,
    }
}
