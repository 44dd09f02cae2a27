//! The deliberate bugs in waiting rooms, payments, replication, storage, actors and the gateway, which the cluster
//! simulation must detect.
//!
//! Each seed runs in its own process, under a watchdog. Some bugs hang or abort the process, and either counts as a
//! detection.

mod tune;

use std::path::Path;
use std::process::{Command, Stdio};
use std::time::Duration;

use onsale_actors::bugs::Bug as Actors;
use onsale_auth::bugs::Bug as Gateway;
use onsale_cluster::bugs::Bug as Replication;
use onsale_core::bugs::Bug as Domain;

use crate::bugs::{BugState, Case};
use crate::sim::fault::Kind;
use crate::sim::plan::Plan;
use crate::sim::run::run_after;
use crate::watchdog::{self, Ending};

/// The CPU time after which a run counts as an endless loop.
const CPU_MAX: Duration = Duration::from_secs(90);

/// The prefix of `Case::layer` when every sale has a waiting room.
pub const ROOMS: &str = "cluster by seed, waiting rooms";

/// The prefix of `Case::layer` when buyers pay through a provider.
pub const PAYMENTS: &str = "cluster by seed, payments";

/// This prefix on a bug's name selects the control run, in which the bug is disabled.
const CONTROL: &str = "without ";

#[derive(Clone, Copy)]
enum Bug {
    Domain(Domain),
    Replication(Replication),
    Actors(Actors),
    Gateway(Gateway),
}

