//! Handlers of an event's prices and of what they have brought in. The body of a list is the file as it is, in TOML.

use actix_web::HttpResponse;
use onsale_api::price_preview::{Question, Report};
use onsale_api::problem::Problem;
use onsale_api::responses;
use onsale_auth::role::Right::*;
use schemars::JsonSchema;
use serde::Deserialize;

use crate::call::Call;
use crate::events::decided;
use crate::policy::needs;
use crate::route_table::RouteTable;

type Response = Result<HttpResponse, Problem>;

#[rustfmt::skip] // A table.
pub fn rows(rows: &mut RouteTable) {
    rows.post("/v1/prices/check", needs(ManageEvents).by_organiser(), check)
        .takes_file("text/plain").answers::<Report>()
        .says("Validates a price list.");
    rows.post("/v1/prices/explain", needs(ManageEvents).by_organiser(), explain)
        .asks::<Question>().takes_file("text/plain").answers::<prices::Quote>()
        .says("Previews an order's price, step by step, using the price list in the body.");
    rows.post("/v1/events/{event_id}/prices/check", needs(ManageEvents), check_beside_plan)
        .takes_file("text/plain").answers::<Report>()
        .says("Validates a price list against the event's seating plan.");
    rows.post("/v1/events/{event_id}/prices/explain", needs(ManageEvents), explain_in_event)
        .asks::<Question>().takes_file("text/plain").answers::<prices::Quote>()
        .says("Previews an order's price using the price list in the body and the event's add-ons, promo codes \
             and remaining budgets.");
    rows.get("/v1/events/{event_id}/prices", needs(ReadEvents), show)
        .asks::<Which>().answers::<responses::Prices>()
        .says("Returns the current price list or an earlier version. Codes and comments require \
             `events:manage`.");
    rows.put("/v1/events/{event_id}/prices", needs(ManageEvents), put)
        .takes_file("text/plain").answers::<responses::Applied>()
        .says("Sets the price list from a TOML file. It applies to new holds.");
    rows.get("/v1/events/{event_id}/earnings", needs(ReadMoney), earnings)
        .answers::<responses::Earnings>()
        .says("Returns the revenue from paid orders.");
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct Which {
    /// The version of the price list, starting at 1. Defaults to the current one.
    version: Option<u32>,
}

async fn show(call: Call) -> Response {
    let event_id = call.number("event_id")?;
    let Which { version } = call.query()?;
    let by = call.operator()?;
    call.answer(move |admin| async move { admin.read_prices(&by, event_id, version).await })
        .await
}

async fn earnings(call: Call) -> Response {
    let event_id = call.number("event_id")?;
    call.answer(move |admin| async move { admin.earnings(event_id).await })
        .await
}

async fn put(call: Call) -> Response {
    let (by, file) = (call.operator()?, call.body.clone());
    decided(call, move |admin, event_id, key| async move {
        admin.set_prices(&by, event_id, key, &file).await
    })
    .await
}

async fn check(call: Call) -> Response {
    let (by, file) = (call.operator()?, call.body.clone());
    call.answer(|admin| async move { admin.check_prices(&by, None, file).await })
        .await
}

async fn check_beside_plan(call: Call) -> Response {
    let (event_id, file) = (call.number("event_id")?, call.body.clone());
    let by = call.operator()?;
    call.answer(|admin| async move { admin.check_prices(&by, Some(event_id), file).await })
        .await
}

async fn explain(call: Call) -> Response {
    let (question, file) = (question(call.query()?)?, call.body.clone());
    let by = call.operator()?;
    call.answer(|admin| async move { admin.explain_prices(&by, question, file).await })
        .await
}

async fn explain_in_event(call: Call) -> Response {
    let (question, file) = (question(call.query()?)?, call.body.clone());
    let (by, event_id) = (call.operator()?, call.number("event_id")?);
    call.answer(move |admin| async move {
        admin
            .explain_event_prices(&by, event_id, question, file)
            .await
    })
    .await
}

/// Reads a query pair by pair, because `ticket` and `code` may be repeated.
fn question(pairs: Vec<(String, String)>) -> Result<Question, Problem> {
    let mut question = Question::default();
    for (name, value) in pairs {
        let no_number = |_| Problem::bad_request(format!("{name}: {value:?} is not a number"));
        match name.as_str() {
            "ticket" => question.tickets.push(value),
            "code" => question.codes.push(value),
            "at" => question.at = Some(value),
            "starts_at" => question.starts_at = Some(value),
            "member" => question.member = Some(value),
            "channel" => question.channel = Some(value.parse().map_err(no_number)?),
            "sold" => question.sold = value.parse().map_err(no_number)?,
            "used" => question.used = value.parse().map_err(no_number)?,
            _ => {
                let known = "ticket, code, at, starts_at, member, channel, sold, used";
                return Err(Problem::bad_request(format!(
                    "query: unknown parameter {name:?}: use one of {known}"
                )));
            }
        }
    }
    Ok(question)
}
