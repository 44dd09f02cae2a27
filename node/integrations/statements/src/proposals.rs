//! Proposes pairs among one-sided differences by amount and day. Both sides remain differences.

use std::collections::BTreeMap;

use crate::Difference;

/// The most differences kept in memory. A run with more has a general fault and gets no proposals.
const HELD_MAX: usize = 10_000;

/// The day, the amount and the currency.
pub type Likeness = (u64, i64, String);

#[derive(Default)]
pub struct Proposals {
    held: BTreeMap<Likeness, Vec<Difference>>,
    count: usize,
}

impl Proposals {
    /// Keeps a difference until the end, or returns it if there is no room.
    pub fn hold(&mut self, likeness: Likeness, difference: Difference) -> Option<Difference> {
        self.count += 1;
        if self.count > HELD_MAX {
            return Some(difference);
        }
        self.held.entry(likeness).or_default().push(difference);
        None
    }

    /// Returns the held differences, with a proposal where each side has exactly one candidate.
    pub fn finish(self) -> impl Iterator<Item = Difference> {
        self.held.into_values().flat_map(move |mut alike| {
            if let [one, other] = &mut alike[..]
                && one.kind != other.kind
                && self.count <= HELD_MAX
            {
                one.proposal = Some(other.subject());
                other.proposal = Some(one.subject());
            }
            alike
        })
    }
}
