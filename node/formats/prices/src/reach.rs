//! Finds rules that no order can meet, because their conditions contradict each other or those of the ticket types.

use std::collections::BTreeSet;

use onsale_core::price::{Audience, Kind, Rule, TICKETS_MAX, TicketType};

/// Returns why a rule can never apply, and what to change.
pub(crate) fn contradiction(rule: &Rule, audience: &Audience, types: &[TicketType]) -> Option<String> {
    let channels: BTreeSet<_> = audience.channels.iter().copied().collect();
    let members = BTreeSet::from_iter(audience.members.iter().map(|it| it.to_ascii_lowercase()));
    // An `until_ms` of 0 means that the period never ends.
    let ends_before = |until_ms: u64, from_ms: u64| (1..=from_ms).contains(&until_ms);
    // Explains why a ticket type is never sold at the times, or to the audience, that the rule requires.
    let obstacle = |kind: &TicketType| {
        let classes = kind.audience.members.iter().map(|it| it.to_ascii_lowercase());
        let detail = if ends_before(rule.until_ms, kind.from_ms) || ends_before(kind.until_ms, rule.from_ms) {
            "during its period. Change `from` or `until`"
        } else if excludes(&channels, kind.audience.channels.iter().copied()) {
            "in its channels. Change `channels`"
        } else if excludes(&members, classes) {
            "to its members. Change `members`"
        } else {
            return None;
        };
        Some(format!("{:?} tickets are not sold {detail}", kind.id))
    };
    let max_per_order = |kind: &TicketType| match kind.most {
        0 => TICKETS_MAX,
        max => max.into(),
    };
    // Find the fewest tickets that trigger the rule. A bundle also needs each of its types to be available.
    let mut needed = usize::from(rule.min_count);
    match &rule.kind {
        Kind::Cheapest { group, .. } => needed = needed.max((*group).into()),
        Kind::Bundle { of, .. } => {
            needed = needed.max(of.iter().map(|(_, count)| usize::from(*count)).sum());
            for (at, count) in of {
                let kind = types.get(usize::from(*at))?;
                let (id, max) = (&kind.id, max_per_order(kind));
                if !rule.is_for_type(*at) {
                    return Some(format!("`of` needs {id:?} tickets, which `types` leaves out. Remove `types`"));
                } else if usize::from(*count) > max {
                    return Some(format!(
                        "`of` needs {count} {id:?} tickets, but an order can have only {max}. Raise the type's `most`"
                    ));
                } else if let Some(reason) = obstacle(kind) {
                    return Some(reason);
                }
            }
        }
        _ => {}
    }
    // One order must be able to hold that many tickets of the types that have no obstacle.
    let eligible = (0..).zip(types).filter(|(at, _)| rule.is_for_type(*at));
    let mut matching = eligible.map(|(_, kind)| kind);
    let sold = matching.clone().filter(|kind| obstacle(kind).is_none());
    match sold.map(max_per_order).sum::<usize>().min(TICKETS_MAX) {
        0 => matching.find_map(obstacle),
        available if available < needed => Some(format!(
            "it needs {needed} tickets, but an order can have only {available} of its types. Ask for fewer, or raise the types' `most`"
        )),
        _ => None,
    }
}

/// Returns whether two conditions have nothing in common. An empty one allows everything.
fn excludes<T: Ord>(set: &BTreeSet<T>, mut other: impl ExactSizeIterator<Item = T>) -> bool {
    !set.is_empty() && other.len() > 0 && !other.any(|value| set.contains(&value))
}
