//! The buyer of the `unary`, `unary-minimal` and `client` modes. It holds seats and confirms them, again and again.
//! The `stream` mode has its own, which needs no task for each buyer.

use std::cell::RefCell;
use std::rc::Rc;

use anyhow::Context as _;
use tokio::task::JoinSet;
use tokio::time::Instant;

use super::loadgen::{Generator, Shared, TaskState};
use super::{Workload, client, unary};
use crate::load::keys::IdGenerator;

/// How the buyers send their calls.
pub enum Transport {
    Unary(Box<unary::Caller>),
    Library(onsale_client::Client),
}

/// What the buyers of one connection share.
struct Buyers {
    transport: Transport,
    shared: Rc<Shared>,
    generator: Generator,
    keys: RefCell<IdGenerator>,
}

/// Runs one buyer for each slot of the connection. Returns only on an error.
pub async fn run(task: TaskState, transport: Transport) -> anyhow::Result<()> {
    let TaskState { shared, generator, keys, slots } = task;
    let buyers = Rc::new(Buyers { transport, shared, generator, keys: RefCell::new(keys) });
    let mut tasks = JoinSet::new();
    for slot in slots {
        tasks.spawn_local(Rc::clone(&buyers).keep_buying(slot));
    }
    tasks.join_next().await.context("the connection has no buyers")??
}

impl Buyers {
    async fn keep_buying(self: Rc<Self>, slot: usize) -> anyhow::Result<()> {
        let Shared { workload, tally, in_flight, .. } = &*self.shared;
        loop {
            // The event's reset runs on this thread, so it cannot come between the check and the wait.
            let Some(operation) = self.generator.start() else {
                self.generator.stock.more.notified().await;
                continue;
            };
            in_flight.begin(slot, operation.number);
            let start = Instant::now();
            let result = match &self.transport {
                Transport::Unary(caller) => {
                    self.keys.borrow_mut().tick(start);
                    let hold = self.keys.borrow_mut().next_id();
                    let order = self.keys.borrow_mut().next_id();
                    caller.buy(operation, hold, order, tally).await?
                }
                Transport::Library(library) => {
                    let buyer = self.keys.borrow_mut().next_id();
                    client::buy(library, operation, buyer).await?
                }
            };
            // In the `soldout` workload, a rejected hold is the operation that is measured.
            if result.is_ok() || *workload == Workload::Soldout {
                tally.record_op(start.elapsed());
            }
            if let Err(rejection) = result {
                tally.record_refusal(rejection.reason);
            }
            in_flight.end(slot);
        }
    }
}
