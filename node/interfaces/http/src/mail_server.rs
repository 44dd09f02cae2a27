//! Handlers of an organiser's mail server.

use actix_web::HttpResponse;
use onsale_api::mail_server::{MailServer, MailSettings, TestMailServer};
use onsale_api::problem::Problem;
use onsale_api::profile::OrganiserQuery;
use onsale_auth::role::Right::*;

use crate::call::Call;
use crate::policy::needs;
use crate::route_table::RouteTable;

type Response = Result<HttpResponse, Problem>;

#[rustfmt::skip] // A table.
pub fn rows(rows: &mut RouteTable) {
    rows.get("/v1/mail-server", needs(ReadKeys).by_organiser(), show)
        .asks::<OrganiserQuery>().answers::<MailSettings>()
        .says("Returns an organiser's mail server, without its password.");
    rows.put("/v1/mail-server", needs(ManageKeys).by_organiser(), put)
        .asks::<OrganiserQuery>().takes::<MailServer>().answers::<MailSettings>()
        .says("Sets an organiser's mail server on all nodes. Without an organiser, it serves all that have none.");
    rows.delete("/v1/mail-server", needs(ManageKeys).by_organiser(), remove)
        .asks::<OrganiserQuery>()
        .says("Removes an organiser's mail server.");
    rows.post("/v1/mail-server/test", needs(ManageKeys).by_organiser(), test)
        .asks::<OrganiserQuery>().takes::<TestMailServer>()
        .says("Sends a test email through a mail server, without storing its settings.");
}

async fn show(call: Call) -> Response {
    let (query, by) = (call.query::<OrganiserQuery>()?, call.operator()?);
    call.answer(move |admin| async move { admin.read_mail_server(query.organiser, &by) })
        .await
}

async fn put(call: Call) -> Response {
    let (query, by, server) = (
        call.query::<OrganiserQuery>()?,
        call.operator()?,
        call.json()?,
    );
    call.answer(
        move |admin| async move { admin.put_mail_server(query.organiser, server, &by).await },
    )
    .await
}

async fn remove(call: Call) -> Response {
    let (query, by) = (call.query::<OrganiserQuery>()?, call.operator()?);
    call.done(move |admin| async move { admin.remove_mail_server(query.organiser, &by).await })
        .await
}

async fn test(call: Call) -> Response {
    let (query, by, request) = (
        call.query::<OrganiserQuery>()?,
        call.operator()?,
        call.json()?,
    );
    call.done(
        move |admin| async move { admin.test_mail_server(query.organiser, request, &by).await },
    )
    .await
}
