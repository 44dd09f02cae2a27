//! The faults that can be injected into real processes, each with its name, its mechanism and the facility that it
//! requires.

use super::facility::Requirement;

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Kind {
    KillLeader,
    KillFollower,
    KillMajority,
    KillAll,
    PauseLeaderShort,
    PauseLeader,
    PauseFollower,
    PartitionHalves,
    /// Each node reaches only its two neighbours.
    PartitionRing,
    /// One node is the only link between two sides.
    PartitionBridge,
    PartitionOneWay,
    LeaderIsolated,
    ClientsCutOff,
    ConnectionsReset,
    PacketLoss,
    Delay,
    Duplicate,
    Reorder,
    Bandwidth,
    PowerCutOne,
    PowerCutAll,
    DiskFull,
    DiskSlow,
    DiskHung,
    ClockForward,
    ClockBackward,
    /// The wall clock jumps back and forth.
    ClockStrobe,
    MemoryLimit,
    CpuQuota,
    RollingRestart,
    LeaderTransfer,
    /// A new node joins, and an old one is drained and removed.
    JoinDrain,
    LostDisk,
    TwoVersions,
    Upgrade,
    /// The founding node is drained, restarted and promoted again, as for an OS patch.
    Patching,
}

/// How a fault is injected and healed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Mechanism {
    Kill,
    Pause,
    /// Firewall rules. Healing one such fault removes the rules of all of them.
    Filter,
    /// A forwarder that delays, duplicates or reorders frames.
    Relay,
    /// A bandwidth limit.
    Shaper,
    PowerCut,
    DiskFull,
    DiskSlow,
    DiskHung,
    Clock,
    Memory,
    Cpu,
    RollingRestart,
    LeaderTransfer,
    JoinDrain,
    LostDisk,
    TwoVersions,
    Upgrade,
    Patching,
}

impl Kind {
    pub const ALL: [Kind; 36] = [
        Kind::KillLeader,
        Kind::KillFollower,
        Kind::KillMajority,
        Kind::KillAll,
        Kind::PauseLeaderShort,
        Kind::PauseLeader,
        Kind::PauseFollower,
        Kind::PartitionHalves,
        Kind::PartitionRing,
        Kind::PartitionBridge,
        Kind::PartitionOneWay,
        Kind::LeaderIsolated,
        Kind::ClientsCutOff,
        Kind::ConnectionsReset,
        Kind::PacketLoss,
        Kind::Delay,
        Kind::Duplicate,
        Kind::Reorder,
        Kind::Bandwidth,
        Kind::PowerCutOne,
        Kind::PowerCutAll,
        Kind::DiskFull,
        Kind::DiskSlow,
        Kind::DiskHung,
        Kind::ClockForward,
        Kind::ClockBackward,
        Kind::ClockStrobe,
        Kind::MemoryLimit,
        Kind::CpuQuota,
        Kind::RollingRestart,
        Kind::LeaderTransfer,
        Kind::JoinDrain,
        Kind::LostDisk,
        Kind::TwoVersions,
        Kind::Upgrade,
        Kind::Patching,
    ];

