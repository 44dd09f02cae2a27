//! Refuses and ends streams whose replica is out of date, because a client cannot tell them from quiet ones.

use futures::FutureExt as _;
use futures::future::{BoxFuture, pending};
use onsale_actors::SaleHandle;
use onsale_core::ids::SaleId;
use tonic::Status;

use crate::{Port, status};

/// Fails if this node answers reads of the event from a stale replica.
pub(crate) fn check(port: &Port, sale: SaleId) -> Result<(), Status> {
    let router = port.router();
    if let (Some(cluster), Some(replica)) = (router.cluster(), router.replica(sale))
        && router.has_caught_up(&replica)
        && cluster.is_stale(replica.group())
    {
        return Err(status::stale());
    }
    Ok(())
}

/// Fails if the replica is stale. Otherwise, returns a future that resolves when it becomes so.
pub(crate) fn watch(port: &Port, replica: &SaleHandle) -> Result<BoxFuture<'static, Status>, Status> {
    check(port, replica.id())?;
    let Some(cluster) = port.router().cluster() else {
        return Ok(pending().boxed());
    };
    let stale = cluster.clone().until_stale(replica.group());
    Ok(stale.map(|()| status::stale()).boxed())
}
