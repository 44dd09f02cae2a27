//! Rejects holds without a log entry if they cannot succeed, because the event is sold out or not on sale.
//!
//! Such a rejection is linearizable only if leadership is confirmed after the call arrived, and everything committed
//! before has been applied. So the calls are *parked*, one read barrier confirms leadership for all of them, and they
//! are checked again when its result arrives through the mailbox, after all earlier log entries. The rejection is not
//! stored.
//!
//! Parked calls also wait for any proposal in flight that could free seats or contain their own first attempt. If they
//! were proposed instead, each would force the next call into the log too. When a few seats become available, just
//! enough calls to take them are proposed, in order of arrival, and the rest wait for the outcome.

use std::collections::VecDeque;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Arc;

use onsale_core::rejection::{Phase, Rejection};
use onsale_domain::command::{Command, SeatEffect};
use tokio::time::Instant;

use super::message::Message;
use super::owner::{Owner, State, Waiting};
use crate::bugs::{Bug, planted};
use crate::calls::Calls;
use crate::codec::answer::{DecidedAt, FailureReason, put_rejected};
use crate::codec::command::Scratch;
use crate::codec::record::{self, Records};
use crate::faults::Faults;
use crate::trace::Stage;

/// With at most this many seats available, calls are parked while earlier ones may take them all.
const FEW_SEATS: u32 = 64;

/// How often calls may be parked again after a barrier. The limit ensures a timely answer while seats come and go.
const WAITS_MAX: u8 = 2;

/// The parked calls. They count towards the sale's queue limit until they are answered.
#[derive(Default)]
pub(super) struct ParkedCalls {
    awaiting_barrier: VecDeque<Parked>,
    /// Calls that will be parked again or proposed. It is empty except during `on_barrier_result`.
    undecided: Vec<Parked>,
    /// Calls that wait for the next barrier, in order of arrival.
    arrived: VecDeque<Parked>,
    is_barrier_running: bool,
}

struct Parked {
    calls: Calls,
    /// The proposal that must finish before these calls are decided.
    after_proposal: Option<u64>,
    /// How often they have been parked again.
    waits: u8,
}

/// The chances of a new hold, judging by the applied state.
enum Outlook {
    /// No seat is available, or the sale is not open.
    Hopeless,
    /// Earlier calls may take all available seats.
    Contended,
    Good,
}

impl ParkedCalls {
    fn is_empty(&self) -> bool {
        self.arrived.is_empty() && self.awaiting_barrier.is_empty() && self.undecided.is_empty()
    }

    /// Removes the most recently parked calls.
    pub fn pop(&mut self) -> Option<Calls> {
        let last = self.arrived.pop_back().or_else(|| self.awaiting_barrier.pop_back());
        let last = last.or_else(|| self.undecided.pop());
        last.map(|parked| parked.calls)
    }

    /// Removes the calls whose deadline has passed, among those that wait for the next barrier.
    pub(crate) fn take_overdue(&mut self, now: Instant) -> Vec<Calls> {
        if self.arrived.iter().all(|it| it.calls.deadline > now) {
            return Vec::new();
        }
        let arrived = std::mem::take(&mut self.arrived).into_iter();
        let (in_time, overdue): (VecDeque<Parked>, VecDeque<Parked>) =
            arrived.partition(|parked| parked.calls.deadline > now);
        self.arrived = in_time;
        overdue.into_iter().map(|parked| parked.calls).collect()
    }
}

impl Owner {
    /// Parks calls that are certain or likely to be rejected, or returns them if they must be proposed. `frees_seats`
    /// and `seat_requests` describe the calls that are already in the batch for the next proposal.
    pub(super) fn try_park(&mut self, calls: Calls, frees_seats: bool, seat_requests: usize) -> Option<Calls> {
        let outlook = self.outlook(seat_requests);
        if matches!(outlook, Outlook::Good) {
            return Some(calls);
        }
        // Wait for the last proposal that can change the available seats, which may be the batch being filled.
        let after_proposal = if frees_seats || seat_requests > 0 {
            Some(self.next_proposal)
        } else {
            self.in_flight.last_affecting_seats()
        };
        // A deliberate bug for mutation tests: it rejects without confirming leadership.
        if after_proposal.is_none() && planted(Bug::RefusedUnproved) {
            let mut packed = Vec::new();
            if self.refuse_all(&calls, Some(&mut packed)) {
                let count = calls.call_ids.len() as u32;
                self.leave_queue(calls.call_ids.len());
                calls.answers.answer(packed.into(), count);
                return None;
            }
        }
        // Without a buffer, `refuse_all` only checks and answers nothing.
        let can_wait = match outlook {
            Outlook::Contended => only_requests_seats(&calls),
            _ => self.refuse_all(&calls, None),
        };
        if can_wait {
            calls.record_stage(Stage::SetAside);
            self.refusals.arrived.push_back(Parked { calls, after_proposal, waits: 0 });
            None
        } else {
            Some(calls)
        }
    }

    /// Estimates a new hold's chances cheaply, so that a sale with seats left is not slowed down. The last few seats
    /// are contended if earlier requests may take them all, or if parked calls exist, which must not be overtaken.
    fn outlook(&self, seat_requests: usize) -> Outlook {
        let State::Live { sale, .. } = &self.state else {
            return Outlook::Good;
        };
        let free = sale.available_admissions();
        if sale.phase_at(sale.now_ms()) != Phase::Open || free == 0 {
            Outlook::Hopeless
        } else if free <= FEW_SEATS
            && (!self.refusals.is_empty() || seat_requests + self.in_flight.seat_requests() >= free as usize)
        {
            Outlook::Contended
        } else {
            Outlook::Good
        }
    }

