//! Handlers for an event's privacy settings, and for finding, exporting and erasing a person's data.

use onsale_api::requests::{ChangePrivacy, ErasureQuery, SubjectQuery};
use onsale_api::responses::{Erased, Erasure, PersonalEntries, Privacy};
use onsale_auth::role::Right::*;

use crate::call::{Call, Response};
use crate::policy::needs;
use crate::route_table::RouteTable;

#[rustfmt::skip] // A table.
pub fn routes(routes: &mut RouteTable) {
    routes.get("/v1/events/{event_id}/privacy", needs(ReadEvents), terms)
        .response::<Privacy>()
        .summary("Returns an event's personal data purposes, retention periods and entry counts.");
    routes.patch("/v1/events/{event_id}/privacy", needs(ManagePersonal), change_terms)
        .body::<ChangePrivacy>().response::<Privacy>()
        .summary("Changes purposes, retention periods and real-name entry. A shorter period also \
             applies to existing data.");
    routes.post("/v1/subjects/search", needs(ManagePersonal).organiser_scoped(), search)
        .body::<SubjectQuery>().response::<PersonalEntries>()
        .summary("Lists a person's data in all events, masked.");
    routes.post("/v1/subjects/export", needs(ManagePersonal).organiser_scoped(), export)
        .body::<SubjectQuery>().response::<PersonalEntries>()
        .summary("Exports a person's data from all events, unmasked.");
    routes.post("/v1/subjects/erase", needs(ManagePersonal).organiser_scoped(), erase)
        .body::<SubjectQuery>().response::<Erased>()
        .summary("Erases a person's data in all events. Orders and tickets remain valid. Safe to \
             retry.");
    routes.get("/v1/erasures", needs(ReadEvents).organiser_scoped(), erasure)
        .query::<ErasureQuery>().response::<Erasure>()
        .summary("Returns which nodes have removed erased data from their files.");
}

async fn terms(call: Call) -> Response {
    let event_id = call.event_id()?;
    call.reply(move |admin| async move { admin.privacy(event_id).await }).await
}

async fn change_terms(call: Call) -> Response {
    let (event_id, key, change) = (call.event_id()?, call.key, call.json()?);
    call.reply(move |admin| async move { admin.change_privacy(event_id, key, change).await }).await
}

async fn search(call: Call) -> Response {
    let (caller, query) = (call.caller()?, call.json()?);
    call.reply(move |admin| async move { admin.find_subject(&caller, query).await }).await
}

async fn export(call: Call) -> Response {
    let (caller, query) = (call.caller()?, call.json()?);
    call.reply(move |admin| async move { admin.export_subject(&caller, query).await }).await
}

async fn erase(call: Call) -> Response {
    let (caller, query) = (call.caller()?, call.json()?);
    call.reply(move |admin| async move { admin.erase_subject(&caller, query).await }).await
}

async fn erasure(call: Call) -> Response {
    let indexes = call.query::<ErasureQuery>()?.indexes()?;
    call.reply(move |admin| async move { admin.erasure(indexes) }).await
}
