//! Handlers for an organiser's customers.

use onsale_api::customers::{
    CorrectCustomer, CorrectedCustomer, CustomerDetails, CustomerList, CustomerQuery, MergeCustomer,
};
use onsale_api::operation::Operator;
use onsale_api::problem::Problem;
use onsale_api::requests;
use onsale_api::responses::{Applied, Erased, PersonalEntries};
use onsale_auth::role::Right::*;

use crate::call::{Call, Response};
use crate::policy::needs;
use crate::route_table::RouteTable;

#[rustfmt::skip] // A table.
pub fn routes(routes: &mut RouteTable) {
    let [read, manage] = [ReadPersonal, ManagePersonal].map(|right| needs(right).organiser_scoped());
    routes.get("/v1/customers", read, search)
        .query::<CustomerQuery>().response::<CustomerList>()
        .summary("Finds customers, or lists the newest.");
    routes.get("/v1/customers/{customer_id}", read, show)
        .response::<CustomerDetails>()
        .summary("Returns a customer with their orders, awaited payments, gifts and places on waiting lists.");
    routes.post("/v1/customers/{customer_id}/merge", manage, merge)
        .body::<MergeCustomer>().response::<Applied>()
        .summary("Merges a duplicate into this customer, whose address then reaches the tickets of both.");
    routes.post("/v1/customers/{customer_id}/separate", manage, separate)
        .response::<Applied>()
        .summary("Undoes all merges into a customer.");
    routes.post("/v1/customers/{customer_id}/correct-email", manage, correct)
        .body::<CorrectCustomer>().response::<CorrectedCustomer>()
        .summary("Moves all of a customer's purchases to another email address. Safe to retry.");
    routes.post("/v1/customers/{customer_id}/export", manage, export)
        .response::<PersonalEntries>()
        .summary("Exports a customer's personal data, unmasked.");
    routes.post("/v1/customers/{customer_id}/erase", manage, erase)
        .response::<Erased>()
        .summary("Erases a customer's personal data. Orders and tickets remain valid.");
}

pub(crate) fn target(call: &Call) -> Result<(Operator, u128), Problem> {
    Ok((call.caller()?, requests::id("customer_id", call.param("customer_id"))?))
}

async fn search(call: Call) -> Response {
    let (caller, query) = (call.caller()?, call.query()?);
    call.reply(move |admin| async move { admin.search_customers(&caller, query).await }).await
}

async fn show(call: Call) -> Response {
    let (caller, id) = target(&call)?;
    call.reply(move |admin| async move { admin.customer(&caller, id).await }).await
}

async fn merge(call: Call) -> Response {
    let ((caller, id), key) = (target(&call)?, call.key);
    let duplicate = requests::id("duplicate_id", &call.json::<MergeCustomer>()?.duplicate_id)?;
    call.reply(move |admin| async move { admin.merge_customers(&caller, key, id, duplicate).await }).await
}

async fn separate(call: Call) -> Response {
    let ((caller, id), key) = (target(&call)?, call.key);
    call.reply(move |admin| async move { admin.separate_customer(&caller, key, id).await }).await
}

async fn correct(call: Call) -> Response {
    let ((caller, id), CorrectCustomer { email, keep_codes }) = (target(&call)?, call.json()?);
    call.reply(move |admin| async move { admin.correct_customer(&caller, id, email.trim(), keep_codes).await }).await
}

async fn export(call: Call) -> Response {
    let (caller, id) = target(&call)?;
    call.reply(move |admin| async move { admin.export_customer(&caller, id).await }).await
}

async fn erase(call: Call) -> Response {
    let (caller, id) = target(&call)?;
    call.reply(move |admin| async move { admin.erase_customer(&caller, id).await }).await
}
