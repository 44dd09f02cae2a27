//! Finds the events that may have a buyer's address, with one call for each group.
//!
//! An event's tags are its own, so looking for an address costs a *probe* of each event. A group's leader therefore
//! remembers short keyed digests of the addresses in its quiet events, and probes only the others. An event is
//! remembered once its probes have cost about as much as decrypting it, and forgotten when it gets a log entry. Sales
//! pay nothing for this, because only searches bring it up to date. Archived events are probed in their summaries.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex, Weak};
use std::time::Duration;

use onsale_actors::sale::ReadFailure;
use onsale_api::call::Answer;
use onsale_api::privacy::Field;
use onsale_api::sets::set_of;
use onsale_core::ids::SaleId;
use onsale_domain::orders::vault::Envelope;
use onsale_map::{Assignment, GroupId, Map};
use onsale_units::lock;
use serde::{Deserialize, Serialize};

use super::probe::probe;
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

type Digest = u32;

/// The events to read for an address.
#[derive(Default)]
pub(super) struct Candidates {
    pub events: BTreeSet<SaleId>,
    pub frozen: BTreeSet<SaleId>,
    /// Any event of these groups may have the address.
    pub unanswered: BTreeSet<GroupId>,
}

#[derive(Serialize, Deserialize)]
struct FindBuyer {
    /// The ID of the asking node's master key.
    master: u64,
    address: String,
}

#[derive(Serialize, Deserialize)]
struct Found {
    group: GroupId,
    event_ids: Vec<u64>,
    frozen_event_ids: Vec<u64>,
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
pub(super) async fn candidates(router: &dyn Router, address: &str, limit: Duration) -> Option<Candidates> {
    let cluster = router.cluster()?;
    let query = FindBuyer { master: router.master_file().read().ok()?.id(), address: address.into() };
    let before = cluster.map();
    let gathered = Queries::new(router).within(limit).without_retries().ask_groups(query).await;
    let after = cluster.map();
    let mut candidates = Candidates { unanswered: set_of(after.groups.keys().copied()), ..Candidates::default() };
    for found in gathered.map(|it| it.parts).unwrap_or_default().into_iter().flatten() {
        candidates.unanswered.remove(&found.group);
        candidates.events.extend(found.event_ids.into_iter().map(SaleId));
        candidates.frozen.extend(found.frozen_event_ids.into_iter().map(SaleId));
    }
    // An event may have left one group before it answered, and reached the other afterwards.
    for (id, assigned) in &after.assignments {
        if assigned.moving.is_some() || before.assignments.get(id) != Some(assigned) {
            candidates.events.insert(SaleId(*id));
        }
    }
    Some(candidates)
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
    router.handlers.add(move || Some(Arc::clone(&buyers)), Buyers::find);
}

impl Buyers {
    async fn find(&self, query: &FindBuyer, share: &Share) -> Answer<Option<Found>> {
        let router = self.router.upgrade().ok_or_else(stopping)?;
        Ok(self.find_at_leader(&router, query, share).await)
    }

    async fn find_at_leader(&self, router: &ClusterRouter, query: &FindBuyer, share: &Share) -> Option<Found> {
        let (cluster, group, log_index) = (router.cluster()?, share.group, share.log_index?);
        let master = router.master_file().read().ok().filter(|it| it.id() == query.master)?;
        let history = crate::account::history(cluster)?;
        let spellings = set_of(MasterKeys::spellings(Field::Mail, &query.address));
        let digests = set_of(spellings.iter().map(|it| digest(&master, it)));
        let buyers = Arc::clone(lock(&self.groups).entry(group).or_default());

        let mut known = buyers.known.lock().await;
        if known.history != history {
            *known = Known { history, changes: known.changes, ..Known::default() };
        }
        let changed = router.sales.changed_after(group, known.log_index).await.ok()?;
        let map = cluster.map();
        if known.log_index == 0 {
            for entry in map.sales.values().filter(|it| it.group == group) {
                known.mark_changed(SaleId(entry.sale_id));
            }
        }
        for event in changed {
            known.mark_changed(event.id());
        }
        known.log_index = known.log_index.max(log_index);
        known.follow_map(&map, group);
        let mut found = Found { group, event_ids: known.events_with(&digests), frozen_event_ids: Vec::new() };
        let probes = known.start_probes();
        let turn = buyers.decrypting.try_lock().ok().filter(|_| known.digests.len() < DIGESTS_MAX);
        drop(known);

        let mut budget = if turn.is_some() { DECRYPTED_MAX } else { 0 };
        for (id, probed) in probes {
            let Some(event) = router.sales.get(id).filter(|it| it.group() == group) else {
                // The event is being created, moved or deleted. The asker's read waits for it if it matters.
                found.event_ids.push(id.0);
                if !is_placed(&map, id, group) && !is_moving(&map, id) {
                    buyers.known.lock().await.remember(id, probed, BTreeSet::new());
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
            if let Some(envelopes) = seen.addressed
                && is_placed(&map, id, group)
                && !is_moving(&map, id)
            {
                budget = budget.saturating_sub(envelopes.len() as u32);
                let digests = digests_of(&master, id, &envelopes).await;
                let mut known = buyers.known.lock().await;
                match digests {
                    Some(digests) => known.remember(id, probed, digests),
                    // It is tried again only after as many probes.
                    None => known.mark_changed(id),
                }
            }
        }
        Some(found)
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

impl Known {
    /// Forgets an event's addresses, so that it is probed.
    fn mark_changed(&mut self, event: SaleId) {
        for digest in self.remembered.remove(&event).unwrap_or_default() {
            self.digests.remove(&(digest, event));
        }
        self.changes += 1;
        self.probed.insert(event, Probed { change: self.changes, count: 0 });
    }

    /// Forgets the events that were deleted or have moved away, and probes those that a move has brought.
    fn follow_map(&mut self, map: &Map, group: GroupId) {
        if std::mem::replace(&mut self.map_version, map.version) == map.version {
            return;
        }
        let mut changed = Vec::from_iter(self.remembered.keys().copied().filter(|id| !is_placed(map, *id, group)));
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

    fn start_probes(&mut self) -> Vec<(SaleId, Probed)> {
        let mut probes = Vec::new();
        for (event, probed) in &mut self.probed {
            probes.push((*event, *probed));
            probed.count = probed.count.saturating_add(1);
        }
        probes
    }

    /// Ends the probes of an event, unless it has changed since this one started.
    fn remember(&mut self, event: SaleId, probed: Probed, digests: BTreeSet<Digest>) {
        if self.probed.get(&event).is_some_and(|it| it.change == probed.change) {
            self.probed.remove(&event);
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
            known.remember(event, probed, [event.0 as Digest % 2_500].into());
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
    fn read_from_before_a_purchase_is_not_remembered() {
        let mut known = Known::default();
        known.mark_changed(SaleId(1));
        let (event, probed) = known.start_probes()[0];
        known.mark_changed(event);
        known.remember(event, probed, BTreeSet::new());
        assert_eq!(probed_events(&mut known), [1]);
    }
}
