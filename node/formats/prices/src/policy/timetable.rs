//! Converts a line's clock times to the minutes that really pass on one departure, because a sale has no time zones.
//!
//! The first time stands for the event's start, and the others keep their distance from it on the clock. So a night
//! train that arrives at 07:00 does so on every date, and takes an hour less or more when the clocks change.

use jiff::Timestamp;
use jiff::tz::TimeZone;
use onsale_core::inventory::Line;
use onsale_domain::event::policy::Policy;
use toml::de::DeTable;

use crate::fields::{Fields, Reader, Value};
use crate::slot::Zone;

const DAY_MINUTES: i64 = 24 * 60;
const MINUTE_MS: i64 = 60_000;

/// Returns the policy with the stop times of a departure at `starts_ms`, or `None` if it has those already.
/// `event_zone` is a name or an offset.
pub fn retime(policy: &Policy, starts_ms: u64, event_zone: &str) -> Option<Policy> {
    let line = policy.inventory.line.as_ref().filter(|line| !line.minutes.is_empty())?;
    let table = DeTable::parse(&policy.source).ok()?;
    let mut reader = Reader::stored(&policy.source, |_| None);
    let mut fields = reader.tables(Fields::root(&table).get("line")).pop()?;
    let clock = clock_times(&mut reader, fields.get("times")?).filter(|it| it.len() == line.stops.len())?;
    let minutes = resolve(line, &clock, starts_ms, event_zone).filter(|it| *it != line.minutes)?;
    let mut retimed = policy.clone();
    retimed.inventory.line = Some(Line { minutes, ..line.clone() });
    Some(retimed)
}

/// Reads times such as `06:24` as minutes since midnight.
pub(super) fn clock_times(reader: &mut Reader<'_>, value: &Value<'_>) -> Option<Vec<u32>> {
    let mut clock = Vec::new();
    for time in reader.list(value) {
        let text = reader.text(time)?;
        let parts = text.trim().split_once([':', '.']);
        let parsed = parts.and_then(|(hour, minute)| {
            let minute = minute.strip_suffix(":00").unwrap_or(minute);
            Some((hour.parse::<u32>().ok()?, minute.parse::<u32>().ok()?))
        });
        let Some((hour @ 0..24, minute @ 0..60)) = parsed else {
            reader.error(time.span(), format!("{text:?} is not a valid time, such as \"06:24\""));
            return None;
        };
        clock.push(hour * 60 + minute);
    }
    Some(clock)
}

/// Returns `Line::minutes` for the `clock` time at each stop, or `None` if a time is beyond the calendar.
pub(super) fn resolve(line: &Line, clock: &[u32], starts_ms: u64, event_zone: &str) -> Option<Vec<u32>> {
    let starts_ms = i64::try_from(starts_ms).ok()?;
    let start = Timestamp::from_millisecond(starts_ms).ok()?;
    let since_start = |at: Timestamp| (at.as_millisecond() - starts_ms) / MINUTE_MS;
    let mut minutes: Vec<i64> = Vec::new();
    // Each stop's date is found as if no clock changed on the way. A leg then takes less than a day.
    let (mut usual_minutes, mut previous_utc) = (0, None);
    for (stop, time) in (0_u16..).zip(clock) {
        let zone = Zone::read(line.zone(stop).unwrap_or(event_zone)).map_or(TimeZone::UTC, Zone::into_rules);
        let offset = zone.to_offset(start);
        let utc = i64::from(*time) - i64::from(offset.seconds()) / 60;
        let Some(previous) = previous_utc.replace(utc) else {
            minutes.push(0);
            continue;
        };
        usual_minutes += (utc - previous).rem_euclid(DAY_MINUTES);
        let local = offset.to_datetime(Timestamp::from_millisecond(starts_ms + usual_minutes * MINUTE_MS).ok()?);
        // A time that is skipped in spring comes an hour later. One that repeats in autumn is the first, unless the
        // vehicle is still at an earlier stop then.
        let first = since_start(zone.to_timestamp(local).ok()?);
        let last = since_start(zone.to_ambiguous_timestamp(local).later().ok()?);
        minutes.push(if minutes.last().is_some_and(|before| first < *before) { last } else { first });
    }
    // A skipped time must not overtake the stops after it.
    for at in (1..minutes.len()).rev() {
        minutes[at - 1] = minutes[at - 1].min(minutes[at]);
    }
    minutes.into_iter().map(|it| u32::try_from(it.max(0)).ok()).collect()
}

