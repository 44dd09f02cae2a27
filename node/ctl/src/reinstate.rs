//! `onsale ctl orders reinstate`: takes the gap of a restore back in, line by line, lists what no longer fits, and
//! keeps the seats of such orders from sale.

use std::path::Path;
use std::time::Duration;

use anyhow::{Context as _, bail};
use serde::Serialize;

use super::{Client, Shown, files};
use onsale::backup::gap::{Gap, Line};
use onsale::http::bodies::{Reinstate, ReinstatedSeats, Told};
use onsale::http::problem::Problem;
use onsale::http::views::Reinstated;

/// The attempts at one line while a leader changes.
const ATTEMPTS: u32 = 20;

#[derive(Default, Serialize)]
struct Report {
    reinstated: usize,
    already_so: usize,
    /// Orders that are back, but whose tickets have other codes.
    new_codes: Vec<Remark>,
    unfit: Vec<Remark>,
}

#[derive(Serialize)]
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

pub fn run(client: &Client, file: &Path, at_any_price: bool, json: bool) -> anyhow::Result<Shown> {
    anyhow::ensure!(
        !client.has_idempotency_key(),
        "--idempotency-key is for one call; this command can be repeated without it"
    );
    let gap: Gap = files::read(file)?;
    let channels = gap.channels.into_iter();
    let mut lines: Vec<Line> = channels.flat_map(|channel| channel.lines).collect();
    // What frees seats comes first. Orders come in their old sequence, which gives them their old numbers.
    lines.sort_by_key(|line| {
        let what = &line.what;
        (
            line.event_id,
            what.told.min(Told::Confirmed),
            what.number.unwrap_or(u32::MAX),
        )
    });
    let mut report = Report::default();
    for (done, mut line) in lines.into_iter().enumerate() {
        if let Some(price) = &mut line.what.price {
            price.may_differ |= at_any_price;
        }
        let taken = take(client, &line, &mut report);
        taken.with_context(|| {
            format!(
                "stopped after {done} lines, and seats of the others may be on sale: run it again"
            )
        })?;
    }
    let shown = Shown::new(&report, report.text())?;
    if report.unfit.is_empty() {
        return Ok(shown);
    }
    println!(
        "{}",
        if json {
            format!("{:#}", shown.json)
        } else {
            shown.table
        }
    );
    bail!(
        "{} lines do not fit. Seats that are KEPT stay blocked until this command takes their order in; to give one up: \
         `onsale ctl events unblock EVENT --for \"lost order ID\"`. Places that are NOT KEPT are or may come on sale, though \
         their buyers have tickets: tell the partners",
        report.unfit.len()
    )
}

fn take(client: &Client, line: &Line, report: &mut Report) -> anyhow::Result<()> {
    let sold = line
        .what
        .seats
        .iter()
        .filter(|_| line.what.told == Told::Confirmed);
    let last =
        |run: &ReinstatedSeats| (u64::from(run.first) + u64::from(run.count)).saturating_sub(1);
    let seats: Vec<String> = sold
        .map(|run| format!("{}:{}-{}", run.section, run.first, last(run)))
        .collect();
    let remark = |why: String| Remark {
        partner_id: line.what.partner_id,
        channel: line.what.channel,
        event_id: line.event_id,
        id: line
            .what
            .order_id
            .as_ref()
            .unwrap_or(&line.what.hold_id)
            .clone(),
        seats: seats.clone(),
        why,
        kept: Vec::new(),
        not_kept: Vec::new(),
    };
    let taken = match &line.by_hand {
        Some(why) => Err(format!("by hand: {why}")),
        None => post(client, line.event_id, &line.what)?,
    };
    let done = match taken {
        Ok(done) => done,
        Err(why) => {
            let Reinstated { kept, not_kept, .. } = keep_seats(client, line)?;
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
        let why = "its tickets have new codes: send them again";
        report.new_codes.push(remark(why.into()));
    }
    Ok(())
}

/// Has the seats of a line blocked, if somebody has tickets for them.
fn keep_seats(client: &Client, line: &Line) -> anyhow::Result<Reinstated> {
    if line.what.told != Told::Confirmed {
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
    let mut kept = post(client, line.event_id, &seats)?;
    // Blocking is refused as a whole when a buyer takes one of the seats at that moment.
    if kept.as_ref().is_ok_and(|it| !it.not_kept.is_empty()) {
        kept = post(client, line.event_id, &seats)?;
    }
    Ok(kept.unwrap_or_else(|why| Reinstated {
        not_kept: vec![format!("all its places ({why})")],
        ..Reinstated::default()
    }))
}

/// Sends one line. The inner error says why this line is refused; the outer one ends the command.
fn post(
    client: &Client,
    event_id: u64,
    what: &Reinstate,
) -> anyhow::Result<Result<Reinstated, String>> {
    let path = format!("/v1/events/{event_id}/reinstatements");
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
    use onsale::http::problem::Reason::{Forbidden, SaleFrozen, Unauthenticated};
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
        format!(
            "{}{} reinstated, {} were so already, {} do not fit",
            remarks.collect::<String>(),
            self.reinstated,
            self.already_so,
            self.unfit.len()
        )
    }
}
