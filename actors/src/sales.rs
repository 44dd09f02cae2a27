//! All sales on a node: their registry, their groups' state machines, their supervisor and the timer that ticks them.

mod arrival;
pub(crate) mod budget;
mod deleted;
pub(crate) mod level;
mod machine;
mod registry;
mod snapshot;
pub(crate) mod supervisor;
pub mod sweep;

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, RwLock, Weak};

pub(crate) use arrival::encode_head;
use bytes::Bytes;
pub use machine::GroupSales;
pub(crate) use machine::copies::CopyState;
use onsale_cluster::components::WorkerSpawner;
use onsale_cluster::group::{Group, ProposalOutcome, ProposeReply};
use onsale_cluster::machine::{Machine, Machines};
use onsale_core::ids::SaleId;
use onsale_core::rules::SaleRules;
use onsale_core::venue::Venue;
use onsale_log::v1 as log;
use onsale_map::GroupId;
use onsale_map::level::Level;
use onsale_units::lock;
use prost::Message as _;
use ractor::{ActorCell, SpawnErr};
pub use snapshot::encode_sale;
use tokio::sync::{mpsc, oneshot};
use tokio::time::{Duration, Instant};

use crate::background::Background;
use crate::clock::Clock;
use crate::codec::{rules, venue};
use crate::config::Config;
use crate::faults::Faults;
use crate::feed::{DroppedHoldEndings, FeedItem};
use crate::leader_task::LeaderTasks;
use crate::metrics::SaleMetrics;
use crate::payment_worker::Providers;
use crate::peak_load::{PeakLoad, PeakLoadDetector};
use crate::sale::{ReadFailure, SaleContext, SaleHandle};

/// How often the sales' timers are checked.
const TICK: Duration = Duration::from_millis(25);
/// The number of ticks between flushes of the log entries that followers have deferred.
const FLUSH_TICKS: u32 = 4;
/// The same under heavy load. It is longer, because a sale starts with cold caches each time it wakes.
const PEAK_FLUSH_TICKS: u32 = 20;
/// How long a creation waits for its group to reach the lowest served log level.
const RAISE_TIMEOUT: Duration = Duration::from_secs(5);

pub struct Sales {
    context: SaleContext,
    supervisor: ActorCell,
    registry: RwLock<registry::NodeRegistry>,
    /// The callers that wait for a creation that this node has proposed. The number of API calls bounds it.
    creating: std::sync::Mutex<BTreeMap<u64, oneshot::Sender<Result<(), CreateFailure>>>>,
    next_creation: AtomicU64,
    /// The cluster's log level, to which this node raises the groups that it leads.
    cluster_level: level::GroupLevel,
    /// The sales of a group below this level act as followers.
    served_level: level::GroupLevel,
    /// While it is set, all sales act as followers.
    is_stopped: AtomicBool,
    groups: std::sync::Mutex<Vec<Weak<GroupSales>>>,
    weights: tokio::sync::Mutex<budget::Weights>,
}

#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum CreateFailure {
    #[error("cannot create the sale: {0}")]
    Invalid(String),
    #[error("this node does not lead the sale's group")]
    NotLeader,
    #[error("this node's disk is full")]
    DiskFull,
    #[error("the sale needs {bytes} bytes, but a log entry can have at most {bytes_max}")]
    TooLarge { bytes: usize, bytes_max: usize },
    #[error("the group's queue is full")]
    Busy,
    #[error("the outcome is unknown: check whether the event was created")]
    Unknown,
}

/// Selects the sales whose audit logs are read. A *frozen* sale is one that has stopped after a panic.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum AuditScope {
    /// Deleted sales too. A frozen sale fails the read.
    All,
    /// Leaves out deleted sales. A frozen sale fails the read.
    Undeleted,
    /// Leaves out frozen sales.
    Unfrozen,
}