#[cfg(test)]
mod tests {
    use onsale_core::stored::Stored as _;

    use super::*;
    use crate::policy::{PolicyContext, read};

    const BERLIN: &str = "Europe/Berlin";

    fn ms(text: &str) -> u64 {
        text.parse::<Timestamp>().unwrap().as_millisecond() as u64
    }

    fn policy(start: &str, keys: &str) -> Result<Policy, String> {
        let cx = PolicyContext {
            sections: vec!["Deck (A – B)".into(), "Deck (B – C)".into()],
            seats: vec![None; 2],
            starts_at_ms: ms(start),
            time_zone: BERLIN.into(),
            ..PolicyContext::default()
        };
        let text = format!("[line]\nstops = ['A', 'B', 'C']\n{keys}");
        read(&text, &cx, &[], |_| None).map(|(policy, ..)| policy).map_err(|errors| errors.to_string())
    }

    fn minutes(policy: &Policy) -> Vec<u32> {
        policy.inventory.line.clone().unwrap().minutes
    }

    #[test]
    fn stops_keep_their_clock_times_on_every_date() {
        let night = "times = ['22:00', '05:00', '07:00']";
        let early = "times = ['01:00', '02:30', '03:15']";
        let west = "times = ['10:00', '09:45', '12:00']\ntime_zones = { stop = 'b', zone = 'europe/london' }";
        let east = "times = ['22:00', '23:00', '09:00']\ntime_zones = { stop = 'C', zone = 'Europe/Istanbul' }";
        for (case, start, keys, expected) in [
            ("ordinary night", "2027-04-03T22:00:00+02:00", night, [0, 420, 540]),
            ("spring", "2027-03-27T22:00:00+01:00", night, [0, 360, 480]),
            ("autumn", "2027-10-30T22:00:00+02:00", night, [0, 480, 600]),
            ("later departure in spring", "2027-03-27T23:30:00+01:00", night, [0, 360, 480]),
            ("departure before the night", "2027-03-27T10:00:00+01:00", night, [0, 420, 540]),
            ("skipped time", "2027-03-28T01:00:00+01:00", "times = ['1:00', '2:30', '5:00']", [0, 90, 180]),
            ("skipped time near the next", "2027-03-28T01:00:00+01:00", early, [0, 75, 75]),
            ("repeated time", "2027-10-31T01:00:00+02:00", early, [0, 90, 195]),
            (
                "start in the repeated hour",
                "2027-10-31T02:10:00+01:00",
                "times = ['2:10', '2:40', '4:00']",
                [0, 30, 110],
            ),
            ("earlier on the clock", "2027-06-01T10:00:00+02:00", west, [0, 45, 120]),
            ("zone whose clocks do not change", "2027-03-27T22:00:00+01:00", east, [0, 60, 540]),
        ] {
            let typed = policy(start, keys).unwrap();
            assert_eq!(minutes(&typed), expected, "{case}");
            assert_eq!(retime(&typed, ms(start), BERLIN), None, "{case}");
            let other = policy("2027-01-09T12:00:00Z", keys).unwrap();
            assert_eq!(minutes(&retime(&other, ms(start), BERLIN).unwrap_or(other)), expected, "{case}, moved");
            assert!(typed.inventory.is_sound());
            let line = typed.inventory.line.unwrap();
            assert_eq!(Line::from_bytes(&line.to_bytes()), Some(line));
        }
    }

    #[test]
    fn stop_zones_are_checked() {
        for (zones, error) in [
            ("{ stop = 'B', zone = 'Helsinki' }", "not a valid time zone"),
            ("{ stop = 'A', zone = 'UTC' }", "first stop"),
            ("[{ stop = 'B', zone = 'UTC' }, { stop = 'b', zone = 'UTC' }]", "only one"),
        ] {
            let found = policy("2027-01-09T12:00:00Z", &format!("time_zones = {zones}")).unwrap_err();
            assert!(found.contains(error), "{found}");
        }
    }
}
