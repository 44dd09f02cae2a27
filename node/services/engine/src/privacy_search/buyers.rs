//! Finds the events that may have a buyer's address, with one call for each group.
//!
//! An event's tags are its own, so looking for an address costs a *probe* of each event. A group's leader therefore
//! remembers short keyed digests of the addresses in its quiet events, and probes only the others. An event is
//! remembered once its probes have cost about as much as decrypting it, and forgotten when it gets a log entry. Sales
//! pay nothing for this, because no write updates it. A small event is remembered in the background once it has been
//! quiet for some seconds, so that no buyer waits for thousands of new ones.
//!
//! Archived events are found through their organiser's *mirror* of their contacts, which may lag. Each group reports
//! the checksum of its quiet events. Unless the mirror has the same, the organiser's archived events are probed too.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex, Weak};
use std::time::Duration;

use futures::FutureExt as _;
use onsale_actors::SaleHandle;
use onsale_actors::sale::ReadFailure;
use onsale_api::call::Answer;
use onsale_api::privacy::Field;
use onsale_api::sets::set_of;
use onsale_core::ids::SaleId;
use onsale_domain::customers::FindEvents;
use onsale_domain::orders::vault::Envelope;
use onsale_map::{Assignment, GroupId, Map};
use onsale_units::lock;
use serde::{Deserialize, Serialize};
use tokio::time::{Instant, sleep, timeout, timeout_at};

use super::events::Events;
use super::probe::{archived_checksum, probe};
use crate::archive::ArchiveSummary;
use crate::customers::{Customers, address_key, run_all};
use crate::privacy::MasterKeys;
use crate::query::{Freshness, Queries, Query, Share};
use crate::query_handlers::stopping;
use crate::routing::{ClusterRouter, Router};

/// The entries that one call may decrypt. An event with more is always probed.
const DECRYPTED_MAX: u32 = 4_096;
const DECRYPTED_PER_PROBE: u32 = 8;
const DECRYPTED_PER_YIELD: usize = 64;
/// A group with this many digests remembers no more.
const DIGESTS_MAX: usize = 200_000;
/// How long a list waits for the organisers, before it probes their archived events instead.
const MIRROR_TIMEOUT: Duration = Duration::from_millis(500);
/// How often a node drops the digests that an erasure or an election has outdated.
const SWEEP_INTERVAL: Duration = Duration::from_secs(2);
/// The sweeps without a change after which an event is read in the background. By then, its mirror is up to date.
const QUIET_SWEEPS: u64 = 4;
/// The most entries of an event that is decrypted in the background.
const BACKGROUND_ENTRIES_MAX: u32 = 64;
/// How long one sweep of a group may read events. The next sweep continues.
const BACKGROUND_TIME_MAX: Duration = Duration::from_millis(100);

type Digest = u32;

/// The events to read for an address.
#[derive(Default)]
pub(super) struct Candidates {
    pub events: BTreeSet<SaleId>,
    pub frozen: BTreeSet<SaleId>,
    /// Any event of these groups may have the address.
    pub unanswered: BTreeSet<GroupId>,
}

#[derive(Clone, Serialize, Deserialize)]
struct FindBuyer {
    /// The ID of the asking node's master key.
    master: u64,
    address: String,
    /// The organisers whose archived events must be probed.
    unmirrored: BTreeSet<String>,
}

#[derive(Serialize, Deserialize)]
struct Found {
    group: GroupId,
    event_ids: Vec<u64>,
    frozen_event_ids: Vec<u64>,
    /// The events that `mirrors` leaves out.
    probed_event_ids: Vec<u64>,
    mirrors: BTreeMap<String, ExpectedMirror>,
}

/// What an organiser's mirror has of one group's quiet events, once it is up to date.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
struct ExpectedMirror {
    /// The XOR of the events' checksums.
    checksum: u64,
    /// The number of events that only the mirror covers.
    archived: usize,
}

impl Query for FindBuyer {
    const NAME: &'static str = "privacy.find_buyer";
    /// `None` if the node cannot tell.
    type Part = Option<Found>;

