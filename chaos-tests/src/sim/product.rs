//! Runs the workload of `crate::product` in a simulated cluster. Its scripts enter through the nodes' gateways, and the
//! real relays, timers and resolver do the rest.

pub mod outage;
mod restore;

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use onsale_core::ids::SaleId;
use onsale_domain::Sale;
use rand::rngs::StdRng;
use rand::seq::IndexedRandom as _;
use rand::{RngExt as _, SeedableRng as _};
use tokio::sync::oneshot::Receiver;
use tokio::sync::oneshot::error::TryRecvError;

use super::computer::{NodeHandle, START_MS};
use super::coverage::{Activity, Counts};
use super::plan::Plan;
use super::setup;
use super::simulator::Simulator;
use super::verdict::Replica;
use crate::product::draw::{Draw, Workload};
use crate::product::fixture::{self, ORGANISER};
use crate::product::{Actors, bank, generators, oracle};

const SEED: u64 = 0x7363_7269_7074_0000;
const SCRIPTS_MAX: usize = 12;
const ATTEMPTS_MAX: usize = 3;
const CALL_TIMEOUT: Duration = Duration::from_secs(15);
/// Longer than the timeouts of a transaction and of an abandoned import together.
const FINISH_TIMEOUT: Duration = Duration::from_secs(90);
/// The other holds of a basket that awaits a transfer outlast its first one by this time.
const BASKET_MARGIN: Duration = Duration::from_secs(60);
const POLL_INTERVAL: Duration = Duration::from_millis(100);

pub(crate) struct ProductClients {
    shared: Shared,
    rng: StdRng,
    running: Vec<Receiver<()>>,
    next_at: Duration,
    /// The simulated times at which scripts began.
    starts_ms: Vec<u64>,
}

/// The workload, and the state in which it last saw each actor.
#[derive(Clone)]
struct Shared(Arc<Mutex<(Workload, Actors)>>);

impl ProductClients {
    /// Creates the events and their organiser, and shares the offers.
    pub(crate) fn set_up(sim: &mut Simulator, plan: &Arc<Plan>) -> Result<ProductClients, String> {
        for SaleId(event) in fixture::events() {
            setup::create_sale(sim, plan, event)?;
        }
        setup::retry(sim, "the organiser exists", |sim| {
            sim.run_on(1, CALL_TIMEOUT, |handle| async move { handle.organisers.ensure(ORGANISER).await.is_ok() })
        })?;
        let mut clients = ProductClients {
            shared: Shared(Arc::new(Mutex::new((Workload::new(plan.seed), Actors::new())))),
            rng: StdRng::seed_from_u64(plan.seed ^ SEED),
            running: Vec::new(),
            next_at: Duration::ZERO,
            starts_ms: Vec::new(),
        };
        setup::retry(sim, "all actors exist", |sim| {
            let actors = clients.read_all(sim)?;
            Ok(Some(fixture::actors().all(|id| actors.contains_key(&id))))
        })?;
        clients.start(sim, |d| generators::open_events(d).and(generators::share_offers(d)));
        clients.finish(sim)?;
        Ok(clients)
    }

    /// Starts a random script, if one is due.
    pub fn tick(&mut self, sim: &Simulator) {
        if sim.elapsed() >= self.next_at {
            let pause_ms = self.rng.random_range(0..sim.plan().fault_phase.as_millis() as u64 / 40);
            self.next_at = sim.elapsed() + Duration::from_millis(pause_ms);
            if self.count_running() < SCRIPTS_MAX {
                self.starts_ms.push(sim.now.ms());
                self.start(sim, generators::any);
            }
        }
    }

