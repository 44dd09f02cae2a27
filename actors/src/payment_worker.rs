//! The payment worker of a sale. On the leader, while payments or refunds are pending, it calls the providers and
//! records the results in the sale.
//!
//! Pending work is derived from the sale, so the worker has no durable state. After a failover the next one starts
//! again, and providers recognise each payment and refund by its ID. Each provider has one lane each for polls,
//! closings and refunds, so a backlog in one delays no other. [`Providers`] sets the pace.
//!
//! A `PaymentTask` is one request to a provider. A *step* is an order's poll, its closing, or all of its refunds, and a
//! *lane* is a queue of steps with its own concurrency limit.

mod schedule;

use std::collections::{BTreeMap, VecDeque};
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use async_trait::async_trait;
use futures::future::join_all;
use futures::stream::FuturesUnordered;
use futures::{FutureExt as _, StreamExt as _};
use onsale_core::ids::{IdempotencyKey, SaleId};
use onsale_core::orders::Money;
use onsale_core::price::ShortString;
use onsale_domain::Sale;
use onsale_domain::command::{Command, Request, Service};
use onsale_domain::money::ledger::holders::Holding;
use onsale_domain::orders::PaymentTask;
use tokio::time::{Instant, sleep_until};

use self::schedule::{LaneName, Schedule};
use crate::calls::Calls;
use crate::codec::answer::Answer;
use crate::codec::record;
use crate::leader_task::LeaderTask;
use crate::sale::SaleHandle;

/// The payment providers that a node is configured with.
#[async_trait]
pub trait Providers: Send + Sync {
    /// Makes a pending request. Returns the commands that record its result, or `None` if the provider does not
    /// respond.
    async fn settle(&self, sale: SaleId, due: &PaymentTask, terms: PaymentLookup) -> Option<Vec<Command<'static>>>;

    /// Returns who holds each payment account that a sale offers.
    fn holdings(&self, _sale: SaleId, _currency: &str) -> Vec<Holding> {
        Vec::new()
    }

    fn has_limits(&self, _sale: SaleId) -> bool {
        false
    }

    /// Returns the rate at which a sale's waiting room may cause payments, given the providers of its recent ones.
    /// A room that is admitting claims a share of each account, which it keeps by asking every second.
    fn payments_per_minute(&self, _sale: SaleId, _recent: &[ShortString], _is_admitting: bool) -> Option<u32> {
        None
    }
}

/// The details with which a provider can look up a payment.
#[derive(Clone, Copy, Debug, Default)]
pub struct PaymentLookup {
    /// The price or, for a refund, the amount of the original charge.
    pub money: Money,
    /// The log time at which the payment was started, Unix milliseconds.
    pub started_ms: u64,
    /// For a partial refund, the log time at which its current attempt was created; otherwise 0.
    pub numbered_ms: u64,
}

impl PaymentLookup {
    fn new(sale: &Sale, due: &PaymentTask) -> PaymentLookup {
        let Some(payment) = sale.payment(due.order()) else {
            return PaymentLookup::default();
        };
        // For a refund, find the charge that it pays back, and then the partial refund within that charge.
        let refunded = payment.charges.iter().find(|charge| {
            matches!(due, PaymentTask::Refund { reference, provider, .. }
                if *reference == charge.reference && *provider == payment.provider_of(charge))
        });
        let mut parts = refunded.into_iter().flat_map(|charge| charge.partial_refunds());
        let part = parts.find(|part| matches!(due, PaymentTask::Refund { number, .. } if *number == part.number));
        PaymentLookup {
            money: refunded.map_or(payment.money, |charge| charge.money),
            started_ms: payment.asked_at_ms,
            numbered_ms: part.map_or(0, |part| part.numbered_ms),
        }
    }
}

/// Set once, when the node has started.
pub(crate) type ProvidersSlot = Arc<OnceLock<Arc<dyn Providers>>>;

const REFILL_INTERVAL: Duration = Duration::from_secs(1);
/// The age at which a payment is first polled. Most webhooks arrive long before.
const POLL_AFTER_MS: u64 = 10_000;
/// The steps that run at once in one lane.
const CONCURRENCY: usize = 32;
/// If a provider's response is not recorded within this time, the request is repeated.
const RECORD_TIMEOUT: Duration = Duration::from_secs(5);

/// One step for one order. It is never empty.
type Job = Vec<(PaymentLookup, PaymentTask)>;

#[derive(Default)]
struct Lane {
    /// Every refill replaces the queue, so a step that is no longer due does not start.
    queue: VecDeque<Job>,
    running: usize,
    /// The number of steps that got no response since the last refill or success.
    failures: usize,
}

