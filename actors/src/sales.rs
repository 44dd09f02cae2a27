//! All sales of a node: who is here, their groups' machines, their supervisor, their ticks.

mod arrival;
mod here;
pub(crate) mod level;
mod machine;
mod retired;
mod snapshot;
mod supervisor;

use std::collections::BTreeMap;
use std::sync::{Arc, PoisonError, RwLock, Weak};

use bytes::Bytes;
use cluster::components::Lanes;
use cluster::group::{Group, ProposeReply, Proposed};
use cluster::level::Level;
use cluster::machine::Machine;
use cluster::machine::Machines;
use cluster::types::GroupId;
use domain::ids::SaleId;
use domain::rules::SaleRules;
use domain::venue::Venue;
use prost::Message as _;
use proto::log::v1 as log;
use ractor::{ActorCell, SpawnErr};
use tokio::sync::{mpsc, oneshot};
use tokio::time::Instant;

use crate::background::Background;
use crate::clock::Clock;
use crate::codec::{rules, venue};
#[doc(hidden)]
pub use crate::compat::in_sales::*;
use crate::config::Config;
use crate::faults::Faults;
use crate::feed::{FeedItem, FeedSender, Missed};
use crate::leader_task::LeaderTasks;
use crate::metrics::SaleMetrics;
use crate::payment_worker::Providers;
use crate::rush::{Lookout, Rush};
use crate::sale::SaleHandle;
pub(crate) use arrival::encode_head;
pub use machine::GroupSales;
pub(crate) use machine::copies::Copy;
pub use snapshot::encode_sale;

/// How often alarms are looked at.
const TICK: std::time::Duration = std::time::Duration::from_millis(25);
/// Ticks between two reminders of what was left to sales that follow.
const REMIND_TICKS: u32 = 4;
/// Ticks between two reminders in a rush: each wake of a sale begins with cold caches.
const RUSHED_REMIND_TICKS: u32 = 20;

/// The sales of a node.
pub struct Sales {
    around: crate::sale::SaleContext,
    supervisor: ActorCell,
    /// Only says who is here: the sales' state is in their actors.
    here: RwLock<here::Here>,
    feed: FeedSender,
    /// Creations this node has proposed and somebody waits for; bounded by the API's calls.
    creating: std::sync::Mutex<BTreeMap<u64, oneshot::Sender<Result<(), CreateFailure>>>>,
    next_creation: std::sync::atomic::AtomicU64,
    /// The cluster's log level, to which the groups that are led here follow.
    reached: level::GroupLevel,
    groups: std::sync::Mutex<Vec<Weak<GroupSales>>>,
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

/// The sales whose audit trails are read.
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
    /// `proposer` names this node and incarnation: no two may be alike.
    pub async fn start(
        config: Config,
        clock: Arc<dyn Clock>,
        metrics: SaleMetrics,
        faults: Faults,
        proposer: u64,
    ) -> Result<Arc<Sales>, SpawnErr> {
        let metrics = Arc::new(metrics);
        let supervisor = supervisor::spawn(Arc::clone(&metrics)).await?;
        let feed = FeedSender::default();
        let around = crate::sale::SaleContext {
            config: Arc::new(config),
            clock: Arc::clone(&clock),
            metrics,
            feed: feed.clone(),
            active: Default::default(),
            rush: Rush::default(),
            halt: Default::default(),
            faults,
            providers: Default::default(),
            post: Default::default(),
            events: Default::default(),
            archive: Default::default(),
            background: Default::default(),
            proposer,
        };
        let sales = Arc::new(Sales {
            around,
            supervisor,
            here: RwLock::default(),
            feed,
            creating: Default::default(),
            next_creation: Default::default(),
            reached: Default::default(),
            groups: Default::default(),
        });
        tokio::spawn(tick(Arc::downgrade(&sales), sales.rush()));
        Ok(sales)
    }

    /// The sale, when a replica of it is on this node.
    pub fn get(&self, sale: SaleId) -> Option<SaleHandle> {
        self.here.read().ok()?.get(sale).cloned()
    }

    /// Returns the IDs of this node's sales in order, without touching the sales.
    pub fn ids(&self) -> Vec<SaleId> {
        self.here.read().map(|here| here.ids()).unwrap_or_default()
    }

