//! `onsale ctl rehearse`: runs or shows an event's rehearsal, and fails if a step did.

use anyhow::{Context as _, ensure};
use clap::Args;
use onsale_api::rehearsal::{RehearsalReport, RehearsalStep, RehearsalVerdict, StartRehearsal};
use onsale_core::ids::SaleId;

use crate::client::Client;
use crate::{Output, api};

#[derive(Args, Debug)]
pub struct Rehearse {
    /// Event ID or unique name.
    #[arg(value_name = "EVENT")]
    event: SaleId,
    /// The recipient of the test email. Defaults to you, or else the address in the organiser's profile.
    #[arg(long, value_name = "ADDRESS")]
    to: Option<String>,
    /// The selector of the sender's DKIM key. Defaults to trying common ones.
    #[arg(long, value_name = "SELECTOR", conflicts_with = "last")]
    dkim_selector: Option<String>,
    /// Show the latest result without running again. Exits with 1 if it is out of date.
    #[arg(long, conflicts_with = "to")]
    last: bool,
    /// Also exit with 1 if a step is not proven.
    #[arg(long)]
    strict: bool,
}

pub fn run(client: &Client, options: Rehearse, json: bool) -> anyhow::Result<()> {
    let event_id = options.event;
    let report: RehearsalReport = if options.last {
        client.send(&api::GetRehearsal { event_id, query: Default::default() })?
    } else {
        let (to, dkim_selector) = (options.to.unwrap_or_default(), options.dkim_selector.unwrap_or_default());
        let start = serde_json::to_vec(&StartRehearsal { to, dkim_selector, ..Default::default() })?;
        client.send(&api::RehearseSale { event_id, file: start.into() })?
    };
    let summary = &report.summary;
    let at =
        summary.rehearsed_at.as_ref().context("the event has not been rehearsed. Run this command without --last")?;
    let text = format!(
        "{}\n{} passed, {} failed, {} not proven ({})",
        String::from_iter(report.steps.iter().map(lines)),
        summary.passed,
        summary.failed,
        summary.not_proven,
        crate::venue_time::show(at),
    );
    crate::print(Output::new(&report, text)?, json)?;
    ensure!(!summary.is_stale, "this result is out of date. Rehearse again");
    ensure!(summary.failed == 0, "the rehearsal failed. Apply the remedies, and rehearse again");
    ensure!(
        !options.strict || summary.not_proven == 0,
        "some steps are not proven, which --strict counts as a failure"
    );
    Ok(())
}

fn lines(step: &RehearsalStep) -> String {
    let verdict = match step.verdict {
        RehearsalVerdict::Passed => "passed",
        RehearsalVerdict::Failed => "FAILED",
        RehearsalVerdict::NotProven => "not proven",
    };
    let separator = if step.account.is_empty() { "" } else { ": " };
    let mut text = format!("{verdict:12}{}{separator}{}\n", step.account, step.title);
    for line in [&step.cause, &step.remedy, &step.note] {
        if !line.is_empty() {
            text += &format!("{:14}{line}\n", "");
        }
    }
    text
}
