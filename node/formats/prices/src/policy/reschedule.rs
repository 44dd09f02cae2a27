//! Shifts a policy's entry rules when its event is rescheduled, both in the TOML source and in the parsed form.

use std::ops::Range;

use onsale_core::check_in::EntryRule;
use onsale_domain::event::policy::Policy;
use toml::de::DeTable;

use super::entry::{CONFIRMED_START, misses_its_weekdays};
use crate::TimeParser;
use crate::fields::{Fields, Reader};

const DAY_MS: i64 = 86_400_000;

/// A `from` or `until` of an entry rule, and its position in the file.
struct EntryTime {
    is_end: bool,
    at_ms: i64,
    span: Range<usize>,
}

fn entry_times(source: &str, parse_time: TimeParser) -> Vec<EntryTime> {
    let Ok(table) = DeTable::parse(source) else {
        return Vec::new();
    };
    let (mut reader, mut times) = (Reader::new(source, parse_time), Vec::new());
    for mut rule in reader.tables(Fields::root(&table).get("entry")) {
        for (key, is_end) in [("from", false), ("until", true)] {
            if let Some(value) = rule.get(key)
                && let Some(at_ms) = reader.timestamp(value)
            {
                times.push(EntryTime { is_end, at_ms: at_ms as i64, span: value.span() });
            }
        }
    }
    times.sort_by_key(|time| time.span.start);
    times
}

fn find_confirmed_start(source: &str, parse_time: TimeParser) -> Option<EntryTime> {
    let table = DeTable::parse(source).ok()?;
    let value = Fields::root(&table).get(CONFIRMED_START)?;
    let at_ms = Reader::new(source, parse_time).timestamp(value)?;
    Some(EntryTime { is_end: false, at_ms: at_ms as i64, span: value.span() })
}

/// Reads `entry_times_for`: the event start for which the entry times were written. Unlike a flag, it stops matching
/// if the event moves and nobody updates the file.
pub fn confirmed_start(source: &str, parse_time: TimeParser) -> Option<u64> {
    find_confirmed_start(source, parse_time).map(|time| time.at_ms as u64)
}

/// Returns whether entry begins at most `late_ms` after a start, and no rule has ended by that start.
fn times_suit_start(times: &[EntryTime], starts_ms: i64, late_ms: i64) -> bool {
    let starts = times.iter().filter(|time| !time.is_end);
    let mut ends = times.iter().filter(|time| time.is_end);
    starts.map(|time| time.at_ms).min() <= Some(starts_ms + late_ms) && ends.all(|time| time.at_ms > starts_ms)
}

/// Returns whether the entry times in a policy's text could be meant for an event with this start.
pub fn suits_start(source: &str, parse_time: TimeParser, starts_ms: i64) -> bool {
    times_suit_start(&entry_times(source, parse_time), starts_ms, DAY_MS)
}

/// Replaces each `from` and `until` of the entry rules, and the start for which they are meant, with an RFC 3339
/// timestamp. All other text is kept.
pub fn shift(source: &str, parse_time: TimeParser, shifted: impl Fn(i64) -> String) -> String {
    let mut text = source.to_owned();
    let mut times = entry_times(source, parse_time);
    times.extend(find_confirmed_start(source, parse_time));
    times.sort_by_key(|time| time.span.start);
    for time in times.into_iter().rev() {
        text.replace_range(time.span, &shifted(time.at_ms));
    }
    text
}

/// Returns the policy for a new start. Time slots never move, because the seating plan names their dates.
pub fn reschedule(policy: &Policy, starts_ms: u64, parse_time: TimeParser, shifted: impl Fn(i64) -> String) -> Policy {
    let mut moved = Policy { starts_at_ms: starts_ms, ..policy.clone() };
    let (old_ms, new_ms) = (policy.starts_at_ms as i64, starts_ms as i64);
    let times = entry_times(&policy.source, parse_time);
    // Keep rules that already suit the new date. Either they do not suit the old one, so the organiser updated them
    // first, or they set only a last day that is still ahead. After a move of less than a week, though, such a last day
    // is more likely a festival's old end, which should move too.
    let has_last_day = new_ms - old_ms >= 7 * DAY_MS && times.iter().all(|time| time.is_end);
    let suits_new_date = times_suit_start(&times, new_ms, 0) && (!times_suit_start(&times, old_ms, 0) || has_last_day);
    // Without an old start (0), there is no distance to shift by.
    if old_ms == 0 || old_ms == new_ms || suits_new_date || !policy.inventory.slots.is_empty() {
        return moved;
    }
    moved.source = shift(&policy.source, parse_time, &shifted);
    let times = moved.entry.rules.iter_mut().flat_map(|rule| [&mut rule.from_ms, &mut rule.until_ms]);
    // 0 means that a rule has no such limit, so it is neither shifted nor produced.
    for at_ms in times.filter(|at_ms| **at_ms > 0) {
        *at_ms = parse_time(&shifted(*at_ms as i64)).map_or(*at_ms, |to_ms| to_ms.max(1) as u64);
    }
    moved
}

/// Counts the entry rules and time slots that admit nobody from the policy's start on. `ends_ms` is 0 if it is not set.
pub fn missed_rules(policy: &Policy, ends_ms: u64) -> usize {
    let starts_ms = policy.starts_at_ms;
    let is_missed = |rule: &&EntryRule| {
        // Look only at the part of the rule after the start. An open-ended rule lasts until the event ends.
        let from_ms = rule.from_ms.max(starts_ms);
        let until_ms = if rule.until_ms > 0 { rule.until_ms } else { ends_ms.max(from_ms + 1) };
        let after_start = EntryRule { from_ms, until_ms, weekdays: rule.weekdays, ..EntryRule::default() };
        starts_ms > 0 && (until_ms <= from_ms || misses_its_weekdays(&after_start, &policy.entry.offsets))
    };
    policy.entry.rules.iter().filter(is_missed).count()
}

/// Returns the time zone that a policy or a price list names.
pub fn named_zone(source: &str) -> Option<String> {
    let table = DeTable::parse(source).ok()?;
    let mut fields = Fields::root(&table);
    let zone = fields.get("time_zone").or(fields.get("zone"))?;
    zone.get_ref().as_str().map(str::to_owned)
}
