//! Handlers for the delivery of notifications: its progress, and the messages that were not delivered.
//!
//! A *destination* is a webhook endpoint, email server or SMS service.

use onsale_api::problem::Problem;
use onsale_api::requests::{self, SelectMessages, Through};
use onsale_api::responses::{self, Applied};
use onsale_auth::role::Right::*;
use onsale_domain::command::Resolution;

use crate::call::{Call, Response};
use crate::policy::needs;
use crate::route_table::RouteTable;

#[rustfmt::skip] // A table.
pub fn routes(routes: &mut RouteTable) {
    routes.get("/v1/events/{event_id}/notifications", needs(ReadEvents), report)
        .response::<responses::PostReport>()
        .summary("Returns the delivery progress of each notification destination, and the undelivered messages.");
    routes.post("/v1/events/{event_id}/notifications/{destination}/redeliver", needs(ManageEvents), redeliver)
        .body::<Through>().response::<Applied>()
        .summary("Redelivers notifications to a destination, starting after a sequence number.");
    routes.post("/v1/events/{event_id}/notifications/{destination}/resend", needs(ManageEvents), resend)
        .body::<SelectMessages>().response::<Applied>()
        .summary("Resends one undelivered message, optionally to a corrected address, or all failed ones.");
    routes.post("/v1/events/{event_id}/notifications/{destination}/dismiss", needs(ManageEvents), dismiss)
        .body::<SelectMessages>().response::<Applied>()
        .summary("Gives up on one undelivered message, or on all failed ones.");
}

async fn report(call: Call) -> Response {
    let (event_id, role) = (call.event_id()?, call.caller()?.role);
    // A box office may be confined to its partner's orders.
    let hides_orders = !role.may(ReadOrders) || role.is_clerk();
    call.reply(move |admin| async move {
        let mut report = admin.delivery_report(event_id).await?;
        if hides_orders {
            for message in &mut report.undelivered {
                message.order_id = None;
            }
        }
        Ok(report)
    })
    .await
}

async fn redeliver(call: Call) -> Response {
    let (event_id, key, Through { through }) = (call.event_id()?, call.key, call.json()?);
    let destination = call.param("destination").to_owned();
    call.reply(move |admin| async move { admin.redeliver(event_id, key, destination, through).await }).await
}

async fn resend(call: Call) -> Response {
    resolve(call, false).await
}

async fn dismiss(call: Call) -> Response {
    resolve(call, true).await
}

async fn resolve(call: Call, is_dismissal: bool) -> Response {
    let (event_id, key) = (call.event_id()?, call.key);
    let SelectMessages { sequence, all, to } = call.json()?;
    if all == sequence.is_some() {
        return Err(Problem::bad_request("give either `sequence` or `all`"));
    }
    if let Some(to) = &to {
        requests::validate_text("to", to, true)?;
        if all || is_dismissal {
            return Err(Problem::bad_request("to: can be given only when one message is resent"));
        }
    }
    let resolution =
        Resolution { destination: call.param("destination").to_owned(), sequence, is_dismissal, contact: None };
    call.reply(move |admin| async move { admin.resolve_messages(event_id, key, resolution, to).await }).await
}
