//! Runs the workload on actors in memory. Commands are delayed, repeated and lost, actors become unreachable or restart
//! from snapshots, and time jumps past the deadlines of transactions.
//!
//! One seed in four begins below the protocol's log level, and is upgraded halfway. The others end with restores, in
//! which each actor goes back to a different point, and the workload continues.

mod relays;

use std::collections::BTreeMap;
use std::panic::catch_unwind;

use onsale_actors::codec::command::Scratch;
use onsale_actors::codec::record;
use onsale_actors::codec::snapshot::chapters;
use onsale_core::features::Feature;
use onsale_core::ids::SaleId;
use onsale_core::outcome::Outcome;
use onsale_domain::Sale;
use onsale_domain::protocol::DECIDE_WITHIN_MS;
use rand::{RngExt as _, SeedableRng as _};

use super::draw::{Draw, Script, Workload};
use super::fixture::{self, ORGANISER, START_MS};
use super::messages::MessageMonitor;
use super::{Actors, generators, oracle};
use crate::layer1::Rng;

/// How often each kind of command succeeded, and each outcome of a transaction or of the resolver occurred.
pub type Report = BTreeMap<String, u64>;

const STEPS: usize = 200;
const STEPS_AFTER_RESTORE: usize = 30;
const RESTORES: usize = 3;
/// The rounds of reliable delivery within which all work must end.
const ROUNDS_MAX: usize = 60;

pub(crate) struct Simulation {
    actors: Actors,
    workload: Workload,
    rng: Rng,
    now_ms: u64,
    /// The running scripts, each after the time of its next command.
    scripts: Vec<(u64, Script)>,
    unreachable_until_ms: BTreeMap<SaleId, u64>,
    /// Above 0 after a forced takeover, when the actors resolve while they sell.
    takeover_term: u64,
    monitor: MessageMonitor,
    report: Report,
}

/// Runs a seed, and returns the first violations. Each command is traced at the level `debug`.
pub fn run(seed: u64) -> Result<Report, String> {
    catch_unwind(|| simulate(seed)).unwrap_or_else(|_| Err("an actor panicked".into()))
}

fn simulate(seed: u64) -> Result<Report, String> {
    let upgrade_at = if seed % 4 == 3 { STEPS / 2 } else { 0 };
    let mut sim = Simulation::new(Actors::new(), Workload::new(seed), seed, START_MS);
    for event in fixture::events() {
        let sale = Sale::new(&fixture::venue(), fixture::rules(event), seed, Feature::Protocol.level() - 1)
            .map_err(|error| error.to_string())?;
        sim.actors.insert(event, sale);
    }
    sim.run_now(generators::open_events);

    let restores = if upgrade_at == 0 { RESTORES } else { 0 };
    let mut backups = Vec::from_iter((0..restores).map(|_| (sim.draw_cuts(), Actors::new())));
    for step in 0..STEPS {
        if step == upgrade_at {
            sim.upgrade(seed);
            if seed % 8 == 5 {
                sim.run_now(super::gift_cards::start_selling);
            } else if seed % 16 == 9 {
                sim.run_now(super::donations::start_accepting);
            } else if seed % 32 == 17 {
                sim.run_now(super::goods::start_selling);
            }
        }
        sim.step()?;
        for (cuts, backup) in &mut backups {
            let due = cuts.iter().filter(|(_, at)| *at == step);
            backup.extend(due.map(|(id, _)| (*id, sim.actors[id].clone())));
        }
        if step % 25 == 0 {
            oracle::check_limits(&sim.actors).map_or(Ok(()), Err)?;
        }
    }
    sim.finish(false)?;

    for (number, (cuts, backup)) in backups.into_iter().enumerate() {
        tracing::debug!("restore {number} from {:?}", Vec::from_iter(backup.values().map(|it| it.now_ms() - START_MS)));
        let latest_ms = backup.values().map(Sale::now_ms).max().unwrap_or(START_MS);
        let mut restored = Simulation::new(backup, sim.workload.clone(), sim.rng.random(), latest_ms + 500);
        restored.report = sim.report;
        let result = restored.recover(number == 0);
        result.map_err(|error| format!("restore {number} from the steps {cuts:?}: {error}"))?;
        sim.report = restored.report;
    }
    Ok(sim.report)
}

