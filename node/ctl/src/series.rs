//! `onsale ctl series …`: creates the performances of a series, and changes them together.

use std::collections::BTreeMap;
use std::path::PathBuf;

use anyhow::{Result, bail};
use clap::Subcommand;
use onsale_api::responses::{EventEntry, EventList};
use onsale_api::series::PerformanceOutcome::{Changed, Created, Failed, Pending, Skipped, Unchanged};
use onsale_api::series::details::DescribeSeries;
use onsale_api::series::{ChangeSeries, CopyEvent, PerformanceFilter, Repetition, SeriesResult, SeriesState};
use onsale_core::ids::SaleId;
use serde_json::json;

use crate::catalogue::{Catalogue, date, local_start, start_ms};
use crate::client::Client;
use crate::{Output, api, event_names, files, tables, terminal};

#[derive(Subcommand, Debug)]
pub enum Series {
    /// Copy an event to further dates. Dates that its series already has are left alone.
    Create {
        /// ID or name of the event to copy. The name of a series means its original event.
        performance: String,
        #[command(flatten)]
        rule: Box<Repetition>,
        /// Give the new dates the details of the series. This is the default.
        #[arg(long, conflicts_with = "copy_overrides")]
        inherit: bool,
        /// Give the new dates the name, place and listing with which the copied event overrides its series.
        #[arg(long)]
        copy_overrides: bool,
    },
    /// Set prices, policy or state for all or some performances. Safe to repeat.
    Set(Box<SetSeries>),
    /// List all series.
    List,
    /// List the performances of a series.
    Show {
        /// ID or name of any performance.
        performance: String,
    },
    /// Show or change the name, place and listing that performances inherit, and remove their overrides.
    Details(Box<EditDetails>),
}

#[derive(clap::Args, Debug)]
pub struct EditDetails {
    /// ID or name of any performance.
    performance: String,
    /// New name.
    #[arg(long)]
    name: Option<String>,
    /// New venue. Buyers are notified, unless this is a correction.
    #[arg(long)]
    venue: Option<String>,
    /// New postal address.
    #[arg(long)]
    address: Option<String>,
    /// The venue and address describe the same place as before.
    #[arg(long)]
    correction: bool,
    /// Take the kind, city, texts and media from this event's listing.
    #[arg(long, value_name = "EVENT")]
    listing_of: Option<SaleId>,
    /// Remove the overrides of this performance. Can be repeated.
    #[arg(long, value_name = "EVENT")]
    reset: Vec<SaleId>,
}

#[derive(clap::Args, Debug)]
pub struct SetSeries {
    /// ID or name of the performance for which the files are written. The name of a series means its original event.
    performance: String,
    /// Price list. Its timestamps move with each performance's start.
    #[arg(long, value_name = "FILE")]
    prices: Option<PathBuf>,
    /// Policy. Its timestamps move with each performance's start.
    #[arg(long, value_name = "FILE")]
    policy: Option<PathBuf>,
    /// Move only the entry rules, and keep all other timestamps as written.
    #[arg(long)]
    fixed_sale_dates: bool,
    /// Open or resume, pause, or close the sales. Closing cannot be undone.
    #[arg(long, ignore_case = true)]
    state: Option<SeriesState>,
    /// Show the performances in partners' searches.
    #[arg(long, conflicts_with = "unpublish")]
    publish: bool,
    /// Hide the performances from partners' searches.
    #[arg(long)]
    unpublish: bool,
    /// Change all performances. Prices, a policy and closing need this or a filter.
    #[arg(long, conflicts_with_all = ["events", "from", "until", "weekdays", "times"])]
    all: bool,
    #[command(flatten)]
    only: PerformanceFilter,
}