    /// All sales of this node.
    pub fn all(&self) -> Vec<SaleHandle> {
        self.here
            .read()
            .map(|here| here.sales().cloned().collect())
            .unwrap_or_default()
    }

    /// Returns the replicas that have calls or entries waiting, a deadline, or a leader task. Fenced ones count too.
    pub fn active(&self) -> Vec<SaleHandle> {
        let mut active = Vec::new();
        self.around
            .active
            .for_each(|sale| active.push(sale.clone()));
        active
    }

    /// Says once which payment providers there are; those that are told later are not taken.
    pub fn pay_through(&self, providers: Arc<dyn Providers>) {
        let _known = self.around.providers.set(providers);
    }

    /// Says once which destinations there are for post.
    pub fn post_through(&self, post: Arc<dyn crate::outbox_worker::Destinations>) {
        let _known = self.around.post.set(post);
    }

    /// Says once how a sale reaches the other events of a season ticket.
    pub fn reach_through(&self, events: Arc<dyn crate::season_coordinator::Events>) {
        let _known = self.around.events.set(events);
    }

    /// Says once where long work is done. Without that it is done in tasks of the runtime.
    pub fn work_in(&self, lanes: Arc<dyn Lanes>) {
        let _known = self.background().lanes.set(lanes);
    }

    /// Says once, before any group starts, where finished sales rest. Without that they stay in memory.
    pub fn rest_on(&self, archive: Arc<dyn crate::archive::Archive>) {
        let _known = self.around.archive.set(archive);
    }

    /// Puts those finished sales to rest that nothing has needed since the last call, one after the other. `starts_at_ms`
    /// returns an event's start as the cluster map has it, or 0.
    pub async fn put_to_rest(&self, starts_at_ms: impl Fn(SaleId) -> u64) {
        self.archive_finished(&self.ids(), starts_at_ms).await;
    }

    /// Works like `put_to_rest`, for these sales only.
    pub async fn archive_finished(&self, ids: &[SaleId], starts_at_ms: impl Fn(SaleId) -> u64) {
        for id in ids {
            let Some(sale) = self.get(*id) else { continue };
            if let Some(candidate) = sale.drowse(starts_at_ms(sale.id())).await
                && let Some(Some(archived)) = self
                    .background()
                    .work("rest", move || candidate.store())
                    .await
            {
                sale.rest(archived).await;
            }
        }
    }

    pub(crate) fn background(&self) -> &Background {
        &self.around.background
    }

    pub(crate) fn config(&self) -> &Config {
        &self.around.config
    }

    /// Returns the machines of the groups that have a replica here.
    pub(crate) fn machines(&self) -> Vec<Arc<GroupSales>> {
        let groups = self.groups.lock().unwrap_or_else(PoisonError::into_inner);
        groups.iter().filter_map(Weak::upgrade).collect()
    }

    pub(crate) fn machine(&self, group: GroupId) -> Option<Arc<GroupSales>> {
        let mut machines = self.machines().into_iter();
        machines.rfind(|machine| machine.group() == group)
    }

    /// Returns whether this node's replica of a group has anything of a sale: also a fenced one, or pieces.
    pub async fn has_copy(&self, group: GroupId, sale: SaleId) -> bool {
        match self.machine(group) {
            Some(machine) => machine.copy(sale).await != Copy::None,
            None => false,
        }
    }

    /// Returns whether any replica here has all of a sale: also a fenced one, or one that is not opened yet.
    pub async fn has_whole_copy(&self, sale: SaleId) -> bool {
        for machine in self.machines() {
            if !matches!(machine.copy(sale).await, Copy::None | Copy::Arriving(_)) {
                return true;
            }
        }
        false
    }

    /// Takes a step of a move into the log of a group that this node leads; `None`: it does not, or the outcome is unknown.
    pub async fn take_step(
        &self,
        group: GroupId,
        sale: SaleId,
        step: log::MoveStep,
    ) -> Option<proto::cluster::v1::TakeStepResponse> {
        self.machine(group)?.take_step(sale, step).await
    }

