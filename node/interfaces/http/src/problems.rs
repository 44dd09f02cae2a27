//! The handler that lists the cluster's operational problems.

use onsale_api::platform_problems::{PlatformProblemQuery, PlatformProblems};
use onsale_auth::role::Right::ReadNodes;

use crate::call::{Call, Response};
use crate::policy::needs;
use crate::route_table::RouteTable;

#[rustfmt::skip] // A table.
pub fn routes(routes: &mut RouteTable) {
    routes.get("/v1/problems", needs(ReadNodes), list)
        .query::<PlatformProblemQuery>().response::<PlatformProblems>()
        .summary("Lists the problems of all nodes, such as a full disk, and who is emailed about them.");
}

async fn list(call: Call) -> Response {
    let query = call.query::<PlatformProblemQuery>()?;
    call.reply(move |admin| async move { Ok(admin.list_problems(&query.language)) }).await
}
