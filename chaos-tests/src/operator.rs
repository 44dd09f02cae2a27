//! A seeded operator, who follows the manuals on real nodes that sell and crash meanwhile. `bin/operator` runs it.
//!
//! ```text
//! maintenance, disasters, faults ──► fleet     processes, clocks, configuration files and `onsale ctl`
//!                   buyer, audit ──► shop      the partner's gRPC and the gates
//!                                └─► purchase  what each buyer was told
//!                          staff ──► script    plays the `features`, with a `browser` and `mocks`
//!                                └─► state     compares the state before and after a routine
//! ```
//!
//! A seed fixes the routines, their variants and the crashes. Timing is the machine's.

mod audit;
mod browser;
mod buyer;
mod disasters;
mod faults;
mod features;
mod fleet;
mod maintenance;
mod network;
mod purchase;
mod script;
mod shop;
mod staff;
mod state;

use std::collections::BTreeMap;
use std::fmt;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::{Duration, Instant};

use anyhow::{Context as _, Result};
use clap::ValueEnum;
use cluster::components::WallClock as _;
use rand::rngs::StdRng;
use rand::seq::IndexedRandom as _;
use rand::{RngExt as _, SeedableRng as _};
use tools::load::connect::MachineClock;

use crate::procs::facility::fake_time;
use buyer::{Buyer, Crowd};
pub use features::Features;
use fleet::{Command, Fleet};
use shop::Shop;
use staff::Staff;

const ROUTINES_PER_SEED: usize = 3;
/// The limit of every wait. Only a failing seed reaches it, also on a busy machine.
const PATIENCE: Duration = Duration::from_secs(120);

/// A procedure from the manuals, or a fault. Each begins and ends with three active nodes.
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
pub fn draw(seed: u64, among: &[Routine]) -> Vec<Routine> {
    let mut rng = StdRng::seed_from_u64(seed);
    let drawn = (0..ROUTINES_PER_SEED).filter_map(|_| among.choose(&mut rng));
    drawn.copied().collect()
}

/// Runs one seed in an empty directory, with an audit after each routine. The error is the first violation.
pub fn run(
    seed: u64,
    routines: &[Routine],
    programs: &Programs,
    features: &Arc<Features>,
    directory: &Path,
) -> Result<Tally> {
    let mut operator =
        Operator::start(seed, routines, programs, features, directory).context("setup")?;
    for routine in routines {
        operator.perform(*routine).context(*routine)?;
    }
    operator.final_audit().context("final audit")?;
    Ok(operator.tally)
}

struct Operator {
    rng: StdRng,
    fleet: Fleet,
    shop: Arc<Shop>,
    crowd: Crowd,
    staff: Staff,
    /// Buys when a routine needs an order at a certain step.
    clerk: Buyer,
    /// Email addresses that the cluster must have, and those that it must not have any more.
    people: Vec<String>,
    erased: Vec<String>,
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
        // The release has known faults in the other routines.
        let first = routines
            .iter()
            .find(|it| !matches!(it, Move | Erase | Shed));
        let released = programs
            .released
            .as_ref()
            .filter(|_| first == Some(&Upgrade));
        let installed = released.unwrap_or(&programs.current);
        let shifts_clocks = routines.iter().any(|it| matches!(it, Clock | SingleClock));
        let library =
            shifts_clocks.then(|| fake_time().context("cannot shift clocks: install libfaketime"));
        let fleet = Fleet::found(
            &programs.current,
            installed,
            library.transpose()?,
            directory,
        )?;
        let shop = Arc::new(Shop::open(&fleet)?);
        let [mut clerk, buyers @ ..] = [(); 3].map(|()| Buyer::new(&shop, rng.random()));
        let erasures = routines
            .iter()
            .filter(|it| matches!(it, Erase | RestoreEarlier));
        let people = (0..=erasures.count()).map(|_| clerk.buy_with_email());
        let mut operator = Operator {
            staff: Staff::new(features, &fleet.network, &shop, &mut rng)?,
            people: people.collect::<Result<_>>()?,
            erased: Vec::new(),
            crowd: Crowd::new(&shop, buyers.into()),
            tally: Tally::new(),
            rng,
            fleet,
            shop,
            clerk,
        };
        operator.play(1, "setup")?;
        operator.make_changes("changes by staff")?;
        Ok(operator)
    }

    fn perform(&mut self, routine: Routine) -> Result<()> {
        self.note(&format!("routine {routine}"));
        self.crowd.admit();
        self.crowd.rush()?;
        match routine {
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
        }?;
        self.fleet.await_redundancy()?;
        self.crowd.finish()?;
        self.audit()?;
        self.compare_state(routine)?;
        if self.rng.random_bool(0.2) {
            self.make_changes("changes by staff")?;
        }
        Ok(())
    }

    /// Repeats a command of `onsale ctl` until it succeeds. A node may crash during the first attempt.
    fn ctl(&mut self, words: &str) -> Result<String> {
        self.ctl_unless(words, None)
    }

    /// Works like `ctl`. A repeated attempt may also be refused with the words `done`, if an earlier one took effect.
    fn ctl_unless(&mut self, words: &str, done: Option<&str>) -> Result<String> {
        let asked = self.any_member();
        let first = self.begin_amid_crash(asked, words)?;
        self.fleet.finish(first).or_else(|_| {
            self.fleet.until(&format!("`{words}` succeeds"), |fleet| {
                match fleet.ctl(asked, words) {
                    Err(error) if done.is_some_and(|done| error.to_string().contains(done)) => {
                        Ok(String::new())
                    }
                    outcome => outcome,
                }
            })
        })
    }

    /// Starts a command of `onsale ctl`, and sometimes kills and restarts a node while it runs.
    fn begin_amid_crash(&mut self, asked: u64, words: &str) -> Result<Command> {
        let victim = self.any_member();
        let command = self.fleet.begin_ctl(asked, words)?;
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

    /// Draws whether a variant of a routine happens, and counts it.
    fn sometimes(&mut self, probability: f64, variant: &str) -> bool {
        let happens = self.rng.random_bool(probability);
        if happens {
            self.note(variant);
        }
        happens
    }

    fn note(&mut self, what: &str) {
        self.fleet.log(&format!("# {what}"));
        *self.tally.entry(what.into()).or_default() += 1;
    }
}

/// Repeats an attempt, less and less often, until it succeeds. An outer error ends the wait at once.
fn until<T>(goal: &str, mut attempt: impl FnMut() -> Result<Result<T>>) -> Result<T> {
    let begun = Instant::now();
    loop {
        match attempt()? {
            Ok(value) => return Ok(value),
            Err(error) if begun.elapsed() > PATIENCE => {
                return Err(error.context(format!("timed out waiting until {goal}")));
            }
            Err(_) => std::thread::sleep(
                Duration::from_millis(50) + begun.elapsed().min(PATIENCE / 10) / 4,
            ),
        }
    }
}

fn now_ms() -> u64 {
    MachineClock.now_ms()
}
