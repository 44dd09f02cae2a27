//! Tracks a sale's uncommitted proposals and the callers that wait for them.

use std::collections::VecDeque;

use tokio::time::Instant;

use super::responder::Caller;
use crate::bugs::{Bug, planted};
use crate::codec::answer::FailureReason;
use crate::trace::TracedBatch;

/// A batch that has been proposed to the Raft group.
pub(crate) struct InFlight {
    pub proposal: u64,
    pub callers: Vec<Caller>,
    pub traced: Option<Box<TracedBatch>>,
    /// Whether a command may free seats or open the sale. If so, later calls cannot be rejected until it is applied.
    pub frees_seats: bool,
    /// The number of commands that take seats. A retry of one must not be rejected before the original is applied.
    pub seat_requests: usize,
    /// When its first call arrived. Measured only for sales with a waiting room.
    pub since: Option<Instant>,
}

/// Proposals in the order in which they were made, which is also their order in the log.
#[derive(Default)]
pub(crate) struct InFlights {
    proposals: VecDeque<InFlight>,
}

impl InFlights {
    pub fn len(&self) -> usize {
        self.proposals.len()
    }

    /// Returns the callers of the proposal that is expected to commit next.
    pub(crate) fn next_callers(&self) -> &[Caller] {
        self.proposals.front().map_or(&[], |oldest| &oldest.callers[..])
    }

    pub fn push(&mut self, in_flight: InFlight) {
        self.proposals.push_back(in_flight);
    }

    /// Removes a proposal. It need not be the oldest, because an earlier one may have been lost.
    pub fn take(&mut self, proposal: u64) -> Option<InFlight> {
        let at = self.proposals.iter().position(|it| it.proposal == proposal);
        self.proposals.remove(at?)
    }

    pub fn drain(&mut self) -> impl Iterator<Item = InFlight> + '_ {
        self.proposals.drain(..)
    }

    /// The newest proposal that may free seats.
    pub(crate) fn last_that_frees(&self) -> Option<u64> {
        Some(self.proposals.iter().rfind(|it| it.frees_seats)?.proposal)
    }

    /// The newest proposal that may free seats, or may contain the first attempt of a retried hold.
    pub(crate) fn last_affecting_seats(&self) -> Option<u64> {
        let affects_seats = |it: &&InFlight| it.frees_seats || it.seat_requests > 0;
        Some(self.proposals.iter().rfind(affects_seats)?.proposal)
    }

    /// Returns the number of commands in flight that may take seats.
    pub(crate) fn seat_requests(&self) -> usize {
        self.proposals.iter().map(|it| it.seat_requests).sum()
    }

    /// Returns whether this proposal or an earlier one is still in flight.
    pub(crate) fn has_any_up_to(&self, proposal: u64) -> bool {
        self.proposals.iter().any(|it| it.proposal <= proposal)
    }

    pub(crate) fn time_out(&mut self, now: Instant) {
        for in_flight in &mut self.proposals {
            in_flight.time_out(now);
        }
    }
}

impl InFlight {
    /// Fails all calls. The proposal must be certain to have no effect.
    pub fn fail(self, reason: FailureReason) {
        for mut caller in self.callers {
            caller.answer_failed(reason, 0);
        }
    }

    /// Answers `Unknown` to the callers whose deadline has passed, because their commands may still commit.
    pub(crate) fn time_out(&mut self, now: Instant) {
        for caller in &mut self.callers {
            // `planted(..)` switches on a deliberate bug for mutation tests.
            if caller.deadline <= now && planted(Bug::OverdueIsFailed) {
                caller.answer_failed(FailureReason::DeadlinePassed, 0);
            } else if caller.deadline <= now {
                caller.answer_unknown();
            }
        }
    }

    /// Returns whether every caller's deadline has passed. An internal proposal has no callers and is never overdue.
    pub(crate) fn is_overdue(&self, now: Instant) -> bool {
        !self.callers.is_empty() && self.callers.iter().all(|caller| caller.deadline <= now)
    }
}
