//! Seasons: their events, sales at the counter, and renewals.

use std::collections::BTreeSet;

use onsale_auth::role::Right::*;
use onsale_core::ids::{HoldId, OrderId, SaleId};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::operation::{needs, operations};
use crate::requests::{CounterHold, CounterOrder};
use crate::responses::PrintedOrder;

operations! {
    /// Returns the events of this event's season, and the progress of its renewals.
    GetSeason: GET "/v1/events/{event_id}/season" {
        policy: needs(ReadEvents),
        path: { event_id: SaleId },
        response: SeasonSummary,
    }

    /// Keeps seats for the holders of an earlier season's tickets until a deadline, and invites them. Repeat it to
    /// change the deadline, or after adding events.
    OfferRenewals: POST "/v1/events/{event_id}/season/renewals" {
        policy: needs(ManageEvents),
        path: { event_id: SaleId },
        body: OpenRenewals,
        response: RenewalReport,
    }

    /// Holds the same seats in all events of the season that have not started.
    HoldSeason: POST "/v1/events/{event_id}/season/holds" {
        policy: needs(SellAtCounter).all_orders(),
        path: { event_id: SaleId },
        body: SeasonHold,
        response: SeasonCart,
    }

    /// Releases the hold of a season ticket in all events.
    ReleaseSeason: POST "/v1/events/{event_id}/season/holds/{hold_id}/release" {
        policy: needs(SellAtCounter).all_orders(),
        path: { event_id: SaleId, hold_id: HoldId },
        response: ReleasedSeason,
    }

    /// Confirms a season ticket that was paid at the box office. The order ID is the idempotency key, and the response
    /// has this event's share of the price.
    SellSeason: POST "/v1/events/{event_id}/season/orders" {
        policy: needs(SellAtCounter).all_orders(),
        path: { event_id: SaleId },
        body: CounterOrder,
        response: PrintedOrder,
    }

    /// Returns the events of a season ticket, and its offer of renewal.
    GetSeasonOrder: GET "/v1/events/{event_id}/orders/{order_id}/season" {
        policy: needs(SellAtCounter).or_agent(),
        path: { event_id: SaleId, order_id: OrderId },
        response: SeasonOrder,
    }
}

#[derive(Serialize, JsonSchema)]
pub struct SeasonSummary {
    /// Empty if the event is in no season.
    pub name: String,
    pub events: Vec<SeasonEvent>,
    /// Whether the policy of every included event has `season_code`.
    pub has_one_code: bool,
    /// The organiser's other seasons.
    pub other_seasons: BTreeSet<String>,
    pub renewals: Option<RenewalProgress>,
}

#[derive(Serialize, JsonSchema)]
pub struct SeasonEvent {
    #[serde(flatten)]
    pub date: Date,
    /// Whether a season ticket that is sold now includes it.
    pub is_included: bool,
    /// The places that no season ticket can have, because this event's plan differs from the first included one's.
    pub differing_places: usize,
}

#[derive(Serialize, JsonSchema)]
pub struct Date {
    pub event_id: u64,
    pub name: String,
    pub starts_at: Option<String>,
}

#[derive(Serialize, JsonSchema)]
pub struct RenewalProgress {
    pub previous_season: String,
    pub until: String,
    pub is_open: bool,
    /// False if an event was added or the request was interrupted. Repeat the request.
    pub is_complete: bool,
    /// Numbers of orders.
    pub offered: u32,
    pub renewed: u32,
}

#[derive(Serialize, JsonSchema)]
pub struct SeasonOrder {
    /// Empty unless the order is a season ticket.
    pub parts: Vec<SeasonOrderPart>,
    pub renewal: Option<OrderRenewal>,
}

#[derive(Serialize, JsonSchema)]
pub struct SeasonOrderPart {
    #[serde(flatten)]
    pub date: Date,
    /// The tickets that have not been returned, and their price in minor units.
    pub tickets: usize,
    pub total: i64,
}

#[derive(Serialize, JsonSchema)]
pub struct OrderRenewal {
    /// The new season, and one of its events.
    pub season: String,
    pub event_id: u64,
    pub until: String,
    pub renewal_code: String,
    pub is_renewed: bool,
    /// Empty if it has been renewed, or if its seats are not available.
    pub places: Vec<OfferedPlace>,
}

#[derive(Serialize, JsonSchema)]
pub struct OfferedPlace {
    pub section: u16,
    pub seat: u32,
    pub ticket_type: String,
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct SeasonHold {
    /// Its lines must name seats or standing areas. It cannot replace another hold.
    pub cart: CounterHold,
    /// Takes the seats that are kept for this renewal.
    pub renewal_code: Option<String>,
}

#[derive(Default, Serialize, JsonSchema)]
pub struct SeasonCart {
    pub hold_id: String,
    pub event_ids: Vec<u64>,
    pub places: Vec<String>,
    /// The price for all events, in minor units.
    pub total: i64,
    /// The price in each of the events.
    #[serde(skip)]
    pub prices: Vec<i64>,
    pub currency: String,
}

#[derive(Serialize, JsonSchema)]
pub struct ReleasedSeason {
    /// The events in which the hold was released.
    pub event_ids: Vec<u64>,
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct OpenRenewals {
    /// The name of the season whose holders may renew.
    pub previous_season: String,
    /// The deadline. Without an offset, it is the venue's time. A past one ends open renewals at once.
    pub until: String,
    /// Only reports what would happen.
    #[serde(default)]
    pub preview: bool,
}

#[derive(Serialize, JsonSchema)]
pub struct RenewalReport {
    /// The orders that get an offer, and their places.
    pub orders: usize,
    pub places: usize,
    /// The orders among them that cannot be invited, because they have no email address.
    pub without_email: usize,
    /// The seats that are missing from the plan of an event, or are already taken in one.
    pub unavailable: Vec<UnavailableSeat>,
}

#[derive(Serialize, JsonSchema)]
pub struct UnavailableSeat {
    /// The old order.
    pub event_id: u64,
    pub order_id: String,
    pub place: String,
}
