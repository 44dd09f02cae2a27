//! Mutation testing: measures how many seeds the simulations need to detect each deliberate bug.
//!
//! Each simulation layer provides a `Case` for each of its bugs. A failure counts only if the same seed passes without
//! the bug; otherwise the test or the machine is at fault. `bin/bugs` prints the results.

mod layer1;
mod layer2;

use std::ops::Range;

pub use layer1::{cases as layer1_cases, protocol_cases};
pub use layer2::{PAYMENTS, ROOMS, cases as layer2_cases, simulate_bug};

/// A deliberate bug and the simulation that should detect it.
pub struct Case {
    pub name: &'static str,
    pub layer: String,
    /// Runs one seed, with or without the bug, and returns the violation that it finds.
    pub run: Box<dyn Fn(u64, BugState) -> Option<String> + Send + Sync>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum BugState {
    Enabled,
    Disabled,
}

/// The result of searching for one bug.
pub struct Detection {
    /// The number of seeds needed in each round, or `None` if the round missed the bug.
    pub seeds_needed: Vec<Option<u64>>,
    /// The first violation that was found.
    pub violation: Option<String>,
    /// The seeds that also failed without the bug, each with its violation.
    pub false_positives: Vec<(u64, String)>,
}

impl Case {
    /// Looks for the bug once in each range of seeds.
    pub fn search(&self, rounds: &[Range<u64>]) -> Detection {
        let (mut violation, mut false_positives) = (None, Vec::new());
        let seeds_needed = rounds.iter().map(|seeds| {
            seeds.clone().find_map(|seed| {
                let failure = (self.run)(seed, BugState::Enabled)?;
                if let Some(spurious) = (self.run)(seed, BugState::Disabled) {
                    false_positives.push((seed, spurious));
                    return None;
                }
                violation.get_or_insert(failure);
                Some(seed - seeds.start + 1)
            })
        });
        let seeds_needed = seeds_needed.collect();
        Detection { seeds_needed, violation, false_positives }
    }
}

impl Detection {
    /// Returns the median number of seeds needed, if every round detected the bug.
    pub fn median(&self) -> Option<u64> {
        let all: Option<Vec<u64>> = self.seeds_needed.iter().copied().collect();
        all.and_then(median)
    }
}

/// Returns the lower median.
pub fn median(mut values: Vec<u64>) -> Option<u64> {
    values.sort_unstable();
    values.get(values.len().saturating_sub(1) / 2).copied()
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Seed 3 always fails. Seeds from 5 on fail only with the bug.
    #[test]
    fn failure_without_the_bug_is_a_false_positive() {
        let case = Case {
            name: "a bug",
            layer: "none".to_owned(),
            run: Box::new(|seed, state| {
                let fails = seed == 3 || (seed >= 5 && state == BugState::Enabled);
                fails.then(|| "wrong".to_owned())
            }),
        };
        let found = case.search(std::slice::from_ref(&(0..10)));
        assert_eq!(found.seeds_needed, [Some(6)]);
        assert_eq!(found.false_positives, [(3, "wrong".to_owned())]);
    }
}
