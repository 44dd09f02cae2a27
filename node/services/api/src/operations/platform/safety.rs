//! Unsafe settings, and the requests that fix them.

use onsale_auth::role::Right::*;
use onsale_core::ids::SaleId;

use crate::operation::{needs, operations};
use crate::operations::team::partners::KeyId;
use crate::safety::UnsafeSettings;

operations! {
    /// Lists the unsafe settings that the caller may change, each with the request that fixes it.
    ListUnsafeSettings: GET "/v1/unsafe-settings" {
        policy: needs(ReadEvents).organiser_scoped(),
        response: UnsafeSettings,
    }

    /// Lists an event's unsafe settings, each with the request that fixes it.
    ListUnsafeEventSettings: GET "/v1/events/{event_id}/unsafe-settings" {
        policy: needs(ManageEvents),
        path: { event_id: SaleId },
        response: UnsafeSettings,
    }

    /// Drops an unsafe default that an upgrade has kept. Its name is its `kind` among the unsafe settings.
    DropKeptDefault: DELETE "/v1/kept-defaults/{default}" {
        policy: needs(ManageKeys),
        path: { default: String },
    }

    /// Limits a box-office key to the orders of its partner.
    LimitKeyToOwnOrders: DELETE "/v1/keys/{key_id}/all-orders" {
        policy: needs(ManageKeys).organiser_scoped(),
        path: { key_id: KeyId },
    }
}
