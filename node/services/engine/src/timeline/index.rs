//! The timeline's lists of event IDs. An `organiser` selects the events that have ever been theirs, and `None` all
//! events. Results are sorted by ID, and omit the events that are still being created.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::{Range, RangeInclusive};
use std::sync::{Arc, Weak};

use onsale_core::ids::{PartnerId, SaleId};
use onsale_map::{GroupId, SaleEntry, SaleState};

use crate::archive::business::Business;

pub(super) struct Finished {
    pub period_ms: RangeInclusive<u64>,
    /// The partners that still have a balance in it.
    pub unsettled: Vec<PartnerId>,
    /// Weak, so that nothing derived from personal data outlives an erasure.
    pub business: Weak<Business>,
}

#[derive(Default)]
pub struct EventIndex {
    rows: BTreeMap<SaleId, Row>,
    all_events: List,
    organisers: BTreeMap<String, List>,
    group_sizes: BTreeMap<GroupId, usize>,
}

/// The keys under which an event is listed.
struct Row {
    group: GroupId,
    organisers: Vec<String>,
    last_ms: u64,
    unsettled: Vec<PartnerId>,
}

#[derive(Default)]
struct List {
    by_id: BTreeMap<SaleId, Weak<Business>>,
    /// Maps `(last_ms, event ID)` to `first_ms`. A current event lasts from 0 to `u64::MAX`.
    by_end: BTreeMap<(u64, SaleId), u64>,
    unsettled: BTreeSet<(PartnerId, SaleId)>,
    /// The events that the organiser owns now, indexed by `test_mode`.
    owned: [BTreeSet<SaleId>; 2],
}

impl EventIndex {
    pub fn current(&self, organiser: Option<&str>) -> Vec<SaleId> {
        self.since(organiser, u64::MAX)
    }

    /// Returns the current events, and the finished ones that take place or have business at `from_ms` or later.
    pub fn since(&self, organiser: Option<&str>, from_ms: u64) -> Vec<SaleId> {
        self.select(organiser, from_ms, u64::MAX)
    }

    /// Returns the current events, and the finished ones that may take place or have business in a period.
    pub fn during(&self, organiser: Option<&str>, period_ms: Range<u64>) -> Vec<SaleId> {
        self.select(organiser, period_ms.start, period_ms.end)
    }

    pub fn all(&self, organiser: Option<&str>) -> Vec<SaleId> {
        self.list(organiser).into_iter().flat_map(|it| it.by_id.keys()).copied().collect()
    }

    /// Returns the finished events in which a partner has a balance.
    pub fn unsettled(&self, organiser: Option<&str>, partner: PartnerId) -> Vec<SaleId> {
        let list = self.list(organiser).into_iter();
        let found = list.flat_map(|it| it.unsettled.range((partner, SaleId(0))..=(partner, SaleId(u64::MAX))));
        found.map(|(_, id)| *id).collect()
    }

    /// Returns the last `count` events up to an ID, each with its summary if it is finished.
    pub fn page(&self, organiser: Option<&str>, last: SaleId, count: usize) -> Vec<(SaleId, Option<Arc<Business>>)> {
        let found = self.list(organiser).into_iter().flat_map(|it| it.by_id.range(..=last).rev());
        let mut page = Vec::from_iter(found.take(count).map(|(id, it)| (*id, it.upgrade())));
        page.reverse();
        page
    }

    /// Returns the `count` newest real events and test events that one organiser, or each, has now.
    pub fn newest(&self, organiser: Option<&str>, count: usize) -> Vec<SaleId> {
        let lists = self.organisers.iter().filter(|(name, _)| organiser.is_none_or(|it| it == name.as_str()));
        let owned = lists.flat_map(|(_, list)| &list.owned);
        let mut ids = Vec::from_iter(owned.flat_map(|ids| ids.iter().rev().take(count)).copied());
        ids.sort_unstable();
        ids
    }

    pub fn organisers(&self) -> impl Iterator<Item = &str> {
        let owners = self.organisers.iter().filter(|(_, list)| list.owned.iter().any(|it| !it.is_empty()));
        owners.map(|(name, _)| name.as_str())
    }

    /// Counts a group's events, including those that are being created.
    pub fn group_size(&self, group: GroupId) -> usize {
        self.group_sizes.get(&group).copied().unwrap_or(0)
    }

    fn list(&self, organiser: Option<&str>) -> Option<&List> {
        organiser.map_or(Some(&self.all_events), |name| self.organisers.get(name))
    }

    fn select(&self, organiser: Option<&str>, from_ms: u64, to_ms: u64) -> Vec<SaleId> {
        let later = self.list(organiser).into_iter().flat_map(|it| it.by_end.range((from_ms, SaleId(0))..));
        let mut ids = Vec::from_iter(later.filter(|(_, first_ms)| **first_ms <= to_ms).map(|((_, id), _)| *id));
        ids.sort_unstable();
        ids
    }

