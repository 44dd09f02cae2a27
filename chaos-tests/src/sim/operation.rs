//! What an operator does to the cluster, step by step: grows it, puts a new computer in the place of
//! another, takes a node out of service and back. Each step is tried until it is done, through whichever
//! node answers. `nemesis` and `run` begin one; nobody judges it but by what it leaves.

use std::collections::VecDeque;
use std::fmt;
use std::time::Duration;

use cluster::map::NodeState;
use cluster::node::AdminFailure;
use cluster::types::{GroupId, NodeId, ROOT_GROUP};
use cluster::{Cluster, ReplicaState};
use proto::log::v1::PutNode;
use rand::RngExt as _;
use rand::rngs::StdRng;
use tokio::sync::oneshot::{Receiver, error::TryRecvError};

use super::computer::Hands;
use super::plan::{Plan, partner_address, peer_address};
use super::sites::{self, Site, WEST};
use super::witness::Witness;
use super::world::World;

/// Voters of the root group, at most.
const ROOT_VOTERS_MAX: usize = 5;
const PAUSE: Duration = Duration::from_millis(500);
/// So the cluster begins its answer when it counts on the folder that the node has.
const NOTHING_LEFT: &str = "nothing to replace";
/// Between two looks at what is waited for.
const LOOK_EVERY: Duration = Duration::from_millis(100);

/// A sequence of steps under way.
pub struct Operation {
    /// The nodes it is about. The operator asks others.
    about: Vec<NodeId>,
    steps: VecDeque<Step>,
    asked: Option<Receiver<Result<(), String>>>,
    /// When to ask again, and when to stop waiting for an answer.
    again: Duration,
    patience: Duration,
    /// Since when the present step is waited for.
    since: Option<Duration>,
    last: String,
    /// What should not have been on the way.
    pub violations: Vec<String>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Step {
    /// Makes a node known to the cluster; its process runs.
    Add(NodeId),
    Promote(NodeId),
    Drain(NodeId),
    /// Waits until a drained node carries nothing, for this long at most: where no other node has
    /// room for its replicas they stay.
    Empty(NodeId, Duration),
    /// The process ends and is back after this time, as when its machine is patched.
    Restart(NodeId, Duration),
    /// For so long only time passes.
    Rest(Duration),
    /// The power fails, and the machine is back after this time with empty folders.
    Unmount(NodeId, Duration),
    /// As above, with the folders that were taken away last.
    Mount(NodeId, Duration),
    /// As above, with copies of the second node's folders.
    MountCopy(NodeId, NodeId, Duration),
    /// As above, with the log and no snapshots, or the other way round.
    MountHalf(NodeId, bool, Duration),
    /// For so long the node is started again and again, and must not run.
    Refuses(NodeId, Duration),
    /// Takes a node in whose folders are new: what it promised in the name of the old ones is void.
    Replace(NodeId),
    /// Waits until every group has all the members that it should have.
    Settle,
    Remove(NodeId),
    /// What was removed may go at once.
    SwitchOff(NodeId),
    StandBy(NodeId),
    /// Waits until the standbys know how far their copies are complete.
    CatchUp,
    /// Asks for a planned takeover until the site sells.
    TakeOver(Site),
    /// Cuts the power of the first site.
    LoseSite,
    ForceTakeover,
    /// Starts the first site again on its old disks.
    ReviveSite,
    /// Waits until each of its nodes has ended itself as expelled, on which the nemesis switches it off.
    AwaitExpulsion,
}

impl Operation {
    pub fn new(
        plan: &Plan,
        about: Vec<NodeId>,
        steps: impl IntoIterator<Item = Step>,
    ) -> Operation {
        Operation {
            about,
            steps: steps.into_iter().collect(),
            asked: None,
            again: Duration::ZERO,
            patience: plan.election_limit() * 2,
            since: None,
            last: "not asked yet".into(),
            violations: Vec::new(),
        }
    }

    /// Puts `new` in the place of `old`.
    pub fn replacement(plan: &Plan, old: NodeId, new: NodeId) -> Operation {
        let steps = [
            Step::Add(new),
            Step::Promote(new),
            Step::Drain(old),
            Step::Remove(old),
            Step::SwitchOff(old),
        ];
        Operation::new(plan, vec![old, new], steps)
    }

