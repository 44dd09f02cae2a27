//! Lists the kinds of simulated fault, and the idempotency keys that trigger faults in a sale's logic.

use onsale_core::ids::IdempotencyKey;
use onsale_map::NodeId;

use super::counts::{self, kinds};
use super::shop::key;

pub type Counts = counts::Counts<Kind>;

kinds! {
    /// A kind of fault, with its name in reports and on the command line.
    Kind:
    PartitionHalves = "partition_halves",
    PartitionRing = "partition_ring",
    PartitionBridge = "partition_bridge",
    PartitionOneWay = "partition_one_way",
    LeaderInMinority = "leader_in_minority",
    ClientsCutOff = "clients_cut_off",
    // A node's links stall. With `SwizzleClog`, they recover one by one in random order.
    LinksHeld = "links_held",
    SwizzleClog = "swizzle_clog",
    MessageLoss = "message_loss",
    Delay = "delay",
    KillNode = "kill_node",
    KillLeader = "kill_leader",
    KillAll = "kill_all",
    GracefulRestart = "graceful_restart",
    PowerCutOne = "power_cut_one",
    PowerCutAll = "power_cut_all",
    Suspend = "suspend",
    SlowDisk = "slow_disk",
    HungDisk = "hung_disk",
    WriteError = "write_error",
    ReadError = "read_error",
    FailedSync = "failed_sync",
    DiskFull = "disk_full",
    TornWrites = "torn_writes",
    LostWrites = "lost_writes",
    LogBitFlip = "log_bit_flip",
    SnapshotBitFlip = "snapshot_bit_flip",
    MisdirectedWrite = "misdirected_write",
    LostDisk = "lost_disk",
    ClockForward = "clock_forward",
    ClockBack = "clock_back",
    ClockDrift = "clock_drift",
    ClockStrobe = "clock_strobe",
    LeaderTransfer = "leader_transfer",
    MembershipChange = "membership_change",
    SnapshotInterrupted = "snapshot_interrupted",
    DuplicateCall = "duplicate_call",
    // A leader is replaced, and does not learn of it.
    LeaderDeposed = "leader_deposed",
    // A command panics on every replica.
    PoisonPill = "poison_pill",
    // One replica skips a command, and so diverges.
    ReplicaDiffers = "replica_differs",
    DrainAndPromote = "drain_and_promote",
    EmptyDisk = "empty_disk",
    NotMounted = "not_mounted",
    CopiedDataDir = "copied_folder",
    PartialDataDir = "half_folder",
    MoveSale = "move_sale",
    PlannedTakeover = "planned_takeover",
    ForcedTakeover = "forced_takeover",
}

/// The main draw chooses among this many leading kinds. Raising the number would change the run of every seed, so later
/// kinds are requested by name or drawn from separate random streams.
pub(crate) const MAIN_KIND_COUNT: usize = Kind::LeaderDeposed as usize;

/// Each of these is drawn independently, in runs that have any fault.
pub(crate) const LOGIC_FAULTS: [Kind; 2] = [Kind::PoisonPill, Kind::ReplicaDiffers];

/// A third of the runs that have any fault get one of these.
pub(crate) const DATA_DIR_FAULTS: [Kind; 4] =
    [Kind::EmptyDisk, Kind::NotMounted, Kind::CopiedDataDir, Kind::PartialDataDir];

/// A command with this key makes every replica of the sale panic.
pub(crate) const POISON_KEY: IdempotencyKey = IdempotencyKey(key(0, 1 << 42));

/// Returns the key of a command that only this node skips, which makes its replica diverge.
pub(crate) const fn skip_key(node: NodeId) -> IdempotencyKey {
    IdempotencyKey(key(0, (1 << 43) + node))
}

impl Kind {
    /// Returns whether a plan may choose this kind. Torn and lost writes occur only as effects of power cuts.
    pub(crate) fn is_selectable(self) -> bool {
        !matches!(self, Kind::TornWrites | Kind::LostWrites)
    }

    /// Returns whether a growing cluster of one or two nodes tolerates this fault: affected nodes come back by
    /// themselves with all their data.
    pub(crate) fn is_safe_while_growing(self) -> bool {
        matches!(
            self,
            Kind::KillNode
                | Kind::KillLeader
                | Kind::KillAll
                | Kind::GracefulRestart
                | Kind::PowerCutOne
                | Kind::PowerCutAll
                | Kind::SlowDisk
                | Kind::Delay
                | Kind::ClientsCutOff
                | Kind::LeaderTransfer
                | Kind::SnapshotInterrupted
        )
    }

    pub(crate) fn is_takeover(self) -> bool {
        matches!(self, Kind::PlannedTakeover | Kind::ForcedTakeover)
    }

    /// Returns whether a group lacks a voter until an operator intervenes. Two such faults must not overlap.
    pub(crate) fn removes_voter(self) -> bool {
        self.needs_replacement() || self == Kind::ReplicaDiffers
    }

    /// Returns whether a node is out of service until an operator brings it back under its old ID.
    pub(crate) fn needs_maintenance(self) -> bool {
        matches!(
            self,
            Kind::DrainAndPromote | Kind::EmptyDisk | Kind::NotMounted | Kind::CopiedDataDir | Kind::PartialDataDir
        )
    }

    /// Returns whether a computer leaves the cluster permanently, and a new one replaces it.
    pub(crate) fn needs_replacement(self) -> bool {
        matches!(
            self,
            Kind::LogBitFlip | Kind::SnapshotBitFlip | Kind::MisdirectedWrite | Kind::LostDisk | Kind::MembershipChange
        )
    }
}
