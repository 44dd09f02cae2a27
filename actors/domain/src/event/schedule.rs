//! An event's dates, and an index of the times that its policy sets. `event/schedule/times.rs` combines the two.
//!
//! A `TicketClass` is a ticket's type and section, which entry rules match on.

mod times;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use onsale_core::check_in::{EntryRule, TicketClass, is_at_door};
use onsale_core::collections::collect_map;
use onsale_core::inventory::{SLOTS_MAX, Slot};
use onsale_core::stored;

use crate::event::policy::Policy;

/// How long an entry rule without an end lasts, and an event whose schedule has no default duration.
pub const DAY_MS: u64 = 86_400_000;

/// The times of an event that do not depend on its policy, in Unix milliseconds.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Schedule {
    /// `None`: the event has no date.
    pub starts_at_ms: Option<u64>,
    pub ends_at_ms: Option<u64>,
    /// The sales window, if the organiser has set one.
    pub sale_opens_at_ms: Option<u64>,
    pub sale_closes_at_ms: Option<u64>,
    /// How often the date or venue has changed. Buyers are notified when this number rises.
    pub moves: u32,
    /// The deadline for the full refund that the last change entitles buyers to.
    pub refund_until_ms: u64,
    /// How long the event lasts if nothing sets its end. `None`: a day.
    pub default_duration_ms: Option<u64>,
}

stored!(Schedule: [104: 1 default_duration_ms] starts_at_ms ends_at_ms sale_opens_at_ms sale_closes_at_ms moves refund_until_ms);

impl Schedule {
    /// The `ends_at_ms` of an event without the default end: see `Feature::OpenEndedEvents`.
    pub const NO_END: u64 = u64::MAX;

    /// Returns the end that the organiser has set.
    pub(crate) fn explicit_end_ms(self) -> Option<u64> {
        self.ends_at_ms.filter(|at_ms| *at_ms != Schedule::NO_END)
    }

    /// Returns what `Sale::sale_closes_ms` would under this schedule and a policy.
    pub fn sale_closes_ms(&self, policy: &Policy) -> Option<u64> {
        let timetable = Timetable::new(policy);
        let ends_ms = timetable.event_ends_ms(self);
        let window_ends_ms = self.sale_closes_at_ms.or(ends_ms);
        timetable.gates_close_ms().into_iter().chain(window_ends_ms).min()
    }
}

/// A policy's time slots and entry rules, indexed by section. It is derived, so snapshots omit it.
#[derive(Clone, Debug, Default)]
pub(crate) struct Timetable {
    slots: BTreeMap<u16, Slot>,
    /// The slots, by start and then by section.
    pub(crate) by_start: Vec<Slot>,
    /// The longest time for which a slot is sold after its start.
    pub(crate) sold_for_ms: u64,
    /// The sections without a slot that come before the last one with a slot.
    untimed: Vec<u16>,
    /// Positions of entry rules. The key `None` has those for all sections.
    rules: BTreeMap<Option<u16>, Vec<usize>>,
    /// The earliest and the latest end of an entry rule.
    pub(crate) first_end_ms: Option<u64>,
    last_end_ms: Option<u64>,
    /// The latest start of an entry rule that has no end.
    open_from_ms: Option<u64>,
    /// Whether any entry rule is limited to ticket types, sections or weekdays.
    pub(crate) is_selective: bool,
    /// Whether a ticket of the current price list may have no entry. `Sale::index_entry` sets it.
    pub(crate) has_gaps: bool,
    /// See `Sale::reserved_doors`.
    pub(crate) add_on_doors: Vec<String>,
}

/// Shrinks a policy that was replaced. Its orders keep its terms, but entry and sales follow the current policy, and
/// each copy of a year of slots takes megabytes.
pub(crate) fn drop_long_calendar(replaced: &mut Arc<Policy>) {
    if replaced.inventory.slots.len() > SLOTS_MAX {
        let policy = Arc::make_mut(replaced);
        (policy.inventory.slots, policy.entry.rules) = (Vec::new(), Vec::new());
    }
}

fn end_of(rule: &EntryRule) -> Option<u64> {
    (rule.until_ms > 0).then_some(rule.until_ms)
}

/// Returns the doors that only the entry rules of add-ons name.
fn add_on_doors(policy: &Policy) -> Vec<String> {
    let add_ons = BTreeSet::from_iter(policy.inventory.additions.iter().map(|it| it.section));
    let (mut of_add_ons, mut shared) = (BTreeSet::new(), BTreeSet::new());
    for rule in policy.entry.rules.iter().filter(|rule| !rule.doors.is_empty()) {
        let is_for_add_ons = !rule.sections.is_empty() && rule.sections.iter().all(|it| add_ons.contains(it));
        let doors = if is_for_add_ons { &mut of_add_ons } else { &mut shared };
        doors.extend(rule.doors.iter().cloned());
    }
    let is_shared = |door: &String| shared.iter().any(|other: &String| is_at_door(other, core::slice::from_ref(door)));
    of_add_ons.into_iter().filter(|door| !is_shared(door)).collect()
}

