//! Writes a product's validity as entry rules, and keeps the rules of all other products as they are.
//!
//! A ticket's entries count across all its rules. A pass therefore gets a limit for each day instead of a total, and
//! the policy's day starts at an hour when the gates are closed.

use std::collections::BTreeSet;

use onsale_units::message;
use serde_json::{Value, json};

use super::EntryLimit;
use super::draft::{Draft, as_list, items, remove_key, strings};
use crate::problem::{Problem, invalid};
use crate::sets::set_of;
use crate::terms::values::local_text;

const HOUR_MS: i64 = 3_600_000;
const DAY_MS: i64 = 24 * HOUR_MS;
/// Entry that ends by this hour belongs to the night before.
const MORNING_HOUR: i64 = 6;

/// The start and the end of entry in the venue's time. An empty text is an open end.
pub(super) type Period = [String; 2];

/// Changes to a product's entry rules. `None` keeps what they say.
#[derive(Default, PartialEq)]
pub(super) struct Validity<'a> {
    pub periods: Option<BTreeSet<Period>>,
    pub limit: Option<EntryLimit>,
    pub doors: Option<&'a [String]>,
}

impl Draft {
    pub(super) fn periods_of(&self, name: &str) -> BTreeSet<Period> {
        self.rules_of(name).iter().map(period_of).collect()
    }

    /// Validates a period, and returns it in canonical form.
    pub(super) fn read_period(&self, name: &str, texts: [&str; 2]) -> Result<Period, Problem> {
        let times @ [from_ms, until_ms] = texts.map(|text| self.zone.parse_time(text));
        let is_unreadable = times.iter().zip(texts).any(|(time, text)| time.is_none() && !text.is_empty());
        if is_unreadable || until_ms.is_some() && until_ms <= from_ms {
            return invalid(message!("products.period", name));
        }
        Ok(times.map(|it| it.map(|at_ms| local_text(&self.zone, at_ms)).unwrap_or_default()))
    }

    pub(super) fn set_validity(&mut self, name: &str, validity: &Validity<'_>) -> Result<(), Problem> {
        // Work out the product's new rules.
        let old = self.rules_of(name);
        let mut rules = old.clone();
        if rules.is_empty() {
            rules.push(json!({}));
        }
        let is_pass = items(&self.policy["pass"]).any(|row| strings(&row["section"]).eq([name]));
        for rule in &mut rules {
            set_conditions(rule, validity);
            // A policy must say so if a pass is to admit only once.
            if is_pass && validity.limit == Some(EntryLimit::Once) {
                rule["times"] = json!("1");
            }
        }
        if let Some(periods) = &validity.periods
            && *periods != self.periods_of(name)
        {
            rules =
                in_periods(&rules, periods).ok_or_else(|| Problem::bad_request(message!("products.rules", name)))?;
        }
        if rules == old {
            return Ok(());
        }

        // Take the product out of its old rows, and add it to those with the new rules.
        self.name_sections_in_rules()?;
        let rows = self.rows("entry");
        rows.retain_mut(|row| {
            let sections = as_list(&mut row["sections"]);
            sections.retain(|it| *it != *name);
            !sections.is_empty()
        });
        // Products share a row where they can, because a policy has room for only 64.
        for rule in &rules {
            let at = rows.iter().position(|row| without(row, &["sections"]) == *rule);
            let at = at.unwrap_or_else(|| {
                rows.push(rule.clone());
                rows.len() - 1
            });
            as_list(&mut rows[at]["sections"]).push(json!(name));
        }
        Ok(())
    }

    /// Chooses the hour at which a new day starts, so that each of a product's daily periods has a day to itself.
    pub(super) fn separate_days(&mut self, name: &str) -> Result<(), Problem> {
        let rules = self.rules_of(name);
        if rules.iter().all(|rule| rule["times_a_day"].is_null()) {
            return Ok(());
        }
        self.require_zone();
        let own = Vec::from_iter(self.daily_periods(&rules));
        let all = self.daily_periods(self.policy["entry"].as_array().unwrap_or(&rules));
        let is_suitable = |hour: &i64| {
            let day = |at_ms: i64| (at_ms - hour * HOUR_MS).div_euclid(DAY_MS);
            // A period of up to a day must not cross the hour. A longer one must not end just after it, in the night.
            let fits_its_days = |&(from_ms, until_ms): &(i64, i64)| {
                if until_ms - from_ms <= DAY_MS {
                    day(from_ms) == day(until_ms - 1)
                } else {
                    !(hour * HOUR_MS + 1..=MORNING_HOUR * HOUR_MS).contains(&(until_ms % DAY_MS))
                }
            };
            all.iter().all(fits_its_days)
                && own.is_sorted_by(|(_, end_ms), (next_ms, _)| day(end_ms - 1) < day(*next_ms))
        };
        let current = self.policy["day_begins_at_hour"].as_str();
        let current = current.and_then(|hour| hour.parse().ok()).unwrap_or(0);
        let mut hours = [current].into_iter().chain(MORNING_HOUR..24).chain(0..MORNING_HOUR);
        let hour = hours.find(is_suitable);
        let hour = hour.ok_or_else(|| Problem::bad_request(message!("products.days", name)))?;
        if hour != current {
            self.policy["day_begins_at_hour"] = json!(hour.to_string());
        }
        Ok(())
    }