    fn freshness(&self) -> Freshness {
        Freshness::Latest
    }
}

/// Returns `None` if the node has no cluster or no master key.
pub(super) async fn candidates(
    router: &dyn Router,
    events: &Events,
    address: &str,
    limit: Duration,
) -> Option<Candidates> {
    let (cluster, master) = (router.cluster()?, router.master_file().read().ok()?);
    let mut query = FindBuyer { master: master.id(), address: address.into(), unmirrored: BTreeSet::new() };
    let (before, queries) = (cluster.map(), Queries::new(router).without_retries());
    let gathered = queries.within(limit).ask_groups(query.clone()).await;
    let parts = Vec::from_iter(gathered.map(|it| it.parts).unwrap_or_default().into_iter().flatten());

    let (customers, mut lookups) = (Customers::of(router), Vec::new());
    let deadline = Instant::now() + MIRROR_TIMEOUT.min(limit / 4);
    for (organiser, (checksum, except)) in mirrors_to_ask(&parts, events) {
        let (customers, key) = (customers.clone(), address_key(&master, &organiser, address));
        let lookup = async move {
            let mut mirrored = None;
            if let Some((customers, key)) = customers.zip(key) {
                let lookup = FindEvents { key, except };
                mirrored = timeout_at(deadline, customers.find_events(&organiser, &lookup)).await.ok().flatten();
            }
            mirrored.filter(|it| it.0 == checksum).map(|it| it.1).ok_or(organiser)
        };
        lookups.push(lookup.boxed());
    }
    let mut candidates = Candidates::default();
    for result in run_all(lookups).await {
        match result {
            Ok(found) => candidates.events.extend(found),
            Err(organiser) => query.unmirrored.extend([organiser]),
        }
    }

    let (queries, mut repeats, mut answered) = (queries.within(limit / 2), Vec::new(), BTreeSet::new());
    for found in parts {
        if query.unmirrored.iter().any(|name| found.mirrors.get(name).is_some_and(|it| it.archived > 0)) {
            repeats.push(queries.ask_group(query.clone(), found.group).boxed());
        } else {
            answered.insert(found.group);
        }
        candidates.add(found);
    }
    for found in run_all(repeats).await.into_iter().flatten().flatten() {
        answered.insert(found.group);
        candidates.add(found);
    }
    let after = cluster.map();
    candidates.unanswered = set_of(after.groups.keys().copied().filter(|it| !answered.contains(it)));
    // An event may have left one group before it answered, and reached the other afterwards.
    for (id, assigned) in &after.assignments {
        if assigned.moving.is_some() || before.assignments.get(id) != Some(assigned) {
            candidates.events.insert(SaleId(*id));
        }
    }
    Some(candidates)
}

/// Returns the searched organisers that have archived contacts, each with the checksum that its mirror must have and
/// the events that this leaves out.
fn mirrors_to_ask(parts: &[Found], events: &Events) -> BTreeMap<String, (u64, BTreeSet<SaleId>)> {
    let mut wanted = BTreeMap::<String, (u64, BTreeSet<SaleId>)>::new();
    for (organiser, mirror) in parts.iter().flat_map(|it| &it.mirrors) {
        if mirror.archived > 0 && events.has_organiser(organiser) {
            wanted.entry(organiser.clone()).or_default();
        }
    }
    for found in parts {
        for (organiser, (checksum, _)) in &mut wanted {
            *checksum ^= found.mirrors.get(organiser).map_or(0, |it| it.checksum);
        }
        for id in found.probed_event_ids.iter().copied().map(SaleId) {
            if let Some((_, except)) = events.organiser(id).and_then(|name| wanted.get_mut(name)) {
                except.insert(id);
            }
        }
    }
    wanted
}

impl Candidates {
    fn add(&mut self, found: Found) {
        self.events.extend(found.event_ids.into_iter().map(SaleId));
        self.frozen.extend(found.frozen_event_ids.into_iter().map(SaleId));
    }
}

struct Buyers {
    router: Weak<ClusterRouter>,
    groups: Mutex<BTreeMap<GroupId, Arc<GroupBuyers>>>,
}

