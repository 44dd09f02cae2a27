//! The handler of the platform's problems.

use actix_web::HttpResponse;
use onsale_api::platform_problems::{PlatformProblemQuery, PlatformProblems};
use onsale_api::problem::Problem;
use onsale_auth::role::Right::ReadNodes;

use crate::call::Call;
use crate::policy::needs;
use crate::route_table::RouteTable;

#[rustfmt::skip] // A table.
pub fn rows(rows: &mut RouteTable) {
    rows.get("/v1/problems", needs(ReadNodes), list)
        .asks::<PlatformProblemQuery>().answers::<PlatformProblems>()
        .says("Lists the problems of all nodes, such as a full disk, and who is emailed about them.");
}

async fn list(call: Call) -> Result<HttpResponse, Problem> {
    let query = call.query::<PlatformProblemQuery>()?;
    call.answer(move |admin| async move { Ok(admin.list_problems(&query.language)) })
        .await
}