    /// Returns whether every call is certain to be rejected, and appends the rejections to `packed`.
    fn refuse_all(&mut self, calls: &Calls, mut packed: Option<&mut Vec<u8>>) -> bool {
        let now_ms = self.now_ms();
        let State::Live { sale, .. } = &mut self.state else {
            return false;
        };
        let at = DecidedAt { revision: sale.revision(), log_index: self.applied_index };
        let mut rejections = Vec::new();
        for (call_id, bytes) in calls.call_ids.iter().zip(Records::new(&calls.records)) {
            let (scratch, faults) = (&mut self.scratch, &self.context.faults);
            let Some(rejection) = certain_rejection(sale, bytes, now_ms, scratch, faults) else {
                return false;
            };
            if let Some(packed) = packed.as_deref_mut() {
                rejections.push(rejection);
                put_rejected(call_id, at, rejection, packed);
            }
        }
        for rejection in rejections {
            self.context.metrics.observe_refusal(self.size, rejection);
        }
        true
    }

    /// Starts a read barrier if parked calls are ready for one and none is running.
    pub(super) fn start_refusal_barrier(&mut self) {
        if self.refusals.is_barrier_running {
            return;
        }
        // Stop at the first calls that still wait for a proposal, so that later ones cannot overtake them.
        while let Some(parked) = self.refusals.arrived.front()
            && !parked.after_proposal.is_some_and(|it| self.is_pending(it))
        {
            self.refusals.awaiting_barrier.extend(self.refusals.arrived.pop_front());
        }
        if self.refusals.awaiting_barrier.is_empty() {
            return;
        }
        self.refusals.is_barrier_running = true;
        let (group, shared) = (Arc::clone(&self.group), Arc::clone(&self.shared));
        tokio::spawn(async move {
            let proof = group.read_barrier().await;
            // Use the mailbox, so that the result follows every earlier log entry.
            let _ = shared.mailbox.send(Message::Proved(proof)).await;
        });
    }

    /// Returns whether a proposal, or one before it, may still be decided.
    pub(super) fn is_pending(&self, proposal: u64) -> bool {
        let mut stalled = self.stalled.iter();
        self.in_flight.has_any_up_to(proposal) || stalled.any(|(in_flight, _)| in_flight.proposal <= proposal)
    }

    /// Handles the barrier's result. Each waiting call is rejected, parked again or proposed.
    pub(super) fn on_barrier_result(&mut self, is_leader_confirmed: bool) {
        self.refusals.is_barrier_running = false;
        let may_refuse = is_leader_confirmed && self.term.is_some();
        // Seats that are freed in the meantime must go to the earliest calls.
        let last_freeing = self.in_flight.last_that_frees();
        let free = match &self.state {
            State::Live { sale, .. } => sale.available_admissions() as usize,
            State::Frozen(_) | State::Archived(_) => 0,
        };
        let mut seat_requests = self.in_flight.seat_requests();
        while let Some(Parked { calls, waits, .. }) = self.refusals.awaiting_barrier.pop_front() {
            let may_wait = may_refuse && waits < WAITS_MAX;
            let count = calls.call_ids.len();
            // `Some` parks the calls again behind that proposal, and `None` proposes them.
            let after_proposal = if may_wait && last_freeing.is_some() {
                last_freeing
            } else {
                // An encoded rejection takes 48 bytes.
                let mut packed = Vec::with_capacity(count * 48);
                if may_refuse && self.refuse_all(&calls, Some(&mut packed)) {
                    self.leave_queue(count);
                    self.context.metrics.observe_refused_without_entry(count);
                    calls.answers.answer(packed.into(), count as u32);
                    continue;
                }
                // The calls might succeed, but wait if earlier ones already request every free seat. With one free seat
                // and 20 parked calls, the first is proposed and 19 wait for its outcome.
                (may_wait && seat_requests >= free).then_some(self.next_proposal)
            };
            if after_proposal.is_none() {
                seat_requests += count;
            }
            self.refusals.undecided.push(Parked { calls, after_proposal, waits: waits + 1 });
        }
        // Pushing to the front in reverse preserves the order.
        while let Some(parked) = self.refusals.undecided.pop() {
            match parked.after_proposal {
                Some(_) => self.refusals.arrived.push_front(parked),
                None => self.return_to_log(parked.calls),
            }
        }
    }

    /// Queues parked calls to be proposed after all.
    fn return_to_log(&mut self, calls: Calls) {
        if self.term.is_some() {
            self.waiting.push_front(Waiting { calls, arrived: self.backlog.arrival(), must_propose: true });
        } else {
            self.fail_queued(calls, FailureReason::NoLeader);
        }
    }
}

/// Returns whether all calls request seats. Other commands must not be parked.
fn only_requests_seats(calls: &Calls) -> bool {
    Records::new(&calls.records)
        .all(|bytes| record::split(bytes).is_some_and(|(header, _)| header.kind.about().seats == SeatEffect::Takes))
}

/// Returns the rejection that a record is certain to get. If the check panics, it returns `None`, so that the command
/// goes through the log and is rejected there as a bug.
fn certain_rejection(
    sale: &mut onsale_domain::Sale,
    bytes: &[u8],
    now_ms: u64,
    scratch: &mut Scratch,
    faults: &Faults,
) -> Option<Rejection> {
    let request = record::decode(bytes, scratch).ok()?;
    let Command::PlaceHold(_) = request.command else {
        return None;
    };
    let result = catch_unwind(AssertUnwindSafe(|| {
        faults.inject_in_check(request.key);
        if record::reference(bytes).is_some() {
            sale.early_referenced_rejection(request, now_ms)
        } else {
            sale.early_rejection(&request, now_ms)
        }
    }));
    result.ok().flatten()
}
