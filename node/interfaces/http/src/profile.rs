//! Handlers of an organiser's profile.

use actix_web::HttpResponse;
use onsale_api::problem::Problem;
use onsale_api::profile::{OrganiserQuery, Profile};
use onsale_auth::role::Right::*;

use crate::call::Call;
use crate::policy::needs;
use crate::route_table::RouteTable;

type Response = Result<HttpResponse, Problem>;

#[rustfmt::skip] // A table.
pub fn rows(rows: &mut RouteTable) {
    rows.get("/v1/profile", needs(ReadEvents).by_organiser(), show)
        .asks::<OrganiserQuery>().answers::<Profile>()
        .says("Returns an organiser's name, logo, contact and texts for buyers.");
    rows.put("/v1/profile", needs(ManageEvents).by_organiser(), put)
        .asks::<OrganiserQuery>().takes::<Profile>().answers::<Profile>()
        .says("Replaces an organiser's name, logo, contact and texts for buyers.");
}

async fn show(call: Call) -> Response {
    let (query, by) = (call.query::<OrganiserQuery>()?, call.operator()?);
    call.answer(move |admin| async move { admin.read_profile(query.organiser, &by) })
        .await
}

async fn put(call: Call) -> Response {
    let (query, by) = (call.query::<OrganiserQuery>()?, call.operator()?);
    let profile: Profile = call.json()?;
    call.answer(move |admin| async move { admin.put_profile(query.organiser, profile, &by).await })
        .await
}
