//! Handlers for an organiser's agents, and for the partners that may sell an event.

use onsale_api::agents::{
    AgentList, AgentPayment, EventSellers, ExcludePartner, InviteAgent, InvitedAgent, MarkShop, RestrictSellers,
    SellerEdit, SellerScope, SellerTerms,
};
use onsale_api::problem::Problem;
use onsale_api::profile::OrganiserQuery;
use onsale_api::responses::Applied;
use onsale_auth::role::Right::*;

use crate::call::{Call, Response};
use crate::cookie::is_from_console;
use crate::policy::needs;
use crate::route_table::RouteTable;

#[rustfmt::skip] // A table.
pub fn routes(routes: &mut RouteTable) {
    routes.get("/v1/agents", needs(ReadKeys).organiser_scoped(), list)
        .query::<OrganiserQuery>().response::<AgentList>()
        .summary("Lists an organiser's agents and the platform's partners, with their invitations.");
    routes.post("/v1/agents", needs(ManageKeys).organiser_scoped(), invite)
        .query::<OrganiserQuery>().body::<InviteAgent>().response::<InvitedAgent>()
        .summary("Invites a person to sell for an agent, and creates the agent if its name is new.");
    routes.delete("/v1/agents/{partner_id}", needs(ManageKeys).organiser_scoped(), remove)
        .query::<OrganiserQuery>()
        .summary("Withdraws all of a partner's invitations, and ends an agent's access. Orders and accounts stay.");
    routes.put("/v1/agents/{partner_id}/exclusion", needs(ManageEvents).organiser_scoped(), exclude)
        .query::<OrganiserQuery>().body::<ExcludePartner>()
        .summary("Excludes a partner from the organiser's present and future events, or ends the exclusion.");
    routes.put("/v1/partners/{partner_id}/shop", needs(ManagePartners), mark_shop)
        .body::<MarkShop>()
        .summary("Declares that the shop sells as this partner, which then needs no invitations.");
    routes.get("/v1/events/{event_id}/sellers", needs(ReadPartners), sellers)
        .response::<EventSellers>()
        .summary("Lists who may sell the event, with allotments and commissions.");
    routes.put("/v1/events/{event_id}/sellers", needs(ManageEvents), restrict)
        .query::<SellerScope>().body::<RestrictSellers>()
        .summary("Admits all partners, or only invited ones. A request that creates or copies an event can choose \
             with the header `Onsale-Sellers`: `invited` or `all`.");
    routes.put("/v1/events/{event_id}/sellers/{partner_id}", needs(ManageEvents), assign)
        .query::<SellerScope>().body::<SellerTerms>()
        .summary("Invites a partner to the event or its series, and sets its allotment and commission.");
    routes.delete("/v1/events/{event_id}/sellers/{partner_id}", needs(ManageEvents), withdraw)
        .query::<SellerScope>()
        .summary("Withdraws a partner's invitation to the event or its series.");
    routes.post("/v1/events/{event_id}/agent-payments", needs(Refund), record_payment)
        .body::<AgentPayment>().response::<Applied>()
        .summary("Records that an organiser's own agent has paid it.");
}

/// Returns whether the events that a request creates are to admit only invited partners, if the request says so.
pub(crate) fn invited_only(call: &Call) -> Result<Option<bool>, Problem> {
    match call.request.headers().get("onsale-sellers") {
        None => Ok((is_from_console(&call.request) && !call.app.admin.has_safe_defaults()).then_some(true)),
        Some(value) if value.as_bytes().eq_ignore_ascii_case(b"invited") => Ok(Some(true)),
        Some(value) if value.as_bytes().eq_ignore_ascii_case(b"all") => Ok(Some(false)),
        Some(_) => Err(Problem::bad_request("Onsale-Sellers: must be `invited` or `all`")),
    }
}

fn organiser(call: &Call) -> Result<String, Problem> {
    let name = call.query::<OrganiserQuery>()?.organiser.map(|it| it.trim().to_owned());
    Ok(onsale_admin::organiser(name, &call.caller()?)?.unwrap_or_default())
}

async fn list(call: Call) -> Response {
    let (caller, organiser) = (call.caller()?, organiser(&call)?);
    call.reply(move |admin| async move { Ok(admin.list_agents(&caller, &organiser)) }).await
}

async fn invite(call: Call) -> Response {
    let (caller, key, organiser, request) = (call.caller()?, call.key, organiser(&call)?, call.json()?);
    call.reply(move |admin| async move { admin.invite_agent(&caller, key, organiser, request).await }).await
}

async fn remove(call: Call) -> Response {
    let (organiser, partner) = (organiser(&call)?, call.numeric_param("partner_id")?);
    call.reply_empty(move |admin| async move { admin.remove_agent(&organiser, partner).await }).await
}

async fn exclude(call: Call) -> Response {
    let (organiser, partner) = (organiser(&call)?, call.numeric_param("partner_id")?);
    let ExcludePartner { is_excluded } = call.json()?;
    call.reply_empty(move |admin| async move { admin.exclude_partner(&organiser, partner, is_excluded).await }).await
}

async fn mark_shop(call: Call) -> Response {
    let (partner, MarkShop { is_shop }) = (call.numeric_param("partner_id")?, call.json()?);
    call.reply_empty(move |admin| async move { admin.mark_shop(partner, is_shop).await }).await
}

async fn sellers(call: Call) -> Response {
    let event_id = call.event_id()?;
    call.reply(move |admin| async move { admin.event_sellers(event_id).await }).await
}

async fn restrict(call: Call) -> Response {
    let (event_id, SellerScope { series }) = (call.event_id()?, call.query()?);
    let RestrictSellers { invited_only } = call.json()?;
    call.reply_empty(move |admin| async move { admin.restrict_sellers(event_id, series, invited_only).await }).await
}

async fn assign(call: Call) -> Response {
    let (event_id, SellerScope { series }) = (call.event_id()?, call.query()?);
    let edit = SellerEdit { partner_id: call.numeric_param("partner_id")?, terms: call.json()? };
    let (caller, key) = (call.caller()?, call.key);
    call.reply_empty(move |admin| async move { admin.invite_seller(&caller, (event_id, series), key, edit).await })
        .await
}

async fn withdraw(call: Call) -> Response {
    let (event_id, SellerScope { series }) = (call.event_id()?, call.query()?);
    let partner = call.numeric_param("partner_id")?;
    call.reply_empty(move |admin| async move { admin.withdraw_seller(event_id, series, partner).await }).await
}

async fn record_payment(call: Call) -> Response {
    let (caller, event_id, key, request) = (call.caller()?, call.event_id()?, call.key, call.json()?);
    call.reply(move |admin| async move { admin.record_agent_payment(&caller, event_id, key, request).await }).await
}
