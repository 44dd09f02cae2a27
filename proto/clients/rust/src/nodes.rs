//! Tracks the health of each node, and chooses one for an attempt. A node that has failed gets probes instead of
//! calls, so that no caller waits for it while another node works.

use std::sync::atomic::{AtomicU64, AtomicUsize, Ordering::Relaxed};
use std::sync::{Arc, Weak};
use std::time::Duration;

use bytes::Bytes;
use onsale_proto::partner_method::{LIST_PASS_KEYS, PROBE_SALES};
use prost::Message as _;
use tokio::sync::{Mutex, Notify};
use tokio::time::{Instant, sleep};

use crate::api::ProbeSalesRequest;
use crate::error::Failure;
use crate::leaders::Leaders;
use crate::multiplex::Multiplexer;
use crate::session::Session;
use crate::silence::Watchdog;
use crate::transport::{Attempt, Transport, within};

const PROBE_INTERVAL: Duration = Duration::from_millis(500);

// The lowest rank is chosen. The low bits number the failures, so equally bad nodes are tried in turn.
const HEALTHY: u64 = 0;
/// During an election, such a node is still better than one that is down.
const CUT_OFF: u64 = 1 << 62;
const DOWN: u64 = 2 << 62;

pub struct Nodes {
    pub all: Vec<Node>,
    pub leaders: Leaders,
    /// The node that gets the sticky calls.
    current: AtomicUsize,
    turn: AtomicUsize,
    failures: AtomicU64,
    pub failovers: AtomicU64,
}

pub struct Node {
    pub transport: Transport,
    pub session: Arc<Session>,
    pub multiplexer: Multiplexer,
    pub watchdog: Watchdog,
    rank: AtomicU64,
    /// Wakes the node's probing task.
    failed: Arc<Notify>,
    synchronising: Mutex<()>,
}

/// A node, with its rank when it was chosen.
#[derive(Clone, Copy)]
pub struct Choice {
    pub index: usize,
    rank: u64,
}

impl Nodes {
    pub fn start(transports: Vec<Transport>, attempt_timeout: Duration) -> Arc<Nodes> {
        let node = |(index, transport): (usize, Transport)| Node {
            watchdog: Watchdog::start(&transports, index),
            session: Arc::new(Session::new(transport.clone())),
            transport,
            multiplexer: Multiplexer::default(),
            rank: HEALTHY.into(),
            failed: Arc::default(),
            synchronising: Mutex::default(),
        };
        let nodes = Arc::new(Nodes {
            all: transports.iter().cloned().enumerate().map(node).collect(),
            leaders: Leaders::default(),
            current: 0.into(),
            turn: 0.into(),
            failures: 0.into(),
            failovers: 0.into(),
        });
        for (index, node) in nodes.all.iter().enumerate() {
            tokio::spawn(probe(Arc::downgrade(&nodes), index, node.failed.clone(), attempt_timeout));
        }
        nodes
    }

    /// Sticky calls stay with one node, which makes batches larger. Other calls take the nodes in turn.
    pub fn choose(&self, is_sticky: bool) -> Choice {
        let count = self.all.len();
        let first = if is_sticky { self.current.load(Relaxed) } else { self.turn.fetch_add(1, Relaxed) % count };
        let choices = (first..count).chain(0..first).map(|index| self.choice(index));
        let best = choices.min_by_key(|it| it.rank).expect("a client has a node");
        if is_sticky && best.index != first {
            self.current.store(best.index, Relaxed);
        }
        best
    }

    /// Returns an event's leader, if it is known and healthy.
    pub fn leader(&self, event_id: u64) -> Option<Choice> {
        Some(self.choice(self.leaders.get(event_id)?)).filter(|it| it.rank == HEALTHY)
    }

    pub fn has_healthy(&self) -> bool {
        self.all.iter().any(|it| it.rank.load(Relaxed) == HEALTHY)
    }

    /// Updates a node's health with the result of an attempt, and returns whether the node was at fault.
    pub fn observe(&self, choice: Choice, failure: Option<&Failure>) -> bool {
        let node = &self.all[choice.index];
        if !failure.is_some_and(Failure::is_node_down) {
            node.watchdog.mark_heard();
        }
        let rank = match failure {
            Some(failure) if failure.is_node_down() => DOWN,
            Some(failure) if failure.is_node_cut_off() => CUT_OFF,
            _ => {
                // An attempt that began before the last failure does not show that the node has recovered.
                if choice.rank != HEALTHY {
                    let _ = node.rank.compare_exchange(choice.rank, HEALTHY, Relaxed, Relaxed);
                }
                return false;
            }
        };
        let rank = rank | self.failures.fetch_add(1, Relaxed);
        if node.rank.swap(rank, Relaxed) == HEALTHY {
            self.failovers.fetch_add(1, Relaxed);
            node.failed.notify_one();
        }
        true
    }

    fn choice(&self, index: usize) -> Choice {
        let rank = self.all[index].rank.load(Relaxed);
        Choice { index, rank }
    }
}

impl Node {
    /// Learns the cluster's time from a cheap call that is never shed. Even a refusal has the time.
    pub async fn synchronise(&self, until: Instant) -> Attempt<()> {
        let keys = &self.transport.keys;
        let ask = async {
            let _turn = self.synchronising.lock().await;
            if !keys.is_synchronised() {
                self.transport.unary(LIST_PASS_KEYS, Bytes::new(), until).await?;
            }
            Ok(())
        };
        match within(until, ask).await {
            Err(failure) if !keys.is_synchronised() || failure.is_node_down() => Err(failure.unsent()),
            _ => Ok(()),
        }
    }
}

impl Drop for Node {
    fn drop(&mut self) {
        self.failed.notify_one();
    }
}

/// Probes a node whenever it is unhealthy, until the client is dropped. The probe fails on an isolated node too.
async fn probe(nodes: Weak<Nodes>, index: usize, failed: Arc<Notify>, timeout: Duration) {
    while let Some(nodes) = nodes.upgrade() {
        let choice = nodes.choice(index);
        if choice.rank == HEALTHY {
            drop(nodes);
            failed.notified().await;
        } else {
            let (transport, now) = (&nodes.all[index].transport, Instant::now());
            let idempotency_key = transport.keys.generate(now);
            let request = ProbeSalesRequest { idempotency_key }.encode_to_vec();
            let failure = transport.unary(PROBE_SALES, request.into(), now + timeout).await.err();
            if failure.as_ref().is_none_or(|it| it.reason != "RATE_LIMITED") {
                nodes.observe(choice, failure.as_deref());
            }
            drop(nodes);
        }
        sleep(PROBE_INTERVAL).await;
    }
}
