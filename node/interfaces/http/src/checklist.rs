//! Handlers of the steps before an event goes on sale.

use actix_web::HttpResponse;
use onsale_api::checklist::{Checklist, LeftTestMode};
use onsale_api::problem::Problem;
use onsale_auth::role::Right::*;

use crate::call::Call;
use crate::policy::needs;
use crate::route_table::RouteTable;

type Response = Result<HttpResponse, Problem>;

#[rustfmt::skip] // A table.
pub fn rows(rows: &mut RouteTable) {
    rows.get("/v1/events/{event_id}/checklist", needs(ReadEvents), show)
        .answers::<Checklist>()
        .says("Returns what the event still needs before it goes on sale, and its links in the shop.");
    rows.post("/v1/events/{event_id}/leave-test-mode", needs(ManageEvents), leave_test_mode)
        .answers::<LeftTestMode>()
        .says("Deletes the event's test orders, makes it real, and takes it off sale. A real event is unchanged.");
}

async fn show(call: Call) -> Response {
    let event_id = call.number("event_id")?;
    call.answer(move |admin| async move { admin.checklist(event_id).await })
        .await
}

async fn leave_test_mode(call: Call) -> Response {
    let event_id = call.number("event_id")?;
    call.answer(move |admin| async move { admin.leave_test_mode(event_id).await })
        .await
}
