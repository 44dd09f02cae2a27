//! Turns opening hours into time slots.
//!
//! The hours are not stored: the slots are the only record, and `usual` reads the hours back from them. Times are those
//! of the venue's clocks, so they do not move when daylight saving time starts or ends.

#[cfg(test)]
mod tests;
mod usual;

use std::collections::{BTreeMap, BTreeSet};

use jiff::ToSpan as _;
use jiff::civil::{Date, DateTime, Time};
use onsale_core::venue::SEATS_MAX;
use onsale_plan::slots::most_frequent;
use onsale_proto::channel::v1::Section;
use onsale_units::message;
use onsale_units::slot::{from_local_ms, to_local_ms};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::json;

pub use self::usual::{UsualHours, usual_hours};
use super::draft::Draft;
use crate::problem::{Problem, invalid};

const MINUTE_MS: i64 = 60_000;
const SECTIONS_MAX: usize = u16::MAX as usize;
const PERIOD_DAYS_MAX: i64 = 3_660;
const ROWS_MAX: usize = 28;

#[derive(Clone, Debug, Default, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub(crate) struct OpeningHours {
    /// The first and the last day to add slots to, such as `2027-03-02`. Omit both to change only prices or entry times.
    pub from: String,
    pub until: String,
    /// The time between two slots, from 5 to 1,440.
    pub every_minutes: u16,
    pub weekly: Vec<WeeklyHours>,
    /// The days of the period that get no slots.
    pub closed: Vec<String>,
    /// Also removes the period's other future slots. This is refused if one of them has tickets. A weekday whose usual
    /// hours stay the same keeps its exceptions, such as a late opening, except on the days in `closed`.
    pub replace: bool,
    /// The places in each new slot. The default is the product's capacity. With `replace`, one that differs from the
    /// period's usual capacity applies to all its future slots.
    pub capacity: Option<u32>,
    /// How long before and after its start a ticket admits. Both apply to all slots of the event.
    pub early_minutes: Option<u16>,
    pub valid_minutes: Option<u16>,
    /// Replaces the weekday prices of all slots from today on. If absent, a new slot has those of its weekday.
    pub weekday_prices: Option<Vec<WeekdayPrices>>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct WeeklyHours {
    /// 1 is Monday, and 7 is Sunday.
    pub weekdays: Vec<i8>,
    /// The first and the last entry, such as `09:30`.
    pub first: String,
    pub last: String,
}

#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct WeekdayPrices {
    /// The name of the price category, which buyers see.
    pub name: String,
    /// 1 is Monday, and 7 is Sunday.
    pub weekdays: Vec<i8>,
    /// The price of each ticket type, such as `12.50`. A type that is left out keeps its price.
    pub prices: BTreeMap<String, String>,
}

