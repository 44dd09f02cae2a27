//! Replays a group's log from a backup into the state machine that a node would use, and verifies every recorded
//! digest.
//!
//! The machine is never the leader, so it proposes no commands and makes no external calls.

use std::sync::Arc;

use anyhow::{Context as _, Result, ensure};
use async_trait::async_trait;
use bytes::Bytes;
use onsale_actors::archive::Archive;
use onsale_actors::clock::DisciplinedClock;
use onsale_actors::faults::Faults;
use onsale_actors::metrics::SaleMetrics;
use onsale_actors::{SaleMachines, Sales};
use onsale_cluster::group::{BarrierFailure, Group, Leadership, ProposeReply};
use onsale_cluster::machine::{Committed, Machine, Machines as _};
use onsale_cluster::restore::StandaloneRoot;
use onsale_core::ids::SaleId;
use onsale_log::v1 as log;
use onsale_map::{GroupId, ROOT_GROUP, Term};
use prometheus::Registry;
use prost::Message as _;

use crate::scratch::Scratch;
use crate::{Backup, Entries, Item, ReplayStart, base};

pub struct Playback {
    group: GroupId,
    machine: Arc<dyn Machine>,
    sales: Option<Arc<Sales>>,
    scratch: Scratch,
    /// Holds the cluster map, if this is the root group.
    pub root: StandaloneRoot,
    items: std::iter::Peekable<Entries>,
    /// The index of the last entry or snapshot that the machine was given.
    pub index: u64,
    pub entries: u64,
    pub digests: u64,
}

/// Starts sale actors whose clock is never set, so that they decide nothing by themselves.
pub async fn idle_sales() -> Result<Arc<Sales>> {
    start_sales(0, onsale_actors::Config::default()).await
}

/// Like `idle_sales`, and archives the events that are over once they exceed the memory budget.
pub(crate) async fn archiving_sales(archive: Arc<dyn Archive>) -> Result<Arc<Sales>> {
    let config = onsale_actors::Config { archive_after_ms: u64::MAX, ..onsale_actors::Config::default() };
    let sales = start_sales(crate::now_ms(), config).await?;
    sales.set_archive(archive);
    Ok(sales)
}

/// Returns a new archive for the replays of a group, or `None` for the root group, which has no events.
pub(crate) fn archive_for(backup: &Backup, group: GroupId) -> Result<Option<Arc<dyn Archive>>> {
    (group != ROOT_GROUP).then(|| backup.scratch.archive()).transpose()
}

async fn start_sales(now_ms: u64, config: onsale_actors::Config) -> Result<Arc<Sales>> {
    let clock = DisciplinedClock::new(now_ms);
    let metrics = SaleMetrics::new(&Registry::new())?;
    Ok(Sales::start(config, Arc::new(clock), metrics, Faults::default(), 0).await?)
}

/// Runs an offline command on a runtime of its own.
pub fn block_on<T>(work: impl Future<Output = Result<T>>) -> Result<T> {
    let runtime = tokio::runtime::Runtime::new().context("cannot start the runtime")?;
    let outcome = runtime.block_on(work);
    // The log's threads may still be sleeping on the runtime's timers.
    std::mem::forget(runtime);
    outcome
}

impl Playback {
    /// Loads the group's snapshot at `start`, if it has one, and prepares to replay the entries that follow.
    pub async fn begin(backup: &Backup, group: GroupId, start: &ReplayStart) -> Result<Playback> {
        Playback::begin_with(backup, group, start, archive_for(backup, group)?).await
    }