/// Runs until nothing is due, or this replica no longer leads.
pub(crate) async fn run(sale: SaleHandle, providers: ProvidersSlot) {
    let (mut schedule, mut lanes) = (Schedule::default(), BTreeMap::new());
    let mut running = FuturesUnordered::new();
    loop {
        record_holders(&sale, &providers).await;
        let Some((updated, level)) = refill(&sale, schedule, &mut lanes).await else {
            break;
        };
        schedule = updated;
        let next_refill = Instant::now() + REFILL_INTERVAL;
        loop {
            for (name, lane) in &mut lanes {
                // A failure occupies its slot until the next refill, which throttles calls to a provider that is down.
                while lane.running + lane.failures < CONCURRENCY
                    && let Some(job) = lane.queue.pop_front()
                {
                    let (_, first_task) = &job[0];
                    let (name, key) = (name.clone(), schedule::key(first_task));
                    schedule.start(key);
                    lane.running += 1;
                    let task = tokio::spawn(run_job(sale.clone(), Arc::clone(&providers), job, level));
                    running.push(task.map(move |result| (name, key, result.unwrap_or(false))));
                }
            }
            let (name, key, is_answered) = tokio::select! {
                biased;
                () = sleep_until(next_refill) => break,
                Some(result) = running.next() => result,
            };
            schedule.end(key, is_answered, Instant::now());
            let lane = lanes.entry(name).or_default();
            lane.running -= 1;
            lane.failures = if is_answered { 0 } else { lane.failures + 1 };
        }
    }
    sale.shared.leader_tasks.mark_stopped(LeaderTask::Payments);
}

/// Records new or changed holders of the sale's payment accounts. Returns `None` if they cannot be read.
async fn record_holders(sale: &SaleHandle, providers: &ProvidersSlot) -> Option<()> {
    let (id, providers) = (sale.id(), Arc::clone(providers.get()?));
    let read = sale.read_as_leader(move |sale, _| unrecorded_holdings(id, sale, &*providers));
    let holdings = read.await.ok()??;
    if !holdings.is_empty() {
        propose(sale, Service::RecordHolders { holdings }.into()).await;
    }
    Some(())
}

pub(crate) fn unrecorded_holdings(id: SaleId, sale: &Sale, providers: &dyn Providers) -> Vec<Holding> {
    let mut holdings = sale.price_list().map_or(Vec::new(), |(_, it)| providers.holdings(id, &it.list.currency));
    holdings.retain(|it| sale.extensions().holders.is_new(it));
    holdings
}

/// Fills the lanes with what is due. Returns the schedule and the sale's log level, or `None` if there is nothing to
/// wait for.
async fn refill(
    sale: &SaleHandle,
    mut schedule: Schedule,
    lanes: &mut BTreeMap<LaneName, Lane>,
) -> Option<(Schedule, u32)> {
    let now = Instant::now();
    let read = sale.read_as_leader(move |sale, now_ms| {
        let before_ms = now_ms.saturating_sub(POLL_AFTER_MS);
        let ready = sale
            .payments_due(before_ms, usize::MAX, |order, step| schedule.mark_due_and_check_ready((order, step), now));
        let job = |step: &[PaymentTask]| -> Job {
            step.iter().map(|due| (PaymentLookup::new(sale, due), due.clone())).collect()
        };
        let queues = schedule.prune_and_queue(&ready, now).into_iter();
        let queues: Vec<(LaneName, VecDeque<Job>)> =
            queues.map(|(name, steps)| (name, steps.into_iter().map(job).collect())).collect();
        sale.has_payments_due().then_some((schedule, sale.level(), queues))
    });
    // Stop if the read failed, this replica no longer leads, or nothing is due.
    let (schedule, level, queues) = read.await.ok()???;
    for lane in lanes.values_mut() {
        lane.queue.clear();
        lane.failures = 0;
    }
    for (name, queue) in queues {
        lanes.entry(name).or_default().queue = queue;
    }
    Some((schedule, level))
}

/// Makes a job's requests and records their results, skipping commands that are too new for the sale's log `level`.
/// Returns whether the provider answered every request.
async fn run_job(sale: SaleHandle, providers: ProvidersSlot, job: Job, level: u32) -> bool {
    let Some(providers) = providers.get() else {
        return false;
    };
    let sale = &sale;
    let settled = job.into_iter().map(|(terms, due)| async move {
        for command in providers.settle(sale.id(), &due, terms).await? {
            // Stop at a failure. A later command may close the payment, and then this one would never be retried.
            if command.level() <= level && !propose(sale, command).await {
                break;
            }
        }
        Some(())
    });
    join_all(settled).await.iter().all(Option::is_some)
}

/// Proposes a command, and returns whether it was applied or rejected. If not, the work stays pending.
pub async fn propose(sale: &SaleHandle, command: Command<'static>) -> bool {
    propose_with_key(sale, IdempotencyKey::NONE, command).await
}

const PENDING_RETRY_DELAY: Duration = Duration::from_millis(50);

/// Like `propose`, for a command whose outcome is remembered. The sale refuses those without a key.
pub async fn propose_with_key(sale: &SaleHandle, key: IdempotencyKey, command: Command<'static>) -> bool {
    let request = Request { key, ..Request::internal(command) };
    let mut records = Vec::new();
    if record::encode(&request, &mut records).is_err() {
        return false;
    }
    let deadline = Instant::now() + RECORD_TIMEOUT;
    let records = bytes::Bytes::from(records);
    loop {
        let (call, reply) = Calls::one(records.clone(), deadline);
        if sale.submit(call).is_err() {
            return false;
        }
        match reply.wait_until(deadline).await {
            // A late payment waits for its shared promo code.
            Answer::Rejected { rejection, .. } if rejection.is_pending() => {
                sleep_until(Instant::now() + PENDING_RETRY_DELAY).await;
            }
            answer => return matches!(answer, Answer::Done { .. } | Answer::Rejected { .. }),
        }
    }
}
