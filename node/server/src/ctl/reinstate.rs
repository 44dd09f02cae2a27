//! `onsale ctl orders reinstate`: takes the gap of a restore back in, line by line, and lists what no longer fits.

use std::path::Path;
use std::time::Duration;

use anyhow::{Context as _, bail};
use serde::Serialize;

use super::{Client, Shown, files};
use crate::backup::gap::{Gap, Line};
use crate::http::bodies::{ReinstatedSeats, Told};
use crate::http::problem::Problem;
use crate::http::views::Reinstated;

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
        taken.with_context(|| format!("stopped after {done} lines; it is safe to run it again"))?;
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
        "{} lines do not fit. Their buyers have tickets: before partners call, block the seats that are named and still free \
         (`onsale ctl events block`), and tell the partners",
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
    };
    if let Some(why) = &line.by_hand {
        report.unfit.push(remark(format!("by hand: {why}")));
        return Ok(());
    }
    let path = format!("/v1/events/{}/reinstatements", line.event_id);
    let mut attempts = 1..ATTEMPTS;
    let done: Reinstated = loop {
        let error = match client.post(&path, &line.what) {
            Ok(done) => break done,
            Err(error) => error,
        };
        match error.downcast_ref::<Problem>() {
            Some(problem) if problem.is_passing() && attempts.next().is_some() => {
                std::thread::sleep(Duration::from_millis(500));
            }
            Some(problem) if is_about_the_line(problem) => {
                report.unfit.push(remark(problem.to_string()));
                return Ok(());
            }
            _ => return Err(error),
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

/// Returns whether the next line may succeed where this one was refused.
fn is_about_the_line(problem: &Problem) -> bool {
    use crate::http::problem::Reason::{Forbidden, SaleFrozen, Unauthenticated};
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
            } = remark;
            let seats = if seats.is_empty() {
                String::new()
            } else {
                format!(" [seats {}]", seats.join(" "))
            };
            format!(
                "partner {partner_id}, channel {channel}, event {event_id}, {id}: {why}{seats}\n"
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
