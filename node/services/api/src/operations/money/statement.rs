//! A partner's statement.

use onsale_auth::role::Right::*;
use schemars::JsonSchema;
use serde::Deserialize;

use crate::operation::{needs, operations};
use crate::reports::Format;
use crate::table::Table;

operations! {
    /// Returns the gross, refunds, commission, net and balance of the caller's own partner, by event.
    GetOwnStatement: GET "/v1/statement" {
        policy: needs(Sell).organiser_scoped().or_agent(),
        query: PartnerStatementQuery,
        response: Table,
        output: Reply,
        docs: |docs| docs.exports(),
    }

    /// Returns a partner's gross, refunds, commission, net and balance, by event.
    GetPartnerStatement: GET "/v1/partners/{partner_id}/statement" {
        policy: needs(ReadMoney).organiser_scoped(),
        path: { partner_id: u32 },
        query: PartnerStatementQuery,
        response: Table,
        output: Reply,
        docs: |docs| docs.exports(),
    }
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct PartnerStatementQuery {
    /// The start of the period (inclusive), such as 2027-01-01. Without an offset, it is each venue's local time.
    pub from: Option<String>,
    /// The end of the period (exclusive).
    pub until: Option<String>,
    /// If true, only events in test mode are reported. Otherwise, none of them are.
    #[serde(default)]
    pub test_mode: bool,
    /// The export format. If omitted, the response is JSON.
    pub format: Option<Format>,
}
