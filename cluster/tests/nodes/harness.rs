//! An in-process test cluster, with helpers to start, kill and restart nodes, and to wait for conditions.
//!
//! Each group runs a toy state machine (`TestMachines`), whose entries are plain numbers and whose state is their list.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

use bytes::Bytes;
use futures::future::BoxFuture;
use onsale_cluster::components::{Components, Halt, WorkerSpawner};
use onsale_cluster::disk::memory::MemoryDisk;
use onsale_cluster::group::{Group, ProposalOutcome};
use onsale_cluster::node::{AdminFailure, MapFailure, StartFailure};
use onsale_cluster::production::{NoScope, SystemWallClock};
use onsale_cluster::seeded::SeededScope;
use onsale_cluster::{Cluster, Config, Founder, GroupStatus};
use onsale_log::v1::PutNode;
use onsale_map::{GroupId, NodeId};
use tokio::runtime::Runtime;
use tokio::sync::oneshot;
use tonic::service::Routes;

use crate::nodes::network::Network;
use crate::nodes::toy::TestMachines;

pub const SECRET: &str = "between peers";
/// The limit for every wait, which allows for a heavily loaded machine.
pub const TIMEOUT: Duration = Duration::from_secs(40);

pub struct Harness {
    pub net: Network,
    pub nodes: BTreeMap<NodeId, Node>,
    /// Nodes up to this number are configured as founders.
    pub founders: u64,
    pub configure: fn(&mut Config),
    runtime: RaftRuntime,
    starts: u64,
}

/// Which of openraft's runtimes the nodes run on.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum RaftRuntime {
    Production,
    /// The simulation's runtime, which panics on any call into Raft outside a scope.
    Seeded,
}

pub struct Node {
    pub cluster: Cluster,
    pub machines: Arc<TestMachines>,
    pub halted: Arc<AtomicBool>,
    registry: prometheus::Registry,
    pub log_disk: MemoryDisk,
    pub snapshot_disk: MemoryDisk,
    runtime: Option<Runtime>,
}

impl Harness {
    /// Starts nodes 1 to `founders` as a new cluster, and waits until they are ready.
    pub fn new(founders: u64, configure: fn(&mut Config)) -> Self {
        Self::on_runtime(RaftRuntime::Production, founders, configure)
    }

    pub fn on_runtime(runtime: RaftRuntime, founders: u64, configure: fn(&mut Config)) -> Self {
        let mut test = Harness { net: Network::new(), nodes: BTreeMap::new(), founders, configure, runtime, starts: 0 };
        for id in 1..=founders {
            test.start(id);
        }
        test.wait_until("all nodes are ready", |test| test.nodes.values().all(|node| node.cluster.ready()));
        test
    }

    /// Starts a node on empty disks. Unless it is a founder, it waits to be added.
    pub fn start(&mut self, id: NodeId) {
        self.start_on(id, MemoryDisk::new(id), MemoryDisk::new(id + 100));
    }

    /// Starts a node on empty disks, and adds it as a learner through the node `via`.
    pub fn add_node(&mut self, node_id: NodeId, via: NodeId) {
        self.start(node_id);
        let node = PutNode { node_id, peer_address: address(node_id), ..PutNode::default() };
        self.administer(via, |cluster| cluster.add_node(node.clone()));
    }

    pub fn promote(&self, node: NodeId, via: NodeId) {
        self.administer(via, |cluster| cluster.promote(node));
    }

    pub fn drain(&self, node: NodeId, via: NodeId) {
        self.administer(via, |cluster| cluster.drain(node));
    }

