//! The queue of the simulated buyers' future actions, ordered by time and then by position in the log.

use std::cmp::Reverse;
use std::collections::BinaryHeap;

use onsale_core::ids::OrderId;

use crate::replay::intentions::LogTime;

/// The position of an action that is not in the log. It sorts last within its millisecond.
pub(crate) const UNRECORDED: usize = usize::MAX;

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Due {
    /// Makes request `number` of the task's purchase. `task` is an index into `Simulation::tasks`.
    Try { task: usize, number: usize },
    /// Applies step `number` of the recorded purchase `template` to the task's hold.
    Step { task: usize, template: usize, number: usize },
    /// Completes a payment that could not start in the real sale.
    Pay { order: OrderId },
    /// Gives up a waiting-room pass, by repeating the command in this line of the log.
    Leave { line: usize },
}

#[derive(Default)]
pub struct Schedule(BinaryHeap<Reverse<(LogTime, Due)>>);

impl Schedule {
    pub fn add(&mut self, at_ms: u64, line: usize, due: Due) {
        self.0.push(Reverse((LogTime { at_ms, line }, due)));
    }

    pub fn peek(&self) -> Option<LogTime> {
        self.0.peek().map(|Reverse((time, _))| *time)
    }

    pub fn pop(&mut self) -> Option<Due> {
        self.0.pop().map(|Reverse((_, due))| due)
    }
}
