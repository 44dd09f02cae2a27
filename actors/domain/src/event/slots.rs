//! Queries for time slots. An event may have tens of thousands, so they are found through the timetable's indexes.

use onsale_core::check_in::EntryRule;
use onsale_core::features::Feature;
use onsale_core::inventory::{SLOTS_MAX, Slot};
use onsale_core::venue::SectionPlan;

use crate::event::policy::Policy;
use crate::event::schedule::Timetable;
use crate::sale::Sale;
use crate::sale::parts::Calendar;

impl Sale {
    pub fn slot(&self, section: u16) -> Option<&Slot> {
        self.after_sale.timetable.slot(section)
    }

    /// Returns all slots, by start.
    pub fn slots(&self) -> &[Slot] {
        &self.after_sale.timetable.by_start
    }

    pub(crate) fn slots_between(&self, from_ms: u64, until_ms: u64) -> &[Slot] {
        self.after_sale.timetable.slots_between(from_ms, until_ms)
    }

    /// Returns the slots whose sale has not ended, by start.
    pub fn upcoming_slots(&self, now_ms: u64) -> &[Slot] {
        let next_ms = now_ms.max(self.now_ms).saturating_add(1);
        self.slots_between(next_ms.saturating_sub(self.after_sale.timetable.sold_for_ms), u64::MAX)
    }

    /// Returns the sections that are neither slots nor retired, in order.
    pub fn untimed_sections(&self) -> impl Iterator<Item = u16> {
        let all = self.after_sale.timetable.untimed(self.venue.sections.len() as u16);
        all.filter(|section| {
            !matches!(self.venue.sections.get(usize::from(*section)), Some(SectionPlan::General { capacity: 0, .. }))
        })
    }

    pub fn entry_rules(&self, section: u16) -> impl Iterator<Item = &EntryRule> {
        self.calendar().entry_rules(section)
    }

    pub(crate) fn allows_slots_of(&self, policy: &Policy) -> bool {
        policy.inventory.slots.len() <= SLOTS_MAX || self.has(Feature::LongCalendars)
    }
}

impl Timetable {
    /// Returns the slots that start at or after `from_ms` and before `until_ms`, by start.
    pub(crate) fn slots_between(&self, from_ms: u64, until_ms: u64) -> &[Slot] {
        let position = |at_ms| self.by_start.partition_point(|slot| slot.starts_ms < at_ms);
        self.by_start.get(position(from_ms)..position(until_ms)).unwrap_or_default()
    }
}

impl<'a> Calendar<'a> {
    pub(crate) fn entry_rules(self, section: u16) -> impl Iterator<Item = &'a EntryRule> {
        self.timetable.rules_in(self.policy, section)
    }

    /// Returns the section from whose start a ticket's deadlines count back. For an add-on without a slot, that is the
    /// earliest slot among the sections that it was bought with.
    pub(crate) fn deadline_section(self, section: u16, bought_with: impl Iterator<Item = u16>) -> u16 {
        if !self.follows_slot(section) {
            return section;
        }
        let first = bought_with.filter_map(|it| self.timetable.slot(it)).min_by_key(|it| it.starts_ms);
        first.map_or(section, |slot| slot.section)
    }

    pub(crate) fn follows_slot(self, section: u16) -> bool {
        !self.timetable.by_start.is_empty()
            && Feature::AddOnsFollowSlots.is_active_at(self.level)
            && self.timetable.slot(section).is_none()
            && self.policy.sells_add_ons_in(section)
    }
}