#[derive(Default)]
struct GroupBuyers {
    known: tokio::sync::Mutex<Known>,
    /// Held by the one call that may decrypt.
    decrypting: tokio::sync::Mutex<()>,
}

/// What a group's events had at `log_index`. An event that is in none of the lists has no address.
#[derive(Default)]
struct Known {
    /// Identifies the history to which `log_index` refers.
    history: u64,
    log_index: u64,
    map_version: u64,
    /// The moves of the group's events at that version.
    assignments: BTreeMap<u64, Assignment>,
    digests: BTreeSet<(Digest, SaleId)>,
    remembered: BTreeMap<SaleId, BTreeSet<Digest>>,
    probed: BTreeMap<SaleId, Probed>,
    changes: u64,
    sweeps: u64,
    /// The probed events that no sweep has read since their last change, with the value of `sweeps` at that change.
    unswept: BTreeMap<SaleId, u64>,
    /// The events that have contacts and are not probed.
    quiet: BTreeMap<SaleId, Quiet>,
    /// The sums of `quiet`, by organiser.
    mirrors: BTreeMap<String, ExpectedMirror>,
}

struct Quiet {
    organiser: String,
    /// The checksum of the event's contacts.
    checksum: u64,
    /// If so, it has no digests.
    is_archived: bool,
}

#[derive(Clone, Copy)]
struct Probed {
    /// The number of the event's last change, which tells whether a read of it still holds.
    change: u64,
    /// The probes since that change.
    count: u32,
}

pub(super) fn register(router: &Arc<ClusterRouter>) {
    let buyers = Arc::new(Buyers { router: Arc::downgrade(router), groups: Mutex::default() });
    tokio::spawn(Arc::clone(&buyers).run_sweeps());
    router.handlers.add(move || Some(Arc::clone(&buyers)), Buyers::find);
}

impl Buyers {
    /// Drops outdated digests, and prepares new groups and small events, so that no list has to.
    async fn run_sweeps(self: Arc<Self>) {
        loop {
            sleep(SWEEP_INTERVAL).await;
            let Some(router) = self.router.upgrade() else { return };
            let Some(cluster) = router.cluster() else { continue };
            let mut led = set_of(cluster.map().groups.keys().copied());
            led.retain(|group| cluster.leader(*group) == Some(cluster.node_id()));
            lock(&self.groups).retain(|group, _| led.contains(group));
            for group in led {
                if self.sweep(&router, group).await.is_none() {
                    lock(&self.groups).remove(&group);
                }
            }
        }
    }

    /// Returns `None` if the group's changes are unknown.
    async fn sweep(&self, router: &ClusterRouter, group: GroupId) -> Option<()> {
        let cluster = router.cluster().filter(|it| it.ready())?;
        let buyers = Arc::clone(lock(&self.groups).entry(group).or_default());
        let known = buyers.known.lock().await;
        let (seen_index, has_work) = (known.log_index, !known.digests.is_empty() || !known.unswept.is_empty());
        drop(known);
        if seen_index != 0 && !has_work && router.sales.changed_after(group, seen_index).await.ok()?.is_empty() {
            return Some(());
        }
        let master = router.master_file().read().ok()?;
        let replica = cluster.group(group)?;
        let log_index = timeout(SWEEP_INTERVAL, replica.read_barrier()).await.ok()?.ok()?;
        let mut known = buyers.known.lock().await;
        let map = known.catch_up(router, group, log_index).await?;
        // An event that has had its turn is left alone, so a sweep's cost does not grow with the idle ones.
        let unswept = Vec::from_iter(known.unswept.keys().copied());
        known.end_archived_probes(router, &map, group, master.id(), unswept);
        let due = known.start_sweep();
        drop(known);
        let read_all = async {
            for (id, probed) in due {
                let event = router.sales.get(id).filter(|it| it.group() == group && !it.is_archived());
                let is_wanted = buyers.known.lock().await.mark_swept(id, probed);
                if is_wanted && let Some(event) = event {
                    buyers.remember_if_small(&event, probed, &map, &master).await;
                }
            }
        };
        let _unfinished = timeout(BACKGROUND_TIME_MAX, read_all).await;
        Some(())
    }

