//! Handlers for referral links, buying groups and the shop's funnel.

use std::sync::Arc;

use futures::FutureExt as _;
use onsale_api::agents::SellerScope;
use onsale_api::promotion::{ReferralEdit, ReferralQuery, TableQuery};
use onsale_auth::role::Right::*;

use crate::call::{Call, Response};
use crate::policy::needs;
use crate::reports::{reply_table, table_responses};
use crate::route_table::RouteTable;

#[rustfmt::skip] // A table.
pub fn routes(routes: &mut RouteTable) {
    table_responses(routes.get("/v1/events/{event_id}/referral-links", needs(ReadMoney), referrals))
        .query::<ReferralQuery>()
        .summary("Lists the referral links of the event or its series, with their orders, revenue and commission.");
    // The code is in the body, because paths are logged.
    routes.post("/v1/events/{event_id}/referral-links", needs(ManageEvents), change_referral)
        .query::<SellerScope>().body::<ReferralEdit>()
        .summary("Creates, changes or ends a referral link of the event or its series.");
    table_responses(routes.get("/v1/events/{event_id}/buying-groups", needs(ReadMoney), groups))
        .query::<TableQuery>()
        .summary("Lists the orders of a group offer, each with its group's size, deadline and outcome.");
    table_responses(routes.get("/v1/events/{event_id}/shop-funnel", needs(ReadMoney), funnel))
        .query::<TableQuery>()
        .summary("Returns the funnel from views of the event's page to orders in the shop.");
}

async fn referrals(call: Call) -> Response {
    let (admin, caller, event_id) = (Arc::clone(&call.app.admin), call.caller()?, call.event_id()?);
    let ReferralQuery { format, series } = call.query()?;
    let build = async move { Ok((admin.referral_report(&caller, event_id, series).await?, None)) };
    reply_table(&call, format, build.boxed()).await
}

async fn change_referral(call: Call) -> Response {
    let (event_id, SellerScope { series }) = (call.event_id()?, call.query()?);
    let (caller, key, edit) = (call.caller()?, call.key, call.json()?);
    call.reply_empty(move |admin| async move { admin.change_referral(&caller, (event_id, series), key, edit).await })
        .await
}

async fn groups(call: Call) -> Response {
    let (admin, event_id, TableQuery { format }) = (Arc::clone(&call.app.admin), call.event_id()?, call.query()?);
    let build = async move { Ok((admin.group_report(event_id).await?, None)) };
    reply_table(&call, format, build.boxed()).await
}

async fn funnel(call: Call) -> Response {
    let (admin, event_id, TableQuery { format }) = (Arc::clone(&call.app.admin), call.event_id()?, call.query()?);
    let build = async move { Ok((admin.shop_funnel(event_id).await?, None)) };
    reply_table(&call, format, build.boxed()).await
}
