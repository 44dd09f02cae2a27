//! Mirrors the contacts of the events that this node leads into their organisers.
//!
//! Contacts are grouped in blocks, and only those whose checksums differ are sent. All durable state is the
//! organiser's, so the work survives interruptions. A *quick* feed of a large vault compares only its new blocks.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use futures::FutureExt as _;
use onsale_actors::SaleHandle;
use onsale_actors::codec::answer::FailureReason;
use onsale_core::ids::SaleId;
use onsale_core::rejection::Rejection;
use onsale_domain::Sale;
use onsale_domain::command::Service;
use onsale_domain::customers::{BLOCK_BITS, Block, GetChecksums, GetMirrors, Mirror, Scanned, updates};
use onsale_map::GroupId;
use onsale_units::lock;
use tokio::task::yield_now;
use tokio::time::sleep;

use super::{Customers, belongs_to, events_by_organiser, key_of, run_all};
use crate::archive::ArchiveSummary;
use crate::routing::{Router as _, read_failed};

const INTERVAL: Duration = Duration::from_secs(5);
/// Unchanged events are compared once in this many rounds, in case their organiser has lost part of its log.
const FULL_ROUND: u64 = 60;
/// The blocks in one read, during which the event sells nothing.
const BLOCKS_PER_READ: u32 = 32;
/// A vault with fewer envelopes is always compared whole.
const LARGE_VAULT: u32 = 4_096;

#[derive(Default)]
pub(super) struct Progress(Mutex<BTreeMap<SaleId, Slot>>);

#[derive(Clone, Default)]
struct Slot {
    last: Option<LastFeed>,
    /// Held during a comparison, so that an event has one at a time.
    comparing: Arc<tokio::sync::Mutex<()>>,
}

#[derive(Clone, Copy)]
struct LastFeed {
    /// Whether the whole vault is known to be mirrored.
    is_complete: bool,
    version: Option<Version>,
    counters: VaultCounters,
    mirror: Mirror,
}

/// While these counters stay the same, so do an event's contacts.
#[derive(Clone, Copy, Default, PartialEq, Eq)]
pub(super) struct VaultCounters {
    envelopes: u32,
    live: u32,
    erased: u32,
    revision: u64,
    pub archived: Option<Mirror>,
}

/// An event's group and the number of entries that it has applied.
type Version = (GroupId, u64);

/// Returns a value that changes with the event, or `None` while it is changing.
fn version(replica: &SaleHandle) -> Option<Version> {
    (replica.unapplied_entries() == 0).then(|| (replica.group(), replica.applied_entries()))
}

impl Customers {
    /// Feeds the events that have changed since the last round, or all of an organiser's if its list has changed.
    pub(super) async fn run_feed(self: Arc<Self>) {
        let (mut versions, mut missing) = (BTreeMap::new(), BTreeSet::new());
        let mut last_events = BTreeMap::new();
        for round in 0..u64::MAX {
            sleep(INTERVAL).await;
            let map = self.cluster.map();
            if !self.cluster.ready() {
                continue;
            }
            let all = events_by_organiser(&map);
            if round.is_multiple_of(FULL_ROUND) {
                last_events.clear();
                lock(&self.progress.0).retain(|event, _| self.led_replica(*event).is_some());
            }
            let last_versions = std::mem::take(&mut versions);
            for (organiser, events) in &all {
                let is_due = last_events.get(organiser) != Some(events);
                let (unchanged, changed): (BTreeMap<_, _>, BTreeMap<_, _>) = events
                    .iter()
                    .filter_map(|id| Some((*id, version(&self.led_replica(*id)?))))
                    .partition(|(id, now)| !is_due && now.is_some() && last_versions.get(id) == Some(now));
                versions.extend(unchanged);
                let ids = Vec::from_iter(changed.keys().copied());
                let is_quick = false;
                if !ids.is_empty() && self.feed(organiser, ids, is_quick).await.is_ok() {
                    versions.extend(changed);
                }
            }
            if all != last_events || !missing.is_empty() {
                missing = self.drop_missing(missing).await;
            }
            last_events = all;
        }
    }

