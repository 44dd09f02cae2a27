//! Another night: plays people's intentions through a real `Sale` under other settings, in virtual time.
//!
//! Nothing is drawn by chance and no clock is read. Whatever goes beyond the log is stated in `assumptions`.

mod admission;
mod agenda;
mod asking;
mod checkout;
mod doubles;
mod seats;

use std::collections::BTreeSet;

use actors::codec::command::Scratch;
use anyhow::{bail, ensure};
use domain::Sale;
use domain::change::Change;
use domain::command::{Command, Request};
use domain::ids::IdempotencyKey;
use domain::outcome::Outcome;
use domain::rejection::{Phase, Rejection};
use domain::waiting_room::WaitingRoom;
use serde::Serialize;

use self::admission::Doorman;
use self::agenda::{Agenda, Due};
use self::asking::Errand;
pub use self::doubles::Doubles;
use super::ids::{expire_holds, unsigned};
use super::intentions::{Appointment, Cue, Intentions};
use super::log::{Body, SaleLog};
use super::settings::Settings;
use super::tally::{Night, Tally};

/// No visitor is let in later than this after the log's end.
pub const OVERTIME_MS: u64 = 24 * 3_600_000;

/// What all other nights are played from.
pub struct Script<'a> {
    pub log: &'a SaleLog,
    pub meant: &'a Intentions,
    pub doubles: Doubles,
}

/// Who decides how many visitors are let in.
#[derive(Clone, Copy)]
pub enum Admission<'a> {
    /// The log, throughout.
    Recorded,
    /// The log while about as many seats are free as in this course of the real night; then the leader's control law.
    WhileAlike(&'a [(u64, u32)]),
    /// The leader's control law, throughout.
    Steered,
}

pub struct Played {
    pub night: Night,
    pub guesses: Guesses,
    /// The free seats at each moment at which they changed.
    pub free: Vec<(u64, u32)>,
}

/// How often a night rests on something that the log does not say.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize)]
pub struct Guesses {
    /// Visitors who were let in here, and on the real night never, or in vain after the sell-out.
    pub visitors_never_let_in: u64,
    /// Visitors who may have been refused without a log entry.
    pub visitors_without_trace: u64,
    /// Holds of buyers who were refused on the real night.
    pub holds_never_granted: u64,
    /// Holds of other seats than were asked for.
    pub holds_of_other_seats: u64,
    /// Holds that a buyer got by asking again.
    pub holds_after_waiting: u64,
    /// Buyers who are too late to pay only on this night, and ask again.
    pub buyers_who_come_back: u64,
    /// Payments that could not begin on the real night.
    pub payments_never_begun: u64,
    /// Recorded blocks, leases and exchanges that this night refuses.
    pub commands_refused: u64,
    /// From when on admission was computed, in milliseconds after the opening.
    pub steered_from_ms: Option<u64>,
    /// The operator's closing or pausing of the sold-out sale was left out.
    pub stayed_open: bool,
    /// Seats that were free at the end, if the operator had closed or paused the sale.
    pub free_when_stopped: u32,
    /// Visitors were still being let in a day after the log's end.
    pub was_cut_off: bool,
}

struct World<'a> {
    script: &'a Script<'a>,
    settings: &'a Settings,
    sale: Sale,
    now_ms: u64,
    /// Commands so far. Each gets a key of its own time.
    asked: u64,
    changes: Vec<Change>,
    agenda: Agenda,
    errands: Vec<Errand>,
    /// The people who have had an assumed second go.
    came_back: BTreeSet<usize>,
    doorman: Doorman<'a>,
    tally: Tally,
    guesses: Guesses,
}

pub fn play(
    script: &Script<'_>,
    settings: &Settings,
    admission: Admission<'_>,
) -> anyhow::Result<Played> {
    let sale = script.log.start.clone();
    let mut world = World {
        script,
        settings,
        now_ms: sale.now_ms(),
        sale,
        asked: 0,
        changes: Vec::new(),
        agenda: Agenda::default(),
        errands: Errand::of_all(script.meant),
        came_back: BTreeSet::new(),
        doorman: Doorman::new(admission, script.meant.people.len()),
        tally: Tally::default(),
        guesses: Guesses::default(),
    };
    if settings.changes_rules() {
        let rules = Box::new(world.sale.rules().clone());
        world.command(unsigned(Command::SetRules(rules)))?;
    }
    if let Some(list) = &settings.prices {
        world.command(unsigned(Command::SetPrices(list.clone())))?;
    }
    world.run()?;
    world.now_ms = world.now_ms.max(script.meant.ended_ms);
    world.apply(expire_holds());
    if world.sale.phase() != Phase::Open || world.sale.room().is_some_and(WaitingRoom::is_paused) {
        world.guesses.free_when_stopped = world.sale.free_to_admit();
    }
    let broken = domain::invariants::check_cheap(&world.sale);
    ensure!(
        broken.is_none(),
        "the sale violates its invariants: {broken:?}"
    );
    Ok(Played {
        night: world.tally.finish(&world.sale),
        guesses: world.guesses,
        free: world.doorman.free,
    })
}