    async fn find(&self, query: &FindBuyer, share: &Share) -> Answer<Option<Found>> {
        let router = self.router.upgrade().ok_or_else(stopping)?;
        Ok(self.find_at_leader(&router, query, share).await)
    }

    async fn find_at_leader(&self, router: &ClusterRouter, query: &FindBuyer, share: &Share) -> Option<Found> {
        let (group, log_index) = (share.group, share.log_index?);
        let master = router.master_file().read().ok().filter(|it| it.id() == query.master)?;
        let spellings = set_of(MasterKeys::spellings(Field::Mail, &query.address));
        let digests = set_of(spellings.iter().map(|it| digest(&master, it)));
        let buyers = Arc::clone(lock(&self.groups).entry(group).or_default());

        let mut known = buyers.known.lock().await;
        let map = known.catch_up(router, group, log_index).await?;
        let probed = Vec::from_iter(known.probed.keys().copied());
        known.end_archived_probes(router, &map, group, query.master, probed);
        let probes = known.start_probes();
        let mut found = Found {
            group,
            event_ids: known.events_with(&digests),
            frozen_event_ids: Vec::new(),
            probed_event_ids: probes.iter().map(|(id, _)| id.0).collect(),
            mirrors: known.mirrors.clone(),
        };
        let unmirrored = known.archived_events_of(&query.unmirrored);
        let turn = buyers.decrypting.try_lock().ok().filter(|_| known.digests.len() < DIGESTS_MAX);
        drop(known);

        for id in unmirrored {
            let mut may_match = true;
            if let Some(event) = router.sales.get(id).filter(|it| it.group() == group) {
                let tags = spellings.iter().map(|it| master.tag(id, Field::Mail, it)).collect();
                may_match = probe(&event, query.master, tags, 0).await.map_or(true, |it| it.may_match);
            }
            found.event_ids.extend(may_match.then_some(id.0));
        }
        let mut budget = if turn.is_some() { DECRYPTED_MAX } else { 0 };
        for (id, probed) in probes {
            let Some(event) = router.sales.get(id).filter(|it| it.group() == group) else {
                // The event is being created, moved or deleted. The asker's read waits for it if it matters.
                found.event_ids.push(id.0);
                if !is_placed(&map, id, group) && !is_moving(&map, id) {
                    buyers.known.lock().await.remember(id, probed, BTreeSet::new(), None);
                }
                continue;
            };
            let tags = spellings.iter().map(|it| master.tag(id, Field::Mail, it)).collect();
            let copied_max = budget.min(probed.count.saturating_mul(DECRYPTED_PER_PROBE));
            let seen = match probe(&event, query.master, tags, copied_max).await {
                Ok(seen) => seen,
                Err(ReadFailure::Frozen) => {
                    found.frozen_event_ids.push(id.0);
                    continue;
                }
                Err(_) => {
                    found.event_ids.push(id.0);
                    continue;
                }
            };
            found.event_ids.extend(seen.may_match.then_some(id.0));
            let Some(quiet) = seen.checksum.and_then(|it| Quiet::of(&map, id, group, it)) else { continue };
            if let Some(envelopes) = seen.addressed {
                budget = budget.saturating_sub(envelopes.len() as u32);
                let digests = digests_of(&master, id, &envelopes).await;
                let mut known = buyers.known.lock().await;
                match digests {
                    Some(digests) => known.remember(id, probed, digests, Some(quiet)),
                    // It is tried again only after as many probes.
                    None => known.mark_changed(id),
                }
            } else {
                buyers.known.lock().await.remember_archived(id, probed, quiet);
            }
        }
        Some(found)
    }
}

