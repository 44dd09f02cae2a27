//! Refunds and cancellations by staff, and an order's after-sale records.

use onsale_auth::role::Right::*;
use onsale_core::ids::{OrderId, SaleId};

use crate::operation::{needs, operations};
use crate::requests::{Goodwill, Note, OnePlace, Receipt, TakeBack, Through, VoidTickets};
use crate::responses::{self, Applied};

operations! {
    /// Previews the refund for one ticket or a whole order.
    QuoteRefund: GET "/v1/events/{event_id}/orders/{order_id}/refund" {
        policy: needs(ReadOrders),
        path: { event_id: SaleId, order_id: OrderId },
        query: OnePlace,
        response: responses::Worth,
    }

    /// Voids tickets and refunds them in full, regardless of the event policy.
    RefundOrder: POST "/v1/events/{event_id}/orders/{order_id}/refund" {
        policy: needs(Refund),
        path: { event_id: SaleId, order_id: OrderId },
        body: TakeBack,
        response: Applied,
    }

    /// Refunds any amount of an order. Its tickets stay valid.
    GrantGoodwill: POST "/v1/events/{event_id}/orders/{order_id}/goodwill" {
        policy: needs(Refund),
        path: { event_id: SaleId, order_id: OrderId },
        body: Goodwill,
        response: Applied,
    }

    /// Cancels tickets without a refund, on all dates of a season ticket.
    VoidOrder: POST "/v1/events/{event_id}/orders/{order_id}/void" {
        policy: needs(Refund),
        path: { event_id: SaleId, order_id: OrderId },
        body: VoidTickets,
        response: Applied,
    }

    /// Sets the note on one of an order's `reversals`, counted from 0.
    SetReversalNote: PUT "/v1/events/{event_id}/orders/{order_id}/reversals/{index}/note" {
        policy: needs(Refund),
        path: { event_id: SaleId, order_id: OrderId, index: u32 },
        body: Note,
        response: Applied,
    }

    /// Records a tracking number or an invoice number.
    RecordReceipt: POST "/v1/events/{event_id}/orders/{order_id}/receipts" {
        policy: needs(ManageOrders),
        path: { event_id: SaleId, order_id: OrderId },
        body: Receipt,
        response: Applied,
    }

    /// Marks unusual orders as reviewed.
    ReviewUnusualOrders: POST "/v1/events/{event_id}/unusual/review" {
        policy: needs(ManageOrders),
        path: { event_id: SaleId },
        body: Through,
        response: Applied,
    }
}
