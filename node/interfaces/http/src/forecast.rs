//! Handlers of an event's forecast, price proposals and recommendations.

use actix_web::HttpResponse;
use onsale_api::problem::Problem;
use onsale_api::requests::{DecidePrices, ProposePrices};
use onsale_api::responses;
use onsale_auth::role::Right::*;

use crate::call::Call;
use crate::policy::needs;
use crate::route_table::RouteTable;

type Response = Result<HttpResponse, Problem>;

#[rustfmt::skip] // A table.
pub fn rows(rows: &mut RouteTable) {
    rows.get("/v1/events/{event_id}/forecast", needs(ReadEvents), show)
        .answers::<responses::Forecast>()
        .says("Forecasts when the event will sell out, with a prediction interval.");
    rows.get("/v1/events/{event_id}/recommendations", needs(ReadEvents), recommendations)
        .answers::<responses::RecommendationList>()
        .says("Lists other events that this event's buyers bought tickets for.");
    rows.post("/v1/events/{event_id}/price-proposals", needs(ManageEvents), propose_prices)
        .takes::<ProposePrices>().answers::<responses::PriceProposal>()
        .says("Proposes prices based on the forecast.");
    rows.post("/v1/events/{event_id}/price-decisions", needs(ManageEvents), decide_prices)
        .takes::<DecidePrices>().answers::<responses::PriceDecision>()
        .says("Approves or declines a price proposal.");
}

pub async fn show(call: Call) -> Response {
    let event_id = call.number("event_id")?;
    call.answer(move |admin| async move { admin.read_forecast(event_id) })
        .await
}

pub async fn recommendations(call: Call) -> Response {
    let event_id = call.number("event_id")?;
    let by = call.operator()?;
    call.answer(move |admin| async move { admin.recommend(event_id, &by).await })
        .await
}

pub async fn propose_prices(call: Call) -> Response {
    let (event_id, key) = (call.number("event_id")?, call.key);
    let categories = call.json::<ProposePrices>()?.into_categories()?;
    call.answer(move |admin| async move { admin.make_proposal(event_id, key, &categories) })
        .await
}

pub async fn decide_prices(call: Call) -> Response {
    let event_id = call.number("event_id")?;
    let (proposal, approve) = call.json::<DecidePrices>()?.into_decision()?;
    let by = call.operator()?;
    let key = call.key;
    call.answer(move |admin| async move {
        admin
            .decide_prices(event_id, key, proposal, approve, by)
            .await
    })
    .await
}
