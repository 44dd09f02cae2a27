//! `onsale ctl events apply`: creates or updates an event from a file. It finds the event by name and start time, shows
//! the differences, and applies them. Matching settings are left alone, so the command is safe to repeat.

mod file;
mod performance;
mod season;
mod source;
mod steps;

use std::io::{IsTerminal as _, Write as _};

use anyhow::{Context as _, Result, bail};
use onsale_api::agents::RestrictSellers;
use onsale_api::local_time::at_venue;
use onsale_api::performance::Details;
use onsale_api::requests::{ChangeEvent, ChangeRules, Note, QueueOptions};
use onsale_api::responses::{EventEntry, EventList, EventSummary};
use onsale_core::ids::SaleId;
use onsale_units::Message;
use serde::Serialize;

use self::file::{DesiredEvent, EventFile};
use self::performance::unix_ms;
use self::steps::Step;
use crate::args::Apply;
use crate::client::Client;
use crate::{Output, api, errors, events, tables, terminal};

const UP_TO_DATE: &str = "the file has no changes to apply";
const NOT_CONFIRMED: &str = "repeat the command with --yes to apply these changes";

#[derive(Debug, Serialize)]
struct Report {
    event_id: Option<u64>,
    changes: Vec<String>,
    /// Notes about other events with the same name, which are left alone.
    stays: Vec<String>,
    applied: bool,
}

pub fn run(client: &Client, Apply { file, yes }: Apply, as_json: bool) -> Result<Output> {
    if client.has_idempotency_key() {
        bail!(
            "--idempotency-key covers one change, but this command makes several. Omit it: \
             the command is safe to repeat"
        );
    }
    let client = &client.with_election_retries();
    let desired = file::read(&file)?;
    let output = if desired.spec.season.is_empty() {
        apply_one(client, &desired, yes)?
    } else {
        season::run(client, &file, &desired.spec, yes)?
    };
    let reports = output.json["events"].as_array().map_or(std::slice::from_ref(&output.json), Vec::as_slice);
    if reports.iter().any(|report| report["applied"] == false) {
        crate::print(output, as_json)?;
        bail!("the changes were not applied");
    }
    Ok(output)
}

fn apply_one(client: &Client, desired: &DesiredEvent, yes: bool) -> Result<Output> {
    let name = &desired.spec.name;
    let (current, same_name_events) = find(client, &desired.spec)?;
    let steps = match &current {
        None => steps::plan_creation(desired).map_err(|error| desired.source.locate(error))?,
        Some(event) => steps::plan_update(client, desired, event)?,
    };
    if let Some(event) = &current
        && desired.spec.open
        && ["paused", "closed"].contains(&event.phase.as_str())
    {
        let advice = errors::state_advice(client, SaleId(event.entry.event_id), &event.phase);
        eprintln!("warning: {name:?} is not on sale, despite `open = true`. {advice}");
    }
    let note = (!same_name_events.is_empty())
        .then(|| format!("{same_name_events}. To reschedule one of them, replace `another` with `event = ID`"));
    let skipped = note.as_ref().map(|it| format!("\n  left unchanged: {it}")).unwrap_or_default();
    let mut report = Report {
        event_id: current.map(|event| event.entry.event_id),
        changes: steps.iter().map(Step::to_string).collect(),
        stays: Vec::from_iter(note),
        applied: true,
    };
    if steps.is_empty() {
        let output = Output::new(&report, format!("{name}: nothing to apply{skipped}"))?;
        return Ok(output.unchanged(UP_TO_DATE));
    }
    let plan = format!("{name}:\n  {}{skipped}", report.changes.join("\n  "));
    if !yes && !confirm(&plan)? {
        report.applied = false;
        return Ok(Output::new(&report, plan)?.unchanged(NOT_CONFIRMED));
    }
    let mut warnings = Vec::new();
    for (index, step) in steps.into_iter().enumerate() {
        let result = execute(client, desired, report.event_id.map(SaleId), step, &mut warnings).with_context(|| {
            let (before, change) = (&report.changes[..index], &report.changes[index]);
            match report.event_id {
                Some(event) if index > 0 => {
                    let before = before.join("; ");
                    format!("event {event} was only partly updated. Completed: {before}. Cannot {change}")
                }
                _ => format!("cannot {change}"),
            }
        });
        report.event_id = Some(result?.0);
    }
    terminal::warn(&warnings);
    let event = report.event_id.unwrap_or_default();
    Output::new(&report, format!("{plan}\nDone.\nevent {event}"))
}

