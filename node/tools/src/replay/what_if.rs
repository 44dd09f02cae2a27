//! Simulates a scenario: runs people's recorded intentions through a real `Sale` with other settings, in virtual time.
//!
//! The simulation is deterministic, and reads no clock. `assumptions` lists everything that goes beyond the log.

mod admission;
mod checkout;
mod holds;
mod schedule;
mod seats;
mod stand_ins;

use std::collections::BTreeSet;

use anyhow::{bail, ensure};
use onsale_actors::codec::command::Scratch;
use onsale_core::change::Change;
use onsale_core::ids::IdempotencyKey;
use onsale_core::outcome::Outcome;
use onsale_core::rejection::{Phase, Rejection};
use onsale_core::waiting_room::WaitingRoom;
use onsale_domain::Sale;
use onsale_domain::command::{Command, Request, Service};
use serde::Serialize;

use self::admission::Admitter;
use self::holds::Task;
use self::schedule::{Due, Schedule};
pub use self::stand_ins::StandIns;
use super::ids::{expire_holds, internal_request};
use super::intentions::{Action, Intentions, LogTime};
use super::log::{Body, SaleLog};
use super::settings::Settings;
use super::tally::{SaleResult, Tally};

/// Admission stops this long after the end of the log.
pub(crate) const OVERTIME_MS: u64 = 24 * 3_600_000;

/// The inputs that all scenarios share.
pub struct Inputs<'a> {
    pub log: &'a SaleLog,
    pub intent: &'a Intentions,
    pub stand_ins: StandIns,
}

/// Selects how the number of admitted visitors is decided.
#[derive(Clone, Copy)]
pub enum Admission<'a> {
    /// Always follow the log.
    Recorded,
    /// Follow the log while availability stays close to this timeline of the real sale, and then simulate.
    WhileSimilar(&'a [(u64, u32)]),
    /// Always use the leader's admission controller.
    Simulated,
}

pub struct SimOutput {
    pub result: SaleResult,
    pub guesses: Guesses,
    /// The timeline of available seats, as pairs of a time and a count.
    pub availability: Vec<(u64, u32)>,
}

/// Counts how often a scenario relies on an assumption instead of the log.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize)]
pub struct Guesses {
    /// Visitors who are admitted in the scenario, but in the real sale never were, or only after the sell-out.
    pub visitors_never_let_in: u64,
    /// Visitors who may have been refused without a log entry.
    pub visitors_without_trace: u64,
    /// Holds of buyers who were rejected in the real sale.
    pub holds_never_granted: u64,
    /// Holds for other seats than were requested.
    pub holds_of_other_seats: u64,
    /// Holds that a buyer got by retrying.
    pub holds_after_waiting: u64,
    /// Buyers who miss the payment deadline only in the scenario, and try again.
    pub buyers_who_come_back: u64,
    /// Payments that could not start in the real sale.
    pub payments_never_begun: u64,
    /// Recorded blocks, leases and exchanges that are rejected in the scenario.
    pub commands_refused: u64,
    /// The time from which admission was simulated, in milliseconds after the opening.
    #[serde(rename = "steered_from_ms")]
    pub simulated_from_ms: Option<u64>,
    /// The operator stopped the real sale because it had sold out, and the scenario skipped that.
    pub stayed_open: bool,
    /// Seats that were free at the end, if the operator had closed or paused the sale.
    pub free_when_stopped: u32,
    /// Visitors were still being admitted a day after the end of the log.
    pub was_cut_off: bool,
}

struct Simulation<'a> {
    inputs: &'a Inputs<'a>,
    settings: &'a Settings,
    sale: Sale,
    now_ms: u64,
    /// The number of commands so far, which makes their idempotency keys unique.
    requests: u64,
    changes: Vec<Change>,
    schedule: Schedule,
    /// The purchases that people attempt in this scenario.
    tasks: Vec<Task>,
    /// The people who have used their one assumed retry.
    retried: BTreeSet<usize>,
    admitter: Admitter<'a>,
    tally: Tally,
    guesses: Guesses,
}

pub fn play(inputs: &Inputs<'_>, settings: &Settings, admission: Admission<'_>) -> anyhow::Result<SimOutput> {
    let sale = inputs.log.start.clone();
    let mut sim = Simulation {
        inputs,
        settings,
        now_ms: sale.now_ms(),
        sale,
        requests: 0,
        changes: Vec::new(),
        schedule: Schedule::default(),
        tasks: Task::from_log(inputs.intent),
        retried: BTreeSet::new(),
        admitter: Admitter::new(admission, inputs.intent.people.len()),
        tally: Tally::default(),
        guesses: Guesses::default(),
    };
    if settings.changes_rules() {
        let rules = Box::new(sim.sale.rules().clone());
        sim.command(internal_request(Command::SetRules(rules)))?;
    }
    if let Some(list) = &settings.prices {
        sim.command(internal_request(Command::SetPrices(list.clone())))?;
    }
    sim.run()?;
    sim.now_ms = sim.now_ms.max(inputs.intent.ended_ms);
    sim.apply(expire_holds());
    if sim.sale.phase() != Phase::Open || sim.sale.room().is_some_and(WaitingRoom::is_paused) {
        sim.guesses.free_when_stopped = sim.sale.available_admissions();
    }
    let violation = onsale_domain::sale::invariants::check_cheap(&sim.sale);
    ensure!(violation.is_none(), "the sale violates its invariants: {violation:?}");
    Ok(SimOutput { result: sim.tally.finish(&sim.sale), guesses: sim.guesses, availability: sim.admitter.availability })
}

