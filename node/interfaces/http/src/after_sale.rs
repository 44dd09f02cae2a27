//! Handlers for after-sale operations: the event policy, refunds, cancellation, postponement and unusual orders.
//!
//! Some API types have older names: `TakeBack` selects tickets to refund, `Worth` is a refund quote, and `Case`
//! is an order's after-sale record. A *place* is a ticket's position in its order, and a `Service` is an after-sale
//! command.

use onsale_admin::logging::STAFF_ACTIONS_TARGET;
use onsale_admin::money::refunds::notes;
use onsale_api::problem::Problem;
use onsale_api::requests::{
    self, CancelEvent, Goodwill, Note, OnePlace, Postpone, Receipt, TakeBack, Through, VoidTickets,
};
use onsale_api::responses::{self, Applied};
use onsale_auth::role::Right::*;
use onsale_domain::command::Service;

use crate::call::{Call, Response};
use crate::policy::needs;
use crate::route_table::RouteTable;

#[rustfmt::skip] // A table.
pub fn routes(routes: &mut RouteTable) {
    routes.put("/v1/events/{event_id}/policy", needs(ManageEvents), set_policy)
        .query::<PolicyQuery>().file_body("text/plain").response::<Applied>()
        .summary("Sets the event policy from a TOML file: entry, refunds, resale, commission and \
             notifications.");
    routes.get("/v1/events/{event_id}/policy", needs(ReadMoney), policy)
        .response::<responses::PolicyFile>()
        .summary("Returns the event policy. Codes and comments require `events:manage`.");
    routes.post("/v1/events/{event_id}/cancel", needs(Refund), cancel)
        .body::<CancelEvent>().response::<responses::Returns>()
        .summary("Cancels the event and refunds all orders. This cannot be undone.");
    routes.post("/v1/events/{event_id}/postpone", needs(ManageEvents), postpone)
        .body::<Postpone>().response::<responses::Returns>()
        .summary("Postpones the event and asks buyers whether they want to keep their tickets.");
    routes.get("/v1/events/{event_id}/returns", needs(ReadEvents), returns)
        .response::<responses::Returns>()
        .summary("Returns the number of returned tickets and the progress of a cancellation or \
             postponement.");
    routes.get("/v1/events/{event_id}/orders/{order_id}", needs(ReadOrders), show_order)
        .response::<responses::Case>()
        .summary("Returns an order with its tickets and amounts.");
    routes.get("/v1/events/{event_id}/orders/{order_id}/refund", needs(ReadOrders), quote_refund)
        .query::<OnePlace>().response::<responses::Worth>()
        .summary("Previews the refund for one ticket or a whole order.");
    routes.post("/v1/events/{event_id}/orders/{order_id}/refund", needs(Refund), refund_tickets)
        .body::<TakeBack>().response::<Applied>()
        .summary("Voids tickets and refunds them in full, regardless of the event policy.");
    routes.post("/v1/events/{event_id}/orders/{order_id}/goodwill", needs(Refund), goodwill)
        .body::<Goodwill>().response::<Applied>()
        .summary("Refunds any amount of an order. Its tickets stay valid.");
    routes.post("/v1/events/{event_id}/orders/{order_id}/void", needs(Refund), void)
        .body::<VoidTickets>().response::<Applied>()
        .summary("Cancels tickets without a refund, on all dates of a season ticket.");
    routes.put("/v1/events/{event_id}/orders/{order_id}/reversals/{index}/note", needs(Refund), note_reversal)
        .body::<Note>().response::<Applied>()
        .summary("Sets the note on one of an order's `reversals`, counted from 0.");
    routes.post("/v1/events/{event_id}/orders/{order_id}/receipts", needs(ManageOrders), receipt)
        .body::<Receipt>().response::<Applied>()
        .summary("Records a tracking number or an invoice number.");
    routes.get("/v1/events/{event_id}/unusual", needs(ReadOrders), unusual)
        .response::<responses::UnusualList>()
        .summary("Lists unusual orders that have not been reviewed.");
    routes.post("/v1/events/{event_id}/unusual/review", needs(ManageOrders), review)
        .body::<Through>().response::<Applied>()
        .summary("Marks unusual orders as reviewed.");
}

/// Applies an after-sale command to the event in the path.
pub(crate) async fn apply_service(call: &Call, service: Service) -> Response {
    let (event_id, key) = (call.event_id()?, call.key);
    call.reply(move |admin| async move { admin.run_service(event_id, key, service).await }).await
}

#[derive(serde::Deserialize, schemars::JsonSchema)]
struct PolicyQuery {
    /// Lets an empty file return the event to the default rules.
    #[serde(default)]
    reset: bool,
}

async fn set_policy(call: Call) -> Response {
    let PolicyQuery { reset } = call.query()?;
    let (event_id, key, file) = (call.event_id()?, call.key, call.body.clone());
    let caller = call.caller()?;
    onsale_api::price_list::check_uploaded_policy(&file)?;
    call.reply(move |admin| async move { admin.upload_policy(&caller, event_id, key, &file, reset).await }).await
}

