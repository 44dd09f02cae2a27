//! Lets an event's unique name stand for its ID.
//!
//! The command line is parsed twice. The first pass finds the names and the cluster to ask, and the second reads each
//! name as its ID. So every `EVENT` argument takes names, and commands only ever see IDs.

use std::any::TypeId;
use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard};

use anyhow::{Context as _, Result, anyhow, bail};
use clap::Command;
use onsale_api::responses::EventEntry;
use onsale_core::ids::SaleId;
use onsale_units::lock;
use onsale_units::text::{Search, same_in_order};
use unicode_normalization::UnicodeNormalization as _;

use crate::api;
use crate::catalogue::{local_start, start_ms};
use crate::client::Client;

/// The maximum number of events that an error message lists.
const LISTED_MAX: usize = 12;

/// The events on a command line as they were typed, each with its ID once that is known.
#[derive(Clone, Debug, Default)]
pub struct EventNames(Arc<Mutex<BTreeMap<String, SaleId>>>);

impl EventNames {
    /// Makes the `EVENT` arguments of a command and its subcommands accept names. Their type must be `SaleId`,
    /// or `u64` in a type that is also serialised.
    pub fn accept(&self, command: Command) -> Command {
        let command = command.mut_args(|arg| {
            if !matches!(arg.get_value_names(), Some([name]) if name.as_str() == "EVENT") {
                return arg;
            }
            let names = self.clone();
            if arg.get_value_parser().type_id() == TypeId::of::<u64>() {
                return arg.value_parser(move |text: &str| names.parse(text).map(|id| id.0));
            }
            arg.value_parser(move |text: &str| names.parse(text))
        });
        command.mut_subcommands(|child| self.accept(child))
    }

    /// Finds the IDs. Calls the cluster only if there are names.
    pub(crate) fn look_up(&self, client: impl FnOnce() -> Result<Client>) -> Result<()> {
        let mut ids = self.ids();
        let Some(first) = ids.keys().find(|text| matches!(id(text), Ok(None))) else {
            return Ok(());
        };
        let events = list(&client()?, first)?;
        for (name, id) in ids.iter_mut() {
            *id = find(&events, name)?;
        }
        Ok(())
    }

    /// Returns the event's ID if the command line has exactly one.
    pub(crate) fn only_event(&self) -> Option<SaleId> {
        let ids = self.ids();
        ids.values().next().copied().filter(|_| ids.len() == 1)
    }

    /// Records an argument and returns its ID. In the first pass, a name yields the placeholder 0.
    fn parse(&self, text: &str) -> Result<SaleId, String> {
        let id = id(text).map_err(|error| error.to_string())?.unwrap_or_default();
        Ok(*self.ids().entry(text.to_owned()).or_insert(id))
    }

    fn ids(&self) -> MutexGuard<'_, BTreeMap<String, SaleId>> {
        lock(&self.0)
    }
}

/// Reads an ID, or returns `None` for a name. Digits are never a name, so a new event cannot redirect a script.
pub fn id(text: &str) -> Result<Option<SaleId>> {
    if text.trim().bytes().any(|byte| !byte.is_ascii_digit()) {
        return Ok(None);
    }
    text.trim().parse().map(Some).map_err(|_| anyhow!("{text:?} is not a valid event ID or name"))
}

/// Returns a name without differences of case, spacing and Unicode composition. Gates save event IDs under it.
pub fn folded(name: &str) -> String {
    let words: Vec<&str> = name.split_whitespace().collect();
    let lower = words.join(" ").to_uppercase().to_lowercase();
    // The lower case of the Turkish İ is an i with a second dot.
    lower.replace("i\u{307}", "i").chars().nfc().collect()
}

/// Lists the events that the caller may see, in order to find `name`.
pub fn list(client: &Client, name: &str) -> Result<Vec<EventEntry>> {
    Ok(client.send(&api::list_events()).with_context(|| format!("cannot look up the event {name:?}"))?.events)
}

/// Returns the ID for an ID or a whole name. Part of a name is only suggested, because some commands cannot be undone.
pub fn find(events: &[EventEntry], text: &str) -> Result<SaleId> {
    if let Some(id) = id(text)? {
        return Ok(id);
    }
    let (matching, words) = (named(events, text), Search::new(text));
    let similar = Vec::from_iter(events.iter().filter(|it| words.matches([it.name.as_str()])));
    match matching.len() {
        1 => Ok(SaleId(matching[0].event_id)),
        0 if similar.is_empty() => bail!("no event is named {text:?}. List events with `onsale ctl events list`"),
        0 => bail!("no event is named {text:?}. Similar names: {}", describe(similar)),
        count => {
            bail!("{count} events are named {text:?}. Add the date to the name, or use an ID: {}", describe(matching))
        }
    }
}

/// Like `find`, but if all matches are performances of one series, returns its original event, or else its earliest.
pub(crate) fn find_in_series(events: &[EventEntry], text: &str) -> Result<SaleId> {
    let mut matching = named(events, text);
    matching.sort_by_key(|event| (event.series_id != Some(event.event_id), start_ms(event)));
    let is_one_series = matching.iter().all(|event| {
        event.series_id.is_some() && event.series_id == matching[0].series_id && same_in_order(&event.name, text)
    });
    match matching.first() {
        Some(first) if is_one_series && id(text)?.is_none() => Ok(SaleId(first.event_id)),
        _ => find(events, text),
    }
}

/// Returns the events with this name, which may be followed by the local date, or by the date and time.
fn named<'a>(events: &'a [EventEntry], text: &str) -> Vec<&'a EventEntry> {
    let exact = folded(text);
    let has_date = |event: &EventEntry| {
        let start = event.starts_at_local.as_deref().unwrap_or_default();
        let spaced = start.replace('T', " ");
        // The accepted forms are `2027-06-01`, `2027-06-01T19:30` and `2027-06-01 19:30`.
        let dates = [start.get(..10), start.get(..16), spaced.get(..16)];
        let mut names = dates.into_iter().flatten().filter_map(|date| text.trim().strip_suffix(date));
        names.any(|name| same_in_order(&event.name, name.trim_end_matches([' ', ','])))
    };
    // Try the strictest comparison first, so that a loosely equal name cannot make an exact one ambiguous.
    let tests: [&dyn Fn(&EventEntry) -> bool; 3] =
        [&|event| folded(&event.name) == exact, &|event| same_in_order(&event.name, text), &has_date];
    let mut matches = tests.into_iter().map(|test| Vec::from_iter(events.iter().filter(|event| test(event))));
    matches.find(|matches| !matches.is_empty()).unwrap_or_default()
}

fn describe(mut events: Vec<&EventEntry>) -> String {
    events.sort_by_key(|event| event.starts_at.clone());
    let items = events.iter().take(LISTED_MAX).map(|event| {
        let starts_at = local_start(event).unwrap_or_else(|| "no start time".into());
        format!("{} ({:?}, {starts_at})", event.event_id, event.name)
    });
    let mut text = items.collect::<Vec<_>>().join(", ");
    if events.len() > LISTED_MAX {
        text += " and more (see `onsale ctl events list`)";
    }
    text
}
