//! Runs one seed of the domain simulation, from its first call to its final checks.

use std::panic::{AssertUnwindSafe, catch_unwind};

use onsale_core::outcome::Outcome;
use onsale_domain::command::CommandKind;
use rand::{RngExt as _, SeedableRng as _};

use crate::layer1::Rng;
use crate::layer1::crowd::Crowd;
use crate::layer1::entry::{Action, Call, LogEntry};
use crate::layer1::faults::{Counts, Fault};
use crate::layer1::harness::{Event, Harness, Violation};
use crate::layer1::plan::Plan;
use crate::layer1::proposers::{Delivery, Proposers};
use crate::layer1::reference::COMMANDS_MAX;

/// The statistics of a successful run.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Report {
    /// The number of log entries.
    pub commands: u64,
    /// The number of entries that succeeded.
    pub done: u64,
    /// The number of times that any replica applied a command, including replays.
    pub applied: u64,
    pub faults: Counts,
    pub successes: Successes,
    pub digest: u64,
}

/// The number of successful commands of each kind, in the order of `CommandKind::ALL`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Successes([u64; CommandKind::ALL.len()]);

impl Default for Successes {
    fn default() -> Successes {
        Successes([0; CommandKind::ALL.len()])
    }
}

impl Successes {
    fn count(&mut self, action: &Action) {
        let kind = action.kind();
        for (other, count) in CommandKind::ALL.iter().zip(&mut self.0) {
            *count += u64::from(*other == kind);
        }
    }

    pub fn add(&mut self, other: &Successes) {
        for (sum, count) in self.0.iter_mut().zip(other.0) {
            *sum += count;
        }
    }

    pub fn iter(&self) -> impl Iterator<Item = (&'static str, u64)> {
        let kinds = CommandKind::ALL.iter().zip(self.0);
        let covered = kinds.filter(|(kind, _)| Action::covers(**kind));
        covered.map(|(kind, count)| (kind.about().name, count))
    }

    /// Returns the kinds of command that never succeeded.
    pub fn missing(&self) -> Vec<&'static str> {
        let missing = self.iter().filter(|(_, count)| *count == 0);
        missing.map(|(kind, _)| kind).collect()
    }
}

#[derive(Debug)]
pub struct Failure {
    pub plan: Plan,
    pub violation: Violation,
    /// All events of the run. The last one revealed the violation.
    pub events: Vec<Event>,
}

/// Followers that are not lagging catch up after this many commits.
const CATCH_UP_EVERY: usize = 16;

/// A crash loses the snapshot only while the log is at most this long.
const REPLAY_MAX: usize = 4_000;

/// Runs a seed for `commands` commands, but at most `COMMANDS_MAX`.
pub fn run(seed: u64, commands: usize) -> Result<Report, Box<Failure>> {
    let plan = Plan::from_seed(seed, commands.min(COMMANDS_MAX));
    let mut harness = match Harness::new(&plan) {
        Ok(harness) => harness,
        Err(violation) => {
            let events = Vec::new();
            return Err(Box::new(Failure { plan, violation, events }));
        }
    };
    // A panic in the domain is reported like any other violation.
    let result = catch_unwind(AssertUnwindSafe(|| simulate(&plan, &mut harness)));
    let violation = match result {
        Ok(Ok(report)) => return Ok(report),
        Ok(Err(violation)) => violation,
        Err(panic) => panic_text(panic.as_ref()),
    };
    Err(Box::new(Failure { plan, violation, events: harness.events }))
}

/// Describes a caught panic.
pub(crate) fn panic_text(panic: &(dyn std::any::Any + Send)) -> String {
    let text = panic.downcast_ref::<String>().map(String::as_str).or_else(|| panic.downcast_ref::<&str>().copied());
    format!("panicked: {}", text.unwrap_or("no message"))
}

