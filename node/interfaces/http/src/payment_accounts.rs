//! Handlers of organisers' payment accounts.

use actix_web::HttpResponse;
use onsale_admin::money::payment_accounts::events::{self, BindAccounts, EventAccounts};
use onsale_admin::money::payment_accounts::{
    self as accounts, AccountRemoval, PaymentAccount, PaymentAccountForm, PaymentAccounts,
    RemovalQuery,
};
use onsale_api::problem::Problem;
use onsale_api::profile::OrganiserQuery;
use onsale_auth::role::Right::*;

use crate::call::Call;
use crate::policy::needs;
use crate::route_table::RouteTable;

type Response = Result<HttpResponse, Problem>;

#[rustfmt::skip] // A table.
pub fn rows(rows: &mut RouteTable) {
    rows.get("/v1/payment-accounts", needs(ReadMoney).by_organiser(), list)
        .asks::<OrganiserQuery>().answers::<PaymentAccounts>()
        .says("Lists payment accounts, without their secrets.");
    rows.put("/v1/payment-accounts/{account}", needs(Refund).by_organiser(), put)
        .takes::<PaymentAccountForm>().answers::<PaymentAccount>()
        .says("Creates or changes an organiser's payment account on all nodes.");
    rows.delete("/v1/payment-accounts/{account}", needs(Refund).by_organiser(), remove)
        .asks::<RemovalQuery>().answers::<AccountRemoval>()
        .says("Stops new payments to an account, and deletes it unless its payments still need it.");
    rows.post("/v1/payment-accounts/{account}/test", needs(Refund).by_organiser(), test)
        .asks::<accounts::AccountTestQuery>().takes::<PaymentAccountForm>()
        .says("Has the provider check an account's credentials. Changes in the body are tested, but not stored.");
    rows.get("/v1/events/{event_id}/payment-accounts", needs(ReadMoney), of_event)
        .answers::<EventAccounts>()
        .says("Lists the payment accounts that an event offers, and those that hold its payments.");
    rows.put("/v1/events/{event_id}/payment-accounts", needs(ManageEvents), bind)
        .takes::<BindAccounts>()
        .says("Chooses the payment accounts that an event offers. Existing payments keep their accounts.");
}

async fn list(call: Call) -> Response {
    let (query, by) = (call.query::<OrganiserQuery>()?, call.operator()?);
    call.answer(move |admin| async move { accounts::list(&admin, query.organiser, &by) })
        .await
}

async fn put(call: Call) -> Response {
    let (name, form, by) = (
        call.text("account").to_owned(),
        call.json()?,
        call.operator()?,
    );
    call.answer(move |admin| async move { accounts::put(&admin, &name, form, &by).await })
        .await
}

async fn remove(call: Call) -> Response {
    let (name, query, caller) = (
        call.text("account").to_owned(),
        call.query()?,
        crate::till::caller(&call)?,
    );
    call.answer(move |_| async move { accounts::remove(&caller, &name, query).await })
        .await
}

async fn test(call: Call) -> Response {
    let query = call.query()?;
    let (name, form, by) = (
        call.text("account").to_owned(),
        call.json()?,
        call.operator()?,
    );
    call.done(move |admin| async move { accounts::test(&admin, &name, query, form, &by).await })
        .await
}

async fn of_event(call: Call) -> Response {
    let (event_id, by) = (call.number("event_id")?, call.operator()?);
    call.answer(move |admin| async move { events::show(&admin, event_id, &by).await })
        .await
}

async fn bind(call: Call) -> Response {
    let (event_id, request, by) = (call.number("event_id")?, call.json()?, call.operator()?);
    call.done(move |admin| async move { events::bind(&admin, event_id, request, &by).await })
        .await
}
