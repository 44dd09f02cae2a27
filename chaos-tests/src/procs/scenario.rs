//! Defines and runs the named scenarios. Each has a cluster size and a list of faults.

use std::time::{Duration, Instant};

use super::cluster::{Bootstrap, Plan};
use super::facility::{Facilities, Requirement};
use super::fault::Kind;
use super::harness::{Harness, RunResult};
use super::summary::{Outcome, Report};
use super::{BoxError, error_chain, failover, mix, patching, steady};

pub struct Scenario {
    pub name: &'static str,
    pub about: &'static str,
    pub nodes: usize,
    /// The faults to inject in order, each with its duration in milliseconds. Sales must resume after each.
    pub faults: &'static [(Kind, u64)],
}

/// Options from the command line.
#[derive(Clone, Debug)]
pub struct Options {
    pub plan: Plan,
    pub seed: u64,
    pub buyers: u32,
    /// How often each scenario's faults are repeated.
    pub rounds: u32,
    /// How many failovers a failover scenario causes.
    pub kills: u32,
    /// The duration of the `mix` scenario.
    pub mix: Duration,
    /// Overrides the scenario's cluster size.
    pub nodes: Option<usize>,
}

const PAUSE_BETWEEN_FAULTS: Duration = Duration::from_millis(700);
/// The time allowed for a scenario apart from its faults.
const BASE_TIMEOUT: Duration = Duration::from_secs(300);
/// The time allowed for sales to resume after each fault.
const RECOVERY_TIMEOUT: Duration = Duration::from_secs(15);
const DISK_MIB: u64 = 192;
/// Small enough to be filled, large enough for an empty cluster.
const SMALL_DISK_MIB: u64 = 64;

macro_rules! scenarios {
    ($($name:literal, $nodes:literal, $about:literal, [$(($kind:ident, $ms:literal)),* $(,)?];)*) => {
        pub const ALL: &[Scenario] = &[$(Scenario {
            name: $name,
            about: $about,
            nodes: $nodes,
            faults: &[$((Kind::$kind, $ms)),*],
        }),*];
    };
}

// Each row has a name, the number of nodes, a description, and the faults with their durations in milliseconds.
scenarios! {
    "kill_leader", 3, "kill -9 of the leader", [(KillLeader, 1000), (KillLeader, 200)];
    "kill_follower", 3, "kill -9 of a follower", [(KillFollower, 1000), (KillFollower, 200)];
    "kill_majority", 5, "kill -9 of three of five, the leader among them", [(KillMajority, 1500)];
    "kill_all", 3, "kill -9 of all nodes at once", [(KillAll, 500), (KillAll, 0)];
    "pause_short", 3, "the leader stops for a moment", [
        (PauseLeaderShort, 60), (PauseLeaderShort, 120), (PauseLeaderShort, 240),
    ];
    "pause_leader", 3, "the leader stops, and comes back believing that it leads", [
        (PauseLeader, 1500), (PauseLeader, 4000),
    ];
    "pause_follower", 3, "a follower stops and catches up", [(PauseFollower, 3000)];
    "partition_halves", 5, "the cluster splits into two halves", [
        (PartitionHalves, 2500), (PartitionHalves, 2500),
    ];
    "partition_ring", 5, "each node reaches its two neighbours only", [(PartitionRing, 3000)];
    "partition_bridge", 5, "two parts with one node between them", [(PartitionBridge, 3000)];
    "partition_one_way", 3, "the leader can only send, or only receive", [
        (PartitionOneWay, 2500), (PartitionOneWay, 2500),
    ];
    "leader_isolated", 3, "the leader is cut off from its peers, but not from buyers", [
        (LeaderIsolated, 2500), (LeaderIsolated, 400),
    ];
    "clients_cut_off", 3, "buyers do not reach the leader, nodes do", [(ClientsCutOff, 2500)];
    "connections_reset", 3, "every packet to the leader is answered with a reset", [
        (ConnectionsReset, 2000),
    ];
    "packet_loss", 3, "5 to 20 % of all packets are lost", [(PacketLoss, 5000)];
    "delay", 3, "the leader's packets are 5 to 30 ms late", [(Delay, 5000)];
    "duplicate", 3, "30 % of the leader's packets come twice", [(Duplicate, 4000)];
    "reorder", 3, "20 % of the leader's packets overtake others", [(Reorder, 4000)];
    "bandwidth", 3, "the leader has 400 kbit/s", [(Bandwidth, 5000)];
    "power_cut_one", 3, "one node loses its power", [(PowerCutOne, 800), (PowerCutOne, 0)];
    "power_cut_all", 3, "all nodes lose their power at once", [
        (PowerCutAll, 300), (PowerCutAll, 0), (PowerCutAll, 0),
    ];
    "power_cut_all_of_five", 5, "all of five nodes lose their power at once", [
        (PowerCutAll, 0), (PowerCutAll, 0),
    ];
    "disk_full", 3, "the leader's disk is full", [(DiskFull, 3000)];
    "disk_slow", 3, "the leader's disk does 25 writes a second", [(DiskSlow, 6000)];
    "disk_hung", 3, "the leader's disk hangs", [(DiskHung, 3000)];
    "clock_forward", 3, "the leader's wall clock is two hours ahead", [(ClockForward, 3000)];
    "clock_backward", 3, "the leader's wall clock is two hours behind", [(ClockBackward, 3000)];
    "clock_strobe", 3, "the leader's wall clock jumps back and forth", [(ClockStrobe, 500)];
    "memory_limit", 3, "the kernel kills a node that is out of memory", [(MemoryLimit, 500)];
    "cpu_quota", 3, "the leader gets 8 % of a processor", [(CpuQuota, 5000)];
    "rolling_restart", 3, "SIGTERM to one node after the other", [(RollingRestart, 0)];
    "leader_transfer", 3, "leadership moves by the API", [
        (LeaderTransfer, 0), (LeaderTransfer, 0), (LeaderTransfer, 0), (LeaderTransfer, 0),
    ];
    "join_drain", 3, "a node joins, another is drained and removed", [(JoinDrain, 0)];
    "lost_disk", 3, "a node loses its whole disk, and rejoins", [
        (LostDisk, 0),
    ];
    "patching", 4, "the node that founded the cluster alone is drained, restarted and promoted, ten times", [
        (Patching, 0),
    ];
    "two_versions", 3, "half of the nodes run another version, then none do", [
        (TwoVersions, 2000),
    ];
    "upgrade", 3, "all nodes go from the latest release to this one, for good", [(Upgrade, 0)];
    "failover", 5, "the leader is killed repeatedly, and write gaps are measured", [(KillLeader, 0)];
    "failover_paused", 5, "the leader is stopped again and again", [(PauseLeader, 0)];
    "failover_isolated", 5, "the leader is isolated again and again", [(LeaderIsolated, 0)];
    "failover_hung", 5, "the leader's disk hangs again and again", [(DiskHung, 0)];
    "steady_busy", 3, "all cores are busy and nodes stall, without an election", [(PauseLeaderShort, 400)];
    "steady_slow_link", 3, "the leader's packets are 30 to 40 ms late, without an election", [(Delay, 15000)];
    "mix", 5, "faults drawn from a seed, several at a time", [];
}