impl Sales {
    /// `proposer` must uniquely identify this node and incarnation.
    pub async fn start(
        config: Config,
        clock: Arc<dyn Clock>,
        metrics: SaleMetrics,
        faults: Faults,
        proposer: u64,
    ) -> Result<Arc<Sales>, SpawnErr> {
        let metrics = Arc::new(metrics);
        let supervisor = supervisor::spawn(Arc::clone(&metrics)).await?;
        let context = SaleContext {
            config: Arc::new(config),
            clock,
            metrics,
            feed: Default::default(),
            active: Default::default(),
            peak_load: PeakLoad::default(),
            halt_switch: Default::default(),
            faults,
            providers: Default::default(),
            destinations: Default::default(),
            pass_updater: Default::default(),
            series_editor: Default::default(),
            sellers: Default::default(),
            events: Default::default(),
            archive: Default::default(),
            in_memory: Default::default(),
            archive_changes: Default::default(),
            applied: Default::default(),
            background: Default::default(),
            proposer,
        };
        let sales = Arc::new(Sales {
            context,
            supervisor,
            registry: RwLock::default(),
            creating: Default::default(),
            next_creation: Default::default(),
            cluster_level: Default::default(),
            served_level: Default::default(),
            is_stopped: Default::default(),
            groups: Default::default(),
            weights: Default::default(),
        });
        tokio::spawn(tick(Arc::downgrade(&sales), sales.peak_load()));
        Ok(sales)
    }

    /// The event's sale, when a replica of it is on this node.
    pub fn get(&self, sale: SaleId) -> Option<SaleHandle> {
        self.actor(sale).filter(|_| !sale.is_organiser())
    }

    /// Like `get`, but also finds an organiser.
    pub fn actor(&self, id: SaleId) -> Option<SaleHandle> {
        self.registry.read().ok()?.get(id).cloned()
    }

    /// Returns the IDs of this node's sales in order, without touching the sales.
    pub fn ids(&self) -> Vec<SaleId> {
        let mut ids = self.registry.read().map(|it| it.ids()).unwrap_or_default();
        ids.retain(|id| !id.is_organiser());
        ids
    }

    pub fn all(&self) -> Vec<SaleHandle> {
        let mut actors = self.actors();
        actors.retain(|actor| !actor.id().is_organiser());
        actors
    }

    pub fn actors(&self) -> Vec<SaleHandle> {
        self.registry.read().map(|registry| registry.sales().cloned().collect()).unwrap_or_default()
    }

    /// The sales and organisers of this node that are not archived, in order. Only these can have pending work.
    pub fn in_memory(&self) -> Vec<SaleHandle> {
        let ids = self.context.in_memory.ids();
        ids.into_iter().filter_map(|id| self.actor(id)).collect()
    }

    /// Returns the replicas that have calls or entries waiting, a deadline, or a leader task. This includes *fenced*
    /// ones, whose writes are stopped for a move to another group.
    pub fn active(&self) -> Vec<SaleHandle> {
        let mut active = Vec::new();
        self.context.active.for_each(|sale| active.push(sale.clone()));
        active
    }

    /// Returns the sales that were archived, loaded, added or removed, as `ChangedIds::read` does.
    pub fn archive_changes(&self, position: &mut u64) -> Option<Vec<u64>> {
        self.context.archive_changes.lock().read(position)
    }

    /// Sets the payment providers. As with the other setters, only the first call has an effect.
    pub fn set_payment_providers(&self, providers: Arc<dyn Providers>) {
        let _already_set = self.context.providers.set(providers);
    }

    pub fn set_series_editor(&self, editor: Arc<dyn crate::series_worker::SeriesEditor>) {
        let _already_set = self.context.series_editor.set(editor);
    }

    pub fn set_seller_source(&self, source: crate::sale::sellers::SellerSource) {
        let _already_set = self.context.sellers.set(source);
    }

    pub fn set_destinations(&self, destinations: Arc<dyn crate::outbox_worker::Destinations>) {
        let _already_set = self.context.destinations.set(destinations);
    }

    pub fn set_pass_updater(&self, updater: Arc<dyn crate::outbox_worker::passes::PassUpdater>) {
        let _already_set = self.context.pass_updater.set(updater);
    }

    /// Sets the client with which a sale reaches other actors.
    pub fn set_events_client(&self, events: Arc<dyn crate::relay::SaleClient>) {
        let _already_set = self.context.events.set(events);
    }

    /// Sets the threads for long-running work, which otherwise runs in Tokio tasks.
    pub fn set_background_threads(&self, spawner: Arc<dyn WorkerSpawner>) {
        let _already_set = self.background().lanes.set(spawner);
    }

    /// Sets the archive for finished sales, which otherwise stay in memory. Call it before any group starts.
    pub fn set_archive(&self, archive: Arc<dyn crate::archive::Archive>) {
        let _already_set = self.context.archive.set(archive);
    }

