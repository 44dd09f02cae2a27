//! The caller of a use case, its validated arguments, and its result. Independent of HTTP.

use std::fmt;
use std::sync::Arc;

use bytes::Bytes;
use onsale_auth::role::{Right, Role, Roles};
use onsale_core::ids::{ChannelId, IdempotencyKey, PartnerId, SaleId};
use onsale_core::rules::SaleRules;
use onsale_core::waiting_room::LaneRules;
use onsale_core::waiting_room::pace::AdmissionLimits;

use crate::problem::Problem;

/// The reason why this node did not carry out a request.
#[derive(Debug)]
pub enum Refusal {
    Problem(Problem),
    /// The request must go to the node at this HTTP address.
    Elsewhere {
        node: u64,
        address: String,
    },
}

impl From<Problem> for Refusal {
    fn from(problem: Problem) -> Self {
        Refusal::Problem(problem)
    }
}

pub type Answer<T> = Result<T, Refusal>;

/// The authenticated caller. Used for audit records and permission checks.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Caller {
    /// The key's ID, never its secret.
    pub key_id: String,
    pub role: Roles,
    /// The organiser to whose events the caller is restricted. `None` allows all events.
    pub organiser: Option<Arc<str>>,
    /// The partner and the channel of a box office.
    pub sells_as: Option<(PartnerId, ChannelId)>,
}

impl Caller {
    /// Returns whether the caller may read promo and referral codes. Only those who can create them may.
    pub fn reads_codes(&self) -> bool {
        self.role.may(Right::ManageEvents)
    }

    /// Returns the caller's organiser, or the empty string for the platform's own staff.
    pub fn tenant(&self) -> &str {
        self.organiser.as_deref().unwrap_or_default()
    }

    pub fn can_access(&self, organiser: &str) -> bool {
        self.organiser.as_deref().is_none_or(|own| own == organiser)
    }
}

#[derive(Debug)]
pub struct NewKeyParams {
    pub partner_id: Option<u32>,
    pub role: Role,
    /// Empty if the key is valid for all organisers.
    pub organiser: String,
    /// The validity period, in Unix milliseconds. 0 means no limit.
    pub from_ms: u64,
    pub until_ms: u64,
    pub holder: String,
    pub person: Option<Person>,
    /// Whether a box office handles other partners' orders. `None` leaves that to each event's policy.
    pub all_orders: Option<bool>,
}

/// A user who signs in with a name and password instead of a key.
pub struct Person {
    pub name: String,
    /// If `None`, a password is generated.
    pub password: Option<String>,
}

impl fmt::Debug for Person {
    /// Never shows the password.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Person").field("name", &self.name).finish_non_exhaustive()
    }
}

#[derive(Clone, Debug)]
pub struct NewEvent {
    /// Requests with the same key create only one event.
    pub key: IdempotencyKey,
    pub name: String,
    pub venue: String,
    pub organiser: String,
    /// Unix milliseconds, or 0 if the event has no date.
    pub starts_at_ms: i64,
    pub details: onsale_log::v1::SaleDetails,
    pub rules: SaleRules,
    /// A seating plan in the JSON format of seats.pretix.eu.
    pub plan: Bytes,
    /// Whether to generate new IDs for seats with duplicate IDs, instead of rejecting the plan.
    pub dedupe: bool,
    /// The focal point for ranking the best seats: a name in the plan, or coordinates such as `120,30`.
    pub stage: Option<String>,
    /// Whether it admits only invited partners. `None` leaves that to the table of defaults.
    pub invited_only: Option<bool>,
    pub is_from_console: bool,
}

/// A partial update of an event's description. Fields that are `None` stay unchanged.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct EventChange {
    pub name: Option<String>,
    pub venue: Option<String>,
    pub organiser: Option<String>,
    /// Times stay text until the event's time zone is known. An empty start removes the date.
    pub starts_at: Option<String>,
    pub details: crate::performance::Details,
    /// The name of the request field that set the refund deadline, and its value.
    pub refund_until: Option<(&'static str, String)>,
    /// Whether a new venue or address describes the same place.
    pub is_correction: bool,
    /// Whether a new season may be one that has other events, if the request says so.
    pub joins_season: Option<bool>,
    /// Whether a new organiser accepts the refunds of earlier orders.
    pub takes_over_orders: bool,
}

/// The parameters of a new waiting room. The node generates the shuffle seed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NewRoom {
    pub lobby_at_ms: u64,
    pub open_at_ms: u64,
    /// Whether the shuffle waits for a public random value to mix into the seed.
    pub waits_for_beacon: bool,
    /// How long an admitted visitor's pass is valid.
    pub pass_ttl_ms: u32,
    pub pass_tickets: u16,
    /// The tickets to which the passes of a fair room shrink when tickets are scarce.
    pub scarce_pass_tickets: Option<u16>,
    pub is_fair: bool,
    pub ceilings: AdmissionLimits,
    pub lanes: Vec<LaneRules>,
}

/// Filters for a search of orders or holds. A result must match every filter that is set.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Search {
    pub event: Option<SaleId>,
    pub partner: Option<u32>,
    pub buyer: Option<u128>,
    pub state: Option<String>,
    /// The range of creation times, in Unix milliseconds. `from_ms` is inclusive and `to_ms` is exclusive.
    pub from_ms: Option<u64>,
    pub to_ms: Option<u64>,
    /// The `next_page` token of the previous response.
    pub page: Option<String>,
    pub page_size: usize,
}

#[derive(Clone, Debug, PartialEq)]
pub struct Layout {
    pub etag: String,
    pub map: onsale_proto::channel::v1::SeatMap,
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Health {
    pub node_id: u64,
    /// Whether the node has recovered, has caught up and is not shutting down.
    pub is_ready: bool,
    /// Whether an operator has drained the node, and an active one can take its requests.
    pub is_drained: bool,
    /// Set if the cluster does not recognise this node's data directory. Explains the cause and the fix.
    pub exclusion: Option<String>,
    /// Groups whose local replica diverged from the others and was stopped.
    pub stopped_groups: Vec<u32>,
    /// Groups whose local replica differs from another one but keeps running, because it is unknown which is correct.
    pub disputed_groups: Vec<u32>,
}
