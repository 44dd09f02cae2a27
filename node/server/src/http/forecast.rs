//! Handlers of an event's forecast, price proposals and recommendations.

use actix_web::{HttpMessage as _, HttpResponse};

use super::api::Operator;
use super::bodies::{DecidePrices, ProposePrices};
use super::door::Call;
use super::problem::Problem;
use super::rows::{Rows, needs};
use crate::access::role::Right;

type Response = Result<HttpResponse, Problem>;

pub fn rows(rows: &mut Rows) {
    rows.get(
        "/v1/events/{event_id}/forecast",
        needs(Right::ReadEvents),
        show,
    );
    rows.get(
        "/v1/events/{event_id}/recommendations",
        needs(Right::ReadEvents),
        recommendations,
    );
    rows.post(
        "/v1/events/{event_id}/price-proposals",
        needs(Right::ManageEvents),
        propose_prices,
    );
    rows.post(
        "/v1/events/{event_id}/price-decisions",
        needs(Right::ManageEvents),
        decide_prices,
    );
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
    let by = call.request.extensions().get::<Operator>().cloned();
    let key = call.key;
    call.answer(move |admin| async move {
        admin
            .decide_prices(event_id, key, proposal, approve, by)
            .await
    })
    .await
}
