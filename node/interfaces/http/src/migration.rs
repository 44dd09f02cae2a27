//! The middleware that refuses requests while the node migrates the data of an earlier release.

use actix_web::body::{BoxBody, MessageBody};
use actix_web::dev::{ServiceRequest, ServiceResponse};
use actix_web::middleware::Next;
use actix_web::web::Data;
use actix_web::{Error, ResponseError as _};
use onsale_api::problem::{Problem, Reason};

use crate::state::AppState;

/// The paths that are served meanwhile, with everything below them: the probes, the console's files, and the routes
/// that show the migration or repair a cluster that has lost nodes.
const SERVED: [&str; 10] = [
    "/healthz",
    "/readyz",
    "/metrics",
    "/console",
    "/v1/openapi.json",
    "/v1/upgrade",
    "/v1/nodes",
    "/v1/groups",
    "/v1/standby",
    "/v1/cluster/recover",
];

pub(crate) async fn refuse_requests(
    request: ServiceRequest,
    next: Next<impl MessageBody + 'static>,
) -> Result<ServiceResponse<BoxBody>, Error> {
    let app = request.app_data::<Data<AppState>>();
    if let Some(notice) = app.and_then(|app| app.admin.platform.migration_notice())
        && !is_served(request.path())
    {
        let response = Problem::new(Reason::NotReady, notice).error_response();
        return Ok(request.into_response(response));
    }
    Ok(next.call(request).await?.map_into_boxed_body())
}

fn is_served(path: &str) -> bool {
    let mut rests = SERVED.iter().filter_map(|prefix| path.strip_prefix(prefix));
    path == "/" || rests.any(|rest| rest.is_empty() || rest.starts_with('/'))
}
