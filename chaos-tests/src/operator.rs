//! Runs the manual's operating procedures, called *routines*, on real nodes that keep selling and sometimes crash.
//! `bin/operator` is the entry point.
//!
//! ```text
//! maintenance, disasters, faults ──► fleet     processes, clocks, configuration files and `onsale ctl`
//!             tail, buyer, audit ──► shop      the partner's gRPC calls and the gates
//!                                └─► purchase  what was acknowledged to each buyer
//!                          staff ──► script    runs the scripts of `features`, with a `browser` and mock servers
//!                                └─► state     compares the state before and after a routine
//! ```
//!
//! A seed determines the routines, their variants and the crashes, but not the timing. Odd seeds have five nodes, which
//! share three replicas of each group, and even seeds have three.

mod audit;
mod browser;
mod buyer;
mod disasters;
mod faults;
mod features;
mod feed;
mod fleet;
mod maintenance;
mod network;
mod purchase;
mod script;
mod shop;
mod staff;
mod state;
mod tail;

use std::collections::BTreeMap;
use std::fmt;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::{Duration, Instant};

use anyhow::{Context as _, Result};
use clap::ValueEnum;
use onsale_cluster::components::WallClock as _;
use onsale_tools::load::connect::MachineClock;
use rand::rngs::StdRng;
use rand::seq::IndexedRandom as _;
use rand::{RngExt as _, SeedableRng as _};

use crate::procs::facility::fake_time;
use buyer::{Buyer, Crowd};
pub use features::Features;
use fleet::{Command, Fleet};
use shop::Shop;
use staff::Staff;

const ROUTINES_PER_SEED: usize = 3;
/// The timeout of every wait. It is long enough that only a failing seed reaches it, even on a busy machine.
const TIMEOUT: Duration = Duration::from_secs(120);

/// The number of nodes that each have every group.
const SMALL: usize = 3;
/// A number of nodes that exceeds the number of replicas.
const LARGE: usize = 5;

/// A procedure from the manuals, or a fault.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum Routine {
    Drain,
    Promote,
    Replace,
    Remove,
    Restore,
    RestoreEarlier,
    Recover,
    TakeOver,
    ForceTakeOver,
    Move,
    Erase,
    Shed,
    Upgrade,
    RotateKey,
    Clock,
    SingleClock,
    Partition,
    Replicas,
}

impl Routine {
    /// Returns the number of nodes with which the routine begins, in a cluster that usually has `usual`.
    fn size(self, usual: usize) -> usize {
        use Routine::*;
        match self {
            Drain | Promote | Replace | Restore | RestoreEarlier | Move | Erase | Shed | Upgrade | RotateKey => usual,
            Replicas => LARGE,
            // These go down to one or two nodes, need three spare machines, or make any node an event's leader.
            Remove | Recover | SingleClock | TakeOver | ForceTakeOver | Clock | Partition => SMALL,
        }
    }
}

impl fmt::Display for Routine {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.to_possible_value().ok_or(fmt::Error)?.get_name())
    }
}

/// The programs under test.
pub struct Programs {
    pub current: PathBuf,
    /// The release from which `upgrade` starts. Without it, a rollout only restarts the nodes.
    pub released: Option<PathBuf>,
}

/// Counts of what was done and checked, by name.
pub type Tally = BTreeMap<String, usize>;

/// Returns the routines of a seed.
pub fn pick_routines(seed: u64, choices: &[Routine]) -> Vec<Routine> {
    let mut rng = StdRng::seed_from_u64(seed);
    let picked = (0..ROUTINES_PER_SEED).filter_map(|_| choices.choose(&mut rng));
    picked.copied().collect()
}

/// Runs one seed in an empty directory, with an audit after each routine. The error is the first violation.
pub fn run(
    seed: u64,
    routines: &[Routine],
    programs: &Programs,
    features: &Arc<Features>,
    directory: &Path,
) -> Result<Tally> {
    let mut operator = Operator::start(seed, routines, programs, features, directory).context("setup")?;
    for routine in routines {
        operator.perform(*routine).context(*routine)?;
    }
    operator.final_audit().context("final audit")?;
    Ok(operator.tally)
}

