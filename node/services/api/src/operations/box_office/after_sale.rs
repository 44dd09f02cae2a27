//! An order's after-sale record, and the orders that were flagged for review.

use onsale_auth::role::Right::*;
use onsale_core::ids::{OrderId, SaleId};

use crate::operation::{needs, operations};
use crate::responses::{Case, UnusualList};

operations! {
    /// Returns an order with its tickets and amounts.
    GetOrder: GET "/v1/events/{event_id}/orders/{order_id}" {
        policy: needs(ReadOrders).or_agent(),
        path: { event_id: SaleId, order_id: OrderId },
        response: Case,
    }

    /// Lists unusual orders that have not been reviewed.
    ListUnusualOrders: GET "/v1/events/{event_id}/unusual" {
        policy: needs(ReadOrders),
        path: { event_id: SaleId },
        response: UnusualList,
    }
}
