//! Handlers for seasons: their events, sales at the counter, and renewals.

use onsale_admin::seasons::{self, counter, renewals};
use onsale_api::requests::{self, CounterOrder};
use onsale_api::responses::PrintedOrder;
use onsale_auth::role::Right::{ManageEvents, ReadEvents, SellAtCounter};
use onsale_domain::ids::HoldId;

use crate::call::{Call, Response};
use crate::events::with_event;
use crate::policy::needs;
use crate::route_table::RouteTable;

#[rustfmt::skip] // A table.
pub fn routes(routes: &mut RouteTable) {
    routes.get("/v1/events/{event_id}/season", needs(ReadEvents), summary)
        .response::<seasons::SeasonSummary>()
        .summary("Returns the events of this event's season, and the progress of its renewals.");
    routes.post("/v1/events/{event_id}/season/renewals", needs(ManageEvents), open_renewals)
        .body::<renewals::OpenRenewals>().response::<renewals::RenewalReport>()
        .summary("Keeps seats for the holders of an earlier season's tickets until a deadline, and invites \
             them. Repeat it to change the deadline, or after adding events.");
    routes.post("/v1/events/{event_id}/season/holds", needs(SellAtCounter).all_orders(true), hold)
        .body::<counter::SeasonHold>().response::<counter::SeasonCart>()
        .summary("Holds the same seats in all events of the season that have not started.");
    routes.post("/v1/events/{event_id}/season/holds/{hold_id}/release", needs(SellAtCounter).all_orders(true), release)
        .response::<counter::ReleasedSeason>()
        .summary("Releases the hold of a season ticket in all events.");
    routes.post("/v1/events/{event_id}/season/orders", needs(SellAtCounter).all_orders(true), sell)
        .body::<CounterOrder>().response::<PrintedOrder>()
        .summary("Confirms a season ticket that was paid at the box office. The order ID is the idempotency \
             key, and the response has this event's share of the price.");
    routes.get("/v1/events/{event_id}/orders/{order_id}/season", needs(SellAtCounter), order)
        .response::<seasons::SeasonOrder>()
        .summary("Returns the events of a season ticket, and its offer of renewal.");
}

async fn summary(call: Call) -> Response {
    with_event(call, move |admin, event_id, _| async move { seasons::summary(&admin, event_id).await }).await
}

async fn open_renewals(call: Call) -> Response {
    let request = call.json()?;
    with_event(call, move |admin, event_id, _| async move { renewals::open(&admin, event_id, request).await }).await
}

async fn hold(call: Call) -> Response {
    let (caller, request) = (call.caller()?, call.json()?);
    with_event(
        call,
        move |admin, event_id, key| async move { counter::hold(&admin, &caller, event_id, key, request).await },
    )
    .await
}

async fn release(call: Call) -> Response {
    let (caller, hold) = (call.caller()?, HoldId(requests::id("hold_id", call.param("hold_id"))?));
    with_event(
        call,
        move |admin, event_id, key| async move { counter::release(&admin, &caller, event_id, key, hold).await },
    )
    .await
}

async fn sell(call: Call) -> Response {
    let (caller, request) = (call.caller()?, call.json()?);
    with_event(
        call,
        move |admin, event_id, key| async move { counter::sell(&admin, &caller, event_id, key, request).await },
    )
    .await
}

async fn order(call: Call) -> Response {
    let order = call.order_id()?;
    with_event(call, move |admin, event_id, _| async move { seasons::order(&admin, event_id, order).await }).await
}
