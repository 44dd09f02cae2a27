//! Collecting calls into batches: what waits when the owner settles becomes one proposal, bounded
//! in commands and bytes, a few under way at once, no linger.

use std::sync::Arc;
use std::sync::atomic::Ordering;

use bytes::Bytes;
use cluster::group::Proposed;
use domain::Feature;
use domain::command::{Command, Request, Seats, Service};
use domain::ids::{ChannelId, IdempotencyKey, PartnerId};
use domain::outcome::Outcome;
use domain::rejection::Rejection;
use prost::Message as _;
use proto::log::v1 as log;
use tokio::time::Instant;

use super::ahead::AHEAD_OF_LOG_MAX_MS;
use super::answering::{Answering, Piece, fail_calls, split_calls};
use super::in_flight::InFlight;
use super::message::{Import, Note};
use super::owner::{Owner, State, Waiting};
#[cfg(feature = "bugs")]
use crate::bugs::{Bug, planted};
use crate::calls::Calls;
use crate::clock::Gap;
use crate::codec::answer::{At, FailureReason, put_failed, put_rejected};
use crate::codec::document;
use crate::codec::entry::CommandsPart;
use crate::codec::record::{self, Records};
use crate::trace::{Stage, Traced, TracedBatch};

/// A batch that is being filled.
#[derive(Default)]
struct Batch {
    records: Vec<u8>,
    commands: usize,
    /// When the first of its calls came.
    since: Option<Instant>,
    pieces: Vec<Piece>,
    traced: Vec<Arc<Traced>>,
    frees: bool,
    takes: usize,
}

/// Commands that make a batch worth a place behind others under way.
const PARTIAL_COMMANDS_MIN: usize = 128;
/// Behind this many proposals, only full batches follow. Those fill a link with a long round trip.
const PARTIAL_BATCHES_MAX: usize = 4;
/// A quorum is distant if no commit was faster than this, of at least `SLOW_COMMITS_MIN`.
const SLOW_COMMIT_MS: u64 = 15;
const SLOW_COMMITS_MIN: u8 = 8;

impl Owner {
    pub(super) fn close_batches(&mut self) {
        self.retry_stalled();
        self.skip_gap();
        // What comes before the clock is set waits: a wrong stamp would end holds early, for good.
        while self.term.is_some()
            && self.around.clock.is_set()
            && self.stalled.is_none()
            && self.may_propose()
        {
            let batch = self.fill_batch();
            if batch.commands == 0 {
                continue;
            }
            self.around.metrics.observe_batch(batch.commands);
            self.propose(batch);
        }
    }

    /// Returns whether the waiting calls should be proposed now. The more proposals are in flight, the larger the next
    /// must be, because replicas pay much the same for a small batch as for a large one.
    fn may_propose(&self) -> bool {
        let config = &self.around.config;
        match self.in_flight.len() {
            0 => !self.waiting.is_empty(),
            in_flight if in_flight >= config.in_flight => false,
            _ if self.may_overlap() => !self.waiting.is_empty(),
            1..PARTIAL_BATCHES_MAX => self.has_waiting(self.partial_commands_min(), usize::MAX),
            // A short queue is meant to bound latency, so the pipeline does not outgrow it.
            in_flight => {
                in_flight * config.batch_commands < config.queue_commands
                    && self.has_waiting(config.batch_commands, config.batch_bytes)
            }
        }
    }

    /// Returns whether a batch of any size may follow those in flight. With a distant quorum, that saves its callers a
    /// round trip. Half of the pipeline stays free for full batches.
    fn may_overlap(&self) -> bool {
        let (config, slots) = (&self.around.config, 2 * self.in_flight.len());
        self.slow_commits >= Some(SLOW_COMMITS_MIN)
            && slots < config.in_flight
            && slots * config.batch_commands < config.queue_commands
            && !self.around.rush.is_on()
    }

