//! The fault injector. It starts the plan's faults one by one, lets them overlap, ends each after a random time, and
//! finally heals everything. It counts only faults that took effect.

mod disks;
mod logic;
mod maintenance;
mod moves;
mod network;
mod nodes;
mod takeover;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use logic::LogicFaults;
use onsale_map::NodeId;
use rand::rngs::StdRng;
use rand::{RngExt as _, SeedableRng as _};
use tokio::sync::oneshot::Receiver;

use super::coverage;
use super::fault::{Counts, Kind};
use super::links::LinkFaultId;
use super::plan::Plan;
use super::procedure::Procedure;
use super::shop::Shop;
use super::simulator::Simulator;

pub struct Nemesis {
    plan: Arc<Plan>,
    shop: Shop,
    rng: StdRng,
    /// Enabled faults that have not been injected yet. They take priority.
    pending: Vec<Kind>,
    next_at: Duration,
    /// After this time, only faults that have not occurred yet are injected.
    until: Duration,
    active: Vec<ActiveFault>,
    counts: Counts,
    injected: BTreeSet<Kind>,
    /// Power cuts that wait until there are unsynced writes to lose.
    power_cuts: Vec<PowerCut>,
    /// Leadership transfers that await their response.
    transfers: Vec<Receiver<bool>>,
    /// A pending transfer whose old leader must not learn of its successor.
    deposed: Option<Deposed>,
    /// Whether to kill the next node that writes a snapshot file.
    kill_on_snapshot: bool,
    /// Nodes that are shutting down gracefully.
    shutdowns: BTreeMap<NodeId, Shutdown>,
    /// Nodes that had a disk fault, and so may exit or refuse to start.
    may_exit: BTreeSet<NodeId>,
    /// Nodes with corrupted data. Each is replaced unless it is ready by the given time.
    corrupted: BTreeMap<NodeId, Duration>,
    replacement: Option<Replacement>,
    /// The operator's procedure that is in progress, such as bringing a node back into service.
    maintenance: Option<Maintenance>,
    /// While the cluster grows, only faults that one or two nodes can survive are injected.
    is_growing: bool,
    /// The faults in the sales' own logic: commands that panic, and replicas that diverge.
    logic: LogicFaults,
    moves: moves::Moves,
    /// Nodes that have left the cluster permanently.
    pub removed: BTreeSet<NodeId>,
    /// What the finished procedures have observed.
    pub(crate) coverage: coverage::Counts,
    violations: Vec<String>,
}

struct ActiveFault {
    ends_at: Duration,
    undo: Undo,
}

struct Replacement {
    old: NodeId,
    procedure: Procedure,
}

struct Maintenance {
    kind: Kind,
    procedure: Procedure,
}

struct PowerCut {
    kind: Kind,
    nodes: Vec<NodeId>,
    /// The power is cut at this time even if there is nothing to lose.
    deadline: Duration,
}

struct Deposed {
    leader: NodeId,
    response: Receiver<bool>,
}

struct Shutdown {
    done: Receiver<()>,
    deadline: Duration,
}

/// The action that ends a fault.
enum Undo {
    Links(LinkFaultId),
    Loss,
    Delay,
    Disk(NodeId),
    Clock(NodeId),
    /// Makes the next jump of an oscillating clock.
    Strobe {
        node: NodeId,
        by_ms: i64,
        jumps_left: u32,
    },
    /// Stops waiting for a node to write a snapshot.
    Interrupt,
}

