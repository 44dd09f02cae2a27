//! Handlers for box-office sales, reservations and ticket printing, and for rehearsing a sale with simulated buyers.

use onsale_admin::box_office::{counter, order_products, reservations};
use onsale_api::requests::{self, CounterHold, CounterOrder, Holder, Rehearsal, Reserve, VoucherCode};
use onsale_api::responses::{Cart, PrintedOrder, Reservations, Tariff, VoucherBalance};
use onsale_auth::role::Right::*;
use onsale_domain::command::Command;
use onsale_domain::ids::{HoldId, OrderId};

use crate::call::{Call, Response};
use crate::policy::needs;
use crate::route_table::RouteTable;

#[rustfmt::skip] // A table.
pub fn routes(routes: &mut RouteTable) {
    routes.get("/v1/events/{event_id}/tariff", needs(ReadEvents), tariff)
        .response::<Tariff>()
        .summary("Returns the ticket types and their list prices.");
    routes.post("/v1/events/{event_id}/counter/holds", needs(SellAtCounter), hold)
        .body::<CounterHold>().response::<Cart>()
        .summary("Holds seats and itemises their price. A box office sells as its partner; other \
             staff sell in-house, as partner 0.");
    routes.post("/v1/events/{event_id}/counter/orders", needs(SellAtCounter), sell)
        .body::<CounterOrder>().response::<PrintedOrder>()
        .summary("Confirms a hold that was paid at the box office and returns its tickets. The order \
             ID is the idempotency key.");
    routes.post("/v1/events/{event_id}/counter/voucher", needs(SellAtCounter), voucher)
        .body::<VoucherCode>().response::<VoucherBalance>()
        .summary("Returns the balance of a voucher, or what a gift card can pay in this event.");
    routes.put("/v1/events/{event_id}/holds/{hold_id}/reservation", needs(SellAtCounter), reserve)
        .body::<Reserve>()
        .summary("Keeps a counter hold under a name until it is collected, or changes its name and \
             deadline. Sell or release it like any hold.");
    routes.get("/v1/events/{event_id}/reservations", needs(SellAtCounter), list_reservations)
        .response::<Reservations>()
        .summary("Lists the reservations that are waiting for collection, by name.");
    routes.get("/v1/events/{event_id}/orders/{order_id}/tickets", needs(SellAtCounter), print)
        .response::<PrintedOrder>()
        .summary("Returns an order's tickets with their codes.");
    routes.get("/v1/events/{event_id}/orders/{order_id}/products", needs(ReadOrders), products_of_order)
        .response::<order_products::OrderProducts>()
        .summary("Returns the sections and trip of an order's tickets, the add-ons that they allow, and \
             the orders with which they share add-ons.");
    routes.post("/v1/events/{event_id}/orders/{order_id}/tickets/{place}/reissue", needs(SellAtCounter), reissue)
        .response::<PrintedOrder>()
        .summary("Reissues a ticket. The old code stops working. `place` is the ticket's position in \
             the order, starting at 1.");
    routes.put("/v1/events/{event_id}/orders/{order_id}/tickets/{place}/holder", needs(SellAtCounter), set_holder)
        .body::<Holder>().response::<PrintedOrder>()
        .summary("Sets the attendee name of a ticket. It can be set only once.");
    routes.post("/v1/events/{event_id}/rehearsal", needs(ManageEvents), rehearse)
        .body::<Rehearsal>()
        .summary("Simulates buyers for an event in test mode. They arrive within 20 seconds and use \
             the waiting room if there is one.");
}

async fn tariff(call: Call) -> Response {
    let event_id = call.event_id()?;
    call.reply(move |admin| async move { admin.tariff(event_id).await }).await
}

async fn hold(call: Call) -> Response {
    let (event_id, key, caller) = (call.event_id()?, call.key, call.caller()?);
    let request: CounterHold = call.json()?;
    call.reply(move |admin| async move { counter::hold(&admin, &caller, event_id, key, request).await }).await
}

async fn sell(call: Call) -> Response {
    let (event_id, key, caller) = (call.event_id()?, call.key, call.caller()?);
    let request: CounterOrder = call.json()?;
    call.reply(move |admin| async move { counter::sell(&admin, &caller, event_id, key, request).await }).await
}

async fn voucher(call: Call) -> Response {
    let (event_id, VoucherCode { code }) = (call.event_id()?, call.json()?);
    call.reply(move |admin| async move { counter::voucher_balance(&admin, event_id, code).await }).await
}

async fn reserve(call: Call) -> Response {
    let (event_id, key, caller) = (call.event_id()?, call.key, call.caller()?);
    let hold = HoldId(requests::id("hold_id", call.param("hold_id"))?);
    let request: Reserve = call.json()?;
    call.reply_empty(move |admin| async move {
        reservations::reserve(&admin, &caller, (event_id, hold), key, request).await
    })
    .await
}

async fn list_reservations(call: Call) -> Response {
    let (event_id, caller) = (call.event_id()?, call.caller()?);
    call.reply(move |admin| async move { reservations::list(&admin, &caller, event_id).await }).await
}

async fn print(call: Call) -> Response {
    let (event_id, key, order) = (call.event_id()?, call.key, call.order_id()?);
    call.reply(move |admin| async move { admin.print_order(event_id, key, order).await }).await
}

async fn products_of_order(call: Call) -> Response {
    let (event_id, order, caller) = (call.event_id()?, call.order_id()?, call.caller()?);
    call.reply(move |admin| async move { order_products::read(&admin, &caller, event_id, order).await }).await
}

async fn reissue(call: Call) -> Response {
    let (order, place) = (call.order_id()?, call.ticket_index()?);
    change_ticket(&call, order, Command::ReissueTicket { order, place }).await
}

async fn set_holder(call: Call) -> Response {
    let (event_id, key) = (call.event_id()?, call.key);
    let ticket = (call.order_id()?, call.ticket_index()?);
    let holder = call.json::<Holder>()?.into_person()?;
    call.reply(move |admin| async move { admin.name_holder(event_id, key, ticket, holder).await }).await
}

async fn change_ticket(call: &Call, order: OrderId, command: Command<'static>) -> Response {
    let (event_id, key) = (call.event_id()?, call.key);
    call.reply(move |admin| async move { admin.change_ticket(event_id, key, order, command).await }).await
}

async fn rehearse(call: Call) -> Response {
    let (event_id, key, Rehearsal { visitors }) = (call.event_id()?, call.key, call.json()?);
    call.reply_empty(move |admin| async move { admin.rehearse(event_id, key, visitors).await }).await
}
