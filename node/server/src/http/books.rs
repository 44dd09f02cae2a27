//! Handlers of `/v1/events/{event_id}/books`.

use actix_web::HttpResponse;
use domain::command::Service;
use serde::Deserialize;

use super::bodies::Period;
use super::door::{Call, Reached};
use super::office::serve;
use super::problem::Problem;
use super::rows::{Rows, needs};
use crate::access::role::Right;

type Response = Result<HttpResponse, Problem>;

pub fn rows(rows: &mut Rows) {
    let (reads, keeps) = (needs(Right::ReadMoney), needs(Right::KeepBooks));
    rows.get("/v1/events/{event_id}/books", reads, balances);
    rows.get("/v1/events/{event_id}/books/postings", reads, postings);
    rows.get("/v1/events/{event_id}/books/settlement", reads, settlement);
    rows.get("/v1/events/{event_id}/books/movements", reads, movements);
    rows.post("/v1/events/{event_id}/books/transfers", keeps, transfer);
    rows.post("/v1/events/{event_id}/books/close", keeps, close);
}

async fn balances(call: Call) -> Response {
    let event_id = call.number("event_id")?;
    call.answer(move |admin| async move { admin.balances(event_id).await })
        .await
}

async fn postings(call: Call) -> Response {
    #[derive(Default, Deserialize)]
    #[serde(default, deny_unknown_fields)]
    struct Page {
        after: u32,
    }
    let (event_id, Page { after }) = (call.number("event_id")?, call.query()?);
    call.answer(move |admin| async move { admin.postings(event_id, after).await })
        .await
}

async fn settlement(call: Call) -> Response {
    let (event_id, period) = (call.number("event_id")?, call.query()?);
    call.answer(move |admin| async move { admin.settlement(event_id, period).await })
        .await
}

async fn movements(call: Call) -> Response {
    let (event_id, by) = (call.number("event_id")?, call.query()?);
    Ok(
        match call
            .run(move |admin| async move { admin.movements(event_id, by).await })
            .await?
        {
            Reached::Here(lines) => HttpResponse::Ok()
                .content_type("application/x-ndjson")
                .body(lines),
            Reached::There(response) => response,
        },
    )
}

async fn transfer(call: Call) -> Response {
    let (event_id, key, ask) = (call.number("event_id")?, call.key, call.json()?);
    call.answer(move |admin| async move { admin.book_transfer(event_id, key, ask).await })
        .await
}

async fn close(call: Call) -> Response {
    let (None, until_ms) = call.json::<Period>()?.bounds()? else {
        return Err(Problem::bad_request(
            "from: a period begins where the last closed one ends",
        ));
    };
    serve(
        &call,
        Service::ClosePeriod {
            until_ms: until_ms.unwrap_or(0),
        },
    )
    .await
}
