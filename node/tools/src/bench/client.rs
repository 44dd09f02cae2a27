//! Generates load as a partner's program would: tasks share one client, and each awaits a hold and its confirmation in
//! a loop. The library generates the keys, batches and retries.

use std::cell::RefCell;
use std::rc::Rc;
use std::time::Duration;

use anyhow::Context as _;
use bytes::Bytes;
use onsale_client::api::PlaceHoldRequest;
use onsale_client::{Client, Confirm, Error};
use tokio::task::JoinSet;
use tokio::time::{Instant, timeout};

use super::Workload;
use super::loadgen::{Generator, Operation, Shared, TaskState};
use super::stream::line;
use crate::load::call::Id;
use crate::load::keys::IdGenerator;
use crate::load::{rejection, unary};

/// How often the client's retries are added to the tally.
const COUNT_INTERVAL: Duration = Duration::from_millis(50);

/// Returns only on an error.
pub async fn run(task: TaskState, client: Client) -> anyhow::Result<()> {
    let seller =
        Rc::new(Seller { client, shared: task.shared, generator: task.generator, buyers: RefCell::new(task.keys) });
    let mut workers = JoinSet::new();
    for slot in task.slots {
        workers.spawn_local(Rc::clone(&seller).work(slot));
    }
    loop {
        let before = seller.client.stats();
        if let Ok(ended) = timeout(COUNT_INTERVAL, workers.join_next()).await {
            return ended.context("the client has no workers")??;
        }
        let (after, tally) = (seller.client.stats(), &seller.shared.tally);
        let unknown = after.unknown - before.unknown;
        (0..unknown).for_each(|_| tally.record_unknown());
        (unknown..after.retries - before.retries).for_each(|_| tally.record_failure());
    }
}

struct Seller {
    client: Client,
    shared: Rc<Shared>,
    generator: Generator,
    /// Each sale has a new buyer, as in the other modes.
    buyers: RefCell<IdGenerator>,
}

impl Seller {
    async fn work(self: Rc<Self>, slot: usize) -> anyhow::Result<()> {
        let Shared { workload, tally, in_flight, .. } = &*self.shared;
        loop {
            // The reset runs on this thread, so it cannot come between the check and the wait.
            let Some(operation) = self.generator.start() else {
                self.generator.stock.more.notified().await;
                continue;
            };
            in_flight.begin(slot, operation.number);
            let (start, buyer) = (Instant::now(), self.buyers.borrow_mut().next_id());
            let result = self.sell(operation, buyer).await;
            // In the `soldout` workload, a rejected hold is the operation that is measured.
            if result.is_ok() || *workload == Workload::Soldout {
                tally.record_op(start.elapsed());
            }
            if let Err(error) = result {
                let rejection = rejection::parse(&error.reason, &error.metadata);
                tally.record_refusal(rejection.ok_or(error)?.reason);
            }
            in_flight.end(slot);
        }
    }

    async fn sell(&self, operation: Operation, buyer: Id) -> Result<(), Error> {
        let request = PlaceHoldRequest {
            event_id: operation.event,
            buyer: Bytes::copy_from_slice(&buyer),
            lines: vec![unary::line(&line(operation.seats))],
            ..PlaceHoldRequest::default()
        };
        let held = self.client.hold(request).await?;
        self.client.confirm(Confirm::new(&held, "bench")).await?;
        Ok(())
    }
}
