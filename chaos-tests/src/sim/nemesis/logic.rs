//! Injects two faults into the sales' own logic.
//!
//! - A *poison pill* is a command that panics. Its sale must freeze identically on every replica until an operator
//!   releases it, while other sales continue.
//! - A *divergence* occurs when one node skips a command, as if its RAM were faulty. Digest comparison must detect and
//!   stop that replica, and an operator then rebuilds it.
//!
//! Both are triggered by special idempotency keys (see `Plan::settings`) on a command that buyers cannot observe.

mod divergence;
mod poison_pill;

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use divergence::Divergence;
use onsale_core::ids::{HoldId, IdempotencyKey};
use onsale_domain::command::Command;
use onsale_map::NodeId;
use poison_pill::Pill;
use tokio::sync::oneshot::Receiver;
use tokio::sync::oneshot::error::TryRecvError;

use super::Nemesis;
use crate::sim::fault::Kind;
use crate::sim::setup::{Decision, submit};
use crate::sim::simulator::Simulator;

/// The first key number for commands that only test whether a sale responds.
const PROBE_KEYS: u64 = 1 << 44;
/// How long to wait before repeating a call. It is longer than the nodes' own retries.
const CALL_TIMEOUT: Duration = Duration::from_secs(7);
const RETRY_DELAY: Duration = Duration::from_millis(200);
/// This hold does not exist, so the command is rejected and changes nothing.
const NO_OP: Command<'static> = Command::ReleaseHold { hold: HoldId(1) };

#[derive(Default)]
pub(super) struct LogicFaults {
    /// The active poison pills, by sale.
    pills: BTreeMap<u64, Pill>,
    divergence: Option<Divergence>,
    /// Every sale that was ever sent a pill. A delayed copy may still be applied much later.
    poisoned: BTreeSet<u64>,
    /// Nodes that have skipped a command. Each does so only once.
    diverged: BTreeSet<NodeId>,
    /// Whether a request to unfreeze a sale had an unknown outcome, and so may still take effect at any time.
    is_uncertain: bool,
    /// By sale, the log index of the last freeze whose release was requested. A lagging replica may still show it.
    released: BTreeMap<u64, u64>,
    probes: u64,
    is_healing: bool,
}

impl LogicFaults {
    /// Returns whether other faults must wait, because a pending check holds only in an otherwise healthy cluster.
    pub(crate) fn excludes_other_faults(&self) -> bool {
        let is_undetected = self.divergence.as_ref().is_some_and(Divergence::is_undetected);
        is_undetected || self.pills.values().any(|pill| pill.is_only_fault)
    }

    /// Returns whether a divergent replica is out of action, so that its group cannot lose another node.
    pub(crate) fn lacks_a_voter(&self) -> bool {
        self.divergence.is_some()
    }

    pub fn is_over(&self) -> bool {
        self.pills.is_empty() && self.divergence.is_none()
    }

    /// Describes a fault that is still in progress.
    pub(crate) fn unfinished(&self) -> Option<String> {
        let pill = self.pills.iter().next();
        let pill = pill.map(|(sale, pill)| format!("the frozen sale {sale}: {pill}"));
        pill.or_else(|| Some(self.divergence.as_ref()?.to_string()))
    }
}

impl Nemesis {
    pub(super) fn inject_logic_fault(&mut self, sim: &Simulator, kind: Kind) -> Option<String> {
        match kind {
            Kind::PoisonPill => self.inject_pill(sim),
            Kind::ReplicaDiffers => self.inject_divergence(sim),
            _ => None,
        }
    }

    pub(super) fn advance_logic(&mut self, sim: &mut Simulator) {
        self.advance_pills(sim);
        self.advance_divergence(sim);
    }

    pub(super) fn heal_logic(&mut self, sim: &Simulator) {
        self.logic.is_healing = true;
        self.watch_for_late_pills(sim);
    }

    /// Returns whether all nodes are ready and no fault is in progress.
    fn is_quiet(&self, sim: &Simulator) -> bool {
        self.active.is_empty()
            && self.power_cuts.is_empty()
            && self.transfers.is_empty()
            && self.deposed.is_none()
            && !self.kill_on_snapshot
            && self.is_done()
            && self.are_all_ready(sim)
    }

    fn are_all_ready(&self, sim: &Simulator) -> bool {
        let mut nodes = sim.computers.keys();
        nodes.all(|id| {
            let handle = sim.handle(*id);
            self.removed.contains(id) || sim.is_up(*id) && handle.is_some_and(|handle| handle.cluster.ready())
        })
    }

    /// Submits `NO_OP` through a random node. Returns `None` if no node is up.
    fn send_no_op(&mut self, sim: &Simulator, sale: u64, key: IdempotencyKey) -> Option<Pending<Option<Decision>>> {
        let node = self.random_node(sim)?;
        let IdempotencyKey(key) = key;
        let call = sim.spawn_on(node, move |handle| async move { submit(&handle, sale, key, NO_OP).await });
        Some(Pending::new(call, sim))
    }
}

/// A call to a node that awaits its reply.
struct Pending<T> {
    reply: Receiver<T>,
    deadline: Duration,
}

impl<T> Pending<T> {
    fn new(reply: Receiver<T>, sim: &Simulator) -> Pending<T> {
        Pending { reply, deadline: sim.elapsed() + CALL_TIMEOUT }
    }

    /// Returns `None` while the call is pending, and `Some(None)` if it was dropped or timed out.
    fn poll(&mut self, sim: &Simulator) -> Option<Option<T>> {
        match self.reply.try_recv() {
            Ok(reply) => Some(Some(reply)),
            Err(TryRecvError::Closed) => Some(None),
            Err(TryRecvError::Empty) => (self.deadline <= sim.elapsed()).then_some(None),
        }
    }
}
