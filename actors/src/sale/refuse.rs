//! Refusing without a log entry what is hopeless on the applied state: sold out, not on sale.
//!
//! Such a refusal is linearizable only if leadership is proved after the call arrived and the
//! decision is made on everything committed before. So hopeless calls are set aside, one shared
//! round proves leadership, and they are decided again when its proof comes through the queue
//! behind all deliveries. A command under way that could free seats, or a hold under way that could be
//! this call's first attempt, is waited for: sent into the log, the calls of a rush would each make the
//! next one follow. No record is left.
//!
//! Where a few seats come back, as many calls go into the log as can take them, in the sequence in which
//! they came, and the others wait for what becomes of those.

use std::collections::VecDeque;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Arc;

use domain::command::{Command, Seats};
use domain::rejection::{Phase, Rejection};
use tokio::time::Instant;

use super::answering::fail_calls;
use super::message::Message;
use super::owner::{Owner, State, Waiting};
use crate::bugs::{Bug, planted};
use crate::calls::Calls;
use crate::codec::answer::{At, FailureReason, put_rejected};
use crate::codec::command::Scratch;
use crate::codec::record::{self, Records};
use crate::faults::Faults;
use crate::trace::Stage;

/// With no more seats free than these, calls wait while others before them may take them all.
const FEW: u32 = 64;

/// How often calls that had their proof wait once more. Then they are told in time, however many seats come and go.
const WAITS_MAX: u8 = 2;

/// Calls that are refused unless something changes. They count in the sale's queue until they are answered.
#[derive(Default)]
pub(super) struct Refusals {
    /// Wait for the round that is under way.
    proving: VecDeque<SetAside>,
    /// Had their proof and were not refused: they wait once more behind a proposal, or go into the log. Empty but
    /// while the proof is handled.
    kept: Vec<SetAside>,
    /// Wait for the next round, in the sequence in which they came.
    arrived: VecDeque<SetAside>,
    round_runs: bool,
}

struct SetAside {
    calls: Calls,
    /// They are decided after this proposal, if it is under way.
    behind: Option<u64>,
    /// How often they had their proof and were told to wait once more.
    waits: u8,
}

/// Chances of calls that come now, by the applied state.
enum Outlook {
    /// Nothing is free, or nothing is on sale.
    Hopeless,
    /// Others that came before may take all that is free.
    Late,
    Good,
}

impl Refusals {
    fn is_empty(&self) -> bool {
        self.arrived.is_empty() && self.proving.is_empty() && self.kept.is_empty()
    }

    /// The last of those that wait.
    pub fn pop(&mut self) -> Option<Calls> {
        let last = self.arrived.pop_back().or_else(|| self.proving.pop_back());
        let last = last.or_else(|| self.kept.pop());
        last.map(|aside| aside.calls)
    }

    /// Takes out the calls that wait for a round and whose deadline has passed.
    pub fn take_overdue(&mut self, now: Instant) -> Vec<Calls> {
        if self.arrived.iter().all(|aside| aside.calls.deadline > now) {
            return Vec::new();
        }
        let arrived = std::mem::take(&mut self.arrived).into_iter();
        let (in_time, overdue): (VecDeque<SetAside>, VecDeque<SetAside>) =
            arrived.partition(|aside| aside.calls.deadline > now);
        self.arrived = in_time;
        overdue.into_iter().map(|aside| aside.calls).collect()
    }
}

impl Owner {
    /// Sets calls aside that will all be refused, or likely so; gives back what must go through the log. The batch
    /// that is being filled may free seats, and `takes` of its commands may take some.
    pub(super) fn set_aside_for_refusal(
        &mut self,
        calls: Calls,
        frees: bool,
        takes: usize,
    ) -> Option<Calls> {
        let outlook = self.outlook(takes);
        if matches!(outlook, Outlook::Good) {
            return Some(calls);
        }
        let behind = match frees || takes > 0 {
            true => Some(self.next_proposal),
            false => self.in_flight.last_that_matters(),
        };
        if behind.is_none() && planted(Bug::RefusedUnproved) {
            let mut packed = Vec::new();
            if self.refuse_all(&calls, Some(&mut packed)) {
                let count = calls.call_ids.len() as u32;
                self.leave_queue(calls.call_ids.len());
                calls.answers.answer(packed.into(), count);
                return None;
            }
        }
        let can_wait = match outlook {
            Outlook::Late => only_takes(&calls),
            _ => self.refuse_all(&calls, None),
        };
        if can_wait {
            calls.reach(Stage::SetAside);
            self.refusals.arrived.push_back(SetAside {
                calls,
                behind,
                waits: 0,
            });
            None
        } else {
            Some(calls)
        }
    }

    /// A cheap look, so that a sale with seats left pays nothing.
    fn outlook(&self, takes: usize) -> Outlook {
        let State::Live { sale, .. } = &self.state else {
            return Outlook::Good;
        };
        let free = sale.free_to_admit();
        if sale.phase_at(sale.now_ms()) != Phase::Open || free == 0 {
            Outlook::Hopeless
        } else if free <= FEW
            && (!self.refusals.is_empty() || takes + self.in_flight.takes() >= free as usize)
        {
            Outlook::Late
        } else {
            Outlook::Good
        }
    }