impl Timetable {
    pub(crate) fn new(policy: &Policy) -> Timetable {
        let all = &policy.entry.rules;
        let mut rules: BTreeMap<_, Vec<usize>> = BTreeMap::new();
        for (at, rule) in all.iter().enumerate() {
            let everywhere = rule.sections.is_empty().then_some(None);
            for section in rule.sections.iter().copied().map(Some).chain(everywhere) {
                rules.entry(section).or_default().push(at);
            }
        }
        let open = all.iter().filter(|rule| end_of(rule).is_none());
        let slots = collect_map(policy.inventory.slots.iter().map(|slot| (slot.section, *slot)));
        let mut by_start: Vec<Slot> = slots.values().copied().collect();
        by_start.sort_by_key(|slot| slot.starts_ms);
        let last = slots.keys().next_back().copied().unwrap_or(0);
        Timetable {
            untimed: (0..last).filter(|it| !slots.contains_key(it)).collect(),
            sold_for_ms: by_start.iter().map(|it| it.sold_until_ms.saturating_sub(it.starts_ms)).max().unwrap_or(0),
            by_start,
            slots,
            rules,
            is_selective: all.iter().any(|it| !it.types.is_empty() || !it.sections.is_empty() || it.weekdays != 0),
            has_gaps: false,
            add_on_doors: add_on_doors(policy),
            first_end_ms: all.iter().filter_map(end_of).min(),
            last_end_ms: all.iter().filter_map(end_of).max(),
            open_from_ms: open.map(|rule| rule.from_ms).max(),
        }
    }

    pub(crate) fn slot(&self, section: u16) -> Option<&Slot> {
        self.slots.get(&section)
    }

    /// Returns those of the first `count` sections that have no slot, in order.
    pub(crate) fn untimed(&self, count: u16) -> impl Iterator<Item = u16> {
        let next = self.slots.keys().next_back().map_or(0, |last| last.saturating_add(1));
        self.untimed.iter().copied().chain(next..count)
    }

    /// Returns the time from which the gates admit nobody.
    pub(crate) fn gates_close_ms(&self) -> Option<u64> {
        self.last_end_ms.filter(|_| self.open_from_ms.is_none())
    }

    /// Returns the end of the last entry rule. Otherwise the event lasts until the schedule's end, or else for its
    /// default duration, and for a day from an entry rule without an end that begins after its start.
    pub(crate) fn event_ends_ms(&self, schedule: &Schedule) -> Option<u64> {
        let ends_ms = schedule.ends_at_ms;
        self.gates_close_ms().or_else(|| {
            if ends_ms == Some(Schedule::NO_END) {
                return None;
            }
            if ends_ms.is_some() {
                return ends_ms.max(self.last_end_ms);
            }
            let starts_ms = schedule.starts_at_ms?;
            let ends_ms = match self.open_from_ms.filter(|from_ms| *from_ms > starts_ms) {
                Some(from_ms) => from_ms.saturating_add(DAY_MS),
                None => starts_ms.saturating_add(schedule.default_duration_ms.unwrap_or(DAY_MS)),
            };
            Some(ends_ms).max(self.last_end_ms)
        })
    }

    /// Returns the entry rules of a section. `policy` is the one that was indexed.
    pub(crate) fn rules_in<'a>(&'a self, policy: &'a Policy, section: u16) -> impl Iterator<Item = &'a EntryRule> {
        let keys = [None, Some(section)].into_iter();
        let positions = keys.filter_map(move |key| self.rules.get(&key)).flatten();
        positions.filter_map(move |at| policy.entry.rules.get(*at))
    }

    /// Returns the time from which no gate admits a ticket. `policy` is the one that was indexed.
    pub(crate) fn entry_ends_ms(&self, policy: &Policy, ticket: TicketClass<'_>) -> Option<u64> {
        let Some(section) = ticket.section else {
            return self.gates_close_ms();
        };
        let mut last_ms = None;
        for rule in self.rules_in(policy, section) {
            if rule.is_for_type(ticket.kind) {
                // A rule without an end admits the ticket forever, so `?` returns `None`.
                last_ms = last_ms.max(Some(end_of(rule)?));
            }
        }
        last_ms.or(self.gates_close_ms())
    }
}
