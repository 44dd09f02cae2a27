//! Where a read is answered: by a replica of the sale on this node, or by the node that has one.

use std::time::Duration;

use actors::SaleHandle;
use actors::sale::ReadFailure;
use domain::ids::SaleId;
use onsale_auth::Bound;
use onsale_engine::gateway::PeerChannel;
use onsale_engine::routing::Owner;
use onsale_engine::routing::peer::Reader;
use proto::channel::v1::FailureReason;
use tokio::time::Instant;
use tonic::{Request, Status};

use crate::{Entrance, Lane, deadline, status};

/// What a read needs.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Consistency {
    /// Any replica's, a moment old.
    Any,
    /// The leader's.
    Leaders,
    /// The leader's, which proves first that it leads: nothing that was told anywhere is missing.
    Proved,
}

pub enum Location {
    Here(SaleHandle),
    There(PeerChannel),
}

/// While nobody leads, a read looks again after this.
const LOOK_AGAIN: Duration = Duration::from_millis(50);

/// Finds a replica to read; waits for a leader until the deadline.
pub async fn find(
    entrance: &Entrance,
    reader: Reader,
    sale: SaleId,
    copy: Consistency,
    until: Instant,
) -> Result<Location, Status> {
    let router = entrance.router();
    let is_peer = matches!(entrance, Entrance::Peers(_));
    let event = router.event(sale);
    let is_theirs = match &event {
        Some(event) => reader.bound.knows(&event.organiser),
        // A replica may know of a sale before this node's map does.
        None => reader.bound == Bound::default() && router.replica(sale).is_some(),
    };
    if !is_theirs {
        return Err(status::failed(FailureReason::UnknownEvent, 0));
    }
    loop {
        let replica = router.replica(sale);
        if let Some(replica) = &replica
            && (copy == Consistency::Any || is_peer)
            && router.has_caught_up(replica)
        {
            return Ok(Location::Here(replica.clone()));
        }
        match (router.keeper(sale), replica) {
            (Owner::Here, Some(replica)) => return Ok(Location::Here(replica)),
            (Owner::There(channel), _) if !is_peer => return Ok(Location::There(channel)),
            _ => {}
        }
        if is_peer || Instant::now() + LOOK_AGAIN >= until {
            return Err(status::failed(FailureReason::NoLeader, 0));
        }
        tokio::time::sleep(LOOK_AGAIN).await;
    }
}

/// Who reads and until when.
pub fn read<T>(
    entrance: &Entrance,
    lane: Lane,
    request: &Request<T>,
) -> Result<(Reader, Instant), Status> {
    let reader = entrance.reader(lane, request)?;
    let until = deadline::of_call(request.metadata(), entrance.timeout())?;
    Ok((reader, until))
}

pub fn read_failed(failure: ReadFailure) -> Status {
    match failure {
        ReadFailure::Frozen => status::failed(FailureReason::SaleFrozen, 0),
        ReadFailure::Stopped | ReadFailure::Unproved(_) => {
            status::failed(FailureReason::NoLeader, 0)
        }
    }
}

/// Another node's answer, no later than the deadline. The call's own timeout begins only once there
/// is a connection, and a way that was silenced takes long to be given up.
pub async fn told_in_time<T>(
    until: Instant,
    answer: impl Future<Output = Result<T, Status>>,
) -> Result<T, Status> {
    match tokio::time::timeout_at(until, answer).await {
        Ok(Ok(answer)) => Ok(answer),
        // The call's own timeout has no reason either.
        Ok(Err(refused)) if Instant::now() < until => Err(of_peer(refused)),
        Ok(Err(refused)) if !refused.details().is_empty() => Err(refused),
        Ok(Err(_)) | Err(_) => Err(status::failed(FailureReason::DeadlinePassed, 0)),
    }
}

/// What the node that was asked has refused. Where no reason is given nobody there has looked at the call:
/// the way to it broke.
pub fn of_peer(refused: Status) -> Status {
    match refused.details().is_empty() {
        true => status::failed(FailureReason::NoLeader, 0),
        false => refused,
    }
}

/// A replica's answer, no later than the deadline.
pub async fn in_time<T>(
    until: Instant,
    read: impl Future<Output = Result<T, ReadFailure>>,
) -> Result<T, Status> {
    match tokio::time::timeout_at(until, read).await {
        Ok(read) => read.map_err(read_failed),
        Err(_) => Err(status::failed(FailureReason::DeadlinePassed, 0)),
    }
}
