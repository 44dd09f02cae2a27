//! Parses a policy's entry rules. The time zone is converted to a table of UTC offsets here, so that sales and scanners
//! need no time zone database.
//!
//! A time or limit of 0 means that it is not set.

use jiff::Timestamp;
use jiff::tz::{Offset, TimeZoneDatabase};
use onsale_core::bounds::ROWS_MAX;
use onsale_core::check_in::{CheckInPolicy, EntryRule};
use onsale_domain::event::policy::Policy;
use onsale_units::message;

use super::{Names, Parser};
use crate::fields::{Fields, Value};

/// The key with the start for which the entry times are meant.
pub(super) const CONFIRMED_START: &str = "entry_times_for";
const WEEKDAYS: [&str; 7] = ["monday", "tuesday", "wednesday", "thursday", "friday", "saturday", "sunday"];
const YEAR_MS: u64 = 366 * 86_400_000;
/// The offset table starts a year before the event, but no earlier than this: 1 January 2025.
const EARLIEST_MS: u64 = 1_735_689_600_000;
/// Covers 30 years of daylight saving time.
const TRANSITIONS_MAX: usize = 60;

impl Parser<'_> {
    pub(super) fn entry(&mut self, fields: &mut Fields<'_, '_>) -> CheckInPolicy {
        let (entry, zone) = (fields.get("entry"), fields.get("time_zone"));
        let rules = self.rows(entry, ROWS_MAX, Self::entry_rule);
        let hour = fields.get("day_begins_at_hour").and_then(|value| self.reader.count(value, 0..24));
        // Only `confirmed_start` uses it.
        let _start = fields.get(CONFIRMED_START).and_then(|value| self.reader.timestamp(value));
        let counts_days = rules.iter().any(|rule| rule.weekdays != 0 || rule.per_day_max > 0);
        if let Some(entry) = entry.filter(|_| counts_days && zone.is_none()) {
            self.error(entry.span(), "weekdays and times_a_day need a time_zone, like \"Europe/Berlin\"");
        }
        let offsets = zone.and_then(|zone| self.offsets(zone, hour.unwrap_or(0))).unwrap_or_default();
        let values = entry.map(|entry| self.reader.non_empty(entry, "to admit each ticket once"));
        let values = values.unwrap_or_default();
        let tables = values.iter().filter_map(|value| Some((value.span(), value.get_ref().as_table()?)));
        for ((span, table), rule) in tables.zip(&rules) {
            // An empty rule has no conditions, so it would undermine the other rules.
            if table.is_empty() && rules.len() > 1 {
                self.reader.warn(span, message!("terms.empty"));
            } else if misses_its_weekdays(rule, &offsets) {
                self.reader.warn(span, message!("terms.weekdays"));
            } else if rules.iter().any(|earlier| uses_up(earlier, rule)) {
                self.reader.warn(span, message!("products.repeat"));
            } else if rules.iter().any(|later| runs_into(rule, later, &offsets)) {
                self.reader.warn(span, message!("products.midnight"));
            }
        }
        CheckInPolicy { rules, offsets }
    }

    /// Adds rules to those that the file has, before those of the time slots.
    pub(super) fn add_entry_rules(&mut self, policy: &mut Policy, added: Vec<EntryRule>) {
        let rules = &mut policy.entry.rules;
        if rules.is_empty() && !added.is_empty() {
            rules.push(EntryRule { entries_max: 1, ..EntryRule::default() });
        }
        let at = rules.len().saturating_sub(policy.inventory.slots.len());
        if at + added.len() > ROWS_MAX {
            self.error(0..0, message!("terms.many", ROWS_MAX).prefixed("entry"));
        }
        rules.splice(at..at, added);
    }

    /// Warns of a batch or reminder whose sale starts after the last entry rule has ended.
    pub(super) fn check_sale_starts(&mut self, fields: &mut Fields<'_, '_>, policy: &Policy) {
        let ends = policy.entry.rules.iter().map(|rule| rule.until_ms);
        // If the smallest `until_ms` is 0, some rule never ends, and no sale can start too late.
        let Some((1.., ends_ms)) = ends.clone().min().zip(ends.max()) else {
            return;
        };
        for (table, key) in [("batch", "from"), ("reminder", "sale_opens")] {
            for row in self.list(fields.get(table)) {
                if let Some(value) = self.reader.table(row).and_then(|mut row| row.get(key))
                    && self.reader.timestamp(value) >= Some(ends_ms)
                {
                    let reason = format!("`{key}` must be before the last entry rule or time slot ends");
                    self.reader.warn(value.span(), format!("the {table} never applies: {reason}"));
                }
            }
        }
    }

    /// Returns `(from_ms, offset_ms)` pairs for the zone. The offsets are shifted so that a day starts at `hour`.
    fn offsets(&mut self, value: &Value<'_>, hour: u32) -> Option<Vec<(u64, i64)>> {
        let name = self.reader.text(value)?;
        let Ok(zone) = TimeZoneDatabase::bundled().get(&name) else {
            self.error(value.span(), format!("{name:?} is not a valid time zone: use a name like Europe/Berlin"));
            return None;
        };
        let first_ms = self.cx.starts_at_ms.saturating_sub(YEAR_MS).max(EARLIEST_MS);
        let first = Timestamp::from_millisecond(first_ms as i64).ok()?;
        let shift_ms = |offset: Offset| (i64::from(offset.seconds()) - 3_600 * i64::from(hour)) * 1_000;
        let mut offsets = vec![(0, shift_ms(zone.to_offset(first)))];
        for transition in zone.following(first).take(TRANSITIONS_MAX) {
            let from_ms = transition.timestamp().as_millisecond() as u64;
            offsets.push((from_ms, shift_ms(transition.offset())));
        }
        Some(offsets)
    }

    fn entry_rule(&mut self, fields: &mut Fields<'_, '_>) -> Option<EntryRule> {
        let days: Vec<&str> = WEEKDAYS.into_iter().flat_map(|day| [day, &day[..3]]).collect();
        let selected = self.restriction(fields.get("weekdays"), "day");
        let selected = Names::new(&days).find_all(selected, &mut self.reader);
        // Build a bit mask with Monday as bit 0. `days` has two names for each weekday, hence `at / 2`.
        let weekdays = selected.into_iter().fold(0, |all, at| all | 1 << (at / 2));
        let (from_ms, until_ms) = self.reader.period(fields);
        let types = self.restriction(fields.get("types"), "ticket type");
        let sections = self.restriction(fields.get("sections"), "section");
        let sections = sections.filter(|value| !self.refuse_timed_products(value));
        let per_day_max = self.count(fields.get("times_a_day"));
        let needs_exit = self.flag(fields.get("in_and_out"));
        let pause_ms = self.duration(fields.get("pause"));
        let is_any = |value: &Value<'_>| value.get_ref().as_str().is_some_and(|text| text.eq_ignore_ascii_case("any"));
        Some(EntryRule {
            types: self.names(types, &self.cx.types),
            sections: self.section_indices(sections),
            doors: self
                .restriction(fields.get("doors"), "door")
                .map(|doors| self.reader.ids(doors))
                .unwrap_or_default(),
            from_ms,
            until_ms,
            weekdays,
            entries_max: match fields.get("times") {
                // The default is one entry, unless another setting implies re-entry. 0 means unlimited.
                None if per_day_max == 0 && !needs_exit && pause_ms == 0 => 1,
                None => 0,
                Some(times) if is_any(times) => 0,
                times => self.count(times),
            },
            per_day_max,
            pause_ms,
            needs_exit,
        })
    }
}

