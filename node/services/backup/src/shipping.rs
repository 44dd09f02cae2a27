//! The backup's threads in a node: a shipper for each group that it leads, one that writes its head, one that watches the
//! store, one for upkeep, and one that starts shippers and reports the lag. The last never touches the store, so it reports
//! also when that hangs.

mod maintenance;
mod shipper;

use std::collections::btree_map::Entry;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::thread::{self, JoinHandle};
use std::time::{Duration, Instant};

use anyhow::Context as _;
use bytes::Bytes;
use cluster::types::{GroupId, ROOT_GROUP};
use cluster::{Cluster, ReplicaState};
use prometheus::Registry;
use proto::log::v1::{BackupDrill, BackupHead, BackupMark};
use tokio::runtime::Handle;

use self::shipper::Shipper;
use crate::claim::{Claim, Takeover};
use crate::lag::Goals;
use crate::layout::{self, Damage};
use crate::metrics::BackupMetrics;
use crate::reader::{read_head, read_heads};
use crate::{BackupConfig, Store, now_ms};

const LOG_TARGET: &str = "onsale::backup::shipping";

/// The time between two looks at who leads.
const LOOK_EVERY: Duration = Duration::from_millis(100);
/// The time after which the cluster's folders are written down again.
const CLAIM_EVERY: Duration = Duration::from_secs(60);
/// A failure that lasts is logged this often.
const COMPLAIN_EVERY: Duration = Duration::from_secs(60);
/// The rounds between two looks at the last drill and at the heads.
const LOOK_ROUNDS: u32 = 5;

/// The handle of a node's backup, which may be off.
pub struct Shipping(Option<(Arc<Shared>, JoinHandle<()>)>);

/// By group: a mark, and when this process began the proof of its time.
type Marks = BTreeMap<GroupId, (BackupMark, Option<Instant>)>;

/// What the threads have in common.
pub(crate) struct Shared {
    pub store: Store,
    pub cluster: Cluster,
    pub runtime: Handle,
    pub metrics: BackupMetrics,
    /// Held while a snapshot is read and written.
    pub uploading: Mutex<()>,
    pub every: Duration,
    pub keep_ms: u64,
    claim: Mutex<Option<(Claim, Instant)>>,
    /// How far this node has shipped each group.
    shipped: Mutex<Marks>,
    /// The same, as its head in the store says it.
    published: Mutex<Marks>,
    /// When the last good drill was, or the backup began.
    drilled_ms: AtomicU64,
    /// Since when the store has lacked something of any group, by the last look.
    behind_since: Mutex<Option<Instant>>,
    /// The groups whose backup needs a new snapshot.
    repairs: Mutex<BTreeSet<GroupId>>,
    /// This cluster's logs contradict the backup.
    is_diverged: AtomicBool,
    is_ending: AtomicBool,
}

impl Shipping {
    /// Starts the threads, if there is a store. Must be called on the node's runtime.
    pub fn start(
        config: &BackupConfig,
        store: Option<Store>,
        cluster: &Cluster,
        registry: &Registry,
    ) -> anyhow::Result<Shipping> {
        let metrics = BackupMetrics::new(registry)?;
        let Some(store) = store else {
            return Ok(Shipping(None));
        };
        let shared = Arc::new(Shared {
            store,
            cluster: cluster.clone(),
            runtime: Handle::current(),
            metrics,
            uploading: Mutex::default(),
            every: Duration::from_millis(config.every_ms),
            keep_ms: u64::from(config.keep_days) * 86_400_000,
            claim: Mutex::default(),
            shipped: Mutex::default(),
            published: Mutex::default(),
            drilled_ms: AtomicU64::new(now_ms()),
            behind_since: Mutex::default(),
            repairs: Mutex::default(),
            is_diverged: AtomicBool::new(false),
            is_ending: AtomicBool::new(false),
        });
        let heads = shared.spawn("backup-head", |shared| shared.write_heads())?;
        shared.spawn("backup-watch", |shared| shared.watch())?;
        shared.spawn("backup-upkeep", |shared| maintenance::run(shared))?;
        let overseer = shared.spawn("backup", |shared| shared.oversee(heads))?;
        Ok(Shipping(Some((shared, overseer))))
    }

