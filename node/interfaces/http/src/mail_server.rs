//! Handlers for an organiser's mail server.

use onsale_api::mail_server::{MailServer, MailSettings, TestMailServer};
use onsale_api::profile::OrganiserQuery;
use onsale_auth::role::Right::*;

use crate::call::{Call, Response};
use crate::policy::needs;
use crate::route_table::RouteTable;

#[rustfmt::skip] // A table.
pub fn routes(routes: &mut RouteTable) {
    routes.get("/v1/mail-server", needs(ReadKeys).organiser_scoped(), show)
        .query::<OrganiserQuery>().response::<MailSettings>()
        .summary("Returns an organiser's mail server, without its password.");
    routes.put("/v1/mail-server", needs(ManageKeys).organiser_scoped(), put)
        .query::<OrganiserQuery>().body::<MailServer>().response::<MailSettings>()
        .summary("Sets an organiser's mail server on all nodes. Without an organiser, it serves all that have none.");
    routes.delete("/v1/mail-server", needs(ManageKeys).organiser_scoped(), remove)
        .query::<OrganiserQuery>()
        .summary("Removes an organiser's mail server.");
    routes.post("/v1/mail-server/test", needs(ManageKeys).organiser_scoped(), test)
        .query::<OrganiserQuery>().body::<TestMailServer>()
        .summary("Sends a test email through a mail server, without storing its settings.");
}

async fn show(call: Call) -> Response {
    let (query, caller) = (call.query::<OrganiserQuery>()?, call.caller()?);
    call.reply(move |admin| async move { admin.read_mail_server(query.organiser, &caller) }).await
}

async fn put(call: Call) -> Response {
    let query = call.query::<OrganiserQuery>()?;
    let caller = call.caller()?;
    let server = call.json()?;
    call.reply(move |admin| async move { admin.put_mail_server(query.organiser, server, &caller).await }).await
}

async fn remove(call: Call) -> Response {
    let (query, caller) = (call.query::<OrganiserQuery>()?, call.caller()?);
    call.reply_empty(move |admin| async move { admin.remove_mail_server(query.organiser, &caller).await }).await
}

async fn test(call: Call) -> Response {
    let query = call.query::<OrganiserQuery>()?;
    let caller = call.caller()?;
    let request = call.json()?;
    call.reply_empty(move |admin| async move { admin.test_mail_server(query.organiser, request, &caller).await }).await
}