impl Simulation {
    pub fn new(actors: Actors, workload: Workload, seed: u64, now_ms: u64) -> Simulation {
        Simulation {
            actors,
            workload,
            rng: Rng::seed_from_u64(seed),
            now_ms,
            scripts: Vec::new(),
            unreachable_until_ms: BTreeMap::new(),
            takeover_term: 0,
            monitor: MessageMonitor::default(),
            report: Report::new(),
        }
    }

    /// Draws the step at which each actor's backup ends.
    fn draw_cuts(&mut self) -> Vec<(SaleId, usize)> {
        let spread = [8, 25, 80][self.rng.random_range(0..3)];
        let first = self.rng.random_range(20..STEPS - spread);
        fixture::actors().map(|id| (id, first + self.rng.random_range(0..spread))).collect()
    }

    fn upgrade(&mut self, seed: u64) {
        self.actors
            .insert(fixture::organiser(), Sale::named_organiser(ORGANISER, seed).expect("an empty venue is valid"));
        for sale in self.actors.values_mut() {
            sale.raise_level(Feature::HIGHEST_LEVEL);
        }
        self.run_now(generators::share_offers);
        for job in self.due_jobs(fixture::organiser()) {
            self.run_script(job);
        }
    }

    fn recover(&mut self, is_takeover: bool) -> Result<(), String> {
        if is_takeover {
            self.takeover_term = 1;
        } else {
            self.resolve_offline()?;
        }
        for _ in 0..STEPS_AFTER_RESTORE {
            self.step()?;
        }
        self.finish(true)?;
        if is_takeover {
            // A restated basket may prolong a hold, so the revisions cannot be compared.
            let progress = |it: &Sale| {
                let holds = Vec::from_iter(it.holds().map(|hold| hold.id));
                let state = it.export();
                (state.planes, holds, state.orders, it.ledger().postings_len())
            };
            let before = Vec::from_iter(self.actors.values().map(progress));
            self.resolve_offline()?;
            if self.actors.values().map(progress).ne(before) {
                return Err("a second run of the resolver has moved seats or money".into());
            }
        }
        Ok(())
    }

    fn resolve_offline(&mut self) -> Result<(), String> {
        let complete_ms = self.actors.values().map(Sale::now_ms).min().unwrap_or(0);
        let resolved = onsale_backup::resolve_sales(&mut self.actors, complete_ms, self.now_ms);
        let notes = resolved.map_err(|error| format!("{error:#}"))?;
        tracing::debug!("{notes:#?}");
        Ok(())
    }

    fn step(&mut self) -> Result<(), String> {
        self.now_ms += self.rng.random_range(1..80);
        let script = self.workload.draw(&self.actors, self.now_ms, generators::any);
        self.scripts.push((self.now_ms, script));
        for actor in Vec::from_iter(self.actors.keys().copied()) {
            match self.rng.random_range(0..1_000) {
                0..2 => self.now_ms += DECIDE_WITHIN_MS,
                2..6 => self.restart(actor)?,
                6..12 => {
                    let until_ms = self.now_ms + self.rng.random_range(0..2_500);
                    self.unreachable_until_ms.insert(actor, until_ms);
                }
                12..400 if self.is_reachable(actor) => {
                    let jobs = self.due_jobs(actor);
                    self.scripts.extend(jobs.into_iter().map(|job| (0, job)));
                }
                _ => {}
            }
        }
        for (due_ms, script) in std::mem::take(&mut self.scripts) {
            self.advance(due_ms, script);
        }
        Ok(())
    }