impl Nemesis {
    pub fn new(plan: &Arc<Plan>, shop: &Shop) -> Nemesis {
        let mut pending = plan.faults.clone();
        // The shop sends duplicate calls, and moves have their own schedule.
        pending.retain(|kind| !matches!(kind, Kind::DuplicateCall | Kind::MoveSale));
        // Faults are popped from the end, so this starts them in the plan's order.
        pending.reverse();
        Nemesis {
            plan: plan.clone(),
            shop: shop.clone(),
            rng: StdRng::seed_from_u64(plan.seed ^ 0x6e65_6d65_7369_7300),
            pending,
            next_at: Duration::ZERO,
            until: Duration::MAX,
            active: Vec::new(),
            counts: Counts::default(),
            injected: BTreeSet::new(),
            power_cuts: Vec::new(),
            transfers: Vec::new(),
            deposed: None,
            kill_on_snapshot: false,
            shutdowns: BTreeMap::new(),
            may_exit: BTreeSet::new(),
            corrupted: BTreeMap::new(),
            replacement: None,
            maintenance: None,
            is_growing: plan.solo_time.is_some(),
            logic: LogicFaults::default(),
            moves: moves::Moves::default(),
            removed: BTreeSet::new(),
            coverage: coverage::Counts::default(),
            violations: Vec::new(),
        }
    }

    /// Allows all kinds of fault, now that all nodes have joined.
    pub(crate) fn finish_growth(&mut self) {
        self.is_growing = false;
    }

    pub(crate) fn set_end(&mut self, until: Duration) {
        self.until = until;
    }

    /// Advances the active faults, and injects another if one is due. Call it between ticks of the fault phase.
    pub fn tick(&mut self, sim: &mut Simulator) {
        self.advance(sim);
        if self.logic.excludes_other_faults() {
            return;
        }
        self.begin_move(sim);
        let is_idle = self.active.is_empty() && self.deposed.is_none();
        if sim.elapsed() < self.next_at || !(is_idle || self.plan.overlaps) {
            return;
        }
        // Past the planned end, hurry through the faults that have not occurred yet.
        let is_late = sim.elapsed() > self.until;
        let pause_max = if is_late { 600 } else { self.plan.fault_gap_ms };
        let pause = self.rng.random_range(200..=pause_max);
        self.next_at = sim.elapsed() + Duration::from_millis(pause);
        let candidates = if is_late { self.missing(sim) } else { self.plan.faults.clone() };
        let Some(kind) = self.pending.pop().or_else(|| self.choose(&candidates)) else {
            return;
        };
        if matches!(kind, Kind::DuplicateCall | Kind::MoveSale) {
            return;
        }
        match self.begin(sim, kind) {
            Some(detail) => {
                sim.trace.event("fault", kind.name(), format_args!("{detail}"));
                if !counts_on_effect(kind) {
                    self.counts.add(kind, 1);
                }
                self.injected.insert(kind);
            }
            // The fault is not possible right now, so try it again later.
            None if !self.injected.contains(&kind) => {
                self.pending.insert(0, kind);
            }
            None => {}
        }
    }

    /// Ends the faults that are due, and advances those that take several steps.
    pub fn advance(&mut self, sim: &mut Simulator) {
        let now = sim.elapsed();
        let (due, rest): (Vec<ActiveFault>, _) =
            std::mem::take(&mut self.active).into_iter().partition(|active| active.ends_at <= now);
        self.active = rest;
        for active in due {
            self.end(sim, active.undo);
        }
        self.check_exits(sim);
        self.poll_power_cuts(sim);
        self.poll_transfers();
        self.poll_deposed(sim);
        self.poll_snapshots(sim);
        self.poll_shutdowns(sim);
        self.poll_corrupted(sim);
        self.advance_logic(sim);
        self.poll_moves(sim);
        if let Some(replacement) = &mut self.replacement
            && replacement.procedure.advance(sim, &mut self.rng)
        {
            self.removed.insert(replacement.old);
            self.replacement = None;
        }
        if let Some(maintenance) = &mut self.maintenance
            && maintenance.procedure.advance(sim, &mut self.rng)
        {
            self.counts.add(maintenance.kind, 1);
            self.violations.append(&mut maintenance.procedure.violations);
            self.coverage.merge(&maintenance.procedure.lost_site.coverage);
            self.maintenance = None;
        }
        self.poll_lost_site(sim);
    }

