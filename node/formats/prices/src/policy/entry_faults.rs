//! Finds the entry rules that would turn away a valid ticket, or admit somebody without one.
//!
//! A policy with such a fault is refused, unless the fault is an omission that has a safe reading. An event that has one
//! already keeps it, because its sold tickets may depend on those rules.

use onsale_core::check_in::EntryRule;
use onsale_domain::event::policy::Policy;
use onsale_units::{Message, message};
use toml::de::{DeTable, DeValue};

use super::entry::{runs_into, uses_up};
use crate::fields::{Fields, LIST_SEPARATORS};

/// The least time between two entries of a pass whose rules do not say how often it enters.
const PASS_PAUSE_MS: u64 = 6 * 3_600_000;

/// `rule` is the index of the entry rule that has the fault, or `None` if the policy has no rules.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum EntryFault {
    /// A pass for several days has a single entry, although no rule for it says so.
    PassEntersOnce { section: u16, rule: Option<usize> },
    /// An add-on is admitted at every door.
    AddOnOpensGates { section: u16, rule: Option<usize> },
    /// One day's entry uses up that of a later day.
    LaterDayUsedUp { rule: usize },
    /// An entry after midnight uses up that of the next day.
    NightUsesNextDay { rule: usize },
    /// A rule ends before it starts.
    EmptyPeriod { rule: usize },
    /// Several doors are written as one, which no gate matches.
    JoinedDoors { doors: String, rule: usize },
}

impl EntryFault {
    pub(super) fn message(&self, policy: &Policy, sections: &[String]) -> Message {
        let name = |section: &u16| sections.get(usize::from(*section)).cloned().unwrap_or_default();
        let names_sections = |rule: &Option<usize>| rule.is_some_and(|at| !policy.entry.rules[at].sections.is_empty());
        match self {
            EntryFault::PassEntersOnce { section, .. } => message!("entry.pass", name(section)),
            EntryFault::AddOnOpensGates { section, rule } if names_sections(rule) => {
                message!("entry.add_on_doors", name(section))
            }
            EntryFault::AddOnOpensGates { section, rule: Some(_) } => message!("entry.add_on_covered", name(section)),
            EntryFault::AddOnOpensGates { section, rule: None } => message!("entry.add_on", name(section)),
            EntryFault::LaterDayUsedUp { .. } => message!("products.repeat"),
            EntryFault::NightUsesNextDay { .. } => message!("products.midnight"),
            EntryFault::EmptyPeriod { .. } => message!("entry.period"),
            EntryFault::JoinedDoors { doors, .. } => message!("entry.doors", doors),
        }
    }

    /// Returns the rules that give a pass one entry for each of its days, where its rules omit `times`. A pause separates
    /// the days, because the policy need not have a time zone, nor say when its nights end.
    pub(super) fn default_rules(&self, policy: &Policy) -> Vec<EntryRule> {
        let EntryFault::PassEntersOnce { section, .. } = *self else {
            return Vec::new();
        };
        let pass = policy.inventory.passes.iter().find(|it| it.section == section);
        let entries_max = pass.map_or(1, |it| it.includes.len() as u32);
        let for_pass = |rule: &EntryRule| EntryRule {
            sections: vec![section],
            entries_max,
            pause_ms: rule.pause_ms.max(PASS_PAUSE_MS),
            ..rule.clone()
        };
        if policy.entry.rules.is_empty() {
            return vec![for_pass(&EntryRule::default())];
        }
        let omitting = policy.entry.rules.iter().zip(states_times(&policy.source)).filter(|(_, has_times)| !has_times);
        let covering = omitting.filter(|(rule, _)| rule.sections.is_empty() || rule.sections.contains(&section));
        covering.map(|(rule, _)| for_pass(rule)).collect()
    }

