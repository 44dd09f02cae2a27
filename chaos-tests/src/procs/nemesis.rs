//! Injects and heals faults, like a Jepsen nemesis. The caller must pass every `ActiveFault` to `end_fault`; a dropped
//! one lasts until the whole cluster is healed.

mod clocks;
mod disks;
mod links;
mod operations;
mod processes;
mod resources;
mod versions;

use std::time::{Duration, Instant};

use rand::seq::SliceRandom as _;

use super::BoxError;
use super::fault::{Kind, Mechanism};
use super::harness::Harness;

pub(crate) struct ActiveFault {
    pub kind: Kind,
    /// The indexes of the affected nodes.
    pub nodes: Vec<usize>,
    pub started: Instant,
    /// The initial value of a kernel counter, for faults whose effect is measured by one.
    baseline: u64,
}

/// The index of the node that starts a cluster alone.
const FOUNDER: usize = 0;

/// The longest time for which a disk is frozen or being filled.
pub(crate) const FAULT_MAX: Duration = Duration::from_secs(20);

impl Harness {
    /// Injects a fault into nodes that no other fault affects. Returns `None` if there are no suitable nodes.
    pub(crate) fn begin_fault(&mut self, kind: Kind) -> Result<Option<ActiveFault>, BoxError> {
        let Some(nodes) = self.choose(kind)? else {
            return Ok(None);
        };
        self.shop.set_has_faults(true);
        self.faulted.extend(&nodes);
        let mut active = ActiveFault { kind, nodes, started: Instant::now(), baseline: 0 };
        match kind.mechanism() {
            Mechanism::Kill => self.kill(&active)?,
            Mechanism::Pause => self.pause(&active),
            Mechanism::Filter => self.add_filters(&active)?,
            Mechanism::Relay => self.impair_link(&active)?,
            Mechanism::Shaper => self.limit_bandwidth(&active)?,
            Mechanism::PowerCut => self.cut_power(&active)?,
            Mechanism::DiskFull => self.fill_disk(&active)?,
            Mechanism::DiskSlow => active.baseline = self.throttle_disk(&active)?,
            Mechanism::DiskHung => self.hang_disk(&active)?,
            Mechanism::Clock => self.skew_clock(&active)?,
            Mechanism::Memory => self.limit_memory(&active)?,
            Mechanism::Cpu => active.baseline = self.limit_cpu(&active)?,
            Mechanism::RollingRestart => self.restart_rolling()?,
            Mechanism::LeaderTransfer => self.transfer_leader(&active)?,
            Mechanism::JoinDrain => self.join_and_drain(&active)?,
            Mechanism::LostDisk => self.lose_disk(&active)?,
            Mechanism::TwoVersions => self.mix_versions(&active)?,
            Mechanism::Upgrade => self.upgrade()?,
            Mechanism::Patching => self.patch(&active)?,
        }
        Ok(Some(active))
    }

    /// Heals a fault, and counts it if it had an effect.
    pub(crate) fn end_fault(&mut self, active: ActiveFault) -> Result<(), BoxError> {
        let count = match active.kind.mechanism() {
            Mechanism::Kill | Mechanism::PowerCut => self.restart_nodes(&active)?,
            Mechanism::Pause => self.resume(&active),
            Mechanism::Filter => self.remove_filters(&active)?,
            Mechanism::Relay => self.restore_link(&active)?,
            Mechanism::Shaper => self.unlimit_bandwidth(&active)?,
            Mechanism::DiskFull => self.empty_disk(&active)?,
            Mechanism::DiskSlow => self.unthrottle_disk(&active)?,
            Mechanism::DiskHung => self.thaw_disk(&active)?,
            Mechanism::Clock => self.reset_clock(&active)?,
            Mechanism::Memory => self.unlimit_memory(&active)?,
            Mechanism::Cpu => self.unlimit_cpu(&active)?,
            Mechanism::TwoVersions => self.unmix_versions(&active)?,
            // These run to completion in `begin_fault`.
            Mechanism::RollingRestart
            | Mechanism::LeaderTransfer
            | Mechanism::JoinDrain
            | Mechanism::LostDisk
            | Mechanism::Upgrade
            | Mechanism::Patching => 1,
        };
        let may_exit: &[usize] = match active.kind {
            // A node exits if its syncs take too long, whatever the cause.
            Kind::DiskHung | Kind::DiskSlow | Kind::CpuQuota => &active.nodes,
            _ => &[],
        };
        for at in &active.nodes {
            self.faulted.remove(at);
        }
        self.check_exits(may_exit)?;
        self.count_fault(active.kind, count);
        Ok(())
    }

    /// Removes the effects of any fault that was not ended normally.
    pub(crate) fn heal(&mut self) -> Result<(), BoxError> {
        if let Some(network) = &mut self.cluster.network {
            network.heal()?;
        }
        for node in &mut self.cluster.nodes {
            if let Some(disk) = &mut node.disk {
                disk.thaw()?;
                // The ballast file exists only if the disk was filled.
                let _ = disk.remove_ballast();
            }
            if let Some(proxy) = &node.proxy {
                proxy.unblock();
            }
            node.limits.reset();
        }
        for at in self.cluster.running() {
            self.cluster.signal(at, libc::SIGCONT);
            self.cluster.shift_clock(at, "+0")?;
        }
        self.faulted.clear();
        Ok(())
    }

    /// Chooses the nodes that a fault affects.
    fn choose(&mut self, kind: Kind) -> Result<Option<Vec<usize>>, BoxError> {
        let healthy = self.healthy();
        let count = healthy.len();
        Ok(match kind {
            Kind::KillLeader
            | Kind::PauseLeaderShort
            | Kind::PauseLeader
            | Kind::LeaderIsolated
            | Kind::PartitionOneWay
            | Kind::ConnectionsReset
            | Kind::Delay
            | Kind::Duplicate
            | Kind::Reorder
            | Kind::Bandwidth
            | Kind::DiskFull
            | Kind::DiskSlow
            | Kind::DiskHung
            | Kind::CpuQuota
            | Kind::ClientsCutOff
            | Kind::ClockForward
            | Kind::ClockBackward
            | Kind::ClockStrobe => {
                let leader = self.leader()?;
                healthy.contains(&leader).then(|| vec![leader])
            }
            Kind::KillFollower | Kind::PauseFollower => Some(vec![self.random_follower()?]),
            Kind::PowerCutOne | Kind::MemoryLimit | Kind::LostDisk | Kind::JoinDrain => {
                self.random_healthy().map(|at| vec![at])
            }
            Kind::KillMajority => {
                let leader = self.leader()?;
                let mut others: Vec<usize> = healthy.into_iter().filter(|at| *at != leader).collect();
                others.shuffle(&mut self.rng);
                others.truncate(count / 2);
                others.push(leader);
                Some(others)
            }
            Kind::PartitionRing if count < 4 => None,
            Kind::KillAll
            | Kind::PowerCutAll
            | Kind::PartitionHalves
            | Kind::PartitionRing
            | Kind::PartitionBridge
            | Kind::PacketLoss
            | Kind::TwoVersions => Some(healthy),
            Kind::Patching => Some(vec![FOUNDER]),
            Kind::RollingRestart | Kind::LeaderTransfer | Kind::Upgrade => Some(Vec::new()),
        })
    }
}
