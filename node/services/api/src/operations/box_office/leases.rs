//! Leases: seats that a box office sells offline.

use onsale_auth::role::Right::*;
use onsale_core::ids::{OrderId, SaleId};

use crate::operation::{needs, operations};
use crate::requests;
use crate::responses::{LeaseList, Leased};

operations! {
    /// Lists the blocks of seats that are leased to offline box offices.
    ListLeases: GET "/v1/events/{event_id}/leases" {
        policy: needs(ReadOrders).own_orders(),
        path: { event_id: SaleId },
        response: LeaseList,
    }

    /// Leases seats to a box office, and returns their tickets.
    TakeLease: POST "/v1/events/{event_id}/leases" {
        policy: needs(ManageEvents),
        path: { event_id: SaleId },
        body: requests::TakeLease,
        response: Leased,
    }

    /// Reports which tickets of a lease were sold.
    ReportLease: POST "/v1/events/{event_id}/leases/{order_id}/report" {
        policy: needs(ManageOrders),
        path: { event_id: SaleId, order_id: OrderId },
        body: requests::ReportLease,
        response: LeaseList,
    }

    /// Ends a lease without its final report.
    EndLease: POST "/v1/events/{event_id}/leases/{order_id}/end" {
        policy: needs(ManageEvents),
        path: { event_id: SaleId, order_id: OrderId },
        body: requests::EndLease,
        response: LeaseList,
    }
}
