//! Ends a stream from the server's side: when its deadline passes, the node shuts down or sheds its load class, the
//! caller's key is revoked, or the event is transferred to another organiser.

use std::time::Duration;

use futures::future::BoxFuture;
use onsale_auth::Caller;
use onsale_core::ids::SaleId;
use onsale_proto::channel::v1::FailureReason;
use tonic::Status;

use crate::call::RequestHead;
use crate::metrics::Method;
use crate::{Partners, Port, deadline, status};

/// Resolves to the final status when a partner's stream has to end.
pub(crate) fn partner_stream_end(
    partners: &Partners,
    method: Method,
    caller: Caller,
    event_id: Option<SaleId>,
    timeout: Option<Duration>,
) -> impl Future<Output = Status> + Send + use<> {
    let mut shutdown = partners.shutdown.clone();
    let auth = partners.auth.clone();
    let shedder = partners.shedder();
    let class = method.policy().and_then(|policy| policy.class);
    let router = partners.router.clone();
    // A transfer of the event matters only to a caller that is restricted to one organiser.
    let event_id = event_id.filter(|_| caller.organiser.is_some());
    async move {
        let check_owner = || match event_id.and_then(|id| router.event(id)) {
            Some(event) if !caller.organiser_scope().can_access(&event.organiser) => Err(FailureReason::UnknownEvent),
            // The caller still has access. `Duration::MAX` means: check again after the next change, not on a timer.
            _ => Ok(Duration::MAX),
        };
        tokio::select! {
            error = timed_out(timeout) => error,
            // An error means that the sender was dropped, which also counts as a shutdown.
            _ = shutdown.wait_for(|down| *down) => status::shutting_down(),
            shed = shedder.wait_until_shed(class) => status::shed(shed),
            reason = auth.until_refused(check_owner), if event_id.is_some() => status::failed(reason, 0),
            error = auth.until_invalid(&caller) => status::unauthenticated(error),
        }
    }
}

/// Like [`partner_stream_end`], for either port. A forwarded stream only times out, because the peer checks the rest.
pub(crate) fn stream_end(
    port: &Port,
    method: Method,
    request: &dyn RequestHead,
    event_id: SaleId,
) -> Result<BoxFuture<'static, Status>, Status> {
    let timeout = deadline::timeout(request.metadata())?;
    let Port::Partners(partners) = port else {
        return Ok(Box::pin(timed_out(timeout)));
    };
    let caller = partners.caller(request)?;
    let end = partner_stream_end(partners, method, caller, Some(event_id), timeout);
    Ok(Box::pin(end))
}

async fn timed_out(timeout: Option<Duration>) -> Status {
    match timeout {
        Some(timeout) => tokio::time::sleep(timeout).await,
        None => std::future::pending().await,
    }
    status::deadline_passed()
}