    /// Whether every call is hopeless; appends the refusals to `packed`.
    fn refuse_all(&mut self, calls: &Calls, mut packed: Option<&mut Vec<u8>>) -> bool {
        let now_ms = self.now_ms();
        let State::Live { sale, .. } = &mut self.state else {
            return false;
        };
        let at = At {
            revision: sale.revision(),
            log_index: self.applied_index,
        };
        let mut told = Vec::new();
        for (call_id, bytes) in calls.call_ids.iter().zip(Records::new(&calls.records)) {
            let (scratch, faults) = (&mut self.scratch, &self.around.faults);
            let Some(rejection) = hopeless(sale, bytes, now_ms, scratch, faults) else {
                return false;
            };
            if let Some(packed) = packed.as_deref_mut() {
                told.push(rejection);
                put_rejected(call_id, at, rejection, packed);
            }
        }
        for rejection in told {
            self.around.metrics.observe_refusal(self.size, rejection);
        }
        true
    }

    /// Starts a round when calls wait for one and none runs.
    pub(super) fn prove_refusals(&mut self) {
        if self.refusals.round_runs {
            return;
        }
        while let Some(aside) = self.refusals.arrived.front()
            && !aside.behind.is_some_and(|behind| self.is_under_way(behind))
        {
            self.refusals
                .proving
                .extend(self.refusals.arrived.pop_front());
        }
        if self.refusals.proving.is_empty() {
            return;
        }
        self.refusals.round_runs = true;
        let (group, shared) = (Arc::clone(&self.group), Arc::clone(&self.shared));
        tokio::spawn(async move {
            let proof = group.read_barrier().await;
            // Through the ring, so that it comes behind every delivery before it.
            let _ = shared.mailbox.send(Message::Proved(proof)).await;
        });
    }

    /// Returns whether a proposal, or one before it, may still be decided.
    fn is_under_way(&self, proposal: u64) -> bool {
        let mut stalled = self.stalled.iter();
        self.in_flight.has_any_up_to(proposal)
            || stalled.any(|(in_flight, _)| in_flight.proposal <= proposal)
    }

    pub(super) fn on_proved(&mut self, proved: bool) {
        self.refusals.round_runs = false;
        let may_refuse = proved && self.term.is_some();
        // Seats may come free while they wait: who asked first is served first.
        let frees = self.in_flight.last_that_frees();
        let free = match &self.state {
            State::Live { sale, .. } => sale.free_to_admit() as usize,
            State::Frozen(_) | State::Archived(_) => 0,
        };
        let mut takes = self.in_flight.takes();
        while let Some(SetAside { calls, waits, .. }) = self.refusals.proving.pop_front() {
            let may_wait = may_refuse && waits < WAITS_MAX;
            let count = calls.call_ids.len();
            let behind = if may_wait && frees.is_some() {
                frees
            } else {
                let mut packed = Vec::with_capacity(count * 48);
                if may_refuse && self.refuse_all(&calls, Some(&mut packed)) {
                    self.leave_queue(count);
                    self.around.metrics.observe_refused_without_entry(count);
                    calls.answers.answer(packed.into(), count as u32);
                    continue;
                }
                (may_wait && takes >= free).then_some(self.next_proposal)
            };
            if behind.is_none() {
                takes += count;
            }
            self.refusals.kept.push(SetAside {
                calls,
                behind,
                waits: waits + 1,
            });
        }
        // The last first: each is put before all that waits in its queue, so they keep their sequence.
        while let Some(aside) = self.refusals.kept.pop() {
            match aside.behind {
                Some(_) => self.refusals.arrived.push_front(aside),
                None => self.return_to_log(aside.calls),
            }
        }
    }

    /// The log decides after all.
    fn return_to_log(&mut self, calls: Calls) {
        if self.term.is_some() {
            self.waiting.push_front(Waiting {
                calls,
                since: None,
                is_for_the_log: true,
            });
        } else {
            self.leave_queue(calls.call_ids.len());
            fail_calls(calls, FailureReason::NoLeader, 0);
        }
    }
}

/// Returns whether all calls ask for seats. Any other among them must not wait.
fn only_takes(calls: &Calls) -> bool {
    Records::new(&calls.records).all(|bytes| {
        record::split(bytes).is_some_and(|(header, _)| header.kind.about().seats == Seats::Takes)
    })
}

/// Why a record would be refused on the present state, if that is certain. Should the sale's logic
/// panic, it is not: the log decides, where such a command is rejected as a bug.
fn hopeless(
    sale: &mut domain::Sale,
    bytes: &[u8],
    now_ms: u64,
    scratch: &mut Scratch,
    faults: &Faults,
) -> Option<Rejection> {
    let request = record::decode(bytes, scratch).ok()?;
    let Command::PlaceHold(_) = request.command else {
        return None;
    };
    let looked = catch_unwind(AssertUnwindSafe(|| {
        faults.strike_check_half(request.key);
        sale.hopeless(&request, now_ms)
    }));
    looked.ok().flatten()
}
