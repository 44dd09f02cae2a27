//! `onsale ctl orders reinstate`: reapplies orders that were acknowledged after the point to which a backup was
//! restored.
//!
//! The restore writes `gap.json`, which has a *line* for each such order and a *recording* of each event's lost
//! changes. Lines without a recording are entered as new purchases. A conflicting order is reported, and its seats are
//! blocked.

mod recorded;

use std::path::PathBuf;
use std::time::Duration;

use anyhow::{Context as _, Result, bail};
use onsale_api::gap::{Gap, Line};
use onsale_api::operation::ClientOperation;
use onsale_api::problem::Problem;
use onsale_api::requests::{Acknowledged, Reinstate, ReinstatedSeats};
use onsale_api::responses::Reinstated;
use onsale_api::sets::set_of;
use onsale_core::ids::SaleId;
use serde::Serialize;
use serde::de::DeserializeOwned;

use crate::client::Client;
use crate::{Output, api, files};

/// The attempts per request, enough to outlast a leader election or the move of an event.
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
    #[serde(rename = "already_so")]
    already_applied: usize,
    /// Reinstated orders whose ticket codes have changed.
    new_codes: Vec<Remark>,
    #[serde(rename = "unfit")]
    conflicts: Vec<Remark>,
    /// The events that were paused, because some places of their lost orders could not be blocked.
    paused_events: Vec<u64>,
    dry_run: bool,
    /// Lines without a recording, which a dry run cannot try.
    untried: usize,
    /// Changes that have no line: scans, names, open payments and transfers.
    other_changes: usize,
    /// Whether personal data was restored, so that the erasures since the restore must be repeated.
    repeat_erasures: bool,
}

/// An order or hold that needs the operator's attention.
#[derive(Default, Serialize)]
struct Remark {
    partner_id: u32,
    channel: u16,
    event_id: u64,
    /// The ID of the order, or of a released hold.
    id: String,
    /// The seats of a confirmed order, each as SECTION:FIRST-LAST.
    seats: Vec<String>,
    why: String,
    /// The seats that were blocked for the order.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    kept: Vec<String>,
    /// The places that could not be blocked, each with the reason.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    not_kept: Vec<String>,
}

pub fn run(client: &Client, args: &Args, json: bool) -> Result<Output> {
    anyhow::ensure!(
        !client.has_idempotency_key(),
        "--idempotency-key covers one change, but this command makes several. Omit it: the command is safe to repeat"
    );
    let gap: Gap = files::read_json(&args.gap)?;
    let mut lines: Vec<Line> = gap.channels.into_iter().flat_map(|channel| channel.lines).collect();
    // Lines that free seats come first. Orders follow in their original order, so that they get the same numbers.
    lines.sort_by_key(|line| {
        let stage = line.request.acknowledged.min(Acknowledged::Confirmed);
        (line.event_id, stage, line.request.number.unwrap_or(u32::MAX))
    });
    let mut report = Report { dry_run: args.dry_run, ..Report::default() };
    let reapplied = recorded::reapply(client, &gap.recordings, lines, args, &mut report);
    let mut lines =
        reapplied.context("stopped early, so the seats of lost orders may be on sale. Run the command again")?;
    if args.dry_run {
        report.untried = std::mem::take(&mut lines).len();
    }
    for (count, mut line) in lines.into_iter().enumerate() {
        if let Some(price) = &mut line.request.price {
            price.may_differ |= args.at_any_price;
        }
        line.request.keep_codes = !args.allow_new_codes;
        let result = enter(client, &line).and_then(|outcome| record(client, &line, outcome, &mut report));
        result.with_context(|| {
            format!(
                "stopped after {count} lines, so the seats of the other lines may be on sale. Run the command again"
            )
        })?;
    }
    // The resolver completes work that spans events. It runs last, or it would redo what was about to be reinstated.
    for recorded in gap.recordings.iter().filter(|_| !args.dry_run) {
        // After a failure, the event starts the resolver by itself.
        let _started = crate::transactions::resolve(client, Some(SaleId(recorded.event_id)));
    }
    if !args.dry_run {
        pause_unprotected(client, &mut report)?;
        crate::recovery::end_review(client)?;
    }
    let output = Output::new(&report, report.text())?;
    if report.conflicts.is_empty() {
        let is_unchanged = !args.dry_run && report.reinstated + report.other_changes == 0;
        return Ok(output.unchanged_if(is_unchanged, "there is nothing left to reinstate"));
    }
    // Conflicts make the command fail, so print the report before returning the error.
    let text = if json { format!("{:#}", output.json) } else { output.table };
    crate::terminal::print(&text, json)?;
    anyhow::ensure!(!args.dry_run, "{} lines would conflict", report.conflicts.len());
    let has_seats = report.conflicts.iter().any(|remark| !remark.seats.is_empty());
    anyhow::ensure!(has_seats, "{} lines conflict", report.conflicts.len());
    bail!(
        "{} lines conflict. Seats marked KEPT stay blocked until their order is reinstated. \
         To release them, run `onsale ctl events unblock EVENT --for \"lost order ID\"`. \
         Buyers have tickets for the places marked NOT KEPT, so their events are paused",
        report.conflicts.len()
    )
}

/// Pauses the events in which a lost order has places that could not be blocked.
fn pause_unprotected(client: &Client, report: &mut Report) -> Result<()> {
    let unprotected = report.conflicts.iter().filter(|it| !it.not_kept.is_empty());
    for event_id in set_of(unprotected.map(|it| it.event_id)) {
        // An event that is not on sale refuses this.
        if send(client, &api::PauseSale { event_id: SaleId(event_id) })?.is_ok() {
            report.paused_events.push(event_id);
        }
    }
    Ok(())
}