struct Operator {
    rng: StdRng,
    /// The number of nodes between routines, once they run the current program.
    size: usize,
    fleet: Fleet,
    shop: Arc<Shop>,
    crowd: Crowd,
    staff: Staff,
    feed: feed::Feed,
    /// Buys when a routine needs an order at a certain step.
    buyer: Buyer,
    /// The email addresses that the cluster must still have.
    people: Vec<String>,
    /// The email addresses that must have been erased.
    erased: Vec<String>,
    /// For each cut, the purchase whose payment `buyer` started just after it. See `tail`.
    cut_payments: Vec<usize>,
    tally: Tally,
}

impl Operator {
    fn start(
        seed: u64,
        routines: &[Routine],
        programs: &Programs,
        features: &Arc<Features>,
        directory: &Path,
    ) -> Result<Operator> {
        use Routine::{Clock, Erase, Move, RestoreEarlier, Shed, SingleClock, Upgrade};
        let mut rng = StdRng::seed_from_u64(!seed);
        // The old release has known bugs in most routines. Start on it only if nothing but safe ones precede `Upgrade`.
        let is_safe = |routine: &Routine| matches!(routine, Move | Erase | Shed);
        let upgrades_in_time = routines.iter().find(|it| !is_safe(it)) == Some(&Upgrade);
        let released = programs.released.as_ref().filter(|_| upgrades_in_time);
        let installed = released.unwrap_or(&programs.current);
        let shifts_clocks = routines.iter().any(|it| matches!(it, Clock | SingleClock));
        let library = shifts_clocks.then(|| fake_time().context("cannot shift clocks: install libfaketime"));
        let libfaketime = library.transpose()?;
        let fleet = Fleet::bootstrap(&programs.current, installed, libfaketime, directory)?;
        let shop = Arc::new(Shop::open(&fleet)?);
        let [mut buyer, buyers @ ..] = [(); 3].map(|()| Buyer::new(&shop, rng.random()));
        // Create one person for each routine that may erase one, and one more who is never erased.
        let erasures = routines.iter().filter(|it| matches!(it, Erase | RestoreEarlier));
        let people = (0..=erasures.count()).map(|_| buyer.buy_with_email());
        let mut operator = Operator {
            staff: Staff::new(features, &fleet.network, &shop, &mut rng)?,
            people: people.collect::<Result<_>>()?,
            erased: Vec::new(),
            cut_payments: Vec::new(),
            feed: feed::Feed::default(),
            crowd: Crowd::new(&shop, buyers.into()),
            tally: Tally::new(),
            size: if seed % 2 == 1 { LARGE } else { SMALL },
            rng,
            fleet,
            shop,
            buyer,
        };
        operator.staff.runner.is_on_release = released.is_some();
        operator.run_script(1, "setup")?;
        if released.is_none() {
            let url = operator.staff.runner.expand("${mock}/orders")?;
            operator.shop.create_webhook(url)?;
            // The first routine must already meet a stored position.
            operator.feed.check(&operator.shop, &[])?;
        }
        operator.make_changes("changes by staff")?;
        Ok(operator)
    }