async fn policy(call: Call) -> Response {
    let event_id = call.event_id()?;
    let caller = call.caller()?;
    call.reply(move |admin| async move { admin.read_policy(&caller, event_id).await }).await
}

async fn cancel(call: Call) -> Response {
    let (event_id, key, CancelEvent { name }) = (call.event_id()?, call.key, call.json()?);
    call.reply(move |admin| async move { admin.cancel_event(event_id, key, &name).await }).await
}

async fn postpone(call: Call) -> Response {
    let (event_id, key, request) = (call.event_id()?, call.key, call.json::<Postpone>()?);
    requests::parse_unix_ms("starts_at", &request.starts_at)?;
    requests::parse_unix_ms("answer_until", &request.answer_until)?;
    let caller = call.caller()?;
    call.reply(move |admin| async move { admin.postpone(&caller, event_id, key, request).await }).await
}

async fn show_order(call: Call) -> Response {
    let (event_id, order) = (call.event_id()?, call.order_id()?);
    let caller = call.caller()?;
    call.reply(move |admin| async move { admin.read_order_details(&caller, event_id, order).await }).await
}

async fn quote_refund(call: Call) -> Response {
    let (event_id, order, OnePlace { place }) = (call.event_id()?, call.order_id()?, call.query()?);
    let places = requests::ticket_indexes("place", place.as_slice())?;
    call.reply(move |admin| async move {
        let quote = admin.query(event_id, move |sale, _| sale.quote_take_back(order, &places));
        let quote = quote.await?.map_err(Problem::rejected)?;
        Ok(responses::Worth { refund: quote.refund, related_refund: quote.related_refund })
    })
    .await
}

async fn refund_tickets(call: Call) -> Response {
    let (event_id, key) = (call.event_id()?, call.key);
    let (order, TakeBack { places, reason }) = (call.order_id()?, call.json()?);
    let places = check_cancellation(&call, &places, &reason, "ticket refund requested")?;
    call.reply(move |admin| async move {
        let refund = admin.run_service(event_id, key, Service::TakeBack { order, places });
        notes::refund_with_note(&admin, (event_id, order), key, &reason, refund).await
    })
    .await
}

async fn void(call: Call) -> Response {
    let (event_id, key) = (call.event_id()?, call.key);
    let (order, VoidTickets { places, reason, single_date }) = (call.order_id()?, call.json()?);
    let places = check_cancellation(&call, &places, &reason, "cancellation without refund requested")?;
    call.reply(move |admin| async move {
        let void = Box::pin(admin.void_tickets((event_id, order), key, places, single_date));
        notes::refund_with_note(&admin, (event_id, order), key, &reason, void).await
    })
    .await
}

/// Validates and logs a request to cancel tickets, and returns their indexes. The reason may hold personal data, which
/// cannot be erased from the operator log, so it is not logged.
fn check_cancellation(call: &Call, places: &[u16], reason: &str, log_message: &str) -> Result<Vec<u16>, Problem> {
    requests::validate_text("reason", reason, true)?;
    let indexes = requests::ticket_indexes("places", places)?;
    let (operator, path) = (call.caller()?.key_id, call.request.path());
    tracing::info!(target: STAFF_ACTIONS_TARGET, operator, path, ?places, "{log_message}");
    Ok(indexes)
}

async fn goodwill(call: Call) -> Response {
    let (event_id, key) = (call.event_id()?, call.key);
    let (order, Goodwill { amount, reason, repeat }) = (call.order_id()?, call.json()?);
    requests::validate_text("reason", &reason, true)?;
    requests::validate_text("amount", &amount, true)?;
    let (operator, path) = (call.caller()?.key_id, call.request.path());
    tracing::info!(target: STAFF_ACTIONS_TARGET, operator, path, amount, repeat, "goodwill refund requested");
    call.reply(move |admin| async move {
        let refund = admin.refund_goodwill(event_id, key, order, &amount, repeat);
        notes::refund_with_note(&admin, (event_id, order), key, &reason, refund).await
    })
    .await
}

async fn note_reversal(call: Call) -> Response {
    let (event_id, key) = (call.event_id()?, call.key);
    let (order, index, Note { note }) = (call.order_id()?, call.numeric_param("index")?, call.json()?);
    requests::validate_text("note", &note, false)?;
    call.reply(move |admin| async move { notes::edit(&admin, event_id, key, (order, index), &note).await }).await
}

async fn receipt(call: Call) -> Response {
    let (order, Receipt { destination, text }) = (call.order_id()?, call.json()?);
    requests::validate_text("destination", &destination, true)?;
    requests::validate_text("text", &text, true)?;
    let record = Service::RecordReceipt { order, destination, text };
    apply_service(&call, record).await
}

async fn review(call: Call) -> Response {
    let up_to = call.json::<Through>()?.through;
    apply_service(&call, Service::ReviewUnusual { up_to }).await
}

async fn returns(call: Call) -> Response {
    let event_id = call.event_id()?;
    call.reply(move |admin| async move { admin.returns(event_id).await }).await
}

async fn unusual(call: Call) -> Response {
    let event_id = call.event_id()?;
    call.reply(move |admin| async move { admin.unusual(event_id).await }).await
}