    /// Goes on; says whether all is done.
    pub fn advance(&mut self, world: &mut World, rng: &mut StdRng) -> bool {
        let now = world.elapsed();
        if let Some(asked) = &mut self.asked {
            match asked.try_recv() {
                Ok(Ok(())) => self.next(),
                Ok(Err(why)) => self.wait(now, why),
                Err(TryRecvError::Closed) => self.wait(now, "the node went away".into()),
                Err(TryRecvError::Empty) if self.again + self.patience < now => {
                    self.wait(now, "no answer".into());
                }
                Err(TryRecvError::Empty) => {}
            }
        }
        let Some(step) = self.steps.front().copied() else {
            return true;
        };
        let since = *self.since.get_or_insert(now);
        match step {
            Step::SwitchOff(node) => {
                world.leave_down(node);
                self.next();
            }
            Step::Restart(node, away) => {
                world.kill(node, Some(now + away));
                self.next();
            }
            Step::Rest(length) => {
                if since + length <= now {
                    self.next();
                }
            }
            Step::Unmount(node, away) => {
                world.cut_power(node, Some(now + away));
                world.computers[&node].unmount();
                self.next();
            }
            Step::Mount(node, away) => {
                world.cut_power(node, Some(now + away));
                world.computers[&node].mount();
                self.next();
            }
            Step::MountCopy(node, of, away) => {
                world.cut_power(node, Some(now + away));
                world.computers[&node].mount_copy_of(&world.computers[&of]);
                self.next();
            }
            Step::MountHalf(node, has_log, away) => {
                world.cut_power(node, Some(now + away));
                world.computers[&node].mount_half(has_log);
                self.next();
            }
            Step::Refuses(node, length) => {
                if world.hands(node).is_some() {
                    let found =
                        format!("n{node} runs on a folder that is not its own, or half of it");
                    self.violations.push(found);
                    self.next();
                } else if since + length <= now {
                    self.next();
                }
            }
            Step::LoseSite => {
                for node in WEST.nodes {
                    world.cut_power(node, None);
                }
                world.witness.lose_site(world.now.ms());
                self.next();
            }
            Step::ReviveSite => {
                for node in WEST.nodes {
                    world.bring_back(node);
                }
                self.next();
            }
            Step::AwaitExpulsion => {
                if WEST.nodes.iter().all(|node| world.is_left_down(*node)) {
                    self.next();
                }
            }
            Step::TakeOver(site) if self.again <= now && site.sells(world) => self.next(),
            Step::Empty(..) | Step::Settle if self.again > now => {}
            Step::Empty(node, limit) => {
                self.again = now + LOOK_EVERY;
                if since + limit <= now || is_empty(world, node) {
                    self.next();
                }
            }
            Step::Settle => {
                self.again = now + LOOK_EVERY;
                match unsettled(world) {
                    None => self.next(),
                    Some(why) => self.last = why,
                }
            }
            _ => self.ask(world, rng, step),
        }
        self.steps.is_empty()
    }

    fn ask(&mut self, world: &World, rng: &mut StdRng, step: Step) {
        let now = world.elapsed();
        if self.asked.is_some() || self.again > now {
            return;
        }
        let mut others = world.up();
        others.retain(|id| !self.about.contains(id));
        if others.is_empty() {
            return;
        }
        let at = others[rng.random_range(0..others.len())];
        self.again = now;
        let witness = world.witness.clone();
        self.asked = Some(world.ask(at, move |hands| take(hands, witness, step)));
    }

    fn next(&mut self) {
        self.steps.pop_front();
        self.asked = None;
        self.since = None;
    }

    fn wait(&mut self, now: Duration, why: String) {
        self.asked = None;
        self.again = now + PAUSE;
        self.last = why;
    }
}

impl fmt::Display for Operation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Operation { steps, last, .. } = self;
        write!(f, "an operator is at {:?}: {last}", steps.front())
    }
}

/// Returns whether a node carries nothing but the root group, and knows it.
fn is_empty(world: &World, node: NodeId) -> bool {
    world.hands(node).is_some_and(|hands| {
        let mut status = hands.cluster.status().into_iter();
        status.all(|status| status.group == ROOT_GROUP)
            && hands.cluster.map().carries(node).next().is_none()
    })
}

