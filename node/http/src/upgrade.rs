//! Handlers of `/v1/upgrade`: raising the log level once every node runs the new version.

use actix_web::HttpResponse;
use onsale_api::problem::Problem;
use onsale_api::responses;
use onsale_auth::role::Right::*;

use crate::call::Call;
use crate::policy::needs;
use crate::route_table::RouteTable;

type Response = Result<HttpResponse, Problem>;

#[rustfmt::skip] // A table.
pub fn rows(rows: &mut RouteTable) {
    rows.get("/v1/upgrade", needs(ReadNodes), show)
        .answers::<responses::Upgrade>()
        .says("Returns the progress of the cluster upgrade.");
    rows.post("/v1/upgrade/finish", needs(ManageNodes), finish)
        .answers::<responses::Upgrade>()
        .says("Finishes an upgrade by raising the cluster's log level. Nodes cannot be downgraded \
             afterwards.");
}

pub async fn show(call: Call) -> Response {
    call.answer(|admin| async move { Ok(admin.read_upgrade().await) })
        .await
}

/// Repeating it is a success.
pub async fn finish(call: Call) -> Response {
    call.answer(|admin| async move { admin.raise_level().await })
        .await
}
