//! Handlers for messages to buyers, and for campaigns.

use onsale_api::mailings::{
    Mailing, MailingList, MailingOwner, MailingPreview, MailingQuery, MailingTest, MailingTestResult, NewMailing,
};
use onsale_api::operation::Operator;
use onsale_api::problem::Problem;
use onsale_api::requests;
use onsale_auth::role::Right::ManageEvents;

use crate::call::{Call, Response};
use crate::policy::needs;
use crate::route_table::RouteTable;

#[rustfmt::skip] // A table.
pub fn routes(routes: &mut RouteTable) {
    let manage = needs(ManageEvents).organiser_scoped();
    routes.get("/v1/mailings", manage, list)
        .query::<MailingQuery>().response::<MailingList>()
        .summary("Lists messages to buyers, reminders and campaigns, with their progress and failures.");
    routes.post("/v1/mailings", manage, create)
        .body::<NewMailing>().response::<Mailing>()
        .summary("Sends or schedules a message or a campaign. A retry with the same idempotency key sends nothing more.");
    routes.post("/v1/mailings/preview", manage, preview)
        .body::<NewMailing>().response::<MailingPreview>()
        .summary("Checks and renders a mailing, and counts its recipients.");
    routes.post("/v1/mailings/test", manage, test)
        .body::<MailingTest>().response::<MailingTestResult>()
        .summary("Sends a mailing to one address.");
    routes.post("/v1/mailings/{mailing_id}/cancel", manage, cancel)
        .query::<MailingOwner>().response::<Mailing>()
        .summary("Stops a mailing that is scheduled, being sent or paused.");
    routes.post("/v1/mailings/{mailing_id}/resume", manage, resume)
        .query::<MailingOwner>().response::<Mailing>()
        .summary("Continues a mailing that a restore or a takeover has paused.");
}

async fn list(call: Call) -> Response {
    let (caller, query) = (call.caller()?, call.query()?);
    call.reply(move |admin| async move { admin.list_mailings(&caller, query).await }).await
}

async fn create(call: Call) -> Response {
    let (caller, key, request) = (call.caller()?, call.key, call.json()?);
    call.reply(move |admin| async move { admin.create_mailing(&caller, key, request).await }).await
}

async fn preview(call: Call) -> Response {
    let (caller, request) = (call.caller()?, call.json()?);
    call.reply(move |admin| async move { admin.preview_mailing(&caller, request).await }).await
}

async fn test(call: Call) -> Response {
    let (caller, key, request) = (call.caller()?, call.key, call.json()?);
    call.reply(move |admin| async move { admin.test_mailing(&caller, key, request).await }).await
}

fn target(call: &Call) -> Result<(Operator, Option<String>, u128), Problem> {
    let id = requests::id("mailing_id", call.param("mailing_id"))?;
    Ok((call.caller()?, call.query::<MailingOwner>()?.organiser, id))
}

async fn cancel(call: Call) -> Response {
    let ((caller, organiser, id), key) = (target(&call)?, call.key);
    call.reply(move |admin| async move { admin.cancel_mailing(&caller, key, organiser, id).await }).await
}

async fn resume(call: Call) -> Response {
    let ((caller, organiser, id), key) = (target(&call)?, call.key);
    call.reply(move |admin| async move { admin.resume_mailing(&caller, key, organiser, id).await }).await
}