    /// Ends all faults, and restarts the nodes that are temporarily down.
    pub(crate) fn heal(&mut self, sim: &mut Simulator) {
        self.power_cuts.clear();
        self.deposed = None;
        self.heal_logic(sim);
        for active in std::mem::take(&mut self.active) {
            let undo = match active.undo {
                // Another jump would schedule yet another.
                Undo::Strobe { node, .. } => Undo::Clock(node),
                undo => undo,
            };
            self.end(sim, undo);
        }
        for id in sim.computers.keys().copied().collect::<Vec<_>>() {
            self.reset_disks(sim, id);
            sim.computers[&id].reset_clock();
        }
        sim.restart_all();
        sim.trace.event("fault", "healed", format_args!(""));
    }

    /// Returns whether all multi-step faults and procedures have finished.
    pub(crate) fn is_done(&self) -> bool {
        self.replacement.is_none()
            && self.maintenance.is_none()
            && self.shutdowns.is_empty()
            && self.corrupted.is_empty()
            && self.moves.unfinished().is_none()
            && self.logic.is_over()
    }

    /// Describes a fault or procedure that is still in progress.
    pub(crate) fn unfinished(&self) -> Option<String> {
        let replacement = self.replacement.as_ref().map(|it| &it.procedure);
        let maintenance = self.maintenance.as_ref().map(|it| &it.procedure);
        let procedure = replacement.or(maintenance);
        let procedure = procedure.map(|procedure| procedure.to_string());
        let procedure = procedure.or_else(|| self.moves.unfinished());
        procedure.or_else(|| self.logic.unfinished())
    }

    /// Returns the enabled kinds that have not occurred yet.
    pub fn missing(&self, sim: &Simulator) -> Vec<Kind> {
        let counts = self.fault_counts(sim);
        let enabled = self.plan.faults.iter().copied();
        let missing = enabled.filter(|kind| *kind != Kind::DuplicateCall && counts.get(*kind) == 0);
        missing.collect()
    }

    /// Treats any later exit of a node as a violation. Call it once the cluster has recovered.
    pub(crate) fn forbid_exits(&mut self, sim: &mut Simulator) {
        self.check_exits(sim);
        self.may_exit.clear();
    }

    /// Returns the fault counts and the violations.
    pub fn report(mut self, sim: &mut Simulator) -> (Counts, Vec<String>) {
        self.check_exits(sim);
        (self.fault_counts(sim), self.violations)
    }

    fn fault_counts(&self, sim: &Simulator) -> Counts {
        let mut counts = self.counts.clone();
        for computer in sim.computers.values() {
            for disk in [&computer.log_disk, &computer.snapshot_disk] {
                let stats = disk.fault_counts();
                // Unsynced sectors that survive a power cut are torn writes. Those that do not are lost writes.
                counts.add(Kind::TornWrites, stats.sectors_arrived);
                let lost = stats.sectors_lost + stats.names_lost;
                counts.add(Kind::LostWrites, lost);
                counts.add(Kind::ReadError, stats.failed_reads);
                counts.add(Kind::WriteError, stats.failed_writes);
                counts.add(Kind::FailedSync, stats.failed_syncs);
                counts.add(Kind::DiskFull, stats.full);
                counts.add(Kind::HungDisk, stats.hung);
            }
        }
        counts
    }

