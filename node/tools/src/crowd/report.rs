//! Formats the simulation's results as a Markdown table that is also readable in a terminal.

use super::people::{Crowd, Kind};
use super::simulation::{Fans, Tally};

const TOUTS: [Kind; 4] = [Kind::Script, Kind::Farm, Kind::Bought, Kind::Reseller];
const HEADINGS: [&str; 14] = [
    "setting",
    "touts",
    "scripts",
    "farms",
    "bought",
    "resellers",
    "if bots wait",
    "if fakes sign in",
    "regulars",
    "newcomers",
    "excluded",
    "slowed",
    "no seats",
    "minutes",
];
const LEGEND: &str = "\
touts: percentage of tickets bought by scripts, farms, bought identities and resellers together
if bots wait: the touts' percentage if bots delay using their passes, so that more visitors are admitted
if fakes sign in: the touts' percentage if scripts and farms have an inbox for each fake visitor
regulars, newcomers: percentage of returning and first-time fans who got tickets
excluded: percentage of fans who could not join the waiting room
slowed: percentage of fans who waited in the slow lane
no seats: percentage of fans who were admitted but found no seats
minutes: time from the opening to the last purchase
";

pub struct Row {
    pub setting: &'static str,
    /// The results if bots buy as soon as they are admitted.
    pub at_once: Tally,
    /// The results if bots delay using their passes.
    pub lying_low: Tally,
    /// The results if every fake visitor has an email address.
    pub with_emails: Tally,
}

impl Tally {
    /// Returns the share of the sold tickets that touts got.
    pub(crate) fn touts_share(&self) -> f64 {
        TOUTS.iter().map(|kind| self.share(*kind)).sum()
    }

    pub fn share(&self, kind: Kind) -> f64 {
        ratio(self.tickets[kind as usize], self.tickets.iter().sum())
    }

    pub(crate) fn fan_share(&self, count: u64) -> f64 {
        ratio(count, self.regulars.total + self.newcomers.total)
    }
}

fn ratio(count: u64, total: u64) -> f64 {
    count as f64 / total.max(1) as f64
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
    let success_rate = |fans: Fans| ratio(fans.bought, fans.total);
    let mut shares = vec![tally.touts_share()];
    shares.extend(TOUTS.map(|kind| tally.share(kind)));
    shares.extend([
        row.lying_low.touts_share(),
        row.with_emails.touts_share(),
        success_rate(tally.regulars),
        success_rate(tally.newcomers),
        tally.fan_share(tally.excluded),
        tally.fan_share(tally.slowed),
        tally.fan_share(tally.found_no_seats),
    ]);
    let minutes = ratio(tally.selling_ms, tally.runs * 60_000);
    let values = shares.iter().map(|share| 100.0 * share).chain([minutes]);
    let mut cells = vec![row.setting.to_owned()];
    cells.extend(values.map(|value| format!("{value:.1}")));
    cells
}

fn line(cells: &[String]) -> String {
    let padded = cells.iter().zip(HEADINGS).skip(1);
    let values: Vec<String> = padded.map(|(cell, heading)| format!("{cell:>width$}", width = heading.len())).collect();
    format!("| {:23} | {} |\n", cells[0], values.join(" | "))
}
