//! Handlers for voids, refunds and exchanges at the counter.

use onsale_admin::box_office::exchanges::{self, CounterExchange, Exchanged};
use onsale_admin::money::refunds::counter::{self, CounterQuote, CounterRefund};
use onsale_api::responses::Applied;
use onsale_auth::role::Right::*;

use crate::call::{Call, Response};
use crate::policy::needs;
use crate::route_table::RouteTable;

#[rustfmt::skip] // A table.
pub fn routes(routes: &mut RouteTable) {
    routes.post("/v1/events/{event_id}/orders/{order_id}/counter-refund/quote", needs(SellAtCounter), quote_refund)
        .body::<CounterRefund>().response::<CounterQuote>()
        .summary("Previews a void or a refund at the counter.");
    routes.post("/v1/events/{event_id}/orders/{order_id}/counter-refund", needs(SellAtCounter), refund)
        .body::<CounterRefund>().response::<Applied>()
        .summary("Voids a sale or refunds tickets, and records the payout at the caller's till.");
    routes.post("/v1/events/{event_id}/orders/{order_id}/exchange/quote", needs(SellAtCounter), quote_exchange)
        .body::<CounterExchange>().response::<CounterQuote>()
        .summary("Previews an exchange at the counter.");
    routes.post("/v1/events/{event_id}/orders/{order_id}/exchange", needs(SellAtCounter), exchange)
        .body::<CounterExchange>().response::<Exchanged>()
        .summary("Exchanges tickets for other seats or another date, and records the difference at the \
             caller's till. The new order's ID is the idempotency key.");
}

async fn quote_refund(call: Call) -> Response {
    let (event_id, order, request) = (call.event_id()?, call.order_id()?, call.json()?);
    call.reply(move |admin| async move { counter::quote(&admin, event_id, order, request).await }).await
}

async fn refund(call: Call) -> Response {
    let order = (call.event_id()?, call.order_id()?);
    let caller = call.caller()?;
    let key = call.key;
    let request = call.json()?;
    call.reply(move |admin| async move { counter::refund(&admin, &caller, order, key, request).await }).await
}

async fn quote_exchange(call: Call) -> Response {
    let order = (call.event_id()?, call.order_id()?);
    let caller = call.caller()?;
    let key = call.key;
    let request = call.json()?;
    call.reply(move |admin| async move { exchanges::quote(&admin, &caller, order, key, request).await }).await
}

async fn exchange(call: Call) -> Response {
    let order = (call.event_id()?, call.order_id()?);
    let caller = call.caller()?;
    let key = call.key;
    let request = call.json()?;
    call.reply(move |admin| async move { exchanges::exchange(&admin, &caller, order, key, request).await }).await
}