    /// Sends the next commands of a script, and keeps the rest for later.
    fn advance(&mut self, mut due_ms: u64, mut script: Script) {
        while let Some((actor, record)) = script.front() {
            if due_ms > self.now_ms {
                return self.scripts.push((due_ms, script));
            }
            match self.rng.random_range(0..100) {
                0 => return,
                1..30 if !self.is_reachable(*actor) => return,
                1..3 => due_ms = self.now_ms + self.rng.random_range(0..3_000),
                3..25 => due_ms = self.now_ms + 1,
                _ if !self.is_reachable(*actor) => due_ms = self.now_ms + 500,
                // The answer is lost, so the command is sent again.
                25..28 => _ = self.apply(*actor, record),
                _ => match self.apply(*actor, record) {
                    Outcome::Rejected(rejection) if rejection.is_pending() => due_ms = self.now_ms + 100,
                    _ => _ = script.pop_front(),
                },
            }
        }
    }

    fn is_reachable(&self, actor: SaleId) -> bool {
        self.unreachable_until_ms.get(&actor).is_none_or(|until_ms| *until_ms <= self.now_ms)
    }

    fn run_now(&mut self, generator: fn(&Draw<'_>) -> Option<()>) {
        self.run_script(self.workload.draw(&self.actors, self.now_ms, generator));
    }

    fn run_script(&mut self, script: Script) {
        for (actor, record) in script {
            self.apply(actor, &record);
        }
    }

    fn apply(&mut self, actor: SaleId, record: &[u8]) -> Outcome {
        let mut scratch = Scratch::default();
        let request = record::decode(record, &mut scratch).expect("a valid record");
        let sale = self.actors.get_mut(&actor).expect("an actor of the fixture");
        let is_revision = request.command.kind() == onsale_domain::command::CommandKind::RevisePlan;
        let codes = |sale: &Sale| is_revision.then(|| super::inventory::codes(sale));
        let before = codes(sale);
        let outcome = self.monitor.apply(actor, sale, self.now_ms, &request, record::reference(record));
        assert_eq!(codes(sale), before, "a revision has changed tickets");
        if matches!(outcome, Outcome::Done(_)) {
            *self.report.entry(format!("{:?}", request.command.kind())).or_default() += 1;
        }
        outcome
    }

    /// Replaces an actor with what its snapshot holds.
    fn restart(&mut self, actor: SaleId) -> Result<(), String> {
        let state = self.actors[&actor].export();
        let decoded = chapters::read(&chapters::write(&state)).map_err(|error| error.to_string());
        let restored = decoded.and_then(|it| Sale::restore(it).map_err(|error| error.to_string()));
        let restored = restored.map_err(|error| format!("cannot restore {actor:?}: {error}"))?;
        if restored.export() != state {
            return Err(format!("the snapshot of {actor:?} differs from its state"));
        }
        self.actors.insert(actor, restored);
        Ok(())
    }

    /// Stops the faults, lets all work end, and asks the oracle.
    pub(crate) fn finish(&mut self, has_lost_data: bool) -> Result<(), String> {
        self.unreachable_until_ms.clear();
        for (_, script) in std::mem::take(&mut self.scripts) {
            self.run_script(script);
        }
        for _ in 0..ROUNDS_MAX {
            self.now_ms += 1_000;
            for actor in fixture::actors() {
                for job in self.due_jobs(actor) {
                    self.run_script(job);
                }
            }
            self.run_now(generators::run_admin_tasks);
            // A round's last command may have expired a transfer, whose sweep releases the rest of its basket.
            let has_sweep = self.actors.values().any(|it| it.is_sweep_due(self.now_ms));
            if !has_sweep && oracle::unfinished(&self.actors).is_none() {
                break;
            }
        }
        let mut violations = oracle::check(&self.actors, &self.workload.intents.borrow(), has_lost_data);
        violations.extend(self.monitor.check(has_lost_data));
        for outcome in oracle::outcomes(&self.actors) {
            *self.report.entry(outcome).or_default() += 1;
        }
        if violations.is_empty() {
            return Ok(());
        }
        tracing::debug!("{:?}", Vec::from_iter(oracle::discrepancies(&self.actors)));
        Err(violations.join("\n"))
    }
}