    fn led_replica(&self, actor: SaleId) -> Option<SaleHandle> {
        let replica = self.router.assigned_actor(actor);
        replica.filter(|it| self.cluster.leader(it.group()) == Some(self.cluster.node_id()))
    }

    /// Drops the mirrors of events that were deleted or have another organiser. This node's map may lag, so an event
    /// must also have been missing in the `last` round. Returns the organiser and event IDs to check again.
    async fn drop_missing(&self, last: BTreeSet<(SaleId, SaleId)>) -> BTreeSet<(SaleId, SaleId)> {
        let (map, mut missing) = (self.cluster.map(), BTreeSet::new());
        for (id, entry) in &map.organisers {
            let actor = SaleId(*id);
            if self.led_replica(actor).is_none() {
                continue;
            }
            let organiser = entry.organiser.as_str();
            for event in self.query(organiser, &GetMirrors).await.unwrap_or_default().into_keys() {
                if !belongs_to(&self.cluster.map(), event, organiser)
                    && (!last.contains(&(actor, event)) || self.drop_event(organiser, event).await.is_err())
                {
                    missing.insert((actor, event));
                }
            }
        }
        missing
    }

    async fn drop_event(&self, organiser: &str, event: SaleId) -> Result<(), FailureReason> {
        let (mirror, known) = self.query(organiser, &GetChecksums { event, first_block: 0 }).await?;
        let blocks = Vec::from_iter(known.keys().map(|&index| Block { index, ..Block::default() }));
        let (commands, _) = updates(event, mirror, &known, blocks, 0);
        self.send_all(organiser, commands).await
    }

    /// Feeds events that this node leads. One that fails does not stop the others.
    pub(super) async fn feed(&self, organiser: &str, events: Vec<SaleId>, is_quick: bool) -> Result<(), FailureReason> {
        let (map, mut by_group) = (self.cluster.map(), BTreeMap::<GroupId, Vec<SaleHandle>>::new());
        let mut result = Ok(());
        for event in events {
            match self.led_replica(event).filter(|_| belongs_to(&map, event, organiser)) {
                Some(replica) => by_group.entry(replica.group()).or_default().push(replica),
                None => result = Err(FailureReason::NoLeader),
            }
        }
        let barriers = Vec::from_iter(by_group.values().map(|replicas| replicas[0].read_barrier().boxed()));
        let barriers = run_all(barriers).await;
        for (replicas, barrier) in by_group.into_values().zip(barriers) {
            if barrier.is_err() {
                result = Err(FailureReason::NoLeader);
                continue;
            }
            if let Some((_, reason)) = self.feed_replicas(organiser, &replicas, is_quick).await.pop() {
                result = Err(reason);
            }
        }
        result
    }

    /// Feeds events whose group this node has just proved to lead. Returns those that failed, with the reasons.
    pub(super) async fn feed_replicas(
        &self,
        organiser: &str,
        replicas: &[SaleHandle],
        is_quick: bool,
    ) -> Vec<(SaleId, FailureReason)> {
        let mirrors = self.query(organiser, &GetMirrors).await;
        let (map, mut failures) = (self.cluster.map(), Vec::new());
        for replica in replicas {
            let event = replica.id();
            let result = match &mirrors {
                Ok(mirrors) if belongs_to(&map, event, organiser) => {
                    let mirror = mirrors.get(&event).copied().unwrap_or_default();
                    self.feed_event(organiser, replica, mirror, is_quick).await
                }
                _ => Err(FailureReason::NoLeader),
            };
            failures.extend(result.err().map(|reason| (event, reason)));
        }
        failures
    }