/// Returns whether the entries that an earlier rule allows can leave a ticket none for a later rule.
pub(super) fn uses_up(earlier: &EntryRule, later: &EntryRule) -> bool {
    // A weekday mask or limit of 0 is not set, so the ranges start at 1. The smaller mask counts as earlier.
    let is_on_other_days = (1..later.weekdays).contains(&earlier.weekdays) && earlier.weekdays & later.weekdays == 0;
    (precedes(earlier, later) || is_on_other_days)
        && share_tickets(earlier, later)
        && later.entries_max > 0
        && later.per_day_max == 0
        && !(1..later.entries_max).contains(&earlier.entries_max)
}

/// Returns whether the end of a night counts towards the daily limit of the next day's rule.
pub(super) fn runs_into(night: &EntryRule, next: &EntryRule, offsets: &[(u64, i64)]) -> bool {
    let day = |at_ms| local_day(at_ms, offsets);
    precedes(night, next)
        && share_tickets(night, next)
        && next.per_day_max > 0
        && day(night.from_ms) < day(next.from_ms)
        && day(night.until_ms - 1) == day(next.from_ms)
}

/// A rule whose `until_ms` is 0 never ends, and so precedes none.
fn precedes(earlier: &EntryRule, later: &EntryRule) -> bool {
    (1..=later.from_ms).contains(&earlier.until_ms)
}

fn share_tickets(a: &EntryRule, b: &EntryRule) -> bool {
    fn overlap<T: Ord>(a: &[T], b: &[T]) -> bool {
        let set = std::collections::BTreeSet::from_iter(a);
        a.is_empty() || b.is_empty() || b.iter().any(|it| set.contains(it))
    }
    overlap(&a.types, &b.types) && overlap(&a.sections, &b.sections)
}

fn local_day(at_ms: u64, offsets: &[(u64, i64)]) -> u64 {
    let offset = offsets.iter().rfind(|(from_ms, _)| *from_ms <= at_ms);
    at_ms.saturating_add_signed(offset.map_or(0, |(_, shift_ms)| *shift_ms)) / 86_400_000
}

/// Returns whether a rule's period contains none of its weekdays.
pub(super) fn misses_its_weekdays(rule: &EntryRule, offsets: &[(u64, i64)]) -> bool {
    if rule.weekdays == 0 || rule.until_ms <= rule.from_ms {
        return false;
    }
    let day = |at_ms| local_day(at_ms, offsets);
    // Day 0 was a Thursday.
    (day(rule.from_ms)..=day(rule.until_ms - 1)).all(|day| rule.weekdays >> ((day + 3) % 7) & 1 == 0)
}
