//! Handlers of `/v1/events/{event_id}/queue` and `/v1/pass-keys`.

use actix_web::HttpResponse;
use domain::command::{Command, SetRoom};
use domain::waiting_room::pace::Ceilings;
use onsale_api::problem::Problem;
use onsale_api::requests::{ArmQueue, Beacon, MoveQueue, QueueSettings, RemoveVisitor, Trust};
use onsale_api::responses::{self, Applied};
use onsale_auth::role::Right::*;

use crate::call::{Call, Reached};
use crate::events::{command, decided};
use crate::policy::needs;
use crate::route_table::RouteTable;

type Response = Result<HttpResponse, Problem>;

#[rustfmt::skip] // A table.
pub fn rows(rows: &mut RouteTable) {
    rows.get("/v1/events/{event_id}/queue", needs(ReadEvents), show)
        .answers::<responses::Queue>()
        .says("Returns the waiting room's state and flow.");
    rows.post("/v1/events/{event_id}/queue", needs(ManageEvents), arm)
        .takes::<ArmQueue>().answers::<Applied>()
        .says("Gives an announced event a waiting room, which opens the sale when it opens.");
    rows.put("/v1/events/{event_id}/queue", needs(ManageEvents), set)
        .takes::<QueueSettings>().answers::<Applied>()
        .says("Sets the pace, and whether the room is paused or closed.");
    rows.put("/v1/events/{event_id}/queue/times", needs(ManageEvents), reschedule)
        .takes::<MoveQueue>().answers::<Applied>()
        .says("Moves the times of lobby and opening.");
    rows.put("/v1/events/{event_id}/queue/beacon", needs(ManageEvents), beacon)
        .takes::<Beacon>().answers::<Applied>()
        .says("Gives the outside value for which the shuffle waits.");
    rows.post("/v1/events/{event_id}/queue/removals", needs(ManageEvents), remove)
        .takes::<RemoveVisitor>().answers::<Applied>()
        .says("Removes a visitor, with a reason that the evidence names.");
    rows.put("/v1/events/{event_id}/queue/trust", needs(ManageEvents), trust)
        .takes::<Trust>()
        .says("Trusts a partner's key for this event, or ends that.");
    rows.get("/v1/events/{event_id}/queue/evidence", needs(ReadEvents), evidence)
        .answers::<onsale_audit::waiting_room::Evidence>()
        .says("Returns the signed evidence of the shuffle.");
    rows.get("/v1/pass-keys", needs(ReadKeys), pass_keys)
        .answers::<responses::PassKeyList>()
        .says("Lists the public keys of passes.");
    rows.post("/v1/pass-keys", needs(ManageNodes), rotate_pass_key)
        .answers::<responses::PassKeyList>()
        .says("Makes a new key for passes and tokens.");
}

pub async fn arm(call: Call) -> Response {
    let room = call.json::<ArmQueue>()?.into_domain()?;
    decided(call, move |admin, event_id, key| async move {
        admin.open_room(event_id, key, room).await
    })
    .await
}

pub async fn show(call: Call) -> Response {
    let event_id = call.number("event_id")?;
    call.answer(move |admin| async move { admin.read_queue(event_id).await })
        .await
}

pub async fn set(call: Call) -> Response {
    let QueueSettings {
        paused,
        closed,
        per_minute,
        at_the_desk,
        hold_ms,
        weights,
    } = call.json()?;
    decided(call, move |admin, event_id, key| async move {
        let set = Command::SetRoom(SetRoom {
            is_paused: paused,
            is_closed: closed,
            ceilings: Ceilings {
                per_minute,
                at_the_desk,
                hold_ms,
            },
            weights: &weights,
        });
        admin.command(event_id, key, set).await
    })
    .await
}

pub async fn reschedule(call: Call) -> Response {
    let (lobby_at_ms, open_at_ms) = call.json::<MoveQueue>()?.into_domain()?;
    decided(call, move |admin, event_id, key| async move {
        admin
            .move_room(event_id, key, lobby_at_ms, open_at_ms)
            .await
    })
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

/// The file that `onsale verify-queue` reads, byte for byte.
pub async fn evidence(call: Call) -> Response {
    let event_id = call.number("event_id")?;
    let published = call.run(move |admin| async move { admin.read_evidence(event_id).await });
    Ok(match published.await? {
        Reached::Here(bytes) => HttpResponse::Ok()
            .content_type("application/json")
            .body(bytes),
        Reached::There(response) => response,
    })
}

pub async fn trust(call: Call) -> Response {
    let event_id = call.number("event_id")?;
    let (partner_id, trust) = call.json::<Trust>()?.into_domain()?;
    call.done(move |admin| async move { admin.put_trust(event_id, partner_id, trust).await })
        .await
}

pub async fn pass_keys(call: Call) -> Response {
    call.answer(|admin| async move { Ok(admin.list_pass_keys()) })
        .await
}

pub async fn rotate_pass_key(call: Call) -> Response {
    call.answer(|admin| async move { admin.make_pass_key().await })
        .await
}