    async fn feed_event(
        &self,
        organiser: &str,
        replica: &SaleHandle,
        mirror: Mirror,
        is_quick: bool,
    ) -> Result<(), FailureReason> {
        let event = replica.id();
        let slot = lock(&self.progress.0).entry(event).or_default().clone();
        let (last, version) = (slot.last.filter(|it| it.mirror == mirror), version(replica));
        if version.is_some() && last.is_some_and(|it| it.is_complete && it.version == version) {
            return Ok(());
        }
        let counters = read_counters(replica).await?;
        let VaultCounters { envelopes, erased, .. } = counters;
        // Nothing needs comparing if the vault is unchanged, or if an archived or empty one matches the mirror.
        let is_current = last.is_some_and(|it| it.is_complete && it.counters == counters)
            || counters.archived.or((envelopes == 0).then(Mirror::default)) == Some(mirror);
        // 0 compares the whole vault. A quick feed skips the old envelopes, unless there was an erasure since.
        let first_envelope = last
            .filter(|_| is_quick && envelopes > LARGE_VAULT && erased == mirror.erased)
            .map_or(0, |it| it.counters.envelopes);
        let mut fed = LastFeed { is_complete: is_current || first_envelope == 0, version, counters, mirror };
        if !is_current && (first_envelope == 0 || first_envelope != envelopes) {
            let _comparing = slot.comparing.lock().await;
            let first_block = first_envelope >> BLOCK_BITS;
            let (base, known) = self.query(organiser, &GetChecksums { event, first_block }).await?;
            let known = Arc::new(known);
            let changed = scan(replica, first_block, &known).await?;
            let blocks = self.decrypt(organiser, event, changed).await.map_err(|_| FailureReason::Forbidden)?;
            let (commands, updated) = updates(event, base, &known, blocks, erased);
            self.send_all(organiser, commands).await?;
            fed.mirror = updated;
        }
        lock(&self.progress.0).entry(event).or_default().last = Some(fed);
        Ok(())
    }

    async fn decrypt(&self, organiser: &str, event: SaleId, changed: Vec<Scanned>) -> Result<Vec<Block>, Rejection> {
        let mut blocks = Vec::new();
        for scanned in changed {
            let master = self.router.master_file().open()?;
            blocks.push(scanned.with_keys(|partner, envelope| {
                match master.decrypt_person(event, envelope) {
                    Ok(person) => Ok(key_of(&master, organiser, partner, &person)),
                    // A damaged envelope must not hold up the others.
                    Err(Rejection::NotSealed) => Ok(None),
                    Err(rejection) => Err(rejection),
                }
            })?);
            yield_now().await;
        }
        Ok(blocks)
    }

    async fn send_all(&self, organiser: &str, commands: Vec<Service>) -> Result<(), FailureReason> {
        for command in commands {
            self.submit(self.organisers.ensure(organiser).await?, command).await?;
        }
        Ok(())
    }
}

pub(super) async fn read_counters(replica: &SaleHandle) -> Result<VaultCounters, FailureReason> {
    let live = |sale: &Sale, _| VaultCounters {
        envelopes: sale.vault().total_stored(),
        live: sale.vault().live_count(),
        erased: sale.erased_envelopes(),
        revision: sale.revision().0,
        archived: None,
    };
    let archived = |summary: &ArchiveSummary| {
        let mirror = summary.vault.mirror;
        Some(VaultCounters { erased: mirror.erased, archived: Some(mirror), ..Default::default() })
    };
    replica.read_or_cached(live, archived).await.map_err(read_failed)
}

/// Returns the changed blocks from `first_block` on. Reading upwards cannot miss a contact that moves meanwhile.
async fn scan(
    replica: &SaleHandle,
    first_block: u32,
    known: &Arc<BTreeMap<u32, u64>>,
) -> Result<Vec<Scanned>, FailureReason> {
    // Each read of an archived event would load it again.
    let step = replica.read_or_cached(|_, _| BLOCKS_PER_READ, |_: &ArchiveSummary| Some(u32::MAX));
    let (step, mut from, mut changed) = (step.await.map_err(read_failed)?, first_block, Vec::new());
    while from < u32::MAX {
        let (known, to) = (Arc::clone(known), from.saturating_add(step));
        let read = replica.peek(move |sale: &Sale| {
            // The last read extends to `u32::MAX`, which ends the loop.
            let to = if to < sale.contact_blocks() { to } else { u32::MAX };
            (sale.changed_blocks(from..to, &known), to)
        });
        let (blocks, next) = read.await.map_err(read_failed)?;
        changed.extend(blocks);
        from = next;
    }
    Ok(changed)
}
