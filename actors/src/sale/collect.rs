//! Collects waiting calls into batches and proposes them to the sale's Raft group. A batch is limited in commands and
//! bytes, and a few may be in flight at once. Only `group_commit` makes one wait for a timer.

use std::sync::Arc;
use std::sync::atomic::Ordering;

use bytes::Bytes;
use onsale_cluster::group::ProposalOutcome;
use onsale_core::outcome::Outcome;
use onsale_core::rejection::Rejection;
use onsale_domain::command::{Command, Request, SeatEffect, Service};
use onsale_log::v1 as log;
use prost::Message as _;
use tokio::time::Instant;

use super::clock_offset::Activity;
use super::future_keys::AHEAD_OF_LOG_MAX_MS;
use super::in_flight::InFlight;
use super::message::{DocumentCall, Note};
use super::owner::{Owner, State, Waiting};
use super::responder::{Caller, Responder, split_calls};
#[cfg(feature = "bugs")]
use crate::bugs::{Bug, planted};
use crate::calls::Calls;
use crate::clock::Gap;
use crate::codec::answer::{DecidedAt, FailureReason, put_failed, put_rejected};
use crate::codec::document;
use crate::codec::entry::CommandsPart;
use crate::codec::record::{self, Records};
use crate::trace::{CallTrace, Stage, TracedBatch};

/// A batch that is being filled. See [`InFlight`] for the fields.
#[derive(Default)]
struct Batch {
    records: Vec<u8>,
    commands: usize,
    since: Option<Instant>,
    callers: Vec<Caller>,
    traced: Vec<Arc<CallTrace>>,
    frees_seats: bool,
    seat_requests: usize,
}

/// The minimum size of a batch that is proposed while others are in flight.
const PARTIAL_COMMANDS_MIN: usize = 128;
/// With this many proposals in flight, only full batches follow, to saturate a link with a long round trip.
const PARTIAL_BATCHES_MAX: usize = 4;
/// The quorum counts as distant after `SLOW_COMMITS_MIN` commits, if none of them was faster than this.
const SLOW_COMMIT_MS: u64 = 15;
const SLOW_COMMITS_MIN: u8 = 8;

impl Owner {
    pub(super) fn propose_batches(&mut self) {
        self.retry_stalled();
        self.skip_gap();
        self.sync_clock_offset(Activity::Idle);
        // Only the leader has a `term`. A `stalled` proposal found the group's queue full, and must go first. Calls
        // also wait until the clock is set, because a wrong timestamp would irreversibly expire holds.
        while self.term.is_some() && self.context.clock.is_set() && self.stalled.is_none() && self.may_propose() {
            self.sync_clock_offset(Activity::HasCalls);
            self.sync_sellers();
            self.sync_holders();
            if self.stalled.is_some() {
                break;
            }
            let batch = self.fill_batch();
            if batch.commands == 0 {
                continue;
            }
            self.context.metrics.observe_batch(batch.commands);
            self.record_batch(batch.callers.len());
            self.propose(batch);
        }
    }

    /// Returns whether the waiting calls should be proposed now. The more proposals are in flight, the larger the next
    /// must be, because replicas pay much the same for a small batch as for a large one.
    fn may_propose(&self) -> bool {
        let config = &self.context.config;
        if self.group_commit.is_collecting() {
            // A short queue must not overflow because of the wait.
            let enough = self.partial_commands_min().min(config.queue_commands / 4);
            if self.shared.queued.load(Ordering::Relaxed) < enough {
                return false;
            }
        }
        match self.in_flight.len() {
            0 => !self.waiting.is_empty(),
            in_flight if in_flight >= config.in_flight => false,
            _ if self.may_overlap() => !self.waiting.is_empty(),
            1..PARTIAL_BATCHES_MAX => self.has_waiting(self.partial_commands_min(), usize::MAX),
            // Operators shorten the queue to bound latency, so the commands in flight must not exceed its size either.
            in_flight => {
                in_flight * config.batch_commands < config.queue_commands
                    && self.has_waiting(config.batch_commands, config.batch_bytes)
            }
        }
    }

    /// Returns whether a batch of any size may follow those in flight. With a distant quorum, that saves its callers a
    /// round trip. Half of the pipeline stays free for full batches.
    fn may_overlap(&self) -> bool {
        let (config, slots) = (&self.context.config, 2 * self.in_flight.len());
        // `None`, which means that a commit was fast, compares below every `Some`.
        self.slow_commits >= Some(SLOW_COMMITS_MIN)
            && slots < config.in_flight
            && slots * config.batch_commands < config.queue_commands
            && !self.context.peak_load.is_on()
    }

