//! Handlers for what an event sells.

use actix_web::HttpResponse;
use actix_web::http::header::LOCATION;
use onsale_api::operation::NewEvent;
use onsale_api::products::{EventFromProducts, ProductEdits, ProductList};
use onsale_api::responses::EventSummary;
use onsale_api::revision::Revised;
use onsale_auth::role::Right::{ManageEvents, ReadEvents};

use crate::call::{Call, Handled, Response};
use crate::cookie::is_from_console;
use crate::events::{assign_organiser, with_event};
use crate::policy::needs;
use crate::route_table::RouteTable;

#[rustfmt::skip] // A table.
pub fn routes(routes: &mut RouteTable) {
    routes.get("/v1/events/{event_id}/products", needs(ReadEvents), list)
        .response::<ProductList>()
        .summary("Lists what an event sells: names, kinds, capacities, prices, validity and requirements.");
    routes.post("/v1/events/{event_id}/products", needs(ManageEvents), edit)
        .body::<ProductEdits>().response::<Revised>()
        .summary("Adds, changes and removes products, or previews that. Other settings and comments are kept.");
    routes.post("/v1/events-from-products", needs(ManageEvents).organiser_scoped(), create)
        .body::<EventFromProducts>().creates::<EventSummary>()
        .summary("Creates an event with the plan, price list and policy that its products need.");
}

async fn list(call: Call) -> Response {
    let event_id = call.event_id()?;
    call.reply(move |admin| async move { admin.products(event_id).await }).await
}

async fn edit(call: Call) -> Response {
    let (caller, edits) = (call.caller()?, call.json::<ProductEdits>()?);
    with_event(
        call,
        move |admin, event_id, key| async move { admin.edit_products(&caller, event_id, key, edits).await },
    )
    .await
}

async fn create(call: Call) -> Response {
    let (caller, key, request) = (call.caller()?, call.key, call.json::<EventFromProducts>()?);
    let (invited_only, is_from_console) = (crate::agents::invited_only(&call)?, is_from_console(&call.request));
    let created = call.run(move |admin| async move {
        let (event, files) = admin.event_from_products(&caller, key, request).await?;
        let event = NewEvent { invited_only, is_from_console, ..assign_organiser(event, &caller)? };
        admin.create_with_terms(&caller, event, files).await
    });
    Ok(match created.await? {
        Handled::Local(summary) => {
            let location = (LOCATION, format!("/v1/events/{}", summary.entry.event_id));
            call.respond(HttpResponse::Created().insert_header(location), &summary)?
        }
        Handled::Remote(response) => response,
    })
}