/// Applies opening hours to the product `name`, whose usual prices are those of `category`.
pub(super) fn apply(
    draft: &mut Draft,
    name: &str,
    category: u32,
    capacity: u32,
    hours: &OpeningHours,
) -> Result<(), Problem> {
    let existing = slots_of(&draft.map.sections, name);
    if existing.values().any(|at| !draft.map.sections[*at].rows.is_empty()) {
        return invalid(message!("slots.seated"));
    }

    // Choose the price category of each weekday.
    let now = draft.zone.civil(draft.now_ms as i64);
    let mut categories = BTreeMap::new();
    if let Some(prices) = &hours.weekday_prices {
        categories = weekday_categories(draft, name, category, prices)?;
        for (start, at) in existing.range(now.start_of_day()..) {
            draft.map.sections[*at].category = *categories.get(&weekday(start.date())).unwrap_or(&category);
        }
    } else {
        // A later slot overwrites an earlier one.
        for (start, at) in &existing {
            categories.insert(weekday(start.date()), draft.map.sections[*at].category);
        }
    }

    if !hours.from.is_empty() || !hours.until.is_empty() || !hours.weekly.is_empty() {
        let (first, last) = (read_day(&hours.from)?, read_day(&hours.until)?);
        let mut wanted = hours.starts(first, last)?;
        if hours.replace {
            let period = existing.range(first.to_datetime(Time::MIN)..=last.to_datetime(Time::MAX));
            hours.keep_exceptions(&mut wanted, first, last, period.clone().map(|(start, _)| *start))?;
            let usual = most_frequent(period.clone().map(|(_, at)| draft.map.sections[*at].capacity));
            if let Some(capacity) = hours.capacity.filter(|it| Some(*it) != usual) {
                for (_, at) in period.filter(|(start, _)| **start >= now) {
                    draft.map.sections[*at].capacity = capacity;
                }
            }
        }

        // Add the missing slots that are not over yet.
        let every_ms = i64::from(hours.every_minutes) * MINUTE_MS;
        for start in wanted.iter().filter(|start| !existing.contains_key(*start)) {
            // A time that the clocks skip in spring has no slot, and one that they repeat in autumn has one.
            let at_ms = draft.zone.parse_time(&start.to_string());
            let at_ms = at_ms.filter(|at_ms| draft.zone.civil(*at_ms) == *start);
            let Some(at_ms) = at_ms.filter(|at_ms| at_ms + every_ms > draft.now_ms as i64) else {
                continue;
            };
            let mut section = Section {
                capacity: hours.capacity.unwrap_or(capacity),
                category: *categories.get(&weekday(start.date())).unwrap_or(&category),
                ..Section::default()
            };
            onsale_plan::slots::assign(&mut section, name, to_local_ms(*start));
            draft.map.sections.push(section);
            draft.extend_span(at_ms, at_ms + every_ms);
        }

        // With `replace`, retire the period's other future slots.
        let mut removed = BTreeMap::new();
        for (start, at) in existing.range(now..).filter(|_| hours.replace) {
            if (first..=last).contains(&start.date()) && !wanted.contains(start) {
                let section = &mut draft.map.sections[*at];
                (section.retired, section.capacity) = (true, 0);
                removed.insert(section.name.clone(), None);
            }
        }
        if !removed.is_empty() {
            draft.rename_in_terms(&removed);
        }
    }
    hours.set_entry_times(draft);
    check_size(&draft.map.sections, name)
}

impl OpeningHours {
    /// Returns the start of each slot in a period.
    fn starts(&self, first: Date, last: Date) -> Result<BTreeSet<DateTime>, Problem> {
        if !(0..=PERIOD_DAYS_MAX * 24).contains(&last.duration_since(first).as_hours()) {
            return invalid(message!("slots.period"));
        }
        if !(5..=1_440).contains(&self.every_minutes) || self.weekly.len() > ROWS_MAX {
            return invalid(message!("slots.every", ROWS_MAX));
        }
        let closed = self.closed_days()?;
        let mut starts = BTreeSet::new();
        for row in &self.weekly {
            check_weekdays(&row.weekdays)?;
            let times = read_time(&row.first).zip(read_time(&row.last)).filter(|(opens, closes)| opens <= closes);
            let (opens, closes) = times.ok_or_else(|| Problem::bad_request(message!("slots.times")))?;
            let days = first.series(1.day()).take_while(|day| *day <= last);
            for day in days.filter(|day| row.weekdays.contains(&weekday(*day)) && !closed.contains(day)) {
                let times = day.to_datetime(opens).series(i64::from(self.every_minutes).minutes());
                starts.extend(times.take_while(|start| *start <= day.to_datetime(closes)));
                if starts.len() > SECTIONS_MAX {
                    return invalid(message!("slots.many"));
                }
            }
        }
        Ok(starts)
    }

    /// Makes `wanted` keep a day's existing slots, unless the day is closed or its weekday's usual hours change.
    fn keep_exceptions(
        &self,
        wanted: &mut BTreeSet<DateTime>,
        first: Date,
        last: Date,
        existing: impl Iterator<Item = DateTime>,
    ) -> Result<(), Problem> {
        let [old, new] = [by_day(existing), by_day(wanted.iter().copied())];
        let closed = self.closed_days()?;
        let days = Vec::from_iter(first.series(1.day()).take_while(|day| *day <= last));
        for number in 1..=7 {
            let open = || days.iter().filter(|day| weekday(**day) == number && !closed.contains(*day));
            let [before, after] = [&old, &new].map(|times| most_frequent(open().map(|day| times.get(day))));
            if before != after {
                continue;
            }
            for (day, times) in open().filter_map(|day| old.get_key_value(day)) {
                for time in new.get(day).into_iter().flatten() {
                    wanted.remove(&day.to_datetime(*time));
                }
                wanted.extend(times.iter().map(|time| day.to_datetime(*time)));
            }
        }
        Ok(())
    }