impl GroupBuyers {
    /// Leaves an event that is large or unreadable to the probes of the lists.
    async fn remember_if_small(&self, event: &SaleHandle, probed: Probed, map: &Map, master: &MasterKeys) {
        let id = event.id();
        // Without a tag, only another master key gives `may_match`.
        if let Ok(seen) = probe(event, master.id(), Arc::default(), BACKGROUND_ENTRIES_MAX).await
            && !seen.may_match
            && let Some(quiet) = seen.checksum.and_then(|it| Quiet::of(map, id, event.group(), it))
            && let Some(envelopes) = seen.addressed
            && let Some(digests) = digests_of(master, id, &envelopes).await
        {
            self.known.lock().await.remember(id, probed, digests, Some(quiet));
        }
    }
}

fn is_placed(map: &Map, event: SaleId, group: GroupId) -> bool {
    map.sales.get(&event.0).is_some_and(|it| it.group == group)
}

fn is_moving(map: &Map, event: SaleId) -> bool {
    map.assignments.get(&event.0).is_some_and(|it| it.moving.is_some())
}

/// No event has the ID 0, so a digest is not part of any event's tag.
fn digest(master: &MasterKeys, address: &str) -> Digest {
    master.tag(SaleId(0), Field::Mail, address) as Digest
}

/// Returns `None` if an envelope is unreadable, or if its tag could match an address that its digest does not.
async fn digests_of(master: &MasterKeys, event: SaleId, envelopes: &[Arc<Envelope>]) -> Option<BTreeSet<Digest>> {
    let mut digests = BTreeSet::new();
    for chunk in envelopes.chunks(DECRYPTED_PER_YIELD) {
        for envelope in chunk {
            let address = master.decrypt_person(event, envelope).ok()?.mail;
            if master.tag(event, Field::Mail, &address) != envelope.tags.mail {
                return None;
            }
            digests.insert(digest(master, &address));
        }
        tokio::task::yield_now().await;
    }
    Some(digests)
}

impl Quiet {
    /// Returns `None` unless the event is in this group, and stays there.
    fn of(map: &Map, event: SaleId, group: GroupId, checksum: u64) -> Option<Quiet> {
        let entry = map.sales.get(&event.0).filter(|it| it.group == group && !is_moving(map, event))?;
        Some(Quiet { organiser: entry.organiser.clone(), checksum, is_archived: false })
    }
}

impl Known {
    /// Forgets the events that have changed up to a read barrier's index.
    async fn catch_up(&mut self, router: &ClusterRouter, group: GroupId, log_index: u64) -> Option<Arc<Map>> {
        let cluster = router.cluster()?;
        let history = crate::account::history(cluster)?;
        if self.history != history {
            *self = Known { history, changes: self.changes, ..Known::default() };
        }
        let changed = router.sales.changed_after(group, self.log_index).await.ok()?;
        let map = cluster.map();
        if self.log_index == 0 {
            for entry in map.sales.values().filter(|it| it.group == group) {
                self.mark_changed(SaleId(entry.sale_id));
            }
        }
        for event in changed {
            self.mark_changed(event.id());
        }
        self.log_index = self.log_index.max(log_index);
        self.follow_map(&map, group);
        Some(map)
    }

    /// Ends the probes of those `events` that are archived, without loading them.
    fn end_archived_probes(
        &mut self,
        router: &ClusterRouter,
        map: &Map,
        group: GroupId,
        master: u64,
        events: Vec<SaleId>,
    ) {
        for id in events {
            let Some(&probed) = self.probed.get(&id) else { continue };
            let event = router.sales.get(id).filter(|it| it.group() == group);
            let read = |summary: &ArchiveSummary| archived_checksum(summary, master);
            let checksum = event.and_then(|it| it.archived_summary(read)).flatten();
            if let Some(quiet) = checksum.and_then(|it| Quiet::of(map, id, group, it)) {
                self.remember_archived(id, probed, quiet);
            }
        }
    }

