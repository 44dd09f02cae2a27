//! Handlers of the catalogue, of an event's listing, and of the list of what needs attention.

use actix_web::HttpResponse;
use onsale_api::listing::Listing;
use onsale_api::platform_problems::AttentionWithProblems;
use onsale_api::problem::Problem;
use onsale_api::requests::{self, CatalogueQuery};
use onsale_api::responses::CataloguePage;
use onsale_auth::role::Right::*;

use crate::call::Call;
use crate::policy::needs;
use crate::route_table::RouteTable;

type Response = Result<HttpResponse, Problem>;

#[rustfmt::skip] // A table.
pub fn rows(rows: &mut RouteTable) {
    rows.get("/v1/catalogue", needs(ReadEvents).by_organiser(), search)
        .asks::<CatalogueQuery>().answers::<CataloguePage>()
        .says("Searches events by text, category, date, location and price. Drafts are included.");
    rows.get("/v1/events/{event_id}/listing", needs(ReadEvents), show)
        .answers::<Listing>()
        .says("Returns an event's texts, media links and time zone.");
    rows.put("/v1/events/{event_id}/listing", needs(ManageEvents), put)
        .takes::<Listing>().answers::<Listing>()
        .says("Replaces an event's texts, media links and time zone.");
    rows.get("/v1/attention", needs(ReadEvents).by_organiser(), attention)
        .answers::<AttentionWithProblems>()
        .says("Lists the issues that need attention and that the caller's role may see.");
}

async fn search(call: Call) -> Response {
    let (request, by) = (
        call.query::<CatalogueQuery>()?.into_request()?,
        call.operator()?,
    );
    call.answer(move |admin| async move { admin.search_catalogue(request, &by).await })
        .await
}

async fn show(call: Call) -> Response {
    let event_id = call.number("event_id")?;
    call.answer(move |admin| async move { admin.read_listing(event_id) })
        .await
}

async fn put(call: Call) -> Response {
    let listing = requests::listing(call.number("event_id")?, call.json()?)?;
    call.answer(move |admin| async move { admin.put_listing(listing).await })
        .await
}

async fn attention(call: Call) -> Response {
    let by = call.operator()?;
    call.answer(move |admin| async move {
        let events = admin.attention(&by).await;
        let problems = if by.organiser.is_none() && by.role.may(ReadNodes) {
            admin.list_problems("").problems
        } else {
            Vec::new()
        };
        Ok(AttentionWithProblems { events, problems })
    })
    .await
}