    /// One fast commit shows that later delays come from load, which small batches would make worse.
    pub(super) fn time_commit(&mut self, proposed_at_ms: u64) {
        if let Some(commits) = self.slow_commits {
            let is_slow = self.now_ms().saturating_sub(proposed_at_ms) >= SLOW_COMMIT_MS;
            self.slow_commits = is_slow.then_some(commits.saturating_add(1));
        }
    }

    /// Returns how many commands must arrive before another batch can follow those in flight. Fewer need not wake the
    /// actor: the next delivery or alarm does. A sale with a waiting room times each call from its arrival.
    pub(super) fn commands_awaited(&self) -> Option<usize> {
        let is_batching = self.in_flight.len() > 0
            && self.term.is_some()
            && !self.has_room()
            && !self.may_overlap();
        let queued = self.shared.queued.load(Ordering::Relaxed);
        is_batching.then(|| self.partial_commands_min().saturating_sub(queued))
    }

    fn partial_commands_min(&self) -> usize {
        PARTIAL_COMMANDS_MIN.min(self.around.config.batch_commands)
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

    fn fill_batch(&mut self) -> Batch {
        let (commands_max, bytes_max) = (
            self.around.config.batch_commands,
            self.around.config.batch_bytes,
        );
        let now = Instant::now();
        let mut batch = Batch::default();
        let waiting = self.waiting.iter().take(commands_max);
        let bytes: usize = waiting.map(|waiting| waiting.calls.records.len()).sum();
        batch.records.reserve(bytes.min(bytes_max));
        while let Some(Waiting {
            calls,
            since,
            is_for_the_log,
        }) = self.waiting.pop_front()
        {
            if calls.deadline <= now {
                self.leave_queue(calls.call_ids.len());
                fail_calls(calls, FailureReason::DeadlinePassed, 0);
                continue;
            }
            let room = commands_max - batch.commands;
            if room == 0
                || (batch.commands > 0 && batch.records.len() + calls.records.len() > bytes_max)
            {
                self.waiting.push_front(Waiting {
                    calls,
                    since,
                    is_for_the_log,
                });
                break;
            }
            let calls = if calls.call_ids.len() > room {
                let (now, later) = split_calls(calls, room);
                self.waiting.push_front(Waiting {
                    calls: later,
                    since,
                    is_for_the_log,
                });
                now
            } else {
                calls
            };
            let calls = if is_for_the_log {
                Some(calls)
            } else {
                self.set_aside_for_refusal(calls, batch.frees, batch.takes)
            };
            if let Some(calls) = calls {
                self.leave_queue(calls.call_ids.len());
                batch.since = batch.since.or(since);
                self.add(calls, &mut batch);
            }
        }
        batch
    }

    /// Adds calls to a batch; those of an unknown kind, without a pass that they need or with a
    /// key from the future are answered at once.
    fn add(&mut self, calls: Calls, batch: &mut Batch) {
        let Calls {
            records,
            call_ids,
            deadline,
            answers,
            trace,
        } = calls;
        batch.traced.extend(trace);
        // True whoever leads, so no revision is told by which it would be judged.
        let at = At::default();
        let level = self.level.get();
        let mut refused = Vec::new();
        let mut refused_count = 0;
        let mut good: Vec<u32> = Vec::new();
        let start = batch.records.len();
        for (place, (call_id, bytes)) in call_ids.iter().zip(Records::new(&records)).enumerate() {
            let refuses = match record::split(bytes) {
                // That a sale has a room never ends, and holds are refused before it opens: so this needs no
                // proof of leadership.
                Some((header, _)) if header.kind.lacks_pass() && self.has_room() => {
                    put_rejected(call_id, at, Rejection::QueueRequired, &mut refused);
                    true
                }
                Some((header, _)) if self.is_ahead(header.partner, header.key) => {
                    put_rejected(call_id, at, Rejection::KeyFromFuture, &mut refused);
                    true
                }
                // The cluster has come to the level and this group is about to: the gateway tries again,
                // as it does while nobody leads.
                Some((header, _)) if header.level() > level => {
                    put_failed(call_id, FailureReason::NoLeader, 0, &mut refused);
                    true
                }
                // What it says was read where the record was made.
                Some((header, _)) => {
                    let seats = header.kind.about().seats;
                    batch.frees |= seats == Seats::Frees;
                    batch.takes += usize::from(seats == Seats::Takes);
                    false
                }
                None => {
                    put_failed(call_id, FailureReason::BadRequest, 0, &mut refused);
                    true
                }
            };
            match refuses {
                true => {
                    if refused_count == 0 {
                        // So far all were good, and none was copied yet. Ids may repeat: count.
                        let before = bytes.as_ptr() as usize - records.as_ptr() as usize;
                        batch.records.extend_from_slice(&records[..before]);
                        good.extend(call_ids.iter().take(place));
                    }
                    refused_count += 1;
                }
                false if refused_count > 0 => {
                    good.push(call_id);
                    batch.records.extend_from_slice(bytes);
                }
                false => {}
            }
        }
        let good = if refused_count == 0 {
            batch.records.extend_from_slice(&records);
            call_ids
        } else {
            answers.answer(refused.into(), refused_count);
            good.into_iter().collect()
        };
        debug_assert_eq!(good.len(), Records::new(&batch.records[start..]).count());
        batch.commands += good.len();
        batch.pieces.push(Piece::new(answers, good, deadline));
    }

    fn propose(&mut self, batch: Batch) {
        let proposal = self.next_proposal;
        self.next_proposal += 1;
        let Batch {
            records,
            commands,
            pieces,
            traced,
            frees,
            takes,
            since,
        } = batch;
        #[cfg(feature = "bugs")]
        let records = {
            let mut records = records;
            if planted(Bug::DedupByNode) {
                crate::bugs::rekey(&mut records, self.around.proposer as u32);
            }
            records
        };
        let part = CommandsPart {
            sale_id: self.id.0,
            at_ms: self.stamp(),
            proposer: self.around.proposer,
            proposal,
            count: commands as u32,
            records: &records,
        };
        let entry = part.to_entry();
        self.hand_over(
            InFlight {
                proposal,
                pieces,
                traced: TracedBatch::new(traced, &self.shared.traced),
                frees,
                takes,
                since,
            },
            entry,
        );
    }

    /// Proposes a document by itself, whatever waits: it is as long as many batches.
    pub(super) fn bring_in(&mut self, import: Import) {
        let Import {
            document,
            mut caller,
        } = import;
        let refused = match &self.state {
            _ if self.term.is_none() || !Feature::Documents.is_active_at(self.level.get()) => {
                Some(FailureReason::NoLeader)
            }
            State::Frozen(_) => Some(FailureReason::SaleFrozen),
            _ if self.stalled.is_some() || !self.around.clock.is_set() => Some(FailureReason::Busy),
            _ => None,
        };
        let request = document::from_proto(&document, &mut self.scratch);
        let (partner, key) = match (refused, request.map(|it| (it.partner, it.key))) {
            (Some(reason), _) => return caller.answer_failed(reason, 0),
            (None, Err(_)) => return caller.answer_failed(FailureReason::BadRequest, 0),
            (None, Ok(asked)) => asked,
        };
        if key.made_at_ms() > self.now_ms().saturating_add(AHEAD_OF_LOG_MAX_MS)
            && self.is_ahead(partner, key)
        {
            let outcome = Outcome::Rejected(Rejection::KeyFromFuture);
            return Answering::new(vec![caller]).put(At::default(), &outcome);
        }
        let proposal = self.next_proposal;
        self.next_proposal += 1;
        let entry = self.entry(proposal, log::part::Body::Document(document));
        let in_flight = InFlight {
            proposal,
            pieces: vec![caller],
            traced: None,
            frees: true,
            takes: 0,
            since: None,
        };
        self.hand_over(in_flight, entry);
    }

    fn entry(&mut self, proposal: u64, body: log::part::Body) -> Bytes {
        let at_ms = self.stamp();
        let part = log::Part {
            sale_id: self.id.0,
            at_ms,
            proposer: self.around.proposer,
            proposal,
            body: Some(body),
        };
        log::Entry { parts: vec![part] }.encode_to_vec().into()
    }

    /// After a fault of the actor: an entry with nothing in it, whose delivery finds the queue closed and
    /// stops the group's replica here. Calls do not get to the sale any more, and a group at rest would
    /// have no other entry by which to find out.
    pub(super) fn tell_group(&mut self) {
        let Some(term) = self.term else { return };
        let entry = self.entry(0, log::part::Body::Commands(log::Commands::default()));
        // Where the queue is full there are entries enough, and digests among them.
        let _full = self.group.propose(term, entry, Box::new(|_| ()));
    }

    fn retry_stalled(&mut self) {
        if let Some((in_flight, entry)) = self.stalled.take() {
            self.hand_over(in_flight, entry);
        }
    }

    fn hand_over(&mut self, in_flight: InFlight, entry: Bytes) {
        let Some(term) = self.term else {
            for mut piece in in_flight.pieces {
                piece.answer_failed(FailureReason::NoLeader, 0);
            }
            return;
        };
        let (proposal, shared) = (in_flight.proposal, Arc::clone(&self.shared));
        let reply = Box::new(move |became: Proposed| {
            let failure = match became {
                // Its delivery answers.
                Proposed::Committed { .. } => return,
                Proposed::NotLeader { .. } => Some(FailureReason::NoLeader),
                Proposed::DiskFull => Some(FailureReason::DiskFull),
                Proposed::TooLarge { .. } => Some(FailureReason::BadRequest),
                Proposed::Unknown => None,
            };
            shared.mailbox.note(Note::Lost { proposal, failure });
        });
        match self.group.propose(term, entry.clone(), reply) {
            Ok(()) => {
                if let Some(traced) = &in_flight.traced {
                    traced.reach(Stage::Proposed);
                }
                self.in_flight.push(in_flight);
            }
            Err(_) => self.stalled = Some((in_flight, entry)),
        }
    }

    /// Proposes `ExpireHolds` when a hold is due and nothing is under way that would expire it.
    pub(super) fn expire_when_due(&mut self) {
        let State::Live { sale, .. } = &self.state else {
            return;
        };
        let due = sale
            .next_deadline_ms()
            .is_some_and(|deadline_ms| deadline_ms <= self.now_ms());
        if !due
            || !self.around.clock.is_set()
            || self.term.is_none()
            || self.expiring
            || self.in_flight.len() > 0
            || self.stalled.is_some()
        {
            return;
        }
        self.expiring = true;
        self.propose_own(Command::ExpireHolds);
    }

    /// Returns the time of the next entry. It stays before a gap until `SkipGap` has been proposed.
    fn stamp(&mut self) -> u64 {
        // The clock publishes a gap before it steps, so the time has to be read first.
        let clock_ms = self.around.clock.now_ms();
        let at_ms = self.gap().map_or(clock_ms, |gap| gap.from_ms);
        self.time.stamp(at_ms)
    }

    fn gap(&self) -> Option<Gap> {
        let gap = self.around.clock.gap_after(self.time.last_ms())?;
        let is_live = matches!(self.state, State::Live { .. });
        (is_live && Feature::ProvisionalTime.is_active_at(self.level.get())).then_some(gap)
    }

    /// Proposes `SkipGap` if the sale was used in a provisional time that has since been confirmed.
    fn skip_gap(&mut self) {
        if self.term.is_some()
            && self.stalled.is_none()
            && let Some(Gap {
                since_ms, to_ms, ..
            }) = self.gap()
        {
            self.propose_own(Service::SkipGap { since_ms, to_ms }.into());
            self.time.see(to_ms);
        }
    }

    fn propose_own(&mut self, command: Command<'_>) {
        let request = Request {
            partner: PartnerId(0),
            channel: ChannelId(0),
            key: IdempotencyKey(0),
            hash: 0,
            command,
        };
        let mut batch = Batch {
            commands: 1,
            frees: true,
            ..Batch::default()
        };
        if record::encode(&request, &mut batch.records).is_ok() {
            self.propose(batch);
        }
    }
}
