//! The backup's threads in a node: a shipper for each group that it leads, one that writes its head, one that keeps
//! house, and one that starts shippers and tells the lag. The last never touches the store, so it tells also when that hangs.

use std::collections::BTreeMap;
use std::collections::btree_map::Entry;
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

use super::claim::{Claim, Takeover};
use super::metrics::BackupMetrics;
use super::reader::read_heads;
use super::shipper::Shipper;
use super::{Backup, BackupConfig, Store, layout, now_ms, retention};

/// The time between two looks at who leads.
const LOOK_EVERY: Duration = Duration::from_millis(100);
/// The time after which the cluster's folders are written down again.
const CLAIM_EVERY: Duration = Duration::from_secs(60);
const RETENTION_EVERY: Duration = Duration::from_secs(3_600);
/// A failure that lasts is logged this often.
const COMPLAIN_EVERY: Duration = Duration::from_secs(60);
/// The rounds between two looks at the last drill and at the heads.
const LOOK_ROUNDS: u32 = 5;

/// The handle of a node's backup, which may be off.
pub struct Shipping(Option<(Arc<Shared>, JoinHandle<()>)>);

/// What the threads have in common.
pub(super) struct Shared {
    pub store: Store,
    pub cluster: Cluster,
    pub runtime: Handle,
    pub metrics: BackupMetrics,
    /// Held while a snapshot is read and written.
    pub uploading: Mutex<()>,
    every: Duration,
    keep_ms: u64,
    claim: Mutex<Option<(Claim, Instant)>>,
    /// How far this node has shipped each group.
    shipped: Mutex<BTreeMap<GroupId, BackupMark>>,
    /// The same, as its head in the store says it.
    published: Mutex<Vec<BackupMark>>,
    /// When the last good drill was, or the backup began.
    drilled_ms: AtomicU64,
    /// The worst lag of all groups, when this node led the root group and looked last.
    others_lag_ms: AtomicU64,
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
            others_lag_ms: AtomicU64::new(0),
            is_ending: AtomicBool::new(false),
        });
        let heads = shared.spawn("backup-head", |shared| shared.write_heads())?;
        shared.spawn("backup-house", |shared| shared.keep_house())?;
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
                return tracing::warn!("the backup may lack the last entries: its store is slow");
            }
            tokio::time::sleep(LOOK_EVERY / 5).await;
        }
    }
}

