//! Handlers for customers' tags and their consent to marketing.

use actix_web::HttpResponse;
use actix_web::http::header::CACHE_CONTROL;
use onsale_api::marketing::{AssignTags, SaveTag, SavedTag, SubscriberQuery, TagList};
use onsale_api::problem::Problem;
use onsale_api::profile::OrganiserQuery;
use onsale_api::reports::CSV;
use onsale_api::responses::Applied;
use onsale_auth::role::Right::*;

use crate::call::{Call, Handled, Response};
use crate::customers::target;
use crate::policy::needs;
use crate::route_table::RouteTable;

#[rustfmt::skip] // A table.
pub fn routes(routes: &mut RouteTable) {
    let [read, manage] = [ReadPersonal, ManagePersonal].map(|right| needs(right).organiser_scoped());
    routes.get("/v1/customer-tags", read, list)
        .query::<OrganiserQuery>().response::<TagList>()
        .summary("Lists an organiser's tags, with their rules and their numbers of customers and subscribers.");
    routes.post("/v1/customer-tags", manage, create)
        .query::<OrganiserQuery>().body::<SaveTag>().response::<SavedTag>()
        .summary("Creates a tag. Its rules apply to past and future orders.");
    routes.put("/v1/customer-tags/{tag_id}", manage, replace)
        .query::<OrganiserQuery>().body::<SaveTag>().response::<SavedTag>()
        .summary("Replaces a tag's name and rules.");
    routes.delete("/v1/customer-tags/{tag_id}", manage, delete)
        .query::<OrganiserQuery>().response::<Applied>()
        .summary("Deletes a tag, and removes it from all customers.");
    routes.post("/v1/customers/{customer_id}/tags", manage, assign)
        .body::<AssignTags>().response::<Applied>()
        .summary("Adds tags to a customer, or removes them.");
    routes.post("/v1/customers/{customer_id}/unsubscribe", manage, unsubscribe)
        .response::<Applied>()
        .summary("Records that a customer has withdrawn their consent to marketing, for all of their addresses.");
    routes.get("/v1/subscribers/export", manage, export)
        .query::<SubscriberQuery>().file_response(CSV)
        .summary("Exports the addresses with an active consent, with its record and their unsubscribe links.");
}

fn named(call: &Call, name: Option<String>) -> Result<String, Problem> {
    Ok(onsale_admin::organiser(name, &call.caller()?)?.unwrap_or_default())
}

fn organiser(call: &Call) -> Result<String, Problem> {
    named(call, call.query::<OrganiserQuery>()?.organiser)
}

fn tag_id(call: &Call) -> Result<u32, Problem> {
    call.param("tag_id").parse().map_err(|_| Problem::bad_request("tag_id: must be a number from the list of tags"))
}

async fn list(call: Call) -> Response {
    let (caller, organiser) = (call.caller()?, organiser(&call)?);
    call.reply(move |admin| async move { admin.list_tags(&caller, &organiser).await }).await
}

async fn create(call: Call) -> Response {
    save(call, None).await
}

async fn replace(call: Call) -> Response {
    let id = tag_id(&call)?;
    save(call, Some(id)).await
}

async fn save(call: Call, id: Option<u32>) -> Response {
    let (organiser, key, request) = (organiser(&call)?, call.key, call.json()?);
    call.reply(move |admin| async move { admin.save_tag(&organiser, key, id, request).await }).await
}

async fn delete(call: Call) -> Response {
    let (organiser, key, id) = (organiser(&call)?, call.key, tag_id(&call)?);
    call.reply(move |admin| async move { admin.delete_tag(&organiser, key, id).await }).await
}

async fn assign(call: Call) -> Response {
    let ((caller, id), key, request) = (target(&call)?, call.key, call.json()?);
    call.reply(move |admin| async move { admin.assign_tags(&caller, key, id, request).await }).await
}

async fn unsubscribe(call: Call) -> Response {
    let (caller, id) = target(&call)?;
    call.reply(move |admin| async move { admin.unsubscribe_customer(&caller, id).await }).await
}

async fn export(call: Call) -> Response {
    let query = call.query::<SubscriberQuery>()?;
    let (organiser, tag) = (named(&call, query.organiser)?, query.tag);
    let file = call.run(move |admin| async move { admin.export_subscribers(&organiser, tag).await });
    Ok(match file.await? {
        Handled::Local(csv) => {
            HttpResponse::Ok().content_type(CSV).insert_header((CACHE_CONTROL, "no-store")).body(csv)
        }
        Handled::Remote(response) => response,
    })
}