    /// Ships what is left and ends, or gives up after `limit`.
    pub async fn finish(&self, limit: Duration) {
        let Some((shared, overseer)) = &self.0 else {
            return;
        };
        shared.is_ending.store(true, Ordering::Release);
        let until = Instant::now() + limit;
        while !overseer.is_finished() {
            if Instant::now() > until {
                return tracing::warn!(target: LOG_TARGET, "the last log entries may be missing from the backup because the store is \
                     slow");
            }
            tokio::time::sleep(LOOK_EVERY / 5).await;
        }
    }
}

impl Shared {
    /// Returns the time by which objects are dated and pruned. Like the log's, it ignores an unconfirmed gap.
    pub fn now_ms(&self) -> u64 {
        self.cluster.clock().confirmed_ms()
    }

    /// Returns the claim to the store, once the place is known to be this cluster's.
    pub fn claim(&self) -> anyhow::Result<Claim> {
        let mut known = lock(&self.claim);
        let term = self.cluster.seizure_term();
        if self.is_diverged.load(Ordering::Acquire) {
            return Err(diverged(&self.store));
        }
        if let Some((claim, since)) = &*known {
            if since.elapsed() < CLAIM_EVERY && claim.term() == term {
                return Ok(claim.clone());
            }
            self.find(claim)?;
        }
        if self.store.get(layout::DIVERGED)?.is_some() {
            return Err(diverged(&self.store));
        }
        let folders = self.runtime.block_on(self.cluster.folders());
        let is_unfinished = self.cluster.map().seizure.term < term;
        let claim = Claim::take(
            &self.store,
            &folders,
            Takeover {
                term,
                is_unfinished,
            },
        )?;
        *known = Some((claim.clone(), Instant::now()));
        Ok(claim)
    }

    /// Writes an object, if the claim still holds.
    pub fn put(&self, claim: &Claim, name: &str, bytes: Bytes) -> anyhow::Result<()> {
        self.confirm(claim)?;
        self.store.put(name, bytes)
    }

    /// Checks that the place is still the one that was claimed, and that no forced takeover has begun since. Whatever the
    /// node has read from its logs before this call then belongs to the history that the place holds.
    pub fn confirm(&self, claim: &Claim) -> anyhow::Result<()> {
        if self.is_diverged.load(Ordering::Acquire) {
            return Err(diverged(&self.store));
        }
        let terms = [self.find(claim)?.term(), self.cluster.seizure_term()];
        anyhow::ensure!(
            terms == [claim.term(); 2],
            "a site has taken over by force, so nothing more is written to {}. After the \
             takeover, set backup.to to an empty location",
            self.store
        );
        Ok(())
    }

    /// A process never claims a second place: that may be the bare folder under a volume that was unmounted.
    fn find(&self, claim: &Claim) -> anyhow::Result<Claim> {
        if let Some(found) = claim.find(&self.store)? {
            return Ok(found);
        }
        // A place that has this process's last head is the same one, and has only lost its claim.
        let published: Vec<BackupMark> = lock(&self.published)
            .values()
            .map(|(mark, _)| *mark)
            .collect();
        if !published.is_empty()
            && read_head(&self.store, &self.head_name()).is_ok_and(|head| head.marks == published)
        {
            claim.put_back(&self.store)?;
        }
        claim.find(&self.store)?.with_context(|| {
            format!(
                "{} was emptied, unmounted or replaced. Bring it back, or restart all nodes \
                 to start a new backup there",
                self.store
            )
        })
    }

    /// Notes how far a group is shipped, for the next head. `proven` is the monotonic time of the mark's `as_of_ms`.
    pub fn note(&self, mark: BackupMark, proven: Option<Instant>) {
        lock(&self.shipped).insert(mark.group_id, (mark, proven));
    }

