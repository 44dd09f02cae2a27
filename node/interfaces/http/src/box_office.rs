//! Handlers of the counter: selling to somebody who stands there, and the tickets of any order. Also the rehearsal of a sale.

use actix_web::HttpResponse;
use domain::command::Command;
use domain::ids::{HoldId, OrderId};
use onsale_admin::box_office::{counter, reservations};
use onsale_api::problem::Problem;
use onsale_api::requests::{
    self, CounterHold, CounterOrder, Holder, Rehearsal, Reserve, VoucherCode,
};
use onsale_api::responses::{Cart, PrintedOrder, Reservations, Tariff, VoucherBalance};
use onsale_auth::role::Right::*;

use crate::call::Call;
use crate::policy::needs;
use crate::route_table::RouteTable;

type Response = Result<HttpResponse, Problem>;

#[rustfmt::skip] // A table.
pub fn rows(rows: &mut RouteTable) {
    rows.get("/v1/events/{event_id}/tariff", needs(ReadEvents), tariff)
        .answers::<Tariff>()
        .says("Returns the ticket types and their list prices.");
    rows.post("/v1/events/{event_id}/counter/holds", needs(SellAtCounter), hold)
        .takes::<CounterHold>().answers::<Cart>()
        .says("Holds seats and itemises their price. A box office sells as its partner; other \
             staff sell in-house, as partner 0.");
    rows.post("/v1/events/{event_id}/counter/orders", needs(SellAtCounter), sell)
        .takes::<CounterOrder>().answers::<PrintedOrder>()
        .says("Confirms a hold that was paid at the box office and returns its tickets. The order \
             ID is the idempotency key.");
    rows.post("/v1/events/{event_id}/counter/voucher", needs(SellAtCounter), voucher)
        .takes::<VoucherCode>().answers::<VoucherBalance>()
        .says("Returns the balance of a voucher.");
    rows.put("/v1/events/{event_id}/holds/{hold_id}/reservation", needs(SellAtCounter), reserve)
        .takes::<Reserve>()
        .says("Keeps a counter hold under a name until it is collected, or changes its name and \
             deadline. Sell or release it like any hold.");
    rows.get("/v1/events/{event_id}/reservations", needs(SellAtCounter), list_reservations)
        .answers::<Reservations>()
        .says("Lists the reservations that are waiting for collection, by name.");
    rows.get("/v1/events/{event_id}/orders/{order_id}/tickets", needs(SellAtCounter), print)
        .answers::<PrintedOrder>()
        .says("Returns an order's tickets with their codes.");
    rows.post("/v1/events/{event_id}/orders/{order_id}/tickets/{place}/reissue", needs(SellAtCounter), reissue)
        .answers::<PrintedOrder>()
        .says("Reissues a ticket. The old code stops working. `place` is the ticket's position in \
             the order, starting at 1.");
    rows.put("/v1/events/{event_id}/orders/{order_id}/tickets/{place}/holder", needs(SellAtCounter), name)
        .takes::<Holder>().answers::<PrintedOrder>()
        .says("Sets the attendee name of a ticket. It can be set only once.");
    rows.post("/v1/events/{event_id}/rehearsal", needs(ManageEvents), rehearse)
        .takes::<Rehearsal>()
        .says("Simulates buyers for an event in test mode. They arrive within 20 seconds and use \
             the waiting room if there is one.");
}

fn order(call: &Call) -> Result<OrderId, Problem> {
    requests::id("order_id", call.text("order_id")).map(OrderId)
}

pub(crate) fn place(call: &Call) -> Result<u16, Problem> {
    let place = call.number::<u16>("place")?.checked_sub(1);
    place.ok_or_else(|| Problem::bad_request(format!("place: {}", units::message!("input.one"))))
}

async fn tariff(call: Call) -> Response {
    let event_id = call.number("event_id")?;
    call.answer(move |admin| async move { admin.tariff(event_id).await })
        .await
}

async fn hold(call: Call) -> Response {
    let (event_id, key, by) = (call.number("event_id")?, call.key, call.operator()?);
    let asked: CounterHold = call.json()?;
    call.answer(move |admin| async move { counter::hold(&admin, &by, event_id, key, asked).await })
        .await
}

async fn sell(call: Call) -> Response {
    let (event_id, key, by) = (call.number("event_id")?, call.key, call.operator()?);
    let asked: CounterOrder = call.json()?;
    call.answer(move |admin| async move { counter::sell(&admin, &by, event_id, key, asked).await })
        .await
}

async fn voucher(call: Call) -> Response {
    let (event_id, VoucherCode { code }) = (call.number("event_id")?, call.json()?);
    call.answer(move |admin| async move { counter::voucher_balance(&admin, event_id, code).await })
        .await
}

async fn reserve(call: Call) -> Response {
    let (event_id, key, by) = (call.number("event_id")?, call.key, call.operator()?);
    let hold = HoldId(requests::id("hold_id", call.text("hold_id"))?);
    let asked: Reserve = call.json()?;
    call.done(move |admin| async move {
        reservations::reserve(&admin, &by, (event_id, hold), key, asked).await
    })
    .await
}

async fn list_reservations(call: Call) -> Response {
    let (event_id, by) = (call.number("event_id")?, call.operator()?);
    call.answer(move |admin| async move { reservations::list(&admin, &by, event_id).await })
        .await
}

async fn print(call: Call) -> Response {
    let (event_id, key, order) = (call.number("event_id")?, call.key, order(&call)?);
    call.answer(move |admin| async move { admin.print_order(event_id, key, order).await })
        .await
}

async fn reissue(call: Call) -> Response {
    let (order, place) = (order(&call)?, place(&call)?);
    change(&call, order, Command::ReissueTicket { order, place }).await
}

async fn name(call: Call) -> Response {
    let (event_id, key) = (call.number("event_id")?, call.key);
    let (ticket, holder) = (
        (order(&call)?, place(&call)?),
        call.json::<Holder>()?.into_person()?,
    );
    call.answer(move |admin| async move { admin.name_holder(event_id, key, ticket, holder).await })
        .await
}

async fn change(call: &Call, order: OrderId, command: Command<'static>) -> Response {
    let (event_id, key) = (call.number("event_id")?, call.key);
    call.answer(
        move |admin| async move { admin.change_ticket(event_id, key, order, command).await },
    )
    .await
}

async fn rehearse(call: Call) -> Response {
    let (event_id, key, Rehearsal { visitors }) =
        (call.number("event_id")?, call.key, call.json()?);
    call.done(move |admin| async move { admin.rehearse(event_id, key, visitors).await })
        .await
}
