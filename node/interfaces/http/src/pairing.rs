//! Handlers of `/v1/gate`: pairing phones for the door.

use actix_web::HttpResponse;
use actix_web::http::Method;
use actix_web::web::Data;
use onsale_admin::box_office::pairing;
use onsale_api::pairing::{
    CreatePairing, DoorDevice, NewPairing, PairPhone, PairedKey, PairingList,
};
use onsale_api::problem::Problem;
use onsale_auth::role::Right::*;

use crate::call::{Call, Small};
use crate::login::{broke_off, unkept};
use crate::policy::needs;
use crate::route_table::RouteTable;
use crate::state::AppState;

type Response = Result<HttpResponse, Problem>;

#[rustfmt::skip] // A table.
pub fn rows(rows: &mut RouteTable) {
    rows.get("/v1/gate/pairings", needs(ReadKeys).by_organiser(), list)
        .answers::<PairingList>()
        .says("Lists paired phones and unused pairing codes.");
    rows.post("/v1/gate/pairings", needs(ManageKeys).by_organiser(), create)
        .takes::<CreatePairing>().answers::<NewPairing>()
        .says("Creates a code that pairs one phone for some events and doors. To end the pairing, revoke its key.");
    rows.open(Method::POST, "/v1/gate/pair", |route| route.to(pair))
        .takes::<PairPhone>().answers::<PairedKey>()
        .says("Exchanges a pairing code for the phone's API key.");
    rows.get("/v1/gate/device", needs(CheckTickets).by_organiser(), device)
        .answers::<DoorDevice>()
        .says("Returns the events and doors at which the caller may check tickets.");
}

async fn list(call: Call) -> Response {
    let by = call.operator()?;
    call.answer(move |admin| async move { Ok(pairing::list(&admin, &by)) })
        .await
}

async fn create(call: Call) -> Response {
    let (by, request) = (call.operator()?, call.json::<CreatePairing>()?);
    call.answer(move |admin| async move { pairing::create(&admin, &by, request).await })
        .await
}

async fn pair(app: Data<AppState>, Small(body): Small) -> Response {
    // The error must not quote the body, which has secrets.
    let request: PairPhone = serde_json::from_slice(&body)
        .map_err(|_| Problem::bad_request("body: must contain `code` and `device`"))?;
    let admin = app.admin.clone();
    let paired = app.spawn(async move { pairing::pair(&admin, request).await });
    let paired = paired.await.map_err(broke_off)??;
    Ok(unkept().json(paired))
}

async fn device(call: Call) -> Response {
    let by = call.operator()?;
    call.answer(move |admin| async move { pairing::device(&admin, &by).await })
        .await
}
