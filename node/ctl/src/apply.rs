//! `onsale ctl events apply`: a whole event from one file. Compares the file with the event of its name and time, says
//! what it would change, and does that. What is the same already is left alone, so it may be repeated.

mod file;
mod performance;
mod season;
mod source;
mod steps;

use std::io::{IsTerminal as _, Write as _};

use anyhow::{Context as _, bail};
use onsale_api::performance::Details;
use onsale_api::requests::{Note, Rules};
use onsale_api::responses::{Applied, ChangedEvent, EventEntry, EventList, EventSummary};
use onsale_api::{local_time, timestamp};
use serde::Serialize;
use serde_json::json;

use self::file::{EventFile, Wanted};
use self::steps::{Plan, Step};
use super::args::Apply;
use super::{Shown, events};
use crate::client::Client;
use crate::errors;

const UP_TO_DATE: &str = "the file has no changes to apply";
const NOT_CONFIRMED: &str = "repeat the command with --yes to apply these changes";

#[derive(Debug, Serialize)]
struct Report {
    event_id: Option<u64>,
    changes: Vec<String>,
    /// What the file says otherwise and cannot be changed.
    stays: Vec<String>,
    applied: bool,
}

pub fn run(client: &Client, apply: Apply) -> anyhow::Result<Shown> {
    let Apply { file, yes } = apply;
    if client.has_idempotency_key() {
        bail!(
            "--idempotency-key covers one change, but this command makes several. Omit it: \
             the command is safe to repeat"
        );
    }
    let client = &client.waiting_for_leader();
    let wanted = file::read(&file)?;
    if !wanted.said.season.is_empty() {
        return season::run(client, &file, &wanted.said, yes);
    }
    apply_one(client, &wanted, yes)
}

fn apply_one(client: &Client, wanted: &Wanted, yes: bool) -> anyhow::Result<Shown> {
    let name = &wanted.said.name;
    let (known, others) = find(client, &wanted.said)?;
    let Plan { steps, mut stays } = match &known {
        None => steps::all(wanted).map_err(|error| wanted.source.locate(error))?,
        Some(event) => steps::differences(client, wanted, event)?,
    };
    if let Some(event) = &known
        && wanted.said.open
        && ["paused", "closed"].contains(&event.phase.as_str())
    {
        let advice = errors::state_advice(client, event.entry.event_id, &event.phase);
        eprintln!("warning: {name:?} is not on sale, despite `open = true`. {advice}");
    }
    if !others.is_empty() {
        let what =
            format!("{others}. To reschedule one of them, replace `another` with `event = ID`");
        stays.push(what);
    }
    let mut report = Report {
        event_id: known.map(|event| event.entry.event_id),
        changes: steps.iter().map(Step::to_string).collect(),
        stays,
        applied: true,
    };
    let stays = (report.stays.iter()).map(|what| format!("\n  left unchanged: {what}"));
    let stays: String = stays.collect();
    if steps.is_empty() {
        let shown = Shown::new(&report, format!("{name}: nothing to apply{stays}"))?;
        return Ok(shown.unchanged_if(true, UP_TO_DATE));
    }
    let plan = format!("{name}:\n  {}{stays}", report.changes.join("\n  "));
    if !yes && !is_wanted(&plan)? {
        report.applied = false;
        // On standard error too, for scripts that discard the output.
        eprintln!("warning: the changes to {name:?} were NOT applied");
        return Ok(Shown::new(&report, plan)?.unchanged_if(true, NOT_CONFIRMED));
    }
    let mut warnings = Vec::new();
    for (at, step) in steps.into_iter().enumerate() {
        let done = carry_out(client, wanted, report.event_id, step, &mut warnings);
        let done = done.with_context(|| {
            let (before, what) = (&report.changes[..at], &report.changes[at]);
            match report.event_id {
                Some(event) if at > 0 => {
                    let before = before.join("; ");
                    format!(
                        "event {event} was only partly updated. Completed: {before}. Cannot \
                         {what}"
                    )
                }
                _ => format!("cannot {what}"),
            }
        });
        report.event_id = Some(done?);
    }
    crate::terminal::warn(&warnings);
    let event = report.event_id.unwrap_or_default();
    Shown::new(&report, format!("{plan}\nDone.\nevent {event}"))
}

/// Asks whoever sits at a terminal.
fn is_wanted(plan: &str) -> anyhow::Result<bool> {
    if !std::io::stdin().is_terminal() || !std::io::stderr().is_terminal() {
        return Ok(false);
    }
    eprint!(
        "{}\nApply these changes? [y/N] ",
        units::text::safe_lines(plan)
    );
    std::io::stderr().flush()?;
    let mut answer = String::new();
    std::io::stdin().read_line(&mut answer)?;
    Ok(matches!(answer.trim(), "y" | "Y" | "yes"))
}

