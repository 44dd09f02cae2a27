//! Runs the buyers of the `unary`, `unary-minimal` and `client` modes, who hold seats and confirm them again and again.
//! The `stream` mode makes the same calls without a task for each buyer.

use std::rc::Rc;
use std::time::Duration;

use anyhow::Context as _;
use tokio::task::JoinSet;
use tokio::time::Instant;

use super::Workload;
use super::loadgen::{Generator, Shared, TaskState};
use crate::buyer::{Buyer, Failure, Shop};
use crate::load::keys::SharedIds;

const COUNT_INTERVAL: Duration = Duration::from_millis(50);

/// Runs one buyer for each slot of the connection. Returns only on an error.
pub async fn run<S: Shop + Clone + 'static>(task: TaskState, shop: S) -> anyhow::Result<()> {
    let TaskState { shared, generator, keys, slots } = task;
    let (generator, ids) = (Rc::new(generator), SharedIds::from(keys));
    let mut tasks = JoinSet::new();
    for slot in slots {
        let buyer = Buyer::new(shop.clone(), ids.clone());
        tasks.spawn_local(keep_buying(buyer, Rc::clone(&shared), Rc::clone(&generator), slot));
    }
    tasks.join_next().await.context("the connection has no buyers")??
}

async fn keep_buying<S: Shop>(
    mut buyer: Buyer<S>,
    shared: Rc<Shared>,
    generator: Rc<Generator>,
    slot: usize,
) -> anyhow::Result<()> {
    let Shared { workload, tally, in_flight, .. } = &*shared;
    loop {
        // The event's reset runs on this thread, so it cannot come between the check and the wait.
        let Some(operation) = generator.start() else {
            generator.stock.more.notified().await;
            continue;
        };
        in_flight.begin(slot, operation.number);
        let start = Instant::now();
        match buyer.buy(operation.event, operation.seats.line()).await {
            Ok(_) => tally.record_op(start.elapsed()),
            Err(Failure::Rejected(reason)) => {
                tally.record_refusal(reason as u16);
                // In the `soldout` workload, a rejected hold is the operation that is measured.
                if *workload == Workload::Soldout {
                    tally.record_op(start.elapsed());
                }
            }
            Err(failure) => return Err(failure.into()),
        }
        in_flight.end(slot);
    }
}

/// Keeps adding the library's retries to the tally. It never returns.
pub async fn count_retries(client: onsale_client::Client, shared: Rc<Shared>) -> anyhow::Result<()> {
    loop {
        let before = client.stats();
        tokio::time::sleep(COUNT_INTERVAL).await;
        let after = client.stats();
        let unknown = after.unknown - before.unknown;
        (0..unknown).for_each(|_| shared.tally.record_unknown());
        (unknown..after.retries - before.retries).for_each(|_| shared.tally.record_failure());
    }
}