    /// Stops all writing to the store for good, also by other nodes and after a restart. The evidence may be purged later.
    pub fn note_divergence(&self, why: String) -> anyhow::Error {
        let noted = self.store.put(layout::DIVERGED, why.clone().into());
        self.is_diverged.store(true, Ordering::Release);
        noted
            .err()
            .unwrap_or_else(|| diverged(&self.store))
            .context(why)
    }

    pub fn ask_for_snapshot(&self, group: GroupId) {
        lock(&self.repairs).insert(group);
    }

    /// Returns whether a new snapshot of a group was asked for since the last call.
    pub fn take_snapshot_request(&self, group: GroupId) -> bool {
        lock(&self.repairs).remove(&group)
    }

    fn oversee(self: &Arc<Self>, heads: JoinHandle<()>) {
        let mut shippers = BTreeMap::<GroupId, JoinHandle<()>>::new();
        let mut led_since = BTreeMap::new();
        while !self.is_ending() {
            shippers.retain(|_, thread| !thread.is_finished());
            let led = self.led();
            led_since.retain(|group, _| led.contains(group));
            for group in led {
                led_since.entry(group).or_insert_with(Instant::now);
                if let Entry::Vacant(place) = shippers.entry(group) {
                    match self.spawn("backup-log", move |shared| shared.ship(group)) {
                        Ok(thread) => drop(place.insert(thread)),
                        Err(error) => {
                            tracing::error!(target: LOG_TARGET, group, %error, "cannot start the backup of this group")
                        }
                    }
                }
            }
            self.report_ages(&led_since);
            thread::sleep(LOOK_EVERY);
        }
        for thread in shippers.into_values().chain([heads]) {
            // A panic was printed where it happened.
            let _panicked = thread.join();
        }
        Complaints::default().hear(self, self.write_head());
    }

    fn report_ages(&self, led_since: &BTreeMap<GroupId, Instant>) {
        let published = lock(&self.published).clone();
        let covered = led_since.iter().map(|(group, since)| {
            let proven = published.get(group).and_then(|(_, proven)| *proven);
            proven.map_or(*since, |proven| proven.max(*since))
        });
        let oldest = covered.chain(*lock(&self.behind_since)).min();
        self.metrics
            .lag
            .set(oldest.map_or(0.0, |at| at.elapsed().as_secs_f64()));
        let drill_age_ms = now_ms().saturating_sub(self.drilled_ms.load(Ordering::Relaxed));
        self.metrics.drill_age.set(drill_age_ms as f64 / 1e3);
    }

    fn ship(self: &Arc<Self>, group: GroupId) {
        let mut shipper = Shipper::new(Arc::clone(self), group);
        let mut complaints = Complaints::default();
        loop {
            // Committed entries are right whoever ships them, so a last round follows the end of a leadership.
            let (leads, is_last) = (self.led().contains(&group), self.is_ending());
            let shipped = shipper.round(leads);
            complaints.hear(self, shipped.with_context(|| format!("group {group}")));
            if is_last || !leads {
                return;
            }
            self.pause(self.every);
        }
    }

    fn write_heads(&self) {
        let mut complaints = Complaints::default();
        while !self.is_ending() {
            self.pause(self.every / 2);
            complaints.hear(self, self.write_head());
        }
    }

    fn head_name(&self) -> String {
        format!("{}/{}", layout::HEADS, self.cluster.node_id())
    }

    fn write_head(&self) -> anyhow::Result<()> {
        let shipped = lock(&self.shipped).clone();
        let known = lock(&self.claim).clone();
        let Some((claim, _)) = known.filter(|_| *lock(&self.published) != shipped) else {
            return Ok(());
        };
        let name = self.head_name();
        if lock(&self.published).is_empty() {
            // The head of this node's last run may be the only proof for a group that is idle.
            let earlier = read_head(&self.store, &name);
            let earlier = earlier
                .or_else(|error| error.downcast::<Damage>().map(|_| BackupHead::default()))?;
            let mut shipped = lock(&self.shipped);
            for mark in earlier.marks {
                shipped.entry(mark.group_id).or_insert((mark, None));
            }
        }
        let shipped = lock(&self.shipped).clone();
        let head = BackupHead {
            marks: shipped.values().map(|(mark, _)| *mark).collect(),
        };
        self.put(&claim, &name, layout::seal(&name, &head))?;
        *lock(&self.published) = shipped;
        Ok(())
    }