    pub fn name(self) -> &'static str {
        match self {
            Kind::KillLeader => "kill_leader",
            Kind::KillFollower => "kill_follower",
            Kind::KillMajority => "kill_majority",
            Kind::KillAll => "kill_all",
            Kind::PauseLeaderShort => "pause_leader_short",
            Kind::PauseLeader => "pause_leader",
            Kind::PauseFollower => "pause_follower",
            Kind::PartitionHalves => "partition_halves",
            Kind::PartitionRing => "partition_ring",
            Kind::PartitionBridge => "partition_bridge",
            Kind::PartitionOneWay => "partition_one_way",
            Kind::LeaderIsolated => "leader_isolated",
            Kind::ClientsCutOff => "clients_cut_off",
            Kind::ConnectionsReset => "connections_reset",
            Kind::PacketLoss => "packet_loss",
            Kind::Delay => "delay",
            Kind::Duplicate => "duplicate",
            Kind::Reorder => "reorder",
            Kind::Bandwidth => "bandwidth",
            Kind::PowerCutOne => "power_cut_one",
            Kind::PowerCutAll => "power_cut_all",
            Kind::DiskFull => "disk_full",
            Kind::DiskSlow => "disk_slow",
            Kind::DiskHung => "disk_hung",
            Kind::ClockForward => "clock_forward",
            Kind::ClockBackward => "clock_backward",
            Kind::ClockStrobe => "clock_strobe",
            Kind::MemoryLimit => "memory_limit",
            Kind::CpuQuota => "cpu_quota",
            Kind::RollingRestart => "rolling_restart",
            Kind::LeaderTransfer => "leader_transfer",
            Kind::JoinDrain => "join_drain",
            Kind::LostDisk => "lost_disk",
            Kind::TwoVersions => "two_versions",
            Kind::Upgrade => "upgrade",
            Kind::Patching => "patching",
        }
    }

    pub(crate) fn mechanism(self) -> Mechanism {
        match self {
            Kind::KillLeader | Kind::KillFollower | Kind::KillMajority | Kind::KillAll => Mechanism::Kill,
            Kind::PauseLeaderShort | Kind::PauseLeader | Kind::PauseFollower => Mechanism::Pause,
            Kind::PartitionHalves
            | Kind::PartitionRing
            | Kind::PartitionBridge
            | Kind::PartitionOneWay
            | Kind::LeaderIsolated
            | Kind::ClientsCutOff
            | Kind::ConnectionsReset
            | Kind::PacketLoss => Mechanism::Filter,
            Kind::Delay | Kind::Duplicate | Kind::Reorder => Mechanism::Relay,
            Kind::Bandwidth => Mechanism::Shaper,
            Kind::PowerCutOne | Kind::PowerCutAll => Mechanism::PowerCut,
            Kind::DiskFull => Mechanism::DiskFull,
            Kind::DiskSlow => Mechanism::DiskSlow,
            Kind::DiskHung => Mechanism::DiskHung,
            Kind::ClockForward | Kind::ClockBackward | Kind::ClockStrobe => Mechanism::Clock,
            Kind::MemoryLimit => Mechanism::Memory,
            Kind::CpuQuota => Mechanism::Cpu,
            Kind::RollingRestart => Mechanism::RollingRestart,
            Kind::LeaderTransfer => Mechanism::LeaderTransfer,
            Kind::JoinDrain => Mechanism::JoinDrain,
            Kind::LostDisk => Mechanism::LostDisk,
            Kind::TwoVersions => Mechanism::TwoVersions,
            Kind::Upgrade => Mechanism::Upgrade,
            Kind::Patching => Mechanism::Patching,
        }
    }

    pub fn requirement(self) -> Requirement {
        match self {
            Kind::KillLeader
            | Kind::KillFollower
            | Kind::KillMajority
            | Kind::KillAll
            | Kind::PauseLeaderShort
            | Kind::PauseLeader
            | Kind::PauseFollower
            | Kind::RollingRestart
            | Kind::LeaderTransfer
            | Kind::JoinDrain
            | Kind::ClientsCutOff
            | Kind::LostDisk
            | Kind::Patching => Requirement::Nothing,
            Kind::PartitionHalves
            | Kind::PartitionRing
            | Kind::PartitionBridge
            | Kind::PartitionOneWay
            | Kind::LeaderIsolated
            | Kind::ConnectionsReset
            | Kind::PacketLoss
            | Kind::Delay
            | Kind::Duplicate
            | Kind::Reorder => Requirement::Namespaces,
            Kind::Bandwidth => Requirement::Shaper,
            Kind::PowerCutOne | Kind::PowerCutAll | Kind::DiskFull | Kind::DiskHung => Requirement::Disks,
            Kind::DiskSlow => Requirement::Throttle,
            Kind::ClockForward | Kind::ClockBackward | Kind::ClockStrobe => Requirement::FakeTime,
            Kind::MemoryLimit => Requirement::Memory,
            Kind::CpuQuota => Requirement::Cpu,
            Kind::TwoVersions | Kind::Upgrade => Requirement::SecondBinary,
        }
    }
}
