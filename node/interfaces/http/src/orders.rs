//! Handlers for the order page: its timeline, receipt and contact details, and who holds its tickets.

use onsale_admin::box_office::{contact, holders, open_orders, receipt, timeline};
use onsale_api::responses::{Applied, PrintedOrder};
use onsale_auth::role::Right::*;

use crate::call::{Call, Response};
use crate::policy::needs;
use crate::route_table::RouteTable;

#[rustfmt::skip] // A table.
pub fn routes(routes: &mut RouteTable) {
    routes.get("/v1/open-orders", needs(ReadOrders).organiser_scoped(), list_open)
        .query::<open_orders::OpenOrderSearch>().response::<open_orders::OpenOrders>()
        .summary("Lists the orders whose payment is awaited, and those reported as having a wrong email address.");
    routes.get("/v1/events/{event_id}/orders/{order_id}/timeline", needs(ReadOrders), read_timeline)
        .response::<timeline::Timeline>()
        .summary("Lists what happened to an order, who did it, and which messages went out.");
    routes.get("/v1/events/{event_id}/orders/{order_id}/receipt", needs(SellAtCounter), read_receipt)
        .response::<receipt::OrderReceipt>()
        .summary("Returns an order's receipt, with its tax by rate and its payments at the counter.");
    routes.get("/v1/events/{event_id}/orders/{order_id}/contact", needs(ReadPersonal), read_contact)
        .response::<contact::OrderContact>()
        .summary("Returns the buyer's contact details.");
    routes.patch("/v1/events/{event_id}/orders/{order_id}/contact", needs(ManageOrders), correct)
        .body::<contact::ContactDetails>().response::<Applied>()
        .summary("Adds or corrects the buyer's contact details, also while the payment is awaited. A change sends \
             the tickets again. A new email address moves the whole purchase, and replaces its codes.");
    routes.post("/v1/events/{event_id}/orders/{order_id}/resend", needs(ManageOrders), resend)
        .response::<Applied>()
        .summary("Sends the buyer the order's tickets again. Their codes stay the same.");
    routes.post("/v1/events/{event_id}/orders/{order_id}/tickets/{place}/transfer", needs(SellAtCounter), transfer)
        .body::<holders::TicketRecipient>().response::<PrintedOrder>()
        .summary("Transfers a ticket and emails it to its recipient, if the event policy allows that.");
    routes.put("/v1/events/{event_id}/orders/{order_id}/tickets/{place}/medium", needs(SellAtCounter), link_medium)
        .body::<holders::TicketMedium>().response::<PrintedOrder>()
        .summary("Links a ticket to a wristband or card.");
}

async fn read_timeline(call: Call) -> Response {
    let (event_id, order) = (call.event_id()?, call.order_id()?);
    call.reply(move |admin| async move { timeline::read(&admin, event_id, order).await }).await
}

async fn read_receipt(call: Call) -> Response {
    let (event_id, order) = (call.event_id()?, call.order_id()?);
    call.reply(move |admin| async move { receipt::read(&admin, event_id, order).await }).await
}

async fn list_open(call: Call) -> Response {
    let (search, caller) = (call.query()?, call.caller()?);
    call.reply(move |admin| async move { open_orders::list(&admin, &caller, search).await }).await
}

async fn read_contact(call: Call) -> Response {
    let (event_id, order) = (call.event_id()?, call.order_id()?);
    call.reply(move |admin| async move { contact::read(&admin, event_id, order).await }).await
}

async fn correct(call: Call) -> Response {
    let (event_id, key) = (call.event_id()?, call.key);
    let (order, details) = (call.order_id()?, call.json()?);
    call.reply(move |admin| async move { contact::correct(&admin, event_id, key, order, details).await }).await
}

async fn resend(call: Call) -> Response {
    let (event_id, key, order) = (call.event_id()?, call.key, call.order_id()?);
    call.reply(move |admin| async move { contact::resend(&admin, event_id, key, order).await }).await
}

async fn transfer(call: Call) -> Response {
    let (event_id, key) = (call.event_id()?, call.key);
    let (ticket, to) = ((call.order_id()?, call.ticket_index()?), call.json()?);
    call.reply(move |admin| async move { holders::transfer(&admin, event_id, key, ticket, to).await }).await
}

async fn link_medium(call: Call) -> Response {
    let (event_id, key) = (call.event_id()?, call.key);
    let (ticket, medium) = ((call.order_id()?, call.ticket_index()?), call.json()?);
    call.reply(move |admin| async move { holders::link_medium(&admin, event_id, key, ticket, medium).await }).await
}
