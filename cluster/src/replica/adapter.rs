//! Adapts a [`Machine`] to openraft's state machine trait. It delivers committed entries in log order without
//! interpreting them, and tracks what Raft needs: the applied log ID, the membership and the newest snapshot.

use std::io;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, Mutex, PoisonError};

use futures::future::BoxFuture;
use futures::stream::{Stream, StreamExt};
use onsale_map::{GroupId, Term};
use openraft::storage::{EntryResponder, RaftStateMachine};
use openraft::{AsyncRuntime, RaftSnapshotBuilder};
use tokio::sync::watch;
use tokio::time::{Duration, Instant};

use super::digests::Digests;
use crate::bugs::{Bug, planted};
use crate::components::WallClock;
use crate::machine::{Captured, Committed, Machine, MachineError};
use crate::metrics::GroupMetrics;
use crate::mutex::lock;
use crate::snapshot::{SnapshotFile, SnapshotStore};
use crate::types::{CommittedLeaderId, EntryPayload, LogId, Payload, SnapshotMeta, StoredMembership, Types};

/// How long to wait before a snapshot that could not be written is tried again.
const SAVE_RETRY: Duration = Duration::from_secs(1);

type Snapshot = openraft::Snapshot<CommittedLeaderId, crate::types::Membership, SnapshotFile>;

/// The adapter's state that the rest of the replica can read.
pub(crate) struct Progress {
    /// The term of the last applied entry; changes with each new leader's first entry.
    pub(crate) applied_term: watch::Sender<Term>,
    /// Bytes of entries applied since the newest snapshot was begun.
    pub(crate) bytes_since_snapshot: AtomicU64,
    /// The newest complete snapshot.
    newest: Mutex<Option<(SnapshotMeta, SnapshotFile)>>,
    metrics: GroupMetrics,
    /// Used only for the metric of the last snapshot's time.
    wall: Arc<dyn WallClock>,
    /// Whether the state machine returned an error, which a restart would repeat.
    machine_failed: AtomicBool,
}

impl Progress {
    pub(crate) fn new(
        newest: Option<(SnapshotMeta, SnapshotFile)>,
        metrics: GroupMetrics,
        wall: Arc<dyn WallClock>,
    ) -> Arc<Self> {
        // A snapshot file has no timestamp, so use the start time.
        metrics.set_snapshot_time(wall.now_ms());
        Arc::new(Progress {
            applied_term: watch::Sender::new(0),
            bytes_since_snapshot: AtomicU64::new(0),
            newest: Mutex::new(newest),
            metrics,
            wall,
            machine_failed: AtomicBool::new(false),
        })
    }

    /// Returns whether the replica stopped because of its state machine, as opposed to a disk error.
    pub(super) fn machine_failed(&self) -> bool {
        self.machine_failed.load(Ordering::Acquire)
    }

    fn fail(&self, error: MachineError) -> io::Error {
        self.machine_failed.store(true, Ordering::Release);
        io::Error::other(error)
    }

    /// Records a failure of the state machine that is wrapped in an I/O error.
    fn classify(&self, error: io::Error) -> io::Error {
        match error.downcast::<MachineError>() {
            Ok(error) => self.fail(error),
            Err(error) => error,
        }
    }

    /// Returns whether the replica has stopped, which drops all watchers.
    fn is_stopped(&self) -> bool {
        self.applied_term.is_closed()
    }

    fn newest(&self) -> Option<(SnapshotMeta, SnapshotFile)> {
        lock(&self.newest).clone()
    }

    fn set_newest(&self, meta: SnapshotMeta, file: SnapshotFile) {
        let mut newest = lock(&self.newest);
        // A slow build must not replace a newer snapshot that was installed meanwhile.
        if newest.as_ref().and_then(|(it, _)| it.last_log_id) <= meta.last_log_id {
            *newest = Some((meta, file));
            self.metrics.set_snapshot_time(self.wall.now_ms());
        }
    }
}

pub(crate) struct Adapter {
    group: GroupId,
    machine: Arc<dyn Machine>,
    store: SnapshotStore,
    progress: Arc<Progress>,
    digests: Arc<Digests>,
    applied: Option<LogId>,
    membership: StoredMembership,
}

impl Adapter {
    pub(crate) fn new(
        group: GroupId,
        machine: Arc<dyn Machine>,
        store: SnapshotStore,
        progress: Arc<Progress>,
        digests: Arc<Digests>,
    ) -> Self {
        Adapter { group, machine, store, progress, digests, applied: None, membership: StoredMembership::default() }
    }

    fn meta(&self) -> SnapshotMeta {
        SnapshotMeta { last_log_id: self.applied, last_membership: self.membership.clone() }
    }

    fn set_applied(&mut self, log_id: LogId) {
        let term = log_id.leader_id.term;
        if self.applied.is_none_or(|last| last.leader_id.term != term) {
            self.progress.applied_term.send_replace(term);
        }
        self.applied = Some(log_id);
    }
}

impl<R: AsyncRuntime> RaftStateMachine<Types<R>> for Adapter {
    type SnapshotData = SnapshotFile;
    type SnapshotBuilder = Builder;

    async fn applied_state(&mut self) -> io::Result<(Option<LogId>, StoredMembership)> {
        Ok((self.applied, self.membership.clone()))
    }

