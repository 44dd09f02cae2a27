//! `onsale ctl orders reinstate`: brings back what `gap.json` lists, reports what no longer fits, and keeps the seats of
//! such orders from sale. Lines that a restore wrote come from its recordings; others are entered as purchases.

mod recorded;

use std::path::PathBuf;
use std::time::Duration;

use anyhow::{Context as _, bail};
use onsale_api::gap::{Gap, Line};
use onsale_api::problem::Problem;
use onsale_api::requests::{Acknowledged, Reinstate, ReinstatedSeats};
use onsale_api::responses::Reinstated;
use serde::Serialize;
use serde::de::DeserializeOwned;

use super::{Shown, files};
use crate::client::Client;

/// The attempts at one call while a leader changes or a move ends.
const ATTEMPTS: u32 = 120;

const NEW_CODES: &str = "its tickets have new codes: send them to the buyer";

#[derive(clap::Args, Debug)]
pub struct Args {
    /// Path of `gap.json` in the restored data directory.
    pub gap: PathBuf,
    /// Report what would be reinstated, without changing anything.
    #[arg(long)]
    pub dry_run: bool,
    /// Also reinstate orders that cannot keep their ticket codes. You must send their buyers the new codes.
    #[arg(long)]
    pub allow_new_codes: bool,
    /// Also reinstate manually added lines whose price has changed, at the current price, unless they were paid through
    /// a provider.
    #[arg(long)]
    pub at_any_price: bool,
}

#[derive(Default, Serialize)]
struct Report {
    reinstated: usize,
    already_so: usize,
    /// Orders that are back, but whose tickets have other codes.
    new_codes: Vec<Remark>,
    unfit: Vec<Remark>,
    dry_run: bool,
    /// Lines without a recording, which a dry run cannot try.
    untried: usize,
    /// Changes that have no line: scans, names, open payments and transfers.
    other_changes: usize,
    repeat_erasures: bool,
}

#[derive(Default, Serialize)]
struct Remark {
    partner_id: u32,
    channel: u16,
    event_id: u64,
    /// Of the order, or of a hold that was released.
    id: String,
    /// Those of an order that was confirmed, each as SECTION:FIRST-LAST.
    seats: Vec<String>,
    why: String,
    /// The seats that are blocked for it.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    kept: Vec<String>,
    /// Its other places, each with the reason.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    not_kept: Vec<String>,
}

pub fn run(client: &Client, args: &Args, json: bool) -> anyhow::Result<Shown> {
    anyhow::ensure!(
        !client.has_idempotency_key(),
        "--idempotency-key covers one change, but this command makes several. Omit it: the \
         command is safe to repeat"
    );
    let gap: Gap = files::read(&args.gap)?;
    let channels = gap.channels.into_iter();
    let mut lines: Vec<Line> = channels.flat_map(|channel| channel.lines).collect();
    // What frees seats comes first. Orders come in their old sequence, which gives them their old numbers.
    lines.sort_by_key(|line| {
        let what = &line.what;
        (
            line.event_id,
            what.told.min(Acknowledged::Confirmed),
            what.number.unwrap_or(u32::MAX),
        )
    });
    let mut report = Report {
        dry_run: args.dry_run,
        ..Report::default()
    };
    let reapplied = recorded::reapply(client, &gap.recordings, lines, args, &mut report);
    let mut lines = reapplied.context(
        "stopped early, so the seats of lost orders may be on sale. Run the command again",
    )?;
    if args.dry_run {
        report.untried = std::mem::take(&mut lines).len();
    }
    for (done, mut line) in lines.into_iter().enumerate() {
        if let Some(price) = &mut line.what.price {
            price.may_differ |= args.at_any_price;
        }
        line.what.keep_codes = !args.allow_new_codes;
        let taken =
            enter(client, &line).and_then(|outcome| note(client, &line, outcome, &mut report));
        taken.with_context(|| {
            format!(
                "stopped after {done} lines, so the seats of the other lines may be on \
                 sale. Run the command again"
            )
        })?;
    }
    let shown = Shown::new(&report, report.text())?;
    if report.unfit.is_empty() {
        let is_unchanged = !args.dry_run && report.reinstated + report.other_changes == 0;
        return Ok(shown.unchanged_if(is_unchanged, "there is nothing left to reinstate"));
    }
    let text = if json {
        format!("{:#}", shown.json)
    } else {
        shown.table
    };
    crate::terminal::print(&text, json)?;
    anyhow::ensure!(!args.dry_run, "{} lines would conflict", report.unfit.len());
    let has_seats = report.unfit.iter().any(|remark| !remark.seats.is_empty());
    anyhow::ensure!(has_seats, "{} lines conflict", report.unfit.len());
    bail!(
        "{} lines conflict. Seats marked KEPT stay blocked until their order is reinstated. \
         To release them, run `onsale ctl events unblock EVENT --for \"lost order ID\"`. \
         Places marked NOT KEPT can be sold again although their buyers have tickets: \
         notify the partners",
        report.unfit.len()
    )
}

/// What became of a line, or why it does not fit.
type Outcome = Result<Reinstated, String>;

/// Enters a line as a purchase, a cancellation or a release.
fn enter(client: &Client, line: &Line) -> anyhow::Result<Outcome> {
    match &line.by_hand {
        Some(why) => Ok(Err(format!("needs manual action: {why}"))),
        None => post(client, line.event_id, "reinstatements", &line.what),
    }
}

