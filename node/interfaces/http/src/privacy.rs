//! Handlers of personal data: an event's terms, and finding, exporting and erasing a person.

use actix_web::HttpResponse;
use onsale_api::problem::Problem;
use onsale_api::requests::{ChangePrivacy, ErasureQuery, SubjectQuery};
use onsale_api::responses::{Erased, Erasure, PersonalEntries, Privacy};
use onsale_auth::role::Right::*;

use crate::call::Call;
use crate::policy::needs;
use crate::route_table::RouteTable;

type Response = Result<HttpResponse, Problem>;

#[rustfmt::skip] // A table.
pub fn rows(rows: &mut RouteTable) {
    rows.get("/v1/events/{event_id}/privacy", needs(ReadEvents), terms)
        .answers::<Privacy>()
        .says("Returns an event's personal data purposes, retention periods and entry counts.");
    rows.patch("/v1/events/{event_id}/privacy", needs(ManagePersonal), change_terms)
        .takes::<ChangePrivacy>().answers::<Privacy>()
        .says("Changes purposes, retention periods and real-name entry. A shorter period also \
             applies to existing data.");
    rows.post("/v1/subjects/search", needs(ManagePersonal).by_organiser(), search)
        .takes::<SubjectQuery>().answers::<PersonalEntries>()
        .says("Lists a person's data in all events, masked.");
    rows.post("/v1/subjects/export", needs(ManagePersonal).by_organiser(), export)
        .takes::<SubjectQuery>().answers::<PersonalEntries>()
        .says("Exports a person's data from all events, unmasked.");
    rows.post("/v1/subjects/erase", needs(ManagePersonal).by_organiser(), erase)
        .takes::<SubjectQuery>().answers::<Erased>()
        .says("Erases a person's data in all events. Orders and tickets remain valid. Safe to \
             retry.");
    rows.get("/v1/erasures", needs(ReadEvents).by_organiser(), erasure)
        .asks::<ErasureQuery>().answers::<Erasure>()
        .says("Returns which nodes have removed erased data from their files.");
}

async fn terms(call: Call) -> Response {
    let event_id = call.number("event_id")?;
    call.answer(move |admin| async move { admin.privacy(event_id).await })
        .await
}

async fn change_terms(call: Call) -> Response {
    let (event_id, key, change) = (call.number("event_id")?, call.key, call.json()?);
    call.answer(move |admin| async move { admin.change_privacy(event_id, key, change).await })
        .await
}

async fn search(call: Call) -> Response {
    let (by, query) = (call.operator()?, call.json()?);
    call.answer(move |admin| async move { admin.find_subject(&by, query).await })
        .await
}

async fn export(call: Call) -> Response {
    let (by, query) = (call.operator()?, call.json()?);
    call.answer(move |admin| async move { admin.export_subject(&by, query).await })
        .await
}

async fn erase(call: Call) -> Response {
    let (by, query) = (call.operator()?, call.json()?);
    call.answer(move |admin| async move { admin.erase_subject(&by, query).await })
        .await
}

async fn erasure(call: Call) -> Response {
    let indexes = call.query::<ErasureQuery>()?.indexes()?;
    call.answer(move |admin| async move { admin.erasure(indexes) })
        .await
}
