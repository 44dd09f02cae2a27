//! What people will do next, by time and then by its place in the log.

use std::cmp::Reverse;
use std::collections::BinaryHeap;

use domain::ids::OrderId;

use crate::replay::intentions::Cue;

/// The place of what the log does not have: behind all of its millisecond.
pub const UNRECORDED: usize = usize::MAX;

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Due {
    /// The try with this number of the errand's want.
    Try {
        errand: usize,
        number: usize,
    },
    /// The step with this number of the want `like`, about the errand's hold.
    Step {
        errand: usize,
        like: usize,
        number: usize,
    },
    /// The money for a payment that could not begin on the real night.
    Pay {
        order: OrderId,
    },
    Leave {
        line: usize,
    },
}

#[derive(Default)]
pub struct Agenda(BinaryHeap<Reverse<(Cue, Due)>>);

impl Agenda {
    pub fn add(&mut self, at_ms: u64, line: usize, due: Due) {
        self.0.push(Reverse((Cue { at_ms, line }, due)));
    }

    pub fn next(&self) -> Option<Cue> {
        self.0.peek().map(|Reverse((cue, _))| *cue)
    }

    pub fn pop(&mut self) -> Option<Due> {
        self.0.pop().map(|Reverse((_, due))| due)
    }
}
