//! Runs the continuous backup on a node's own threads:
//!
//! - A *shipper* for each group that the node leads uploads its log and snapshots.
//! - One thread writes the node's *head*, which has a *mark* for each group that says how far it has been shipped.
//! - One thread monitors the store, and one does maintenance.
//! - A supervisor starts shippers and reports the lag. Its loop never touches the store, so it works while that hangs.
//!
//! The *claim* is the object that names the cluster which owns the store. It is checked before shipped data is written.
//! A *drill* is a test restore.

mod maintenance;
mod plain_objects;
mod shipper;
mod uploads;

use std::collections::btree_map::Entry;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, Mutex};
use std::thread::{self, JoinHandle};
use std::time::{Duration, Instant};

use anyhow::{Context as _, Result};
use bytes::Bytes;
use onsale_cluster::{Cluster, ReplicaState};
use onsale_log::v1::{BackupDrill, BackupHead, BackupMark};
use onsale_map::{CollectMap as _, GroupId, ROOT_GROUP};
use onsale_units::lock;
use tokio::runtime::Handle;

use self::shipper::Shipper;
use crate::claim::{Claim, Takeover};
use crate::lag::LagTracker;
use crate::layout::{self, Damage};
use crate::metrics::BackupMetrics;
use crate::reader::{read_head, read_heads};
use crate::{BackupConfig, Plaintext, Store, now_ms};

/// How often the threads check for changes of leadership and for shutdown.
const POLL_INTERVAL: Duration = Duration::from_millis(100);
/// How often the claim is updated with the cluster's data directories.
const CLAIM_INTERVAL: Duration = Duration::from_secs(60);
/// A persistent failure is logged this often.
const LOG_INTERVAL: Duration = Duration::from_secs(60);
/// The number of shipping rounds between reads of the last drill and the heads.
const MONITOR_ROUNDS: u32 = 5;

pub(crate) struct Shipping {
    shared: Arc<Shared>,
    supervisor: JoinHandle<()>,
}

/// Each group's mark, and the monotonic time up to which it is complete: when its leader's read barrier began.
type Marks = BTreeMap<GroupId, (BackupMark, Option<Instant>)>;

/// What a node has seen of its store.
#[derive(Clone, Default)]
pub(crate) struct Observed {
    pub marks: Vec<BackupMark>,
    pub drill_ms: Option<u64>,
    /// The last error, and its time.
    pub failure: Option<(String, u64)>,
}

pub(crate) struct Shared {
    pub store: Store,
    pub cluster: Cluster,
    pub runtime: Handle,
    pub metrics: BackupMetrics,
    /// Held while a snapshot is read and written.
    pub uploading: Mutex<()>,
    pub interval: Duration,
    pub keep_ms: u64,
    claim: Mutex<Option<(Claim, Instant)>>,
    observed: Mutex<Observed>,
    /// How far this node has shipped each group.
    shipped: Mutex<Marks>,
    /// The value of `shipped` that was last written to the node's head.
    published: Mutex<Marks>,
    /// The time of the last successful drill, or else of the backup's start.
    last_drill_ms: AtomicU64,
    /// Since when the store has been behind for any group, as of the last check.
    behind_since: Mutex<Option<Instant>>,
    /// The groups whose backup needs a new snapshot.
    repairs: Mutex<BTreeSet<GroupId>>,
    stored_uploads: Mutex<uploads::StoredUploads>,
    /// This cluster's logs contradict the backup.
    is_diverged: AtomicBool,
    is_stopping: AtomicBool,
}

impl Shipping {
    /// Starts the threads. Must be called on the node's runtime.
    pub(crate) fn launch(
        config: &BackupConfig,
        store: Store,
        cluster: &Cluster,
        metrics: BackupMetrics,
    ) -> Result<Shipping> {
        let shared = Arc::new(Shared {
            store,
            cluster: cluster.clone(),
            runtime: Handle::current(),
            metrics,
            uploading: Mutex::default(),
            interval: Duration::from_millis(config.every_ms),
            keep_ms: u64::from(config.keep_days) * 86_400_000,
            claim: Mutex::default(),
            observed: Mutex::default(),
            shipped: Mutex::default(),
            published: Mutex::default(),
            last_drill_ms: AtomicU64::new(now_ms()),
            behind_since: Mutex::default(),
            repairs: Mutex::default(),
            stored_uploads: Mutex::default(),
            is_diverged: AtomicBool::new(false),
            is_stopping: AtomicBool::new(false),
        });
        let heads = shared.spawn("backup-head", |shared| shared.write_heads())?;
        shared.spawn("backup-watch", |shared| shared.monitor())?;
        shared.spawn("backup-upkeep", |shared| maintenance::run(shared))?;
        let supervisor = shared.spawn("backup", |shared| shared.supervise(heads))?;
        Ok(Shipping { shared, supervisor })
    }