    async fn apply<S>(&mut self, mut entries: S) -> io::Result<()>
    where
        S: Stream<Item = io::Result<EntryResponder<Types<R>>>> + Unpin + Send,
    {
        while let Some(entry) = entries.next().await {
            let (entry, responder) = entry?;
            let log_id = entry.log_id;
            match entry.payload {
                EntryPayload::Normal(Payload(payload)) => {
                    let bytes = payload.len() as u64;
                    self.progress.bytes_since_snapshot.fetch_add(bytes, Ordering::Relaxed);
                    let committed =
                        Committed { group: self.group, term: log_id.leader_id.term, index: log_id.index, payload };
                    let delivered = self.machine.deliver(committed).await;
                    delivered.map_err(|error| self.progress.fail(error))?;
                }
                EntryPayload::Blank => {}
                EntryPayload::Membership(membership) => {
                    self.membership = StoredMembership::new(Some(log_id), membership);
                }
            }
            self.set_applied(log_id);
            if let Some(responder) = responder {
                responder.send(());
            }
            if self.digests.is_due(log_id.index) {
                let digested = self.request_digest().await;
                digested.map_err(|error| self.progress.fail(error))?;
            }
        }
        Ok(())
    }

    async fn try_create_snapshot_builder(&mut self, _force: bool) -> Option<Builder> {
        Some(self.builder().await)
    }

    async fn get_snapshot_builder(&mut self) -> Builder {
        self.builder().await
    }

    async fn install_snapshot(&mut self, meta: &SnapshotMeta, file: SnapshotFile) -> io::Result<()> {
        let started = Instant::now();
        let file = self.store.adopt(self.group, meta, file).await?;
        let state = file.state(self.group, meta)?;
        let restored = self.machine.restore_from(state).await;
        restored.map_err(|error| self.progress.classify(error))?;
        self.digests.clear();
        self.membership = meta.last_membership.clone();
        if let Some(last) = meta.last_log_id {
            self.set_applied(last);
        }
        let progress = &self.progress;
        progress.bytes_since_snapshot.store(0, Ordering::Relaxed);
        progress.set_newest(meta.clone(), file);
        progress.metrics.observe_snapshot_installed(started.elapsed());
        Ok(())
    }

    async fn get_current_snapshot(&mut self) -> io::Result<Option<Snapshot>> {
        let newest = self.progress.newest();
        Ok(newest.map(|(meta, snapshot)| Snapshot { meta, snapshot }))
    }
}

impl Adapter {
    pub(super) async fn request_digest(&self) -> Result<(), MachineError> {
        match self.applied {
            Some(applied) => self.digests.request(&*self.machine, applied.index).await,
            None => Ok(()),
        }
    }

    async fn begin_snapshot(&self) -> PendingState {
        // Mutation tests can enable a deliberate bug that captures the state too late.
        if planted(Bug::BarrierLate) {
            let machine = self.machine.clone();
            return Ok(Box::pin(async move {
                tokio::time::sleep(Duration::from_millis(20)).await;
                machine.capture().await?.await
            }));
        }
        self.machine.capture().await
    }

    /// Asks the machine for its state immediately. The request is a barrier in the machine's queues, so the snapshot
    /// matches exactly the entries delivered so far.
    async fn builder(&mut self) -> Builder {
        self.progress.bytes_since_snapshot.store(0, Ordering::Relaxed);
        Builder {
            started: Instant::now(),
            group: self.group,
            meta: self.meta(),
            state: Mutex::new(Some(self.begin_snapshot().await)),
            store: self.store.clone(),
            progress: self.progress.clone(),
        }
    }
}

/// A requested snapshot. It resolves to a function that encodes the captured state.
type PendingState = Result<BoxFuture<'static, Result<Captured, MachineError>>, MachineError>;

/// Waits for the machine's barriers and writes the file; entries are applied meanwhile.
pub(crate) struct Builder {
    started: Instant,
    group: GroupId,
    meta: SnapshotMeta,
    /// Taken once. The mutex exists only because openraft requires builders to be `Sync`.
    state: Mutex<Option<PendingState>>,
    store: SnapshotStore,
    progress: Arc<Progress>,
}

impl<R: AsyncRuntime> RaftSnapshotBuilder<Types<R>> for Builder {
    type SnapshotData = SnapshotFile;

    async fn build_snapshot(&mut self) -> io::Result<Snapshot> {
        let state = self.state.get_mut();
        let state = state
            .unwrap_or_else(PoisonError::into_inner)
            .take()
            .ok_or_else(|| io::Error::other("internal error: a snapshot builder was used twice"))?;
        let fail = |error| self.progress.fail(error);
        let state = state.map_err(fail)?.await.map_err(fail)?;
        let file = self.save(state).await?;
        self.progress.set_newest(self.meta.clone(), file.clone());
        self.progress.metrics.observe_snapshot_written(self.started.elapsed());
        Ok(Snapshot { meta: self.meta.clone(), snapshot: file })
    }
}

impl Builder {
    /// Writes the file, and retries until that succeeds, because openraft treats a builder's error as fatal. Nothing is
    /// at risk meanwhile, since the log still has the entries. Each attempt writes a new file, so a failed sync is
    /// never retried.
    async fn save(&self, state: Captured) -> io::Result<SnapshotFile> {
        loop {
            let saved = self.store.save(self.group, &self.meta, state.clone());
            match saved.await.map_err(|error| self.progress.classify(error)) {
                Err(error) if !self.progress.is_stopped() && !self.progress.machine_failed() => {
                    tracing::warn!(group = self.group, %error, "cannot write a snapshot: retrying");
                    tokio::time::sleep(SAVE_RETRY).await;
                }
                saved => return saved,
            }
        }
    }
}