    /// Records how long a commit took, and counts slow ones to detect a distant quorum. One fast commit ends the count
    /// for this term: it shows that later delays come from load, which small batches would make worse.
    pub(super) fn record_commit_latency(&mut self, proposed_at_ms: u64) {
        let took_ms = self.now_ms().saturating_sub(proposed_at_ms);
        self.backlog.record_commit(took_ms);
        if let Some(commits) = self.slow_commits {
            self.slow_commits = (took_ms >= SLOW_COMMIT_MS).then_some(commits.saturating_add(1));
        }
    }

    /// Returns how many commands must arrive before another batch can follow those in flight. Fewer need not wake the
    /// actor, because the next log entry or tick will. Returns `None` if every call must wake it, as with a waiting
    /// room, which measures each call's latency from its arrival.
    pub(super) fn commands_awaited(&self) -> Option<usize> {
        let is_batching =
            self.in_flight.len() > 0 && self.term.is_some() && !self.has_waiting_room() && !self.may_overlap();
        let queued = self.shared.queued.load(Ordering::Relaxed);
        is_batching.then(|| self.partial_commands_min().saturating_sub(queued))
    }

    fn partial_commands_min(&self) -> usize {
        PARTIAL_COMMANDS_MIN.min(self.context.config.batch_commands)
    }

    /// Returns whether the waiting calls reach either amount.
    fn has_waiting(&self, commands_min: usize, bytes_min: usize) -> bool {
        let (mut commands, mut bytes) = (0, 0);
        self.waiting.iter().any(|Waiting { calls, .. }| {
            commands += calls.call_ids.len();
            bytes += calls.records.len();
            commands >= commands_min || bytes >= bytes_min
        })
    }

    /// Moves waiting calls into a batch until it is full, and fails those that have waited too long.
    fn fill_batch(&mut self) -> Batch {
        let config = &self.context.config;
        let (commands_max, bytes_max) = (config.batch_commands, config.batch_bytes);
        let now = Instant::now();
        let mut batch = Batch::default();
        let waiting = self.waiting.iter().take(commands_max);
        let bytes: usize = waiting.map(|waiting| waiting.calls.records.len()).sum();
        batch.records.reserve(bytes.min(bytes_max));
        while let Some(Waiting { calls, arrived, must_propose }) = self.waiting.pop_front() {
            if calls.deadline <= now {
                self.fail_queued(calls, FailureReason::DeadlinePassed);
                continue;
            }
            let Some(calls) = self.refuse_late(calls, arrived, now) else {
                continue;
            };
            let space = commands_max - batch.commands;
            if space == 0 || (batch.commands > 0 && batch.records.len() + calls.records.len() > bytes_max) {
                self.waiting.push_front(Waiting { calls, arrived, must_propose });
                break;
            }
            let calls = if calls.call_ids.len() > space {
                let (front, rest) = split_calls(calls, space);
                self.waiting.push_front(Waiting { calls: rest, arrived, must_propose });
                front
            } else {
                calls
            };
            // Calls that will probably be rejected are set aside (*parked*), to be answered without a log entry.
            let calls =
                if must_propose { Some(calls) } else { self.try_park(calls, batch.frees_seats, batch.seat_requests) };
            if let Some(calls) = calls {
                self.leave_queue(calls.call_ids.len());
                if batch.since.is_none() && !must_propose && self.has_waiting_room() {
                    batch.since = Some(arrived);
                }
                self.add(calls, &mut batch);
            }
        }
        batch
    }