    /// Like `begin`, with the result of `archive_for`. It does not decode the events that an earlier replay has read
    /// from a snapshot into that archive.
    pub(crate) async fn begin_with(
        backup: &Backup,
        group: GroupId,
        start: &ReplayStart,
        archive: Option<Arc<dyn Archive>>,
    ) -> Result<Playback> {
        let root = StandaloneRoot::default();
        let sales = match archive {
            Some(archive) => Some(archiving_sales(archive).await?),
            None => None,
        };
        let machine = match &sales {
            None => root.machine(),
            Some(sales) => SaleMachines(Arc::clone(sales)).machine(group, Arc::new(Leaderless(group))),
        };
        let mut index = 0;
        if let Some(snapshot) = start.base {
            index = snapshot.index;
            let state = base::stream(&backup.store, group, snapshot)?;
            let restored = machine.restore_from(state).await;
            if restored.is_err() {
                // The machine can meet damage before the checksum does. A restore skips only a `Damage` error.
                base::verify(&backup.store, group, snapshot)?;
            }
            restored.with_context(|| format!("group {group} at entry {index}"))?;
        }
        Ok(Playback {
            group,
            machine,
            sales,
            scratch: backup.scratch.clone(),
            root,
            items: backup.items(group, start.first()..start.end)?.peekable(),
            index,
            entries: 0,
            digests: 0,
        })
    }

    /// Replays entries until `is_beyond` is true for one. Its second argument is the time at which the entry was backed
    /// up. Calls `visit` for each replayed entry, and returns whether any are left.
    pub async fn play(
        &mut self,
        is_beyond: impl Fn(&Committed, u64) -> bool,
        mut visit: impl FnMut(&Committed),
    ) -> Result<bool> {
        let group = self.group;
        let is_due = |item: &Result<Item>| match item {
            Ok(Item::Entry { entry, written_ms }) => !is_beyond(entry, *written_ms),
            Ok(Item::Digest { .. }) | Err(_) => true,
        };
        while let Some(item) = self.items.next_if(is_due) {
            match item? {
                Item::Entry { entry, .. } => {
                    visit(&entry);
                    (self.index, self.entries) = (entry.index, self.entries + 1);
                    self.machine.deliver(entry).await.with_context(|| format!("group {group}"))?;
                }
                Item::Digest { index, digest } => {
                    let actual = self.digest().await?;
                    ensure!(
                        actual == digest,
                        "digest mismatch in group {group} after entry {index}: the replay \
                         computed {actual:016x}, but the cluster recorded {digest:016x}"
                    );
                    self.digests += 1;
                }
            }
        }
        Ok(self.items.peek().is_some())
    }

    pub async fn play_to_end(&mut self) -> Result<()> {
        self.play(|_, _| false, |_| ()).await.map(drop)
    }

    pub async fn digest(&self) -> Result<u64> {
        Ok(self.machine.digest().await?.await?)
    }

    /// Reads one event, or all. Events that are frozen, or fenced for a move, are skipped.
    pub(crate) async fn read<T: Send + 'static>(
        &self,
        event: Option<SaleId>,
        read: impl FnOnce(&onsale_domain::Sale) -> T + Clone + Send + 'static,
    ) -> Result<Vec<(SaleId, T)>> {
        // The digest is only a barrier: it completes once all replayed entries have been applied.
        self.digest().await?;
        let mut values = Vec::new();
        let sales = self.sales.as_ref().map(|sales| sales.actors());
        for sale in sales.unwrap_or_default() {
            if event.is_none_or(|event| event == sale.id())
                && let Ok(value) = sale.peek(read.clone()).await
            {
                values.push((sale.id(), value));
            }
        }
        Ok(values)
    }

    /// Returns the state of a sale group.
    pub async fn sales(&self) -> Result<log::GroupSnapshot> {
        let state = self.machine.capture().await?.await?;
        let pieces = (0..usize::MAX).map_while(&*state).map(|piece| anyhow::Ok(piece?.into_bytes()?));
        Ok(log::GroupSnapshot::decode(self.scratch.concat(pieces)?)?)
    }
}

/// A Raft group that never has a leader.
pub struct Leaderless(pub GroupId);

#[async_trait]
impl Group for Leaderless {
    fn id(&self) -> GroupId {
        self.0
    }

    fn propose(&self, _: Term, _: Bytes, reply: ProposeReply) -> Result<(), ProposeReply> {
        Err(reply)
    }

    async fn read_barrier(&self) -> Result<u64, BarrierFailure> {
        Err(BarrierFailure::NotLeader { leader: None })
    }

    fn leadership(&self) -> Leadership {
        Leadership::default()
    }
}