    /// Archives the finished sales that have not been used since the last call, one at a time. `starts_at_ms` returns
    /// an event's start from the cluster map, or 0.
    pub async fn archive_all_finished(&self, starts_at_ms: impl Fn(SaleId) -> u64) {
        self.archive_finished(&self.ids(), starts_at_ms).await;
    }

    /// Like `archive_all_finished`, for these sales only.
    pub async fn archive_finished(&self, ids: &[SaleId], starts_at_ms: impl Fn(SaleId) -> u64) {
        for id in ids {
            if let Some(sale) = self.get(*id) {
                let is_urgent = false;
                sale.archive(starts_at_ms(*id), is_urgent).await;
            }
        }
    }

    /// Deletes what the archive has kept for sales that have since changed or left. Call it only while all groups are
    /// running, because a sale whose snapshot has not been read yet looks the same.
    pub async fn prune_archive(&self) {
        if let Some(archive) = self.context.archive.get().cloned() {
            self.background().run_blocking("rest", move || archive.prune()).await;
        }
    }

    pub(crate) fn background(&self) -> &Background {
        &self.context.background
    }

    pub(crate) fn config(&self) -> &Config {
        &self.context.config
    }

    /// Returns the machines of the groups that have a replica here.
    pub(crate) fn machines(&self) -> Vec<Arc<GroupSales>> {
        let groups = lock(&self.groups);
        groups.iter().filter_map(Weak::upgrade).collect()
    }

    pub(crate) fn machine(&self, group: GroupId) -> Option<Arc<GroupSales>> {
        self.machines().into_iter().rfind(|machine| machine.group() == group)
    }

    /// Returns whether this node's replica of a group has any copy of a sale, even a fenced or partial one.
    pub async fn has_copy(&self, group: GroupId, sale: SaleId) -> bool {
        match self.machine(group) {
            Some(machine) => machine.copy_state(sale).await != CopyState::None,
            None => false,
        }
    }

    /// Returns whether any replica here has a complete copy of a sale, even a fenced or not yet activated one.
    pub async fn has_whole_copy(&self, sale: SaleId) -> bool {
        for machine in self.machines() {
            let state = machine.copy_state(sale).await;
            if !matches!(state, CopyState::None | CopyState::Arriving(_)) {
                return true;
            }
        }
        false
    }

    /// Proposes a step of a move. Returns `None` if this node does not lead the group or the outcome is unknown.
    pub async fn take_step(
        &self,
        group: GroupId,
        sale: SaleId,
        step: log::MoveStep,
    ) -> Option<onsale_log::peer::v1::TakeStepResponse> {
        self.machine(group)?.propose_move_step(sale, step).await
    }

    /// Subscribes to the changes of all sales. Returns `None` if there is already a subscriber.
    pub fn feed(&self) -> Option<mpsc::Receiver<FeedItem>> {
        self.context.feed.subscribe()
    }

    /// Returns the buffer of hold endings that were dropped from the feed.
    pub fn dropped_hold_endings(&self) -> DroppedHoldEndings {
        self.context.feed.dropped_endings.clone()
    }

    /// Returns the switch that stops admission to all waiting rooms that this node leads.
    pub fn halt_switch(&self) -> crate::admission::HaltSwitch {
        self.context.halt_switch.clone()
    }

    /// Returns the signal that makes deferrable work wait while this node is under heavy load.
    pub fn peak_load(&self) -> PeakLoad {
        self.context.peak_load.clone()
    }

    /// Creates a sale on its group's leader, and waits until it exists. It is idempotent.
    pub async fn create(
        &self,
        group: &dyn Group,
        sale: SaleId,
        layout: Bytes,
        plan: &Venue,
        sale_rules: &SaleRules,
        hash_seed: u64,
    ) -> Result<(), CreateFailure> {
        let create = log::CreateSale {
            layout,
            venue: Some(venue::to_proto(plan)),
            rules: Some(rules::to_proto(sale_rules)),
            hash_seed,
        };
        self.propose_creation(group, sale, create).await
    }

    pub async fn create_organiser(&self, group: &dyn Group, id: SaleId, name: &str) -> Result<(), CreateFailure> {
        // An organiser has no seats, so the layout's field carries its name.
        let create = log::CreateSale { layout: name.to_owned().into(), hash_seed: id.0, ..Default::default() };
        self.propose_creation(group, id, create).await
    }