    /// Adds calls to a batch. A call is answered at once instead if its kind is unknown, it lacks a required pass, its
    /// key is from the future, or its sales deadline lies within an unconfirmed jump of the clock.
    fn add(&mut self, calls: Calls, batch: &mut Batch) {
        let Calls { records, call_ids, deadline, answers, trace } = calls;
        batch.traced.extend(trace);
        // These rejections hold regardless of which node leads, so they report no revision.
        let at = DecidedAt::default();
        let level = self.level.get();
        let mut refused = Vec::new();
        let unconfirmed_ms = self.context.clock.unconfirmed_ms();
        let mut refused_count = 0;
        let mut accepted: Vec<u32> = Vec::new();
        let start = batch.records.len();
        for (index, (call_id, bytes)) in call_ids.iter().zip(Records::new(&records)).enumerate() {
            let is_refused = match record::split(bytes) {
                // A waiting room is never removed, and holds are rejected before it opens, so this needs no proof of
                // leadership.
                Some((header, _)) if header.kind.lacks_pass() && self.has_waiting_room() => {
                    put_rejected(call_id, at, Rejection::QueueRequired, &mut refused);
                    true
                }
                Some((header, _)) if self.is_future_key(header.partner, header.key) => {
                    put_rejected(call_id, at, Rejection::KeyFromFuture, &mut refused);
                    true
                }
                // The command needs a log level that the cluster has reached, but this group not yet. `NoLeader` makes
                // the gateway retry.
                Some((header, _)) if header.level() > level => {
                    put_failed(call_id, FailureReason::NoLeader, 0, &mut refused);
                    true
                }
                Some(_) if let Some(rejection) = unconfirmed_ms.and_then(|at_ms| self.rejection_at(bytes, at_ms)) => {
                    put_rejected(call_id, at, rejection, &mut refused);
                    true
                }
                // The body was validated when the record was encoded.
                Some((header, _)) => {
                    let seats = header.kind.about().seats;
                    batch.frees_seats |= seats == SeatEffect::Frees;
                    batch.seat_requests += usize::from(seats == SeatEffect::Takes);
                    false
                }
                None => {
                    put_failed(call_id, FailureReason::BadRequest, 0, &mut refused);
                    true
                }
            };
            // Usually nothing is refused, and all records are copied at once after the loop.
            if is_refused {
                if refused_count == 0 {
                    // Copy the records accepted so far. IDs may repeat, so take them by position.
                    let before = bytes.as_ptr() as usize - records.as_ptr() as usize;
                    batch.records.extend_from_slice(&records[..before]);
                    accepted.extend(call_ids.iter().take(index));
                }
                refused_count += 1;
            } else if refused_count > 0 {
                accepted.push(call_id);
                batch.records.extend_from_slice(bytes);
            }
        }
        let accepted = if refused_count == 0 {
            batch.records.extend_from_slice(&records);
            call_ids
        } else {
            answers.answer(refused.into(), refused_count);
            accepted.into_iter().collect()
        };
        debug_assert_eq!(accepted.len(), Records::new(&batch.records[start..]).count());
        batch.commands += accepted.len();
        batch.callers.push(Caller::new(answers, accepted, deadline));
    }

    #[cold]
    fn rejection_at(&mut self, record: &[u8], later_ms: u64) -> Option<Rejection> {
        let State::Live { sale, .. } = &self.state else {
            return None;
        };
        sale.rejection_at(&record::decode(record, &mut self.scratch).ok()?, later_ms)
    }

    fn propose(&mut self, batch: Batch) {
        let proposal = self.next_proposal;
        self.next_proposal += 1;
        let records = batch.records;
        #[cfg(feature = "bugs")]
        let records = {
            let mut records = records;
            if planted(Bug::DedupByNode) {
                crate::bugs::rekey(&mut records, self.context.proposer as u32);
            }
            records
        };
        let part = CommandsPart {
            sale_id: self.id.0,
            at_ms: self.stamp(),
            proposer: self.context.proposer,
            proposal,
            count: batch.commands as u32,
            records: &records,
        };
        let in_flight = InFlight {
            proposal,
            callers: batch.callers,
            traced: TracedBatch::new(batch.traced, &self.shared.traced),
            frees_seats: batch.frees_seats,
            seat_requests: batch.seat_requests,
            since: batch.since,
        };
        self.send_proposal(in_flight, part.to_entry());
    }

    /// Proposes an oversized command as its own entry, ahead of any waiting calls. It is as large as many batches.
    pub(super) fn propose_document(&mut self, call: DocumentCall) {
        let DocumentCall { document, mut caller } = call;
        let failure = match &self.state {
            _ if self.term.is_none() => Some(FailureReason::NoLeader),
            State::Frozen(_) => Some(FailureReason::SaleFrozen),
            _ if self.stalled.is_some() || !self.context.clock.is_set() => Some(FailureReason::Busy),
            _ => None,
        };
        let request = document::from_proto(&document, &mut self.scratch);
        let (partner, key) = match (failure, request.map(|it| (it.partner, it.key))) {
            (Some(reason), _) => return caller.answer_failed(reason, 0),
            (None, Err(_)) => return caller.answer_failed(FailureReason::BadRequest, 0),
            (None, Ok(ids)) => ids,
        };
        if key.made_at_ms() > self.now_ms().saturating_add(AHEAD_OF_LOG_MAX_MS) && self.is_future_key(partner, key) {
            let outcome = Outcome::Rejected(Rejection::KeyFromFuture);
            return Responder::new(vec![caller]).put(DecidedAt::default(), &outcome);
        }
        let proposal = self.next_proposal;
        self.next_proposal += 1;
        let entry = self.entry(proposal, log::part::Body::Document(document));
        let in_flight = InFlight {
            proposal,
            callers: vec![caller],
            traced: None,
            frees_seats: true,
            seat_requests: 0,
            since: None,
        };
        self.send_proposal(in_flight, entry);
    }

