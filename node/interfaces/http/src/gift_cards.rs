//! Handlers for an organiser's gift cards.

use onsale_api::gift_cards::{
    ChangeGiftCard, ConvertedVouchers, GiftCard, GiftCardList, GiftCardQuery, GiftCardRefund,
};
use onsale_api::requests::{self, TakeBack, VoucherCode};
use onsale_api::responses::Applied;
use onsale_auth::role::Right::*;

use crate::call::{Call, Response};
use crate::events::with_event;
use crate::policy::needs;
use crate::route_table::RouteTable;

#[rustfmt::skip] // A table.
pub fn routes(routes: &mut RouteTable) {
    let across_events = |right| needs(right).organiser_scoped().all_orders(true);
    routes.get("/v1/gift-cards", across_events(ReadMoney), list)
        .query::<GiftCardQuery>().response::<GiftCardList>()
        .summary("Lists an organiser's gift cards, with the total that it owes their holders.");
    routes.post("/v1/gift-cards/lookup", across_events(ReadOrders), look_up)
        .query::<GiftCardQuery>().body::<VoucherCode>().response::<GiftCard>()
        .summary("Finds a gift card by its code.");
    routes.put("/v1/gift-cards/{card_number}/status", across_events(Refund), change)
        .query::<GiftCardQuery>().body::<ChangeGiftCard>().response::<Applied>()
        .summary("Blocks a gift card, or lets its suspended tickets admit, or undoes either. No money moves.");
    routes.put("/v1/events/{event_id}/gift-card-sales", needs(ManageEvents), sell)
        .response::<Applied>()
        .summary("Makes each ticket of an undated event a gift card that is worth its list price.");
    routes.post("/v1/events/{event_id}/vouchers/convert", needs(Refund).all_orders(true), convert)
        .response::<ConvertedVouchers>()
        .summary("Turns the event's vouchers into gift cards with the same codes.");
    routes.post("/v1/events/{event_id}/orders/{order_id}/gift-card-refund", needs(Refund), refund)
        .body::<TakeBack>().response::<GiftCardRefund>()
        .summary("Voids tickets, and refunds them in full to a new gift card.");
}

async fn list(call: Call) -> Response {
    let (caller, query) = (call.caller()?, call.query()?);
    call.reply(move |admin| async move { admin.list_gift_cards(&caller, query).await }).await
}

async fn look_up(call: Call) -> Response {
    let (caller, query, VoucherCode { code }) = (call.caller()?, call.query()?, call.json()?);
    call.reply(move |admin| async move { admin.look_up_gift_card(&caller, query, &code).await }).await
}

async fn change(call: Call) -> Response {
    let (caller, key, query) = (call.caller()?, call.key, call.query()?);
    let (number, change) = (call.numeric_param("card_number")?, call.json::<ChangeGiftCard>()?);
    call.reply(move |admin| async move { admin.change_gift_card(&caller, key, query, (number, change)).await }).await
}

async fn sell(call: Call) -> Response {
    let caller = call.caller()?;
    with_event(call, move |admin, event_id, key| async move { admin.sell_gift_cards(&caller, event_id, key).await })
        .await
}

async fn convert(call: Call) -> Response {
    with_event(call, move |admin, event_id, _| async move { admin.convert_vouchers(event_id).await }).await
}

async fn refund(call: Call) -> Response {
    let (order, TakeBack { places, reason }) = (call.order_id()?, call.json()?);
    requests::validate_text("reason", &reason, true)?;
    let places = requests::ticket_indexes("places", &places)?;
    with_event(call, move |admin, event_id, key| async move {
        admin.refund_to_gift_card((event_id, order), key, places, &reason).await
    })
    .await
}