/// Adds an outcome to the report, and keeps the seats of an order that does not fit.
fn note(client: &Client, line: &Line, outcome: Outcome, report: &mut Report) -> anyhow::Result<()> {
    let sold = line
        .what
        .seats
        .iter()
        .filter(|_| line.what.told == Acknowledged::Confirmed);
    let last =
        |run: &ReinstatedSeats| (u64::from(run.first) + u64::from(run.count)).saturating_sub(1);
    let seats: Vec<String> = sold
        .map(|run| format!("{}:{}-{}", run.section, run.first, last(run)))
        .collect();
    let remark = |why: String| Remark {
        partner_id: line.what.partner_id,
        channel: line.what.channel,
        event_id: line.event_id,
        id: line.id(),
        seats: seats.clone(),
        why,
        kept: Vec::new(),
        not_kept: Vec::new(),
    };
    let done = match outcome {
        Ok(done) => done,
        Err(why) => {
            let seats = (!report.dry_run).then(|| keep_seats(client, line));
            let Reinstated { kept, not_kept, .. } = seats.transpose()?.unwrap_or_default();
            report.unfit.push(Remark {
                kept,
                not_kept,
                ..remark(why)
            });
            return Ok(());
        }
    };
    if done.changed {
        report.reinstated += 1;
    } else {
        report.already_so += 1;
    }
    if done.has_new_codes {
        report.new_codes.push(remark(NEW_CODES.into()));
    }
    Ok(())
}

/// Has the seats of a line blocked, if somebody has tickets for them.
fn keep_seats(client: &Client, line: &Line) -> anyhow::Result<Reinstated> {
    if line.what.told != Acknowledged::Confirmed {
        return Ok(Reinstated::default());
    }
    // A fault in what has no bearing on the seats must not leave them on sale.
    let seats = Reinstate {
        only_keep_seats: true,
        payment_reference: String::new(),
        reissues: Vec::new(),
        price: None,
        ..line.what.clone()
    };
    let mut kept: Outcome = post(client, line.event_id, "reinstatements", &seats)?;
    // Blocking is refused as a whole when a buyer takes one of the seats at that moment.
    if kept.as_ref().is_ok_and(|it| !it.not_kept.is_empty()) {
        kept = post(client, line.event_id, "reinstatements", &seats)?;
    }
    Ok(kept.unwrap_or_else(|why| Reinstated {
        not_kept: vec![format!("all its places ({why})")],
        ..Reinstated::default()
    }))
}

/// Calls one of an event's routes. The inner error says why this call is refused; the outer one ends the command.
fn post<T: DeserializeOwned>(
    client: &Client,
    event_id: u64,
    route: &str,
    what: &impl Serialize,
) -> anyhow::Result<Result<T, String>> {
    let path = format!("/v1/events/{event_id}/{route}");
    let mut attempts = 1..ATTEMPTS;
    loop {
        let error = match client.post(&path, what) {
            Ok(done) => return Ok(Ok(done)),
            Err(error) => error,
        };
        match error.downcast_ref::<Problem>() {
            Some(problem) if problem.is_passing() && attempts.next().is_some() => {
                std::thread::sleep(Duration::from_millis(500));
            }
            Some(problem) if is_about_the_line(problem) => return Ok(Err(problem.to_string())),
            _ => return Err(error),
        }
    }
}

/// Returns whether the next line may succeed where this one was refused.
fn is_about_the_line(problem: &Problem) -> bool {
    use onsale_api::problem::Reason::{Forbidden, SaleFrozen, Unauthenticated};
    let is_about_the_caller = problem.is(Unauthenticated) || problem.is(Forbidden);
    problem.is(SaleFrozen)
        || (problem.status < 500 && !problem.is_passing() && !is_about_the_caller)
}

impl Report {
    fn text(&self) -> String {
        let remarks = self.new_codes.iter().chain(&self.unfit).map(|remark| {
            let Remark {
                partner_id,
                channel,
                event_id,
                id,
                seats,
                why,
                kept,
                not_kept,
            } = remark;
            let listed = |title: &str, places: &[String]| match places {
                [] => String::new(),
                _ => format!("; {title}: {}", places.join(", ")),
            };
            let (kept, not_kept) = (listed("KEPT", kept), listed("NOT KEPT", not_kept));
            let seats = if seats.is_empty() {
                String::new()
            } else {
                format!(" [seats {}]", seats.join(" "))
            };
            format!(
                "partner {partner_id}, channel {channel}, event {event_id}, {id}: {why}{seats}{kept}{not_kept}\n"
            )
        });
        let mut text: String = remarks.collect();
        if self.other_changes > 0 {
            text += &format!(
                "{} other changes: scans, names, payments or transfers\n",
                self.other_changes
            );
        }
        if self.repeat_erasures {
            text += "these orders restore personal data: repeat the erasures made since the \
                 restore\n";
        }
        if self.untried > 0 {
            text += &format!(
                "{} lines have no recording, so a dry run cannot test them\n",
                self.untried
            );
        }
        let (done, already, unfit) = (self.reinstated, self.already_so, self.unfit.len());
        if self.dry_run {
            format!(
                "{text}dry run, nothing was changed: {done} would be reinstated, {already} \
                 already applied, {unfit} in conflict"
            )
        } else {
            format!("{text}{done} reinstated, {already} already applied, {unfit} in conflict")
        }
    }
}
