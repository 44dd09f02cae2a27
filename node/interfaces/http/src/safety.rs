//! Handlers for the list of unsafe settings.

use onsale_api::safety::UnsafeSettings;
use onsale_auth::role::Right::*;

use crate::call::{Call, Response};
use crate::policy::needs;
use crate::route_table::RouteTable;

#[rustfmt::skip] // A table.
pub fn routes(routes: &mut RouteTable) {
    routes.get("/v1/unsafe-settings", needs(ReadEvents).organiser_scoped(), list)
        .response::<UnsafeSettings>()
        .summary("Lists the unsafe settings that the caller may change, each with the request that fixes it.");
    routes.get("/v1/events/{event_id}/unsafe-settings", needs(ManageEvents), of_event)
        .response::<UnsafeSettings>()
        .summary("Lists an event's unsafe settings, each with the request that fixes it.");
    routes.delete("/v1/kept-defaults/{default}", needs(ManageKeys), drop_kept_default)
        .summary("Drops an unsafe default that an upgrade has kept. Its name is its `kind` among the unsafe settings.");
    routes.delete("/v1/keys/{key_id}/all-orders", needs(ManageKeys).organiser_scoped(), limit_key)
        .summary("Limits a box-office key to the orders of its partner.");
}

async fn list(call: Call) -> Response {
    let caller = call.caller()?;
    call.reply(move |admin| async move { Ok(admin.unsafe_settings(&caller).await) }).await
}

async fn of_event(call: Call) -> Response {
    let event_id = call.event_id()?;
    call.reply(move |admin| async move {
        Ok(UnsafeSettings { settings: admin.unsafe_event_settings(event_id).await?, events_elsewhere: Vec::new() })
    })
    .await
}

async fn drop_kept_default(call: Call) -> Response {
    let name = call.param("default").to_owned();
    call.reply_empty(move |admin| async move { admin.drop_kept_default(&name).await }).await
}

async fn limit_key(call: Call) -> Response {
    let (caller, key_id) = (call.caller()?, crate::partners::key_id(&call));
    call.reply_empty(move |admin| async move { admin.limit_to_own_orders(&caller, &key_id).await }).await
}