/// Asks for confirmation. Returns false without a terminal.
fn confirm(plan: &str) -> Result<bool> {
    if !std::io::stdin().is_terminal() || !std::io::stderr().is_terminal() {
        return Ok(false);
    }
    eprint!("{}\nApply these changes? [y/N] ", onsale_units::text::safe_lines(plan));
    std::io::stderr().flush()?;
    let mut answer = String::new();
    std::io::stdin().read_line(&mut answer)?;
    Ok(matches!(answer.trim(), "y" | "Y" | "yes"))
}

/// Finds the event that the file describes. If it must be created, returns `None` and a list of other events with that
/// name. Fails instead of guessing between several matches, or whether a new name or time means a new event.
fn find(client: &Client, spec: &EventFile) -> Result<(Option<EventSummary>, String)> {
    let get = |event: SaleId| Ok((Some(client.send(&api::get_event(event))?), String::new()));
    if let Some(event) = spec.event {
        return get(SaleId(event));
    }
    let EventList { events, .. } = client.send(&api::list_events())?;
    let named: Vec<&EventEntry> = events.iter().filter(|event| event.name.trim() == spec.name.trim()).collect();
    let mut matching = named.clone();
    matching.retain(|event| spec.starts_at.is_none() || unix_ms(&event.starts_at) == unix_ms(&spec.starts_at));
    let name = &spec.name;
    if matching.is_empty()
        && !spec.another
        && let Some(event) =
            events.iter().find(|it| may_be_renamed(spec, it) && !events::is_cancelled(client, SaleId(it.event_id)))
    {
        bail!(
            "{name:?} may be a new name for {:?}, which is {}. To rename that event, set `event = {}` in the file. To \
             create a second one, set `another = true`",
            event.name,
            describe_starts(&[event]),
            event.event_id
        );
    }
    match matching[..] {
        [event] => get(SaleId(event.event_id)),
        [] if named.is_empty() || spec.another => Ok((None, describe_starts(&named))),
        [] => bail!(
            "{name:?} already exists with another start time: {}. To reschedule it, set \
             `event = ID` in the file. To add a performance, set `another = true`",
            describe_starts(&named)
        ),
        _ => bail!(
            "several events are named {name:?}: {}. Choose one with `event = ID` in the file",
            describe_starts(&matching)
        ),
    }
}

fn describe_starts(events: &[&EventEntry]) -> String {
    let items = events.iter().map(|event| match &event.starts_at {
        Some(utc) => format!("event {} at {}", event.event_id, at_venue(event.starts_at_local.as_ref().unwrap_or(utc))),
        None => format!("event {} without a start time", event.event_id),
    });
    tables::joined(items, ", ")
}

/// Returns whether a file with another name may describe this event, whose seats would then be on sale twice.
fn may_be_renamed(spec: &EventFile, event: &EventEntry) -> bool {
    let is_same = onsale_units::text::same_in_order;
    let has_same_start = unix_ms(&spec.starts_at) == unix_ms(&event.starts_at);
    if is_same(&event.name, &spec.name) {
        return has_same_start || spec.starts_at.is_none();
    }
    // An omitted key leaves the event's value alone, so it matches any.
    let place = [(&spec.venue, &event.venue), (&spec.organiser, &event.organiser)];
    spec.starts_at.is_some()
        && has_same_start
        && spec.test_mode == event.test_mode
        && place.iter().any(|(stated, _)| stated.as_ref().is_some_and(|it| !it.is_empty()))
        && place.iter().all(|(stated, stored)| stated.as_ref().is_none_or(|it| it == *stored || is_same(it, stored)))
}

