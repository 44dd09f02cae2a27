//! An event's policy, and its cancellation or postponement.

use onsale_auth::role::Right::*;
use onsale_core::ids::SaleId;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::operation::{needs, operations};
use crate::requests::{self, Postpone};
use crate::responses::{self, Applied};

operations! {
    /// Sets the event policy from a TOML file: entry, refunds, resale, commission and notifications.
    SetPolicy: PUT "/v1/events/{event_id}/policy" {
        policy: needs(ManageEvents).hashed(),
        path: { event_id: SaleId },
        query: PolicyQuery,
        file: ["text/plain"],
        response: Applied,
    }

    /// Returns the event policy. Codes and comments require `events:manage`.
    GetPolicy: GET "/v1/events/{event_id}/policy" {
        policy: needs(ReadMoney),
        path: { event_id: SaleId },
        response: responses::PolicyFile,
    }

    /// Cancels the event and refunds all orders. This cannot be undone.
    CancelEvent: POST "/v1/events/{event_id}/cancel" {
        policy: needs(Refund),
        path: { event_id: SaleId },
        body: requests::CancelEvent,
        response: responses::Returns,
    }

    /// Postpones the event and asks buyers whether they want to keep their tickets.
    PostponeEvent: POST "/v1/events/{event_id}/postpone" {
        policy: needs(ManageEvents).hashed(),
        path: { event_id: SaleId },
        body: Postpone,
        response: responses::Returns,
    }

    /// Returns the number of returned tickets and the progress of a cancellation or postponement.
    GetReturns: GET "/v1/events/{event_id}/returns" {
        policy: needs(ReadEvents),
        path: { event_id: SaleId },
        response: responses::Returns,
    }
}

#[derive(Default, Serialize, Deserialize, JsonSchema)]
pub struct PolicyQuery {
    /// Lets an empty file return the event to the default rules.
    #[serde(default)]
    pub reset: bool,
}
