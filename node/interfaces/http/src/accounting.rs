//! Handlers of the accounting report. It asks other nodes for the events that this node lacks, and is never partial.

use std::sync::Arc;
use std::time::Duration;

use actix_web::HttpResponse;
use futures::FutureExt as _;
use onsale_api::accounting::{AccountingQuery, DailyRevenue, LocalPeriod};
use onsale_api::operation::Refusal;
use onsale_api::problem::{Problem, Reason};
use onsale_auth::role::Right::ReadMoney;

use crate::call::Call;
use crate::policy::needs;
use crate::reports::{answer, tabled, turn};
use crate::route_table::RouteTable;
use crate::state::AppState;

type Response = Result<HttpResponse, Problem>;

const REMOTE_TIMEOUT: Duration = Duration::from_secs(20);

#[rustfmt::skip] // A table.
pub fn rows(rows: &mut RouteTable) {
    tabled(rows.get("/v1/reports/accounting", needs(ReadMoney).by_organiser(), report))
        .asks::<AccountingQuery>()
        .says("Returns sales, refunds, tax by rate, net revenue, fees and discounts for any period and events.");
    rows.get("/v1/events/{event_id}/revenue", needs(ReadMoney), of_event)
        .asks::<LocalPeriod>().answers::<DailyRevenue>()
        .says("Returns the event's part of the accounting report, by day and in minor units.");
}

async fn of_event(call: Call) -> Response {
    let (event_id, period, _turn) = (
        call.number("event_id")?,
        call.query::<LocalPeriod>()?,
        turn(&call)?,
    );
    call.answer(move |admin| async move { admin.daily_revenue(event_id, &period).await })
        .await
}

async fn report(call: Call) -> Response {
    let (by, query) = (call.operator()?, call.query::<AccountingQuery>()?);
    let (app, credentials, format) = (Arc::clone(&call.app), call.credentials(), query.format);
    let make = async move {
        let (mut report, events, period) = app.admin.begin_accounting(&by, &query)?;
        for event in events {
            let revenue = read(&app, &credentials, event.event_id, &period).await;
            let revenue = revenue.map_err(|mut problem| {
                problem.detail = format!("cannot report on {:?}: {}", event.name, problem.detail);
                problem.with("event_id", event.event_id)
            })?;
            report.add(&event, revenue);
        }
        Ok((report.into_table(), None))
    };
    answer(&call, format, make.boxed()).await
}

async fn read(
    app: &AppState,
    credentials: &(String, String),
    event_id: u64,
    period: &LocalPeriod,
) -> Result<DailyRevenue, Problem> {
    let (node, address) = match app.admin.daily_revenue(event_id, period).await {
        Ok(revenue) => return Ok(revenue),
        Err(Refusal::Problem(problem)) => return Err(problem),
        Err(Refusal::Elsewhere { node, address }) => (node, address),
    };
    let query = serde_urlencoded::to_string(period)
        .map_err(|error| Problem::new(Reason::Internal, error.to_string()))?;
    let path = format!("/v1/events/{event_id}/revenue?{query}");
    let revenue = app
        .forward
        .ask(&address, &path, credentials.clone(), REMOTE_TIMEOUT)
        .await;
    revenue.ok_or_else(|| {
        Problem::new(
            Reason::NodeUnreachable,
            format!("node {node} did not return its revenue. Try again shortly"),
        )
    })
}
