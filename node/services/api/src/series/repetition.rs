//! The repetition rule of a series, and the start times that follow from it.

use std::collections::BTreeSet;

use jiff::civil::{Date, DateTime, Time};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::calendar;
use crate::problem::{Problem, invalid};
use crate::sets::set_of;
use crate::time_zone::Zone;

const PERFORMANCES_MAX: usize = 500;
const TIMES_MAX: usize = 24;
const YEARS_MAX: i32 = 10;

/// When an event is repeated, in the venue's time. The event itself is the first performance.
#[derive(Clone, Debug, Default, Serialize, Deserialize, JsonSchema, clap::Args)]
#[serde(default, deny_unknown_fields)]
pub struct Repetition {
    /// How often to repeat. Defaults to `week` if weekdays are given.
    #[arg(long, value_name = "UNIT", ignore_case = true)]
    pub every: Option<Frequency>,
    /// Repeat only every Nth day, week or month. Weeks start on Monday.
    #[arg(long, value_name = "N")]
    pub interval: Option<u16>,
    /// Weekdays, such as `fri` or `tue-sat`. A monthly rule keeps the event's week of the month.
    #[arg(long = "on", value_name = "DAYS", value_delimiter = ',')]
    pub weekdays: Vec<String>,
    /// Start times on each day, such as 14:30 and 19:30. Defaults to the event's.
    #[arg(long = "at", value_name = "TIMES", value_delimiter = ',')]
    pub times: Vec<String>,
    /// The number of performances, up to 500. The event counts; exceptions and additional dates do not.
    #[arg(long, value_name = "N")]
    pub count: Option<u32>,
    /// The last possible date.
    #[arg(long, value_name = "DATE")]
    pub until: Option<String>,
    /// What to leave out: a date, a date with a time, or a range `FIRST..LAST`.
    #[arg(long, value_name = "DATES", value_delimiter = ',')]
    pub except: Vec<String>,
    /// Additional dates, each with an optional time. They need no rule.
    #[arg(long, value_name = "DATES", value_delimiter = ',')]
    pub dates: Vec<String>,
    /// Use the event's sale opening, price periods, batches and reminder unchanged, instead of moving them.
    #[arg(long)]
    pub fixed_sale_dates: bool,
    /// List the dates without creating anything.
    #[arg(long)]
    pub dry_run: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema, clap::ValueEnum)]
#[serde(rename_all = "snake_case")]
pub enum Frequency {
    /// Repeats daily.
    Day,
    /// Repeats weekly.
    Week,
    /// Repeats monthly.
    Month,
}

impl Repetition {
    /// Returns all start times in Unix milliseconds, including `first_ms`.
    pub fn starts(&self, first_ms: i64, zone: &Zone) -> Result<BTreeSet<i64>, Problem> {
        if self.dates.len().max(self.except.len()) > PERFORMANCES_MAX || self.times.len() > TIMES_MAX {
            return invalid(format!(
                "a rule can list at most {PERFORMANCES_MAX} dates, {PERFORMANCES_MAX} exceptions and {TIMES_MAX} times"
            ));
        }
        let mut times = calendar::times(&self.times)?;
        if times.is_empty() {
            times.insert(zone.civil(first_ms).time());
        }
        let except = self.except.iter().map(|text| calendar::period("except", text, zone));
        let except = except.collect::<Result<Vec<_>, _>>()?;
        let is_included = |start: &DateTime| !except.iter().any(|period| period.contains(start));
        let has_rule_parts = self.count.is_some() || self.until.is_some() || self.interval.is_some();
        let default = (!self.weekdays.is_empty()).then_some(Frequency::Week);
        let mut starts = match self.every.or(default) {
            Some(every) => self.expand(every, first_ms, zone, &times, is_included)?,
            None if has_rule_parts || self.dates.is_empty() => {
                return invalid("every: specify day, week or month, or list only dates");
            }
            None => set_of([first_ms]),
        };
        for text in &self.dates {
            for time in &times {
                let start = calendar::parse_bound("dates", text, *time, zone)?;
                if is_included(&start) {
                    starts.insert(to_unix_ms(start, zone)?);
                }
            }
        }
        match starts.len() {
            1 => invalid(format!(
                "the rule adds no performance to the one on {}. Check count, until and except",
                zone.format_time(first_ms)
            )),
            2..=PERFORMANCES_MAX => Ok(starts),
            _ => Err(too_many()),
        }
    }

