//! The payment worker of a sale. On the leader, while payments or refunds are pending, it calls the providers and
//! records the results in the sale.
//!
//! Pending work is derived from the sale, so the worker has no durable state. After a failover the next one starts
//! again, and providers recognise each payment and refund by its ID. Each provider has its own lane, so one that does
//! not respond delays no other.

use std::collections::{BTreeMap, HashMap};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use async_trait::async_trait;
use domain::command::{Command, Request};
use domain::ids::{ChannelId, IdempotencyKey, OrderId, PartnerId, SaleId};
use domain::sale::{Due, Step};
use domain::{Money, Sale};
use futures::StreamExt as _;
use ractor::{Actor, ActorCell, ActorProcessingErr, ActorRef, ActorStatus, SpawnErr};
use tokio::task::JoinHandle;
use tokio::time::{Instant, interval};

use crate::bugs::{Bug, planted};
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
/// What was asked or asked for is not asked again before.
const REST: Duration = Duration::from_secs(30);
/// A provider that does not answer is tried again after twice as long each time, up to this.
const BACK_OFF_MAX: Duration = Duration::from_secs(15);
/// Questions and refunds of one look, and how many of them are under way at once.
const AT_ONCE: usize = 1_000;
const TOGETHER: usize = 32;
/// What a provider said is told to the sale within this, or asked for again.
const RECORD_LIMIT: Duration = Duration::from_secs(5);

struct PaymentWorker;

struct State {
    sale: SaleHandle,
    providers: Known,
    lanes: BTreeMap<String, Lane>,
    /// Steps that somebody is at, or was a moment ago.
    resting: Arc<HashMap<(OrderId, Step), Instant>>,
    /// A look waits in the mailbox, which has no bound of its own.
    is_due: Arc<AtomicBool>,
}

/// What is under way at one provider.
#[derive(Default)]
struct Lane {
    /// Returns whether the provider answered.
    work: Option<JoinHandle<bool>>,
    failures: u32,
    not_before: Option<Instant>,
}

/// Look at the sale.
struct Tick;

/// Starts the cashier of a sale that leads; it stops by itself when nothing is due any more, or the sale does not lead.
pub(crate) async fn spawn(
    sale: SaleHandle,
    providers: Known,
    supervisor: ActorCell,
) -> Result<(), SpawnErr> {
    let state = State {
        sale,
        providers,
        lanes: BTreeMap::new(),
        resting: Arc::default(),
        is_due: Arc::default(),
    };
    Actor::spawn_linked(None, PaymentWorker, state, supervisor).await?;
    Ok(())
}

impl Actor for PaymentWorker {
    type Msg = Tick;
    type State = State;
    type Arguments = State;

    async fn pre_start(
        &self,
        this: ActorRef<Tick>,
        state: State,
    ) -> Result<State, ActorProcessingErr> {
        tokio::spawn(tick(this, Arc::clone(&state.is_due)));
        Ok(state)
    }

    async fn handle(
        &self,
        this: ActorRef<Tick>,
        _: Tick,
        state: &mut State,
    ) -> Result<(), ActorProcessingErr> {
        state.is_due.store(false, Ordering::Relaxed);
        if !state.look().await {
            this.stop(None);
        }
        Ok(())
    }

    async fn post_stop(
        &self,
        _: ActorRef<Tick>,
        state: &mut State,
    ) -> Result<(), ActorProcessingErr> {
        state.sale.shared.leader_tasks.end(LeaderTask::Payments);
        Ok(())
    }
}

async fn tick(worker: ActorRef<Tick>, is_due: Arc<AtomicBool>) {
    let mut looks = interval(LOOK_EVERY);
    loop {
        looks.tick().await;
        let status = worker.get_status();
        let has_ended = matches!(status, ActorStatus::Stopping | ActorStatus::Stopped);
        let is_first = !is_due.swap(true, Ordering::Relaxed);
        if has_ended || (is_first && worker.send_message(Tick).is_err()) {
            return;
        }
    }
}

impl State {
    /// Hands out what is due. Returns whether there is anything to wait for.
    async fn look(&mut self) -> bool {
        let now = Instant::now();
        Arc::make_mut(&mut self.resting).retain(|_, until| *until > now);
        let resting = Arc::clone(&self.resting);
        let look = self.sale.read_led(move |sale, now_ms| {
            let before_ms = now_ms.saturating_sub(ASK_AFTER_MS);
            let is_free = |order, step| !resting.contains_key(&(order, step));
            let due = sale.payments_due(before_ms, AT_ONCE, is_free).into_iter();
            let due: Vec<_> = due.map(|due| (Terms::of(sale, &due), due)).collect();
            (sale.has_payments_due(), due)
        });
        let Ok(Some((is_called_for, due))) = look.await else {
            return false;
        };
        let mut by_provider: BTreeMap<String, Vec<(Terms, Due)>> = BTreeMap::new();
        for (terms, due) in due {
            let provider = due.provider().as_str().to_owned();
            by_provider.entry(provider).or_default().push((terms, due));
        }
        for (provider, due) in by_provider {
            let lane = self.lanes.entry(provider).or_default();
            if !lane.is_free(now).await {
                continue;
            }
            let until = now
                + match planted(Bug::AskedIsDone) {
                    true => REST * 1_000,
                    false => REST,
                };
            let resting = due
                .iter()
                .map(|(_, due)| ((due.order(), due.step()), until));
            Arc::make_mut(&mut self.resting).extend(resting);
            let (sale, providers) = (self.sale.clone(), Arc::clone(&self.providers));
            lane.work = Some(tokio::spawn(settle(sale, providers, due)));
        }
        is_called_for
    }
}

impl Lane {
    /// Returns whether the provider may be asked for more.
    async fn is_free(&mut self, now: Instant) -> bool {
        if let Some(work) = self.work.take_if(|work| work.is_finished()) {
            match work.await {
                Ok(true) => *self = Lane::default(),
                Ok(false) | Err(_) => {
                    let back_off = Duration::from_secs(1 << self.failures.min(10));
                    self.failures += 1;
                    self.not_before = Some(now + back_off.min(BACK_OFF_MAX));
                }
            }
        }
        self.work.is_none() && self.not_before.is_none_or(|not_before| not_before <= now)
    }
}

/// Returns whether the provider answered at all.
async fn settle(sale: SaleHandle, providers: Known, due: Vec<(Terms, Due)>) -> bool {
    let Some(providers) = providers.get() else {
        return false;
    };
    let settled = futures::stream::iter(due).map(|(terms, due)| {
        let sale = &sale;
        async move {
            let told = providers.settle(sale.id(), &due, terms).await?;
            for command in told {
                // The last one may close the payment: then nobody asks again.
                if !record(sale, command).await {
                    break;
                }
            }
            Some(())
        }
    });
    let mut settled = settled.buffer_unordered(TOGETHER);
    let mut answered = false;
    while let Some(one) = settled.next().await {
        answered |= one.is_some();
    }
    answered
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
