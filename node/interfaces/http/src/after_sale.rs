//! Handlers for what follows a purchase: policy, returns, cancellation, postponement and unusual orders.

use actix_web::HttpResponse;
use domain::command::Service;
use domain::ids::OrderId;
use onsale_admin::logging::OPERATORS;
use onsale_admin::money::refunds::notes;
use onsale_api::problem::Problem;
use onsale_api::requests::{
    self, CancelEvent, Goodwill, Note, OnePlace, Postpone, Receipt, TakeBack, Through,
};
use onsale_api::responses::{self, Applied};
use onsale_auth::role::Right::*;

use crate::call::Call;
use crate::policy::needs;
use crate::route_table::RouteTable;

type Response = Result<HttpResponse, Problem>;

#[rustfmt::skip] // A table.
pub fn rows(rows: &mut RouteTable) {
    rows.put("/v1/events/{event_id}/policy", needs(ManageEvents), set_policy)
        .takes_file("text/plain").answers::<Applied>()
        .says("Sets the event policy from a TOML file: entry, refunds, resale, commission and \
             notifications.");
    rows.get("/v1/events/{event_id}/policy", needs(ReadMoney), policy)
        .answers::<responses::PolicyFile>()
        .says("Returns the event policy. Codes and comments require `events:manage`.");
    rows.post("/v1/events/{event_id}/cancel", needs(Refund), cancel)
        .takes::<CancelEvent>().answers::<responses::Returns>()
        .says("Cancels the event and refunds all orders. This cannot be undone.");
    rows.post("/v1/events/{event_id}/postpone", needs(ManageEvents), postpone)
        .takes::<Postpone>().answers::<responses::Returns>()
        .says("Postpones the event and asks buyers whether they want to keep their tickets.");
    rows.get("/v1/events/{event_id}/returns", needs(ReadEvents), returns)
        .answers::<responses::Returns>()
        .says("Returns the number of returned tickets and the progress of a cancellation or \
             postponement.");
    rows.get("/v1/events/{event_id}/orders/{order_id}", needs(ReadOrders), case)
        .answers::<responses::Case>()
        .says("Returns an order with its tickets and amounts.");
    rows.get("/v1/events/{event_id}/orders/{order_id}/take-back", needs(ReadOrders), quote_take_back)
        .asks::<OnePlace>().answers::<responses::Worth>()
        .says("Previews the refund for one ticket or a whole order.");
    rows.post("/v1/events/{event_id}/orders/{order_id}/take-back", needs(Refund), take_back)
        .takes::<TakeBack>().answers::<Applied>()
        .says("Voids tickets and refunds them in full, regardless of the event policy.");
    rows.post("/v1/events/{event_id}/orders/{order_id}/goodwill", needs(Refund), goodwill)
        .takes::<Goodwill>().answers::<Applied>()
        .says("Refunds any amount of an order. Its tickets stay valid.");
    rows.post("/v1/events/{event_id}/orders/{order_id}/void", needs(Refund), void)
        .takes::<TakeBack>().answers::<Applied>()
        .says("Cancels tickets without a refund.");
    rows.put("/v1/events/{event_id}/orders/{order_id}/reversals/{index}/note", needs(Refund), note_reversal)
        .takes::<Note>().answers::<Applied>()
        .says("Sets the note on one of an order's `reversals`, counted from 0.");
    rows.post("/v1/events/{event_id}/orders/{order_id}/receipts", needs(ManageOrders), receipt)
        .takes::<Receipt>().answers::<Applied>()
        .says("Records a tracking number or an invoice number.");
    rows.get("/v1/events/{event_id}/unusual", needs(ReadOrders), unusual)
        .answers::<responses::UnusualList>()
        .says("Lists unusual orders that have not been reviewed.");
    rows.post("/v1/events/{event_id}/unusual/review", needs(ManageOrders), review)
        .takes::<Through>().answers::<Applied>()
        .says("Marks unusual orders as reviewed.");
}

pub(crate) async fn serve(call: &Call, service: Service) -> Response {
    let (event_id, key) = (call.number("event_id")?, call.key);
    call.answer(move |admin| async move { admin.serve(event_id, key, service).await })
        .await
}

pub(crate) fn order(call: &Call) -> Result<OrderId, Problem> {
    requests::id("order_id", call.text("order_id")).map(OrderId)
}

async fn set_policy(call: Call) -> Response {
    let (event_id, key, file) = (call.number("event_id")?, call.key, call.body.clone());
    let by = call.operator()?;
    call.answer(move |admin| async move { admin.set_policy(&by, event_id, key, &file).await })
        .await
}

