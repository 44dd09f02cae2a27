//! Handlers for `/v1/feature-flags`: feature flags for a share of the buyers.

use onsale_api::requests::SetRelease;
use onsale_api::responses::ReleaseList;
use onsale_auth::role::Right::*;

use crate::call::{Call, Response};
use crate::policy::needs;
use crate::route_table::RouteTable;

#[rustfmt::skip] // A table.
pub fn routes(routes: &mut RouteTable) {
    routes.get("/v1/feature-flags", needs(ReadNodes), list_flags)
        .response::<ReleaseList>()
        .summary("Lists the feature flags.");
    routes.put("/v1/feature-flags", needs(ManageNodes), set_flag)
        .body::<SetRelease>().response::<ReleaseList>()
        .summary("Creates, changes or removes a feature flag.");
}

async fn list_flags(call: Call) -> Response {
    call.reply(|admin| async move { Ok(admin.list_feature_flags()) }).await
}

async fn set_flag(call: Call) -> Response {
    let request: SetRelease = call.json()?;
    call.reply(move |admin| async move { admin.set_feature_flag(request).await }).await
}