/// The faults and workload that expose a bug.
enum Conditions {
    /// The seed's ordinary random plan.
    Random,
    /// Power cuts of all nodes while syncs are slow.
    PowerCuts,
    /// Only these faults, in quick succession.
    Faults(&'static [Kind]),
    /// Like `Faults`, with a function that adjusts the cluster and workload.
    Tuned(&'static [Kind], fn(&mut Plan)),
}

impl Bug {
    fn all() -> impl Iterator<Item = Bug> {
        let rooms = Domain::OF_ROOMS.iter().copied().map(Bug::Domain);
        let money = Domain::OF_MONEY.iter().copied().map(Bug::Domain);
        let replication = Replication::ALL.iter().copied().map(Bug::Replication);
        let actors = Actors::ALL.iter().copied().map(Bug::Actors);
        let gateway = Gateway::ALL.iter().copied().map(Bug::Gateway);
        let domain_bugs = rooms.chain(money);
        domain_bugs.chain(replication).chain(actors).chain(gateway)
    }

    fn name(self) -> &'static str {
        match self {
            Bug::Domain(bug) => bug.name(),
            Bug::Replication(bug) => bug.name(),
            Bug::Actors(bug) => bug.name(),
            Bug::Gateway(bug) => bug.name(),
        }
    }

    fn plant(self) {
        match self {
            Bug::Domain(bug) => onsale_core::bugs::plant(Some(bug)),
            Bug::Replication(bug) => onsale_cluster::bugs::plant(Some(bug)),
            Bug::Actors(bug) => onsale_actors::bugs::plant(Some(bug)),
            Bug::Gateway(bug) => onsale_auth::bugs::plant(Some(bug)),
        }
    }

    /// Returns the conditions that expose this bug. Each variant is described in its own crate's `bugs` module.
    fn conditions(self) -> Conditions {
        use Replication::*;
        match self {
            Bug::Domain(bug) => match bug {
                Domain::PlacesRepeated => Conditions::Tuned(&[Kind::KillNode, Kind::KillLeader], tune::waiting_rooms),
                Domain::PassedOverUnrecorded | Domain::PassedOverNeedlessly => {
                    Conditions::Tuned(&[Kind::KillLeader], tune::scarce_tickets)
                }
                Domain::PauseNotInSnapshot | Domain::TokenUnspent | Domain::RemovalUnrecorded => {
                    Conditions::Tuned(&[Kind::KillLeader], tune::rooms_with_operator)
                }
                _ if Domain::OF_MONEY.contains(&bug) => Conditions::Tuned(&[Kind::KillLeader], tune::paying),
                _ => Conditions::Tuned(&[Kind::KillLeader], tune::waiting_rooms),
            },
            Bug::Replication(bug) => match bug {
                AckBeforeQuorum => Conditions::Faults(&[Kind::PartitionHalves, Kind::KillLeader]),
                AckBeforeSync | LeaderRestored => Conditions::PowerCuts,
                SyncSkipped | SnapshotUnsynced => Conditions::Faults(&[Kind::PowerCutOne]),
                SyncRetried => Conditions::Faults(&[Kind::FailedSync, Kind::PowerCutOne]),
                VoteForgotten => Conditions::Faults(&[Kind::KillAll, Kind::KillLeader]),
                TornTailKept => Conditions::Tuned(&[Kind::PowerCutAll, Kind::PowerCutOne], tune::torn_writes),
                ReadUnproved => Conditions::Tuned(&[Kind::LeaderInMinority], tune::many_readers),
                ReadOvertakes => Conditions::Tuned(&[Kind::KillLeader], tune::slow_apply),
                TruncatedAtDamage => Conditions::Faults(&[Kind::LogBitFlip, Kind::KillLeader]),
                DiscardedIsFailed => Conditions::Tuned(&[Kind::LeaderDeposed], tune::busy_leader),
                BarrierLate => Conditions::Faults(&[Kind::KillNode]),
                InstalledUnsynced => Conditions::Faults(&[Kind::PowerCutOne, Kind::PowerCutAll]),
                DifferenceUnheeded => Conditions::Faults(&[Kind::ReplicaDiffers]),
                StandsAsAnother | LeaveUnnoted => {
                    Conditions::Tuned(&[Kind::DrainAndPromote], tune::grown_from_one_node)
                }
                NameUnchecked | FoundedAlone => Conditions::Tuned(&[Kind::EmptyDisk], tune::founded_together),
                ForeignDataDirAccepted => Conditions::Faults(&[Kind::CopiedDataDir]),
                PartialDataDirAccepted => Conditions::Faults(&[Kind::PartialDataDir]),
                StopForgotten => Conditions::Faults(&[Kind::ReplicaDiffers, Kind::KillNode]),
            },
            Bug::Actors(bug) => match bug {
                Actors::ExpiryByOwnClock => Conditions::Random,
                Actors::WallClockStamps => Conditions::Faults(&[Kind::ClockForward, Kind::KillLeader]),
                Actors::DedupByNode => Conditions::Tuned(
                    &[Kind::KillLeader, Kind::LeaderTransfer, Kind::DuplicateCall],
                    tune::repeated_calls,
                ),
                Actors::RefusedUnproved => Conditions::Tuned(&[Kind::LeaderDeposed], tune::sold_out),
                Actors::OverdueIsFailed => Conditions::Tuned(&[Kind::SlowDisk], tune::timeouts),
                Actors::PanicPassesBy | Actors::JournalForgotten => Conditions::Faults(&[Kind::PoisonPill]),
                Actors::AskedIsDone => Conditions::Tuned(&[Kind::KillLeader], tune::paying),
                Actors::FreezeNotInSnapshot => Conditions::Faults(&[Kind::PoisonPill, Kind::KillNode]),
            },
            Bug::Gateway(bug) => match bug {
                Gateway::OrderUnproved => Conditions::Tuned(&[Kind::LeaderDeposed], tune::deposed_leader),
                Gateway::PlaceUnproved | Gateway::ClaimUnproved => {
                    Conditions::Tuned(&[Kind::LeaderDeposed], tune::stale_rooms)
                }
                Gateway::SentIsNeverSent | Gateway::DoubtForgotten => {
                    Conditions::Tuned(&[Kind::KillLeader], tune::unanswered_calls)
                }
                Gateway::AnswerUnchecked
                | Gateway::ChallengeOfNode
                | Gateway::DevicesUncounted
                | Gateway::HoldsUnminded
                | Gateway::SlowIsWelcome => Conditions::Tuned(&[Kind::KillLeader], tune::bots),
                Gateway::SentAgainUnderNewKey => Conditions::Random,
            },
        }
    }
}

impl Conditions {
    fn plan(&self, seed: u64) -> Plan {
        let plan = match self {
            Conditions::Random => Plan::from_seed(seed),
            Conditions::PowerCuts => Plan::power_cuts(seed),
            Conditions::Faults(faults) => Plan::focused(seed, faults),
            Conditions::Tuned(faults, adjust) => {
                let mut plan = Plan::focused(seed, faults);
                adjust(&mut plan);
                plan
            }
        };
        // None of these bugs needs the extra sale whose tickets are scanned, returned and exchanged.
        Plan { theatre: false, ..plan }
    }

