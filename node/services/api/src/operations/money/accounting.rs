//! The accounting report.

use onsale_auth::role::Right::*;
use onsale_core::ids::SaleId;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::accounting::{AccountingQuery, DailyRevenue};
use crate::operation::{needs, operations};
use crate::table::Table;

operations! {
    /// Returns sales, refunds, tax by rate, net revenue, fees and discounts for any period and events.
    GetAccountingReport: GET "/v1/reports/accounting" {
        policy: needs(ReadMoney).organiser_scoped(),
        query: AccountingQuery,
        response: Table,
        output: Reply,
        docs: |docs| docs.exports(),
    }

    /// Returns the event's part of the accounting report, by day and in minor units.
    GetRevenue: GET "/v1/events/{event_id}/revenue" {
        policy: needs(ReadMoney).or_former_organiser(),
        path: { event_id: SaleId },
        query: RevenueQuery,
        response: DailyRevenue,
    }
}

#[derive(Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct RevenueQuery {
    /// The start of the period (inclusive), such as 2027-01-01. Without an offset, it is the venue's local time.
    pub from: Option<String>,
    /// The end of the period (exclusive).
    pub until: Option<String>,
    /// Only the times at which the event belonged to this organiser. An organiser's key always gets its own.
    pub organiser: Option<String>,
}
