//! Requests and responses for a series: events that are performances of the same production.

mod calendar;
pub mod details;
pub mod edits;
mod repetition;

use onsale_units::Message;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::problem::{Problem, invalid};
use crate::responses::EventEntry;
use crate::time_zone::Zone;

pub use self::repetition::{Frequency, Repetition};

/// Changes to the performances of a series. Omitted fields are unchanged.
#[derive(Clone, Debug, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct ChangeSeries {
    /// A price list (TOML), written for the event in the path. Its timestamps move with each performance's start.
    pub prices: Option<String>,
    /// A policy (TOML), written for the event in the path. Its timestamps move with each performance's start.
    pub policy: Option<String>,
    /// Moves only the entry rules. All other timestamps in the two files stay as written.
    pub fixed_sale_dates: bool,
    /// Whether partners' searches find the performances.
    pub published: Option<bool>,
    /// Deletes the test orders of performances in test mode, and makes them real. This comes before `state`.
    pub leave_test_mode: bool,
    pub state: Option<SeriesState>,
    pub only: PerformanceFilter,
}

/// A copy of an event, which is a draft outside any series.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema, clap::Args)]
#[serde(deny_unknown_fields)]
pub struct CopyEvent {
    /// The copy's name. If it differs from the original's, it also replaces the titles of the listing.
    #[arg(long)]
    pub name: String,
    /// The start, in the venue's time unless it has an offset. All other dates move with it. Defaults to the original's.
    #[arg(long)]
    pub starts_at: Option<String>,
    /// Create the copy in test mode.
    #[arg(long)]
    #[serde(default)]
    pub test_mode: bool,
    /// Copy in test mode, without the policy and the sales window, so that simulated visitors can buy at once.
    #[arg(long)]
    #[serde(default)]
    pub rehearsal: bool,
    /// Copy single-use promo codes too, so that each works once more.
    #[arg(long)]
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub allow_reuse: bool,
}

#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct CopiedEvent {
    pub event_id: u64,
    pub warnings: Vec<Message>,
}

/// The state to which sales are brought. `open` also resumes a paused sale, and `closed` is final.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema, clap::ValueEnum)]
#[serde(rename_all = "snake_case")]
pub enum SeriesState {
    /// Tickets are on sale.
    Open,
    /// The sale is stopped until it is opened again.
    Paused,
    /// The sale has ended.
    Closed,
}

/// Selects performances by the venue's time. Each must match everything that is given. The default selects all.
#[derive(Clone, Debug, Default, Serialize, Deserialize, JsonSchema, clap::Args)]
#[serde(default, deny_unknown_fields)]
pub struct PerformanceFilter {
    /// Only these event IDs.
    #[arg(long, value_name = "ID", value_delimiter = ',')]
    pub events: Option<Vec<u64>>,
    /// Only performances on or after this date.
    #[arg(long, value_name = "DATE")]
    pub from: Option<String>,
    /// Only performances on or before this date.
    #[arg(long, value_name = "DATE")]
    pub until: Option<String>,
    /// Only these weekdays, such as `sat` or `mon-thu`.
    #[arg(long = "on", value_name = "DAYS", value_delimiter = ',')]
    pub weekdays: Vec<String>,
    /// Only these start times, such as 14:30.
    #[arg(long = "at", value_name = "TIMES", value_delimiter = ',')]
    pub times: Vec<String>,
}

#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct Series {
    /// Null for an event outside any series, which is then the only one listed.
    pub series_id: Option<u64>,
    /// The performances, earliest first.
    pub events: Vec<EventEntry>,
    /// The IDs of those whose creation was interrupted. Repeat the request that created them.
    pub unfinished: Vec<u64>,
}

/// What a request did to each performance.
#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct SeriesResult {
    pub series_id: u64,
    /// False if any performance has failed or is pending. Send the same request again to finish it.
    pub complete: bool,
    pub performances: Vec<PerformanceResult>,
    pub warnings: Vec<Message>,
}

#[derive(Clone, Debug, Default, Serialize, Deserialize, JsonSchema)]
pub struct PerformanceResult {
    /// Null if the event has not been created.
    pub event_id: Option<u64>,
    /// The start time, with the venue's UTC offset.
    pub starts_at: Option<String>,
    pub outcome: PerformanceOutcome,
    /// Why something was skipped, and likely mistakes in the price list and policy.
    pub notes: Vec<Message>,
    /// Why the performance failed.
    pub error: Option<Problem>,
}

/// `pending` means that the request has not reached the performance: it ran out of time, or was a dry run. A change to a
/// series still reaches it later.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum PerformanceOutcome {
    Created,
    Changed,
    Unchanged,
    Skipped,
    Failed,
    #[default]
    Pending,
}

impl PerformanceOutcome {
    pub fn is_done(self) -> bool {
        !matches!(self, Self::Failed | Self::Pending)
    }
}

impl PerformanceFilter {
    /// Returns the selected performances. Selecting none is an error, because it is most likely a mistake.
    pub fn select(&self, mut events: Vec<EventEntry>, zone: &Zone) -> Result<Vec<EventEntry>, Problem> {
        if let Some(ids) = &self.events {
            let is_unknown = |id: &&u64| !events.iter().any(|event| event.event_id == **id);
            if let Some(id) = ids.iter().find(is_unknown) {
                return invalid(format!("events: event {id} is not a performance of this series"));
            }
            events.retain(|event| ids.contains(&event.event_id));
        }
        let period =
            |field, text: &Option<String>| text.as_deref().map(|text| calendar::period(field, text, zone)).transpose();
        let (from, until) = (period("from", &self.from)?, period("until", &self.until)?);
        let weekdays = calendar::weekdays(&self.weekdays)?;
        let times = calendar::times(&self.times)?;
        if from.is_some() || until.is_some() || !weekdays.is_empty() || !times.is_empty() {
            events.retain(|event| {
                // Use each performance's own local time, not `zone`: it may have moved to a venue in another zone.
                let start = event.starts_at_local.as_deref();
                start.and_then(calendar::wall_clock).is_some_and(|start| {
                    from.as_ref().is_none_or(|from| *from.start() <= start)
                        && until.as_ref().is_none_or(|until| start <= *until.end())
                        && (weekdays.is_empty() || weekdays.contains(&start.weekday()))
                        && (times.is_empty() || times.contains(&start.time()))
                })
            });
        }
        if events.is_empty() {
            return invalid("no performance matches the selection. List them with `onsale ctl series show`");
        }
        Ok(events)
    }
}