    /// The changes of all sales, for one reader; `None` when there is one already.
    pub fn feed(&self) -> Option<mpsc::Receiver<FeedItem>> {
        self.feed.subscribe()
    }

    /// Returns the place of the ends of holds for which the feed had no room.
    pub fn missed(&self) -> Missed {
        self.feed.missed.clone()
    }

    /// Returns the switch that stops admission to all waiting rooms that this node leads.
    pub fn halt(&self) -> crate::admission::Halt {
        self.around.halt.clone()
    }

    /// Returns the signal for work that waits while this node is in a rush.
    pub fn rush(&self) -> Rush {
        self.around.rush.clone()
    }

    /// Proposes a sale on its group's leader and waits until it is there. Creating a sale that is
    /// there already is a success: the step can be repeated.
    pub async fn create(
        &self,
        group: &dyn Group,
        sale: SaleId,
        layout: Bytes,
        plan: &Venue,
        sale_rules: &SaleRules,
        hash_seed: u64,
    ) -> Result<(), CreateFailure> {
        if self.get(sale).is_some() {
            return Ok(());
        }
        let proposal = self
            .next_creation
            .fetch_add(1, std::sync::atomic::Ordering::Relaxed);
        let create = log::CreateSale {
            layout,
            venue: Some(venue::to_proto(plan)),
            rules: Some(rules::to_proto(sale_rules)),
            hash_seed,
        };
        let entry = self.entry(sale, proposal, log::part::Body::CreateSale(create));
        let bytes = entry.len();
        let (done, created) = oneshot::channel();
        if let Ok(mut creating) = self.creating.lock() {
            creating.insert(proposal, done);
        }
        let became = propose(group, entry).await;
        let failure = match became {
            // The delivery came first and told what came of it.
            Proposed::Committed { .. } => {
                return created.await.unwrap_or(Err(CreateFailure::Unknown));
            }
            Proposed::NotLeader { .. } => CreateFailure::NotLeader,
            Proposed::DiskFull => CreateFailure::DiskFull,
            Proposed::TooLarge { bytes_max } => CreateFailure::TooLarge { bytes, bytes_max },
            Proposed::Unknown => CreateFailure::Unknown,
        };
        if let Ok(mut creating) = self.creating.lock() {
            creating.remove(&proposal);
        }
        Err(failure)
    }

    /// Proposes that a frozen sale is taken up again.
    pub async fn release(&self, sale: &SaleHandle) -> Proposed {
        let entry = self.entry(
            sale.id(),
            0,
            log::part::Body::ReleaseSale(log::ReleaseSale {}),
        );
        propose(sale.shared.group.as_ref(), entry).await
    }

    /// Proposes that a sale is forgotten. One that somebody has something of stays: `get` tells afterwards.
    pub async fn delete(&self, sale: &SaleHandle) -> Proposed {
        // Deletions and bylines begin at the same log level.
        let byline = cluster::author::byline(cluster::author::LEVEL).unwrap_or_default();
        let delete = log::part::Body::DeleteSale(log::DeleteSale { byline });
        let entry = self.entry(sale.id(), 0, delete);
        propose(sale.shared.group.as_ref(), entry).await
    }

    /// Returns the audit trails of a group's sales, with all that was acknowledged. Only the group's leader can.
    pub async fn trails(
        &self,
        group: GroupId,
        scope: AuditScope,
        wanted: impl Fn(SaleId) -> bool,
    ) -> Result<Vec<(SaleId, Arc<domain::audit_log::AuditLog>)>, crate::sale::ReadFailure> {
        let machine = self.machine(group);
        let machine = machine.ok_or(crate::sale::ReadFailure::Stopped)?;
        machine.trails(scope, wanted).await
    }

    /// The latest that any node's clock shows, Unix milliseconds; the end of time before that is known.
    pub fn latest_ms(&self) -> u64 {
        let clock = &self.around.clock;
        match clock.is_set() {
            true => clock.latest_ms(),
            false => u64::MAX,
        }
    }

    /// The cluster's log level has risen: the groups that this node leads follow it in their logs.
    pub fn follow_level(&self, reached: Level) {
        self.reached.raise(reached);
    }

