//! The handler that revises an event's seating plan.

use onsale_api::revision::{RevisePlan, Revised};
use onsale_auth::role::Right::ManageEvents;

use crate::call::{Call, Response};
use crate::events::with_event;
use crate::policy::needs;
use crate::route_table::RouteTable;

#[rustfmt::skip] // A table.
pub fn routes(routes: &mut RouteTable) {
    routes.post("/v1/events/{event_id}/plan/revisions", needs(ManageEvents).large_body(), revise)
        .body::<RevisePlan>().response::<Revised>()
        .summary("Previews or applies a change of the seating plan. It is refused if it takes away a sold or held place.");
}

async fn revise(call: Call) -> Response {
    let (caller, request) = (call.caller()?, call.json::<RevisePlan>()?);
    with_event(
        call,
        move |admin, event_id, key| async move { admin.revise_plan(&caller, event_id, key, request).await },
    )
    .await
}
