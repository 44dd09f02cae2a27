//! Generates load with unary calls over one HTTP/2 connection. There is one worker for each call in flight, which
//! places and confirms holds in a loop.

mod minimal;

use std::rc::Rc;
use std::time::Duration;

use anyhow::bail;
use onsale_proto::channel::v1::session_call::Call as Request;
use std::cell::RefCell;
use tokio::task::JoinSet;
use tokio::time::Instant;
use tonic::service::interceptor::InterceptedService;
use tonic::transport::Channel;

use super::Workload;
use super::loadgen::{Generator, Shared, TaskState};
use super::stream::line;
use crate::load::call::{Answer, Call, Id};
use crate::load::connect::Bearer;
use crate::load::keys::IdGenerator;
use crate::load::unary::{self, Sales, Verdict};

pub(crate) use self::minimal::CALLS_MAX;
pub use self::minimal::MinimalClient;

const RETRY_DELAY: Duration = Duration::from_millis(2);

pub async fn run(
    task: TaskState,
    channel: Channel,
    key: Bearer,
    minimal: Option<Rc<MinimalClient>>,
) -> anyhow::Result<()> {
    let sales = Sales::new(InterceptedService::new(channel, key));
    let keys = Rc::new(RefCell::new(task.keys));
    let mut workers = JoinSet::new();
    for slot in task.slots {
        let worker = Worker {
            shared: Rc::clone(&task.shared),
            generator: task.generator.clone(),
            sales: sales.clone(),
            minimal: minimal.clone(),
            keys: Rc::clone(&keys),
            slot,
        };
        workers.spawn_local(worker.run());
    }
    match workers.join_next().await {
        Some(Ok(Err(error))) => Err(error),
        Some(Err(panic)) => bail!("a worker failed: {panic}"),
        Some(Ok(Ok(()))) | None => bail!("a worker stopped unexpectedly"),
    }
}

struct Worker {
    shared: Rc<Shared>,
    generator: Generator,
    sales: Sales,
    /// A hand-written gRPC client that is cheaper than the generated one, but reports only success.
    minimal: Option<Rc<MinimalClient>>,
    keys: Rc<RefCell<IdGenerator>>,
    slot: usize,
}

impl Worker {
    /// Returns only on an error.
    async fn run(self) -> anyhow::Result<()> {
        loop {
            // If the seats have run out, wait for the event's reset. Subscribe first, so that it is not missed.
            let more = self.generator.stock.more.notified();
            let Some(operation) = self.generator.start() else {
                more.await;
                continue;
            };
            self.shared.in_flight.begin(self.slot, operation.number);
            let start = Instant::now();
            let (hold, order) = self.ids(start);
            let place = Call::PlaceHold {
                pass: String::new(),
                hold,
                buyer: hold,
                ttl_s: 0,
                lines: vec![line(operation.seats)],
            };
            let confirm = Call::ConfirmHold { hold, order, payment: "bench".to_owned() };
            let held = self.call(operation.event, hold, &place).await?;
            let sold = held && self.call(operation.event, order, &confirm).await?;
            // In the `soldout` workload, a rejected hold is the operation that is measured.
            if sold || (!held && self.shared.workload == Workload::Soldout) {
                self.shared.tally.record_op(start.elapsed());
            }
            self.shared.in_flight.end(self.slot);
        }
    }

    fn ids(&self, now: Instant) -> (Id, Id) {
        let mut keys = self.keys.borrow_mut();
        keys.tick(now);
        (keys.next_id(), keys.next_id())
    }

    /// Makes the call with the minimal client, if there is one. Returns the sale's revision if it succeeded.
    async fn call_minimal(&self, event_id: u64, key: Id, call: &Call) -> Option<u64> {
        let client = self.minimal.as_ref()?;
        match unary::request(event_id, key, call) {
            Request::PlaceHold(request) => Some(client.call(request).await?.revision),
            Request::ConfirmHold(request) => Some(client.call(request).await?.revision),
            _ => None,
        }
    }

    /// Retries the call until it is decided, and returns whether it succeeded.
    async fn call(&self, event: u64, key: Id, call: &Call) -> anyhow::Result<bool> {
        if self.call_minimal(event, key, call).await.is_some() {
            return Ok(true);
        }
        if self.minimal.is_some() {
            // The generated client repeats the call with the same key, and learns why it failed.
            self.shared.tally.record_failure();
        }
        loop {
            let status = match unary::send(self.sales.clone(), event, key, call).await {
                Ok(Answer::Done { .. }) => return Ok(true),
                Ok(Answer::Rejected { why: rejection, .. }) => {
                    self.shared.tally.record_refusal(rejection.reason);
                    return Ok(false);
                }
                Err(status) => status,
            };
            let mut delay = RETRY_DELAY;
            match unary::classify(&status) {
                Verdict::Rejected { why: rejection, .. } => {
                    self.shared.tally.record_refusal(rejection.reason);
                    return Ok(false);
                }
                Verdict::Final => bail!("a call failed: {status}"),
                Verdict::Unknown => self.shared.tally.record_unknown(),
                Verdict::Later(retry_after) => {
                    self.shared.tally.record_failure();
                    delay = retry_after.max(RETRY_DELAY);
                }
                Verdict::Elsewhere => self.shared.tally.record_failure(),
            }
            tokio::time::sleep(delay).await;
        }
    }
}
