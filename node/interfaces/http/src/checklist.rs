//! Handlers for the steps before an event goes on sale.

use onsale_admin::money::invoices::missing_particulars;
use onsale_api::checklist::{Checklist, LeftTestMode};
use onsale_api::rehearsal::{Readiness, RehearsalQuery, RehearsalReport, StartRehearsal};
use onsale_auth::role::Right::*;
use schemars::JsonSchema;
use serde::Serialize;

use crate::call::{Call, Response};
use crate::policy::needs;
use crate::route_table::RouteTable;

#[derive(Serialize, JsonSchema)]
#[schemars(rename = "Checklist")]
struct FullChecklist {
    #[serde(flatten)]
    checklist: Checklist,
    #[serde(flatten)]
    readiness: Readiness,
    /// What invoices lack: `zero_rate_reason`, or the profile's `name`, `address` or `vat_number`. Without those three,
    /// buyers get receipts.
    missing_for_invoices: Vec<&'static str>,
}

#[rustfmt::skip] // A table.
pub fn routes(routes: &mut RouteTable) {
    routes.get("/v1/events/{event_id}/checklist", needs(ReadEvents), show)
        .response::<FullChecklist>()
        .summary("Returns what the event still needs before it goes on sale, and its links in the shop.");
    routes.post("/v1/events/{event_id}/checklist/rehearsal", needs(ManageEvents), rehearse)
        .body::<StartRehearsal>().response::<RehearsalReport>()
        .summary("Tests the public URLs, the payment accounts, email and the backup. Moves no money and holds no seat.");
    routes.get("/v1/events/{event_id}/checklist/rehearsal", needs(ManageEvents), show_rehearsal)
        .query::<RehearsalQuery>().response::<RehearsalReport>()
        .summary("Returns the result of the latest rehearsal, with the cause and the remedy of each failure.");
    routes.post("/v1/events/{event_id}/leave-test-mode", needs(ManageEvents), leave_test_mode)
        .response::<LeftTestMode>()
        .summary("Deletes the event's test orders, makes it real, and takes it off sale. A real event is unchanged.");
}

async fn show(call: Call) -> Response {
    let event_id = call.event_id()?;
    call.reply(move |admin| async move {
        let checklist = admin.checklist(event_id).await?;
        Ok(FullChecklist {
            readiness: admin.readiness(event_id, &checklist)?,
            checklist,
            missing_for_invoices: missing_particulars(&admin, event_id).await?,
        })
    })
    .await
}

async fn rehearse(call: Call) -> Response {
    let (event_id, caller) = (call.event_id()?, call.caller()?);
    let request = if call.body.is_empty() { StartRehearsal::default() } else { call.json()? };
    call.reply(move |admin| async move { admin.rehearse_sale(event_id, request, &caller).await }).await
}

async fn show_rehearsal(call: Call) -> Response {
    let (event_id, caller) = (call.event_id()?, call.caller()?);
    let RehearsalQuery { language } = call.query()?;
    call.reply(move |admin| async move { admin.latest_rehearsal(event_id, &language, &caller).await }).await
}

async fn leave_test_mode(call: Call) -> Response {
    let event_id = call.event_id()?;
    call.reply(move |admin| async move { admin.leave_test_mode(event_id).await }).await
}
