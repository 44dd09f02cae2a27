//! The checked arguments that HTTP handlers pass to the use cases, and their results. Knows no HTTP.

use std::fmt;
use std::sync::Arc;

use bytes::Bytes;
use domain::ids::{ChannelId, IdempotencyKey, PartnerId};
use domain::rules::SaleRules;
use domain::waiting_room::LaneRules;
use domain::waiting_room::pace::Ceilings;
use onsale_auth::role::{Right, Role, Roles};

use crate::problem::Problem;

/// Why a call has no answer here.
#[derive(Debug)]
pub enum Refusal {
    Problem(Problem),
    /// Only the node at this HTTP address can do it.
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

/// Who calls, for the log and for what they may see.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Operator {
    /// The id of the key, never its secret.
    pub key_id: String,
    pub role: Roles,
    /// Of whose events; `None`: of all.
    pub organiser: Option<Arc<str>>,
    /// The partner and the channel of a box office.
    pub sells_as: Option<(PartnerId, ChannelId)>,
}

impl Operator {
    /// Returns whether the caller may read promo and referral codes. Only those who can create them may.
    pub fn reads_codes(&self) -> bool {
        self.role.may(Right::ManageEvents)
    }

    /// Returns the caller's organiser, or the empty string for the platform's own staff.
    pub fn tenant(&self) -> &str {
        self.organiser.as_deref().unwrap_or_default()
    }

    /// Whether events of this organiser are theirs to know of.
    pub fn knows(&self, organiser: &str) -> bool {
        self.organiser.as_deref().is_none_or(|own| own == organiser)
    }
}

/// A key to be made.
#[derive(Debug)]
pub struct KeyToMake {
    pub partner_id: Option<u32>,
    pub role: Role,
    /// Empty: for all events.
    pub organiser: String,
    /// Unix milliseconds; 0 is no limit.
    pub from_ms: u64,
    pub until_ms: u64,
    pub holder: String,
    pub person: Option<Person>,
    /// Whether a box office handles other partners' orders. `None` leaves that to each event's policy.
    pub all_orders: Option<bool>,
}

/// Who logs in by name instead of having a key.
pub struct Person {
    pub name: String,
    /// `None`: one is made.
    pub password: Option<String>,
}

impl fmt::Debug for Person {
    /// Never shows the password.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Person")
            .field("name", &self.name)
            .finish_non_exhaustive()
    }
}

/// An event to be created.
#[derive(Clone, Debug)]
pub struct NewEvent {
    /// Under the same key the same event is created, once.
    pub key: IdempotencyKey,
    pub name: String,
    pub venue: String,
    pub organiser: String,
    /// Unix milliseconds; 0 when not said.
    pub starts_at_ms: i64,
    pub details: proto::log::v1::SaleDetails,
    pub rules: SaleRules,
    /// A seating plan in the JSON format of seats.pretix.eu.
    pub plan: Bytes,
    /// Make ids for seats whose ids are not unique instead of refusing the plan.
    pub dedupe: bool,
    /// What best seats are close to: what the plan calls it, or a point like `120,30`.
    pub stage: Option<String>,
}

/// What people read of an event, as far as it is to change.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct EventChange {
    pub name: Option<String>,
    pub venue: Option<String>,
    pub organiser: Option<String>,
    /// Times stay text until the event's time zone is known. An empty start removes the date.
    pub starts_at: Option<String>,
    pub details: crate::performance::Details,
    /// The deadline for refunds, after the name that it has in the request.
    pub refund_until: Option<(&'static str, String)>,
    /// Whether a new venue or address describes the same place.
    pub is_correction: bool,
}

/// A waiting room to be opened; its seed is made by the node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NewRoom {
    pub lobby_at_ms: u64,
    pub open_at_ms: u64,
    pub waits_for_beacon: bool,
    pub pass_life_ms: u32,
    pub pass_tickets: u16,
    pub ceilings: Ceilings,
    pub lanes: Vec<LaneRules>,
}

/// What is looked for among orders or holds; everything given must match.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Search {
    pub event: Option<u64>,
    pub partner: Option<u32>,
    pub buyer: Option<u128>,
    pub state: Option<String>,
    /// Placed at or after, before; Unix milliseconds.
    pub from_ms: Option<u64>,
    pub to_ms: Option<u64>,
    /// `next_page` of the answer before.
    pub page: Option<String>,
    pub page_size: usize,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NewNode {
    pub node_id: u64,
    pub peer_address: String,
    pub partner_address: String,
    pub http_address: String,
}

/// The bytes of one replica of a sale, for audits.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Dump {
    pub applied_index: u64,
    pub bytes: Bytes,
}

/// A layout with its etag.
#[derive(Clone, Debug, PartialEq)]
pub struct Layout {
    pub etag: String,
    pub map: proto::channel::v1::SeatMap,
}

/// What a node says of itself to whoever watches it.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Health {
    pub node_id: u64,
    /// Recovered, caught up, not about to stop.
    pub is_ready: bool,
    /// Why the cluster does not count on this node's folder, and what to do.
    pub stranger: Option<String>,
    /// Groups whose replica here differed from the others and was stopped.
    pub stopped_groups: Vec<u32>,
    /// Groups whose replica here differs from another's and goes on, because nobody can tell who is right.
    pub disputed_groups: Vec<u32>,
}
