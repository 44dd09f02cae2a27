//! Handlers for what follows a purchase: policy, returns, the event's fate, leases, post and unusual orders.

use actix_web::HttpResponse;
use domain::command::Service;
use domain::ids::OrderId;
use serde_json::json;

use super::bodies::{
    self, CancelEvent, EndLease, Postpone, Receipt, ReportLease, TakeBack, TakeLease, Through,
};
use super::door::Call;
use super::problem::Problem;
use super::routes::OPERATORS;
use super::rows::{Rows, needs};
use crate::access::role::Right::*;

type Response = Result<HttpResponse, Problem>;

#[rustfmt::skip] // A table.
pub fn rows(rows: &mut Rows) {
    rows.put("/v1/events/{event_id}/policy", needs(ManageEvents), set_policy);
    rows.get("/v1/events/{event_id}/policy", needs(ReadMoney), policy);
    rows.post("/v1/events/{event_id}/cancel", needs(Refund), cancel);
    rows.post("/v1/events/{event_id}/postpone", needs(ManageEvents), postpone);
    rows.get("/v1/events/{event_id}/returns", needs(ReadEvents), returns);
    rows.get("/v1/events/{event_id}/orders/{order_id}", needs(ReadOrders), case);
    rows.post("/v1/events/{event_id}/orders/{order_id}/take-back", needs(Refund), take_back);
    rows.post("/v1/events/{event_id}/orders/{order_id}/receipts", needs(ManageOrders), receipt);
    rows.get("/v1/events/{event_id}/leases", needs(ReadOrders), leases);
    rows.post("/v1/events/{event_id}/leases", needs(ManageEvents), take_lease);
    rows.post("/v1/events/{event_id}/leases/{order_id}/report", needs(ManageOrders), report_lease);
    rows.post("/v1/events/{event_id}/leases/{order_id}/end", needs(ManageEvents), end_lease);
    rows.get("/v1/events/{event_id}/post", needs(ReadEvents), post);
    rows.post("/v1/events/{event_id}/post/{destination}/rewind", needs(ManageEvents), rewind);
    rows.get("/v1/events/{event_id}/unusual", needs(ReadOrders), unusual);
    rows.post("/v1/events/{event_id}/unusual/review", needs(ManageOrders), review);
}

pub(super) async fn serve(call: &Call, service: Service) -> Response {
    let (event_id, key) = (call.number("event_id")?, call.key);
    call.answer(move |admin| async move { admin.serve(event_id, key, service).await })
        .await
}

fn order(call: &Call) -> Result<OrderId, Problem> {
    bodies::id("order_id", call.text("order_id")).map(OrderId)
}

async fn set_policy(call: Call) -> Response {
    let (event_id, key, file) = (call.number("event_id")?, call.key, call.body.clone());
    let keeps_books = call.operator()?.role.may(KeepBooks);
    call.answer(
        move |admin| async move { admin.set_policy(event_id, key, &file, keeps_books).await },
    )
    .await
}

async fn policy(call: Call) -> Response {
    let event_id = call.number("event_id")?;
    let source = |sale: &domain::Sale, _| json!({ "source": sale.policy().source });
    call.answer(move |admin| async move { admin.report(event_id, source).await })
        .await
}

async fn cancel(call: Call) -> Response {
    let (event_id, key, CancelEvent { name }) = (call.number("event_id")?, call.key, call.json()?);
    call.answer(move |admin| async move { admin.cancel_event(event_id, key, &name).await })
        .await
}

async fn postpone(call: Call) -> Response {
    let (event_id, key, ask) = (call.number("event_id")?, call.key, call.json::<Postpone>()?);
    let start_ms = bodies::instant("starts_at", &ask.starts_at)?;
    let until_ms = bodies::instant("answer_until", &ask.answer_until)?;
    call.answer(move |admin| async move { admin.postpone(event_id, key, start_ms, until_ms).await })
        .await
}

async fn case(call: Call) -> Response {
    let (event_id, order) = (call.number("event_id")?, order(&call)?);
    call.answer(move |admin| async move { admin.case(event_id, order).await })
        .await
}

async fn take_back(call: Call) -> Response {
    let (order, TakeBack { places, reason }) = (order(&call)?, call.json()?);
    bodies::text("reason", &reason, true)?;
    let (operator, path) = (call.operator()?.key_id, call.request.path());
    tracing::info!(target: OPERATORS, operator, path, ?places, reason, "asked to take tickets back");
    serve(
        &call,
        Service::TakeBack {
            order,
            places: bodies::places("places", &places)?,
        },
    )
    .await
}

async fn receipt(call: Call) -> Response {
    let (order, Receipt { destination, text }) = (order(&call)?, call.json()?);
    bodies::text("destination", &destination, true)?;
    bodies::text("text", &text, true)?;
    serve(
        &call,
        Service::RecordReceipt {
            order,
            destination,
            text,
        },
    )
    .await
}

async fn take_lease(call: Call) -> Response {
    let (event_id, key, ask) = (
        call.number("event_id")?,
        call.key,
        call.json::<TakeLease>()?,
    );
    call.answer(move |admin| async move { admin.take_lease(event_id, key, ask).await })
        .await
}

async fn report_lease(call: Call) -> Response {
    let (order, ReportLease { sold, is_last }) = (order(&call)?, call.json()?);
    change_lease(
        &call,
        Service::ReportLease {
            order,
            sold: bodies::places("sold", &sold)?,
            is_last,
        },
    )
    .await
}

async fn end_lease(call: Call) -> Response {
    let (order, unreported) = (order(&call)?, call.json::<EndLease>()?.accept_unreported);
    change_lease(&call, Service::EndLease { order, unreported }).await
}

async fn change_lease(call: &Call, change: Service) -> Response {
    let (event_id, key, order) = (call.number("event_id")?, call.key, order(call)?);
    call.answer(move |admin| async move { admin.change_lease(event_id, key, order, change).await })
        .await
}

async fn rewind(call: Call) -> Response {
    let (destination, next) = (
        call.text("destination").to_owned(),
        call.json::<Through>()?.through,
    );
    serve(&call, Service::RewindPost { destination, next }).await
}

async fn review(call: Call) -> Response {
    let up_to = call.json::<Through>()?.through;
    serve(&call, Service::ReviewUnusual { up_to }).await
}

async fn returns(call: Call) -> Response {
    let event_id = call.number("event_id")?;
    call.answer(move |admin| async move { admin.returns(event_id).await })
        .await
}

async fn leases(call: Call) -> Response {
    let event_id = call.number("event_id")?;
    call.answer(move |admin| async move { admin.leases(event_id).await })
        .await
}

async fn post(call: Call) -> Response {
    let event_id = call.number("event_id")?;
    call.answer(move |admin| async move { admin.post_report(event_id).await })
        .await
}

async fn unusual(call: Call) -> Response {
    let event_id = call.number("event_id")?;
    call.answer(move |admin| async move { admin.unusual(event_id).await })
        .await
}
