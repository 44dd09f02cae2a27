//! Handlers for an event's forecast, price proposals and recommendations.

use onsale_api::requests::{DecidePrices, ProposePrices};
use onsale_api::responses;
use onsale_auth::role::Right::*;

use crate::call::{Call, Response};
use crate::policy::needs;
use crate::route_table::RouteTable;

#[rustfmt::skip] // A table.
pub fn routes(routes: &mut RouteTable) {
    routes.get("/v1/events/{event_id}/forecast", needs(ReadEvents), show)
        .response::<responses::Forecast>()
        .summary("Forecasts when the event will sell out, with a prediction interval.");
    routes.get("/v1/events/{event_id}/recommendations", needs(ReadEvents), recommendations)
        .response::<responses::RecommendationList>()
        .summary("Lists other events that this event's buyers bought tickets for.");
    routes.post("/v1/events/{event_id}/price-proposals", needs(ManageEvents), propose_prices)
        .body::<ProposePrices>().response::<responses::PriceProposal>()
        .summary("Proposes prices based on the forecast.");
    routes.post("/v1/events/{event_id}/price-decisions", needs(ManageEvents), decide_prices)
        .body::<DecidePrices>().response::<responses::PriceDecision>()
        .summary("Approves or declines a price proposal.");
}

pub async fn show(call: Call) -> Response {
    let event_id = call.event_id()?;
    call.reply(move |admin| async move { admin.read_forecast(event_id) }).await
}

pub async fn recommendations(call: Call) -> Response {
    let event_id = call.event_id()?;
    let caller = call.caller()?;
    call.reply(move |admin| async move { admin.recommend(event_id, &caller).await }).await
}

pub(crate) async fn propose_prices(call: Call) -> Response {
    let (event_id, key) = (call.event_id()?, call.key);
    let categories = call.json::<ProposePrices>()?.into_categories()?;
    call.reply(move |admin| async move { admin.make_proposal(event_id, key, &categories) }).await
}

pub(crate) async fn decide_prices(call: Call) -> Response {
    let event_id = call.event_id()?;
    let (proposal, approve) = call.json::<DecidePrices>()?.into_decision()?;
    let caller = call.caller()?;
    let key = call.key;
    call.reply(move |admin| async move { admin.decide_prices(event_id, key, proposal, approve, caller).await }).await
}
