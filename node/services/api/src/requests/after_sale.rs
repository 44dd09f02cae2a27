//! Requests that follow a purchase: refunds, cancelling or postponing an event, leases of seats to offline box offices,
//! and notifications. A *place* is a ticket's position in its order, starting at 1.

use std::collections::BTreeMap;

use onsale_core::outcome::SeatRun;
use onsale_core::price::TICKETS_MAX;
use onsale_proto::channel::v1::SeatMap;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::parse_unix_ms;
use crate::problem::{Problem, invalid};

// Refunds tickets of an order.
#[derive(Debug, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct TakeBack {
    /// The positions of the tickets in the order, starting at 1. Empty means all tickets.
    #[serde(default)]
    pub places: Vec<u16>,
    /// The reason, which is stored encrypted as a note on the refund.
    pub reason: String,
}

// Cancels tickets of an order without a refund.
#[derive(Debug, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct VoidTickets {
    /// The positions of the tickets in the order, starting at 1. Empty means all tickets.
    #[serde(default)]
    pub places: Vec<u16>,
    /// The reason, which is stored encrypted as a note on the cancellation.
    pub reason: String,
    /// Leaves the other dates of a season ticket valid.
    // Nodes of 0.4 refuse the field.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    #[schemars(!skip_serializing_if)]
    pub single_date: bool,
}

#[derive(Debug, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Goodwill {
    /// A decimal amount, such as 12.50.
    pub amount: String,
    /// The reason for the refund. It is stored encrypted as a note on it.
    pub reason: String,
    /// Confirms a further refund of an amount that the order has already got within the last 24 hours.
    // Nodes of 0.4 refuse the field.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    #[schemars(!skip_serializing_if)]
    pub repeat: bool,
}

#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct OnePlace {
    /// The ticket's position in the order, starting at 1. Defaults to all tickets.
    pub place: Option<u16>,
}

#[derive(Debug, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct CancelEvent {
    pub name: String,
}

#[derive(Debug, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Postpone {
    pub starts_at: String,
    // The deadline for buyers to ask for a refund.
    pub answer_until: String,
}

#[derive(Debug, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct TakeLease {
    pub partner_id: u32,
    pub until: String,
    /// Seats by name: `Stalls/A/5-8`.
    #[serde(default)]
    pub seats: Vec<String>,
    /// The number of standing tickets in each section.
    #[serde(default)]
    pub standing: BTreeMap<String, u16>,
}

#[derive(Debug, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ReportLease {
    // The places that the box office has sold offline.
    pub sold: Vec<u16>,
    #[serde(default)]
    pub is_last: bool,
}

#[derive(Debug, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct EndLease {
    /// The number of unreported tickets. They may have been sold, and their codes will stop working.
    pub accept_unreported: u32,
}

/// Selects one undelivered message, or all failed ones.
#[derive(Debug, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct SelectMessages {
    pub sequence: Option<u32>,
    #[serde(default)]
    pub all: bool,
    /// The recipient's corrected email address or phone number. Only for resending one message.
    pub to: Option<String>,
}

/// A sequence number, starting at 1. Items up to and including it count as handled.
#[derive(Debug, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Through {
    pub through: u32,
}

#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Receipt {
    pub destination: String,
    pub text: String,
}

pub fn ticket_indexes(field: &str, one_based: &[u16]) -> Result<Vec<u16>, Problem> {
    let places: Option<Vec<u16>> = one_based.iter().map(|place| place.checked_sub(1)).collect();
    let error = || Problem::bad_request(format!("{field}: must list at most 1,000 tickets, numbered from 1"));
    places.filter(|places| places.len() <= TICKETS_MAX).ok_or_else(error)
}

impl TakeLease {
    pub fn until_ms(&self, now_ms: u64) -> Result<u64, Problem> {
        let until_ms = parse_unix_ms("until", &self.until)?;
        if until_ms <= now_ms {
            return invalid(onsale_units::message!("input.future").prefixed("until"));
        }
        Ok(until_ms)
    }

    pub fn runs(&self, map: &SeatMap) -> Result<Vec<SeatRun>, Problem> {
        if self.seats.len() + self.standing.len() > TICKETS_MAX {
            return invalid("a lease can have at most 1,000 tickets: create several leases");
        }
        let seats = self.seats.iter().map(|name| {
            let by_number = super::Span::read(name).map(|span| onsale_plan::names::SeatRange {
                section: span.section,
                first: span.seat,
                count: span.count,
            });
            let range = by_number
                .or_else(|_| onsale_plan::names::resolve(map, name))
                .map_err(|error| Problem::bad_request(format!("seats: {error}")))?;
            let count = u16::try_from(range.count).unwrap_or(u16::MAX);
            Ok(SeatRun { section: range.section, first: range.first, count })
        });
        let sections = map.sections.iter().enumerate();
        let areas = Vec::from_iter(sections.filter(|(_, it)| it.rows.is_empty()));
        let names = onsale_units::text::Names::new(areas.iter().map(|(_, area)| &area.name));
        let standing = self.standing.iter().map(|(name, &count)| {
            let found = names.find(name).map(|at| areas[at].0);
            let section = found.ok_or_else(|| {
                Problem::bad_request(format!("standing: {name:?} is not a standing area of this event"))
            })?;
            Ok(SeatRun { section: section as u16, first: 0, count })
        });
        seats.chain(standing).collect()
    }
}
