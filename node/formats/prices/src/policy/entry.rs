//! Reads the ways in. The event's time zone becomes a table of offsets here, so no sale and no scanner looks one up.

use domain::check_in::{CheckInPolicy, EntryRule};
use domain::policy::{Policy, ROWS_MAX};
use jiff::Timestamp;
use jiff::tz::{Offset, TimeZoneDatabase};

use super::{Names, Reading};
use crate::fields::{Fields, Value};

const WEEKDAYS: [&str; 7] = [
    "monday",
    "tuesday",
    "wednesday",
    "thursday",
    "friday",
    "saturday",
    "sunday",
];
/// The table begins a year before the event, or in 2025 if it has no start, and has 30 years of summer time.
const YEAR_MS: u64 = 366 * 86_400_000;
const EARLIEST_MS: u64 = 1_735_689_600_000;
const CHANGES_MAX: usize = 60;

impl Reading<'_> {
    pub(super) fn entry(&mut self, fields: &mut Fields<'_, '_>) -> CheckInPolicy {
        let (listed, zone) = (fields.get("entry"), fields.get("time_zone"));
        let ways = self.rows(listed, ROWS_MAX, Self::way);
        let hour = fields
            .get("day_begins_at_hour")
            .and_then(|value| self.reader.count(value, 0..24));
        let counts_days = ways
            .iter()
            .any(|way| way.weekdays != 0 || way.per_day_max > 0);
        if let Some(listed) = listed.filter(|_| counts_days && zone.is_none()) {
            self.reader.fault(
                listed.span(),
                "weekdays and times_a_day need a time_zone, like \"Europe/Berlin\"",
            );
        }
        let offsets = zone.and_then(|zone| self.offsets(zone, hour.unwrap_or(0)));
        let offsets = offsets.unwrap_or_default();
        let values =
            listed.map(|listed| self.reader.non_empty(listed, "to admit each ticket once"));
        let values = values.unwrap_or_default();
        let tables = values
            .iter()
            .filter_map(|value| Some((value.span(), value.get_ref().as_table()?)));
        for ((at, table), way) in tables.zip(&ways) {
            if table.is_empty() && ways.len() > 1 {
                self.reader.warn(at, units::message!("terms.empty"));
            } else if misses_its_weekdays(way, &offsets) {
                self.reader.warn(at, units::message!("terms.weekdays"));
            }
        }
        CheckInPolicy { ways, offsets }
    }

    /// Warns of a batch or reminder for a sale that starts when the same policy admits nobody any more.
    pub(super) fn check_sale_starts(&mut self, fields: &mut Fields<'_, '_>, policy: &Policy) {
        let ends = policy.entry.ways.iter().map(|way| way.until_ms);
        let Some((1.., ends_ms)) = ends.clone().min().zip(ends.max()) else {
            return;
        };
        for (table, key) in [("batch", "from"), ("reminder", "sale_opens")] {
            for row in self.list(fields.get(table)) {
                if let Some(value) = self.reader.table(row).and_then(|mut row| row.get(key))
                    && self.reader.moment(value) >= Some(ends_ms)
                {
                    self.reader.warn(value.span(), format!("the {table} never applies: `{key}` must be before the last entry rule or time slot ends"));
                }
            }
        }
    }

    fn offsets(&mut self, value: &Value<'_>, hour: u32) -> Option<Vec<(u64, i64)>> {
        let name = self.reader.text(value)?;
        let Ok(zone) = TimeZoneDatabase::bundled().get(&name) else {
            self.reader.fault(
                value.span(),
                format!("{name:?} is not a valid time zone: use a name like Europe/Berlin"),
            );
            return None;
        };
        let first_ms = self
            .known
            .starts_at_ms
            .saturating_sub(YEAR_MS)
            .max(EARLIEST_MS);
        let first = Timestamp::from_millisecond(first_ms as i64).ok()?;
        let shift_ms =
            |offset: Offset| (i64::from(offset.seconds()) - 3_600 * i64::from(hour)) * 1_000;
        let changes = zone.following(first).take(CHANGES_MAX);
        let changes = changes.map(|change| {
            (
                change.timestamp().as_millisecond() as u64,
                shift_ms(change.offset()),
            )
        });
        Some(
            [(0, shift_ms(zone.to_offset(first)))]
                .into_iter()
                .chain(changes)
                .collect(),
        )
    }

    fn way(&mut self, fields: &mut Fields<'_, '_>) -> Option<EntryRule> {
        let days: Vec<&str> = WEEKDAYS
            .into_iter()
            .flat_map(|day| [day, &day[..3]])
            .collect();
        let named = self.filter(fields.get("weekdays"), "day");
        let named = Names::new(&days).find_all(named, &mut self.reader);
        let weekdays = named.into_iter().fold(0, |all, at| all | 1 << (at / 2));
        let (from_ms, until_ms) = self.reader.period(fields);
        let types = self.filter(fields.get("types"), "ticket type");
        let sections = self.filter(fields.get("sections"), "section");
        let (per_day_max, needs_exit) = (
            self.count(fields.get("times_a_day")),
            self.flag(fields.get("in_and_out")),
        );
        let pause_ms = self.span(fields.get("pause"));
        let is_any = |value: &Value<'_>| {
            value
                .get_ref()
                .as_str()
                .is_some_and(|text| text.eq_ignore_ascii_case("any"))
        };
        Some(EntryRule {
            types: self.names(types, &self.known.types),
            sections: self.places(sections),
            doors: self
                .filter(fields.get("doors"), "door")
                .map(|doors| self.reader.ids(doors))
                .unwrap_or_default(),
            from_ms,
            until_ms,
            weekdays,
            entries_max: match fields.get("times") {
                // A way that only names a door or an hour must not let a ticket in for ever.
                None => (per_day_max == 0 && !needs_exit && pause_ms == 0).into(),
                Some(times) if is_any(times) => 0,
                times => self.count(times),
            },
            per_day_max,
            pause_ms,
            needs_exit,
        })
    }
}

/// Returns whether a rule's period contains none of its weekdays.
pub(super) fn misses_its_weekdays(way: &EntryRule, offsets: &[(u64, i64)]) -> bool {
    if way.weekdays == 0 || way.until_ms <= way.from_ms {
        return false;
    }
    let day = |at_ms: u64| {
        let offset = offsets.iter().rfind(|(from_ms, _)| *from_ms <= at_ms);
        at_ms.saturating_add_signed(offset.map_or(0, |(_, shift_ms)| *shift_ms)) / 86_400_000
    };
    // Day 0 was a Thursday.
    (day(way.from_ms)..=day(way.until_ms - 1)).all(|day| way.weekdays >> ((day + 3) % 7) & 1 == 0)
}
