//! Lists of orders and tickets, as pages or exported files.

use onsale_auth::role::Right::*;

use crate::operation::{needs, operations};
use crate::requests::OrderQuery;
use crate::table::Table;

operations! {
    /// Lists orders, starting with the newest order of the newest event.
    ListOrders: GET "/v1/reports/orders" {
        policy: needs(ReadOrders).organiser_scoped().or_agent(),
        query: OrderQuery,
        response: Table,
        output: Reply,
        docs: |docs| docs.exports(),
    }

    /// Lists the remaining tickets of the matching orders.
    ListTickets: GET "/v1/reports/tickets" {
        policy: needs(ReadOrders).organiser_scoped().or_agent(),
        query: OrderQuery,
        response: Table,
        output: Reply,
        docs: |docs| docs.exports(),
    }
}
