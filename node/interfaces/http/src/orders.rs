//! Handlers of the order page: its timeline, receipt and contact details, and who holds its tickets.

use actix_web::HttpResponse;
use onsale_admin::box_office::{contact, holders, receipt, timeline};
use onsale_api::problem::Problem;
use onsale_api::responses::{Applied, PrintedOrder};
use onsale_auth::role::Right::*;

use crate::after_sale::order;
use crate::box_office::place;
use crate::call::Call;
use crate::policy::needs;
use crate::route_table::RouteTable;

type Response = Result<HttpResponse, Problem>;

#[rustfmt::skip] // A table.
pub fn rows(rows: &mut RouteTable) {
    rows.get("/v1/events/{event_id}/orders/{order_id}/timeline", needs(ReadOrders), read_timeline)
        .answers::<timeline::Timeline>()
        .says("Lists what happened to an order, who did it, and which messages went out.");
    rows.get("/v1/events/{event_id}/orders/{order_id}/receipt", needs(SellAtCounter), read_receipt)
        .answers::<receipt::OrderReceipt>()
        .says("Returns an order's receipt, with its tax by rate and its payments at the counter.");
    rows.get("/v1/events/{event_id}/orders/{order_id}/contact", needs(ReadPersonal), read_contact)
        .answers::<contact::OrderContact>()
        .says("Returns the buyer's contact details.");
    rows.patch("/v1/events/{event_id}/orders/{order_id}/contact", needs(ManageOrders), correct)
        .takes::<contact::ContactDetails>().answers::<Applied>()
        .says("Adds or corrects the buyer's contact details in this event. A change sends the tickets again.");
    rows.post("/v1/events/{event_id}/orders/{order_id}/resend", needs(ManageOrders), resend)
        .answers::<Applied>()
        .says("Sends the buyer the order's tickets again. Their codes stay the same.");
    rows.post("/v1/events/{event_id}/orders/{order_id}/tickets/{place}/transfer", needs(SellAtCounter), transfer)
        .takes::<holders::TicketRecipient>().answers::<PrintedOrder>()
        .says("Transfers a ticket and emails it to its recipient, if the event policy allows that.");
    rows.put("/v1/events/{event_id}/orders/{order_id}/tickets/{place}/medium", needs(SellAtCounter), link_medium)
        .takes::<holders::TicketMedium>().answers::<PrintedOrder>()
        .says("Links a ticket to a wristband or card.");
}

async fn read_timeline(call: Call) -> Response {
    let (event_id, order) = (call.number("event_id")?, order(&call)?);
    call.answer(move |admin| async move { timeline::read(&admin, event_id, order).await })
        .await
}

async fn read_receipt(call: Call) -> Response {
    let (event_id, order) = (call.number("event_id")?, order(&call)?);
    call.answer(move |admin| async move { receipt::read(&admin, event_id, order).await })
        .await
}

async fn read_contact(call: Call) -> Response {
    let (event_id, order) = (call.number("event_id")?, order(&call)?);
    call.answer(move |admin| async move { contact::read(&admin, event_id, order).await })
        .await
}

async fn correct(call: Call) -> Response {
    let (event_id, key) = (call.number("event_id")?, call.key);
    let (order, details) = (order(&call)?, call.json()?);
    call.answer(move |admin| async move {
        contact::correct(&admin, event_id, key, order, details).await
    })
    .await
}

async fn resend(call: Call) -> Response {
    let (event_id, key, order) = (call.number("event_id")?, call.key, order(&call)?);
    call.answer(move |admin| async move { contact::resend(&admin, event_id, key, order).await })
        .await
}

async fn transfer(call: Call) -> Response {
    let (event_id, key) = (call.number("event_id")?, call.key);
    let (ticket, to) = ((order(&call)?, place(&call)?), call.json()?);
    call.answer(
        move |admin| async move { holders::transfer(&admin, event_id, key, ticket, to).await },
    )
    .await
}

async fn link_medium(call: Call) -> Response {
    let (event_id, key) = (call.number("event_id")?, call.key);
    let (ticket, medium) = ((order(&call)?, place(&call)?), call.json()?);
    call.answer(move |admin| async move {
        holders::link_medium(&admin, event_id, key, ticket, medium).await
    })
    .await
}