impl SetSeries {
    /// Naming a performance looks like selecting it, so a change that is hard to undo must say which it means.
    fn check_selection(&self) -> Result<()> {
        let PerformanceFilter { events, from, until, weekdays, times } = &self.only;
        let has_filter =
            events.is_some() || from.is_some() || until.is_some() || !weekdays.is_empty() || !times.is_empty();
        let is_drastic =
            self.prices.is_some() || self.policy.is_some() || matches!(self.state, Some(SeriesState::Closed));
        if is_drastic && !has_filter && !self.all {
            bail!(
                "this would change every performance of the series, not only the one that you name. Add --all, or \
                 select some with --events, --from, --until, --on or --at"
            );
        }
        Ok(())
    }
}

pub fn run(client: &Client, verb: Series, json: bool) -> Result<Output> {
    let find = |text: &str| event_names::find_in_series(&event_names::list(client, text)?, text);
    match verb {
        Series::List => list(client),
        Series::Details(edit) => details(client, find(&edit.performance)?, *edit, json),
        Series::Show { performance } => {
            let series = client.send(&api::GetSeries { event_id: find(&performance)? })?;
            if series.series_id.is_none() {
                eprintln!("note: this event is not part of a series");
            }
            for id in &series.unfinished {
                eprintln!("warning: event {id} is not fully set up. Repeat `onsale ctl series create`");
            }
            let list = EventList { events: series.events.clone(), next_page: None };
            let catalogue = Catalogue::read_if(client, !json);
            Output::new(&series, tables::events(&list, &catalogue))
        }
        Series::Create { performance, rule, inherit, copy_overrides } => {
            let query = api::AddDatesQuery { inherit: (copy_overrides && !inherit).then_some(false) };
            let add = api::AddSeriesDates { event_id: find(&performance)?, query, body: *rule };
            if add.body.dry_run {
                return Ok(show(&client.send(&add)?)?.unchanged("this was a dry run"));
            }
            send_until_done(|| client.send(&add), json)
        }
        Series::Set(set) => {
            set.check_selection()?;
            let read_prices = |file: &PathBuf| files::read_text(file, 2 * onsale_prices::BYTES_MAX);
            let change = ChangeSeries {
                prices: set.prices.as_ref().map(read_prices).transpose()?,
                policy: set.policy.as_deref().map(files::read_policy).transpose()?,
                fixed_sale_dates: set.fixed_sale_dates,
                published: (set.publish || set.unpublish).then_some(set.publish),
                leave_test_mode: false,
                state: set.state,
                only: set.only,
            };
            let change = api::ChangeSeries { event_id: find(&set.performance)?, body: change };
            send_until_done(|| client.send(&change), json)
        }
    }
}

pub(crate) fn copy(client: &Client, event: SaleId, copy: &CopyEvent) -> Result<Output> {
    let copied = client.send(&api::CopyEvent { event_id: event, body: copy.clone() })?;
    terminal::warn(&copied.warnings);
    Output::new(&copied, format!("event {} was created as a draft", copied.event_id))
}

fn details(client: &Client, event_id: SaleId, edit: EditDetails, json: bool) -> Result<Output> {
    let mut series = client.send(&api::GetSeriesDetails { event_id })?;
    let sets_text = [&edit.name, &edit.venue, &edit.address].iter().any(|it| it.is_some());
    if !sets_text && edit.listing_of.is_none() && edit.reset.is_empty() {
        let mut table = tables::new_table(&["detail", "value"]);
        for (name, value) in series.details.clone().into_values() {
            table.add_row([name, value]);
        }
        let overrides =
            series.overrides.iter().map(|it| format!("\nevent {} overrides {}", it.event_id, it.fields.join(", ")));
        return Output::new(&series, table.trim_fmt() + String::from_iter(overrides).as_str());
    }
    series.overrides.retain(|it| edit.reset.contains(&SaleId(it.event_id)));
    let mut change = DescribeSeries {
        name: edit.name,
        venue: edit.venue,
        address: edit.address,
        correction: edit.correction,
        reset: series.overrides,
        ..DescribeSeries::default()
    };
    if let Some(event) = edit.listing_of {
        let listing = client.send(&api::GetListing { event_id: event })?;
        (change.kind, change.city) = (Some(listing.kind), Some(listing.city));
        (change.texts, change.media) = (Some(listing.texts), Some(listing.media));
    }
    let change = api::DescribeSeries { event_id, body: change };
    send_until_done(|| client.send(&change), json)
}

