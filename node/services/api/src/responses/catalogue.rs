//! Responses for the event catalogue, and the list of issues that need staff attention.
//!
//! The API calls such an issue a *matter*.

use onsale_proto::channel::v1 as pb;
use schemars::JsonSchema;
use serde::Serialize;

use super::SeatCounts;
use crate::listing::Listing;
use crate::sale_kind::{self, SaleKindName};
use crate::text::time_text;

#[derive(Debug, Serialize, JsonSchema)]
pub struct CataloguePage {
    pub events: Vec<CatalogueEvent>,
    /// Pass this as `page` to get the next page.
    pub next_page: Option<String>,
    /// The number of matching events across all pages.
    pub total: u32,
    /// The number of events whose statistics are currently unavailable.
    pub events_unread: u32,
}

/// An event with statistics that can be up to two seconds old.
#[derive(Debug, Serialize, JsonSchema)]
pub struct CatalogueEvent {
    pub event_id: u64,
    pub sale_kind: SaleKindName,
    pub name: String,
    pub venue: String,
    pub organiser: String,
    /// The start time, with the venue's UTC offset.
    pub starts_at: Option<String>,
    pub ends_at: Option<String>,
    pub time_zone: String,
    pub address: String,
    /// The same for all performances of a series.
    pub series_id: Option<u64>,
    pub test_mode: bool,
    pub listing: Listing,
    /// announced, open, paused, closed or cancelled; unknown while the sale cannot be read.
    pub phase: &'static str,
    pub seats: Option<SeatCounts>,
    pub prices: Option<PriceRange>,
    /// The number of orders in the last 24 hours plus the number of waiting visitors.
    pub popularity: u64,
    pub sale_opens_at: Option<String>,
    /// When the sale closes by itself. Null if it never does.
    pub sale_closes_at: Option<String>,
    pub takes_reminders: bool,
    /// Whether no tickets are available, held or due in a later batch. Some seats may still be unsold.
    pub sold_out: bool,
}

/// The lowest and highest price of unrestricted tickets.
#[derive(Debug, Serialize, JsonSchema)]
pub struct PriceRange {
    pub currency: String,
    pub decimals: u32,
    /// The list price, excluding fees.
    pub least: i64,
    pub most: i64,
    /// What an order for one ticket of the first type costs now, with the discounts and fees of all channels, and tax.
    pub all_in_least: i64,
    pub all_in_most: i64,
}

/// The two request fields needed to create an event with the same seating plan.
#[derive(Debug, Serialize, JsonSchema)]
pub struct PlanFile {
    pub plan: Box<serde_json::value::RawValue>,
    /// The focal point for best available seats, as X,Y. Null if the venue has no seats.
    pub stage: Option<String>,
}

#[derive(Default, Serialize, JsonSchema)]
pub struct Attention {
    /// Up to 100 issues, most urgent first.
    pub matters: Vec<Matter>,
    pub matters_in_all: usize,
    /// The number of events that were not checked because no node could read them just now.
    pub events_elsewhere: usize,
    /// The list of `GET /v1/problems`. Empty unless the caller may read that route.
    pub problems: Vec<crate::platform_problems::PlatformProblem>,
}

/// An issue of one event that needs attention.
#[derive(Debug, Serialize, JsonSchema)]
pub struct Matter {
    /// frozen, sales_stopped, unmatched_money, refunds_owed, unpaid_debts, post_set_aside, overdue_leases, unusual_orders,
    /// room_shut, paused, bank_bookings, awaited_at_cap, disowned_orders, font_missing, messages_paused or
    /// campaigns_paused.
    pub what: &'static str,
    pub count: u64,
    pub event_id: u64,
    pub name: String,
    /// The start time, with the venue's UTC offset.
    pub starts_at: Option<String>,
}

impl From<pb::Event> for CatalogueEvent {
    fn from(event: pb::Event) -> CatalogueEvent {
        let zone = crate::time_zone::Zone::find(&event.time_zone).unwrap_or_default();
        CatalogueEvent {
            phase: match event.phase() {
                _ if event.cancelled => "cancelled",
                pb::EventPhase::Unspecified => "unknown",
                pb::EventPhase::Announced => "announced",
                pb::EventPhase::Open => "open",
                pb::EventPhase::Paused => "paused",
                pb::EventPhase::Closed => "closed",
            },
            event_id: event.event_id,
            sale_kind: sale_kind::from_proto(event.sale_kind()).into(),
            name: event.name,
            venue: event.venue,
            organiser: event.organiser,
            starts_at: Some(event.starts_at_local).filter(|text| !text.is_empty()),
            ends_at: (event.ends_at_ms != 0).then(|| zone.local(event.ends_at_ms).to_string()),
            time_zone: event.time_zone,
            address: event.address,
            series_id: Some(event.series_id).filter(|id| *id != 0),
            test_mode: event.test_mode,
            listing: Listing::from(event.listing.unwrap_or_default()),
            seats: event.seats.map(|seats| SeatCounts {
                total: seats.total.into(),
                free: seats.free.into(),
                held: seats.held.into(),
                sold: seats.sold.into(),
                blocked: seats.blocked.into(),
            }),
            prices: event.prices.map(|range| PriceRange {
                currency: range.currency,
                decimals: range.decimals,
                least: range.least,
                most: range.most,
                all_in_least: range.all_in_least,
                all_in_most: range.all_in_most,
            }),
            popularity: event.popularity,
            sale_opens_at: (event.sale_opens_at_ms != 0).then(|| time_text(event.sale_opens_at_ms)),
            sale_closes_at: (event.sale_closes_at_ms != 0).then(|| time_text(event.sale_closes_at_ms)),
            takes_reminders: event.takes_reminders,
            sold_out: event.sold_out,
        }
    }
}