/// The event that the file is about, or none and the others of its name: it is to be created. Nobody guesses which of several is meant, or whether
/// another time is another evening.
fn find(client: &Client, wanted: &EventFile) -> anyhow::Result<(Option<EventSummary>, String)> {
    let get = |event: u64| {
        let event = client.get(&format!("/v1/events/{event}"))?;
        Ok((Some(event), String::new()))
    };
    if let Some(event) = wanted.event {
        return get(event);
    }
    let EventList { events } = client.get("/v1/events")?;
    let is_named = |event: &&EventEntry| event.name.trim() == wanted.name.trim();
    let named: Vec<&EventEntry> = events.iter().filter(is_named).collect();
    let at = |text: &Option<String>| timestamp::read(text.as_deref()?);
    let same = named.iter().filter(|event| {
        wanted.starts_at.is_none() || at(&event.starts_at) == at(&wanted.starts_at)
    });
    let same: Vec<&EventEntry> = same.copied().collect();
    let told = |events: &[&EventEntry]| {
        let told = events.iter().map(|event| match &event.starts_at {
            Some(starts_at) => format!(
                "event {} at {}",
                event.event_id,
                local_time::at_venue(event.starts_at_local.as_ref().unwrap_or(starts_at))
            ),
            None => format!("event {} without a start time", event.event_id),
        });
        told.collect::<Vec<_>>().join(", ")
    };
    let name = &wanted.name;
    let is_similar = |event: &&EventEntry| {
        units::text::same_in_order(&event.name, name)
            && (wanted.starts_at.is_none() || at(&event.starts_at) == at(&wanted.starts_at))
    };
    if same.is_empty()
        && let Some(similar) = events.iter().find(is_similar)
    {
        eprintln!(
            "warning: {name:?} counts as a separate event from {:?}. To update that event instead, set \
             `event = {}` in the file",
            similar.name, similar.event_id
        );
    }
    match same[..] {
        [event] => get(event.event_id),
        [] if named.is_empty() || wanted.another => Ok((None, told(&named))),
        [] => bail!(
            "{name:?} already exists with another start time: {}. To reschedule it, set \
             `event = ID` in the file. To add a performance, set `another = true`",
            told(&named)
        ),
        _ => bail!(
            "several events are named {name:?}: {}. Choose one with `event = ID` in the \
             file",
            told(&same)
        ),
    }
}

/// Does one step. Returns the event's number. Setting a file replaces `warnings`, which cover both files.
fn carry_out(
    client: &Client,
    wanted: &Wanted,
    event: Option<u64>,
    step: Step,
    warnings: &mut Vec<String>,
) -> anyhow::Result<u64> {
    let said = &wanted.said;
    let Some(id) = event else {
        let created = events::create(
            client,
            &events::New {
                name: &said.name,
                venue: said.venue.as_deref().unwrap_or_default(),
                organiser: said.organiser.as_deref().unwrap_or_default(),
                starts_at: said.starts_at.as_deref(),
                details: Details {
                    sale_opens_at: None,
                    ..said.details()
                },
                test_mode: said.test_mode,
                dedupe: said.dedupe,
                stage: said.stage.as_deref(),
                rules: said.rules.over(&Rules::default()),
                plan: &wanted.plan,
            },
        )?;
        return Ok(created.entry.event_id);
    };
    let path = format!("/v1/events/{id}");
    match step {
        Step::Create { .. } => {}
        Step::Describe { change, .. } => {
            crate::terminal::warn(&client.patch::<ChangedEvent>(&path, &change)?.warnings)
        }
        Step::Listing(listing) => {
            _ = client.put::<serde_json::Value>(&format!("{path}/listing"), &listing)?
        }
        Step::OpenAt(time) => {
            _ = client.patch::<EventEntry>(&path, &json!({ "sale_opens_at": time }))?
        }
        Step::Rules { to, .. } => {
            client.put::<Applied>(&format!("{path}/rules"), &to)?;
            events::warn_of_closed_channels(&to);
        }
        Step::Prices { text, .. } => {
            *warnings = client
                .put_text::<Applied>(&format!("{path}/prices"), text.into_bytes())?
                .warnings;
        }
        Step::Policy(text) => {
            *warnings = client
                .put_text::<Applied>(&format!("{path}/policy"), text.into_bytes())?
                .warnings;
        }
        Step::Note(note) => {
            client.put::<Applied>(&format!("{path}/note"), &Note { note })?;
        }
        Step::Season(name) => warnings.extend(season::link(client, id, &name)?),
        Step::Arm(queue) => {
            crate::terminal::warn(queue.warning().as_slice());
            _ = client.post::<serde_json::Value>(&format!("{path}/queue"), &queue)?
        }
        Step::Move(times) => {
            client.put::<serde_json::Value>(&format!("{path}/queue/times"), &times)?;
        }
        Step::HighDemand => {
            client.put::<Applied>(
                &format!("{path}/queue/options"),
                &json!({ "high_demand": true }),
            )?;
        }
        Step::Open => _ = client.post::<Applied>(&format!("{path}/open"), &json!({}))?,
    }
    Ok(id)
}
