//! Reads a product's usual opening hours from its last weeks of slots, so that a form can continue them.

use std::collections::BTreeMap;
use std::ops::Range;

use jiff::ToSpan as _;
use jiff::civil::{Date, DateTime, Time};
use onsale_domain::Sale;
use onsale_domain::event::sections::SectionStatus;
use onsale_plan::slots::{TimedProduct, most_frequent};
use onsale_proto::channel::v1::SeatMap;
use schemars::JsonSchema;
use serde::Serialize;

use super::{MINUTE_MS, PERIOD_DAYS_MAX, WeekdayPrices, WeeklyHours, by_day, slots_of, weekday};

/// Long enough for single closing days and late openings to be the exception.
const RECENT_DAYS: usize = 56;

#[derive(Clone, Debug, Serialize, JsonSchema)]
pub struct UsualHours {
    /// The product's ID.
    pub id: u16,
    pub name: String,
    pub last_day: String,
    pub capacity: u32,
    pub every_minutes: i64,
    pub early_minutes: u64,
    pub valid_minutes: u64,
    pub weekly: Vec<WeeklyHours>,
    /// The days of the usual weekdays on which it has no open slot, so that new hours can leave them closed.
    pub closed: Vec<String>,
    pub weekday_prices: Vec<WeekdayPrices>,
}

/// Describes each timed product without numbered seats. This visits every section.
///
/// With a day, it describes only the period around it in which the weekly hours stay the same.
pub fn usual_hours(sale: &Sale, map: &SeatMap, around: Option<Date>) -> Vec<UsualHours> {
    let products = onsale_plan::slots::products(map).into_iter();
    products
        .filter(|it| map.sections[usize::from(it.first)].rows.is_empty())
        .filter_map(|it| describe(sale, map, it, around))
        .collect()
}

fn describe(sale: &Sale, map: &SeatMap, product: TimedProduct, around: Option<Date>) -> Option<UsualHours> {
    let (mut slots, mut capacity) = (slots_of(&map.sections, &product.name), product.capacity);
    if let Some(day) = around {
        let period = period_around(day, slots.keys().copied());
        slots.retain(|start, _| period.contains(&start.date()));
        let coming = slots.range(day.to_datetime(Time::MIN)..);
        capacity = most_frequent(coming.map(|(_, at)| map.sections[*at].capacity)).unwrap_or(capacity);
    }
    let (slot, rule) = (sale.slot(product.first)?, sale.entry_rules(product.first).last()?);
    let (every_minutes, weekly) = weekly(slots.keys().copied())?;

    // A weekday has prices of its own if its last slot is in another category than the product.
    let mut weekdays: BTreeMap<u32, Vec<i8>> = BTreeMap::new();
    for day in 1..=7 {
        if let Some((_, at)) = slots.iter().rfind(|(start, _)| weekday(start.date()) == day) {
            weekdays.entry(map.sections[*at].category).or_default().push(day);
        }
    }
    weekdays.remove(&product.category);
    let prices = weekdays.into_iter().filter_map(|(category, weekdays)| {
        Some(WeekdayPrices {
            name: map.categories.get(category as usize)?.name.clone(),
            weekdays,
            prices: crate::products::list_prices(sale, category)?,
        })
    });

    let (first, last) = (slots.keys().next()?.date(), slots.keys().next_back()?.date());
    let days = last.series((-1).days()).take(PERIOD_DAYS_MAX as usize).take_while(|day| *day >= first);
    let closed = days.filter(|day| {
        let mut own = slots.range(day.to_datetime(Time::MIN)..=day.to_datetime(Time::MAX));
        weekly.iter().any(|row| row.weekdays.contains(&weekday(*day)))
            && own.all(|(_, at)| sale.section_status(*at as u16) != SectionStatus::Open)
    });
    let closed = Vec::from_iter(closed.map(|day| day.to_string()));
    Some(UsualHours {
        closed,
        id: product.id,
        name: product.name,
        last_day: last.to_string(),
        capacity,
        every_minutes,
        early_minutes: slot.starts_ms.saturating_sub(rule.from_ms) / MINUTE_MS as u64,
        valid_minutes: rule.until_ms.saturating_sub(slot.starts_ms) / MINUTE_MS as u64,
        weekly,
        weekday_prices: prices.collect(),
    })
}

/// Returns the days between the lasting changes of hours before and after `day`.
pub(super) fn period_around(day: Date, starts: impl Iterator<Item = DateTime>) -> Range<Date> {
    let days = by_day(starts);
    let times = |day: Date, weeks: i32| days.get(&day.checked_add(weeks.weeks()).ok()?);
    // A day starts a lasting change if its hours recur a week later, and differ from those of the two weeks before.
    let changes = days.keys().copied().filter(|day| {
        let own = times(*day, 0);
        own == times(*day, 1) && times(*day, -1).is_some() && own != times(*day, -1) && own != times(*day, -2)
    });
    let mut period = Date::MIN..Date::MAX;
    for change in changes {
        // One change shows on each weekday of its first week.
        if change.duration_since(period.start).as_hours() < 7 * 24 {
            continue;
        }
        if change > day {
            period.end = change;
            break;
        }
        period.start = change;
    }
    period
}

/// Returns the usual minutes between sorted starts, and the usual hours of each weekday.
pub(super) fn weekly(starts: impl Iterator<Item = DateTime>) -> Option<(i64, Vec<WeeklyHours>)> {
    let days = by_day(starts);
    let (first, last) = (*days.keys().next()?, *days.keys().next_back()?);
    let recent = last.series((-1).days()).take(RECENT_DAYS).take_while(|day| *day >= first);
    let recent = Vec::from_iter(recent.map(|day| (weekday(day), days.get(&day).map_or(&[][..], Vec::as_slice))));
    let gap = |earlier: Time, later: Time| later.duration_since(earlier).as_mins();
    let pairs = recent.iter().flat_map(|(_, times)| times.windows(2));
    let every_minutes = most_frequent(pairs.map(|pair| gap(pair[0], pair[1]))).unwrap_or(60);
    let mut rows: BTreeMap<[Time; 2], Vec<i8>> = BTreeMap::new();
    for day in 1..=7 {
        let times = most_frequent(recent.iter().filter(|(other, _)| *other == day).map(|(_, times)| *times));
        for run in times.unwrap_or_default().chunk_by(|a, b| gap(*a, *b) == every_minutes) {
            rows.entry([run[0], run[run.len() - 1]]).or_default().push(day);
        }
    }
    let rows = rows.into_iter().map(|(times, weekdays)| {
        let [first, last] = times.map(|time| time.strftime("%H:%M").to_string());
        WeeklyHours { weekdays, first, last }
    });
    Some((every_minutes, rows.collect()))
}