    async fn propose_creation(
        &self,
        group: &dyn Group,
        sale: SaleId,
        create: log::CreateSale,
    ) -> Result<(), CreateFailure> {
        if self.actor(sale).is_some() {
            return Ok(());
        }
        // A new group reaches the cluster's log level a few ticks after its first election.
        let deadline = Instant::now() + RAISE_TIMEOUT;
        while self.machine(group.id()).is_some_and(|it| !it.is_served()) {
            if Instant::now() > deadline {
                return Err(CreateFailure::Busy);
            }
            tokio::time::sleep(TICK).await;
        }
        let proposal = self.next_creation.fetch_add(1, Ordering::Relaxed);
        let entry = self.entry(sale, proposal, log::part::Body::CreateSale(create));
        let bytes = entry.len();
        let (done, created) = oneshot::channel();
        lock(&self.creating).insert(proposal, done);
        let failure = match propose(group, entry).await {
            // Applying the entry has already sent the result.
            ProposalOutcome::Committed { .. } => {
                return created.await.unwrap_or(Err(CreateFailure::Unknown));
            }
            ProposalOutcome::NotLeader { .. } => CreateFailure::NotLeader,
            ProposalOutcome::DiskFull => CreateFailure::DiskFull,
            ProposalOutcome::TooLarge { bytes_max } => CreateFailure::TooLarge { bytes, bytes_max },
            ProposalOutcome::Unknown => CreateFailure::Unknown,
        };
        lock(&self.creating).remove(&proposal);
        Err(failure)
    }

    pub async fn unfreeze(&self, sale: &SaleHandle) -> ProposalOutcome {
        let body = log::part::Body::ReleaseSale(log::ReleaseSale {});
        let entry = self.entry(sale.id(), 0, body);
        propose(sale.shared.group.as_ref(), entry).await
    }

    /// Proposes to delete a sale. A sale that is in use survives, which the caller can detect with `get`.
    pub async fn delete(&self, sale: &SaleHandle) -> ProposalOutcome {
        // Deletions and audit principals were introduced at the same log level.
        let principal = onsale_cluster::author::audit_record(onsale_cluster::author::LEVEL).unwrap_or_default();
        let delete = log::part::Body::DeleteSale(log::DeleteSale { principal });
        let entry = self.entry(sale.id(), 0, delete);
        propose(sale.shared.group.as_ref(), entry).await
    }

    /// Returns the audit logs of a group's sales, including every acknowledged record. It works only on the leader.
    pub async fn audit_logs(
        &self,
        group: GroupId,
        scope: AuditScope,
        wanted: impl Fn(SaleId) -> bool,
    ) -> Result<Vec<(SaleId, Arc<onsale_domain::sale::audit_log::AuditLog>)>, ReadFailure> {
        let machine = self.machine(group).ok_or(ReadFailure::Stopped)?;
        machine.audit_logs(scope, wanted).await
    }

    /// Returns the latest wall time of any node in Unix milliseconds, or `u64::MAX` until the clock is set.
    pub fn latest_ms(&self) -> u64 {
        let clock = &self.context.clock;
        if clock.is_set() { clock.latest_ms() } else { u64::MAX }
    }

    /// Keeps calls, timers and leader tasks away from groups below a log level, which then only replay. Call it before
    /// any group starts.
    pub fn serve_from(&self, level: Level) {
        self.served_level.raise(level);
    }

    /// Keeps calls, timers and leader tasks away from all sales, or lets them continue.
    pub async fn set_stopped(&self, is_stopped: bool) {
        if self.is_stopped.swap(is_stopped, Ordering::AcqRel) != is_stopped {
            for machine in self.machines() {
                machine.republish_term().await;
            }
        }
    }

    /// Returns whether every group on this node has reached the level of `serve_from`.
    pub fn serves_all_groups(&self) -> bool {
        self.machines().iter().all(|machine| machine.is_served())
    }

    /// Records the cluster's new log level. The groups that this node leads are raised to it shortly afterwards.
    pub fn set_cluster_level(&self, cluster_level: Level) {
        self.cluster_level.raise(cluster_level);
    }