/// Commits calls and injects faults until the log has the planned length. `Crowd` generates the clients' calls,
/// `Proposers` models leader changes and lost messages, and `Harness` applies each event and checks the replicas.
fn simulate(plan: &Plan, harness: &mut Harness) -> Result<Report, Violation> {
    let rng_stream = |number: u64| Rng::seed_from_u64(plan.seed.wrapping_mul(8).wrapping_add(number));
    let mut crowd = Crowd::new(plan, rng_stream(1));
    let mut proposers = Proposers::new(plan, rng_stream(2));
    let mut injector = Injector { rng: rng_stream(3), resume_at: vec![0; plan.replicas] };
    let mut faults = Counts::default();
    let mut report = Report::default();
    while harness.len() < plan.commands {
        let mut at_ms = proposers.next_timestamp_ms(crowd.now_ms, &mut faults);
        if proposers.leader != harness.leader() {
            harness.step(Event::Lead { replica: proposers.leader })?;
        }
        let due_ms = harness.next_deadline_ms().filter(|due_ms| *due_ms <= at_ms);
        if let Some(due_ms) = due_ms
            && injector.rng.random_range(0..4) == 0
        {
            // Stamp the command at the deadline or just before it, to expose off-by-one errors.
            at_ms = due_ms - injector.rng.random_range(0..2);
        }
        let expires_holds = due_ms.is_some() && injector.rng.random_range(0..3) == 0;
        let (call, delivery) = if expires_holds {
            (expiry(), Delivery::Answered)
        } else {
            (crowd.next_call(), proposers.delivery(&mut faults))
        };
        if delivery == Delivery::Discarded {
            crowd.retry(&call);
            continue;
        }
        let event = harness.events.len();
        let outcome = harness.step(Event::Commit(LogEntry { at_ms, call }))?;
        let (Some(outcome), Event::Commit(entry)) = (outcome, &harness.events[event]) else {
            continue;
        };
        if matches!(outcome, Outcome::Done(_)) {
            report.done += 1;
            report.successes.count(&entry.call.action);
        }
        match delivery {
            Delivery::AnswerLost => crowd.retry(&entry.call),
            _ => crowd.observe(&entry.call, &outcome),
        }
        injector.inject(plan, harness, &mut faults)?;
    }
    harness.finish()?;
    faults.add(&crowd.fault_counts);
    Ok(Report { commands: harness.len() as u64, applied: harness.applied, faults, digest: harness.digest(), ..report })
}

/// Returns the command that a leader proposes when a hold is due to expire.
fn expiry() -> Call {
    Call { partner: 0, channel: 0, key: 0, hash: 0, action: Action::Expire }
}

/// Injects snapshots, crashes and lag into replicas.
struct Injector {
    rng: Rng,
    /// For each replica, the log length at which it stops lagging.
    resume_at: Vec<usize>,
}

impl Injector {
    fn chance(&mut self, in_10_000: u32) -> bool {
        in_10_000 > 0 && self.rng.random_range(0..10_000) < in_10_000
    }

    fn inject(&mut self, plan: &Plan, harness: &mut Harness, faults: &mut Counts) -> Result<(), Violation> {
        let rates = plan.faults;
        let at = self.rng.random_range(0..plan.replicas);
        if self.chance(rates.snapshot) {
            faults.count(Fault::Snapshot);
            harness.step(Event::Snapshot { replica: at })?;
        }
        if self.chance(rates.crash) {
            let keeps_snapshot = harness.len() > REPLAY_MAX || self.rng.random_range(0..4) > 0;
            faults.count(if keeps_snapshot { Fault::CrashToSnapshot } else { Fault::CrashToNothing });
            harness.step(Event::Crash { replica: at, keeps_snapshot })?;
        }
        if self.chance(rates.install) && at != harness.leader() {
            faults.count(Fault::SnapshotInstalled);
            let from = harness.leader();
            harness.step(Event::Install { from, to: at })?;
        }
        if harness.len().is_multiple_of(CATCH_UP_EVERY) {
            if self.chance(rates.lag) {
                faults.count(Fault::Lag);
                self.resume_at[at] = harness.len() + self.rng.random_range(1..400);
            }
            for (replica, resume_at) in self.resume_at.iter().enumerate().take(plan.replicas) {
                if *resume_at <= harness.len() {
                    let entries = usize::MAX;
                    harness.step(Event::Advance { replica, entries })?;
                }
            }
        }
        if self.rng.random_range(0..INSPECT_ODDS) == 0 {
            harness.step(Event::Inspect { replica: at })?;
        }
        Ok(())
    }
}

/// The slow checks read the whole state, so they run about once in this many commands.
const INSPECT_ODDS: u32 = 1_000;
