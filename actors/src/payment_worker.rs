//! The payment worker of a sale. On the leader, while payments or refunds are pending, it calls the providers and
//! records the results in the sale.
//!
//! Pending work is derived from the sale, so the worker has no durable state. After a failover the next one starts
//! again, and providers recognise each payment and refund by its ID. Each provider has one lane each for polls,
//! closings and refunds, so a backlog in one delays no other. [`Providers`] sets the pace.

mod schedule;

use std::collections::{BTreeMap, VecDeque};
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use async_trait::async_trait;
use domain::command::{Command, Request};
use domain::ids::{ChannelId, IdempotencyKey, PartnerId, SaleId};
use domain::price::Word;
use domain::sale::Due;
use domain::{Money, Sale};
use futures::future::join_all;
use futures::stream::FuturesUnordered;
use futures::{FutureExt as _, StreamExt as _};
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
    /// Does what is due and returns what the sale has to record; `None`: the provider does not answer.
    async fn settle(&self, sale: SaleId, due: &Due, terms: Terms) -> Option<Vec<Command<'static>>>;

    /// Returns whether any provider of this sale has a rate limit.
    fn has_limits(&self, _sale: SaleId) -> bool {
        false
    }

    /// Returns the rate at which a sale's waiting room may cause payments, given the providers of its recent ones.
    /// A room that is admitting claims a share of each account, which it keeps by asking every second.
    fn payments_per_minute(
        &self,
        _sale: SaleId,
        _recent: &[Word],
        _is_admitting: bool,
    ) -> Option<u32> {
        None
    }
}

/// The facts by which a provider finds a payment again.
#[derive(Clone, Copy, Debug, Default)]
pub struct Terms {
    /// The price; for a refund, the money that its charge took.
    pub money: Money,
    /// The log time at which the payment was started, Unix milliseconds.
    pub started_ms: u64,
    /// For a partial refund, the log time at which it got its number; otherwise 0.
    pub numbered_ms: u64,
}

impl Terms {
    fn of(sale: &Sale, due: &Due) -> Terms {
        let Some(payment) = sale.payment(due.order()) else {
            return Terms::default();
        };
        let refunded = payment.charges.iter().find(|charge| {
            matches!(due, Due::Refund { reference, provider, .. }
                if *reference == charge.reference && *provider == payment.taker(charge))
        });
        let mut parts = refunded.into_iter().flat_map(|charge| charge.parts());
        let part =
            parts.find(|part| matches!(due, Due::Refund { number, .. } if *number == part.number));
        Terms {
            money: refunded.map_or(payment.money, |charge| charge.money),
            started_ms: payment.asked_at_ms,
            numbered_ms: part.map_or(0, |part| part.numbered_ms),
        }
    }
}

/// Told once, when the node has started.
pub(crate) type Known = Arc<OnceLock<Arc<dyn Providers>>>;

const LOOK_EVERY: Duration = Duration::from_secs(1);
/// A provider tells of most payments by itself, long before this.
const ASK_AFTER_MS: u64 = 10_000;
/// The steps that run at once in one lane.
const TOGETHER: usize = 32;
/// What a provider said is told to the sale within this, or asked for again.
const RECORD_LIMIT: Duration = Duration::from_secs(5);

/// One step for one order. It is never empty.
type Job = Vec<(Terms, Due)>;

#[derive(Default)]
struct Lane {
    /// Every look replaces the queue, so a step that is no longer due does not start.
    queue: VecDeque<Job>,
    running: usize,
    /// The steps that went unanswered since the last look or answer.
    failures: usize,
}

/// Runs until nothing is due, or this replica no longer leads.
pub(crate) async fn run(sale: SaleHandle, providers: Known) {
    let (mut schedule, mut lanes) = (Schedule::default(), BTreeMap::new());
    let mut running = FuturesUnordered::new();
    while let Some((updated, level)) = look(&sale, schedule, &mut lanes).await {
        schedule = updated;
        let next_look = Instant::now() + LOOK_EVERY;
        loop {
            for (name, lane) in &mut lanes {
                // A failure keeps its place until the next look, which slows the calls to a provider that is down.
                while lane.running + lane.failures < TOGETHER
                    && let Some(job) = lane.queue.pop_front()
                {
                    let (name, key) = (name.clone(), schedule::key(&job[0].1));
                    schedule.start(key);
                    lane.running += 1;
                    let task =
                        tokio::spawn(settle(sale.clone(), Arc::clone(&providers), job, level));
                    running.push(task.map(move |ended| (name, key, ended.unwrap_or(false))));
                }
            }
            let (name, key, is_answered) = tokio::select! {
                biased;
                () = sleep_until(next_look) => break,
                Some(ended) = running.next() => ended,
            };
            schedule.end(key, is_answered, Instant::now());
            let lane = lanes.entry(name).or_default();
            lane.running -= 1;
            lane.failures = if is_answered { 0 } else { lane.failures + 1 };
        }
    }
    sale.shared.leader_tasks.end(LeaderTask::Payments);
}

/// Fills the lanes with what is due. Returns the schedule and the sale's log level, or `None` if there is nothing to wait for.
async fn look(
    sale: &SaleHandle,
    mut schedule: Schedule,
    lanes: &mut BTreeMap<LaneName, Lane>,
) -> Option<(Schedule, u32)> {
    let now = Instant::now();
    let read = sale.read_led(move |sale, now_ms| {
        let before_ms = now_ms.saturating_sub(ASK_AFTER_MS);
        let free = sale.payments_due(before_ms, usize::MAX, |order, step| {
            schedule.is_free((order, step), now)
        });
        let job = |step: &[Due]| -> Job {
            step.iter()
                .map(|due| (Terms::of(sale, due), due.clone()))
                .collect()
        };
        let queues = schedule.queues(&free, now).into_iter();
        let queues: Vec<(LaneName, VecDeque<Job>)> = queues
            .map(|(name, steps)| (name, steps.into_iter().map(job).collect()))
            .collect();
        sale.has_payments_due()
            .then_some((schedule, sale.level(), queues))
    });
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

/// Returns whether the provider answered every request.
async fn settle(sale: SaleHandle, providers: Known, job: Job, level: u32) -> bool {
    let Some(providers) = providers.get() else {
        return false;
    };
    let sale = &sale;
    let settled = job.into_iter().map(|(terms, due)| async move {
        for command in providers.settle(sale.id(), &due, terms).await? {
            // The last one may close the payment: then nobody asks again.
            if command.level() <= level && !record(sale, command).await {
                break;
            }
        }
        Some(())
    });
    join_all(settled).await.iter().all(Option::is_some)
}

/// Returns whether the sale has decided it. What is not recorded is asked for again.
pub(crate) async fn record(sale: &SaleHandle, command: Command<'static>) -> bool {
    record_with_key(sale, IdempotencyKey(0), command).await
}

/// Like `record`, for a command whose outcome is remembered. The sale refuses those without a key.
pub async fn record_with_key(
    sale: &SaleHandle,
    key: IdempotencyKey,
    command: Command<'static>,
) -> bool {
    let request = Request {
        partner: PartnerId(0),
        channel: ChannelId(0),
        key,
        hash: 0,
        command,
    };
    let mut records = Vec::new();
    if record::encode(&request, &mut records).is_err() {
        return false;
    }
    let latest = Instant::now() + RECORD_LIMIT;
    let (call, decided) = Calls::one(records.into(), latest);
    sale.submit(call).is_ok()
        && matches!(
            decided.by(latest).await,
            Answer::Done { .. } | Answer::Rejected { .. }
        )
}
