//! Suggests a match between an unmatched statement row and an unmatched transaction of ours that have the same amount
//! and day. Both are still reported as differences.

use std::collections::BTreeMap;

use crate::Difference;

/// The limit on differences in memory. A run with more has a systematic problem, and gets no proposals.
const HELD_MAX: usize = 10_000;

/// The day, the amount and the currency.
pub type MatchKey = (u64, i64, String);

#[derive(Default)]
pub struct Proposals {
    held: BTreeMap<MatchKey, Vec<Difference>>,
    count: usize,
}

impl Proposals {
    /// Keeps a difference until the end, or returns it if there is no room.
    pub fn hold(&mut self, key: MatchKey, difference: Difference) -> Option<Difference> {
        self.count += 1;
        if self.count > HELD_MAX {
            return Some(difference);
        }
        self.held.entry(key).or_default().push(difference);
        None
    }

    /// Returns the held differences, with a proposal where each side has exactly one candidate.
    pub fn finish(self) -> impl Iterator<Item = Difference> {
        self.held.into_values().flat_map(move |mut group| {
            if let [first, second] = &mut group[..]
                && first.kind != second.kind
                && self.count <= HELD_MAX
            {
                first.proposal = Some(second.subject());
                second.proposal = Some(first.subject());
            }
            group
        })
    }
}