    fn layer(&self) -> String {
        match self {
            Conditions::Random => "cluster by seed".to_owned(),
            Conditions::PowerCuts => "cluster by seed, power cuts of all nodes".to_owned(),
            Conditions::Faults(faults) | Conditions::Tuned(faults, _) => {
                let names: Vec<_> = faults.iter().map(|kind| kind.name()).collect();
                let names = names.join(" and ").replace('_', " ");
                let plan = self.plan(0);
                match plan.rooms {
                    0 if plan.has_payments() => format!("{PAYMENTS}, {names}"),
                    0 => format!("cluster by seed, {names}"),
                    _ => format!("{ROOMS}, {names}"),
                }
            }
        }
    }
}

/// `executable` must call `simulate_bug` when it is run with `--hunt NAME --seed N`.
pub fn cases(executable: &Path) -> Vec<Case> {
    let case = |bug: Bug| {
        let executable = executable.to_owned();
        Case {
            name: bug.name(),
            layer: bug.conditions().layer(),
            run: Box::new(move |seed, state| match state {
                BugState::Enabled => run_child(&executable, bug.name(), seed),
                BugState::Disabled => run_child(&executable, &[CONTROL, bug.name()].concat(), seed),
            }),
        }
    };
    Bug::all().map(case).collect()
}

/// Runs one seed with the named bug in this process, and returns the first violation.
pub fn simulate_bug(name: &str, seed: u64, trace: Option<&Path>) -> std::io::Result<Option<String>> {
    let (name, is_control) = match name.strip_prefix(CONTROL) {
        Some(name) => (name, true),
        None => (name, false),
    };
    let bug = Bug::all().find(|bug| bug.name() == name);
    let bug = bug.ok_or_else(|| std::io::Error::other("there is no such bug"))?;
    let plant = move || {
        if !is_control {
            bug.plant();
        }
    };
    let outcome = run_after(plant, bug.conditions().plan(seed), trace)?;
    Ok(outcome.violations.into_iter().next())
}

fn run_child(executable: &Path, name: &str, seed: u64) -> Option<String> {
    let mut command = Command::new(executable);
    command.args(["--hunt", name, "--seed", &seed.to_string()]);
    let spawned = command.stdout(Stdio::piped()).stderr(Stdio::null()).spawn();
    let mut child = spawned.unwrap_or_else(|error| panic!("{}: {error}", executable.display()));
    let ending = watchdog::wait(&mut child, CPU_MAX).expect("the run's process can be watched");
    let output = child.wait_with_output().expect("the run's output is readable");
    match ending {
        Ending::Exited(status) if status.success() => {}
        Ending::Exited(_) => return Some("the run's process crashed".to_owned()),
        Ending::Looped => return Some("the run used up its CPU time".to_owned()),
        Ending::Blocked => return Some("the run's process is blocked".to_owned()),
    }
    let stdout = String::from_utf8_lossy(&output.stdout);
    let stdout = stdout.trim();
    (!stdout.is_empty()).then(|| stdout.to_owned())
}