/// Executes one step and returns the event's ID. A price list or policy step replaces `warnings`, because the node's
/// response covers both.
fn execute(
    client: &Client,
    desired: &DesiredEvent,
    event: Option<SaleId>,
    step: Step,
    warnings: &mut Vec<Message>,
) -> Result<SaleId> {
    let spec = &desired.spec;
    // Without an ID, this is the first step, which creates the event. Its opening is scheduled by a later step.
    let Some(event_id) = event else {
        let created = events::create(
            client,
            &events::NewEvent {
                name: &spec.name,
                venue: spec.venue.as_deref().unwrap_or_default(),
                organiser: spec.organiser.as_deref().unwrap_or_default(),
                starts_at: spec.starts_at.as_deref(),
                details: Details { sale_opens_at: None, ..spec.details() },
                test_mode: spec.test_mode,
                dedupe: spec.dedupe,
                stage: spec.stage.as_deref(),
                rules: spec.first_rules(),
                plan: &desired.plan,
            },
        )?;
        return Ok(SaleId(created.entry.event_id));
    };
    let set_options = |body| client.execute(&api::SetQueueOptions { event_id, body });
    match step {
        Step::Create { .. } => {}
        Step::UpdateDetails { change, .. } => {
            terminal::warn(&client.send(&api::ChangeEvent { event_id, body: *change })?.warnings)
        }
        Step::Listing(body) => client.execute(&api::SetListing { event_id, body })?,
        Step::Online(body) => client.execute(&api::ChangeOnline { event_id, body })?,
        Step::Sellers { invited_only } => client.execute(&api::RestrictSellers {
            event_id,
            query: Default::default(),
            body: RestrictSellers { invited_only },
        })?,
        Step::OpenAt(time) => {
            let body = ChangeEvent { sale_opens_at: Some(time), ..ChangeEvent::default() };
            client.execute(&api::ChangeEvent { event_id, body })?
        }
        Step::Rules { from, to } => {
            client.execute(&api::SetRules { event_id, body: ChangeRules::between(&from, &to) })?;
            events::warn_of_closed_channels(&to);
        }
        Step::Prices { text, .. } => {
            *warnings = client.send(&api::SetPrices { event_id, file: text.into() })?.warnings;
        }
        Step::Policy(text) => {
            *warnings =
                client.send(&api::SetPolicy { event_id, query: Default::default(), file: text.into() })?.warnings;
        }
        Step::Note(note) => client.execute(&api::SetNote { event_id, body: Note { note } })?,
        Step::Season(name) => season::link(client, event_id, &name)?,
        Step::EnableQueue(queue) => {
            terminal::warn(queue.warning().as_slice());
            client.execute(&api::EnableQueue { event_id, body: queue })?
        }
        Step::MoveQueue(times) => client.execute(&api::RescheduleQueue { event_id, body: times })?,
        Step::Admission(mut settings) => {
            // Somebody may have paused the room while this command waited for a confirmation.
            let current = client.send(&api::GetQueue { event_id })?;
            (settings.paused, settings.closed) = (current.paused, current.closed);
            client.execute(&api::SetQueue { event_id, body: settings })?;
        }
        Step::Fair(fair) => set_options(QueueOptions { fair: Some(fair), ..QueueOptions::default() })?,
        Step::HighDemand(is_on) => set_options(QueueOptions { high_demand: Some(is_on), ..QueueOptions::default() })?,
        Step::Open => client.execute(&api::OpenSale { event_id, query: Default::default() })?,
    }
    Ok(event_id)
}
