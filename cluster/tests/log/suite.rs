//! Runs openraft's test suite for log stores, with the minimal state machine that it requires.

use std::io;
use std::sync::Arc;

use futures::{Stream, StreamExt};
use onsale_cluster::disk::memory::{Faults, MemoryDisk};
use onsale_cluster::types::{LogId, StoredMembership, Types, Vote};
use openraft::impls::TokioRuntime;
use openraft::storage::{EntryResponder, RaftLogStorage, RaftSnapshotBuilder, RaftStateMachine, StorageHelper};
use openraft::testing::log::{StoreBuilder, Suite};
use openraft::type_config::alias::{SnapshotMetaOf, SnapshotOf};
use openraft::{EntryPayload, StorageError};
use tokio::sync::Mutex;

use crate::log::support::{Store, append, entries, log_config, log_id, open};

type Raft = Types<TokioRuntime>;

/// Tracks only Raft's own metadata.
#[derive(Clone, Default)]
struct State {
    applied: Option<LogId>,
    membership: StoredMembership,
    snapshot: Option<SnapshotOf<Raft, ()>>,
}

impl RaftSnapshotBuilder<Raft> for Machine {
    type SnapshotData = ();

    async fn build_snapshot(&mut self) -> io::Result<SnapshotOf<Raft, ()>> {
        let mut state = self.0.lock().await;
        let meta = SnapshotMetaOf::<Raft> { last_log_id: state.applied, last_membership: state.membership.clone() };
        let snapshot = SnapshotOf::<Raft, ()> { meta, snapshot: () };
        state.snapshot = Some(snapshot.clone());
        Ok(snapshot)
    }
}

#[derive(Clone, Default)]
struct Machine(Arc<Mutex<State>>);

impl RaftStateMachine<Raft> for Machine {
    type SnapshotData = ();
    type SnapshotBuilder = Self;

    async fn applied_state(&mut self) -> io::Result<(Option<LogId>, StoredMembership)> {
        let state = self.0.lock().await;
        Ok((state.applied, state.membership.clone()))
    }

    async fn apply<S>(&mut self, mut entries: S) -> io::Result<()>
    where
        S: Stream<Item = io::Result<EntryResponder<Raft>>> + Unpin + Send,
    {
        while let Some(entry) = entries.next().await {
            let (entry, responder) = entry?;
            let mut state = self.0.lock().await;
            state.applied = Some(entry.log_id);
            if let EntryPayload::Membership(membership) = entry.payload {
                state.membership = StoredMembership::new(Some(entry.log_id), membership);
            }
            if let Some(responder) = responder {
                responder.send(());
            }
        }
        Ok(())
    }

    async fn get_snapshot_builder(&mut self) -> Self {
        self.clone()
    }

    async fn install_snapshot(&mut self, meta: &SnapshotMetaOf<Raft>, snapshot: ()) -> io::Result<()> {
        let mut state = self.0.lock().await;
        state.applied = meta.last_log_id;
        state.membership = meta.last_membership.clone();
        state.snapshot = Some(SnapshotOf::<Raft, ()> { meta: meta.clone(), snapshot });
        Ok(())
    }

    async fn get_current_snapshot(&mut self) -> io::Result<Option<SnapshotOf<Raft, ()>>> {
        Ok(self.0.lock().await.snapshot.clone())
    }
}

/// Builds a fresh log for each test of the suite.
struct Builder {
    cache_bytes: usize,
}

impl StoreBuilder<Raft, Store, Machine> for Builder {
    async fn build(&self) -> Result<((), Store, Machine), StorageError<Raft>> {
        let mut config = log_config(8 * 1024);
        config.cache_bytes = self.cache_bytes;
        let log = open(MemoryDisk::new(1).attach(), config).await.unwrap();
        Ok(((), log.group(3), Machine::default()))
    }
}

#[tokio::test(start_paused = true)]
async fn openrafts_suite_passes() {
    let cache_bytes = 1 << 20;
    Suite::test_all(Builder { cache_bytes }).await.unwrap();
}

#[tokio::test(start_paused = true)]
async fn openrafts_suite_passes_without_a_cache() {
    Suite::test_all(Builder { cache_bytes: 0 }).await.unwrap();
}

/// Openraft truncates a conflicting log and installs a snapshot. The power fails before the log's next write.
#[tokio::test(start_paused = true)]
async fn snapshot_after_a_truncation_survives_a_power_cut() {
    for seed in 0..16 {
        let disk = MemoryDisk::new(seed);
        let log = open(disk.attach(), log_config(64 << 10)).await.unwrap();
        let mut store: Store = log.group(1);
        append(&mut store, entries(1, 1, 10)).await.unwrap();
        store.save_vote(&Vote::new(2, 2)).await.unwrap();
        disk.set_faults(Faults { sync_ms: Some(5..6), ..Faults::default() });
        store.truncate_after(Some(log_id(1, 4))).await.unwrap();
        // The snapshot is synced separately, and may become durable before the log's next write.
        let mut machine = Machine::default();
        let meta =
            SnapshotMetaOf::<Raft> { last_log_id: Some(log_id(2, 5)), last_membership: StoredMembership::default() };
        machine.install_snapshot(&meta, ()).await.unwrap();
        disk.crash();

        let log = open(disk.attach(), log_config(64 << 10)).await.unwrap();
        let mut store: Store = log.group(1);
        let mut helper = StorageHelper::new(&mut store, &mut machine).with_id(1);
        if let Err(error) = helper.get_initial_state().await {
            panic!("seed {seed}: it does not start: {error}");
        }
    }
}