    pub(super) fn insert(&mut self, entry: &SaleEntry, finished: Option<Finished>) {
        let Finished { period_ms, unsettled, business } =
            finished.unwrap_or(Finished { period_ms: 0..=u64::MAX, unsettled: Vec::new(), business: Weak::new() });
        let [starts_ms, ends_ms] = [entry.starts_at_ms, entry.details.ends_at_ms].map(|it| it.max(0) as u64);
        let (id, first_ms) = (SaleId(entry.sale_id), starts_ms.min(*period_ms.start()));
        let past = entry.details.past.iter().map(|it| &it.organiser);
        let row = Row {
            group: entry.group,
            organisers: past.chain([&entry.organiser]).cloned().collect(),
            last_ms: starts_ms.max(ends_ms).max(*period_ms.end()),
            unsettled,
        };
        let add = |list: &mut List| {
            list.by_id.insert(id, Weak::clone(&business));
            list.by_end.insert((row.last_ms, id), first_ms);
            list.unsettled.extend(row.unsettled.iter().map(|it| (*it, id)));
        };
        if entry.state != SaleState::Reserved {
            add(&mut self.all_events);
            for name in &row.organisers {
                let list = self.organisers.entry(name.clone()).or_default();
                add(list);
                if *name == entry.organiser {
                    list.owned[usize::from(entry.test_mode)].insert(id);
                }
            }
        }
        *self.group_sizes.entry(row.group).or_default() += 1;
        self.rows.insert(id, row);
    }

    pub(super) fn remove(&mut self, id: SaleId) {
        let Some(row) = self.rows.remove(&id) else {
            return;
        };
        self.group_sizes.entry(row.group).and_modify(|it| *it -= 1);
        let remove = |list: &mut List| {
            list.by_id.remove(&id);
            list.by_end.remove(&(row.last_ms, id));
            for partner in &row.unsettled {
                list.unsettled.remove(&(*partner, id));
            }
            for ids in &mut list.owned {
                ids.remove(&id);
            }
        };
        remove(&mut self.all_events);
        for name in &row.organisers {
            if let Some(list) = self.organisers.get_mut(name) {
                remove(list);
                if list.by_id.is_empty() {
                    self.organisers.remove(name);
                }
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use onsale_log::v1::PastPeriod;

    use super::*;

    /// The event with ID n starts at 100 n, and has sold during the 150 ms before.
    fn event(id: u64) -> (SaleEntry, Finished) {
        let mut entry = SaleEntry::of_organiser(id, 1, ["Opera", "Circus"][id as usize % 2]);
        entry.starts_at_ms = 100 * id as i64;
        let finished = Finished {
            period_ms: 100 * id - 150..=100 * id - 10,
            unsettled: Vec::from_iter((id == 1_950).then_some(PartnerId(7))),
            business: Weak::new(),
        };
        (entry, finished)
    }

    #[test]
    fn ten_times_the_history_selects_the_same_events() {
        for past in [100, 1_000] {
            let mut index = EventIndex::default();
            for (entry, finished) in (2_000 - past..2_002).map(event) {
                index.insert(&entry, (entry.sale_id < 2_000).then_some(finished));
            }
            assert_eq!(index.current(None), [2_000, 2_001].map(SaleId));
            assert_eq!(index.since(Some("Opera"), 199_800), [1_998, 2_000].map(SaleId));
            assert_eq!(index.during(None, 199_000..199_001), [1_990, 1_991, 2_000, 2_001].map(SaleId));
            assert_eq!(index.unsettled(None, PartnerId(7)), [SaleId(1_950)]);
            assert!(index.unsettled(Some("Circus"), PartnerId(7)).is_empty());
            assert_eq!(index.newest(None, 1), [2_000, 2_001].map(SaleId));
            let page = index.page(Some("Circus"), SaleId(1_990), 2);
            assert_eq!(Vec::from_iter(page.iter().map(|it| it.0)), [1_987, 1_989].map(SaleId));
            assert_eq!(index.group_size(1) as u64, past + 2);
        }
    }

    #[test]
    fn moved_event_stays_in_the_accounts_of_its_former_organiser() {
        let (mut index, (mut entry, finished)) = (EventIndex::default(), event(1_950));
        entry.details.past.push(PastPeriod { organiser: "Circus".into(), ..PastPeriod::default() });
        index.insert(&entry, Some(finished));
        assert_eq!(index.since(Some("Circus"), 0), [SaleId(1_950)]);
        assert!(index.newest(Some("Circus"), 1).is_empty());
        assert_eq!(Vec::from_iter(index.organisers()), ["Opera"]);
        index.remove(SaleId(1_950));
        assert!(index.organisers.is_empty() && index.since(None, 0).is_empty());
        assert!(index.unsettled(None, PartnerId(7)).is_empty());
        assert_eq!(index.group_size(1), 0);
    }
}
