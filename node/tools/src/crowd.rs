//! `onsale simulate-crowd`: estimates the share of an event's tickets that touts (scalpers) get under each setting.
//!
//! The same crowd is simulated in virtual time under each setting. The defaults, the sale, the waiting room, admission,
//! the limits per email address and risk scoring are the product's own code. Fans, touts and their sign-ins are
//! modelled in `people` and `screening`.

mod people;
mod report;
mod screening;
mod setting;
mod simulation;

use people::Crowd;
use setting::Setting;
use simulation::{Tactic, Tally};

#[derive(clap::Args, Debug)]
pub struct Args {
    #[command(flatten)]
    crowd: Crowd,
    /// Number of simulation runs for each setting. The report shows their mean.
    #[arg(long, default_value_t = 3, value_parser = clap::value_parser!(u64).range(1..=100))]
    runs: u64,
}

pub fn run(args: Args) -> anyhow::Result<()> {
    let Args { crowd, runs } = args;
    let mut rows = Vec::new();
    for setting in setting::ALL {
        rows.push(report::Row {
            setting: setting.name,
            at_once: simulate(&crowd, &setting, Tactic::AtOnce, runs)?,
            lying_low: simulate(&crowd, &setting, Tactic::LieLow, runs)?,
            with_emails: simulate(&crowd, &setting, Tactic::FakeEmails, runs)?,
        });
    }
    crate::print(&report::write(&crowd, &rows))
}

/// Sums the results of several runs with one setting. A given run has the same fans under all settings.
fn simulate(crowd: &Crowd, setting: &Setting, tactic: Tactic, runs: u64) -> anyhow::Result<Tally> {
    let mut tally = Tally::default();
    for seed in 0..runs {
        simulation::run(crowd, setting, tactic, seed, &mut tally)?;
    }
    Ok(tally)
}

#[cfg(test)]
mod tests;