    fn perform(&mut self, routine: Routine) -> Result<()> {
        self.count_case(&format!("routine {routine}"));
        self.crowd.start();
        self.resize(routine.size(self.usual_size()))?;
        self.count_case(&format!("routines on {} nodes", self.fleet.members.len()));
        self.crowd.burst()?;
        match routine {
            // Each routine is a method in `maintenance`, `disasters` or `faults`.
            Routine::Drain => self.drain(),
            Routine::Promote => self.exchange_machine(),
            Routine::Replace => self.replace_disk(),
            Routine::Remove => self.shrink_to(2).and_then(|()| self.grow()),
            Routine::Restore => self.restore(None),
            Routine::RestoreEarlier => self.restore_earlier(),
            Routine::Recover => self.recover(),
            Routine::TakeOver => self.take_over(),
            Routine::ForceTakeOver => self.force_take_over(),
            Routine::Move => self.move_event(),
            Routine::Erase => self.erase(),
            Routine::Shed => self.shed(),
            Routine::Upgrade => self.upgrade(),
            Routine::RotateKey => self.rotate_key(),
            Routine::Clock => self.jump_clock(),
            Routine::SingleClock => self.jump_single_clock(),
            Routine::Partition => self.partition(),
            Routine::Replicas => self.raise_replicas(),
        }?;
        self.resize(self.usual_size())?;
        self.fleet.await_redundancy()?;
        self.crowd.finish()?;
        self.audit()?;
        self.compare_state(routine)?;
        if self.rng.random_bool(0.2) {
            self.make_changes("changes by staff")?;
        }
        Ok(())
    }

    /// The last release reads only its own replicas, so it stays on three nodes.
    fn usual_size(&self) -> usize {
        if self.fleet.installed == self.fleet.current { self.size } else { SMALL }
    }

    /// Repeats a command of `onsale ctl` until it succeeds. A node may crash during the first attempt.
    fn ctl(&mut self, args: &str) -> Result<String> {
        self.ctl_unless(args, None)
    }

    /// Like `ctl`, but a retry may also fail with the text `done`, which shows that an earlier attempt took effect.
    fn ctl_unless(&mut self, args: &str, done: Option<&str>) -> Result<String> {
        let node = self.any_member();
        let first = self.spawn_with_crash(node, args)?;
        self.fleet.finish(first).or_else(|_| {
            self.fleet.retry_until(&format!("`{args}` succeeds"), |fleet| match fleet.ctl(node, args) {
                Err(error) if done.is_some_and(|done| error.to_string().contains(done)) => Ok(String::new()),
                outcome => outcome,
            })
        })
    }

    /// Starts a command of `onsale ctl`, and sometimes kills and restarts a node while it runs.
    fn spawn_with_crash(&mut self, node: u64, args: &str) -> Result<Command> {
        let victim = self.any_member();
        let command = self.fleet.spawn_ctl(node, args)?;
        if self.sometimes(0.2, "crashes during a command") {
            self.pause(150);
            self.fleet.kill(victim);
            self.pause(1_000);
            self.fleet.start(victim)?;
        }
        Ok(command)
    }

    fn any_member(&mut self) -> u64 {
        self.fleet.members[self.rng.random_range(0..self.fleet.members.len())]
    }

    fn pause(&mut self, ms_max: u64) {
        std::thread::sleep(Duration::from_millis(self.rng.random_range(0..ms_max)));
    }

    /// Randomly decides whether a variant of a routine happens, and counts it.
    fn sometimes(&mut self, probability: f64, variant: &str) -> bool {
        let happens = self.rng.random_bool(probability);
        if happens {
            self.count_case(variant);
        }
        happens
    }

    fn count_case(&mut self, label: &str) {
        self.fleet.log(&format!("# {label}"));
        *self.tally.entry(label.into()).or_default() += 1;
    }
}

/// Retries with backoff until an attempt succeeds. An outer error ends the wait immediately.
fn retry_until<T>(goal: &str, mut attempt: impl FnMut() -> Result<Result<T>>) -> Result<T> {
    let started = Instant::now();
    loop {
        match attempt()? {
            Ok(value) => return Ok(value),
            Err(error) if started.elapsed() > TIMEOUT => {
                return Err(error.context(format!("timed out waiting until {goal}")));
            }
            Err(_) => std::thread::sleep(Duration::from_millis(50) + started.elapsed().min(TIMEOUT / 10) / 10),
        }
    }
}

fn now_ms() -> u64 {
    MachineClock.now_ms()
}