impl Shared {
    /// Returns the claim to the store, once the place is known to be this cluster's.
    pub fn claim(&self) -> anyhow::Result<Claim> {
        let mut known = lock(&self.claim);
        let term = self.cluster.seizure_term();
        if let Some((claim, since)) = &*known {
            if since.elapsed() < CLAIM_EVERY && claim.term() == term {
                return Ok(claim.clone());
            }
            self.find(claim)?;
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
    fn confirm(&self, claim: &Claim) -> anyhow::Result<()> {
        let terms = [self.find(claim)?.term(), self.cluster.seizure_term()];
        anyhow::ensure!(
            terms == [claim.term(); 2],
            "a site has taken over by force, and {} is left as it is: after that, name an empty place as backup.to",
            self.store
        );
        Ok(())
    }

    /// A process never claims a second place: that may be the bare folder under a volume that was unmounted.
    fn find(&self, claim: &Claim) -> anyhow::Result<Claim> {
        claim.find(&self.store)?.with_context(|| {
            format!(
                "{} was emptied, unmounted or exchanged: bring it back, or restart all nodes to begin a new backup there",
                self.store
            )
        })
    }

    /// Notes how far a group is shipped, for the next head.
    pub fn note(&self, mark: BackupMark) {
        lock(&self.shipped).insert(mark.group_id, mark);
    }

    fn oversee(self: &Arc<Self>, heads: JoinHandle<()>) {
        let mut shippers = BTreeMap::<GroupId, JoinHandle<()>>::new();
        let mut led_since_ms = BTreeMap::new();
        while !self.is_ending() {
            shippers.retain(|_, thread| !thread.is_finished());
            let (led, now_ms) = (self.led(), now_ms());
            led_since_ms.retain(|group, _| led.contains(group));
            for group in led {
                led_since_ms.entry(group).or_insert(now_ms);
                if let Entry::Vacant(place) = shippers.entry(group) {
                    match self.spawn("backup-log", move |shared| shared.ship(group)) {
                        Ok(thread) => drop(place.insert(thread)),
                        Err(error) => tracing::error!(group, %error, "the group is not backed up"),
                    }
                }
            }
            self.tell_ages(&led_since_ms, now_ms);
            thread::sleep(LOOK_EVERY);
        }
        for thread in shippers.into_values().chain([heads]) {
            // A panic was printed where it happened.
            let _panicked = thread.join();
        }
        Complaints::default().hear(self, self.write_head());
    }

    fn tell_ages(&self, led_since_ms: &BTreeMap<GroupId, u64>, now_ms: u64) {
        let mut covered_ms = led_since_ms.clone();
        for mark in lock(&self.published).iter() {
            if let Some(at_ms) = covered_ms.get_mut(&mark.group_id) {
                *at_ms = mark.as_of_ms.max(*at_ms);
            }
        }
        let age_s = |at_ms: u64| now_ms.saturating_sub(at_ms) as f64 / 1e3;
        let oldest_ms = covered_ms.into_values().min();
        let others_s = self.others_lag_ms.load(Ordering::Relaxed) as f64 / 1e3;
        self.metrics
            .lag
            .set(oldest_ms.map_or(0.0, age_s).max(others_s));
        let drilled_ms = self.drilled_ms.load(Ordering::Relaxed);
        self.metrics.drill_age.set(age_s(drilled_ms));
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

    fn write_head(&self) -> anyhow::Result<()> {
        let marks: Vec<BackupMark> = lock(&self.shipped).values().copied().collect();
        let known = lock(&self.claim).clone();
        let Some((claim, _)) = known.filter(|_| *lock(&self.published) != marks) else {
            return Ok(());
        };
        let name = format!("{}/{}", layout::HEADS, self.cluster.node_id());
        if lock(&self.published).is_empty()
            && let Some(bytes) = self.store.get(&name)?
        {
            // The head of this node's last run may be the only proof for a group that is idle.
            let earlier = layout::unseal::<BackupHead>(&name, &bytes).unwrap_or_default();
            let mut shipped = lock(&self.shipped);
            for mark in earlier.marks {
                shipped.entry(mark.group_id).or_insert(mark);
            }
        }
        let head = BackupHead {
            marks: lock(&self.shipped).values().copied().collect(),
        };
        self.put(&claim, &name, layout::seal(&name, &head))?;
        *lock(&self.published) = head.marks;
        Ok(())
    }

    fn keep_house(&self) {
        let mut complaints = Complaints::default();
        let mut shortened: Option<Instant> = None;
        let begun_ms = now_ms();
        while !self.is_ending() {
            if !self.cluster.ready() {
                self.pause(self.every);
                continue;
            }
            complaints.hear(self, self.read_drill());
            complaints.hear(self, self.read_lag(begun_ms));
            let is_due = shortened.is_none_or(|at| at.elapsed() > RETENTION_EVERY);
            if is_due && self.led().contains(&ROOT_GROUP) {
                shortened = Some(Instant::now());
                complaints.hear(self, self.shorten().context("backup.keep_days is not kept"));
            }
            self.pause(self.every * LOOK_ROUNDS);
        }
    }

    /// On the root group's leader: finds the lag of all groups in the store. A group may have no leader, or one that writes to
    /// another place of the same name.
    fn read_lag(&self, begun_ms: u64) -> anyhow::Result<()> {
        let mut lag_ms = 0;
        if self.led().contains(&ROOT_GROUP) {
            let (now_ms, (heads, _)) = (now_ms(), read_heads(&self.store)?);
            for group in self.cluster.map().groups.keys() {
                let marks = heads.iter().filter(|mark| mark.group_id == *group);
                let as_of_ms = marks.map(|mark| mark.as_of_ms).fold(begun_ms, u64::max);
                lag_ms = lag_ms.max(now_ms.saturating_sub(as_of_ms));
            }
        }
        self.others_lag_ms.store(lag_ms, Ordering::Relaxed);
        Ok(())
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

    fn shorten(&self) -> anyhow::Result<()> {
        let claim = self.claim()?;
        let backup = Backup::of(self.store.clone())?;
        self.confirm(&claim)?;
        let deleted = retention::enforce(&backup, now_ms().saturating_sub(self.keep_ms))?;
        if deleted > 0 {
            tracing::info!(deleted, "old objects of the backup are deleted");
        }
        Ok(())
    }

    fn led(&self) -> Vec<GroupId> {
        let all = self.cluster.status().into_iter();
        let led = all.filter(|status| status.state == ReplicaState::Leader);
        led.map(|status| status.group).collect()
    }

    fn is_ending(&self) -> bool {
        self.is_ending.load(Ordering::Acquire)
    }

    /// Sleeps, unless the node ends meanwhile.
    fn pause(&self, time: Duration) {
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
struct Complaints(Option<Instant>);

impl Complaints {
    fn hear(&mut self, shared: &Shared, outcome: anyhow::Result<()>) {
        let Err(error) = outcome else { return };
        shared.metrics.failures.inc();
        if self.0.is_none_or(|at| at.elapsed() > COMPLAIN_EVERY) {
            self.0 = Some(Instant::now());
            tracing::error!(why = format!("{error:#}"), "the backup fails");
        }
    }
}

pub(super) fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}