    fn start(&mut self, sim: &Simulator, generator: impl FnOnce(&Draw<'_>) -> Option<()> + Send + 'static) {
        let Some(&node) = sim.running_nodes().choose(&mut self.rng) else {
            return;
        };
        let (shared, now_ms) = (self.shared.clone(), START_MS + sim.now.ms());
        self.running.push(sim.spawn_on(node, move |handle| async move {
            shared.refresh(&handle).await;
            let script = {
                let (workload, actors) = &*shared.lock();
                workload.draw(actors, now_ms, generator)
            };
            for (actor, record) in script {
                for _ in 0..ATTEMPTS_MAX {
                    if setup::submit_record(&handle, actor, record.clone()).await.is_some() {
                        break;
                    }
                    tokio::time::sleep(POLL_INTERVAL).await;
                }
            }
        }));
    }

    fn count_running(&mut self) -> usize {
        self.running.retain_mut(|it| it.try_recv() == Err(TryRecvError::Empty));
        self.running.len()
    }

    /// Returns the newest state of each actor on the running nodes.
    fn read_all(&self, sim: &mut Simulator) -> Result<Actors, String> {
        // A forced takeover may have lost what was seen before.
        self.shared.lock().1.clear();
        for node in sim.running_nodes() {
            let shared = self.shared.clone();
            sim.run_on(node, CALL_TIMEOUT, |handle| async move { shared.refresh(&handle).await })?;
        }
        Ok(self.shared.lock().1.clone())
    }

    /// Waits until the scripts have ended, and no message or transaction is under way.
    pub(crate) fn finish(&mut self, sim: &mut Simulator) -> Result<(), String> {
        let deadline = sim.elapsed() + FINISH_TIMEOUT;
        let mut pause = POLL_INTERVAL;
        loop {
            if !sim.run_until(FINISH_TIMEOUT, |_| self.count_running() == 0)? {
                return Err("a script does not end".into());
            }
            sim.run_for(pause)?;
            let actors = self.read_all(sim)?;
            let has_margin = actors
                .values()
                .flat_map(Sale::holds)
                .any(|hold| Duration::from_millis(hold.deadline_ms.saturating_sub(hold.placed_at_ms)) >= BASKET_MARGIN);
            let now_ms = START_MS + sim.now.ms();
            let has_reopened = actors.values().any(|it| !bank::reopened_holds(it, now_ms).is_empty());
            match oracle::unfinished(&actors) {
                None if has_reopened && sim.elapsed() <= deadline => self.start(sim, bank::release_reopened_holds),
                None if has_margin => return sim.run_for(BASKET_MARGIN),
                None => return Ok(()),
                Some(work) if sim.elapsed() > deadline => return Err(work),
                Some(_) => self.start(sim, generators::run_admin_tasks),
            }
            pause += POLL_INTERVAL;
        }
    }

    /// Carries out the series updates that arrive after `finish`, when the resolver of a takeover reaches an event late.
    pub(crate) fn finish_late_updates(&mut self, sim: &mut Simulator) -> Result<(), String> {
        let has_update = |sale: &Sale| sale.next_series_update().is_some();
        if self.count_running() == 0 && self.read_all(sim)?.values().any(has_update) {
            self.start(sim, generators::run_admin_tasks);
        }
        Ok(())
    }

    /// Checks the final state, and then restores from logs that end at different times.
    pub fn check(&mut self, sim: &Simulator, replicas: &[Replica], coverage: &mut Counts) -> Vec<String> {
        let (actors, workload) = (actors_of(replicas), self.shared.lock().0.clone());
        let has_lost_data = sim.monitor.lost_ms().is_some();
        let mut violations = oracle::check(&actors, &workload.intents.borrow(), has_lost_data);
        count(oracle::outcomes(&actors), coverage);
        if violations.is_empty() {
            let restored = restore::check(sim, &workload, &self.starts_ms, &mut self.rng, coverage);
            violations.extend(restored.err().map(|error| format!("{error:#}")));
        }
        violations
    }
}

impl Shared {
    fn lock(&self) -> MutexGuard<'_, (Workload, Actors)> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Copies the actors of which the node has a newer state.
    async fn refresh(&self, handle: &NodeHandle) {
        for actor in fixture::actors().filter_map(|id| handle.sales.actor(id)) {
            let seen_ms = self.lock().1.get(&actor.id()).map(Sale::now_ms);
            let read = actor.read(move |sale| (Some(sale.now_ms()) > seen_ms).then(|| sale.clone()));
            if let Ok(Some(sale)) = read.await {
                self.lock().1.insert(actor.id(), sale);
            }
        }
    }
}

/// Returns the workload's actors from replicas that agree.
pub(crate) fn actors_of(replicas: &[Replica]) -> Actors {
    let first = fixture::actors().filter_map(|id| {
        let state = replicas.iter().find(|it| it.sale == id.0)?.state.clone()?;
        Some((id, Sale::restore(*state).ok()?))
    });
    first.collect()
}

fn count(outcomes: impl IntoIterator<Item = String>, coverage: &mut Counts) {
    for activity in outcomes.into_iter().filter_map(|it| Activity::by_name(&it)) {
        coverage.add(activity, 1);
    }
}