    /// Returns the wall-clock periods of the rules that count entries by day.
    fn daily_periods(&self, rules: &[Value]) -> BTreeSet<(i64, i64)> {
        let clock_ms = |time: &Value| Some(self.zone.local(self.zone.parse_time(time.as_str()?)?).clock_ms());
        let daily = rules.iter().filter(|rule| !rule["times_a_day"].is_null());
        daily.filter_map(|rule| clock_ms(&rule["from"]).zip(clock_ms(&rule["until"]))).collect()
    }

    /// Returns the rules that admit a product, without their sections. A rule without keys admits once.
    fn rules_of(&self, name: &str) -> Vec<Value> {
        let Some(rows) = self.policy["entry"].as_array().filter(|it| !it.is_empty()) else {
            return vec![json!({})];
        };
        let applies = |row: &&Value| row["sections"].is_null() || strings(&row["sections"]).any(|it| it == name);
        Vec::from_iter(rows.iter().filter(applies).map(|row| without(row, &["sections"])))
    }

    /// Lists the sections in each rule that applies to all, so that one of them can leave it.
    fn name_sections_in_rules(&mut self) -> Result<(), Problem> {
        let has_slots = !self.policy["slots"].is_null();
        let sections = self.map.sections.iter().filter(|it| !it.retired);
        let untimed = sections.filter(|it| !has_slots || it.slot.is_none());
        let names = Vec::from_iter(untimed.map(|it| it.name.clone()));
        let rows = self.rows("entry");
        if rows.is_empty() {
            rows.push(json!({}));
        }
        for row in rows.iter_mut().filter(|row| row["sections"].is_null()) {
            let mut seen = set_of([""]);
            if let Some(name) = names.iter().find(|name| !seen.insert(name.as_str())) {
                return invalid(message!("products.ambiguous", name));
            }
            row["sections"] = json!(names);
        }
        Ok(())
    }
}

/// Turns a product's name into that of a door, which is shorter and cannot contain the separators of a list.
pub(super) fn door_name(product: &str) -> String {
    let plain = product.replace([',', ';', '|', '，', '；', '、', '،'], " ");
    let mut name = Vec::from_iter(plain.split_whitespace()).join(" ");
    while name.len() > onsale_core::price::ID_MAX || name.ends_with(' ') {
        name.pop();
    }
    name
}

fn set_conditions(rule: &mut Value, validity: &Validity<'_>) {
    if let Some(limit) = validity.limit.filter(|it| *it != EntryLimit::Custom) {
        *rule = without(rule, &["times", "times_a_day", "pause", "in_and_out"]);
        match limit {
            EntryLimit::OnceADay => rule["times_a_day"] = json!("1"),
            EntryLimit::InAndOut => rule["in_and_out"] = json!(true),
            EntryLimit::Unlimited => rule["times"] = json!("any"),
            EntryLimit::Once | EntryLimit::Custom => {}
        }
    }
    if let Some(doors) = validity.doors {
        remove_key(rule, "doors");
        if !doors.is_empty() {
            rule["doors"] = json!(doors);
        }
    }
}

/// Repeats the rules' conditions in other periods. Returns `None` if the conditions differ between the old periods.
fn in_periods(rules: &[Value], periods: &BTreeSet<Period>) -> Option<Vec<Value>> {
    let conditions = super::unanimous(rules.iter().map(|rule| {
        let alike = rules.iter().filter(|it| period_of(it) == period_of(rule));
        Vec::from_iter(alike.map(|it| without(it, &["from", "until"])))
    }))?;
    let mut moved = Vec::new();
    for period in periods {
        for mut rule in conditions.iter().cloned() {
            for (key, time) in ["from", "until"].into_iter().zip(period) {
                if !time.is_empty() {
                    rule[key] = json!(time);
                }
            }
            moved.push(rule);
        }
    }
    Some(moved)
}

fn period_of(rule: &Value) -> Period {
    ["from", "until"].map(|key| rule[key].as_str().unwrap_or_default().to_owned())
}

fn without(rule: &Value, keys: &[&str]) -> Value {
    let mut rule = rule.clone();
    for key in keys {
        remove_key(&mut rule, key);
    }
    rule
}
