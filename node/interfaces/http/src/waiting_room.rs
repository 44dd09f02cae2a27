//! Handlers of `/v1/events/{event_id}/queue` and `/v1/pass-keys`.

use actix_web::HttpResponse;
use domain::command::{Command, SetRoom};
use domain::waiting_room::pace::Ceilings;
use onsale_api::problem::Problem;
use onsale_api::requests::{
    ArmQueue, Beacon, MoveQueue, QueueOptions, QueueSettings, RemoveVisitor, Trust,
};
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
        .says("Returns the waiting room's status and statistics.");
    rows.post("/v1/events/{event_id}/queue", needs(ManageEvents), arm)
        .takes::<ArmQueue>().answers::<Applied>()
        .says("Enables the waiting room of an announced event. The event goes on sale when the \
             waiting room opens.");
    rows.put("/v1/events/{event_id}/queue", needs(ManageEvents), set)
        .takes::<QueueSettings>().answers::<Applied>()
        .says("Sets the admission limits, and pauses or closes the waiting room.");
    rows.put("/v1/events/{event_id}/queue/times", needs(ManageEvents), reschedule)
        .takes::<MoveQueue>().answers::<Applied>()
        .says("Changes the lobby time and the opening time.");
    rows.put("/v1/events/{event_id}/queue/options", needs(ManageEvents), options)
        .takes::<QueueOptions>().answers::<Applied>()
        .says("Switches high demand on or off, or sets the message to visitors.");
    rows.put("/v1/events/{event_id}/queue/beacon", needs(ManageEvents), beacon)
        .takes::<Beacon>().answers::<Applied>()
        .says("Submits the public random value (beacon) that the shuffle is waiting for.");
    rows.post("/v1/events/{event_id}/queue/removals", needs(ManageEvents), remove)
        .takes::<RemoveVisitor>().answers::<Applied>()
        .says("Removes a visitor from the waiting room. The reason appears in the evidence.");
    rows.put("/v1/events/{event_id}/queue/trust", needs(ManageEvents), trust)
        .takes::<Trust>()
        .says("Starts or stops trusting a partner's signing key for this event.");
    rows.get("/v1/events/{event_id}/queue/evidence", needs(ReadEvents), evidence)
        .answers::<onsale_audit::waiting_room::Evidence>()
        .says("Returns the signed evidence of the shuffle.");
    rows.get("/v1/pass-keys", needs(ReadKeys), pass_keys)
        .answers::<responses::PassKeyList>()
        .says("Lists the public keys that verify passes.");
    rows.post("/v1/pass-keys", needs(ManageNodes), rotate_pass_key)
        .answers::<responses::PassKeyList>()
        .says("Rotates the signing key for passes and tokens.");
}

pub async fn arm(call: Call) -> Response {
    let settings = call.json::<ArmQueue>()?;
    let warning = settings.warning();
    let (is_high_demand, room) = (settings.high_demand, settings.into_domain()?);
    decided(call, move |admin, event_id, key| async move {
        let mut applied = if is_high_demand {
            admin.open_high_demand_room(event_id, key, room).await
        } else {
            admin.open_room(event_id, key, room).await
        }?;
        applied.warnings.extend(warning);
        Ok(applied)
    })
    .await
}

pub async fn show(call: Call) -> Response {
    let event_id = call.number("event_id")?;
    call.answer(move |admin| async move { admin.read_queue(event_id).await })
        .await
}

pub async fn set(call: Call) -> Response {
    let settings: QueueSettings = call.json()?;
    let warning = settings.check().err().map(|problem| problem.detail);
    let QueueSettings {
        paused,
        closed,
        per_minute,
        at_the_desk,
        hold_ms,
        weights,
    } = settings;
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
        let mut applied = admin.command(event_id, key, set).await?;
        applied.warnings.extend(warning);
        Ok(applied)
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

pub async fn options(call: Call) -> Response {
    let options = call.json::<QueueOptions>()?;
    decided(call, move |admin, event_id, key| async move {
        admin.set_room_options(event_id, key, options).await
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