impl World<'_> {
    /// Goes from one moment to the next until nothing is left to happen.
    fn run(&mut self) -> anyhow::Result<()> {
        let mut scratch = Scratch::default();
        let mut appointments = self.script.meant.appointments.iter().peekable();
        loop {
            let appointed = appointments.peek().map(|(cue, _)| cue.at_ms);
            let planned = self.agenda.next().map(|cue| cue.at_ms);
            let (deadline, look) = (self.sale.next_deadline_ms(), self.next_look_ms());
            let times = [appointed, planned, deadline, look];
            let Some(now_ms) = times.into_iter().flatten().min() else {
                return Ok(());
            };
            self.now_ms = self.now_ms.max(now_ms);
            if deadline == Some(now_ms) {
                self.apply(expire_holds());
            }
            // Within a millisecond, everything keeps its sequence in the log.
            loop {
                let planned = self.agenda.next().filter(|cue| cue.at_ms <= now_ms);
                let is_next = |cue: Cue| cue.at_ms <= now_ms && planned.is_none_or(|it| cue < it);
                if let Some((cue, what)) = appointments.next_if(|(cue, _)| is_next(*cue)) {
                    self.keep(*cue, *what, &mut scratch)?;
                } else if let Some(due) = planned.and_then(|_| self.agenda.pop()) {
                    self.carry_out(due, &mut scratch);
                } else {
                    break;
                }
            }
            self.watch_door();
        }
    }

    fn keep(&mut self, cue: Cue, what: Appointment, scratch: &mut Scratch) -> anyhow::Result<()> {
        let line = &self.script.log.lines[cue.line];
        if let Body::Level(level) = line.body {
            self.sale.raise_level(level);
        }
        let Some(request) = line.request(scratch) else {
            return Ok(());
        };
        match what {
            Appointment::Want { want } => self.plan_tries(want, cue.at_ms),
            Appointment::Join { person } => self.join(person, request),
            Appointment::Release => self.release_as_recorded(request),
            Appointment::Leave { person } if self.doorman.has_let_in(person) => {}
            Appointment::StopSoldOut { sold } if self.sale.tickets_sold() < sold - sold / 100 => {
                self.guesses.stayed_open = true;
            }
            Appointment::Leave { .. } | Appointment::StopSoldOut { .. } => {
                self.apply(request);
            }
            Appointment::Command { moved_seats } => {
                let is_refused = matches!(self.command(request)?, Outcome::Rejected(_));
                self.guesses.commands_refused += u64::from(moved_seats && is_refused);
            }
        }
        Ok(())
    }

    fn carry_out(&mut self, due: Due, scratch: &mut Scratch) {
        match due {
            Due::Try { errand, number } => self.try_for_seats(errand, number, scratch),
            Due::Step {
                errand,
                like,
                number,
            } => self.take_step(errand, like, number, scratch),
            Due::Pay { order } => self.pay_unrecorded(order),
            Due::Leave { line } => {
                if let Some(request) = self.script.log.lines[line].request(scratch) {
                    self.apply(request);
                }
            }
        }
    }

    /// Applies a command with the settings put into it. A setting that the sale refuses ends the night.
    fn command(&mut self, mut request: Request<'_>) -> anyhow::Result<Outcome> {
        let is_changed = match (&mut request.command, &self.settings.prices) {
            (Command::SetRules(rules), _) => {
                self.settings.put_into(rules);
                self.settings.changes_rules()
            }
            (Command::SetPrices(list), Some(other)) => {
                *list = other.clone();
                true
            }
            _ => false,
        };
        match self.apply(request) {
            Outcome::Rejected(Rejection::RulesInvalid) if is_changed => bail!(
                "these allocations are not valid: no floor may be above its cap, and the \
                 floors together must not exceed the venue's capacity"
            ),
            Outcome::Rejected(why) if is_changed => {
                bail!("the event rejects this setting: {why:?}")
            }
            outcome => Ok(outcome),
        }
    }

    /// Applies a request now. Retries were left out, so it gets a new key: its own may be too old or too young by now.
    fn apply(&mut self, mut request: Request<'_>) -> Outcome {
        self.asked += 1;
        request.key = IdempotencyKey(u128::from(self.now_ms) << 80 | u128::from(self.asked));
        self.changes.clear();
        let outcome = self.sale.apply(self.now_ms, &request, &mut self.changes);
        self.tally.see(&self.sale, &self.changes);
        outcome
    }
}
