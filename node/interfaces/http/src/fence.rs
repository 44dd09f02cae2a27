//! Refuses box offices and scanners with a clear error while this cluster is fenced off, or may have been replaced by
//! another. The node's log would refuse their commands in any case.

use actix_web::dev::ServiceRequest;
use onsale_api::problem::{Problem, Reason};
use onsale_cluster::SalesStop;
use onsale_platform::Subjects;

pub(crate) fn refusal(admin: &Subjects, request: &ServiceRequest) -> Option<Problem> {
    let (stop, path) = (admin.platform.sales_stop()?, request.path());
    // A scanner must not download its offline ticket list from a replaced cluster.
    let is_refused = path.starts_with("/v1/events")
        && (!request.method().is_safe() || path.ends_with("/gate/bundle") || path.ends_with("/gate/updates"));
    let reason = match stop {
        SalesStop::Replaced => Reason::ClusterReplaced,
        SalesStop::Unchecked | SalesStop::LeaseExpired => Reason::NotReady,
    };
    is_refused.then(|| Problem::new(reason, stop.to_string()))
}