/// The result of reinstating a line, or the reason for its conflict.
type Outcome = Result<Reinstated, String>;

/// Enters a line as a purchase, a cancellation or a release.
fn enter(client: &Client, line: &Line) -> Result<Outcome> {
    match &line.by_hand {
        Some(reason) => Ok(Err(format!("needs manual action: {reason}"))),
        None => send(client, &api::ReinstateOrder { event_id: SaleId(line.event_id), body: line.request.clone() }),
    }
}

/// Adds an outcome to the report, and blocks the seats of a conflicting order.
fn record(client: &Client, line: &Line, outcome: Outcome, report: &mut Report) -> Result<()> {
    let is_confirmed = line.request.acknowledged == Acknowledged::Confirmed;
    let sold = line.request.seats.iter().filter(|_| is_confirmed);
    let last = |run: &ReinstatedSeats| (u64::from(run.first) + u64::from(run.count)).saturating_sub(1);
    let seats: Vec<String> = sold.map(|run| format!("{}:{}-{}", run.section, run.first, last(run))).collect();
    let remark = |reason: String| Remark {
        partner_id: line.request.partner_id,
        channel: line.request.channel,
        event_id: line.event_id,
        id: line.id(),
        seats: seats.clone(),
        why: reason,
        ..Remark::default()
    };
    let result = match outcome {
        Ok(result) => result,
        Err(reason) => {
            let blocked = if report.dry_run { Reinstated::default() } else { block_seats(client, line)? };
            report.conflicts.push(Remark { kept: blocked.kept, not_kept: blocked.not_kept, ..remark(reason) });
            return Ok(());
        }
    };
    if result.changed {
        report.reinstated += 1;
    } else {
        report.already_applied += 1;
    }
    if result.has_new_codes {
        report.new_codes.push(remark(NEW_CODES.into()));
    }
    Ok(())
}

/// Blocks the seats of a confirmed order, because its buyer has tickets for them.
fn block_seats(client: &Client, line: &Line) -> Result<Reinstated> {
    if line.request.acknowledged != Acknowledged::Confirmed {
        return Ok(Reinstated::default());
    }
    // Omit unrelated fields, so that an error in one of them cannot leave the seats on sale.
    let seats = Reinstate {
        only_keep_seats: true,
        payment_reference: String::new(),
        reissues: Vec::new(),
        price: None,
        ..line.request.clone()
    };
    let block = api::ReinstateOrder { event_id: SaleId(line.event_id), body: seats };
    let mut outcome = send(client, &block)?;
    // Blocking is refused as a whole when a buyer takes one of the seats at that moment.
    if outcome.as_ref().is_ok_and(|it| !it.not_kept.is_empty()) {
        outcome = send(client, &block)?;
    }
    Ok(outcome.unwrap_or_else(|reason| Reinstated {
        not_kept: vec![format!("all its places ({reason})")],
        ..Reinstated::default()
    }))
}

/// Calls one of an event's routes. The inner error says why this call is refused; the outer one ends the command.
fn send<O: ClientOperation<Response: DeserializeOwned>>(
    client: &Client,
    operation: &O,
) -> Result<Result<O::Response, String>> {
    let mut retries = 1..ATTEMPTS;
    loop {
        let error = match client.send(operation) {
            Ok(result) => return Ok(Ok(result)),
            Err(error) => error,
        };
        match error.downcast_ref::<Problem>() {
            Some(problem) if problem.is_transient() && retries.next().is_some() => {
                std::thread::sleep(Duration::from_millis(500));
            }
            Some(problem) if is_line_error(problem) => return Ok(Err(problem.to_string())),
            _ => return Err(error),
        }
    }
}

/// Returns whether the next line may succeed where this one was refused.
fn is_line_error(problem: &Problem) -> bool {
    use onsale_api::problem::Reason::{Forbidden, SaleFrozen, Unauthenticated};
    let is_auth_error = problem.is(Unauthenticated) || problem.is(Forbidden);
    problem.is(SaleFrozen) || (problem.status < 500 && !problem.is_transient() && !is_auth_error)
}

impl Report {
    fn text(&self) -> String {
        let remarks = self.new_codes.iter().chain(&self.conflicts).map(|remark| {
            let Remark { partner_id, channel, event_id, id, seats, why: reason, kept, not_kept } = remark;
            let listed = |title: &str, places: &[String]| match places {
                [] => String::new(),
                _ => format!("; {title}: {}", places.join(", ")),
            };
            let (kept, not_kept) = (listed("KEPT", kept), listed("NOT KEPT", not_kept));
            let seats = if seats.is_empty() { String::new() } else { format!(" [seats {}]", seats.join(" ")) };
            format!(
                "partner {partner_id}, channel {channel}, event {event_id}, {id}: {reason}{seats}{kept}{not_kept}\n"
            )
        });
        let mut text: String = remarks.collect();
        for event in &self.paused_events {
            text += &format!("event {event} is paused. Free those places, resume it, and run this command again\n");
        }
        if self.other_changes > 0 {
            text +=
                &format!("{} other changes: scans, names, payments, transfers or seating plans\n", self.other_changes);
        }
        if self.repeat_erasures {
            text += "these orders restore personal data: repeat the erasures made since the restore\n";
        }
        if self.untried > 0 {
            text += &format!("{} lines have no recording, so a dry run cannot test them\n", self.untried);
        }
        let (done, already, conflicts) = (self.reinstated, self.already_applied, self.conflicts.len());
        if self.dry_run {
            format!(
                "{text}dry run, nothing was changed: {done} would be reinstated, {already} \
                 already applied, {conflicts} in conflict"
            )
        } else {
            format!("{text}{done} reinstated, {already} already applied, {conflicts} in conflict")
        }
    }
}
