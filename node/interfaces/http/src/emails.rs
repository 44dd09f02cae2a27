//! Handlers that preview an event's emails and send a test message.

use actix_web::HttpResponse;
use actix_web::http::header::{
    CACHE_CONTROL, CONTENT_DISPOSITION, CONTENT_SECURITY_POLICY, HeaderValue, REFERRER_POLICY, X_CONTENT_TYPE_OPTIONS,
};
use onsale_api::requests::{EmailPart, EmailQuery, TestMessage};
use onsale_api::responses::{EmailList, TestMessageSent};
use onsale_auth::role::Right::*;

use crate::call::{Call, Handled, Response};
use crate::policy::needs;
use crate::route_table::RouteTable;

/// An email contains text from buyers and organisers, so it is sandboxed: no scripts, no requests, and its own origin.
const POLICY: &str = "sandbox allow-downloads; default-src 'none'; style-src 'unsafe-inline'; img-src data:; \
     base-uri 'none'; form-action 'none'; frame-ancestors 'none'";

#[rustfmt::skip] // A table.
pub fn routes(routes: &mut RouteTable) {
    routes.get("/v1/events/{event_id}/emails", needs(ReadPersonal).all_orders(true), list)
        .query::<EmailQuery>().response::<EmailList>()
        .summary("Lists the event's outgoing emails, and reports whether they are being sent.");
    routes.get("/v1/events/{event_id}/emails/{sequence}", needs(ReadPersonal).all_orders(true), part)
        .query::<EmailPart>().file_response("text/html").file_response("application/pdf").file_response("text/calendar")
        .summary("Returns an email as it would be sent now, or one of its attachments.");
    routes.post("/v1/notifications/test", needs(ManageNodes), send_test)
        .body::<TestMessage>().response::<TestMessageSent>()
        .summary("Sends a test email or SMS from this node. Each request sends one.");
}

async fn list(call: Call) -> Response {
    let (event_id, caller, EmailQuery { before }) = (call.event_id()?, call.caller()?, call.query()?);
    let key = call.key;
    call.reply(move |admin| async move { admin.list_emails(&caller, event_id, key, before).await }).await
}

async fn part(call: Call) -> Response {
    let (event_id, sequence) = (call.event_id()?, call.numeric_param("sequence")?);
    let (key, caller, EmailPart { attachment }) = (call.key, call.caller()?, call.query()?);
    let disposition = if attachment.is_some() { "attachment" } else { "inline" };
    let part =
        call.run(move |admin| async move { admin.email_part(&caller, event_id, key, sequence, attachment).await });
    let mut response = match part.await? {
        Handled::Local((media_type, content)) => HttpResponse::Ok().content_type(media_type).body(content),
        Handled::Remote(response) => response,
    };
    for (name, value) in [
        (CONTENT_SECURITY_POLICY, POLICY),
        (CONTENT_DISPOSITION, disposition),
        (CACHE_CONTROL, "no-store"),
        (REFERRER_POLICY, "no-referrer"),
        (X_CONTENT_TYPE_OPTIONS, "nosniff"),
    ] {
        response.headers_mut().insert(name, HeaderValue::from_static(value));
    }
    Ok(response)
}

async fn send_test(call: Call) -> Response {
    let (key, request) = (call.key, call.json()?);
    call.reply(move |admin| async move { admin.send_test_message(key, request).await }).await
}