    /// Raises groups to the cluster's log level, and prunes those that have left this node.
    fn raise_groups(&self) {
        let cluster_level = self.cluster_level.get();
        let mut groups = lock(&self.groups);
        groups.retain(|group| match group.upgrade() {
            Some(group) => {
                group.raise_level(cluster_level);
                true
            }
            None => false,
        });
    }

    fn entry(&self, sale: SaleId, proposal: u64, body: log::part::Body) -> Bytes {
        let part = log::Part {
            sale_id: sale.0,
            at_ms: self.context.clock.now_ms(),
            proposer: self.context.proposer,
            proposal,
            body: Some(body),
        };
        log::Entry { parts: vec![part] }.encode_to_vec().into()
    }

    fn report_creation(&self, proposer: u64, proposal: u64, result: Result<(), CreateFailure>) {
        if proposer != self.context.proposer {
            return;
        }
        let waiting = lock(&self.creating).remove(&proposal);
        if let Some(done) = waiting {
            // The caller may have given up.
            let _ = done.send(result);
        }
    }

    fn register(&self, handle: SaleHandle, move_number: u32) {
        if let Ok(mut registry) = self.registry.write() {
            self.context.archive_changes.lock().record(handle.id().0);
            registry.add(handle, move_number);
        }
    }

    /// Removes a copy from the registry without stopping its actor.
    fn unregister(&self, handle: &SaleHandle) {
        if let Ok(mut registry) = self.registry.write() {
            self.context.archive_changes.lock().record(handle.id().0);
            registry.remove(handle);
        }
    }

    fn remove(&self, handle: &SaleHandle) {
        self.unregister(handle);
        handle.stop();
    }
}

/// The factory with which the cluster creates the state machine of each group on this node.
pub struct SaleMachines(pub Arc<Sales>);

impl Machines for SaleMachines {
    fn machine(&self, group: GroupId, handle: Arc<dyn Group>) -> Arc<dyn Machine> {
        let machine = Arc::new(GroupSales::new(group, handle, Arc::clone(&self.0)));
        lock(&self.0.groups).push(Arc::downgrade(&machine));
        machine
    }
}

/// Proposes an entry in this node's current term.
async fn propose(group: &dyn Group, entry: Bytes) -> ProposalOutcome {
    let (sender, receiver) = oneshot::channel();
    let reply: ProposeReply = Box::new(move |result| {
        let _ = sender.send(result);
    });
    match group.propose(group.leadership().term, entry, reply) {
        Ok(()) => receiver.await.unwrap_or(ProposalOutcome::Unknown),
        Err(_) => ProposalOutcome::NotLeader { leader: None },
    }
}

/// Drives the timers, deferred messages and leader tasks of the active sales, until the node stops.
async fn tick(sales: Weak<Sales>, peak_load: PeakLoad) {
    let mut detector = PeakLoadDetector::new(peak_load, Instant::now());
    let mut interval = tokio::time::interval(TICK);
    interval.set_missed_tick_behavior(tokio::time::MissedTickBehavior::Delay);
    let mut last_ms = 0;
    // A cycle is 20 ticks of 25 ms. Flush on every fourth tick (100 ms), or under heavy load only on the first (500
    // ms).
    for number in (0..PEAK_FLUSH_TICKS).cycle() {
        let is_due = number % FLUSH_TICKS == 0;
        interval.tick().await;
        let Some(sales) = sales.upgrade() else { return };
        let now_ms = sales.context.clock.now_ms();
        // If the clock jumps by more than a second, fire every timer so that it is set again. `u64::MAX` means no
        // timer, so `u64::MAX - 1` fires all others.
        let before_ms = std::mem::replace(&mut last_ms, now_ms);
        let has_jumped = now_ms.abs_diff(before_ms) > 1_000;
        let flushes = number == 0 || is_due && !sales.context.peak_load.is_on();
        let mut lacking_tasks = Vec::new();
        sales.context.active.for_each(|sale| {
            sale.tick(if has_jumped { u64::MAX - 1 } else { now_ms });
            if flushes {
                sale.flush();
            }
            if sale.shared.leader_tasks.any_missing() {
                lacking_tasks.push(sale.clone());
            }
        });
        if is_due {
            sales.raise_groups();
            let is_peak = detector.sample(Instant::now());
            sales.context.metrics.observe_peak_load(is_peak);
        }
        for sale in lacking_tasks {
            LeaderTasks::spawn_missing(&sale, &sales.context, &sales.supervisor).await;
        }
    }
}