    pub(crate) fn observed(&self) -> Observed {
        let mut observed = lock(&self.shared.observed).clone();
        observed.marks.extend(lock(&self.shared.published).values().map(|(mark, _)| *mark));
        observed
    }

    /// Ships the remaining entries and stops, or gives up after `limit`.
    pub async fn finish(&self, limit: Duration) {
        self.shared.is_stopping.store(true, Ordering::Release);
        let deadline = Instant::now() + limit;
        while !self.supervisor.is_finished() {
            if Instant::now() > deadline {
                return tracing::warn!("the last log entries may be missing from the backup because the store is slow");
            }
            tokio::time::sleep(POLL_INTERVAL / 5).await;
        }
    }
}

impl Shared {
    /// Returns the time by which objects are dated and pruned. Like the log's time, it ignores a jump of the clock
    /// until that is confirmed.
    pub fn now_ms(&self) -> u64 {
        self.cluster.clock().confirmed_ms()
    }

    /// Returns the claim, which proves that the store belongs to this cluster.
    pub fn claim(&self) -> Result<Claim> {
        let mut cached = lock(&self.claim);
        let term = self.cluster.takeover_term();
        if self.is_diverged.load(Ordering::Acquire) {
            return Err(diverged(&self.store));
        }
        if let Some((claim, since)) = &*cached {
            if since.elapsed() < CLAIM_INTERVAL && claim.term() == term {
                return Ok(claim.clone());
            }
            self.reload_claim(claim)?;
        }
        if self.store.get(layout::DIVERGED)?.is_some() {
            return Err(diverged(&self.store));
        }
        let dirs = self.runtime.block_on(self.cluster.incarnations());
        let takeover = Takeover {
            term,
            // The map records a forced takeover only when it has finished.
            is_unfinished: self.cluster.map().fencing.term < term,
        };
        let claim = Claim::acquire(&self.store, &dirs, takeover)?;
        *cached = Some((claim.clone(), Instant::now()));
        Ok(claim)
    }

    /// Writes an object, if the claim still holds.
    pub fn put(&self, claim: &Claim, name: &str, bytes: Bytes) -> Result<()> {
        self.verify_claim(claim)?;
        self.store.put(name, bytes)
    }

    /// Checks that the store is still the claimed one, and that no forced takeover has begun since. Everything that the
    /// node read from its logs before this call then belongs to the store's history.
    pub(crate) fn verify_claim(&self, claim: &Claim) -> Result<()> {
        if self.is_diverged.load(Ordering::Acquire) {
            return Err(diverged(&self.store));
        }
        // A forced takeover raises the term. Both the store and this cluster must still be at the claim's term.
        let terms = [self.reload_claim(claim)?.term(), self.cluster.takeover_term()];
        anyhow::ensure!(
            terms == [claim.term(); 2],
            "a site has taken over by force, so nothing more is written to {}",
            self.store
        );
        Ok(())
    }

    /// Reads the claim again, and fails if the store has been replaced. Claiming it afresh would be unsafe, because an
    /// empty store might be the mount point of an unmounted volume.
    fn reload_claim(&self, claim: &Claim) -> Result<Claim> {
        if let Some(stored) = claim.reload(&self.store)? {
            return Ok(stored);
        }
        // A store that has this process's last head is the same store, and has only lost its claim.
        let published = Vec::from_iter(lock(&self.published).values().map(|(mark, _)| *mark));
        if !published.is_empty() && read_head(&self.store, &self.head_name()).is_ok_and(|head| head.marks == published)
        {
            claim.rewrite_if_missing(&self.store)?;
        }
        claim.reload(&self.store)?.with_context(|| {
            format!(
                "{} was emptied, unmounted or replaced. Bring it back, or restart all nodes \
                 to start a new backup there",
                self.store
            )
        })
    }