/// Says what is missing until every group has all its voters, and all nodes that are up are ready.
fn unsettled(world: &World) -> Option<String> {
    let hands = world.up().into_iter().filter_map(|id| world.hands(id));
    // One whose folder was replaced is ready when the last group counts on the new one.
    let waits = hands
        .map(|hands| hands.cluster)
        .find(|cluster| !cluster.ready());
    if let Some(cluster) = waits {
        return Some(format!("n{} is not ready", cluster.node_id()));
    }
    let mut groups = ROOT_GROUP..=world.plan().sale_groups;
    groups.find_map(|group| incomplete(world, group))
}

/// Says what is missing until a group's leader has as many voters as there should be, and nothing is under way.
pub fn incomplete(world: &World, group: GroupId) -> Option<String> {
    let hands = world.up().into_iter().filter_map(|id| world.hands(id));
    let clusters: Vec<Cluster> = hands.map(|hands| hands.cluster).collect();
    let maps = clusters.iter().map(|cluster| cluster.map());
    let Some(map) = maps.max_by_key(|map| map.version) else {
        return Some("no node is up".into());
    };
    let is_active = |state| state == NodeState::Active;
    let active = map.nodes.values().filter(|node| is_active(node.state));
    let active = active.count();
    let most = match group {
        ROOT_GROUP => ROOT_VOTERS_MAX,
        _ => world.plan().replicas,
    };
    let status = clusters.iter().flat_map(|cluster| cluster.status());
    let found: Vec<_> = status.filter(|status| status.group == group).collect();
    let is_complete = found.iter().any(|status| {
        status.state == ReplicaState::Leader
            && status.settled
            && status.voters.len() == most.min(active)
    });
    (!is_complete).then(|| format!("with {active} active nodes: {found:?}"))
}

async fn take(hands: Hands, witness: Witness, step: Step) -> Result<(), String> {
    let cluster = &hands.cluster;
    let taken = match step {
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
        Step::Remove(node) => match cluster.map().nodes.get(&node).map(|entry| entry.state) {
            // Removed already, by an attempt whose answer was lost.
            None => Ok(()),
            Some(NodeState::Draining | NodeState::Learner) => remove(cluster, node).await,
            // A promotion asked for long ago came late.
            Some(_) => {
                let why = "it had been promoted again, and is drained".into();
                cluster
                    .drain(node)
                    .await
                    .and(Err(AdminFailure::Refused(why)))
            }
        },
        Step::Replace(node) => replace(cluster, node).await,
        Step::StandBy(node) => cluster.stand_by(node).await,
        Step::CatchUp => match sites::complete_until_ms(&hands).await? {
            0 => return Err("the standbys have not caught up".into()),
            _ => Ok(()),
        },
        Step::TakeOver(site) => match cluster.switch_site(site.name).await {
            Ok(()) => return Err("the groups have not followed the map yet".into()),
            failed => failed,
        },
        Step::ForceTakeover => {
            let forced = sites::force(&hands, &witness).await;
            return forced.map_err(|error| error.to_string());
        }
        // The operator does these without asking a node.
        _ => Ok(()),
    };
    taken.map_err(|failure| failure.to_string())
}

/// `nodes remove`. Exchanging one of four nodes takes the root group from five voters back to four, which needs
/// `--accept-reduced-redundancy`. Every other exchange must succeed without that flag.
async fn remove(cluster: &Cluster, node: NodeId) -> Result<(), AdminFailure> {
    let map = cluster.map();
    let states = map.nodes.values().map(|entry| entry.state);
    let active = states.filter(|state| *state == NodeState::Active).count();
    if active == ROOT_VOTERS_MAX - 1 && map.carries(node).next().is_none() {
        cluster.reduce_redundancy(node).await?;
    }
    cluster.remove(node).await
}

/// `nodes replace`, typed until it has come to pass.
async fn replace(cluster: &Cluster, node: NodeId) -> Result<(), AdminFailure> {
    match cluster.replace(node, None).await {
        // Done by an attempt whose answer was lost.
        Err(AdminFailure::Refused(why)) if why.starts_with(NOTHING_LEFT) => Ok(()),
        replaced => replaced,
    }
}