    fn entry(&mut self, proposal: u64, body: log::part::Body) -> Bytes {
        let at_ms = self.stamp();
        let part = log::Part { sale_id: self.id.0, at_ms, proposer: self.context.proposer, proposal, body: Some(body) };
        log::Entry { parts: vec![part] }.encode_to_vec().into()
    }

    /// Called after the actor has panicked. Proposes an empty entry, whose delivery finds the mailbox closed and stops
    /// this replica. An idle group would otherwise never notice, because calls no longer reach the sale.
    pub(super) fn report_failure(&mut self) {
        let Some(term) = self.term else { return };
        let entry = self.entry(0, log::part::Body::Commands(log::Commands::default()));
        // A full queue means that the group is busy, so one of its periodic digests will detect the failure.
        let _full = self.group.propose(term, entry, Box::new(|_| ()));
    }

    fn retry_stalled(&mut self) {
        if let Some((in_flight, entry)) = self.stalled.take() {
            self.send_proposal(in_flight, entry);
        }
    }

    fn send_proposal(&mut self, in_flight: InFlight, entry: Bytes) {
        let Some(term) = self.term else {
            return in_flight.fail(FailureReason::NoLeader);
        };
        let (proposal, shared) = (in_flight.proposal, Arc::clone(&self.shared));
        // Only reads that arrived before the proposal may rely on it.
        let readers = shared.readers.take();
        let reply = Box::new(move |result: ProposalOutcome| {
            let failure = match result {
                // The callers are answered when the entry is applied.
                ProposalOutcome::Committed { index } => {
                    for reader in readers {
                        // The reader may have stopped waiting.
                        reader.send(index).ok();
                    }
                    return;
                }
                ProposalOutcome::NotLeader { .. } => Some(FailureReason::NoLeader),
                ProposalOutcome::DiskFull => Some(FailureReason::DiskFull),
                ProposalOutcome::TooLarge { .. } => Some(FailureReason::BadRequest),
                ProposalOutcome::Unknown => None,
            };
            shared.mailbox.note(Note::Lost { proposal, failure });
        });
        match self.group.propose(term, entry.clone(), reply) {
            Ok(()) => {
                if let Some(traced) = &in_flight.traced {
                    traced.record_stage(Stage::Proposed);
                }
                self.in_flight.push(in_flight);
            }
            Err(_) => self.stalled = Some((in_flight, entry)),
        }
    }

    /// Proposes `ExpireHolds` if a hold has expired and no proposal is in flight, since any entry expires holds.
    pub(super) fn expire_when_due(&mut self) {
        let State::Live { sale, .. } = &self.state else {
            return;
        };
        let due = sale.next_deadline_ms().is_some_and(|deadline_ms| deadline_ms <= self.now_ms());
        if !due
            || !self.context.clock.is_set()
            || self.term.is_none()
            || self.expiring
            || self.in_flight.len() > 0
            || self.stalled.is_some()
        {
            return;
        }
        self.expiring = true;
        self.propose_internal(Command::ExpireHolds);
    }

    /// Returns the next entry's timestamp. After a wall-clock jump, the node keeps its old, *provisional* time until
    /// the jump is confirmed, and then steps over a [`Gap`]. The timestamp stays before the gap until `SkipGap` has
    /// been proposed.
    fn stamp(&mut self) -> u64 {
        // The clock publishes a gap before it steps, so the time has to be read first.
        let clock_ms = self.context.clock.now_ms();
        let at_ms = self.gap().map_or(clock_ms, |gap| gap.from_ms);
        self.time.stamp(at_ms)
    }

    /// Returns the confirmed jump of the clock for which the sale still needs a `SkipGap`.
    pub(super) fn gap(&self) -> Option<Gap> {
        let gap = self.context.clock.gap_after(self.time.last_ms())?;
        let State::Live { sale, .. } = &self.state else {
            return None;
        };
        (self.time.last_ms() > gap.since_ms || sale.keeps_transfers_across(gap.from_ms, gap.to_ms)).then_some(gap)
    }

    /// Proposes `SkipGap` if the sale was used in a provisional time that has since been confirmed, or has bank
    /// transfers that the gap would end.
    fn skip_gap(&mut self) {
        if self.term.is_some()
            && self.stalled.is_none()
            && let Some(Gap { since_ms, to_ms, .. }) = self.gap()
        {
            self.propose_internal(Service::SkipGap { since_ms, to_ms }.into());
            self.time.advance_to(to_ms);
        }
    }

    pub(super) fn propose_internal(&mut self, command: Command<'_>) {
        let request = Request::internal(command);
        let mut batch = Batch { commands: 1, frees_seats: true, ..Batch::default() };
        if record::encode(&request, &mut batch.records).is_ok() {
            self.propose(batch);
        }
    }
}
