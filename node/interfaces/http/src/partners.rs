//! Handlers for `/v1/partners` and `/v1/keys`.

use actix_web::HttpResponse;
use onsale_api::partner_webhooks::PartnerWebhookList;
use onsale_api::requests::{AddKey, AddPartner, RevokeKeyQuery};
use onsale_api::responses;
use onsale_auth::role::Right::*;

use crate::call::{Call, Handled, Response};
use crate::policy::needs;
use crate::route_table::RouteTable;

#[rustfmt::skip] // A table.
pub fn routes(routes: &mut RouteTable) {
    routes.get("/v1/partners", needs(ReadPartners).organiser_scoped(), list)
        .response::<responses::PartnerList>()
        .summary("Lists the partners.");
    routes.post("/v1/partners", needs(ManagePartners), add)
        .body::<AddPartner>().creates::<responses::PartnerView>()
        .summary("Adds a partner.");
    routes.get("/v1/partner-webhooks", needs(ReadPartners), webhooks)
        .response::<PartnerWebhookList>()
        .summary("Lists the webhooks that partners have created.");
    routes.delete("/v1/partner-webhooks/{webhook_id}", needs(ManagePartners), remove_webhook)
        .summary("Removes a partner's webhook.");
    routes.get("/v1/keys", needs(ReadKeys).organiser_scoped(), keys)
        .response::<responses::KeyList>()
        .summary("Lists API keys and users, without their secrets.");
    routes.post("/v1/keys", needs(ManageKeys).organiser_scoped(), add_key)
        .body::<AddKey>().creates::<responses::NewKey>()
        .summary("Creates an API key or a user. The secret is returned only in this response.");
    routes.delete("/v1/keys/{key_id}", needs(ManageKeys).organiser_scoped(), revoke_key)
        .query::<RevokeKeyQuery>()
        .summary("Revokes a key, including its tokens and sessions.");
}

pub async fn list(call: Call) -> Response {
    let caller = call.caller()?;
    call.reply(|admin| async move {
        let (mut list, map) = (admin.list_partners(), admin.map());
        list.partners.retain(|it| map.sellers.owner(it.partner_id).is_none_or(|owner| caller.can_access(owner)));
        Ok(list)
    })
    .await
}

pub async fn add(call: Call) -> Response {
    let body: AddPartner = call.json()?;
    body.check()?;
    let key = call.key;
    let added =
        call.run(move |admin| async move { admin.put_partner(key, body.partner_id, body.name, body.channel).await });
    Ok(match added.await? {
        Handled::Local(partner) => call.respond(&mut HttpResponse::Created(), &partner)?,
        Handled::Remote(response) => response,
    })
}

async fn webhooks(call: Call) -> Response {
    call.reply(|admin| async move { Ok(admin.partner_webhooks()) }).await
}

async fn remove_webhook(call: Call) -> Response {
    let id = call.param("webhook_id").to_owned();
    call.reply_empty(move |admin| async move { admin.remove_partner_webhook(&id).await }).await
}

pub async fn keys(call: Call) -> Response {
    let operator = call.caller()?;
    call.reply(move |admin| async move { admin.list_keys(&operator).await }).await
}

/// Creates an API key. Its secret appears only in this response.
pub async fn add_key(call: Call) -> Response {
    let key = call.json::<AddKey>()?.into_key()?;
    let operator = call.caller()?;
    let idempotency_key = call.key;
    let added = call.run(move |admin| async move { admin.make_key(&operator, idempotency_key, key).await });
    Ok(match added.await? {
        Handled::Local(key) => call.respond(&mut HttpResponse::Created(), &key)?,
        Handled::Remote(response) => response,
    })
}

pub(crate) async fn revoke_key(call: Call) -> Response {
    let key_id = key_id(&call);
    let operator = call.caller()?;
    let RevokeKeyQuery { with_created } = call.query()?;
    call.reply_empty(move |admin| async move { admin.remove_key(&operator, key_id, with_created).await }).await
}

/// Returns the key ID in the path. The router leaves an escaped plus sign as it is, and email addresses may have one.
pub fn key_id(call: &Call) -> String {
    call.param("key_id").replace("%2B", "+").replace("%2b", "+")
}
