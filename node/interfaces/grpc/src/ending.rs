//! When a stream is over by itself: its deadline, the node goes down, its class is shed, its key is
//! revoked, or its event passes to another organiser.

use std::future::Future;
use std::time::Duration;

use domain::ids::SaleId;
use onsale_auth::Caller;
use proto::channel::v1::FailureReason;
use tonic::Status;

use crate::metrics::Method;
use crate::{Partners, status};

/// Resolves to why a partner's stream is over by itself.
pub fn ending(
    partners: &Partners,
    method: Method,
    caller: Caller,
    event_id: Option<u64>,
    after: Option<Duration>,
) -> impl Future<Output = Status> + Send + 'static {
    let mut going_down = partners.going_down.clone();
    let door = partners.door.clone();
    let shedder = partners.shedder();
    let class = method.policy().and_then(|policy| policy.class);
    let router = partners.router.clone();
    let event_id = event_id.filter(|_| caller.organiser.is_some());
    async move {
        let check_owner = || match event_id.and_then(|id| router.event(SaleId(id))) {
            Some(event) if !caller.bound().knows(&event.organiser) => {
                Err(FailureReason::UnknownEvent)
            }
            _ => Ok(Duration::MAX),
        };
        tokio::select! {
            over = timed_out(after) => over,
            // An error means that the node's owner is gone: down as well.
            _ = going_down.wait_for(|down| *down) => status::shutting_down(),
            shed = shedder.ends(class) => status::shed(shed),
            lost = door.until_refused(check_owner), if event_id.is_some() => status::failed(lost, 0),
            refused = door.shut(&caller) => status::unauthenticated(refused),
        }
    }
}

/// The same of a stream that a peer passes on: the peer knows the rest.
pub async fn timed_out(after: Option<Duration>) -> Status {
    match after {
        Some(after) => tokio::time::sleep(after).await,
        None => std::future::pending().await,
    }
    status::failed(FailureReason::DeadlinePassed, 0)
}