async fn policy(call: Call) -> Response {
    let event_id = call.number("event_id")?;
    let by = call.operator()?;
    call.answer(move |admin| async move { admin.read_policy(&by, event_id).await })
        .await
}

async fn cancel(call: Call) -> Response {
    let (event_id, key, CancelEvent { name }) = (call.number("event_id")?, call.key, call.json()?);
    call.answer(move |admin| async move { admin.cancel_event(event_id, key, &name).await })
        .await
}

async fn postpone(call: Call) -> Response {
    let (event_id, key, ask) = (call.number("event_id")?, call.key, call.json::<Postpone>()?);
    requests::instant("starts_at", &ask.starts_at)?;
    requests::instant("answer_until", &ask.answer_until)?;
    let by = call.operator()?;
    call.answer(move |admin| async move { admin.postpone(&by, event_id, key, ask).await })
        .await
}

async fn case(call: Call) -> Response {
    let (event_id, order) = (call.number("event_id")?, order(&call)?);
    let by = call.operator()?;
    call.answer(move |admin| async move { admin.case(&by, event_id, order).await })
        .await
}

async fn quote_take_back(call: Call) -> Response {
    let (event_id, order, OnePlace { place }) =
        (call.number("event_id")?, order(&call)?, call.query()?);
    let places = requests::places("place", place.as_slice())?;
    call.answer(move |admin| async move {
        let quote = admin.report(event_id, move |sale, _| {
            sale.quote_staff_refund(order, &places)
        });
        let quote = quote.await?.map_err(Problem::rejected)?;
        Ok(responses::Worth {
            refund: quote.refund,
            related_refund: quote.related_refund,
        })
    })
    .await
}

async fn take_back(call: Call) -> Response {
    cancel_tickets(call, "ticket refund requested", |order, places| {
        Service::TakeBack { order, places }
    })
    .await
}

async fn void(call: Call) -> Response {
    cancel_tickets(
        call,
        "cancellation without refund requested",
        |order, places| Service::VoidTickets { order, places },
    )
    .await
}

/// The reason stays out of the operator log, which no erasure reaches.
async fn cancel_tickets(
    call: Call,
    logged: &'static str,
    service: fn(OrderId, Vec<u16>) -> Service,
) -> Response {
    let (event_id, key) = (call.number("event_id")?, call.key);
    let (order, TakeBack { places, reason }) = (order(&call)?, call.json()?);
    requests::text("reason", &reason, true)?;
    let service = service(order, requests::places("places", &places)?);
    let (operator, path) = (call.operator()?.key_id, call.request.path());
    tracing::info!(target: OPERATORS, operator, path, ?places, "{logged}");
    call.answer(move |admin| async move {
        let refund = admin.serve(event_id, key, service);
        notes::explained(&admin, (event_id, order), key, &reason, refund).await
    })
    .await
}

async fn goodwill(call: Call) -> Response {
    let (event_id, key) = (call.number("event_id")?, call.key);
    let (order, Goodwill { amount, reason }) = (order(&call)?, call.json()?);
    requests::text("reason", &reason, true)?;
    requests::text("amount", &amount, true)?;
    let (operator, path) = (call.operator()?.key_id, call.request.path());
    tracing::info!(target: OPERATORS, operator, path, amount, "goodwill refund requested");
    call.answer(move |admin| async move {
        let refund = admin.refund_goodwill(event_id, key, order, &amount);
        notes::explained(&admin, (event_id, order), key, &reason, refund).await
    })
    .await
}

async fn note_reversal(call: Call) -> Response {
    let (event_id, key) = (call.number("event_id")?, call.key);
    let (order, index, Note { note }) = (order(&call)?, call.number("index")?, call.json()?);
    requests::text("note", &note, false)?;
    call.answer(move |admin| async move {
        notes::edit(&admin, event_id, key, (order, index), &note).await
    })
    .await
}

async fn receipt(call: Call) -> Response {
    let (order, Receipt { destination, text }) = (order(&call)?, call.json()?);
    requests::text("destination", &destination, true)?;
    requests::text("text", &text, true)?;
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

async fn review(call: Call) -> Response {
    let up_to = call.json::<Through>()?.through;
    serve(&call, Service::ReviewUnusual { up_to }).await
}

async fn returns(call: Call) -> Response {
    let event_id = call.number("event_id")?;
    call.answer(move |admin| async move { admin.returns(event_id).await })
        .await
}

async fn unusual(call: Call) -> Response {
    let event_id = call.number("event_id")?;
    call.answer(move |admin| async move { admin.unusual(event_id).await })
        .await
}