    /// Starts a fault, and returns its description for the trace. Returns `None` if it is not possible right now.
    fn begin(&mut self, sim: &mut Simulator, kind: Kind) -> Option<String> {
        use Kind::*;
        if self.is_growing && !kind.is_safe_while_growing() {
            return None;
        }
        // During a membership change, a group may need every one of its members.
        let removes_node = kind.needs_replacement() || kind.needs_maintenance();
        if removes_node && (self.logic.lacks_a_voter() || self.maintenance.is_some()) {
            return None;
        }
        match kind {
            PartitionHalves | PartitionRing | PartitionBridge | PartitionOneWay | LeaderInMinority | ClientsCutOff
            | LinksHeld | SwizzleClog | MessageLoss | Delay => self.inject_network_fault(sim, kind),
            KillNode | KillLeader | KillAll | GracefulRestart | PowerCutOne | PowerCutAll | Suspend
            | LeaderTransfer | LeaderDeposed | MembershipChange | SnapshotInterrupted | ClockForward | ClockBack
            | ClockDrift | ClockStrobe => self.inject_node_fault(sim, kind),
            SlowDisk | HungDisk | WriteError | ReadError | FailedSync | DiskFull | LogBitFlip | SnapshotBitFlip
            | MisdirectedWrite | LostDisk => self.inject_disk_fault(sim, kind),
            PoisonPill | ReplicaDiffers => self.inject_logic_fault(sim, kind),
            DrainAndPromote | EmptyDisk | NotMounted | CopiedDataDir | PartialDataDir => {
                self.begin_maintenance(sim, kind)
            }
            PlannedTakeover | ForcedTakeover => self.begin_takeover(sim, kind),
            // Torn and lost writes are side effects of power cuts. Clients send the duplicate calls, and `begin_move`
            // moves sales between Raft groups.
            TornWrites | LostWrites | DuplicateCall | MoveSale => None,
        }
    }

    fn end(&mut self, sim: &mut Simulator, undo: Undo) {
        match undo {
            Undo::Links(fault) => sim.repair_links(fault),
            Undo::Loss => sim.turmoil.set_fail_rate(0.0),
            Undo::Delay => sim.turmoil.set_max_message_latency(self.plan.latency.1),
            Undo::Disk(node) => self.reset_disks(sim, node),
            Undo::Clock(node) => sim.computers[&node].reset_clock(),
            Undo::Strobe { node, by_ms, jumps_left } => self.strobe(sim, node, by_ms, jumps_left),
            Undo::Interrupt => self.stop_interrupting(sim),
        }
        sim.trace.event("fault", "ended", format_args!(""));
    }

    /// Checks that each process that exited had a reason to.
    fn check_exits(&mut self, sim: &mut Simulator) {
        for (id, reason) in std::mem::take(&mut sim.exits) {
            if self.removed.contains(&id) {
                if reason.contains(takeover::EXPELLED) {
                    sim.retire(id);
                }
                continue;
            }
            // Refusing to start is correct for a node whose data we corrupted. Any other node that finds corruption has
            // a bug, even if a disk fault would excuse its exit.
            let is_corrupt = reason.starts_with("it does not start") && reason.contains("corrupt");
            if self.corrupted.contains_key(&id) && reason.starts_with("it does not start") {
                self.abandon_node(sim, id);
            } else if is_corrupt {
                self.violations.push(format!("n{id} reports corruption that was not injected: {reason}"));
            } else if !self.may_exit.contains(&id) {
                self.violations.push(format!("n{id} exited without a disk fault: {reason}"));
            }
        }
    }

    /// Replaces a node with corrupted data if it has not recovered in time.
    fn poll_corrupted(&mut self, sim: &mut Simulator) {
        let now = sim.elapsed();
        let is_ready = |id: NodeId| {
            let handle = sim.handle(id);
            handle.is_some_and(|handle| handle.cluster.ready())
        };
        // Stop tracking the nodes that are up and ready at their deadline. Any other overdue node is replaced.
        self.corrupted.retain(|id, until| !sim.is_up(*id) || *until > now || !is_ready(*id));
        let late = self.corrupted.iter().find(|(_, until)| **until <= now);
        if let Some(id) = late.map(|(id, _)| *id) {
            self.abandon_node(sim, id);
        }
    }

    fn abandon_node(&mut self, sim: &mut Simulator, id: NodeId) {
        self.corrupted.remove(&id);
        sim.retire(id);
        self.replace(sim, id);
    }

