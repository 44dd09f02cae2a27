//! Reports on referral links, buying groups and the shop's funnel.

use onsale_auth::role::Right::*;
use onsale_core::ids::SaleId;

use crate::operation::{needs, operations};
use crate::promotion::{ReferralQuery, TableQuery};
use crate::table::Table;

operations! {
    /// Lists the referral links of the event or its series, with their orders, revenue and commission.
    ListReferralLinks: GET "/v1/events/{event_id}/referral-links" {
        policy: needs(ReadMoney),
        path: { event_id: SaleId },
        query: ReferralQuery,
        response: Table,
        output: Reply,
        docs: |docs| docs.exports(),
    }

    /// Lists the orders of a group offer, each with its group's size, deadline and outcome.
    ListBuyingGroups: GET "/v1/events/{event_id}/buying-groups" {
        policy: needs(ReadMoney),
        path: { event_id: SaleId },
        query: TableQuery,
        response: Table,
        output: Reply,
        docs: |docs| docs.exports(),
    }

    /// Returns the funnel from views of the event's page to orders in the shop.
    GetShopFunnel: GET "/v1/events/{event_id}/shop-funnel" {
        policy: needs(ReadMoney),
        path: { event_id: SaleId },
        query: TableQuery,
        response: Table,
        output: Reply,
        docs: |docs| docs.exports(),
    }
}