    /// Groups that have left the node are forgotten on the way.
    fn raise_groups(&self) {
        let reached = self.reached.get();
        let mut groups = self.groups.lock().unwrap_or_else(PoisonError::into_inner);
        groups.retain(|group| match group.upgrade() {
            Some(group) => {
                group.raise_level(reached);
                true
            }
            None => false,
        });
    }

    fn entry(&self, sale: SaleId, proposal: u64, body: log::part::Body) -> Bytes {
        let part = log::Part {
            sale_id: sale.0,
            at_ms: self.around.clock.now_ms(),
            proposer: self.around.proposer,
            proposal,
            body: Some(body),
        };
        log::Entry { parts: vec![part] }.encode_to_vec().into()
    }

    fn created(&self, proposer: u64, proposal: u64, result: Result<(), CreateFailure>) {
        if proposer != self.around.proposer {
            return;
        }
        let waiting = self
            .creating
            .lock()
            .ok()
            .and_then(|mut creating| creating.remove(&proposal));
        if let Some(done) = waiting {
            // Who asked may have given up.
            let _ = done.send(result);
        }
    }

    fn arrive(&self, handle: SaleHandle, came_by: u32) {
        if let Ok(mut here) = self.here.write() {
            here.add(handle, came_by);
        }
    }

    /// Takes a copy out of what the node finds. Its actor goes on.
    fn hide(&self, handle: &SaleHandle) {
        if let Ok(mut here) = self.here.write() {
            here.remove(handle);
        }
    }

    fn leave(&self, handle: &SaleHandle) {
        self.hide(handle);
        handle.stop();
    }
}

/// The cluster's way to the sales: makes the machine of each group that starts here.
pub struct SaleMachines(pub Arc<Sales>);

impl Machines for SaleMachines {
    fn machine(&self, group: GroupId, handle: Arc<dyn Group>) -> Arc<dyn Machine> {
        let machine = Arc::new(GroupSales::new(group, handle, Arc::clone(&self.0)));
        let mut groups = self.0.groups.lock().unwrap_or_else(PoisonError::into_inner);
        groups.push(Arc::downgrade(&machine));
        drop(groups);
        machine
    }
}

/// Proposes in the term this node believes to lead in.
async fn propose(group: &dyn Group, entry: Bytes) -> Proposed {
    let (became, told) = oneshot::channel();
    let reply: ProposeReply = Box::new(move |result| {
        let _ = became.send(result);
    });
    match group.propose(group.leadership().term, entry, reply) {
        Ok(()) => told.await.unwrap_or(Proposed::Unknown),
        Err(_) => Proposed::NotLeader { leader: None },
    }
}

/// Looks at the alarms of the active sales until the node ends.
async fn tick(sales: std::sync::Weak<Sales>, rush: Rush) {
    let mut lookout = Lookout::new(rush, Instant::now());
    let mut interval = tokio::time::interval(TICK);
    interval.set_missed_tick_behavior(tokio::time::MissedTickBehavior::Delay);
    let mut last_ms = 0;
    for number in (0..RUSHED_REMIND_TICKS).cycle() {
        let is_due = number % REMIND_TICKS == 0;
        interval.tick().await;
        let Some(sales) = sales.upgrade() else { return };
        let now_ms = sales.around.clock.now_ms();
        // After a step of the clock, every timer has to be set again.
        let before_ms = std::mem::replace(&mut last_ms, now_ms);
        let has_stepped = now_ms.abs_diff(before_ms) > 1_000;
        let reminds = number == 0 || is_due && !sales.around.rush.is_on();
        let mut lacking_tasks = Vec::new();
        sales.around.active.for_each(|sale| {
            sale.tick(if has_stepped { u64::MAX - 1 } else { now_ms });
            if reminds {
                sale.remind();
            }
            if sale.shared.leader_tasks.wait() {
                lacking_tasks.push(sale.clone());
            }
        });
        if is_due {
            sales.raise_groups();
            sales
                .around
                .metrics
                .observe_rush(lookout.look(Instant::now()));
        }
        for sale in lacking_tasks {
            LeaderTasks::begin(&sale, &sales.around, &sales.supervisor).await;
        }
    }
}
