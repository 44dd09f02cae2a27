//! The report of simulated nights: a table in Markdown that also reads in a terminal.

use super::night::{Fans, Tally};
use super::people::{Crowd, Kind};

const TOUTS: [Kind; 4] = [Kind::Script, Kind::Farm, Kind::Bought, Kind::Reseller];
const HEADINGS: [&str; 12] = [
    "setting",
    "touts",
    "scripts",
    "farms",
    "bought",
    "resellers",
    "if bots wait",
    "regulars",
    "newcomers",
    "excluded",
    "no seats",
    "minutes",
];
const LEGEND: &str = "\
touts: percentage of tickets bought by scripts, farms, bought identities and resellers together
if bots wait: the touts' percentage if bots delay using their passes, so that more visitors are admitted
regulars, newcomers: percentage of returning and first-time fans who got tickets
excluded: percentage of fans who could not join the waiting room
no seats: percentage of fans who were admitted but found no seats
minutes: time from the opening to the last purchase
";

pub struct Row {
    pub setting: &'static str,
    pub at_once: Tally,
    pub lying_low: Tally,
}

impl Tally {
    /// Returns the share of the sold tickets that touts got.
    pub fn touts_share(&self) -> f64 {
        TOUTS.iter().map(|kind| self.share(*kind)).sum()
    }

    pub fn share(&self, kind: Kind) -> f64 {
        part(self.tickets[kind as usize], self.tickets.iter().sum())
    }

    pub fn of_fans(&self, count: u64) -> f64 {
        part(count, self.regulars.came + self.newcomers.came)
    }
}

fn part(some: u64, all: u64) -> f64 {
    some as f64 / all.max(1) as f64
}

pub fn write(crowd: &Crowd, rows: &[Row]) -> String {
    let lines = rows.iter().map(|row| line(&cells(row)));
    format!(
        "Touts and their bought identities are {:.1}% of the real \
         people.\n\n{}{}{}\n{LEGEND}",
        100.0 * crowd.touts_share_of_persons(),
        line(&HEADINGS.map(str::to_owned)),
        line(&HEADINGS.map(|_| "---".to_owned())),
        lines.collect::<String>(),
    )
}

fn cells(row: &Row) -> Vec<String> {
    let tally = &row.at_once;
    let luck = |fans: Fans| part(fans.bought, fans.came);
    let mut shares = vec![tally.touts_share()];
    shares.extend(TOUTS.map(|kind| tally.share(kind)));
    shares.extend([
        row.lying_low.touts_share(),
        luck(tally.regulars),
        luck(tally.newcomers),
        tally.of_fans(tally.shut_out),
        tally.of_fans(tally.let_in_for_nothing),
    ]);
    let minutes = part(tally.selling_ms, tally.nights * 60_000);
    let figures = shares.iter().map(|share| 100.0 * share).chain([minutes]);
    let mut cells = vec![row.setting.to_owned()];
    cells.extend(figures.map(|figure| format!("{figure:.1}")));
    cells
}

fn line(cells: &[String]) -> String {
    let padded = cells.iter().zip(HEADINGS).skip(1);
    let figures: Vec<String> = padded
        .map(|(cell, heading)| format!("{cell:>width$}", width = heading.len()))
        .collect();
    format!("| {:23} | {} |\n", cells[0], figures.join(" | "))
}
