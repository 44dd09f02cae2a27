//! Counts the visits of membership cards against an event's capacity. When a card enters, it takes a place with a hold
//! that nobody can buy, so every way of selling sees that place as taken. Like a ticket, it keeps the place after an
//! exit.

use std::collections::BTreeSet;

use onsale_core::change::Change;
use onsale_core::digest::hash_key;
use onsale_core::hold_request::{CategoryChoice, HoldLine, PlaceHold};
use onsale_core::ids::{BuyerId, HoldId};
use onsale_core::rejection::Rejection;
use onsale_core::seating::{ClosedCategories, Terms};
use onsale_core::stored::Stored as _;

use crate::command::{Command, Request};
use crate::promotions::memberships::{CardKey, Day};
use crate::sale::Sale;

/// A card keeps its place until entry there ends, and at most this long.
const VISIT_MAX_MS: u64 = 12 * 3_600_000;

/// A time during which some sections admit visitors.
struct EntryPeriod<'a> {
    from_ms: u64,
    until_ms: u64,
    sections: &'a [u16],
}

impl Sale {
    /// Takes a place for a card, unless it has one. It fails only if the event has places for a visit, and all are
    /// taken.
    pub(crate) fn take_card_place(
        &mut self,
        card: CardKey,
        day: Day,
        changes: &mut Vec<Change>,
    ) -> Result<(), Rejection> {
        let id = hash_key((card, day).to_bytes());
        if self.membership_plan().is_some() || self.seating.hold(HoldId(id)).is_some() {
            return Ok(());
        }
        let sections = self.visited_sections();
        for &(section, until_ms) in &sections {
            if self.seating.available_places(section) <= self.kept_standing(section) {
                continue;
            }
            let is_seated = self.seating.is_seated(section);
            let line = if is_seated {
                let category = CategoryChoice::Any;
                HoldLine::BestAvailable { quantity: 1, category, section_count: 1, accessible: false, split: true }
            } else {
                HoldLine::General { section, quantity: 1 }
            };
            let (lines, wanted) = ([line], is_seated.then_some(section));
            let hold = PlaceHold {
                hold: HoldId(id),
                // A hold without a buyer would be a reservation, which the counter can sell.
                buyer: BuyerId(id),
                ttl_ms: 0,
                lines: &lines,
                seats: &[],
                sections: wanted.as_slice(),
                token: None,
                options: None,
            };
            if let Ok(picked) = self.seating.pick(&hold, &ClosedCategories::default()) {
                // `hold_picked` reads only the partner and the channel, so any command will do.
                let request = Request::internal(Command::ExpireHolds);
                let ttl_ms = until_ms.saturating_sub(self.now_ms).min(VISIT_MAX_MS) as u32;
                self.hold_picked(&request, &hold, Terms { seats: 1, ttl_ms }, picked, None, changes);
                return Ok(());
            }
        }
        if sections.is_empty() { Ok(()) } else { Err(Rejection::SoldOut { free: 0, held: 0, next_deadline_ms: 0 }) }
    }

    /// Returns the ordinary sections that admit now, or else next, each with the end of its entry. Standing places come
    /// first, because a card has no claim to a particular seat.
    fn visited_sections(&self) -> Vec<(u16, u64)> {
        let all = Vec::from_iter((0..=u16::MAX).take(self.venue.sections.len()));
        let ends_ms = self.event_ends_ms().unwrap_or(u64::MAX);
        let rules = &self.policy().entry.rules;
        let mut periods = Vec::from_iter(rules.iter().map(|rule| {
            let sections = if rule.sections.is_empty() { &all } else { &rule.sections };
            let until_ms = if rule.until_ms == 0 { ends_ms } else { rule.until_ms };
            EntryPeriod { from_ms: rule.from_ms.max(self.now_ms), until_ms, sections }
        }));
        if rules.is_empty() {
            periods.push(EntryPeriod { from_ms: self.now_ms, until_ms: ends_ms, sections: &all });
        }
        // In an event with time slots, the other sections sell such things as season passes, and are not capacity.
        let slots = BTreeSet::from_iter(self.inventory().slots.iter().map(|it| it.section));
        let is_usable =
            |section: &u16| self.seating.is_ordinary(*section) && (slots.is_empty() || slots.contains(section));
        periods.retain(|EntryPeriod { from_ms, until_ms, sections }| {
            from_ms < until_ms && from_ms.saturating_sub(self.now_ms) < VISIT_MAX_MS && sections.iter().any(is_usable)
        });
        let first_ms = periods.iter().map(|it| it.from_ms).min();
        let current = periods.iter().filter(|it| Some(it.from_ms) == first_ms);
        let mut found = Vec::from_iter(current.flat_map(|EntryPeriod { until_ms, sections, .. }| {
            sections.iter().copied().filter(is_usable).map(move |section| (section, *until_ms))
        }));
        found.sort_by_key(|(section, _)| self.seating.is_seated(*section));
        found
    }
}
