//! Membership plans and their cards. Dates are local to the plan, like 2027-12-31, and both ends are included.

use jiff::civil::{Date, date};
use onsale_core::ids::SaleId;
use onsale_core::price::{SEASON_CLASS, ShortString};
use onsale_domain::promotions::memberships::{Day, Period, Plan, Term};
use onsale_units::message;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::problem::{Problem, invalid};
use crate::time_zone::Zone;

const EPOCH: Date = date(1970, 1, 1);
/// The changes of UTC offset that a plan stores, enough for fifty years of daylight saving time.
const OFFSET_CHANGES: usize = 100;

/// Give either `months`, or `valid_from` and `valid_until`. A change leaves the dates of existing cards alone.
#[derive(Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct MembershipTerms {
    /// The ID by which `members` in a price list refers to this plan.
    pub class: String,
    /// Counted from the day of purchase.
    pub months: Option<u16>,
    pub valid_from: Option<String>,
    pub valid_until: Option<String>,
    /// The member tickets that one card buys for one event.
    pub tickets_per_event: u16,
    /// The events that a card enters without a ticket.
    #[serde(default)]
    pub entry_events: Vec<u64>,
    /// A card enters all of the organiser's events.
    #[serde(default)]
    pub enters_all: bool,
    /// A card enters only while the event has a place left. If omitted, it stays as it is, and is true for a new plan.
    pub needs_place: Option<bool>,
}

#[derive(Serialize, JsonSchema)]
pub struct MembershipPlans {
    pub plans: Vec<MembershipPlan>,
}

#[derive(Serialize, JsonSchema)]
pub struct MembershipPlan {
    pub event_id: u64,
    pub name: String,
    pub organiser: String,
    pub test_mode: bool,
    pub is_on_sale: bool,
    pub terms: MembershipTerms,
}

#[derive(Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct MemberQuery {
    /// Words of a name or an address, a phone number, a card number or an imported member number. If that matches
    /// nobody, it is searched as a part of them, and a page may then be empty without being the last.
    pub q: String,
    /// active, upcoming, expired, ended or suspended.
    pub status: Option<String>,
    /// The `next_page` of an earlier response.
    pub page: Option<u32>,
}

#[derive(Serialize, JsonSchema)]
pub struct MemberList {
    pub members: Vec<MemberCard>,
    pub next_page: Option<u32>,
}

#[derive(Default, Serialize, JsonSchema)]
pub struct MemberCard {
    /// The plan's event.
    pub event_id: u64,
    pub plan: String,
    pub order_id: String,
    /// The card's position in its order, from 1.
    pub place: u32,
    /// The number with its check letters.
    pub card: String,
    /// The member number from an import. It is only in a plan's list.
    pub member_number: String,
    pub name: String,
    pub email: String,
    pub phone: String,
    pub valid_from: String,
    pub valid_until: String,
    /// active, upcoming, expired, ended, or suspended while its payment is disputed.
    pub status: &'static str,
}

/// Absent fields stay as they are.
#[derive(Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ChangeMembership {
    #[serde(skip_serializing_if = "Option::is_none")]
    pub valid_from: Option<String>,
    pub valid_until: Option<String>,
    /// Ends the membership without a refund, or resumes it.
    pub is_ended: Option<bool>,
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct FindMember {
    /// A card's barcode or number, an email address, a phone number, or words of a name.
    pub q: String,
}

#[derive(Serialize, JsonSchema)]
pub struct MemberMatches {
    pub matches: Vec<MemberMatch>,
}

#[derive(Serialize, JsonSchema)]
pub struct MemberMatch {
    pub member: MemberCard,
    /// The member tickets that this person can still buy for the event.
    pub tickets_left: u32,
    /// The ticket types that the membership unlocks now.
    pub ticket_types: Vec<String>,
    /// Whether the card enters the event without a ticket.
    pub admits: bool,
}

/// Dates outside the years 1970 to 2148 count as the nearest within them.
pub fn day_of(local: Date) -> Day {
    (local.clamp(EPOCH, date(2148, 12, 31)).duration_since(EPOCH).as_hours() / 24) as Day
}

pub fn day_text(day: Day) -> String {
    EPOCH.saturating_add(jiff::Span::new().days(i64::from(day))).to_string()
}

pub fn parse_period(from: &str, until: &str) -> Result<Period, Problem> {
    match [from, until].map(|text| text.trim().parse::<Date>().map(day_of)) {
        [Ok(first), Ok(last)] if first <= last => Ok(Period { first, last }),
        _ => invalid(message!("members.period")),
    }
}

impl MembershipTerms {
    /// `needs_place` applies if the terms omit it.
    pub fn into_plan(self, zone: &Zone, now_ms: u64, needs_place: bool) -> Result<Plan, Problem> {
        let term = match (self.months, &self.valid_from, &self.valid_until) {
            (Some(months), None, None) => Some(Term::FromPurchase { months }),
            (None, Some(from), Some(until)) => Some(Term::Fixed { period: parse_period(from, until)? }),
            _ => None,
        };
        let term = term
            .filter(|it| it.is_valid())
            .ok_or_else(|| Problem::bad_request("give either months from 1 to 1200, or valid_from and valid_until"))?;
        let class = ShortString::new(self.class.trim()).filter(|it| !it.is_empty() && !it.is(SEASON_CLASS));
        let class = class.ok_or_else(|| Problem::bad_request("class: must be a short ID other than `season`"))?;
        if self.tickets_per_event == 0 {
            return invalid("tickets_per_event: must be at least 1");
        }
        Ok(Plan {
            class,
            term,
            tickets_per_event: self.tickets_per_event,
            needs_place: self.needs_place.unwrap_or(needs_place),
            entry: (!self.enters_all).then(|| self.entry_events.into_iter().map(SaleId).collect()),
            offsets: zone.offsets_from(now_ms as i64, OFFSET_CHANGES),
        })
    }
}

impl From<&Plan> for MembershipTerms {
    fn from(plan: &Plan) -> MembershipTerms {
        let (months, period) = match plan.term {
            Term::Fixed { period } => (None, Some(period)),
            Term::FromPurchase { months } => (Some(months), None),
        };
        MembershipTerms {
            class: plan.class.as_str().into(),
            months,
            valid_from: period.map(|it| day_text(it.first)),
            valid_until: period.map(|it| day_text(it.last)),
            tickets_per_event: plan.tickets_per_event,
            entry_events: plan.entry.iter().flatten().map(|id| id.0).collect(),
            enters_all: plan.entry.is_none(),
            needs_place: Some(plan.needs_place),
        }
    }
}
