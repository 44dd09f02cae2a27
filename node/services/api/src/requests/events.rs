//! Requests to create and change an event.
//!
//! An event is created either from a JSON body that contains the seating plan, or from a body that is only the plan,
//! with the other fields in the query string.

use bytes::Bytes;
use onsale_core::ids::IdempotencyKey;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::value::RawValue;

use super::{Rules, require_text, validate_text};
use crate::call::{EventChange, NewEvent};
use crate::performance::Details;
use crate::problem::{Problem, Reason};

/// A new event, including its seating plan.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct CreateEvent<'a> {
    pub name: String,
    #[serde(default)]
    pub venue: String,
    #[serde(default)]
    pub organiser: String,
    /// The start time (RFC 3339).
    pub starts_at: Option<String>,
    /// The venue's time zone, such as Europe/Berlin or +02:00.
    pub time_zone: Option<String>,
    /// The venue's postal address.
    pub address: Option<String>,
    /// The end time.
    pub ends_at: Option<String>,
    /// When the sale opens by itself.
    pub sale_opens_at: Option<String>,
    /// When the sale closes by itself, if not with the event.
    pub sale_closes_at: Option<String>,
    /// The name that the events of one season share.
    pub season: Option<String>,
    #[serde(default)]
    pub test_mode: bool,
    #[serde(default)]
    pub rules: Rules,
    /// The seating plan, in the JSON format of seats.pretix.eu.
    #[serde(borrow)]
    pub plan: &'a RawValue,
    #[serde(default)]
    pub dedupe: bool,
    /// The focal point for best available seats: a name in the plan, or `X,Y`. Defaults to the plan's stage.
    pub stage: Option<String>,
}

/// The fields of a new event when the whole body is the seating plan.
#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct CreateEventQuery {
    pub name: Option<String>,
    #[serde(default)]
    pub venue: String,
    #[serde(default)]
    pub organiser: String,
    pub starts_at: Option<String>,
    /// The venue's time zone, such as Europe/Berlin or +02:00.
    pub time_zone: Option<String>,
    /// The venue's postal address.
    pub address: Option<String>,
    /// The end time.
    pub ends_at: Option<String>,
    /// When the sale opens by itself.
    pub sale_opens_at: Option<String>,
    /// When the sale closes by itself, if not with the event.
    pub sale_closes_at: Option<String>,
    /// The name that the events of one season share.
    pub season: Option<String>,
    #[serde(default)]
    pub test_mode: bool,
    pub hold_ttl_s: Option<u32>,
    pub buyer_limit: Option<u32>,
    #[serde(default)]
    pub dedupe: bool,
    /// The focal point for best available seats: a name in the plan, or `X,Y`. Defaults to the plan's stage.
    pub stage: Option<String>,
}

/// Changes to an event's details. Omitted fields are unchanged, and a time without an offset is the venue's.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ChangeEvent {
    #[serde(skip_serializing_if = "Option::is_none")]
    pub name: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub venue: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub organiser: Option<String>,
    /// The start time (RFC 3339). An empty string removes it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub starts_at: Option<String>,
    /// The venue's time zone, such as Europe/Berlin or +02:00.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub time_zone: Option<String>,
    /// The venue's postal address. An empty string removes it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub address: Option<String>,
    /// The end time. An empty string removes it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub ends_at: Option<String>,
    /// When the sale opens by itself. An empty string removes it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub sale_opens_at: Option<String>,
    /// When the sale closes by itself, if not with the event. An empty string removes it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub sale_closes_at: Option<String>,
    /// The name that the events of one season share. An empty string removes it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub season: Option<String>,
    /// Whether `season` may be one that has other events. If omitted, it may if they include this event's series or,
    /// for an event outside any series, its venue.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub join_season: Option<bool>,
    /// Until when buyers can get a full refund after a change of date or venue. Defaults to the new start.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub refund_until: Option<String>,
    /// Whether the new `venue` and `address` describe the same place, so that buyers need no notice of them.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub correction: bool,
    /// Moves the event to `organiser` although it has paid orders. The former organiser keeps their revenue, and the new
    /// one pays their refunds.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub take_over_orders: bool,
}

