//! Finds tickets that no entry rule would admit at a gate, so that they are not sold.

use std::collections::BTreeSet;

use onsale_core::check_in::{EntryRule, TicketClass};
use onsale_core::features::Feature;
use onsale_core::hold::Hold;
use onsale_core::venue::SectionPlan;

use crate::event::policy::Policy;
use crate::event::schedule::DAY_MS;
use crate::event::sections::SectionStatus;
use crate::sale::Sale;
use crate::sale::parts::{Catalogue, OrderTerms};

impl Sale {
    /// Returns each ticket type with the sections in which it has a price but no entry rule. An event without prices
    /// has a single type, whose name is empty.
    pub fn tickets_without_entry(&self) -> Vec<(String, Vec<u16>)> {
        self.order_terms().tickets_without_rule(|rule| self.policy().entry.admits_from(rule, 0))
    }

    /// Returns whether the entry rules look misdated: they all end more than a day before the event, or all start after
    /// its explicit end. Individual rules may do so, as for a warm-up party. Time slots are exempt because they have
    /// their own dates.
    #[inline]
    pub fn entry_misses_event(&self, now_ms: u64) -> bool {
        let policy = self.policy();
        if policy.entry.rules.is_empty()
            || !policy.inventory.slots.is_empty()
            || !self.has(Feature::MisdatedEntryStopsSales)
        {
            return false;
        }
        let Some(starts_ms) = self.event_starts_ms() else {
            return false;
        };
        match self.after_sale.timetable.gates_close_ms() {
            // Entry has already ended, and the sale reports that with the more specific `EntryEnded`.
            Some(close_ms) if close_ms <= now_ms => return false,
            Some(close_ms) if close_ms.saturating_add(DAY_MS) < starts_ms => {
                return true;
            }
            _ => {}
        }
        let schedule = self.after_sale_header().schedule;
        let ends_ms = schedule.and_then(|it| it.explicit_end_ms());
        ends_ms.is_some_and(|ends_ms| {
            !policy.entry.rules.iter().any(|rule| self.policy().admits_between(rule, starts_ms, ends_ms))
        })
    }

    /// Returns whether some tickets are admitted only after the event, because of a rule's start or weekdays. A rule with
    /// an end of its own does not count, because it prolongs the event.
    pub fn has_entry_only_after_event(&self) -> bool {
        let Some(starts_ms) = self.event_starts_ms() else {
            return false;
        };
        let entry = &self.policy().entry;
        let schedule = self.after_sale_header().schedule;
        let ends_ms = schedule.and_then(|it| it.explicit_end_ms());
        let ends_ms = ends_ms.unwrap_or(starts_ms.saturating_add(DAY_MS));
        let rule_ends = entry.rules.iter().map(|rule| rule.until_ms);
        let until_ms = rule_ends.fold(ends_ms, u64::max);
        // An `until_ms` of 0 means that the rule has no end. Admitting from time 0 means admitting at any time.
        let is_in_time = |rule: &EntryRule| match rule.until_ms {
            0 => self.policy().admits_between(rule, starts_ms, until_ms),
            _ => entry.admits_from(rule, 0),
        };
        // If ignoring the late rules leaves more tickets without entry, those tickets depend on a late rule.
        self.order_terms().tickets_without_rule(is_in_time) != self.tickets_without_entry()
    }

    /// Caches whether holds must be checked ticket by ticket. Call this after the prices or the policy change.
    pub(crate) fn index_entry(&mut self) {
        // A rule with both weekdays and an end (0 means unset) may stop admitting before that end, once its last
        // weekday has passed. Tickets that depend on such a rule must be checked each time.
        let admits_until_its_end = |rule: &EntryRule| rule.weekdays == 0 || rule.until_ms == 0;
        let is_usable = |rule: &EntryRule| admits_until_its_end(rule) && self.policy().entry.admits_from(rule, 0);
        let has_gaps = !self.order_terms().tickets_without_rule(is_usable).is_empty();
        // A retired section needs no check, because it has no places.
        let has_closed = self.extensions.plan.statuses.values().any(|it| *it != SectionStatus::Retired);
        self.after_sale.timetable.has_gaps = has_gaps || has_closed;
    }
}

