//! Handlers that close, reopen and cancel sections of an event.

use onsale_api::problem::{Problem, Reason};
use onsale_api::section_status::{NewSectionStatus, SectionStatusChange, SectionStatuses, SetSectionStatus};
use onsale_auth::role::Right::*;

use crate::call::{Call, Response};
use crate::events::with_event;
use crate::policy::needs;
use crate::route_table::RouteTable;

#[rustfmt::skip] // A table.
pub fn routes(routes: &mut RouteTable) {
    routes.get("/v1/events/{event_id}/sections/status", needs(ReadEvents), read)
        .response::<SectionStatuses>()
        .summary("Lists the closed, cancelled and retired sections.");
    routes.post("/v1/events/{event_id}/sections/status", needs(ManageEvents).large_body(), set)
        .body::<SetSectionStatus>().response::<SectionStatusChange>()
        .summary("Closes, reopens or cancels sections or days. Cancelling also requires `money:refund`.");
}

async fn read(call: Call) -> Response {
    let event_id = call.event_id()?;
    call.reply(move |admin| async move { admin.section_statuses(event_id).await }).await
}

async fn set(call: Call) -> Response {
    let request = call.json::<SetSectionStatus>()?;
    if request.status == NewSectionStatus::Cancelled && !call.caller()?.role.may(Refund) {
        let detail = "cancelling sections requires the permission money:refund. Ask a manager";
        return Err(Problem::new(Reason::Forbidden, detail).with("right", Refund));
    }
    with_event(call, move |admin, event_id, key| async move { admin.set_section_status(event_id, key, request).await })
        .await
}
