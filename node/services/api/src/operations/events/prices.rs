//! An event's price list and revenue. A price list is sent as a TOML file in the body.

use onsale_auth::role::Right::*;
use onsale_core::ids::SaleId;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::operation::{Recording, needs, operations};
use crate::price_preview::{Question, Report};
use crate::responses;

operations! {
    /// Validates a price list.
    CheckPrices: POST "/v1/prices/check" {
        policy: needs(ManageEvents).organiser_scoped().recorded(Recording::Quiet),
        file: ["text/plain"],
        response: Report,
    }

    /// Previews an order's price, step by step, using the price list in the body.
    ExplainPrices: POST "/v1/prices/explain" {
        policy: needs(ManageEvents).organiser_scoped().recorded(Recording::Quiet),
        file: ["text/plain"],
        response: onsale_prices::Quote,
        docs: |docs| docs.query::<Question>(),
    }

    /// Validates a price list against the event's seating plan.
    CheckEventPrices: POST "/v1/events/{event_id}/prices/check" {
        policy: needs(ManageEvents).recorded(Recording::Quiet),
        path: { event_id: SaleId },
        file: ["text/plain"],
        response: Report,
    }

    /// Previews an order's price using the price list in the body and the event's add-ons, promo codes and remaining
    /// budgets.
    ExplainEventPrices: POST "/v1/events/{event_id}/prices/explain" {
        policy: needs(ManageEvents).recorded(Recording::Quiet),
        path: { event_id: SaleId },
        file: ["text/plain"],
        response: onsale_prices::Quote,
        docs: |docs| docs.query::<Question>(),
    }

    /// Returns the current price list or an earlier version. Codes and comments require `events:manage`.
    GetPrices: GET "/v1/events/{event_id}/prices" {
        policy: needs(ReadEvents),
        path: { event_id: SaleId },
        query: PricesQuery,
        response: responses::Prices,
    }

    /// Sets the price list from a TOML file. It applies to new holds.
    SetPrices: PUT "/v1/events/{event_id}/prices" {
        policy: needs(ManageEvents).hashed(),
        path: { event_id: SaleId },
        file: ["text/plain"],
        response: responses::Applied,
    }

    /// Returns the revenue from paid orders.
    GetEarnings: GET "/v1/events/{event_id}/earnings" {
        policy: needs(ReadMoney),
        path: { event_id: SaleId },
        response: responses::Earnings,
    }
}

#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct PricesQuery {
    /// The version of the price list, starting at 1. Defaults to the current one.
    pub version: Option<u32>,
}
