//! Handlers for the accounting report. Events that this node does not host are fetched from other nodes, so a report is
//! never partial.

use std::sync::Arc;
use std::time::Duration;

use futures::FutureExt as _;
use onsale_api::accounting::{AccountingQuery, DailyRevenue, LocalPeriod};
use onsale_api::operation::Refusal;
use onsale_api::problem::{Problem, Reason};
use onsale_auth::role::Right::ReadMoney;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::call::{Call, Response};
use crate::policy::needs;
use crate::reports::{reply_table, report_permit, table_responses};
use crate::route_table::RouteTable;
use crate::state::AppState;

const REMOTE_TIMEOUT: Duration = Duration::from_secs(20);

#[rustfmt::skip] // A table.
pub fn routes(routes: &mut RouteTable) {
    table_responses(routes.get("/v1/reports/accounting", needs(ReadMoney).organiser_scoped(), report))
        .query::<AccountingQuery>()
        .summary("Returns sales, refunds, tax by rate, net revenue, fees and discounts for any period and events.");
    routes.get("/v1/events/{event_id}/revenue", needs(ReadMoney), event_revenue)
        .query::<RevenueQuery>().response::<DailyRevenue>()
        .summary("Returns the event's part of the accounting report, by day and in minor units.");
}

#[derive(Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct RevenueQuery {
    /// The start of the period (inclusive), such as 2027-01-01. Without an offset, it is the venue's local time.
    from: Option<String>,
    /// The end of the period (exclusive).
    until: Option<String>,
    /// Only the times at which the event belonged to this organiser. An organiser's key always gets its own.
    organiser: Option<String>,
}

async fn event_revenue(call: Call) -> Response {
    let (event_id, query) = (call.event_id()?, call.query::<RevenueQuery>()?);
    let organiser = call.caller()?.organiser.or(query.organiser.map(Arc::from));
    let period = LocalPeriod { from: query.from, until: query.until };
    let _permit = report_permit(&call)?;
    call.reply(move |admin| async move { admin.daily_revenue(event_id, &period, organiser.as_deref()).await }).await
}

async fn report(call: Call) -> Response {
    let (caller, query) = (call.caller()?, call.query::<AccountingQuery>()?);
    let (app, credentials, format) = (Arc::clone(&call.app), call.credentials(), query.format);
    let build = async move {
        let (mut report, events, period) = app.admin.begin_accounting(&caller, &query)?;
        let organiser = caller.organiser.as_deref().or(query.organiser.as_deref());
        for event in events {
            let revenue = fetch_revenue(&app, &credentials, event.event_id, &period, organiser).await;
            let revenue = revenue.map_err(|mut problem| {
                problem.detail = problem.detail.prefixed(format_args!("cannot report on {:?}", event.name));
                problem.with("event_id", event.event_id)
            })?;
            report.add(&event, revenue);
        }
        Ok((report.into_table(), None))
    };
    reply_table(&call, format, build.boxed()).await
}

async fn fetch_revenue(
    app: &AppState,
    credentials: &(String, String),
    event_id: u64,
    period: &LocalPeriod,
    organiser: Option<&str>,
) -> Result<DailyRevenue, Problem> {
    let (node, address) = match app.admin.daily_revenue(event_id, period, organiser).await {
        Ok(revenue) => return Ok(revenue),
        Err(Refusal::Problem(problem)) => return Err(problem),
        Err(Refusal::Elsewhere { node, address }) => (node, address),
    };
    let query = RevenueQuery {
        from: period.from.clone(),
        until: period.until.clone(),
        organiser: organiser.map(str::to_owned),
    };
    let query =
        serde_urlencoded::to_string(query).map_err(|error| Problem::new(Reason::Internal, error.to_string()))?;
    let path = format!("/v1/events/{event_id}/revenue?{query}");
    let revenue = app.forward.get_json(&address, &path, credentials.clone(), REMOTE_TIMEOUT).await;
    revenue.ok_or_else(|| {
        Problem::new(Reason::NodeUnreachable, format!("node {node} did not return its revenue. Try again shortly"))
    })
}