impl ChangeEvent {
    pub fn into_change(self) -> Result<EventChange, Problem> {
        for (field, value) in [("name", &self.name), ("venue", &self.venue), ("organiser", &self.organiser)] {
            if let Some(value) = value {
                let check = if field == "name" { require_text } else { validate_text };
                check(field, value)?;
            }
        }
        if self == ChangeEvent::default() {
            return Err(Problem::bad_request("nothing to change: specify a field, such as name, venue or starts_at"));
        }
        Ok(EventChange {
            name: self.name,
            venue: self.venue,
            organiser: self.organiser,
            starts_at: self.starts_at,
            details: Details {
                time_zone: self.time_zone,
                address: self.address,
                ends_at: self.ends_at,
                sale_opens_at: self.sale_opens_at,
                sale_closes_at: self.sale_closes_at,
                season: self.season,
            },
            refund_until: self.refund_until.map(|text| ("refund_until", text)),
            is_correction: self.correction,
            joins_season: self.join_season,
            takes_over_orders: self.take_over_orders,
        })
    }
}

impl CreateEvent<'_> {
    /// Validates the request. `body` must be the buffer that `self` was parsed from, because the plan is sliced from it
    /// without a copy.
    pub fn into_event(self, key: IdempotencyKey, body: &Bytes) -> Result<NewEvent, Problem> {
        let plan = body.slice_ref(self.plan.get().as_bytes());
        let rules = self.rules.into_domain(self.test_mode)?;
        let details = Details {
            time_zone: self.time_zone,
            address: self.address,
            ends_at: self.ends_at,
            sale_opens_at: self.sale_opens_at,
            sale_closes_at: self.sale_closes_at,
            season: self.season,
        };
        let (starts_at_ms, details) = details.create(self.starts_at.as_deref())?;
        validate(NewEvent {
            key,
            name: self.name,
            venue: self.venue,
            organiser: self.organiser,
            starts_at_ms,
            details,
            rules,
            plan,
            dedupe: self.dedupe,
            stage: self.stage,
            invited_only: None,
            is_from_console: false,
        })
    }
}

impl CreateEventQuery {
    pub fn into_event(self, key: IdempotencyKey, plan: &Bytes) -> Result<NewEvent, Problem> {
        let mut rules = Rules::default();
        rules.hold_ttl_s = self.hold_ttl_s.unwrap_or(rules.hold_ttl_s);
        rules.buyer_limit = self.buyer_limit.unwrap_or(rules.buyer_limit);
        if plan.is_empty() {
            return Err(Problem::new(Reason::InvalidPlan, "the body must be a seating plan"));
        }
        let details = Details {
            time_zone: self.time_zone,
            address: self.address,
            ends_at: self.ends_at,
            sale_opens_at: self.sale_opens_at,
            sale_closes_at: self.sale_closes_at,
            season: self.season,
        };
        let (starts_at_ms, details) = details.create(self.starts_at.as_deref())?;
        validate(NewEvent {
            key,
            name: self.name.unwrap_or_default(),
            venue: self.venue,
            organiser: self.organiser,
            starts_at_ms,
            details,
            rules: rules.into_domain(self.test_mode)?,
            plan: Bytes::clone(plan),
            dedupe: self.dedupe,
            stage: self.stage,
            invited_only: None,
            is_from_console: false,
        })
    }
}

fn validate(event: NewEvent) -> Result<NewEvent, Problem> {
    require_text("name", &event.name)?;
    validate_text("venue", &event.venue)?;
    validate_text("organiser", &event.organiser)?;
    Ok(event)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn plan_keeps_its_original_bytes() {
        let body = Bytes::from_static(br#"{"name": "Aida", "plan": {"name": "plan",  "zones": []}}"#);
        let create: CreateEvent<'_> = serde_json::from_slice(&body).unwrap();
        let event = create.into_event(IdempotencyKey(1), &body);
        assert_eq!(event.unwrap().plan, r#"{"name": "plan",  "zones": []}"#);
    }
}