    fn poll_shutdowns(&mut self, sim: &mut Simulator) {
        let now = sim.elapsed();
        let mut stopped = Vec::new();
        for (id, shutdown) in &mut self.shutdowns {
            let is_over = shutdown.done.try_recv().is_ok() || shutdown.deadline <= now;
            if is_over || !sim.is_up(*id) {
                stopped.push(*id);
            }
        }
        for id in stopped {
            self.shutdowns.remove(&id);
            if sim.is_up(id) {
                let until = self.restart_time(sim);
                sim.kill(id, Some(until));
            }
        }
    }

    /// Starts to replace a node with a new computer.
    fn replace(&mut self, sim: &mut Simulator, old: NodeId) {
        let new = sim.computers.keys().next_back().map_or(1, |last| last + 1);
        sim.add(new);
        let procedure = Procedure::replacement(&self.plan, old, new);
        self.replacement = Some(Replacement { old, procedure });
    }

    fn schedule_undo(&mut self, sim: &Simulator, undo: Undo, ms: std::ops::Range<u64>) {
        let ends_at = sim.elapsed() + Duration::from_millis(self.rng.random_range(ms));
        self.active.push(ActiveFault { ends_at, undo });
    }

    /// Returns a random time at which a node that goes down now should restart.
    fn restart_time(&mut self, sim: &Simulator) -> Duration {
        sim.elapsed() + Duration::from_millis(self.rng.random_range(100..4_000))
    }

    fn choose<T: Copy>(&mut self, items: &[T]) -> Option<T> {
        if items.is_empty() {
            return None;
        }
        Some(items[self.rng.random_range(0..items.len())])
    }

    fn random_node(&mut self, sim: &Simulator) -> Option<NodeId> {
        self.choose(&sim.running_nodes())
    }

    /// Returns a random node that leads a group, which may be the root group.
    fn random_leader(&mut self, sim: &Simulator) -> Option<NodeId> {
        let leads = |id: &NodeId| {
            let handle = sim.handle(*id);
            handle.is_some_and(|handle| {
                let mut groups = 0..=self.plan.sale_groups;
                groups.any(|group| handle.cluster.leader(group) == Some(*id))
            })
        };
        let leaders: Vec<NodeId> = sim.running_nodes().into_iter().filter(leads).collect();
        self.choose(&leaders)
    }

    /// Chooses the node for a clock fault. Cluster time follows the majority, so only one clock may be wrong at once:
    /// if one is already wrong, it is chosen again.
    fn clock_target(&mut self, sim: &Simulator) -> Option<NodeId> {
        let wrong = self.active.iter().find_map(|active| match active.undo {
            Undo::Clock(node) | Undo::Strobe { node, .. } => Some(node),
            _ => None,
        });
        wrong.or_else(|| self.random_node(sim))
    }

    fn shuffle<T>(&mut self, items: &mut [T]) {
        for last in (1..items.len()).rev() {
            items.swap(last, self.rng.random_range(0..=last));
        }
    }
}

/// Returns whether a fault is counted when its effect is observed, instead of when it is injected.
fn counts_on_effect(kind: Kind) -> bool {
    matches!(
        kind,
        Kind::ReadError
            | Kind::WriteError
            | Kind::FailedSync
            | Kind::DiskFull
            | Kind::HungDisk
            | Kind::PowerCutOne
            | Kind::PowerCutAll
            | Kind::LeaderTransfer
            | Kind::LeaderDeposed
            | Kind::SnapshotInterrupted
            | Kind::PoisonPill
            | Kind::ReplicaDiffers
            | Kind::DrainAndPromote
            | Kind::EmptyDisk
            | Kind::NotMounted
            | Kind::CopiedDataDir
            | Kind::PartialDataDir
            | Kind::PlannedTakeover
            | Kind::ForcedTakeover
    )
}
