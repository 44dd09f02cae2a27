//! Handlers of `/v1/partners` and `/v1/keys`.

use actix_web::HttpResponse;
use onsale_api::problem::Problem;
use onsale_api::requests::{AddKey, AddPartner, RevokeKeyQuery};
use onsale_api::responses;
use onsale_auth::role::Right::*;

use crate::call::{Call, Reached};
use crate::policy::needs;
use crate::route_table::RouteTable;

type Response = Result<HttpResponse, Problem>;

#[rustfmt::skip] // A table.
pub fn rows(rows: &mut RouteTable) {
    rows.get("/v1/partners", needs(ReadPartners).by_organiser(), list)
        .answers::<responses::PartnerList>()
        .says("Lists the partners.");
    rows.post("/v1/partners", needs(ManagePartners), add)
        .takes::<AddPartner>().creates::<responses::PartnerView>()
        .says("Adds a partner.");
    rows.get("/v1/keys", needs(ReadKeys).by_organiser(), keys)
        .answers::<responses::KeyList>()
        .says("Lists API keys and users, without their secrets.");
    rows.post("/v1/keys", needs(ManageKeys).by_organiser(), add_key)
        .takes::<AddKey>().creates::<responses::NewKey>()
        .says("Creates an API key or a user. The secret is returned only in this response.");
    rows.delete("/v1/keys/{key_id}", needs(ManageKeys).by_organiser(), revoke_key)
        .asks::<RevokeKeyQuery>()
        .says("Revokes a key, including its tokens and sessions.");
}

pub async fn list(call: Call) -> Response {
    call.answer(|admin| async move { Ok(admin.list_partners()) })
        .await
}

pub async fn add(call: Call) -> Response {
    let body: AddPartner = call.json()?;
    body.check()?;
    let key = call.key;
    let added = call.run(move |admin| async move {
        admin
            .put_partner(key, body.partner_id, body.name, body.channel)
            .await
    });
    Ok(match added.await? {
        Reached::Here(partner) => HttpResponse::Created().json(partner),
        Reached::There(response) => response,
    })
}

pub async fn keys(call: Call) -> Response {
    let operator = call.operator()?;
    call.answer(move |admin| async move { admin.list_keys(&operator).await })
        .await
}

/// The answer is the only time the key is shown.
pub async fn add_key(call: Call) -> Response {
    let key = call.json::<AddKey>()?.into_key()?;
    let operator = call.operator()?;
    let id = call.key;
    let added = call.run(move |admin| async move { admin.make_key(&operator, id, key).await });
    Ok(match added.await? {
        Reached::Here(key) => HttpResponse::Created().json(key),
        Reached::There(response) => response,
    })
}

pub async fn revoke_key(call: Call) -> Response {
    let key_id = key_id(&call);
    let operator = call.operator()?;
    let RevokeKeyQuery { with_created } = call.query()?;
    call.done(move |admin| async move { admin.remove_key(&operator, key_id, with_created).await })
        .await
}

/// Returns the key ID in the path. The router leaves an escaped plus sign as it is, and email addresses may have one.
pub fn key_id(call: &Call) -> String {
    call.text("key_id").replace("%2B", "+").replace("%2b", "+")
}
