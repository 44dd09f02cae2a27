//! Injects process, power and clock faults, and badly timed leadership or membership changes.

use std::time::Duration;

use futures::FutureExt as _;
use onsale_cluster::disk::memory::Faults;
use onsale_map::NodeId;
use rand::RngExt as _;
use tokio::sync::oneshot::error::TryRecvError;

use super::{ActiveFault, Deposed, Nemesis, PowerCut, Shutdown, Undo};
use crate::sim::computer::host_name;
use crate::sim::fault::Kind;
use crate::sim::links::LinkFault;
use crate::sim::simulator::Simulator;

const SHUTDOWN_TIMEOUT: Duration = Duration::from_secs(4);

impl Nemesis {
    /// Injects a fault, and returns its description for the trace, or `None` if it is not possible now.
    pub(super) fn inject_node_fault(&mut self, sim: &mut Simulator, kind: Kind) -> Option<String> {
        match kind {
            Kind::KillNode | Kind::KillLeader => {
                let node = match kind {
                    Kind::KillLeader => self.random_leader(sim)?,
                    _ => self.random_node(sim)?,
                };
                let until = self.restart_time(sim);
                sim.kill(node, Some(until));
                Some(format!("n{node}"))
            }
            Kind::KillAll => {
                let nodes = sim.running_nodes();
                for node in &nodes {
                    let until = self.restart_time(sim);
                    sim.kill(*node, Some(until));
                }
                (!nodes.is_empty()).then(|| format!("{nodes:?}"))
            }
            Kind::PowerCutOne => {
                let node = self.random_node(sim)?;
                self.schedule_power_cut(sim, kind, vec![node])
            }
            Kind::PowerCutAll => self.schedule_power_cut(sim, kind, sim.running_nodes()),
            Kind::GracefulRestart => {
                let node = self.random_node(sim)?;
                let done = sim.spawn_on(node, |handle| async move { handle.cluster.shutdown().await });
                let deadline = sim.elapsed() + SHUTDOWN_TIMEOUT;
                self.shutdowns.insert(node, Shutdown { done, deadline });
                Some(format!("n{node}"))
            }
            Kind::Suspend => {
                let node = self.random_node(sim)?;
                let ms = self.rng.random_range(50..6_000);
                // A sync in progress will appear to have hung for the whole pause.
                self.may_exit.insert(node);
                // Imitate a resumed process: its monotonic clock has jumped, all timers are due at once, and incoming
                // messages are still unread.
                sim.spawn_on(node, move |_| async move {
                    tokio::time::advance(Duration::from_millis(ms)).await;
                });
                Some(format!("n{node} for {ms} ms"))
            }
            Kind::ClockForward | Kind::ClockBack => {
                let node = self.clock_target(sim)?;
                let by_ms = self.rng.random_range(200..7_200_000);
                let by_ms = if kind == Kind::ClockBack { -by_ms } else { by_ms };
                sim.computers[&node].jump_clock(by_ms);
                self.schedule_undo(sim, Undo::Clock(node), 500..10_000);
                Some(format!("n{node} by {by_ms} ms"))
            }
            Kind::ClockDrift => {
                let node = self.clock_target(sim)?;
                let ppm = self.rng.random_range(-500_000..10_000_000);
                sim.computers[&node].drift_clock(ppm);
                self.schedule_undo(sim, Undo::Clock(node), 1_000..15_000);
                Some(format!("n{node} by {ppm} ppm"))
            }
            Kind::ClockStrobe => {
                let node = self.clock_target(sim)?;
                let by_ms = self.rng.random_range(500..7_200_000);
                let jumps_left = self.rng.random_range(4..40);
                self.strobe(sim, node, by_ms, jumps_left);
                Some(format!("n{node} by {by_ms} ms"))
            }
            Kind::LeaderTransfer => self.transfer(sim),
            Kind::LeaderDeposed => self.depose(sim),
            Kind::SnapshotInterrupted => self.interrupt_snapshot(sim),
            Kind::MembershipChange => {
                if self.replacement.is_some() {
                    return None;
                }
                let node = self.random_node(sim)?;
                self.replace(sim, node);
                Some(format!("n{node} is to leave"))
            }
            _ => None,
        }
    }

    /// Schedules a power cut. It usually waits until a node has unsynced writes, because syncs are short and a cut
    /// between them loses nothing.
    fn schedule_power_cut(&mut self, sim: &Simulator, kind: Kind, nodes: Vec<NodeId>) -> Option<String> {
        if nodes.is_empty() {
            return None;
        }
        let max_wait = if self.rng.random_bool(0.8) { Duration::from_secs(1) } else { Duration::ZERO };
        let detail = format!("{nodes:?}");
        self.power_cuts.push(PowerCut { kind, nodes, deadline: sim.elapsed() + max_wait });
        Some(detail)
    }

    pub(super) fn poll_power_cuts(&mut self, sim: &mut Simulator) {
        let now = sim.elapsed();
        let is_due = |cut: &PowerCut| {
            let mut up = cut.nodes.iter().filter(|node| sim.is_up(**node));
            cut.deadline <= now || up.any(|node| sim.computers[node].log_disk.has_unsynced())
        };
        let pending = std::mem::take(&mut self.power_cuts);
        let (due, waiting): (Vec<_>, Vec<_>) = pending.into_iter().partition(is_due);
        self.power_cuts = waiting;
        for PowerCut { kind, nodes, .. } in due {
            let mut cut = 0;
            for node in nodes {
                // A node that has gone down meanwhile has nothing left to lose.
                if sim.is_up(node) {
                    let until = self.restart_time(sim);
                    sim.cut_power(node, Some(until));
                    cut = 1;
                }
            }
            sim.trace.event("fault", kind.name(), format_args!("now"));
            self.counts.add(kind, cut);
        }
    }