    /// Forgets an event's addresses, so that it is probed.
    fn mark_changed(&mut self, event: SaleId) {
        for digest in self.remembered.remove(&event).unwrap_or_default() {
            self.digests.remove(&(digest, event));
        }
        if let Some(quiet) = self.quiet.remove(&event)
            && let Some(mirror) = self.mirrors.get_mut(&quiet.organiser)
        {
            mirror.checksum ^= quiet.checksum;
            mirror.archived -= usize::from(quiet.is_archived);
            if *mirror == ExpectedMirror::default() {
                self.mirrors.remove(&quiet.organiser);
            }
        }
        self.changes += 1;
        self.probed.insert(event, Probed { change: self.changes, count: 0 });
        self.unswept.insert(event, self.sweeps);
    }

    /// Forgets the events that were deleted or have moved away, and probes those that a move has brought.
    fn follow_map(&mut self, map: &Map, group: GroupId) {
        if std::mem::replace(&mut self.map_version, map.version) == map.version {
            return;
        }
        let mut changed = Vec::from_iter(self.remembered.keys().copied().filter(|id| !is_placed(map, *id, group)));
        for (id, quiet) in &self.quiet {
            let is_same = map.sales.get(&id.0).is_some_and(|it| it.group == group && it.organiser == quiet.organiser);
            changed.extend((!is_same).then_some(*id));
        }
        let before = std::mem::take(&mut self.assignments);
        for (id, assigned) in map.assignments.iter().filter(|(id, _)| is_placed(map, SaleId(**id), group)) {
            changed.extend((before.get(id) != Some(assigned)).then_some(SaleId(*id)));
            self.assignments.insert(*id, assigned.clone());
        }
        for event in changed {
            self.mark_changed(event);
        }
    }

    fn events_with(&self, digests: &BTreeSet<Digest>) -> Vec<u64> {
        let found = digests.iter().flat_map(|it| self.digests.range((*it, SaleId(0))..=(*it, SaleId(u64::MAX))));
        found.map(|(_, event)| event.0).collect()
    }

    fn archived_events_of(&self, organisers: &BTreeSet<String>) -> Vec<SaleId> {
        if organisers.is_empty() {
            return Vec::new();
        }
        let archived = self.quiet.iter().filter(|(_, it)| it.is_archived && organisers.contains(&it.organiser));
        archived.map(|(id, _)| *id).collect()
    }

    fn remember_archived(&mut self, event: SaleId, probed: Probed, quiet: Quiet) {
        self.remember(event, probed, BTreeSet::new(), Some(Quiet { is_archived: true, ..quiet }));
    }

    fn start_probes(&mut self) -> Vec<(SaleId, Probed)> {
        let mut probes = Vec::new();
        for (event, probed) in &mut self.probed {
            probes.push((*event, *probed));
            probed.count = probed.count.saturating_add(1);
        }
        probes
    }

    /// Counts a sweep, and returns the events that have been quiet for long enough to be read by it.
    fn start_sweep(&mut self) -> Vec<(SaleId, Probed)> {
        self.sweeps += 1;
        let due = self.unswept.iter().filter(|(_, changed_at)| self.sweeps - **changed_at > QUIET_SWEEPS);
        due.filter_map(|(event, _)| Some((*event, *self.probed.get(event)?))).collect()
    }

    /// Gives an event its one turn in the background. Returns false if it has changed again, or there is no room.
    fn mark_swept(&mut self, event: SaleId, probed: Probed) -> bool {
        let is_unchanged = self.probed.get(&event).is_some_and(|it| it.change == probed.change);
        is_unchanged && self.unswept.remove(&event).is_some() && self.digests.len() < DIGESTS_MAX
    }