    fn expand(
        &self,
        every: Frequency,
        first_ms: i64,
        zone: &Zone,
        times: &BTreeSet<Time>,
        is_included: impl Fn(&DateTime) -> bool,
    ) -> Result<BTreeSet<i64>, Problem> {
        let until = match &self.until {
            Some(text) => calendar::parse_bound("until", text, Time::MAX, zone)?,
            None if self.count.is_some() => DateTime::MAX,
            None => return invalid("the rule has no end: specify count or until"),
        };
        let count = self.count.map_or(usize::MAX, |count| count as usize);
        // One more than the maximum is enough for the caller to refuse the rule.
        let count = count.min(PERFORMANCES_MAX + 1);
        let interval = i32::from(self.interval.unwrap_or(1));
        if interval == 0 {
            return invalid("interval: must be at least 1");
        }
        let (first, weekdays) = (zone.civil(first_ms), calendar::weekdays(&self.weekdays)?);
        // Whether the rule selects `day`, which is `days` after the first performance.
        let matches = |days: i32, day: Date| {
            let months = i32::from(day.year() - first.year()) * 12 + i32::from(day.month() - first.month());
            let weeks = (days + i32::from(first.weekday().to_monday_zero_offset())) / 7;
            let (periods, day_matches) = match every {
                Frequency::Day => (days, true),
                Frequency::Week => (weeks, !weekdays.is_empty() || days % 7 == 0),
                Frequency::Month if weekdays.is_empty() => (months, day.day() == first.day()),
                // With weekdays, a monthly rule keeps the week of the month, as in "the fourth Friday".
                Frequency::Month => (months, (day.day() - 1) / 7 == (first.day() - 1) / 7),
            };
            periods % interval == 0 && day_matches && (weekdays.is_empty() || weekdays.contains(&day.weekday()))
        };
        let mut starts = set_of([first_ms]);
        let dates = std::iter::successors(Some(first.date()), |day| day.tomorrow().ok());
        for (days, day) in (0..YEARS_MAX * 366).zip(dates) {
            for start in times.iter().map(|time| day.to_datetime(*time)) {
                if starts.len() >= count || start > until {
                    return Ok(starts);
                }
                if start > first && matches(days, day) && is_included(&start) {
                    starts.insert(to_unix_ms(start, zone)?);
                }
            }
        }
        Err(too_many())
    }
}

/// Converts a local time to Unix milliseconds. At a daylight saving change, a skipped time moves forward by the gap,
/// and an ambiguous time resolves to its first occurrence.
fn to_unix_ms(start: DateTime, zone: &Zone) -> Result<i64, Problem> {
    zone.parse_time(&start.to_string())
        .ok_or_else(|| Problem::bad_request(format!("{start} is out of range: check the year")))
}

fn too_many() -> Problem {
    Problem::bad_request(format!(
        "a rule can create at most {PERFORMANCES_MAX} performances within {YEARS_MAX} years. Reduce count or until, \
         then continue from the last performance"
    ))
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    /// Returns the starts after the first, in London.
    fn starts(first: &str, rule: Value) -> Result<String, String> {
        let zone = Zone::find("Europe/London").unwrap();
        let rule: Repetition = serde_json::from_value(rule).unwrap();
        let starts =
            rule.starts(zone.parse_time(first).unwrap(), &zone).map_err(|problem| problem.detail.into_text())?;
        let texts = starts.into_iter().skip(1).map(|at_ms| zone.format_time(at_ms)[5..].to_owned());
        Ok(texts.collect::<Vec<_>>().join(", "))
    }

    #[test]
    fn rule_follows_venue_local_time() {
        // The clocks change on 28 March and 31 October. 26 March is the fourth Friday.
        let friday = "2027-03-26T19:30";
        for (first, rule, expected) in [
            (friday, json!({ "every": "week", "count": 3 }), "04-02 19:30, 04-09 19:30"),
            (friday, json!({ "every": "day", "until": "2027/3/28" }), "03-27 19:30, 03-28 19:30"),
            (friday, json!({ "weekdays": ["Sun-MO"], "interval": 2, "count": 3 }), "03-28 19:30, 04-05 19:30"),
            (friday, json!({ "every": "month", "weekdays": ["fri"], "count": 3 }), "04-23 19:30, 05-28 19:30"),
            (friday, json!({ "dates": ["2027-05-01", "2027-05-01T10:00Z"] }), "05-01 11:00, 05-01 19:30"),
            (
                friday,
                json!({ "every": "day", "times": ["2:30 PM", "19.30"], "count": 3, "except": ["2027-03-27 19:30", "2027-03-28..2027-03-29"] }),
                "03-27 14:30, 03-30 14:30",
            ),
            ("2027-01-31T19:30", json!({ "every": "month", "count": 2 }), "03-31 19:30"),
            ("2027-03-27T01:30", json!({ "every": "day", "count": 3 }), "03-28 02:30, 03-29 01:30"),
            ("2027-10-30T01:30", json!({ "every": "day", "count": 3 }), "10-31 01:30, 11-01 01:30"),
        ] {
            assert_eq!(starts(first, rule).as_deref(), Ok(expected));
        }
    }

    #[test]
    fn unusable_rule_is_refused_with_its_cause() {
        for (rule, cause) in [
            (json!({ "count": 3 }), "every:"),
            (json!({ "every": "day" }), "no end"),
            (json!({ "every": "day", "count": 501 }), "at most 500"),
            (json!({ "every": "day", "interval": 7, "weekdays": ["mon"], "count": 2 }), "within 10 years"),
            (json!({ "every": "day", "interval": 0, "count": 2 }), "interval:"),
            (json!({ "every": "day", "until": "2027-03-01" }), "adds no performance"),
            (json!({ "weekdays": ["t"], "count": 2 }), "valid weekday"),
            (json!({ "dates": ["03/04/27"] }), "valid date"),
            (json!({ "dates": ["2027-04-03"], "times": ["25:00"] }), "valid time"),
        ] {
            let detail = starts("2027-03-26T19:30", rule).unwrap_err();
            assert!(detail.contains(cause), "{detail}");
        }
    }
}
