//! Handlers for a partner's statement.

use std::sync::Arc;

use futures::FutureExt as _;
use onsale_api::accounting::LocalPeriod;
use onsale_api::reports::Format;
use onsale_auth::role::Right::{ReadMoney, Sell};
use schemars::JsonSchema;
use serde::Deserialize;

use crate::call::{Call, Response};
use crate::policy::needs;
use crate::reports::{reply_table, table_responses};
use crate::route_table::RouteTable;

#[rustfmt::skip] // A table.
pub fn routes(routes: &mut RouteTable) {
    table_responses(routes.get("/v1/statement", needs(Sell).organiser_scoped(), own))
        .query::<PartnerStatementQuery>()
        .summary("Returns the gross, refunds, commission, net and balance of the caller's own partner, by event.");
    table_responses(routes.get("/v1/partners/{partner_id}/statement", needs(ReadMoney).organiser_scoped(), of_partner))
        .query::<PartnerStatementQuery>()
        .summary("Returns a partner's gross, refunds, commission, net and balance, by event.");
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct PartnerStatementQuery {
    /// The start of the period (inclusive), such as 2027-01-01. Without an offset, it is each venue's local time.
    from: Option<String>,
    /// The end of the period (exclusive).
    until: Option<String>,
    /// If true, only events in test mode are reported. Otherwise, none of them are.
    #[serde(default)]
    test_mode: bool,
    /// The export format. If omitted, the response is JSON.
    format: Option<Format>,
}

async fn own(call: Call) -> Response {
    statement(&call, None).await
}

async fn of_partner(call: Call) -> Response {
    statement(&call, Some(call.numeric_param("partner_id")?)).await
}

async fn statement(call: &Call, partner_id: Option<u32>) -> Response {
    let PartnerStatementQuery { from, until, test_mode, format } = call.query()?;
    let (app, caller, period) = (Arc::clone(&call.app), call.caller()?, LocalPeriod { from, until });
    let build = async move {
        let table = app.admin.partner_statement(&caller, partner_id, &period, test_mode);
        Ok((table.await?, None))
    };
    reply_table(call, format, build.boxed()).await
}
