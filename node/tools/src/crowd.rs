//! `onsale simulate-crowd`: which share of an event's tickets touts get under each setting.
//!
//! One crowd meets a ladder of settings in virtual time. The sale, its waiting room, the pace of admission and the
//! judging of addresses and devices are the product's own code. People, touts and shops are a model (`people`, `door`).

mod door;
mod night;
mod people;
mod report;
mod setting;

use std::io::Write as _;

use night::{Tactic, Tally};
use people::Crowd;
use setting::Setting;

#[derive(clap::Args, Debug)]
pub struct Args {
    #[command(flatten)]
    crowd: Crowd,
    /// Number of simulation runs for each setting. The report shows their mean.
    #[arg(long = "runs", alias = "nights", value_name = "RUNS")]
    #[arg(default_value_t = 3, value_parser = clap::value_parser!(u64).range(1..=100))]
    nights: u64,
}

pub fn run(args: Args) -> anyhow::Result<()> {
    let Args { crowd, nights } = args;
    let mut rows = Vec::new();
    for setting in setting::ladder() {
        rows.push(report::Row {
            setting: setting.name,
            at_once: simulate(&crowd, &setting, Tactic::AtOnce, nights)?,
            lying_low: simulate(&crowd, &setting, Tactic::LieLow, nights)?,
        });
    }
    match std::io::stdout().write_all(report::write(&crowd, &rows).as_bytes()) {
        Err(error) if error.kind() == std::io::ErrorKind::BrokenPipe => Ok(()),
        written => Ok(written?),
    }
}

/// Adds up the nights of one setting. Each night has the same fans under all settings.
fn simulate(
    crowd: &Crowd,
    setting: &Setting,
    tactic: Tactic,
    nights: u64,
) -> anyhow::Result<Tally> {
    let mut tally = Tally::default();
    for seed in 0..nights {
        night::run(crowd, setting, tactic, seed, &mut tally)?;
    }
    Ok(tally)
}

#[cfg(test)]
mod tests;