    /// Records how far a group is shipped, for the next head. `proved_at` is the monotonic time of the mark's
    /// `as_of_ms`.
    pub(crate) fn set_mark(&self, mark: BackupMark, proved_at: Option<Instant>) {
        lock(&self.shipped).insert(mark.group_id, (mark, proved_at));
    }

    /// Permanently stops all nodes from writing to the store. This is persisted, because the log entries that show the
    /// divergence may be purged later.
    pub(crate) fn mark_diverged(&self, reason: String) -> anyhow::Error {
        let result = self.store.put(layout::DIVERGED, reason.clone().into());
        self.is_diverged.store(true, Ordering::Release);
        let error = result.err().unwrap_or_else(|| diverged(&self.store));
        error.context(reason)
    }

    pub(crate) fn request_snapshot(&self, group: GroupId) {
        lock(&self.repairs).insert(group);
    }

    /// Returns whether a new snapshot of a group was asked for since the last call.
    pub(crate) fn take_snapshot_request(&self, group: GroupId) -> bool {
        lock(&self.repairs).remove(&group)
    }

    fn supervise(self: &Arc<Self>, heads: JoinHandle<()>) {
        let mut shippers = BTreeMap::<GroupId, JoinHandle<()>>::new();
        let mut led_since = BTreeMap::new();
        while !self.is_stopping() {
            shippers.retain(|_, thread| !thread.is_finished());
            let led_groups = self.led_groups();
            led_since.retain(|group, _| led_groups.contains(group));
            for group in led_groups {
                led_since.entry(group).or_insert_with(Instant::now);
                if let Entry::Vacant(slot) = shippers.entry(group) {
                    match self.spawn("backup-log", move |shared| shared.ship(group)) {
                        Ok(thread) => drop(slot.insert(thread)),
                        Err(error) => tracing::error!(group, %error, "cannot start the backup of this group"),
                    }
                }
            }
            self.report_ages(&led_since);
            thread::sleep(POLL_INTERVAL);
        }
        for thread in shippers.into_values().chain([heads]) {
            // A panic was printed where it happened.
            let _panicked = thread.join();
        }
        ErrorLog::default().record(self, self.write_head());
    }

    /// Updates the lag and drill-age metrics. For a group that this node leads, the lag counts from its last published
    /// mark, or from when the node became its leader if that is later.
    fn report_ages(&self, led_since: &BTreeMap<GroupId, Instant>) {
        let published = lock(&self.published).clone();
        let covered = led_since.iter().map(|(group, since)| {
            let proved_at = published.get(group).and_then(|(_, proved_at)| *proved_at);
            proved_at.map_or(*since, |proved_at| proved_at.max(*since))
        });
        // The lag is that of the group furthest behind, including those that the monitor saw lagging in the store.
        let oldest = covered.chain(*lock(&self.behind_since)).min();
        self.metrics.lag.set(oldest.map_or(0.0, |at| at.elapsed().as_secs_f64()));
        let drill_age_ms = now_ms().saturating_sub(self.last_drill_ms.load(Ordering::Relaxed));
        self.metrics.drill_age.set(drill_age_ms as f64 / 1e3);
        self.metrics.awaits_key.set((self.store.plaintext() == Some(Plaintext::Continued)).into());
    }

    fn ship(self: &Arc<Self>, group: GroupId) {
        let mut shipper = Shipper::new(Arc::clone(self), group);
        let mut errors = ErrorLog::default();
        loop {
            // Any node may ship committed entries, so one last round follows the loss of leadership.
            let (leads, is_last) = (self.led_groups().contains(&group), self.is_stopping());
            let result = shipper.ship_committed(leads);
            errors.record(self, result.with_context(|| format!("group {group}")));
            if is_last || !leads {
                return;
            }
            self.pause(self.interval);
        }
    }

    fn write_heads(&self) {
        let mut errors = ErrorLog::default();
        while !self.is_stopping() {
            self.pause(self.interval / 2);
            errors.record(self, self.write_head());
        }
    }

    fn head_name(&self) -> String {
        format!("{}/{}", layout::HEADS, self.cluster.node_id())
    }