    /// Returns the key and the index of the row that the error points at.
    pub(super) fn row(&self, policy: &Policy) -> (&'static str, usize) {
        let inventory = &policy.inventory;
        match self {
            EntryFault::PassEntersOnce { section, rule: None } => {
                ("pass", inventory.passes.iter().position(|it| it.section == *section).unwrap_or(0))
            }
            EntryFault::AddOnOpensGates { section, rule: None } => {
                ("addition", inventory.additions.iter().position(|it| it.section == *section).unwrap_or(0))
            }
            EntryFault::PassEntersOnce { rule: Some(rule), .. }
            | EntryFault::AddOnOpensGates { rule: Some(rule), .. }
            | EntryFault::LaterDayUsedUp { rule }
            | EntryFault::NightUsesNextDay { rule }
            | EntryFault::EmptyPeriod { rule }
            | EntryFault::JoinedDoors { rule, .. } => ("entry", *rule),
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
    let rules_for =
        |section: u16| rules.iter().filter(move |it| it.sections.is_empty() || it.sections.contains(&section));
    let mut faults = Vec::new();

    for pass in inventory.passes.iter().filter(|it| it.includes.len() > 1) {
        let is_explicit = || {
            let mut stated = rules.iter().zip(states_times(&policy.source));
            stated.any(|(rule, has_times)| has_times && rule.sections.contains(&pass.section))
        };
        let mut pass_rules = rules_for(pass.section).peekable();
        if pass_rules.peek().is_some() && pass_rules.all(|rule| rule.entries_max == 1) && !is_explicit() {
            let own = written.iter().position(|rule| rule.sections.contains(&pass.section));
            let rule = own.or_else(|| written.iter().position(|rule| rule.sections.is_empty()));
            faults.push(EntryFault::PassEntersOnce { section: pass.section, rule });
        }
    }
    for add_on in &inventory.additions {
        if let Some(open) = rules_for(add_on.section).find(|rule| rule.doors.is_empty()) {
            let rule = written.iter().position(|rule| rule == open);
            faults.push(EntryFault::AddOnOpensGates { section: add_on.section, rule });
        }
    }
    let offsets = &policy.entry.offsets;
    if let Some(rule) = rules.iter().position(|rule| (1..=rule.from_ms).contains(&rule.until_ms)) {
        faults.push(EntryFault::EmptyPeriod { rule });
    } else if let Some(rule) = rules.iter().position(|later| rules.iter().any(|earlier| uses_up(earlier, later))) {
        faults.push(EntryFault::LaterDayUsedUp { rule });
    } else if let Some(rule) = rules.iter().position(|night| rules.iter().any(|next| runs_into(night, next, offsets))) {
        faults.push(EntryFault::NightUsesNextDay { rule });
    }
    faults.extend(rules.iter().enumerate().find_map(|(rule, it)| {
        let doors = it.doors.iter().find(|door| door.contains(LIST_SEPARATORS))?.clone();
        Some(EntryFault::JoinedDoors { doors, rule })
    }));
    faults
}

#[cfg(test)]
mod tests {
    use super::super::{PolicyContext, PolicyDefaults, read};

    fn parse(text: &str, defaults: PolicyDefaults) -> Result<onsale_domain::event::policy::Policy, String> {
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
            (format!("{pass}\nentry.times = 1"), "second day"),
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
        for (text, position, cause) in [
            (format!("{pass}\nentry = [\n{{ times = 1 }}]"), "line 3,", "rule of its own"),
            (format!("\n{add_on}"), "line 2,", "rule of its own"),
            (
                format!("{add_on}\nentry = [\n{{ sections = 'Friday' }},\n{{ sections = 'Camping' }}]"),
                "line 4,",
                "has no `doors`",
            ),
            (
                format!("{add_on}\nentry = [\n{{ times = 1 }},\n{{ sections = 'Camping', doors = 'camp' }}]"),
                "line 3,",
                "has no `sections`",
            ),
        ] {
            let refusal = parse(&text, safe()).unwrap_err();
            assert!(refusal.contains(position) && refusal.contains(cause), "{text}: {refusal}");
        }
        for limit in ["times = 1", "in_and_out = true"] {
            let rules = format!("[{{ sections = 'Camping', doors = 'camp' }}, {{ sections = 'Weekend', {limit} }}]");
            parse(&format!("{pass}\n{add_on}\nentry = {rules}"), safe()).unwrap();
        }
    }

    #[test]
    fn pass_enters_once_for_each_day_unless_its_rules_say_otherwise() {
        use onsale_core::check_in::{Scan, TicketClass};
        let defaults = PolicyDefaults { refuses_entry_faults: true, ..PolicyDefaults::default() };
        for entry in ["", "entry = [{ sections = ['Friday', 'Weekend'], doors = 'main' }]"] {
            let text = format!("pass = {{ section = 'Weekend', includes = ['Friday', 'Saturday'] }}\n{entry}");
            let policy = parse(&text, defaults.clone()).unwrap();
            assert_eq!(super::entry_faults(&policy), []);
            let admitted_hours = |section| {
                let (class, mut before) = (TicketClass { kind: "", section: Some(section) }, Vec::new());
                for hour in [20, 21, 36, 60] {
                    let scan = Scan { at_ms: hour * 3_600_000, gate: "main".into(), ..Scan::default() };
                    if policy.entry.evaluate(class, &before, &scan, &[]).is_ok() {
                        before.push(scan);
                    }
                }
                Vec::from_iter(before.iter().map(|scan| scan.at_ms / 3_600_000))
            };
            assert_eq!((admitted_hours(0), admitted_hours(2)), (vec![20], vec![20, 36]), "{entry}");
        }
    }
}
