//! Normalises the gate name that a scanner sends, so that it matches a door in the event's entry rules. A gate belongs
//! to a door if its name starts with the door's.

use onsale_core::check_in::{CheckInPolicy, Scan};
use onsale_units::text::{self, Names};

/// Returns the gate name under which a scan is checked and recorded: `North 1` at the door `north` is `north-1`.
///
/// A repeat of one of the ticket's `earlier` scans keeps that scan's name, so that it counts once.
pub fn gate_name(policy: &CheckInPolicy, earlier: &[Scan], scan: &Scan) -> String {
    let name = respell(policy, &scan.gate).unwrap_or_else(|| scan.gate.clone());
    let is_repeated =
        |other: &&Scan| other.id == scan.id && (other.gate == name || text::same(&other.gate, &scan.gate));
    earlier.iter().find(is_repeated).map(|other| other.gate.clone()).unwrap_or(name)
}

/// Returns `None` if the name already matches a door, or matches none in any spelling.
fn respell(policy: &CheckInPolicy, gate: &str) -> Option<String> {
    let rules = || policy.rules.iter().filter(|rule| !rule.doors.is_empty());
    if rules().next().is_none() || rules().any(|rule| rule.is_at_gate(gate)) {
        return None;
    }
    let doors: Vec<&String> = rules().flat_map(|rule| &rule.doors).collect();
    let names = Names::new(&doors);
    // Find the longest prefix that ends at a word boundary and names a door.
    let splits = (1..=gate.len()).rev().filter_map(|at| gate.split_at_checked(at));
    let (door, rest) = splits
        .filter(|(front, rest)| ends_word(front, rest))
        .find_map(|(front, rest)| Some((doors[names.find(front)?], rest)))?;
    let mut words = text::words(rest);
    words.insert(0, door.clone());
    Some(words.join("-"))
}

fn ends_word(front: &str, rest: &str) -> bool {
    text::simplify(rest).chars().next().is_none_or(|next| {
        next.is_whitespace() || next.is_ascii_punctuation() || (next.is_numeric() && !front.ends_with(char::is_numeric))
    })
}

#[cfg(test)]
mod tests {
    use onsale_core::check_in::EntryRule;

    use super::*;

    #[test]
    fn gate_takes_the_spelling_of_its_door_unless_the_scan_is_a_repeat() {
        let rule = EntryRule {
            doors: ["north", "north east", "süd", "tor-1"].map(String::from).into(),
            ..EntryRule::default()
        };
        let policy = CheckInPolicy { rules: vec![rule], ..CheckInPolicy::default() };
        let scan = |gate: &str| Scan { gate: gate.into(), ..Scan::default() };
        for (typed, expected) in [
            ("North 1", "north-1"),
            ("ＮＯＲＴＨ２", "north-2"),
            ("North-Left", "North-Left"),
            ("North East 2", "north east-2"),
            ("SUED_links", "süd-links"),
            ("Tor 1", "tor-1"),
            ("Tor 12", "Tor 12"),
            ("Northern", "Northern"),
        ] {
            assert_eq!(gate_name(&policy, &[], &scan(typed)), expected);
            assert_eq!(gate_name(&policy, &[scan(typed)], &scan(typed)), typed);
        }
    }
}
