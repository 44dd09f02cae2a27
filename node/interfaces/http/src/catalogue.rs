//! Handlers for the catalogue, an event's listing, and the issues that need the staff's attention.

use onsale_api::listing::Listing;
use onsale_api::requests::CatalogueQuery;
use onsale_api::responses::{Attention, CataloguePage};
use onsale_auth::role::Right::*;

use crate::call::{Call, Response};
use crate::policy::needs;
use crate::route_table::RouteTable;

#[rustfmt::skip] // A table.
pub fn routes(routes: &mut RouteTable) {
    routes.get("/v1/catalogue", needs(ReadEvents).organiser_scoped(), search)
        .query::<CatalogueQuery>().response::<CataloguePage>()
        .summary("Searches events by text, category, date, location and price. Drafts are included.");
    routes.get("/v1/events/{event_id}/listing", needs(ReadEvents), show)
        .response::<Listing>()
        .summary("Returns an event's texts, media links and time zone.");
    routes.put("/v1/events/{event_id}/listing", needs(ManageEvents), put)
        .body::<Listing>().response::<Listing>()
        .summary("Replaces an event's texts, media links and time zone.");
    routes.get("/v1/attention", needs(ReadEvents).organiser_scoped(), attention)
        .response::<Attention>()
        .summary("Lists the issues that need attention and that the caller's role may see.");
}

async fn search(call: Call) -> Response {
    let request = call.query::<CatalogueQuery>()?.into_request()?;
    let caller = call.caller()?;
    call.reply(move |admin| async move { admin.search_catalogue(request, &caller).await }).await
}

async fn show(call: Call) -> Response {
    let event_id = call.event_id()?;
    call.reply(move |admin| async move { admin.read_listing(event_id) }).await
}

async fn put(call: Call) -> Response {
    let (event_id, listing) = (call.event_id()?, call.json()?);
    call.reply(move |admin| async move { admin.set_listing(event_id, listing).await }).await
}

async fn attention(call: Call) -> Response {
    let caller = call.caller()?;
    call.reply(move |admin| async move {
        let events = admin.attention(&caller).await;
        let problems = if caller.organiser.is_none() && caller.role.may(ReadNodes) {
            admin.list_problems("").problems
        } else {
            Vec::new()
        };
        Ok(Attention { problems, ..events })
    })
    .await
}
