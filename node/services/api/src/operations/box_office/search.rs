//! Searches for orders and holds, and cancels or releases them on a partner's behalf.

use onsale_auth::role::Right::*;
use onsale_core::ids::{HoldId, OrderId, SaleId};

use crate::operation::{needs, operations};
use crate::requests::SearchQuery;
use crate::responses::{Applied, HoldPage, HoldRow, OrderPage, OrderRow};

operations! {
    /// Searches all events for orders, oldest first.
    SearchOrders: GET "/v1/orders" {
        policy: needs(ReadOrders).organiser_scoped(),
        query: SearchQuery,
        response: OrderPage,
    }

    /// Finds an order by ID in any event.
    FindOrder: GET "/v1/orders/{order_id}" {
        policy: needs(ReadOrders).organiser_scoped(),
        path: { order_id: OrderId },
        response: OrderRow,
    }

    /// Searches all events for holds, oldest first.
    SearchHolds: GET "/v1/holds" {
        policy: needs(ReadOrders).organiser_scoped(),
        query: SearchQuery,
        response: HoldPage,
    }

    /// Finds a hold by ID in any event.
    FindHold: GET "/v1/holds/{hold_id}" {
        policy: needs(ReadOrders).organiser_scoped(),
        path: { hold_id: HoldId },
        response: HoldRow,
    }

    /// Cancels an order on behalf of the partner that sold it. A sale at the counter is voided within 30 minutes,
    /// regardless of the event policy.
    CancelOrder: POST "/v1/events/{event_id}/orders/{order_id}/cancel" {
        policy: needs(ManageOrders),
        path: { event_id: SaleId, order_id: OrderId },
        response: Applied,
    }

    /// Releases a hold on behalf of the partner that placed it.
    ReleaseHold: POST "/v1/events/{event_id}/holds/{hold_id}/release" {
        policy: needs(ManageOrders).or_agent(),
        path: { event_id: SaleId, hold_id: HoldId },
        response: Applied,
    }
}