    fn watch(&self) {
        let (mut complaints, mut goals) = (Complaints::default(), Goals::default());
        while !self.is_ending() {
            let map = self.cluster.map();
            // A standby may have a place of its own, which stays empty until its site takes over.
            if !self.cluster.ready() || map.is_standby(self.cluster.node_id()) {
                (goals, *lock(&self.behind_since)) = (Goals::default(), None);
            } else {
                let groups = map.groups.keys().chain([&ROOT_GROUP]);
                let mut committed: BTreeMap<GroupId, u64> =
                    groups.map(|group| (*group, 0)).collect();
                committed.extend(
                    self.cluster
                        .status()
                        .iter()
                        .map(|it| (it.group, it.committed)),
                );
                let now = Instant::now();
                let heads = read_heads(&self.store).map(|(heads, _)| heads);
                *lock(&self.behind_since) =
                    goals.look(now, &committed, heads.as_deref().unwrap_or_default());
                complaints.hear(self, heads.map(drop));
            }
            if self.cluster.ready() {
                complaints.hear(self, self.read_drill());
            }
            self.pause(self.every * LOOK_ROUNDS);
        }
    }

    fn read_drill(&self) -> anyhow::Result<()> {
        let begun_ms = self.claim()?.begun_ms();
        let at_ms = match self.store.get(layout::DRILL)? {
            Some(bytes) => layout::unseal::<BackupDrill>(layout::DRILL, &bytes)?.at_ms,
            None => begun_ms,
        };
        self.drilled_ms.store(at_ms, Ordering::Relaxed);
        Ok(())
    }

    pub fn led(&self) -> Vec<GroupId> {
        let all = self.cluster.status().into_iter();
        let led = all.filter(|status| status.state == ReplicaState::Leader);
        led.map(|status| status.group).collect()
    }

    pub fn is_ending(&self) -> bool {
        self.is_ending.load(Ordering::Acquire)
    }

    /// Sleeps, unless the node ends meanwhile.
    pub fn pause(&self, time: Duration) {
        let until = Instant::now() + time;
        while let Some(left) = until.checked_duration_since(Instant::now())
            && !self.is_ending()
        {
            thread::sleep(left.min(LOOK_EVERY));
        }
    }

    fn spawn(
        self: &Arc<Self>,
        name: &str,
        work: impl FnOnce(&Arc<Shared>) + Send + 'static,
    ) -> std::io::Result<JoinHandle<()>> {
        let shared = Arc::clone(self);
        let thread = thread::Builder::new().name(name.into());
        thread.spawn(move || work(&shared))
    }
}

/// Counts the failures of one thread, and logs some.
#[derive(Default)]
pub(crate) struct Complaints(Option<Instant>);

impl Complaints {
    pub fn hear(&mut self, shared: &Shared, outcome: anyhow::Result<()>) {
        let Err(error) = outcome else { return };
        shared.metrics.failures.inc();
        if self.0.is_none_or(|at| at.elapsed() > COMPLAIN_EVERY) {
            self.0 = Some(Instant::now());
            tracing::error!(target: LOG_TARGET, why = format!("{error:#}"), "the backup failed");
        }
    }
}

fn diverged(store: &Store) -> anyhow::Error {
    anyhow::anyhow!(
        "{store} contains log entries that this cluster does not have, so the backup has \
         stopped. If the cluster runs on older copies of its data, set backup.to to an \
         empty location. If it has its newest data back, delete `{}` from the backup and \
         restart the nodes",
        layout::DIVERGED
    )
}

pub(crate) fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}
