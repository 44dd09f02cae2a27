//! Handlers that pair phones as ticket scanners.

use actix_web::http::Method;
use actix_web::web::Data;
use onsale_admin::box_office::pairing;
use onsale_api::pairing::{CreatePairing, DoorDevice, NewPairing, PairPhone, PairedKey, PairingList};
use onsale_api::problem::Problem;
use onsale_auth::role::Right::*;

use crate::call::{Body, Call, Response, task_failed};
use crate::login::no_store;
use crate::policy::needs;
use crate::route_table::RouteTable;
use crate::state::AppState;

#[rustfmt::skip] // A table.
pub fn routes(routes: &mut RouteTable) {
    routes.get("/v1/gate/pairings", needs(ReadKeys).organiser_scoped(), list)
        .response::<PairingList>()
        .summary("Lists paired phones and unused pairing codes.");
    routes.post("/v1/gate/pairings", needs(ManageKeys).organiser_scoped(), create)
        .body::<CreatePairing>().response::<NewPairing>()
        .summary("Creates a code that pairs one phone for some events and doors. To end the pairing, revoke its key.");
    routes.public(Method::POST, "/v1/gate/pair", |route| route.to(pair))
        .body::<PairPhone>().response::<PairedKey>()
        .summary("Exchanges a pairing code for the phone's API key.");
    routes.get("/v1/gate/device", needs(CheckTickets).organiser_scoped(), device)
        .response::<DoorDevice>()
        .summary("Returns the events and doors at which the caller may check tickets.");
}

async fn list(call: Call) -> Response {
    let caller = call.caller()?;
    call.reply(move |admin| async move { Ok(pairing::list(&admin, &caller)) }).await
}

async fn create(call: Call) -> Response {
    let (caller, request) = (call.caller()?, call.json::<CreatePairing>()?);
    call.reply(move |admin| async move { pairing::create(&admin, &caller, request).await }).await
}

async fn pair(app: Data<AppState>, Body(body): Body) -> Response {
    // The error must not quote the body, which has secrets.
    let request: PairPhone =
        serde_json::from_slice(&body).map_err(|_| Problem::bad_request("body: must contain `code` and `device`"))?;
    let admin = app.admin.clone();
    let paired = app.runtime.spawn(async move { pairing::pair(&admin, request).await });
    let paired = paired.await.map_err(task_failed)??;
    Ok(no_store().json(paired))
}

async fn device(call: Call) -> Response {
    let caller = call.caller()?;
    call.reply(move |admin| async move { pairing::device(&admin, &caller).await }).await
}
