//! Buys as a partner's program would: with the client library, which generates the keys, batches and retries.

use std::rc::Rc;
use std::time::Duration;

use bytes::Bytes;
use onsale_client::api::PlaceHoldRequest;
use onsale_client::{Client, Confirm, Error};

use super::loadgen::{Operation, Shared};
use crate::load::call::Id;
use crate::load::{Rejected, rejection, unary};

const COUNT_INTERVAL: Duration = Duration::from_millis(50);

pub async fn buy(client: &Client, operation: Operation, buyer: Id) -> anyhow::Result<Result<(), Rejected>> {
    let request = PlaceHoldRequest {
        event_id: operation.event,
        buyer: Bytes::copy_from_slice(&buyer),
        lines: vec![unary::line(&operation.seats.line())],
        ..PlaceHoldRequest::default()
    };
    match hold_and_confirm(client, request).await {
        Ok(()) => Ok(Ok(())),
        Err(error) => Ok(Err(rejection::parse(&error.reason, &error.metadata).ok_or(error)?)),
    }
}

pub async fn hold_and_confirm(client: &Client, request: PlaceHoldRequest) -> Result<(), Error> {
    let held = client.hold(request).await?;
    client.confirm(Confirm::new(&held, "bench")).await?;
    Ok(())
}

/// Keeps adding the library's retries to the tally. It never returns.
pub async fn count_retries(client: Client, shared: Rc<Shared>) -> anyhow::Result<()> {
    loop {
        let before = client.stats();
        tokio::time::sleep(COUNT_INTERVAL).await;
        let after = client.stats();
        let unknown = after.unknown - before.unknown;
        (0..unknown).for_each(|_| shared.tally.record_unknown());
        (unknown..after.retries - before.retries).for_each(|_| shared.tally.record_failure());
    }
}