impl Simulation<'_> {
    /// Advances from one scheduled time to the next until nothing is left to do.
    fn run(&mut self) -> anyhow::Result<()> {
        let mut scratch = Scratch::default();
        let mut actions = self.inputs.intent.actions.iter().peekable();
        loop {
            // `recorded` is the next action from the log, and `planned` the next that follows an admission or a hold.
            let recorded = actions.peek().map(|(time, _)| time.at_ms);
            let planned = self.schedule.peek().map(|time| time.at_ms);
            let (deadline, tick) = (self.sale.next_deadline_ms(), self.next_tick_ms());
            let times = [recorded, planned, deadline, tick];
            let Some(now_ms) = times.into_iter().flatten().min() else {
                return Ok(());
            };
            self.now_ms = self.now_ms.max(now_ms);
            if deadline == Some(now_ms) {
                self.apply(expire_holds());
            }
            // Within a millisecond, keep the order of the log.
            loop {
                let planned = self.schedule.peek().filter(|time| time.at_ms <= now_ms);
                let is_next = |time: LogTime| time.at_ms <= now_ms && planned.is_none_or(|it| time < it);
                if let Some((time, action)) = actions.next_if(|(time, _)| is_next(*time)) {
                    self.run_action(*time, *action, &mut scratch)?;
                } else if let Some(due) = planned.and_then(|_| self.schedule.pop()) {
                    self.run_due(due, &mut scratch);
                } else {
                    break;
                }
            }
            self.update_admission();
        }
    }

    fn run_action(&mut self, time: LogTime, action: Action, scratch: &mut Scratch) -> anyhow::Result<()> {
        let line = &self.inputs.log.lines[time.line];
        if let Body::Level(level) = line.body {
            self.sale.raise_level(level);
        }
        let Some(request) = line.request(scratch) else {
            return Ok(());
        };
        match action {
            Action::Purchase { purchase } => self.plan_tries(purchase, time.at_ms),
            Action::Join { person } => self.join(person, request),
            Action::Admit => self.admit_as_recorded(request),
            // A visitor who gave up waiting in the real sale stays if the scenario has already admitted them.
            Action::Leave { person } if self.admitter.is_admitted(person) => {}
            // The operator stopped because of the sell-out, and would not have if sales were more than 1% lower.
            Action::StopSoldOut { sold } if self.sale.tickets_sold() < sold - sold / 100 => {
                self.guesses.stayed_open = true;
            }
            Action::Leave { .. } | Action::StopSoldOut { .. } => {
                self.apply(request);
            }
            Action::Command { moved_seats } => {
                let is_refused = matches!(self.command(request)?, Outcome::Rejected(_));
                self.guesses.commands_refused += u64::from(moved_seats && is_refused);
            }
        }
        Ok(())
    }

    fn run_due(&mut self, due: Due, scratch: &mut Scratch) {
        match due {
            Due::Try { task, number } => self.try_for_seats(task, number, scratch),
            Due::Step { task, template, number } => self.take_step(task, template, number, scratch),
            Due::Pay { order } => self.pay_unrecorded(order),
            Due::Leave { line } => {
                if let Some(request) = self.inputs.log.lines[line].request(scratch) {
                    self.apply(request);
                }
            }
        }
    }

    /// Applies a command, overriding its rules or prices with the scenario's. Fails if the sale rejects an override.
    fn command(&mut self, mut request: Request<'_>) -> anyhow::Result<Outcome> {
        let is_changed = match (&mut request.command, &self.settings.prices) {
            (Command::SetRules(rules), _) => {
                self.settings.apply_to(rules);
                self.settings.changes_rules()
            }
            (Command::SetPrices(list), Some(other)) => {
                *list = other.clone();
                true
            }
            (Command::Service(service), prices) => {
                // The scenario may have refused an earlier revision, because it had sold other seats.
                if let Service::RevisePlan { revision } = &mut **service {
                    let revision = std::sync::Arc::make_mut(revision);
                    revision.replaces = self.sale.plan_version();
                    revision.prices.take_if(|_| prices.is_some());
                    if let Some(new) = &mut revision.prices {
                        new.replaces = self.sale.price_list().map_or(0, |it| it.0);
                    }
                    if let Some(new) = &mut revision.policy {
                        new.replaces = self.sale.policy_fingerprint();
                    }
                }
                false
            }
            _ => false,
        };
        match self.apply(request) {
            Outcome::Rejected(Rejection::RulesInvalid) if is_changed => bail!(
                "these allocations are not valid: no floor may be above its cap, and the \
                 floors together must not exceed the venue's capacity"
            ),
            Outcome::Rejected(reason) if is_changed => {
                bail!("the event rejects this setting: {reason:?}")
            }
            outcome => Ok(outcome),
        }
    }

    /// Applies a request with a new idempotency key, because the original key's timestamp may no longer be valid. That
    /// is safe, because retries have been removed.
    fn apply(&mut self, mut request: Request<'_>) -> Outcome {
        self.requests += 1;
        // As in a UUIDv7, the top 48 bits are the time.
        request.key = IdempotencyKey(u128::from(self.now_ms) << 80 | u128::from(self.requests));
        self.changes.clear();
        let outcome = self.sale.apply(self.now_ms, &request, &mut self.changes);
        self.tally.observe(&self.sale, &self.changes);
        outcome
    }
}
