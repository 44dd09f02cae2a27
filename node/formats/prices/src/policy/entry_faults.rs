//! Finds the entry rules that would turn away a valid ticket, or admit somebody without one.
//!
//! A policy with such a fault is refused, unless its event has one already. Its sold tickets may depend on those rules.

use onsale_domain::check_in::EntryRule;
use onsale_domain::policy::Policy;
use onsale_units::{Message, message};
use toml::de::{DeTable, DeValue};

use super::entry::{runs_into, uses_up};
use crate::fields::{Fields, LIST_SEPARATORS};

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum EntryFault {
    /// A pass for several days has a single entry, although no rule for it says so.
    PassEntersOnce { section: u16 },
    /// An add-on is admitted at every door.
    AddOnOpensGates { section: u16 },
    /// One day's entry uses up that of a later day.
    LaterDayUsedUp,
    /// An entry after midnight uses up that of the next day.
    NightUsesNextDay,
    /// A rule ends before it starts.
    EmptyPeriod,
    /// Several doors are written as one, which no gate matches.
    JoinedDoors { doors: String },
}

impl EntryFault {
    pub fn message(&self, sections: &[String]) -> Message {
        let name = |section: &u16| sections.get(usize::from(*section)).cloned().unwrap_or_default();
        match self {
            EntryFault::PassEntersOnce { section } => message!("entry.pass", name(section)),
            EntryFault::AddOnOpensGates { section } => message!("entry.add_on", name(section)),
            EntryFault::LaterDayUsedUp => message!("products.repeat"),
            EntryFault::NightUsesNextDay => message!("products.midnight"),
            EntryFault::EmptyPeriod => message!("entry.period"),
            EntryFault::JoinedDoors { doors } => message!("entry.doors", doors),
        }
    }
}

/// Returns for each entry rule in a policy's text whether it has the key `times`.
fn states_times(source: &str) -> Vec<bool> {
    let Ok(table) = DeTable::parse(source) else {
        return Vec::new();
    };
    let has_times = |rule: &DeValue<'_>| {
        rule.as_table().is_some_and(|rule| rule.keys().any(|key| key.get_ref().eq_ignore_ascii_case("times")))
    };
    match Fields::root(&table).get("entry").map(|it| it.get_ref()) {
        Some(DeValue::Array(rules)) => rules.iter().map(|rule| has_times(rule.get_ref())).collect(),
        rule => rule.map(has_times).into_iter().collect(),
    }
}

pub fn entry_faults(policy: &Policy) -> Vec<EntryFault> {
    let (inventory, default) = (&policy.inventory, [EntryRule { entries_max: 1, ..EntryRule::default() }]);
    // The rules of time slots come last, and are not the author's.
    let written = &policy.entry.rules[..policy.entry.rules.len().saturating_sub(inventory.slots.len())];
    let rules = if policy.entry.rules.is_empty() { &default[..] } else { written };
    let of = |section: u16| rules.iter().filter(move |it| it.sections.is_empty() || it.sections.contains(&section));
    let mut faults = Vec::new();

    for pass in inventory.passes.iter().filter(|it| it.includes.len() > 1) {
        let is_chosen = || {
            let mut stated = rules.iter().zip(states_times(&policy.source));
            stated.any(|(rule, has_times)| has_times && rule.sections.contains(&pass.section))
        };
        if of(pass.section).map(|rule| rule.entries_max == 1).reduce(|a, b| a && b) == Some(true) && !is_chosen() {
            faults.push(EntryFault::PassEntersOnce { section: pass.section });
        }
    }
    for add_on in &inventory.additions {
        if of(add_on.section).any(|rule| rule.doors.is_empty()) {
            faults.push(EntryFault::AddOnOpensGates { section: add_on.section });
        }
    }
    let mut pairs = rules.iter().flat_map(|first| rules.iter().map(move |second| (first, second)));
    if rules.iter().any(|rule| (1..=rule.from_ms).contains(&rule.until_ms)) {
        faults.push(EntryFault::EmptyPeriod);
    } else if pairs.clone().any(|(earlier, later)| uses_up(earlier, later)) {
        faults.push(EntryFault::LaterDayUsedUp);
    } else if pairs.any(|(night, next)| runs_into(night, next, &policy.entry.offsets)) {
        faults.push(EntryFault::NightUsesNextDay);
    }
    let joined = rules.iter().flat_map(|rule| &rule.doors).find(|door| door.contains(LIST_SEPARATORS));
    faults.extend(joined.map(|doors| EntryFault::JoinedDoors { doors: doors.clone() }));
    faults
}

#[cfg(test)]
mod tests {
    use super::super::{PolicyContext, PolicyDefaults, read};

    fn parse(text: &str, defaults: PolicyDefaults) -> Result<onsale_domain::policy::Policy, String> {
        let sections = Vec::from(["Friday", "Saturday", "Weekend", "Camping"].map(String::from));
        let cx = PolicyContext { sections, seats: vec![None; 4], defaults, ..PolicyContext::default() };
        let parse_time = |text: &str| Some(text.parse::<jiff::Timestamp>().ok()?.as_millisecond());
        read(text, &cx, &[], parse_time).map(|(policy, ..)| policy).map_err(|errors| errors.to_string())
    }

    #[test]
    fn fault_is_refused_unless_the_event_has_one_already() {
        let safe = || PolicyDefaults { refuses_entry_faults: true, ..PolicyDefaults::default() };
        let pass = "pass = { section = 'Weekend', includes = ['Friday', 'Saturday'] }";
        let add_on = "addition.section = 'Camping'";
        let days = "[{ until = 2083-01-02T00:00:00Z }, { from = 2083-01-02T10:00:00Z }]";
        for (text, error) in [
            (pass.to_owned(), "second day"),
            (
                format!("{pass}\nentry = [{{ sections = 'Weekend' }}, {{ sections = 'Friday', times = 1 }}]"),
                "second day",
            ),
            (add_on.to_owned(), "main gate"),
            (format!("{add_on}\nentry = [{{ sections = 'Friday' }}, {{ sections = 'Camping' }}]"), "main gate"),
            (format!("{add_on}\nentry = [{{ times = 1 }}, {{ sections = 'Camping', doors = 'camp' }}]"), "main gate"),
            (format!("entry = {days}"), "another day"),
            ("entry = { from = 2083-01-02T00:00:00Z, until = 2083-01-01T00:00:00Z }".into(), "ends before"),
            ("entry.doors = 'north, south'".into(), "one door"),
        ] {
            let found = parse(&text, safe()).unwrap_err();
            assert!(found.contains(error), "{text}: {found}");
            let stored = parse(&text, PolicyDefaults::default()).unwrap();
            parse(&text, safe().kept_by(&stored, &Default::default())).unwrap();
        }
        for limit in ["times = 1", "in_and_out = true"] {
            let rules = format!("[{{ sections = 'Camping', doors = 'camp' }}, {{ sections = 'Weekend', {limit} }}]");
            parse(&format!("{pass}\n{add_on}\nentry = {rules}"), safe()).unwrap();
        }
    }
}
