//! Handlers of `/v1/releases`: feature flags for a share of the buyers.

use actix_web::HttpResponse;
use onsale_api::problem::Problem;
use onsale_api::requests::SetRelease;
use onsale_api::responses::ReleaseList;
use onsale_auth::role::Right::*;

use crate::call::Call;
use crate::policy::needs;
use crate::route_table::RouteTable;

type Response = Result<HttpResponse, Problem>;

#[rustfmt::skip] // A table.
pub fn rows(rows: &mut RouteTable) {
    rows.get("/v1/releases", needs(ReadNodes), releases)
        .answers::<ReleaseList>()
        .says("Lists the feature flags.");
    rows.put("/v1/releases", needs(ManageNodes), set_release)
        .takes::<SetRelease>().answers::<ReleaseList>()
        .says("Creates, changes or removes a feature flag.");
}

async fn releases(call: Call) -> Response {
    call.answer(|admin| async move { Ok(admin.list_releases()) })
        .await
}

async fn set_release(call: Call) -> Response {
    let asked: SetRelease = call.json()?;
    call.answer(move |admin| async move { admin.set_release(asked).await })
        .await
}