/// Repeats a request for as long as it makes progress. Fails unless every performance is done in the end.
fn send_until_done(send: impl Fn() -> Result<SeriesResult>, json: bool) -> Result<Output> {
    let unfinished = |result: &SeriesResult| {
        let outcomes = result.performances.iter().map(|row| &row.outcome);
        outcomes.filter(|it| matches!(it, Failed | Pending)).count()
    };
    let (mut result, mut unfinished_before) = (send()?, usize::MAX);
    while !result.complete && unfinished(&result) < unfinished_before {
        unfinished_before = unfinished(&result);
        let earlier = std::mem::replace(&mut result, send()?);
        // A repeat reports finished performances as unchanged, so keep the outcome of the attempt that did the work.
        for (row, earlier) in result.performances.iter_mut().zip(earlier.performances) {
            if row.outcome == Unchanged && row.event_id == earlier.event_id && earlier.outcome.is_done() {
                *row = earlier;
            }
        }
    }
    let output = show(&result)?;
    if !result.complete {
        crate::print(output, json)?;
        bail!(
            "{} of {} could not be finished. Fix the cause and repeat the command: it skips what is done",
            unfinished(&result),
            tables::pluralise(result.performances.len(), "performance")
        );
    }
    if !result.performances.is_empty() && result.performances.iter().all(|row| row.outcome == Skipped) {
        crate::print(output, json)?;
        bail!("nothing was changed, because every selected performance was skipped. See the notes");
    }
    let is_changed = result.performances.iter().any(|row| matches!(row.outcome, Created | Changed));
    let reason = "there is nothing left to do for these performances";
    Ok(output.unchanged_if(!is_changed, reason))
}

fn show(result: &SeriesResult) -> Result<Output> {
    terminal::warn(&result.warnings);
    let mut table = tables::new_table(&["event", "starts at", "outcome", "notes"]);
    for row in &result.performances {
        table.add_row([
            tables::number(row.event_id),
            row.starts_at.as_deref().and_then(date).unwrap_or_default(),
            format!("{:?}", row.outcome).to_lowercase(),
            row.error.as_ref().map_or_else(|| row.notes.join("; "), |error| error.detail.to_string()),
        ]);
    }
    let text = format!("series {}\n{}", result.series_id, table.trim_fmt());
    Output::new(result, text)
}

fn list(client: &Client) -> Result<Output> {
    let mut events = client.send(&api::list_events())?.events;
    events.sort_by_key(start_ms);
    let mut all = BTreeMap::<u64, Vec<EventEntry>>::new();
    for event in events {
        if let Some(series_id) = event.series_id {
            all.entry(series_id).or_default().push(event);
        }
    }
    let mut table = tables::new_table(&["series", "name", "performances", "first", "last"]);
    let mut rows = Vec::new();
    for (series_id, events) in all {
        let [first, last] =
            [events.first(), events.last()].map(|event| event.and_then(local_start).unwrap_or_default());
        table.add_row([series_id.to_string(), events[0].name.clone(), events.len().to_string(), first, last]);
        rows.push(json!({ "series_id": series_id, "events": events }));
    }
    Output::new(&json!({ "series": rows }), table.trim_fmt())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn prices_and_closing_need_a_selection() {
        let is_accepted = |options: &str| {
            let command = <SetSeries as clap::Args>::augment_args(clap::Command::new("set"));
            let matches = command.get_matches_from(["set", "Hamlet"].into_iter().chain(options.split(' ')));
            <SetSeries as clap::FromArgMatches>::from_arg_matches(&matches).unwrap().check_selection().is_ok()
        };
        assert!(!is_accepted("--prices a.toml") && !is_accepted("--state closed"));
        assert!(is_accepted("--prices a.toml --all") && is_accepted("--policy a.toml --on sat"));
        assert!(is_accepted("--state open"));
    }
}
