//! The simulated host of all clients. Buyers, payers and waiting-room visitors call the public gRPC API, and record the
//! responses in a shared `History`. `verdict` compares that with the final state.

pub mod admission;
pub mod audit;
mod bots;
pub mod buyer;
pub mod call;
pub mod connections;
mod coupon_race;
pub mod history;
mod patron;
pub(super) mod payer;
pub(crate) mod queue_history;
mod queue_status;
mod request;
mod session;
mod token_buyer;
mod tokens;
mod unary;
mod visitor;
mod watcher;

use std::sync::atomic::{AtomicBool, AtomicU64, AtomicUsize, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use connections::{ApiKeys, Connections};
use futures::future::BoxFuture;
use history::History;
use onsale_map::NodeId;
use tokio::sync::mpsc;

use super::computer::{START_MS, SimTime};
use super::plan::Plan;
use super::provider::Provider;
use super::trace::Trace;

/// A cheap handle that also works outside the shop's host.
#[derive(Clone)]
pub struct Shop {
    inner: Arc<Inner>,
}

struct Inner {
    plan: Arc<Plan>,
    trace: Trace,
    now: SimTime,
    connections: Connections,
    /// The nodes that clients may call.
    nodes: Mutex<Vec<NodeId>>,
    history: Mutex<History>,
    stop: AtomicBool,
    is_healed: AtomicBool,
    active_clients: AtomicUsize,
    keys: AtomicU64,
    /// Whether the `duplicate_call` fault is enabled.
    duplicates: bool,
    job_sender: mpsc::UnboundedSender<Job>,
    job_receiver: Mutex<Option<mpsc::UnboundedReceiver<Job>>>,
    /// `None` if no sale has prices.
    provider: Option<Provider>,
}

type Job = BoxFuture<'static, ()>;

impl Shop {
    pub fn new(plan: &Arc<Plan>, trace: &Trace, now: &SimTime, api_keys: ApiKeys) -> Shop {
        let provider = plan.has_payments().then(|| Provider::new(plan, trace, now));
        let duplicates = plan.faults.contains(&super::fault::Kind::DuplicateCall);
        let (job_sender, job_receiver) = mpsc::unbounded_channel();
        Shop {
            inner: Arc::new(Inner {
                plan: plan.clone(),
                trace: trace.clone(),
                now: now.clone(),
                connections: Connections::new(trace, api_keys),
                nodes: Mutex::new((1..=plan.founders()).collect()),
                history: Mutex::default(),
                stop: AtomicBool::new(false),
                is_healed: AtomicBool::new(false),
                active_clients: AtomicUsize::new(0),
                keys: AtomicU64::new(1),
                duplicates,
                job_sender,
                job_receiver: Mutex::new(Some(job_receiver)),
                provider,
            }),
        }
    }

    /// Runs the shop's host.
    pub async fn run(self) -> turmoil::Result {
        let plan = &self.inner.plan;
        for number in 0..plan.buyers as u64 {
            self.spawn_client(|shop| async move { buyer::run(&shop, number).await });
        }
        for number in 0..plan.watchers as u64 {
            self.spawn_client(|shop| async move { watcher::run(&shop, number).await });
        }
        for (number, sale) in (0_u64..).zip(plan.room_ids()) {
            self.spawn_client(|shop| async move { token_buyer::run(&shop, number, sale).await });
            self.spawn_client(|shop| async move { bots::run(&shop, number, sale).await });
        }
        let visitors = if plan.rooms > 0 { plan.visitors } else { 0 };
        for number in 0..visitors as u64 {
            self.spawn_client(|shop| async move { visitor::run(&shop, number).await });
        }
        let payers = if plan.has_payments() { plan.payers } else { 0 };
        for number in 0..payers as u64 {
            if plan.is_coupon_race {
                self.spawn_client(|shop| async move { coupon_race::run(&shop, number).await });
            } else {
                self.spawn_client(|shop| async move { payer::run(&shop, number).await });
            }
        }
        if plan.has_theatre() {
            self.spawn_client(|shop| async move { patron::run(&shop).await });
        }
        let mut jobs = {
            let slot = self.inner.job_receiver.lock();
            let mut slot = slot.unwrap_or_else(PoisonError::into_inner);
            slot.take().ok_or("the shop can run only once")?
        };
        while let Some(job) = jobs.recv().await {
            tokio::spawn(job);
        }
        std::future::pending().await
    }

    /// Spawns a client, and counts it as active until it returns.
    fn spawn_client<F>(&self, client: impl FnOnce(Shop) -> F)
    where
        F: Future<Output = ()> + Send + 'static,
    {
        self.inner.active_clients.fetch_add(1, Ordering::Relaxed);
        let (shop, client) = (self.clone(), client(self.clone()));
        tokio::spawn(async move {
            client.await;
            shop.inner.active_clients.fetch_sub(1, Ordering::Relaxed);
        });
    }

    /// Spawns a task on the shop's host from outside it.
    pub(crate) fn spawn_job(&self, job: Job) {
        // The shop's host never stops, so this cannot fail.
        self.inner.job_sender.send(job).ok();
    }

    /// Asks all clients to stop after their current purchase.
    pub(crate) fn close(&self) {
        self.inner.stop.store(true, Ordering::Relaxed);
    }

    pub(crate) fn is_closing(&self) -> bool {
        self.inner.stop.load(Ordering::Relaxed)
    }

    pub(crate) fn active_clients(&self) -> usize {
        self.inner.active_clients.load(Ordering::Relaxed)
    }

    pub fn history(&self) -> MutexGuard<'_, History> {
        let history = &self.inner.history;
        history.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Switches to these nodes after the fault phase. From now on, every call must be answered in time.
    pub(crate) fn heal(&self, nodes: Vec<NodeId>) {
        if let Some(provider) = &self.inner.provider {
            provider.heal(nodes.clone());
        }
        *self.nodes_lock() = nodes;
        // A simulated connection that lost a segment never recovers.
        self.inner.connections.disconnect_all();
        self.inner.is_healed.store(true, Ordering::Relaxed);
    }

    pub(crate) fn add_node(&self, node: NodeId) {
        if let Some(provider) = &self.inner.provider {
            provider.add_node(node);
        }
        self.nodes_lock().push(node);
    }

    /// Fails over to these nodes after the first site is lost. They may lag behind it, so forget the revisions seen.
    pub(crate) fn change_sites(&self, nodes: &[NodeId]) {
        *self.nodes_lock() = nodes.to_vec();
        let mut history = self.history();
        history.site_lost_ms = Some(self.now_ms());
        history.revisions.clear();
        history.payments.values_mut().for_each(|it| it.is_from_lost_site = true);
    }

    pub fn provider(&self) -> Option<&Provider> {
        self.inner.provider.as_ref()
    }

    fn is_healed(&self) -> bool {
        self.inner.is_healed.load(Ordering::Relaxed)
    }

    fn nodes(&self) -> Vec<NodeId> {
        self.nodes_lock().clone()
    }

    fn nodes_lock(&self) -> MutexGuard<'_, Vec<NodeId>> {
        let nodes = &self.inner.nodes;
        nodes.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Returns a new UUIDv7 with the true simulated time.
    // Clients use these as idempotency keys, and as the IDs of holds, orders and visitors.
    pub fn key(&self) -> u128 {
        let number = self.inner.keys.fetch_add(1, Ordering::Relaxed);
        key(self.inner.now.ms(), number)
    }

    fn now_ms(&self) -> u64 {
        self.inner.now.ms()
    }
}

/// Builds a UUIDv7 from a simulated time and a sequence number.
pub const fn key(now_ms: u64, number: u64) -> u128 {
    ((START_MS + now_ms) as u128) << 80 | 7 << 76 | 2 << 62 | number as u128
}
