//! Refuses requests while the node migrates the data of an earlier release.

use actix_web::dev::ServiceRequest;
use onsale_api::problem::{Problem, Reason};
use onsale_platform::Subjects;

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

pub(crate) fn refusal(admin: &Subjects, request: &ServiceRequest) -> Option<Problem> {
    let notice = admin.platform.migration_notice()?;
    (!is_served(request.path())).then(|| Problem::new(Reason::NotReady, notice))
}

fn is_served(path: &str) -> bool {
    let mut rests = SERVED.iter().filter_map(|prefix| path.strip_prefix(prefix));
    path == "/" || rests.any(|rest| rest.is_empty() || rest.starts_with('/'))
}
