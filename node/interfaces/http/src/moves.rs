//! Handlers that move events between groups, and that list, move and unfreeze organisers' actors.

use onsale_api::requests::MoveEvent;
use onsale_api::responses;
use onsale_auth::role::Right::*;

use crate::call::{Call, Response};
use crate::policy::needs;
use crate::route_table::RouteTable;

#[rustfmt::skip] // A table.
pub fn routes(routes: &mut RouteTable) {
    routes.post("/v1/events/{event_id}/move", needs(ManageNodes), move_event)
        .body::<MoveEvent>().response::<responses::Moved>()
        .summary("Moves an event to another group while it stays on sale.");
    routes.get("/v1/organiser-actors", needs(ReadNodes), list_organisers)
        .response::<responses::OrganiserActorList>()
        .summary("Lists the actors that hold organisers' state, with their groups.");
    routes.post("/v1/organiser-actors/{actor_id}/move", needs(ManageNodes), move_organiser)
        .body::<MoveEvent>()
        .summary("Moves an organiser's actor to another group.");
    routes.post("/v1/organiser-actors/{actor_id}/release", needs(ManageNodes), unfreeze_organiser)
        .summary("Unfreezes an organiser's actor if an internal error has frozen it.");
}

async fn list_organisers(call: Call) -> Response {
    call.reply(|admin| async move { Ok(admin.organiser_actors()) }).await
}

async fn move_organiser(call: Call) -> Response {
    let (id, MoveEvent { group }) = (call.numeric_param("actor_id")?, call.json()?);
    call.reply_empty(move |admin| async move { admin.move_organiser(id, group).await }).await
}

async fn unfreeze_organiser(call: Call) -> Response {
    let id = call.numeric_param("actor_id")?;
    call.reply_empty(move |admin| async move { admin.unfreeze_organiser(id).await }).await
}

async fn move_event(call: Call) -> Response {
    let event_id = call.event_id()?;
    let MoveEvent { group } = call.json()?;
    call.reply(move |admin| async move { admin.move_event(event_id, group).await }).await
}