pub fn by_name(name: &str) -> Option<&'static Scenario> {
    ALL.iter().find(|scenario| scenario.name == name)
}

impl Scenario {
    /// Returns why this machine cannot run the scenario, if it cannot.
    pub(crate) fn skip_reason(&self, facilities: &Facilities) -> Option<&'static str> {
        let mut kinds = self.faults.iter().map(|(kind, _)| *kind);
        kinds.find_map(|kind| facilities.unavailable_reason(kind.requirement()))
    }

    /// Runs the scenario, and records any failure in the report.
    pub fn run(&self, options: &Options, facilities: &Facilities) -> Report {
        let started = Instant::now();
        let mut report = Report::new(self.name);
        if let Some(reason) = self.skip_reason(facilities) {
            report.outcome = Outcome::Skipped(reason.to_owned());
            return report;
        }
        match self.execute(options, facilities, &mut report) {
            Ok(result) => report.record_result(result, self.faults.iter().map(|(kind, _)| *kind)),
            Err(error) => report.fail(format!("no fault struck: {}", error_chain(&error))),
        }
        report.seconds = started.elapsed().as_secs_f64();
        report
    }

    fn execute(&self, options: &Options, facilities: &Facilities, report: &mut Report) -> Result<RunResult, BoxError> {
        let plan = self.plan(options);
        // These kinds of scenario schedule their own faults. A failover scenario lists just the one to repeat.
        if self.name.starts_with("failover") {
            return failover::run(self.faults[0].0, plan, options, facilities, report);
        }
        if self.name.starts_with("steady") {
            return steady::run(self.faults[0], plan, options, facilities);
        }
        if self.name == "mix" {
            return mix::run(plan, options, facilities);
        }
        if self.name == "patching" {
            return patching::run(plan, options, facilities);
        }
        let fault_ms: u64 = self.faults.iter().map(|(_, ms)| ms).sum();
        let per_round = RECOVERY_TIMEOUT * self.faults.len() as u32 + Duration::from_millis(fault_ms);
        let limit = BASE_TIMEOUT + per_round * options.rounds;
        let mut harness = Harness::start(plan, facilities, options.buyers, options.seed, limit)?;
        // An upgrade cannot be repeated.
        let rounds = if self.has(Kind::Upgrade) { 1 } else { options.rounds };
        for _ in 0..rounds {
            if let Err(error) = self.inject_all(&mut harness) {
                harness.abort(&error);
                break;
            }
        }
        // Even after an error, the responses that buyers received must be checked.
        Ok(harness.finish(Vec::new()))
    }

    fn inject_all(&self, harness: &mut Harness) -> Result<(), BoxError> {
        for (kind, ms) in self.faults {
            harness.inject(*kind, Duration::from_millis(*ms))?;
            harness.wait_until_selling()?;
            harness.run_for(PAUSE_BETWEEN_FAULTS)?;
        }
        Ok(())
    }

    fn has(&self, kind: Kind) -> bool {
        self.faults.iter().any(|(fault, _)| *fault == kind)
    }

    fn plan(&self, options: &Options) -> Plan {
        let kinds = || self.faults.iter().map(|(kind, _)| *kind);
        let needs = |need| kinds().any(|kind| kind.requirement() == need);
        let mixes_versions = self.name == "mix" && options.plan.second_binary.is_some();
        // A cluster that the current version creates never accepts older nodes. To mix versions, the older ("second")
        // binary must therefore create it.
        let bootstrap = if self.has(Kind::Patching) {
            Bootstrap::Alone
        } else if needs(Requirement::SecondBinary) || mixes_versions {
            Bootstrap::BySecondBinary
        } else {
            Bootstrap::Together
        };
        Plan {
            nodes: options.nodes.unwrap_or(self.nodes),
            fake_clocks: needs(Requirement::FakeTime),
            disk_mib: if self.has(Kind::DiskFull) { SMALL_DISK_MIB } else { DISK_MIB },
            bootstrap,
            ..options.plan.clone()
        }
    }
}
