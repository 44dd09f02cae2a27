//! Events and the results of commands.

use onsale_units::Message;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::Place;
use super::moves::Moving;
use crate::requests::Rules;
use crate::sale_kind::SaleKindName;

fn is_zero(count: &u32) -> bool {
    *count == 0
}

/// An event's entry in the cluster map.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct EventEntry {
    pub event_id: u64,
    #[serde(default)]
    pub sale_kind: SaleKindName,
    pub name: String,
    pub venue: String,
    pub organiser: String,
    /// The start time (RFC 3339), if set.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub starts_at: Option<String>,
    /// The start time with the venue's UTC offset, which the other times also have.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub starts_at_local: Option<String>,
    /// The venue's time zone, such as Europe/Berlin or +02:00.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub time_zone: Option<String>,
    /// The venue's postal address.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub address: Option<String>,
    /// The end time.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub ends_at: Option<String>,
    /// When the sale opens by itself.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub sale_opens_at: Option<String>,
    /// When the sale closes by itself, if not with the event.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub sale_closes_at: Option<String>,
    /// The name that the events of one season share.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub season: Option<String>,
    /// The same for all performances of a series.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub series_id: Option<u64>,
    pub test_mode: bool,
    /// reserved, opened or closed. If it is reserved, creation did not finish: repeat the request.
    pub state: String,
    pub group: u32,
    /// The node that leads the event's group, as far as this node knows.
    pub leader: Option<u64>,
    /// Absent unless the event is being moved to another group.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub moving: Option<Moving>,
}

impl EventEntry {
    /// Returns the name and the local start time, which distinguishes performances of the same production.
    pub fn label(&self) -> String {
        match self.starts_at_local.as_ref().or(self.starts_at.as_ref()) {
            Some(start) => format!("{}, {}", self.name, crate::local_time::at_venue(start)),
            None => self.name.clone(),
        }
    }
}

/// An event after a change, and what the change entailed.
#[derive(Clone, Debug, Default, Serialize, Deserialize, JsonSchema)]
pub struct ChangedEvent {
    #[serde(flatten)]
    pub entry: EventEntry,
    /// Until when buyers can get a full refund. Present if this request announced a new date or venue to them.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub refund_until: Option<String>,
    /// Whether the times in the policy's entry rules moved with the start.
    #[serde(default)]
    pub entry_rules_moved: bool,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub warnings: Vec<Message>,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct EventList {
    pub events: Vec<EventEntry>,
    /// Pass this as `page` to get the next page.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub next_page: Option<String>,
}

/// An event with the current state of its sale.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct EventSummary {
    #[serde(flatten)]
    pub entry: EventEntry,
    /// announced, open, paused or closed.
    pub phase: String,
    /// Whether the event is cancelled. Its phase is then closed.
    #[serde(default)]
    pub cancelled: bool,
    #[serde(default)]
    pub has_waiting_room: bool,
    pub seats: SeatCounts,
    pub holds: u64,
    /// The number of orders, including cancelled ones.
    pub orders: u64,
    pub rules: Rules,
    pub revision: u64,
    pub applied_index: u64,
    /// The digest of the sale, in hexadecimal.
    pub digest: String,
    /// Why the sale is frozen. Absent if it is not.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub frozen: Option<String>,
    /// The note for the box office.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub note: String,
    /// The focal point for best available seats. Returned only when the event is created.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub stage: Option<String>,
    /// What the import of the seating plan ignored or assumed. Returned only when the event is created.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub plan_warnings: Vec<String>,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct SeatCounts {
    pub total: u64,
    pub free: u64,
    pub held: u64,
    pub sold: u64,
    pub blocked: u64,
}

/// The result of a successful command on an event.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Applied {
    pub event_id: u64,
    pub revision: u64,
    pub log_index: u64,
    /// The idempotency key of the command. Use it for retries.
    pub idempotency_key: String,
    /// The number of seats that changed state, for commands that act on seats.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub seats: u32,
    /// The names of those seats, limited to the first 100 rows.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub places: Vec<Place>,
    /// Likely mistakes in the event's price list and policy, after either was set, or a refund's reason that was not stored.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub warnings: Vec<Message>,
}