    fn closed_days(&self) -> Result<BTreeSet<Date>, Problem> {
        self.closed.iter().map(|day| read_day(day)).collect()
    }

    fn set_entry_times(&self, draft: &mut Draft) {
        draft.require_zone();
        let table = &mut draft.policy["slots"];
        if let Some(only) = table.as_array_mut().and_then(Vec::pop) {
            *table = only;
        }
        let default = table.is_null().then_some(self.every_minutes.max(30));
        if let Some(valid) = self.valid_minutes.or(default) {
            // A slot is sold until the next one starts. Without new hours, it is sold as long as before.
            let sold_for = match (self.every_minutes, draft.inventory.slots.first()) {
                (0, Some(slot)) => slot.sold_until_ms.saturating_sub(slot.starts_ms) / MINUTE_MS as u64,
                (every, _) => u64::from(every),
            };
            let sold_for = sold_for.min(u64::from(valid));
            table["lasts"] = json!(format!("{valid} min"));
            table["sold_for"] = json!(format!("{sold_for} min"));
        }
        if let Some(early) = self.early_minutes {
            table["early"] = json!(format!("{early} min"));
        }
    }
}

/// Prices a category for each row, and returns it by weekday.
fn weekday_categories(
    draft: &mut Draft,
    product: &str,
    usual: u32,
    rows: &[WeekdayPrices],
) -> Result<BTreeMap<i8, u32>, Problem> {
    let mut categories = BTreeMap::new();
    for row in rows {
        check_weekdays(&row.weekdays)?;
        let (name, known) = (row.name.trim(), draft.map.categories.len());
        let category = draft.category(name);
        let is_taken = category <= usual
            || categories.values().any(|it| *it == category)
            || draft
                .sections_in(category)
                .any(|it| onsale_plan::slots::product_name(&draft.map.sections[it]) != product);
        // Plan files use brackets for a category's attributes.
        if is_taken || !(1..=100).contains(&name.chars().count()) || name.contains(['[', ']']) {
            return invalid(message!("slots.name", name));
        }
        if category as usize >= known {
            let prices = draft.price_row(usual).clone();
            *draft.price_row(category) = prices;
        }
        draft.set_prices(category, &row.prices);
        if row.weekdays.iter().any(|day| categories.insert(*day, category).is_some()) {
            return invalid(message!("slots.twice"));
        }
    }
    Ok(categories)
}

fn check_size(sections: &[Section], name: &str) -> Result<(), Problem> {
    let (own, places) = (slots_of(sections, name), sections.iter().map(|it| u64::from(it.capacity)));
    let reason = if own.is_empty() {
        message!("slots.none")
    } else if sections.len() > SECTIONS_MAX {
        message!("slots.many")
    } else if places.sum::<u64>() > u64::from(SEATS_MAX) {
        message!("slots.places")
    } else {
        return Ok(());
    };
    invalid(reason)
}

/// Returns the positions of a product's slots, by start.
fn slots_of(sections: &[Section], product: &str) -> BTreeMap<DateTime, usize> {
    let own = sections.iter().enumerate().filter_map(|(at, section)| {
        let slot = section.slot.as_ref().filter(|slot| slot.product == product && !section.retired)?;
        Some((from_local_ms(slot.local_start_ms), at))
    });
    own.collect()
}

fn by_day(starts: impl Iterator<Item = DateTime>) -> BTreeMap<Date, Vec<Time>> {
    let mut days = BTreeMap::<_, Vec<_>>::new();
    for start in starts {
        days.entry(start.date()).or_default().push(start.time());
    }
    days
}

fn weekday(day: Date) -> i8 {
    day.weekday().to_monday_one_offset()
}

fn check_weekdays(days: &[i8]) -> Result<(), Problem> {
    if !(1..=7).contains(&days.len()) || days.iter().any(|day| !(1..=7).contains(day)) {
        return invalid(message!("slots.weekdays"));
    }
    Ok(())
}

pub fn read_day(text: &str) -> Result<Date, Problem> {
    let day = text.trim().parse::<Date>().ok().filter(|day| (1970..9999).contains(&day.year()));
    day.ok_or_else(|| Problem::bad_request(message!("slots.day", text)))
}

fn read_time(text: &str) -> Option<Time> {
    Time::strptime("%H:%M", text.trim()).ok()
}
