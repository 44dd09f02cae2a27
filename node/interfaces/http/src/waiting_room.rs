//! Handlers for an event's waiting room, and for the keys that sign the passes of admitted visitors.
//!
//! The HTTP API calls the waiting room a *queue*, and the domain calls it a *room*. To *arm* it is to enable it.

use actix_web::HttpResponse;
use onsale_api::requests::{Beacon, EnableQueue, MoveQueue, QueueOptions, QueueSettings, RemoveVisitor, Trust};
use onsale_api::responses::{self, Applied};
use onsale_auth::role::Right::*;
use onsale_domain::command::Command;

use crate::call::{Call, Handled, Response};
use crate::events::{command, with_event};
use crate::policy::needs;
use crate::route_table::RouteTable;

#[rustfmt::skip] // A table.
pub fn routes(routes: &mut RouteTable) {
    routes.get("/v1/events/{event_id}/queue", needs(ReadEvents), show)
        .response::<responses::Queue>()
        .summary("Returns the waiting room's status and statistics.");
    routes.post("/v1/events/{event_id}/queue", needs(ManageEvents), enable)
        .body::<EnableQueue>().response::<Applied>()
        .summary("Enables the waiting room of an announced event. The event goes on sale when the \
             waiting room opens.");
    routes.put("/v1/events/{event_id}/queue", needs(ManageEvents), set)
        .body::<QueueSettings>().response::<Applied>()
        .summary("Sets the admission limits, and pauses or closes the waiting room.");
    routes.put("/v1/events/{event_id}/queue/times", needs(ManageEvents), reschedule)
        .body::<MoveQueue>().response::<Applied>()
        .summary("Changes the lobby time and the opening time.");
    routes.put("/v1/events/{event_id}/queue/options", needs(ManageEvents), options)
        .body::<QueueOptions>().response::<Applied>()
        .summary("Switches fairness or high demand on or off, or sets the message to visitors.");
    routes.put("/v1/events/{event_id}/queue/beacon", needs(ManageEvents), beacon)
        .body::<Beacon>().response::<Applied>()
        .summary("Submits the public random value (beacon) that the shuffle is waiting for.");
    routes.post("/v1/events/{event_id}/queue/removals", needs(ManageEvents), remove)
        .body::<RemoveVisitor>().response::<Applied>()
        .summary("Removes a visitor from the waiting room. The reason appears in the evidence.");
    routes.put("/v1/events/{event_id}/queue/trust", needs(ManageEvents), trust)
        .body::<Trust>()
        .summary("Starts or stops trusting a partner's signing key for this event.");
    routes.get("/v1/events/{event_id}/queue/evidence", needs(ReadEvents), evidence)
        .response::<onsale_audit::waiting_room::Evidence>()
        .summary("Returns the signed evidence of the shuffle.");
    routes.get("/v1/events/{event_id}/waiting-list", needs(ReadPersonal), waiting_list)
        .response::<onsale_api::waitlist::WaitingList>()
        .summary("Lists the parties that wait for tickets of an event without a waiting room.");
    routes.get("/v1/pass-keys", needs(ReadKeys), pass_keys)
        .response::<responses::PassKeyList>()
        .summary("Lists the public keys that verify passes.");
    routes.post("/v1/pass-keys", needs(ManageNodes), rotate_pass_key)
        .response::<responses::PassKeyList>()
        .summary("Rotates the signing key for passes and tokens.");
}

pub async fn enable(call: Call) -> Response {
    let settings = call.json::<EnableQueue>()?;
    with_event(call, move |admin, event_id, key| async move { admin.enable_room(event_id, key, settings).await }).await
}

pub async fn show(call: Call) -> Response {
    let event_id = call.event_id()?;
    call.reply(move |admin| async move { admin.read_queue(event_id).await }).await
}

pub async fn set(call: Call) -> Response {
    let settings: QueueSettings = call.json()?;
    with_event(call, move |admin, event_id, key| async move { admin.set_room(event_id, key, settings).await }).await
}

pub async fn reschedule(call: Call) -> Response {
    let (lobby_at_ms, open_at_ms) = call.json::<MoveQueue>()?.into_domain()?;
    with_event(call, move |admin, event_id, key| async move {
        admin.move_room(event_id, key, lobby_at_ms, open_at_ms).await
    })
    .await
}

pub async fn options(call: Call) -> Response {
    let options = call.json::<QueueOptions>()?;
    with_event(call, move |admin, event_id, key| async move { admin.set_room_options(event_id, key, options).await })
        .await
}

pub async fn beacon(call: Call) -> Response {
    let beacon = call.json::<Beacon>()?.into_domain()?;
    command(call, Command::SetBeacon { beacon }).await
}

pub async fn remove(call: Call) -> Response {
    let removal = call.json::<RemoveVisitor>()?.into_domain()?;
    command(call, removal).await
}

/// Returns the exact bytes of the file that `onsale verify-queue` reads.
pub async fn evidence(call: Call) -> Response {
    let event_id = call.event_id()?;
    let file = call.run(move |admin| async move { admin.read_evidence(event_id).await });
    Ok(match file.await? {
        Handled::Local(bytes) => HttpResponse::Ok().content_type("application/json").body(bytes),
        Handled::Remote(response) => response,
    })
}

async fn waiting_list(call: Call) -> Response {
    let (event_id, caller) = (call.event_id()?, call.caller()?);
    call.reply(move |admin| async move { admin.waiting_list(&caller, event_id).await }).await
}

pub async fn trust(call: Call) -> Response {
    let event_id = call.event_id()?;
    let (partner_id, trust) = call.json::<Trust>()?.into_domain()?;
    call.reply_empty(move |admin| async move { admin.put_trust(event_id, partner_id, trust).await }).await
}

pub async fn pass_keys(call: Call) -> Response {
    call.reply(|admin| async move { Ok(admin.list_pass_keys()) }).await
}

pub async fn rotate_pass_key(call: Call) -> Response {
    call.reply(|admin| async move { admin.make_pass_key().await }).await
}