    /// Repeats an idempotent change until its outcome is known. An earlier one may be moving the root's leadership.
    fn administer<'a, F>(&'a self, via: NodeId, change: impl Fn(&'a Cluster) -> F)
    where
        F: Future<Output = Result<(), AdminFailure>>,
    {
        self.wait_until("the map has changed", |_| match self.run_on(via, change(&self.node(via).cluster)) {
            Ok(()) => true,
            Err(AdminFailure::Map(MapFailure::Unknown | MapFailure::NoLeader)) => false,
            Err(failure) => panic!("refused: {failure}"),
        });
    }

    /// Stops a node abruptly, like a killed process. Returns its log and snapshot disks.
    pub fn kill(&mut self, id: NodeId) -> (MemoryDisk, MemoryDisk) {
        let mut node = self.nodes.remove(&id).expect("the node runs");
        node.log_disk.kill();
        node.snapshot_disk.kill();
        // Waits for the threads: on a busy machine they could otherwise answer one more request.
        node.runtime.take().unwrap().shutdown_timeout(TIMEOUT);
        (node.log_disk.clone(), node.snapshot_disk.clone())
    }

    pub fn restart(&mut self, id: NodeId) {
        let (log, snapshots) = self.kill(id);
        self.start_on(id, log, snapshots);
    }

    /// Kills a node, and starts it again on empty disks.
    pub fn lose_disks(&mut self, id: NodeId) {
        self.kill(id);
        self.start(id);
    }

    pub fn start_on(&mut self, id: NodeId, log_disk: MemoryDisk, snapshot_disk: MemoryDisk) {
        let started = self.try_start_on(id, log_disk, snapshot_disk);
        started.expect("the node starts");
    }

    pub fn try_start_on(
        &mut self,
        id: NodeId,
        log_disk: MemoryDisk,
        snapshot_disk: MemoryDisk,
    ) -> Result<(), StartFailure> {
        self.try_start_as(id, id, log_disk, snapshot_disk)
    }

    /// Starts a process with the node ID `id`, but under the address and harness key of `alias`.
    pub fn try_start_as(
        &mut self,
        alias: NodeId,
        id: NodeId,
        log_disk: MemoryDisk,
        snapshot_disk: MemoryDisk,
    ) -> Result<(), StartFailure> {
        self.starts += 1;
        let runtime =
            tokio::runtime::Builder::new_multi_thread().worker_threads(1).enable_all().build().expect("a runtime");
        let halted = Arc::new(AtomicBool::new(false));
        let components = Components {
            log_disk: log_disk.attach(),
            snapshot_disk: snapshot_disk.attach(),
            net: self.net.net(&address(alias)),
            wall: Arc::new(SystemWallClock),
            halt: Arc::new(HaltFlag(halted.clone())),
            workers: Arc::new(Tasks),
            scope: match self.runtime {
                RaftRuntime::Production => Arc::new(NoScope),
                RaftRuntime::Seeded => Arc::new(SeededScope::new(id << 32)),
            },
            seed: id * 1_000 + self.starts,
        };
        let toys = Arc::new(TestMachines::default());
        let registry = prometheus::Registry::new();
        let (mut config, machines, services) = (self.config(id), toys.clone(), Routes::default());
        config.listen_address = address(alias);
        let starting = async {
            match self.runtime {
                RaftRuntime::Production => Cluster::start(config, components, machines, services, &registry).await,
                RaftRuntime::Seeded => Cluster::start_seeded(config, components, machines, services, &registry).await,
            }
        };
        let cluster = match runtime.block_on(starting) {
            Ok(cluster) => cluster,
            Err(failure) => {
                runtime.shutdown_background();
                return Err(failure);
            }
        };
        let node = Node { cluster, machines: toys, halted, registry, log_disk, snapshot_disk, runtime: Some(runtime) };
        self.nodes.insert(alias, node);
        Ok(())
    }

    fn config(&self, id: NodeId) -> Config {
        let founders = (1..=self.founders).map(|id| Founder { id, peer_address: address(id), ..Founder::default() });
        let mut config = Config {
            node_id: id,
            founders: if id <= self.founders { founders.collect() } else { Vec::new() },
            listen_address: address(id),
            secret: SECRET.into(),
            sale_groups: 2,
            heartbeat_ms: 60,
            election_min_ms: 400,
            election_max_ms: 600,
            log: onsale_cluster::log::Config { segment_bytes: 1 << 20, ..Default::default() },
            ..Config::default()
        };
        (self.configure)(&mut config);
        config
    }

    pub fn node(&self, id: NodeId) -> &Node {
        &self.nodes[&id]
    }

    pub fn status(&self, id: NodeId, group: GroupId) -> Option<GroupStatus> {
        let all = self.node(id).cluster.status();
        all.into_iter().find(|status| status.group == group)
    }

    pub fn leads(&self, id: NodeId, group: GroupId) -> bool {
        let handle = self.node(id).cluster.group(group);
        handle.is_some_and(|handle| handle.leadership().leader == Some(id))
    }

    pub fn has_halted(&self, id: NodeId) -> bool {
        self.node(id).halted.load(Ordering::SeqCst)
    }

    /// Starts a snapshot, without waiting for it.
    pub fn snapshot(&self, id: NodeId, group: GroupId) {
        self.run_on(id, self.node(id).cluster.snapshot(group)).unwrap();
    }

    /// Takes a snapshot that covers everything which the replica has applied so far.
    pub fn snapshot_and_wait(&self, id: NodeId, group: GroupId) {
        let status = || self.status(id, group).unwrap();
        let applied = status().applied;
        self.snapshot(id, group);
        self.wait_until("the snapshot is complete", |_| status().snapshot >= applied);
    }

    /// Waits until these nodes have purged a group's log beyond `index`.
    pub fn until_purged(&self, ids: &[NodeId], group: GroupId, index: u64) {
        let is_purged = |id: &NodeId| self.status(*id, group).is_some_and(|it| it.purged > index);
        self.wait_until("the log is purged", |_| ids.iter().all(is_purged));
    }

    /// Blocks a node's only thread, without waiting for it.
    pub fn freeze(&self, id: NodeId, duration: Duration) {
        let runtime = self.nodes[&id].runtime.as_ref().expect("it has a runtime");
        runtime.spawn(async move { std::thread::sleep(duration) });
    }

    /// Runs a future on a node's runtime, and panics after `TIMEOUT`.
    pub fn run_on<T>(&self, id: NodeId, future: impl Future<Output = T>) -> T {
        let runtime = self.nodes[&id].runtime.as_ref().expect("it has a runtime");
        runtime.block_on(async {
            let bounded = tokio::time::timeout(TIMEOUT, future);
            bounded.await.expect("the call should finish in time")
        })
    }

    #[track_caller]
    pub fn wait_until(&self, description: &str, condition: impl Fn(&Harness) -> bool) {
        let started = Instant::now();
        while !condition(self) {
            if started.elapsed() > TIMEOUT {
                let status = Vec::from_iter(self.nodes.values().map(|it| it.cluster.status()));
                panic!("timed out waiting until {description}\n{status:#?}");
            }
            std::thread::sleep(Duration::from_millis(10));
        }
    }

    /// Waits until a running node leads the group, and returns it.
    pub fn leader(&self, group: GroupId) -> NodeId {
        let leader = std::cell::Cell::new(None);
        self.wait_until(&format!("group {group} has a leader"), |_| {
            leader.set(self.nodes.keys().copied().find(|id| self.leads(*id, group)));
            leader.get().is_some()
        });
        leader.get().unwrap()
    }

    /// Commits a number once, retrying if the leader has changed. Returns a log index that covers it.
    pub fn commit(&self, group: GroupId, number: u64) -> u64 {
        let started_at = Instant::now();
        loop {
            let leader = self.leader(group);
            match self.propose(leader, group, number) {
                ProposalOutcome::Committed { index } => return index,
                ProposalOutcome::NotLeader { .. } => {}
                ProposalOutcome::Unknown => {
                    let (leader, index) = self.settled_leader(group);
                    if self.applied_numbers(leader, group).last() == Some(&number) {
                        return index;
                    }
                }
                other => panic!("unexpected outcome: {other:?}"),
            }
            assert!(started_at.elapsed() < TIMEOUT, "not committed in time");
        }
    }

    /// Waits until a leader has applied its whole log, which decides every earlier proposal. Returns it and that index.
    fn settled_leader(&self, group: GroupId) -> (NodeId, u64) {
        let settled = std::cell::Cell::new(None);
        self.wait_until("a leader has applied its whole log", |test| {
            let leader = test.leader(group);
            let handle = test.node(leader).cluster.group(group);
            let leads = handle.is_some_and(|it| test.run_on(leader, it.read_barrier()).is_ok());
            let status = test.status(leader, group);
            let status = status.filter(|it| leads && it.applied == it.last_log);
            settled.set(status.map(|it| (leader, it.applied)));
            settled.get().is_some()
        });
        settled.get().unwrap()
    }

    pub fn propose(&self, at: NodeId, group: GroupId, number: u64) -> ProposalOutcome {
        let handle = self.node(at).cluster.group(group).expect("a replica");
        let outcome = propose(handle.as_ref(), number);
        self.run_on(at, outcome).expect("every reply fires")
    }

    /// Returns a counter's or gauge's value, or a histogram's sample count, for one group or summed over all.
    pub fn metric(&self, id: NodeId, name: &str, group: Option<GroupId>) -> f64 {
        let families = self.node(id).registry.gather();
        let family = families.iter().find(|family| family.name() == name);
        let metrics = family.expect("the metric should exist").get_metric();
        let group = group.map(|group| group.to_string());
        metrics
            .iter()
            .filter(|metric| {
                let mut labels = metric.get_label().iter();
                group.as_deref().is_none_or(|group| labels.any(|label| label.value() == group))
            })
            .map(|metric| {
                // A metric has only one of these three types, and the other two read as 0.
                let observed = metric.get_histogram().get_sample_count() as f64;
                metric.get_counter().get_value() + metric.get_gauge().get_value() + observed
            })
            .sum()
    }

    /// Returns whether a node exports a metric for a group.
    pub fn exports_metric(&self, id: NodeId, name: &str, group: GroupId) -> bool {
        let (families, group) = (self.node(id).registry.gather(), group.to_string());
        let matching = families.iter().filter(|family| family.name() == name);
        let mut series = matching.flat_map(|family| family.get_metric());
        series.any(|series| {
            let mut labels = series.get_label().iter();
            labels.any(|label| label.value() == group)
        })
    }

    /// Returns the numbers that a replica has applied.
    pub fn applied_numbers(&self, id: NodeId, group: GroupId) -> Vec<u64> {
        let toy = self.node(id).machines.get(group);
        toy.map(|toy| toy.numbers()).unwrap_or_default()
    }

    /// Waits until all running nodes have applied exactly these numbers.
    #[track_caller]
    pub fn until_all_have(&self, group: GroupId, numbers: &[u64]) {
        self.wait_until("all replicas have delivered the same", |test| {
            let mut ids = test.nodes.keys();
            ids.all(|id| test.applied_numbers(*id, group) == numbers)
        });
    }
}

impl Drop for Harness {
    fn drop(&mut self) {
        for node in self.nodes.values_mut() {
            if let Some(runtime) = node.runtime.take() {
                runtime.shutdown_background();
            }
        }
    }
}

/// Queues a proposal in the current term, and returns the receiver of its outcome.
pub fn propose(group: &dyn Group, number: u64) -> oneshot::Receiver<ProposalOutcome> {
    let (done, outcome) = oneshot::channel();
    let payload = Bytes::copy_from_slice(&number.to_be_bytes());
    let reply = Box::new(move |proposed| {
        done.send(proposed).ok();
    });
    let term = group.leadership().term;
    if let Err(reply) = group.propose(term, payload, reply) {
        reply(ProposalOutcome::NotLeader { leader: None });
    }
    outcome
}

pub fn address(id: NodeId) -> String {
    format!("node-{id}")
}

struct HaltFlag(Arc<AtomicBool>);

impl Halt for HaltFlag {
    fn halt(&self, reason: &str) {
        eprintln!("halt: {reason}");
        self.0.store(true, Ordering::SeqCst);
    }
}

/// Runs workers as tasks, since the in-memory disk never blocks.
struct Tasks;

impl WorkerSpawner for Tasks {
    fn run(&self, _name: &str, future: BoxFuture<'static, ()>) {
        tokio::spawn(future);
    }
}
