//! Routes a read to a replica of the sale on this node or on a peer, and enforces its deadline.

use std::time::Duration;

use bytes::Bytes;
use futures::future::BoxFuture;
use onsale_actors::SaleHandle;
use onsale_actors::sale::ReadFailure;
use onsale_auth::OrganiserScope;
use onsale_core::ids::SaleId;
use onsale_engine::gateway::{PeerChannel, boxed};
use onsale_engine::routing::peer::ReaderIdentity;
use onsale_engine::routing::{LeaderLocation, Router};
use onsale_proto::channel::v1::FailureReason;
use tokio::time::Instant;
use tonic::Status;

use crate::call::RequestHead;
use crate::{CallCategory, Port, deadline, status};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Consistency {
    /// Any replica, which may lag slightly.
    Any,
    /// The leader's replica.
    Leader,
    /// The leader's replica, after a proof of leadership, so that no acknowledged change is missing.
    Linearizable,
}

pub(crate) enum Location {
    Local(SaleHandle),
    Remote(PeerChannel),
}

/// How long to wait before looking for a leader again.
const RETRY_DELAY: Duration = Duration::from_millis(50);

/// Finds a replica to read from, waiting for a leader until the deadline.
pub(crate) async fn find_replica(
    port: &Port,
    reader: ReaderIdentity,
    sale: SaleId,
    consistency: Consistency,
    deadline: Instant,
) -> Result<Location, Status> {
    let router = port.router();
    let is_peer = matches!(port, Port::Peers(_));
    // A caller that is not restricted to an organiser needs only a replica. That may know of a sale before this node's
    // map does, and is cheaper to look up.
    let is_visible = reader.bound == OrganiserScope::default() && router.replica(sale).is_some()
        || router.event(sale).is_some_and(|event| reader.bound.can_access(&event.organiser));
    if !is_visible {
        return Err(status::unknown_event());
    }
    loop {
        let replica = router.replica(sale);
        // A forwarded read is served here whatever its consistency, because the sender has already chosen this node.
        if let Some(replica) = &replica
            && (consistency == Consistency::Any || is_peer)
            && router.has_caught_up(replica)
        {
            return Ok(Location::Local(replica.clone()));
        }
        if !is_peer && let Some(location) = during_outage(router.as_ref(), sale, consistency) {
            return location;
        }
        // Otherwise, use the sale's leader. A read is never forwarded twice.
        match (router.leader_location(sale), replica) {
            (LeaderLocation::Here, Some(replica)) => return Ok(Location::Local(replica)),
            (LeaderLocation::There(channel), _) if !is_peer => {
                return Ok(Location::Remote(channel));
            }
            _ => {}
        }
        if is_peer || Instant::now() + RETRY_DELAY >= deadline {
            return Err(status::no_leader());
        }
        tokio::time::sleep(RETRY_DELAY).await;
    }
}

/// Finds a surviving replica or refuses at once, if the sale's group is down and has lost its leader too.
fn during_outage(router: &dyn Router, sale: SaleId, consistency: Consistency) -> Option<Result<Location, Status>> {
    let cluster = router.cluster()?;
    let map = cluster.map();
    let group = map.sales.get(&sale.0)?.group;
    if !cluster.is_down_everywhere(group) || cluster.leader(group).is_some_and(|node| !cluster.is_silent(node)) {
        return None;
    }
    let mut replicas = map.groups.get(&group)?.replicas.iter().copied();
    let survivor = replicas.find(|node| *node != cluster.node_id() && !cluster.is_silent(*node));
    let channel = survivor.filter(|_| consistency == Consistency::Any).and_then(|node| cluster.peer(node));
    Some(channel.map(|it| Location::Remote(boxed(it))).ok_or_else(|| status::group_stopped(group)))
}

/// Works like `find_replica` for a read of what an event offers. A partner's own orders need no such check.
pub(crate) async fn find_offer(
    port: &Port,
    reader: ReaderIdentity,
    sale: SaleId,
    consistency: Consistency,
    deadline: Instant,
) -> Result<Location, Status> {
    check_draft(port, reader, sale)?;
    find_replica(port, reader, sale, consistency, deadline).await
}

/// Reports a draft as unknown to a partner that may not sell it.
pub(crate) fn check_draft(port: &Port, reader: ReaderIdentity, sale: SaleId) -> Result<(), Status> {
    if onsale_engine::sellers::hides_draft(port.router().as_ref(), sale, reader.partner) {
        return Err(status::unknown_event());
    }
    Ok(())
}

/// Admits a read, and returns its caller and deadline.
pub(crate) fn admit(
    port: &Port,
    category: CallCategory,
    request: &dyn RequestHead,
) -> Result<(ReaderIdentity, Instant), Status> {
    let reader = port.admit_reader(category, request)?;
    let deadline = deadline::for_call(request.metadata(), port.timeout())?;
    Ok((reader, deadline))
}

pub fn read_error(failure: ReadFailure) -> Status {
    match failure {
        ReadFailure::Frozen => status::failed(FailureReason::SaleFrozen, 0),
        ReadFailure::Stopped | ReadFailure::Unproved(_) => status::no_leader(),
    }
}

/// Awaits another node's response until the deadline. The call's own timeout is not enough: it starts only once there
/// is a connection, and a route that silently drops packets takes long to fail.
pub(crate) async fn await_peer<T>(
    deadline: Instant,
    response: impl Future<Output = Result<T, Status>>,
) -> Result<T, Status> {
    match tokio::time::timeout_at(deadline, response).await {
        Ok(Ok(response)) => Ok(response),
        // The call's own timeout has no details either, so the time distinguishes it from a broken connection.
        Ok(Err(error)) if Instant::now() < deadline => Err(peer_error(error)),
        Ok(Err(error)) if !error.details().is_empty() => Err(error),
        Ok(Err(_)) | Err(_) => Err(status::deadline_passed()),
    }
}

/// Converts a peer's error. One without details did not come from a service, which means that the connection failed.
pub(crate) fn peer_error(error: Status) -> Status {
    if error.details().is_empty() { status::no_leader() } else { error }
}

/// Confirms that the replica leads, so that a later read sees every acknowledged change.
pub(crate) fn prove_leadership(replica: &SaleHandle, deadline: Instant) -> BoxFuture<'_, Result<u64, Status>> {
    Box::pin(await_local(deadline, replica.read_barrier()))
}

/// Reads the event's packed seat map.
pub(crate) async fn layout(replica: &SaleHandle, deadline: Instant) -> Result<Bytes, Status> {
    await_local(deadline, replica.layout()).await
}

/// Awaits a read of the local replica until the deadline.
pub(crate) async fn await_local<T>(
    deadline: Instant,
    read: impl Future<Output = Result<T, ReadFailure>>,
) -> Result<T, Status> {
    match tokio::time::timeout_at(deadline, read).await {
        Ok(read) => read.map_err(read_error),
        Err(_) => Err(status::deadline_passed()),
    }
}
