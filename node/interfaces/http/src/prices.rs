//! Handlers for an event's price list and revenue. A price list is sent as a TOML file in the body.

use onsale_api::price_preview::{Question, Report};
use onsale_api::problem::Problem;
use onsale_api::responses;
use onsale_auth::role::Right::*;
use schemars::JsonSchema;
use serde::Deserialize;

use crate::call::{Call, Response};
use crate::events::with_event;
use crate::policy::needs;
use crate::route_table::RouteTable;

#[rustfmt::skip] // A table.
pub fn routes(routes: &mut RouteTable) {
    routes.post("/v1/prices/check", needs(ManageEvents).organiser_scoped(), check)
        .file_body("text/plain").response::<Report>()
        .summary("Validates a price list.");
    routes.post("/v1/prices/explain", needs(ManageEvents).organiser_scoped(), explain)
        .query::<Question>().file_body("text/plain").response::<onsale_prices::Quote>()
        .summary("Previews an order's price, step by step, using the price list in the body.");
    routes.post("/v1/events/{event_id}/prices/check", needs(ManageEvents), check_against_plan)
        .file_body("text/plain").response::<Report>()
        .summary("Validates a price list against the event's seating plan.");
    routes.post("/v1/events/{event_id}/prices/explain", needs(ManageEvents), explain_in_event)
        .query::<Question>().file_body("text/plain").response::<onsale_prices::Quote>()
        .summary("Previews an order's price using the price list in the body and the event's add-ons, promo codes \
             and remaining budgets.");
    routes.get("/v1/events/{event_id}/prices", needs(ReadEvents), show)
        .query::<Which>().response::<responses::Prices>()
        .summary("Returns the current price list or an earlier version. Codes and comments require \
             `events:manage`.");
    routes.put("/v1/events/{event_id}/prices", needs(ManageEvents), put)
        .file_body("text/plain").response::<responses::Applied>()
        .summary("Sets the price list from a TOML file. It applies to new holds.");
    routes.get("/v1/events/{event_id}/earnings", needs(ReadMoney), earnings)
        .response::<responses::Earnings>()
        .summary("Returns the revenue from paid orders.");
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct Which {
    /// The version of the price list, starting at 1. Defaults to the current one.
    version: Option<u32>,
}

async fn show(call: Call) -> Response {
    let event_id = call.event_id()?;
    let Which { version } = call.query()?;
    let caller = call.caller()?;
    call.reply(move |admin| async move { admin.read_prices(&caller, event_id, version).await }).await
}

async fn earnings(call: Call) -> Response {
    let event_id = call.event_id()?;
    call.reply(move |admin| async move { admin.earnings(event_id).await }).await
}

async fn put(call: Call) -> Response {
    let (caller, file) = (call.caller()?, call.body.clone());
    with_event(call, move |admin, event_id, key| async move { admin.set_prices(&caller, event_id, key, &file).await })
        .await
}

async fn check(call: Call) -> Response {
    let (caller, file) = (call.caller()?, call.body.clone());
    call.reply(|admin| async move { admin.check_prices(&caller, None, file).await }).await
}

async fn check_against_plan(call: Call) -> Response {
    let (event_id, file) = (call.event_id()?, call.body.clone());
    let caller = call.caller()?;
    call.reply(|admin| async move { admin.check_prices(&caller, Some(event_id), file).await }).await
}

async fn explain(call: Call) -> Response {
    let (question, file) = (parse_query(call.query()?)?, call.body.clone());
    let caller = call.caller()?;
    call.reply(|admin| async move { admin.explain_prices(&caller, question, file).await }).await
}

async fn explain_in_event(call: Call) -> Response {
    let (question, file) = (parse_query(call.query()?)?, call.body.clone());
    let (caller, event_id) = (call.caller()?, call.event_id()?);
    call.reply(move |admin| async move { admin.explain_event_prices(&caller, event_id, question, file).await }).await
}

/// Parses the example order to price (a `Question`) pair by pair, because `ticket` and `code` may be repeated.
fn parse_query(pairs: Vec<(String, String)>) -> Result<Question, Problem> {
    let mut question = Question::default();
    for (name, value) in pairs {
        let not_a_number = |_| Problem::bad_request(format!("{name}: {value:?} is not a number"));
        match name.as_str() {
            "ticket" => question.tickets.push(value),
            "code" => question.codes.push(value),
            "at" => question.at = Some(value),
            "starts_at" => question.starts_at = Some(value),
            "member" => question.member = Some(value),
            "channel" => question.channel = Some(value.parse().map_err(not_a_number)?),
            "sold" => question.sold = value.parse().map_err(not_a_number)?,
            "used" => question.used = value.parse().map_err(not_a_number)?,
            _ => {
                let known = "ticket, code, at, starts_at, member, channel, sold, used";
                return Err(Problem::bad_request(format!("query: unknown parameter {name:?}: use one of {known}")));
            }
        }
    }
    Ok(question)
}
