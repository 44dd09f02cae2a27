//! Handlers for membership plans and their cards.

use actix_web::HttpResponse;
use actix_web::http::header::CACHE_CONTROL;
use onsale_api::members::{
    ChangeMembership, FindMember, MemberList, MemberMatches, MemberQuery, MembershipPlans, MembershipTerms,
};
use onsale_api::reports::{CSV, XLSX};
use onsale_api::responses::Applied;
use onsale_auth::role::Right::*;
use onsale_imports::ImportReport;
use onsale_imports::members::MemberImportQuery;

use crate::call::{Call, Handled, Response};
use crate::events::with_event;
use crate::policy::needs;
use crate::route_table::RouteTable;

#[rustfmt::skip] // A table.
pub fn routes(routes: &mut RouteTable) {
    let read = needs(ReadPersonal).all_orders(true);
    routes.get("/v1/membership-plans", needs(ReadEvents).organiser_scoped(), plans)
        .response::<MembershipPlans>()
        .summary("Lists the membership plans.");
    routes.put("/v1/events/{event_id}/membership-plan", needs(ManageEvents), set_plan)
        .body::<MembershipTerms>().response::<Applied>()
        .summary("Makes an undated event a membership plan, whose tickets are cards, or changes its terms.");
    routes.get("/v1/events/{event_id}/members", read, list)
        .query::<MemberQuery>().response::<MemberList>()
        .summary("Lists or finds the cards of a membership plan, newest first.");
    routes.get("/v1/events/{event_id}/members/export", read, export)
        .query::<MemberQuery>().file_response(CSV)
        .summary("Exports the cards of a membership plan.");
    routes.post("/v1/events/{event_id}/members/import", needs(ManageEvents).large_body(), import)
        .query::<MemberImportQuery>().file_body(CSV).file_body(XLSX).response::<ImportReport>()
        .summary("Imports members from a spreadsheet, and updates the dates of those that were imported before.");
    routes.patch("/v1/events/{event_id}/orders/{order_id}/tickets/{place}/membership", needs(ManageEvents), change)
        .body::<ChangeMembership>().response::<Applied>()
        .summary("Changes the dates of a membership, or ends or resumes it. No money moves.");
    routes.post("/v1/events/{event_id}/counter/members", needs(SellAtCounter).all_orders(true), find)
        .body::<FindMember>().response::<MemberMatches>()
        .summary("Finds up to ten of the organiser's members, with their benefits in this event.");
}

async fn plans(call: Call) -> Response {
    let caller = call.caller()?;
    call.reply(move |admin| async move { admin.membership_plans(&caller).await }).await
}

async fn set_plan(call: Call) -> Response {
    let (caller, terms) = (call.caller()?, call.json()?);
    with_event(call, move |admin, event_id, key| async move {
        admin.set_membership_plan(&caller, event_id, key, terms).await
    })
    .await
}

async fn list(call: Call) -> Response {
    let query = call.query()?;
    with_event(call, move |admin, event_id, _| async move { admin.list_members(event_id, query).await }).await
}

async fn export(call: Call) -> Response {
    let (event_id, query) = (call.event_id()?, call.query()?);
    let file = call.run(move |admin| async move { admin.export_members(event_id, query).await });
    Ok(match file.await? {
        Handled::Local(csv) => {
            HttpResponse::Ok().content_type(CSV).insert_header((CACHE_CONTROL, "no-store")).body(csv)
        }
        Handled::Remote(response) => response,
    })
}

async fn import(call: Call) -> Response {
    let (query, file) = (call.query()?, call.body.clone());
    with_event(call, move |admin, event_id, _| async move { admin.import_members(event_id, query, file).await }).await
}

async fn change(call: Call) -> Response {
    let (card, request) = ((call.order_id()?, call.ticket_index()?), call.json()?);
    with_event(call, move |admin, event_id, _| async move { admin.change_membership(event_id, card, request).await })
        .await
}

async fn find(call: Call) -> Response {
    let (caller, FindMember { q }) = (call.caller()?, call.json()?);
    with_event(call, move |admin, event_id, _| async move { admin.find_members(&caller, event_id, &q).await }).await
}
