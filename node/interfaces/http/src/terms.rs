//! Handlers that edit an event's terms: its price list, policy and sales window.

use onsale_api::problem::{Problem, Reason};
use onsale_api::terms::{ChangeTerms, Terms, TermsCheck, TermsPreview, TermsSaved};
use onsale_auth::role::Right::ManageEvents;

use crate::call::{Call, Response};
use crate::events::with_event;
use crate::policy::needs;
use crate::route_table::RouteTable;

/// A body can contain the largest files several times: as the base of the merge, as text and as values.
const BODY_BYTES_MAX: usize = 4 * onsale_prices::BYTES_MAX;

#[rustfmt::skip] // A table.
pub fn routes(routes: &mut RouteTable) {
    routes.get("/v1/events/{event_id}/terms", needs(ManageEvents), show)
        .response::<Terms>()
        .summary("Returns the price list and the policy, as text and as JSON, and the sales window.");
    routes.patch("/v1/events/{event_id}/terms", needs(ManageEvents).large_body(), change)
        .body::<ChangeTerms>().response::<TermsSaved>()
        .summary("Merges edits into the saved terms, and keeps other settings and comments. It is safe to repeat.");
    routes.post("/v1/events/{event_id}/terms/check", needs(ManageEvents).large_body(), check)
        .body::<ChangeTerms>().response::<TermsCheck>()
        .summary("Lists the errors and conflicts that would prevent edits from being saved.");
    routes.post("/v1/events/{event_id}/terms/preview", needs(ManageEvents).large_body(), preview)
        .body::<ChangeTerms>().response::<TermsPreview>()
        .summary("Returns the edited files, and the price, refunds and entry of an example order under them.");
}

fn edits(call: &Call) -> Result<ChangeTerms, Problem> {
    if call.body.len() > BODY_BYTES_MAX {
        let detail = format!("the request body must not exceed {BODY_BYTES_MAX} bytes");
        return Err(Problem::new(Reason::TooLarge, detail).with("max_bytes", BODY_BYTES_MAX));
    }
    call.json()
}

async fn show(call: Call) -> Response {
    let event_id = call.event_id()?;
    call.reply(move |admin| async move { admin.terms(event_id).await }).await
}

async fn change(call: Call) -> Response {
    let (caller, edits) = (call.caller()?, edits(&call)?);
    with_event(call, move |admin, event_id, key| async move { admin.change_terms(&caller, event_id, key, edits).await })
        .await
}

async fn check(call: Call) -> Response {
    let (event_id, edits) = (call.event_id()?, edits(&call)?);
    call.reply(move |admin| async move { admin.check_terms(event_id, edits).await }).await
}

async fn preview(call: Call) -> Response {
    let (event_id, edits) = (call.event_id()?, edits(&call)?);
    call.reply(move |admin| async move { admin.preview_terms(event_id, edits).await }).await
}