    /// Writes the node's head, if the store is claimed and any mark has changed.
    fn write_head(&self) -> Result<()> {
        let shipped = lock(&self.shipped).clone();
        let cached = lock(&self.claim).clone();
        let Some((claim, _)) = cached.filter(|_| *lock(&self.published) != shipped) else {
            return Ok(());
        };
        let name = self.head_name();
        if lock(&self.published).is_empty() {
            // On the first write, carry over the marks from this node's previous run. For an idle group, they may be
            // the only record of how far it is backed up. A damaged head counts as empty.
            let previous = read_head(&self.store, &name);
            let previous = previous.or_else(|error| error.downcast::<Damage>().map(|_| BackupHead::default()))?;
            let mut shipped = lock(&self.shipped);
            for mark in previous.marks {
                shipped.entry(mark.group_id).or_insert((mark, None));
            }
        }
        let shipped = lock(&self.shipped).clone();
        let head = BackupHead { marks: shipped.values().map(|(mark, _)| *mark).collect() };
        self.put(&claim, &name, layout::encode(&name, &head))?;
        *lock(&self.published) = shipped;
        Ok(())
    }

    fn monitor(&self) {
        let (mut errors, mut lag) = (ErrorLog::default(), LagTracker::default());
        while !self.is_stopping() {
            let map = self.cluster.map();
            // A standby may have its own store, which stays empty until its site takes over.
            if !self.cluster.ready() || map.is_standby(self.cluster.node_id()) {
                (lag, *lock(&self.behind_since)) = (LagTracker::default(), None);
            } else {
                let groups = map.groups.keys().chain([&ROOT_GROUP]);
                let local = self.cluster.status().into_iter().map(|status| (status.group, status.committed));
                let committed = groups.map(|group| (*group, 0)).chain(local).collect_map();
                let now = Instant::now();
                let heads = read_heads(&self.store).map(|(heads, _)| heads);
                *lock(&self.behind_since) = lag.update(now, &committed, heads.as_deref().unwrap_or_default());
                errors.record(self, heads.map(|heads| lock(&self.observed).marks = heads));
            }
            if self.cluster.ready() {
                errors.record(self, self.read_drill());
            }
            self.pause(self.interval * MONITOR_ROUNDS);
        }
    }

    fn read_drill(&self) -> Result<()> {
        let started_ms = self.claim()?.started_ms();
        let drill = self.store.get(layout::DRILL)?.map(|it| layout::decode::<BackupDrill>(layout::DRILL, &it));
        let drill_ms = drill.transpose()?.map(|it| it.at_ms);
        lock(&self.observed).drill_ms = drill_ms;
        self.last_drill_ms.store(drill_ms.unwrap_or(started_ms), Ordering::Relaxed);
        Ok(())
    }

    pub fn led_groups(&self) -> Vec<GroupId> {
        let led_groups = self.cluster.status().into_iter().filter(|status| status.state == ReplicaState::Leader);
        led_groups.map(|status| status.group).collect()
    }

    pub fn is_stopping(&self) -> bool {
        self.is_stopping.load(Ordering::Acquire)
    }

    /// Sleeps, but returns early at shutdown.
    pub fn pause(&self, time: Duration) {
        let deadline = Instant::now() + time;
        while let Some(left) = deadline.checked_duration_since(Instant::now())
            && !self.is_stopping()
        {
            thread::sleep(left.min(POLL_INTERVAL));
        }
    }

    fn spawn(
        self: &Arc<Self>,
        name: &str,
        work: impl FnOnce(&Arc<Shared>) + Send + 'static,
    ) -> std::io::Result<JoinHandle<()>> {
        let shared = Arc::clone(self);
        thread::Builder::new().name(name.into()).spawn(move || work(&shared))
    }
}

/// Counts the failures of one thread, and logs them at a limited rate.
#[derive(Default)]
pub(crate) struct ErrorLog {
    logged_at: Option<Instant>,
}

impl ErrorLog {
    pub fn record(&mut self, shared: &Shared, outcome: Result<()>) {
        let Err(error) = outcome else { return };
        shared.metrics.failures.inc();
        lock(&shared.observed).failure = Some((format!("{error:#}"), shared.now_ms()));
        if self.logged_at.is_none_or(|at| at.elapsed() > LOG_INTERVAL) {
            self.logged_at = Some(Instant::now());
            tracing::error!(why = format!("{error:#}"), "the backup failed");
        }
    }
}

fn diverged(store: &Store) -> anyhow::Error {
    anyhow::anyhow!(
        "{store} contains log entries that this cluster does not have, so the backup has \
         stopped. If the cluster runs on older copies of its data, set backup.to to an \
         empty location. If it has its newest data back, delete `{}` from the backup and restart the nodes",
        layout::DIVERGED
    )
}
