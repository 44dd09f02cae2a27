//! Parses a policy's transport line: its stops, timetable and fares. A coach consists of one section for each leg
//! between two stops, and is recognised by the names of those sections.

use std::collections::BTreeMap;

use jiff::tz::TimeZoneDatabase;
use onsale_core::check_in::normalize_name;
use onsale_core::inventory::{Line, SEAT_LEGS_MAX, STOPS_MAX};
use onsale_core::price::ID_MAX;

use super::{Names, Parser, timetable};
use crate::fields::{Fields, Value};

const FARE_MAX: u32 = u16::MAX as u32;

impl Parser<'_> {
    pub(super) fn line(&mut self, fields: &mut Fields<'_, '_>) -> Option<Line> {
        let (legs, through) = (fields.get("fares"), fields.get("through"));
        let (times, zones) = (fields.get("times"), fields.get("time_zones"));
        let value = fields.require("stops", &mut self.reader)?;
        let stops = self.stops(value)?;
        let mut fares = self.fares(legs, stops.len() - 1)?;
        let names = Names::new(&stops);
        for value in self.list(through) {
            if let Some((from, to, fare)) = self.through(value, &names) {
                fares[from][to - from - 1] = fare;
            }
        }
        let (coaches, zones) = (self.coaches(value, &stops)?, self.stop_zones(zones, &names));
        let mut line = Line { stops, coaches, fares, minutes: Vec::new(), zones };
        if let Some(times) = times {
            let clock = timetable::clock_times(&mut self.reader, times)?;
            if clock.len() != line.stops.len() {
                self.error(times.span(), format!("needs one time for each of the {} stops", line.stops.len()));
                return None;
            }
            let Some(minutes) = timetable::resolve(&line, &clock, self.cx.starts_at_ms, &self.cx.time_zone) else {
                self.error(times.span(), "the times are out of range: check the event's date");
                return None;
            };
            line.minutes = minutes;
        }
        Some(line)
    }

    /// Reads the stops that have a time zone of their own.
    fn stop_zones(&mut self, value: Option<&Value<'_>>, stops: &Names<'_>) -> Vec<(u16, String)> {
        let mut zones = BTreeMap::new();
        for row in self.list(value) {
            let Some((stop, zone)) = self.stop_zone(row, stops) else {
                continue;
            };
            if stop == 0 {
                self.error(row.span(), "the first stop is in the event's time zone. Change that instead");
            } else if zones.insert(stop, zone).is_some() {
                self.error(row.span(), "a stop can have only one time zone");
            }
        }
        zones.into_iter().collect()
    }

    fn stop_zone(&mut self, row: &Value<'_>, stops: &Names<'_>) -> Option<(u16, String)> {
        let mut fields = self.reader.table(row)?;
        let [stop, zone] = ["stop", "zone"].map(|key| fields.require(key, &mut self.reader));
        fields.finish(&mut self.reader);
        let (stop, zone) = (stops.find(stop?, &mut self.reader)?, zone?);
        let typed = self.reader.text(zone)?;
        let name = TimeZoneDatabase::bundled().get(&typed).ok().and_then(|it| it.iana_name().map(str::to_owned));
        if name.is_none() {
            self.error(zone.span(), format!("{typed:?} is not a valid time zone: use a name like Europe/Berlin"));
        }
        Some((stop, name?))
    }

    fn stops(&mut self, value: &Value<'_>) -> Option<Vec<String>> {
        let names = self.list(Some(value)).into_iter();
        let names = names.map(|name| Some(self.reader.text(name)?.trim().to_owned()));
        let stops: Vec<String> = names.collect::<Option<_>>()?;
        let mut sorted: Vec<String> = stops.iter().map(|stop| normalize_name(stop)).collect();
        sorted.sort_unstable();
        let error = if !(2..=STOPS_MAX).contains(&stops.len()) {
            format!("a line needs 2 to {STOPS_MAX} stops")
        } else if sorted[0].is_empty() || stops.iter().any(|stop| stop.len() > ID_MAX) {
            format!("a stop's name must contain a letter or digit and be at most {ID_MAX} bytes long")
        } else if sorted.windows(2).any(|pair| pair[0] == pair[1]) {
            "two stops have the same name".to_owned()
        } else {
            return Some(stops);
        };
        self.error(value.span(), error);
        None
    }

    /// Returns the fare of every trip, indexed as `[from][to - from - 1]`. A trip costs the sum of its legs, each 1 by
    /// default.
    fn fares(&mut self, value: Option<&Value<'_>>, legs: usize) -> Option<Vec<Vec<u16>>> {
        let mut leg_fares = vec![1; legs];
        if let Some(value) = value {
            let fares = self.list(Some(value)).into_iter();
            let fares = fares.map(|fare| self.reader.count(fare, 1..FARE_MAX + 1));
            leg_fares = fares.collect::<Option<_>>()?;
            if leg_fares.len() != legs || leg_fares.iter().sum::<u32>() > FARE_MAX {
                let message = format!("needs one fare for each of the {legs} legs, adding up to at most {FARE_MAX}");
                self.error(value.span(), message);
                return None;
            }
        }
        let fares_from = |from: usize| {
            let sum = |to: usize| leg_fares[from..to].iter().sum::<u32>() as u16;
            (from + 1..=legs).map(sum).collect()
        };
        Some((0..legs).map(fares_from).collect())
    }

    /// Reads a through fare, which overrides the sum of a trip's legs. Returns the two stops' indices and the fare.
    fn through(&mut self, value: &Value<'_>, stops: &Names<'_>) -> Option<(usize, usize, u16)> {
        let mut fields = self.reader.table(value)?;
        let [from, to] = ["from", "to"].map(|key| {
            let stop = fields.require(key, &mut self.reader);
            stops.find(stop?, &mut self.reader).map(usize::from)
        });
        let fare = fields.require("fare", &mut self.reader);
        let fare = fare.and_then(|fare| self.reader.count(fare, 1..FARE_MAX + 1));
        fields.finish(&mut self.reader);
        let (from, to) = from.zip(to)?;
        if from >= to {
            self.error(value.span(), "`from` must come before `to` on the line");
            return None;
        }
        Some((from, to, fare? as u16))
    }

    /// Finds the coaches: sections like `Coach 1 (Hamburg – Berlin)`, in any case and with any dash.
    fn coaches(&mut self, value: &Value<'_>, stops: &[String]) -> Option<Vec<Vec<u16>>> {
        let exact = |name: &str| normalize_name(&name.replace(['–', '—', '→'], "-"));
        let loose = |name: &str| exact(&onsale_units::text::simplify(name));
        // Ignore accents, unless they distinguish two sections.
        let mut by_loose = BTreeMap::new();
        let mut all = self.cx.sections.iter();
        let collide = all.any(|name| by_loose.insert(loose(name), name).is_some_and(|other| other != name));
        let fold = |name: &str| if collide { exact(name) } else { loose(name) };
        let names: Vec<String> = self.cx.sections.iter().map(|name| fold(name)).collect();
        let mut indices = BTreeMap::new();
        for (number, name) in names.iter().enumerate() {
            indices.entry(name).or_insert(number);
        }
        // Folding drops spaces and punctuation, so a section's name ends in its two stops, joined.
        let leg_suffix = |at: usize| fold(&[stops[at].as_str(), &stops[at + 1]].concat());
        let (first_leg, mut coaches, mut seat_legs) = (leg_suffix(0), Vec::new(), 0);
        // Each section whose name ends in the first leg starts a coach. Every leg needs a section with the same prefix
        // and the same number of seats.
        for (first_section, name) in names.iter().enumerate() {
            let Some(coach) = name.strip_suffix(&first_leg) else {
                continue;
            };
            let mut sections = Vec::new();
            for at in 0..stops.len() - 1 {
                let name = format!("{coach}{}", leg_suffix(at));
                let index = indices.get(&name).copied();
                let seats = self.cx.seats.get(first_section);
                let Some(index) = index.filter(|index| self.cx.seats.get(*index) == seats) else {
                    let coach = &self.cx.sections[first_section];
                    let (from, to) = (&stops[at], &stops[at + 1]);
                    let message = format!("{coach:?} has no section with the same seats from {from} to {to}");
                    self.error(value.span(), message);
                    return None;
                };
                seat_legs += self.cx.seats.get(index).copied().flatten().unwrap_or(0);
                sections.push(index as u16);
            }
            coaches.push(sections);
        }
        if coaches.is_empty() {
            self.error(value.span(), format!("the plan has no section like \"Coach 1 ({} – {})\"", stops[0], stops[1]));
        }
        if seat_legs > SEAT_LEGS_MAX {
            let message =
                format!("the line has {seat_legs} seat-legs (seats times legs), but the limit is {SEAT_LEGS_MAX}");
            self.error(value.span(), message);
        }
        Some(coaches)
    }
}

#[cfg(test)]
mod tests {
    use crate::policy::{PolicyContext, read};

    #[test]
    fn timetable_runs_past_midnight_and_covers_every_stop() {
        let sections = vec!["Deck (A – B)".into(), "Deck (B – C)".into()];
        let cx = PolicyContext { sections, seats: vec![None; 2], ..PolicyContext::default() };
        let minutes = |times: &str| {
            let text = format!("line = {{ stops = ['A', 'B', 'C'], times = [{times}] }}");
            let policy = read(&text, &cx, &[], |_| None);
            policy
                .map(|(policy, ..)| policy.inventory.line.clone().unwrap().minutes)
                .map_err(|errors| errors.to_string())
        };
        assert_eq!(minutes("'23:30', '0:15', '06:00'"), Ok(vec![0, 45, 390]));
        assert!(minutes("'23:30', '0:15'").unwrap_err().contains("3 stops"));
        let error = minutes("'1:00', '2:60', '3:00'").unwrap_err();
        assert!(error.contains("not a valid time"));
    }
}
