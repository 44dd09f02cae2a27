//! The middleware that tells the counter and the doors why a node without the right to sell refuses them. The node's
//! log refuses their commands in any case.

use actix_web::body::{BoxBody, MessageBody};
use actix_web::dev::{ServiceRequest, ServiceResponse};
use actix_web::middleware::Next;
use actix_web::web::Data;
use actix_web::{Error, ResponseError as _};
use onsale_api::problem::{Problem, Reason};
use onsale_cluster::SalesStop;

use crate::state::AppState;

pub(crate) async fn refuse_requests(
    request: ServiceRequest,
    next: Next<impl MessageBody + 'static>,
) -> Result<ServiceResponse<BoxBody>, Error> {
    let (app, path) = (request.app_data::<Data<AppState>>(), request.path());
    // A door would take the offline bundle of a replaced history for a current one.
    if let Some(stop) = app.and_then(|app| app.admin.platform.sales_stop())
        && path.starts_with("/v1/events")
        && (!request.method().is_safe() || path.ends_with("/gate/bundle") || path.ends_with("/gate/updates"))
    {
        let reason = match stop {
            SalesStop::Replaced => Reason::ClusterReplaced,
            SalesStop::Unchecked | SalesStop::LeaseExpired => Reason::NotReady,
        };
        let response = Problem::new(reason, stop.to_string()).error_response();
        return Ok(request.into_response(response));
    }
    Ok(next.call(request).await?.map_into_boxed_body())
}