impl Catalogue<'_> {
    /// Returns whether a gate would admit a new ticket at or after `now_ms`.
    pub(crate) fn has_entry(self, ticket: TicketClass<'_>, now_ms: u64) -> bool {
        self.has_rule(ticket, |rule| self.calendar.policy.entry.admits_from(rule, now_ms))
    }

    fn has_rule(self, ticket: TicketClass<'_>, filter: impl Fn(&EntryRule) -> bool) -> bool {
        let (policy, timetable) = (self.calendar.policy, self.calendar.timetable);
        let applies = |rule: &EntryRule| rule.is_for_type(ticket.kind) && filter(rule);
        // An event without entry rules admits every ticket.
        policy.entry.rules.is_empty()
            || match ticket.section {
                // Let `seating` reject an unknown section, with a more specific error.
                Some(section) if usize::from(section) >= self.venue.sections.len() => true,
                Some(section) => timetable.rules_in(policy, section).any(applies),
                None => policy.entry.rules.iter().any(applies),
            }
    }
}

impl Policy {
    /// Returns whether a rule's start and weekdays allow entry in a period.
    fn admits_between(&self, rule: &EntryRule, starts_ms: u64, until_ms: u64) -> bool {
        let rule = EntryRule { until_ms, from_ms: rule.from_ms, weekdays: rule.weekdays, ..EntryRule::default() };
        self.entry.admits_from(&rule, starts_ms)
    }
}

impl OrderTerms<'_> {
    /// Works like `tickets_without_entry`, counting only the rules that `filter` accepts.
    fn tickets_without_rule(self, filter: impl Fn(&EntryRule) -> bool) -> Vec<(String, Vec<u16>)> {
        let current = self.book.pricing().price_list();
        let list = current.as_ref().map(|(_, current)| &current.list);
        let mut types: Vec<(String, Vec<u16>)> = match list {
            Some(list) => list.types.iter().map(|it| (it.id.clone(), Vec::new())).collect(),
            None => vec![Default::default()],
        };
        // Prices are indexed by seat category and then by ticket type. A combination without a price is never sold, so
        // it needs no rule.
        let price = |category: u16, at: usize| *list?.prices.get(usize::from(category))?.get(at)?;
        for (section, plan) in (0..=u16::MAX).zip(&self.venue.sections) {
            if self.plan.status(section) >= SectionStatus::Cancelled {
                continue;
            }
            let mut categories = None;
            for (at, (kind, sections)) in types.iter_mut().enumerate() {
                let ticket = TicketClass { kind, section: Some(section) };
                if self.catalogue().has_rule(ticket, &filter) {
                    continue;
                }
                let categories = categories.get_or_insert_with(|| categories_of(plan));
                if list.is_none() || categories.iter().any(|it| price(*it, at).is_some()) {
                    sections.push(section);
                }
            }
        }
        types.retain(|(_, sections)| !sections.is_empty());
        types
    }

    /// Returns whether a hold may have tickets that `index_entry` has not seen, because the prices have changed since.
    #[inline]
    pub(crate) fn has_unindexed_tickets(self, hold: &Hold) -> bool {
        self.calendar.timetable.is_selective
            && self
                .book
                .orders
                .prices()
                .is_some_and(|prices| prices.hold_price(hold.id).is_none_or(|price| price.version != prices.version()))
    }
}

fn categories_of(plan: &SectionPlan) -> BTreeSet<u16> {
    match plan {
        SectionPlan::General { category, .. } => BTreeSet::from([*category]),
        SectionPlan::Seated { rows, .. } => rows.iter().flat_map(|row| &row.seats).map(|seat| seat.category).collect(),
    }
}
