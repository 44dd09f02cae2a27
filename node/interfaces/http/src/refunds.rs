//! Handlers of voids, refunds and exchanges at the counter.

use actix_web::HttpResponse;
use onsale_admin::box_office::exchanges::{self, CounterExchange, Exchanged};
use onsale_admin::money::refunds::counter::{self, CounterQuote, CounterRefund};
use onsale_api::problem::Problem;
use onsale_api::responses::Applied;
use onsale_auth::role::Right::*;

use crate::after_sale::order;
use crate::call::Call;
use crate::policy::needs;
use crate::route_table::RouteTable;

type Response = Result<HttpResponse, Problem>;

#[rustfmt::skip] // A table.
pub fn rows(rows: &mut RouteTable) {
    rows.post("/v1/events/{event_id}/orders/{order_id}/counter-refund/quote", needs(SellAtCounter), quote_refund)
        .takes::<CounterRefund>().answers::<CounterQuote>()
        .says("Previews a void or a refund at the counter.");
    rows.post("/v1/events/{event_id}/orders/{order_id}/counter-refund", needs(SellAtCounter), refund)
        .takes::<CounterRefund>().answers::<Applied>()
        .says("Voids a sale or refunds tickets, and records the payout at the caller's till.");
    rows.post("/v1/events/{event_id}/orders/{order_id}/exchange/quote", needs(SellAtCounter), quote_exchange)
        .takes::<CounterExchange>().answers::<CounterQuote>()
        .says("Previews an exchange at the counter.");
    rows.post("/v1/events/{event_id}/orders/{order_id}/exchange", needs(SellAtCounter), exchange)
        .takes::<CounterExchange>().answers::<Exchanged>()
        .says("Exchanges tickets for other seats or another date, and records the difference at the \
             caller's till. The new order's ID is the idempotency key.");
}

async fn quote_refund(call: Call) -> Response {
    let (event_id, order, asked) = (call.number("event_id")?, order(&call)?, call.json()?);
    call.answer(move |admin| async move { counter::quote(&admin, event_id, order, asked).await })
        .await
}

async fn refund(call: Call) -> Response {
    let (order, by, key, asked) = (
        (call.number("event_id")?, order(&call)?),
        call.operator()?,
        call.key,
        call.json()?,
    );
    call.answer(move |admin| async move { counter::refund(&admin, &by, order, key, asked).await })
        .await
}

async fn quote_exchange(call: Call) -> Response {
    let (order, by, key, asked) = (
        (call.number("event_id")?, order(&call)?),
        call.operator()?,
        call.key,
        call.json()?,
    );
    call.answer(move |admin| async move { exchanges::quote(&admin, &by, order, key, asked).await })
        .await
}

async fn exchange(call: Call) -> Response {
    let (order, by, key, asked) = (
        (call.number("event_id")?, order(&call)?),
        call.operator()?,
        call.key,
        call.json()?,
    );
    call.answer(
        move |admin| async move { exchanges::exchange(&admin, &by, order, key, asked).await },
    )
    .await
}
