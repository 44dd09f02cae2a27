//! The state of an event's seats, and their blocking.

use onsale_auth::role::Right::*;
use onsale_core::ids::SaleId;
use schemars::JsonSchema;
use serde::Deserialize;

use crate::operation::{needs, operations};
use crate::requests::SeatList;
use crate::responses::{self, Applied};

operations! {
    /// Returns the state of every seat at one revision.
    GetSeats: GET "/v1/events/{event_id}/seats" {
        policy: needs(ReadEvents),
        path: { event_id: SaleId },
        query: SeatsQuery,
        response: responses::Seats,
    }

    /// Blocks available seats, which takes them off sale.
    BlockSeats: POST "/v1/events/{event_id}/block" {
        policy: needs(ManageEvents).large_body(),
        path: { event_id: SaleId },
        body: SeatList,
        response: Applied,
    }

    /// Puts blocked seats back on sale.
    UnblockSeats: POST "/v1/events/{event_id}/unblock" {
        policy: needs(ManageEvents).large_body(),
        path: { event_id: SaleId },
        body: SeatList,
        response: Applied,
    }

    /// Lists the blocked seats by purpose.
    ListBlockedSeats: GET "/v1/events/{event_id}/blocked" {
        policy: needs(ReadEvents),
        path: { event_id: SaleId },
        response: responses::Blocked,
    }
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct SeatsQuery {
    /// If true, the leader confirms that the response is up to date.
    #[serde(default)]
    pub linearizable: bool,
}
