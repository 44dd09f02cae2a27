//! The example events from `config/`, with their dates adjusted to a demo that lasts half a minute.

use std::time::Duration;

use anyhow::Context as _;
use toml::{Table, Value};

use super::money;
use crate::local::api::time_in;

/// The time from the opening of the sale to the release of the last ticket batch.
const LAST_BATCH_AFTER: Duration = Duration::from_secs(3);

#[derive(clap::ValueEnum, Clone, Copy, Debug, PartialEq, Eq)]
pub enum Example {
    /// Day and weekend passes, tables, camping and ticket batches.
    Festival,
    /// Time slots and annual passes.
    Museum,
    /// Train journeys with several legs.
    Railway,
    /// Season tickets: the same seats in four concerts, all or none.
    Season,
}

/// An example's seating plan (as a TOML sketch), price list and policy.
#[derive(Clone, Debug)]
pub struct Files {
    pub sketch: String,
    pub prices: String,
    pub policy: Table,
}

macro_rules! files {
    ($name:literal) => {
        [
            include_str!(concat!("../../assets/config/plans/", $name, ".toml")),
            include_str!(concat!("../../assets/config/prices/", $name, ".toml")),
            include_str!(concat!("../../assets/config/policies/", $name, ".toml")),
        ]
    };
}

impl Files {
    pub fn load(example: Example) -> anyhow::Result<Files> {
        let texts = match example {
            Example::Festival => files!("festival"),
            Example::Museum => files!("museum"),
            Example::Railway => files!("railway"),
            Example::Season => anyhow::bail!("the season example cannot run as a single event"),
        };
        let [sketch, prices, policy] = texts.map(String::from);
        let policy = policy.parse().context("the example's policy is not valid TOML")?;
        Ok(Files { sketch, prices, policy })
    }

    /// Returns the policy for the demo: all batches but the last are on sale, the gates are open, and tickets can be
    /// returned at any time.
    pub(crate) fn demo_policy(&self, opens_in: Duration) -> String {
        let mut policy = self.policy.clone();
        policy.remove("returns");
        // A batch without a `from` time is on sale immediately.
        let batches = rows(&mut policy, "batch").collect::<Vec<_>>();
        for (from_end, batch) in batches.into_iter().rev().enumerate() {
            batch.remove("from");
            if from_end == 0 {
                batch.insert("from".into(), time_in(opens_in + LAST_BATCH_AFTER).into());
            }
        }
        for rule in rows(&mut policy, "entry") {
            rule.retain(|key, _| !matches!(key, "from" | "until"));
            // The demo scans all tickets, including add-ons, at these gates.
            rule.insert("doors".into(), vec!["north", "south"].into());
        }
        if let Some(slots) = policy.get_mut("slots").and_then(Value::as_table_mut) {
            // The examples' dates are decades away, so that they do not expire.
            slots.insert("early".into(), "36500 days".into());
        }
        format!("{}{policy}", money::POLICY)
    }
}

fn rows<'a>(policy: &'a mut Table, key: &str) -> impl Iterator<Item = &'a mut Table> + use<'a> {
    let rows = policy.get_mut(key).and_then(Value::as_array_mut);
    rows.into_iter().flatten().filter_map(Value::as_table_mut)
}

#[cfg(test)]
mod tests {
    use onsale_api::timestamp;
    use onsale_prices::policy::{PolicyContext, read};

    use super::*;

    #[test]
    fn gates_of_every_example_are_open_during_the_demo() {
        let now_ms = timestamp::parse(&time_in(Duration::ZERO)).unwrap() as u64;
        for example in [Example::Festival, Example::Museum, Example::Railway] {
            let mut files = Files::load(example).unwrap();
            // The other keys refer to the price list.
            let at_gates = ["time_zone", "entry", "slots"];
            files.policy.retain(|key, _| at_gates.contains(&key));
            let json = onsale_plan::to_plan_json(files.sketch.clone().into()).unwrap();
            let map = onsale_plan::read(&json, &Default::default()).unwrap().seat_map;
            let context = PolicyContext {
                sections: map.sections.iter().map(|it| it.name.clone()).collect(),
                seats: vec![None; map.sections.len()],
                ..Default::default()
            };
            let text = files.demo_policy(Duration::ZERO).replace(money::POLICY, "");
            let starts = onsale_plan::slots::starts(&map);
            let (policy, ..) = read(&text, &context, &starts, timestamp::parse).unwrap();
            for rule in &policy.entry.rules {
                let has_closed = (1..now_ms).contains(&rule.until_ms);
                assert!(rule.from_ms <= now_ms && !has_closed, "{example:?}: {rule:?}");
            }
        }
    }
}