    /// Ends the probes of an event, unless it has changed since this one started.
    fn remember(&mut self, event: SaleId, probed: Probed, digests: BTreeSet<Digest>, quiet: Option<Quiet>) {
        if self.probed.get(&event).is_some_and(|it| it.change == probed.change) {
            self.probed.remove(&event);
            self.unswept.remove(&event);
            if let Some(quiet) = quiet.filter(|it| it.checksum != 0) {
                let mirror = self.mirrors.entry(quiet.organiser.clone()).or_default();
                mirror.checksum ^= quiet.checksum;
                mirror.archived += usize::from(quiet.is_archived);
                self.quiet.insert(event, quiet);
            }
            if !digests.is_empty() {
                self.digests.extend(digests.iter().map(|it| (*it, event)));
                self.remembered.insert(event, digests);
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn probed_events(known: &mut Known) -> Vec<u64> {
        known.start_probes().iter().map(|(event, _)| event.0).collect()
    }

    #[test]
    fn quiet_events_are_found_without_probes_until_they_change() {
        let mut known = Known::default();
        for id in 1..=5_000 {
            known.mark_changed(SaleId(id));
        }
        for (event, probed) in known.start_probes() {
            known.remember(event, probed, [event.0 as Digest % 2_500].into(), None);
        }
        assert!(probed_events(&mut known).is_empty());
        assert_eq!(known.events_with(&[7].into()), [7, 2_507]);

        known.mark_changed(SaleId(7));
        assert_eq!(known.events_with(&[7].into()), [2_507]);
        assert_eq!(probed_events(&mut known), [7]);

        let mut map = Map::default();
        map.version += 1;
        known.follow_map(&map, 1);
        assert!(known.digests.is_empty() && known.remembered.is_empty());
    }

    #[test]
    fn archived_events_cost_one_lookup_and_are_probed_only_without_their_mirror() {
        let (mut known, opera) = (Known::default(), || "opera".to_owned());
        for id in 1..=5_000 {
            known.mark_changed(SaleId(id));
        }
        for (event, probed) in known.start_probes() {
            known.remember_archived(event, probed, Quiet { organiser: opera(), checksum: event.0, is_archived: false });
        }
        assert!(probed_events(&mut known).is_empty());
        assert!(known.archived_events_of(&["circus".to_owned()].into()).is_empty());
        assert_eq!(known.archived_events_of(&[opera()].into()).len(), 5_000);

        // A changed event is probed, and the mirror's copy of it no longer counts.
        known.mark_changed(SaleId(7));
        let parts = [Found {
            group: 1,
            event_ids: Vec::new(),
            frozen_event_ids: Vec::new(),
            probed_event_ids: probed_events(&mut known),
            mirrors: known.mirrors.clone(),
        }];
        let checksum = (1..=5_000_u64).fold(7, |sum, it| sum ^ it);
        let asked = mirrors_to_ask(&parts, &Events::Listed([(SaleId(7), opera())].into()));
        assert_eq!(asked, BTreeMap::from([(opera(), (checksum, BTreeSet::from([SaleId(7)])))]));
        assert!(mirrors_to_ask(&parts, &Events::Listed(BTreeMap::new())).is_empty());

        let mut map = Map::default();
        map.version += 1;
        known.follow_map(&map, 1);
        assert!(known.quiet.is_empty() && known.mirrors.is_empty());
    }

    #[test]
    fn sweeps_read_an_event_once_after_it_has_become_quiet() {
        let (mut known, quiet, selling) = (Known::default(), SaleId(1), SaleId(2));
        known.mark_changed(quiet);
        for _ in 0..QUIET_SWEEPS {
            known.mark_changed(selling);
            assert!(known.start_sweep().is_empty());
        }
        let due = known.start_sweep();
        assert_eq!(Vec::from_iter(due.iter().map(|it| it.0)), [quiet]);
        assert_eq!(known.start_sweep().len(), 1, "an event that had no turn stays due");
        assert!(known.mark_swept(quiet, due[0].1));
        assert!(known.start_sweep().is_empty());
        assert_eq!(probed_events(&mut known), [1, 2], "lists probe an event that was too large to remember");

        known.mark_changed(quiet);
        assert!(!known.mark_swept(quiet, due[0].1));
        for (event, probed) in known.start_probes() {
            known.remember(event, probed, BTreeSet::new(), None);
        }
        assert!(known.unswept.is_empty());
    }

    #[test]
    fn read_from_before_a_purchase_is_not_remembered() {
        let mut known = Known::default();
        known.mark_changed(SaleId(1));
        let (event, probed) = known.start_probes()[0];
        known.mark_changed(event);
        known.remember(event, probed, BTreeSet::new(), None);
        assert_eq!(probed_events(&mut known), [1]);
    }
}
