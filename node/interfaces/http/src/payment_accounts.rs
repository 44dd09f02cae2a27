//! Handlers for organisers' payment accounts.

use onsale_admin::money::comparison::requests::{self as comparisons, DismissDifferences, StartComparison};
use onsale_admin::money::payment_accounts::events::{self, BindAccounts, EventAccounts};
use onsale_admin::money::payment_accounts::{
    self as accounts, AccountRemoval, PaymentAccount, PaymentAccountForm, PaymentAccounts, RemovalQuery,
};
use onsale_api::profile::OrganiserQuery;
use onsale_api::responses::{PaymentComparison, PaymentComparisons};
use onsale_auth::role::Right::*;

use crate::call::{Call, Response};
use crate::policy::needs;
use crate::route_table::RouteTable;

#[rustfmt::skip] // A table.
pub fn routes(routes: &mut RouteTable) {
    routes.get("/v1/payment-accounts", needs(ReadMoney).organiser_scoped(), list)
        .query::<OrganiserQuery>().response::<PaymentAccounts>()
        .summary("Lists payment accounts, without their secrets.");
    routes.put("/v1/payment-accounts/{account}", needs(Refund).organiser_scoped(), put)
        .body::<PaymentAccountForm>().response::<PaymentAccount>()
        .summary("Creates or changes an organiser's payment account on all nodes.");
    routes.delete("/v1/payment-accounts/{account}", needs(Refund).organiser_scoped(), remove)
        .query::<RemovalQuery>().response::<AccountRemoval>()
        .summary("Stops new payments to an account, and deletes it unless its payments still need it.");
    routes.post("/v1/payment-accounts/{account}/test", needs(Refund).organiser_scoped(), test)
        .query::<accounts::AccountTestQuery>().body::<PaymentAccountForm>()
        .summary("Has the provider check an account's credentials. Changes in the body are tested, but not stored.");
    routes.get("/v1/payment-comparisons", needs(ReadMoney).organiser_scoped(), list_comparisons)
        .response::<PaymentComparisons>()
        .summary("Lists how far each payment account has been compared with its provider, and what differs.");
    routes.post("/v1/payment-accounts/{account}/compare", needs(Refund).organiser_scoped(), compare)
        .body::<StartComparison>().response::<PaymentComparison>()
        .summary("Starts an account's comparison with its provider, which otherwise runs once a day.");
    routes.post("/v1/payment-accounts/{account}/dismiss", needs(Refund).organiser_scoped(), dismiss)
        .body::<DismissDifferences>().response::<PaymentComparison>()
        .summary("Removes the differences of a charge, after staff have settled them.");
    routes.get("/v1/events/{event_id}/payment-accounts", needs(ReadMoney), list_for_event)
        .response::<EventAccounts>()
        .summary("Lists the payment accounts that an event offers, and those that hold its payments.");
    routes.put("/v1/events/{event_id}/payment-accounts", needs(ManageEvents), bind)
        .body::<BindAccounts>()
        .summary("Chooses the payment accounts that an event offers. Existing payments keep their accounts.");
}

async fn list(call: Call) -> Response {
    let (query, caller) = (call.query::<OrganiserQuery>()?, call.caller()?);
    call.reply(move |admin| async move { accounts::list(&admin, query.organiser, &caller) }).await
}

async fn put(call: Call) -> Response {
    let name = call.param("account").to_owned();
    let form = call.json()?;
    let caller = crate::till::cluster_caller(&call)?;
    call.reply(move |_| async move { accounts::save(&caller, &name, form).await }).await
}

async fn remove(call: Call) -> Response {
    let name = call.param("account").to_owned();
    let query = call.query()?;
    let caller = crate::till::cluster_caller(&call)?;
    call.reply(move |_| async move { accounts::remove(&caller, &name, query).await }).await
}

async fn test(call: Call) -> Response {
    let query = call.query()?;
    let name = call.param("account").to_owned();
    let form = call.json()?;
    let caller = call.caller()?;
    call.reply_empty(move |admin| async move { accounts::test(&admin, &name, query, form, &caller).await }).await
}

async fn list_comparisons(call: Call) -> Response {
    let caller = call.caller()?;
    call.reply(move |admin| async move { Ok(comparisons::list(&admin, &caller)) }).await
}

async fn compare(call: Call) -> Response {
    let (name, request, caller) = (call.param("account").to_owned(), call.json()?, call.caller()?);
    call.reply(move |admin| async move { comparisons::start(&admin, &caller, &name, request).await }).await
}

async fn dismiss(call: Call) -> Response {
    let (name, request, caller) = (call.param("account").to_owned(), call.json()?, call.caller()?);
    call.reply(move |admin| async move { comparisons::dismiss(&admin, &caller, &name, request).await }).await
}

async fn list_for_event(call: Call) -> Response {
    let (event_id, caller) = (call.event_id()?, call.caller()?);
    call.reply(move |admin| async move { events::show(&admin, event_id, &caller).await }).await
}

async fn bind(call: Call) -> Response {
    let (event_id, request, caller) = (call.event_id()?, call.json()?, call.caller()?);
    call.reply_empty(move |admin| async move { events::bind(&admin, event_id, request, &caller).await }).await
}
