//! The report of returning buyers.

use onsale_auth::role::Right::*;

use crate::customers::ReturningBuyersQuery;
use crate::operation::{needs, operations};
use crate::table::Table;

operations! {
    /// Lists the customers who bought for more than one event, by pseudonym or by name.
    ListReturningBuyers: GET "/v1/reports/returning-buyers" {
        policy: needs(ReadMoney).organiser_scoped(),
        query: ReturningBuyersQuery,
        response: Table,
        output: Reply,
        docs: |docs| docs.exports(),
    }
}