    /// Makes the clock jump, and schedules the opposite jump until none are left.
    pub(super) fn strobe(&mut self, sim: &Simulator, node: NodeId, by_ms: i64, jumps_left: u32) {
        let computer = &sim.computers[&node];
        if jumps_left == 0 {
            computer.reset_clock();
            return;
        }
        computer.jump_clock(by_ms);
        let ends_at = sim.elapsed() + Duration::from_millis(self.rng.random_range(10..500));
        let undo = Undo::Strobe { node, by_ms: -by_ms, jumps_left: jumps_left - 1 };
        self.active.push(ActiveFault { ends_at, undo });
    }

    fn transfer(&mut self, sim: &Simulator) -> Option<String> {
        let group = self.rng.random_range(0..=self.plan.sale_groups);
        let via = self.random_node(sim)?;
        let to = self.random_node(sim)?;
        let leader = sim.handle(via)?.cluster.leader(group)?;
        if leader == to {
            return None;
        }
        // A refusal is fine: the target may lag, or may not be a voter.
        let response = sim.spawn_on(via, move |handle| {
            async move { handle.cluster.transfer_leader(group, to).await.is_ok() }.boxed()
        });
        self.transfers.push(response);
        Some(format!("group {group} to n{to}"))
    }

    pub(super) fn poll_transfers(&mut self) {
        let mut count = 0;
        self.transfers.retain_mut(|response| match response.try_recv() {
            Ok(accepted) => {
                count += u64::from(accepted);
                false
            }
            Err(TryRecvError::Closed) => false,
            Err(TryRecvError::Empty) => true,
        });
        self.counts.add(Kind::LeaderTransfer, count);
    }

    /// Transfers a sale group's leadership, and then drops all peer messages to the old leader. Until its last quorum
    /// acknowledgement expires, it believes that it still leads. A plain partition cannot cause this, because an
    /// isolated leader steps down before the others elect a new one.
    fn depose(&mut self, sim: &Simulator) -> Option<String> {
        if self.deposed.is_some() {
            return None;
        }
        let group = self.rng.random_range(1..=self.plan.sale_groups);
        let up = sim.running_nodes();
        let leads = |id: &NodeId| {
            let handle = sim.handle(*id);
            handle.is_some_and(|handle| handle.cluster.leader(group) == Some(*id))
        };
        let leader = up.iter().copied().find(leads)?;
        let others: Vec<NodeId> = up.into_iter().filter(|id| *id != leader).collect();
        let to = self.choose(&others)?;
        let response = sim.spawn_on(leader, move |handle| {
            async move { handle.cluster.transfer_leader(group, to).await.is_ok() }.boxed()
        });
        self.deposed = Some(Deposed { leader, response });
        Some(format!("n{leader} of group {group} by n{to}"))
    }

    pub(super) fn poll_deposed(&mut self, sim: &mut Simulator) {
        let Some(mut deposed) = self.deposed.take() else {
            return;
        };
        match deposed.response.try_recv() {
            Ok(true) => {
                let old_leader = host_name(deposed.leader);
                let others = sim.computers.keys().filter(|id| **id != deposed.leader);
                let cut = others.map(|id| (host_name(*id), old_leader.clone())).collect();
                let fault = sim.break_links(LinkFault::Cut(cut));
                // A quorum acknowledgement is valid for the maximum election timeout.
                let min_ms = self.plan.timers.election_max;
                self.schedule_undo(sim, Undo::Links(fault), min_ms..3 * min_ms);
                self.counts.add(Kind::LeaderDeposed, 1);
            }
            Ok(false) | Err(TryRecvError::Closed) => {}
            Err(TryRecvError::Empty) => self.deposed = Some(deposed),
        }
    }

    /// Starts snapshots on slowed disks. `poll_snapshots` kills the first node that writes or receives one.
    fn interrupt_snapshot(&mut self, sim: &Simulator) -> Option<String> {
        if self.kill_on_snapshot {
            return None;
        }
        let node = self.random_node(sim)?;
        let slow = Faults { sync_ms: Some(20..80), ..self.plan.disk.clone() };
        for id in sim.running_nodes() {
            sim.computers[&id].snapshot_disk.set_faults(slow.clone());
        }
        self.take_snapshots(sim, node);
        self.kill_on_snapshot = true;
        self.schedule_undo(sim, Undo::Interrupt, 500..3_000);
        Some(format!("begun on n{node}"))
    }

    pub(super) fn take_snapshots(&self, sim: &Simulator, node: NodeId) {
        let groups = 0..=self.plan.sale_groups;
        sim.spawn_on(node, move |handle| async move {
            for group in groups {
                // This fails harmlessly if the node has no replica of the group.
                handle.cluster.snapshot(group).await.ok();
            }
        });
    }

    pub(super) fn poll_snapshots(&mut self, sim: &mut Simulator) {
        if !self.kill_on_snapshot {
            return;
        }
        let is_writing = |id: &NodeId| {
            let names = sim.computers[id].snapshot_disk.names();
            names.iter().any(|name| name.ends_with(".tmp"))
        };
        let Some(node) = sim.running_nodes().into_iter().find(is_writing) else {
            return;
        };
        let until = self.restart_time(sim);
        sim.kill(node, Some(until));
        sim.trace.event("fault", "interrupts", format_args!("n{node}"));
        self.counts.add(Kind::SnapshotInterrupted, 1);
        self.stop_interrupting(sim);
    }

    pub(super) fn stop_interrupting(&mut self, sim: &Simulator) {
        if std::mem::take(&mut self.kill_on_snapshot) {
            for computer in sim.computers.values() {
                computer.snapshot_disk.set_faults(self.plan.disk.clone());
            }
        }
    }
}
