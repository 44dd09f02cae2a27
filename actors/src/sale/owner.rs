//! The state of a sale's actor, and its message dispatch. It is synchronous and never waits for the cluster. `actor`
//! calls it, and sibling modules implement the larger handlers.

use std::collections::VecDeque;
use std::sync::Arc;
use std::sync::atomic::Ordering;

use bytes::Bytes;
use onsale_cluster::group::Group;
use onsale_core::change::Change;
use onsale_core::ids::{Revision, SaleId};
use onsale_domain::Sale;
use onsale_map::Term;
use tokio::time::Instant;
use xxhash_rust::xxh3::Xxh3;

use super::archive::ArchivedSale;
use super::backlog::Backlog;
use super::change_log::ChangeLog;
use super::clock_offset::Activity;
use super::feed_marks::FeedMarks;
use super::group_commit::GroupCommit;
use super::handle::Shared;
use super::in_flight::{InFlight, InFlights};
use super::journal::{Frozen, Journal, StateImage};
use super::load_meter::LoadMeter;
use super::message::{Creation, Message, Note, SalePart};
use super::refuse::ParkedCalls;
use super::responder::fail_calls;
use super::tail::Tail;
use super::time::SaleTime;
use crate::bugs::{Bug, planted};
use crate::calls::Calls;
use crate::clock::Clock;
use crate::codec::answer::FailureReason;
use crate::codec::command::Scratch;
use crate::config::Config;
use crate::faults::Faults;
use crate::feed::FeedSender;
use crate::metrics::SaleMetrics;
use crate::normalization::NameNormaliser;
use crate::payment_worker;
use crate::peak_load::PeakLoad;
use crate::sales::level::GroupLevel;
use crate::size::Size;
use crate::trace::Stage;

/// The node-wide services that all sales share.
#[derive(Clone)]
pub(crate) struct SaleContext {
    pub config: Arc<Config>,
    pub clock: Arc<dyn Clock>,
    pub metrics: Arc<SaleMetrics>,
    pub feed: FeedSender,
    pub active: super::ActiveSales,
    /// Whether the node is under such load that background work waits.
    pub peak_load: PeakLoad,
    /// Stops admission from all waiting rooms.
    pub halt_switch: crate::admission::HaltSwitch,
    pub faults: Faults,
    pub providers: payment_worker::ProvidersSlot,
    /// The services that deliver notifications.
    pub destinations: crate::outbox_worker::DestinationsSlot,
    pub pass_updater: crate::outbox_worker::passes::UpdaterSlot,
    pub series_editor: crate::series_worker::SeriesEditorSlot,
    pub sellers: super::sellers::SellerSourceSlot,
    pub events: crate::relay::SaleClientSlot,
    pub archive: crate::archive::ArchiveSlot,
    pub in_memory: super::InMemory,
    /// The sales that have been archived or loaded, or have come to this node or left it.
    pub archive_changes: crate::archive::ChangedSales,
    /// The sales that have applied a log entry.
    pub applied: crate::archive::ChangedSales,
    pub background: Arc<crate::background::Background>,
    /// Identifies this node and incarnation in the entries that it proposes.
    pub proposer: u64,
}

/// The owner of one sale's state on this replica.
pub(crate) struct Owner {
    pub(super) id: SaleId,
    pub(super) context: SaleContext,
    pub(super) group: Arc<dyn Group>,
    pub(super) shared: Arc<Shared>,
    pub(super) creation: Arc<Creation>,
    pub(super) state: State,
    /// The event's size class, for metrics. If the sale starts frozen, it is corrected when the sale is unfrozen.
    pub(super) size: Size,
    pub(super) change_log: ChangeLog,
    pub(super) applied_index: u64,
    pub(super) feed_marks: FeedMarks,
    /// The current term if this replica leads the sale.
    pub(super) term: Option<Term>,
    /// The current term if this node leads the group. Unlike `term`, it stays set while the sale is fenced for a move.
    pub(super) group_term: Option<Term>,
    /// Whether a move to another group has stopped the sale's activity.
    pub(super) is_fenced: bool,
    /// During a move, the applied entries that have yet to be sent to the other group.
    pub(super) tail: Option<Box<Tail>>,
    /// Whether the sale's full state was used since it was last considered for archiving.
    pub(super) was_used: bool,
    /// How often the sale was considered for archiving.
    pub(super) archive_scans: u64,
    /// The highest log level whose commands may be proposed.
    pub(super) level: GroupLevel,
    pub(super) time: SaleTime,
    pub(super) next_proposal: u64,
    /// Calls that are not yet proposed.
    pub(super) waiting: VecDeque<Waiting>,
    pub(super) backlog: Backlog,
    pub(super) in_flight: InFlights,
    pub(super) group_commit: GroupCommit,
    /// Counts this term's slow commits, to detect distant replicas. One fast commit sets it to `None`.
    pub(super) slow_commits: Option<u8>,
    /// A batch and its encoded entry that must be proposed again, because the group's queue was full.
    pub(super) stalled: Option<(InFlight, Bytes)>,
    /// Calls that are set aside to be rejected without a log entry, once leadership has been confirmed (*proved*).
    pub(super) refusals: ParkedCalls,
    pub(super) expiring: bool,
    pub(super) meter: LoadMeter,
    /// Idempotency keys up to this timestamp are accepted. See `future_keys`.
    pub(super) keys_until_ms: u64,
    pub(super) scratch: Scratch,
    /// Replaces the names and codes that callers typed with the sale's own spelling.
    pub(super) normalizer: NameNormaliser,
    pub(super) sellers: super::sellers::SellerSync,
    /// The number of the last `SetClockOffset` proposal, and its offset.
    pub(super) proposed_clock_offset: Option<(u64, u64)>,
    /// When the sale's payment accounts were last compared with this node's.
    pub(super) holders_compared: Option<super::holders::Comparison>,
    /// This round's unpublished changes, in a thread-local buffer that is borrowed for the round.
    pub(super) changes: Vec<Change>,
}

pub(super) struct Waiting {
    pub calls: Calls,
    /// When they joined the queue.
    pub arrived: Instant,
    /// Set after an attempt to reject them without a log entry has failed. Another attempt could loop for as long as
    /// leadership cannot be confirmed.
    pub must_propose: bool,
}

/// A sale is `Frozen` after a panic in its logic, and `Archived` once it is finished and offloaded from memory.
pub(super) enum State {
    Live { sale: Box<Sale>, journal: Journal },
    Frozen(Box<Frozen>),
    Archived(Arc<ArchivedSale>),
}

/// How soon a proposal that found the group's queue full is tried again.
const STALLED_RETRY_MS: u64 = 25;
/// How often the deadlines of pending calls are checked.
const DEADLINE_CHECK_MS: u64 = 200;
/// A full disk is rechecked once a second, so an earlier retry would fail too.
const DISK_FULL_RETRY_MS: u32 = 1_000;

impl Owner {
    pub fn handle(&mut self, message: Message) {
        // Other messages may read or replace the change log, so bring it up to date first.
        if !matches!(message, Message::Calls(_) | Message::Deliver(_)) {
            self.publish_changes();
        }
        if matches!(message, Message::Calls(_) | Message::Document(_) | Message::Deliver(_) | Message::Read(_)) {
            self.was_used = true;
            if self.state.is_archived() {
                if let Some(message) = self.load_for(message) {
                    self.handle(message);
                }
                return;
            }
        }
        match message {
            Message::Calls(calls) => self.enqueue(calls),
            Message::Document(call) => self.propose_document(*call),
            Message::Deliver(delivery) => self.deliver(delivery),
            Message::Proved(proof) => self.on_barrier_result(proof.is_ok()),
            Message::Lead(term) => self.set_leader_term(term),
            Message::Fence(is_fenced) => self.fence(is_fenced),
            Message::Restore { part, done } => {
                self.restore(*part);
                let _ = done.send(());
            }
            Message::Read(read) | Message::Inspect(read) => read(self),
        }
    }

    pub fn note(&mut self, note: Note) {
        match note {
            Note::Lost { proposal, failure } => self.on_lost(proposal, failure),
            Note::Tick => self.on_tick(),
        }
    }

    /// Runs after a round of messages: proposes waiting calls and schedules the next tick.
    pub(crate) fn finish_round(&mut self) {
        self.publish_changes();
        self.propose_when_due();
        self.backlog.finish_round();
        self.start_refusal_barrier();
        self.schedule_tick();
        let sale_if_leader = self.term.and(self.live().ok());
        self.shared.leader_tasks.update_needed(sale_if_leader);
        if self.shared.is_active() {
            self.context.active.add(&self.shared);
        }
    }

    fn enqueue(&mut self, mut calls: Calls) {
        if self.term.is_none() {
            self.fail_queued(calls, FailureReason::NoLeader);
        } else if self.state.is_frozen() {
            self.fail_queued(calls, FailureReason::SaleFrozen);
        } else {
            calls.record_stage(Stage::Taken);
            self.group_commit.record_arrival();
            if let State::Live { sale, .. } = &self.state
                && let Some(records) = self.normalizer.normalise_records(sale, &calls.records, &mut self.scratch)
            {
                calls.records = records.into();
            }
            self.waiting.push_back(Waiting { calls, arrived: self.backlog.arrival(), must_propose: false });
        }
    }

    pub(super) fn fail_queued(&self, calls: Calls, reason: FailureReason) {
        self.leave_queue(calls.call_ids.len());
        fail_calls(calls, reason, 0);
    }

    /// Releases the queue capacity that `SaleHandle::submit` reserved.
    pub(super) fn leave_queue(&self, commands: usize) {
        self.shared.queued.fetch_sub(commands, Ordering::AcqRel);
    }

    /// Records a change of leadership. `group_term` is `None` if this node does not lead the group.
    pub(super) fn set_leader_term(&mut self, group_term: Option<Term>) {
        self.group_term = group_term;
        // A sale that is stopped for a move must propose nothing, so it acts as a follower even on the leader.
        let term = group_term.filter(|_| !self.is_fenced);
        if self.term == term {
            return;
        }
        self.term = term;
        self.slow_commits = Some(0);
        self.backlog = Backlog::default();
        self.meter = LoadMeter::default();
        self.expiring = false;
        // Proposals of the old term are answered when their result arrives.
        if term.is_none() {
            self.fail_waiting(FailureReason::NoLeader);
        }
    }

    /// Fails all calls that have not been proposed.
    pub(super) fn fail_waiting(&mut self, reason: FailureReason) {
        self.reset_group_commit();
        // Pop them one at a time, so that the rest can still be answered if one answer panics.
        while let Some(Waiting { calls, .. }) = self.waiting.pop_front() {
            self.fail_queued(calls, reason);
        }
        while let Some(calls) = self.refusals.pop() {
            self.fail_queued(calls, reason);
        }
        if let Some((in_flight, _)) = self.stalled.take() {
            in_flight.fail(reason);
        }
    }

    /// Answers every caller when the actor stops. Calls that were not proposed fail, and the rest are `Unknown`.
    pub fn shut_down(&mut self, unhandled: impl Iterator<Item = Message>) {
        self.fail_waiting(FailureReason::NoLeader);
        self.forget_proposals();
        for message in unhandled {
            match message {
                Message::Calls(calls) => self.fail_queued(calls, FailureReason::NoLeader),
                Message::Document(mut call) => call.caller.answer_failed(FailureReason::NoLeader, 0),
                _ => {}
            }
        }
    }

    fn forget_proposals(&mut self) {
        for in_flight in self.in_flight.drain() {
            for mut caller in in_flight.callers {
                caller.answer_unknown();
            }
        }
    }

    /// Answers the callers of a proposal that returned no result. Without a `failure`, its outcome is unknown.
    fn on_lost(&mut self, proposal: u64, failure: Option<FailureReason>) {
        self.expiring = false;
        let Some(in_flight) = self.in_flight.take(proposal) else {
            return;
        };
        for mut caller in in_flight.callers {
            match failure {
                Some(FailureReason::DiskFull) => {
                    caller.answer_failed(FailureReason::DiskFull, DISK_FULL_RETRY_MS);
                }
                Some(reason) => caller.answer_failed(reason, 0),
                None => caller.answer_unknown(),
            }
        }
    }

    fn on_tick(&mut self) {
        let now = Instant::now();
        self.in_flight.time_out(now);
        self.fail_stalled(now);
        self.fail_overdue(now);
        self.sync_clock_offset(Activity::Idle);
        self.expire_when_due();
    }

    /// Drops the stalled batch once the deadlines of all its callers have passed.
    fn fail_stalled(&mut self, now: Instant) {
        let Some((mut in_flight, entry)) = self.stalled.take() else {
            return;
        };
        if in_flight.is_overdue(now) {
            return in_flight.fail(FailureReason::DeadlinePassed);
        }
        in_flight.time_out(now);
        self.stalled = Some((in_flight, entry));
    }

    /// Fails the calls whose deadline passed before they could be proposed.
    fn fail_overdue(&mut self, now: Instant) {
        for calls in self.refusals.take_overdue(now) {
            self.fail_queued(calls, FailureReason::DeadlinePassed);
        }
        if self.waiting.iter().all(|it| it.calls.deadline > now) {
            return;
        }
        // Rotate the queue once, which keeps the remaining calls in order.
        for _ in 0..self.waiting.len() {
            let Some(waiting) = self.waiting.pop_front() else {
                return;
            };
            if waiting.calls.deadline > now {
                self.waiting.push_back(waiting);
            } else {
                self.fail_queued(waiting.calls, FailureReason::DeadlinePassed);
            }
        }
    }

    /// Returns the timestamp that a command would get now.
    pub(super) fn now_ms(&self) -> u64 {
        let clock = &self.context.clock;
        // Leader tasks act on this time, so an unchecked clock must not advance it.
        let clock_ms = if clock.is_set() { clock.now_ms() } else { 0 };
        self.time.now_ms(clock_ms)
    }

    /// Schedules a tick for the earliest deadline of a hold or a caller.
    fn schedule_tick(&self) {
        let deadline_ms = match &self.state {
            State::Live { sale, .. } if self.term.is_some() => sale.next_deadline_ms(),
            _ => None,
        };
        let has_callers = !self.waiting.is_empty() || self.in_flight.len() > 0;
        if deadline_ms.is_none() && !has_callers && self.stalled.is_none() {
            return self.shared.wake_at_ms.store(u64::MAX, Ordering::Release);
        }
        let clock_ms = self.context.clock.now_ms();
        // Convert the deadline from the sale's time to the node's clock. If the sale is at 1,200 and the clock at
        // 1,000, a deadline of 1,500 becomes 1,300.
        let hold_ms = deadline_ms.map_or(u64::MAX, |at| clock_ms + at.saturating_sub(self.time.now_ms(clock_ms)));
        let wake_at_ms = if !self.context.clock.is_set() && (has_callers || hold_ms < u64::MAX) {
            // An unset clock may still step backwards and never reach the deadline, so tick at once.
            0
        } else if self.stalled.is_some() {
            clock_ms + STALLED_RETRY_MS
        } else if has_callers {
            hold_ms.min(clock_ms + DEADLINE_CHECK_MS)
        } else {
            hold_ms
        };
        self.shared.wake_at_ms.store(wake_at_ms, Ordering::Release);
    }

    pub(super) fn snapshot_part(&mut self) -> SalePart {
        let body = match &mut self.state {
            State::Live { sale, journal } => {
                let image = Arc::new(sale.image());
                journal.offer_checkpoint(&image);
                StateImage::Live(image)
            }
            // `planted(..)` switches on a deliberate bug for mutation tests.
            State::Frozen(frozen) if planted(Bug::FreezeNotInSnapshot) => {
                StateImage::Live(Arc::clone(&frozen.checkpoint))
            }
            State::Frozen(frozen) => StateImage::Frozen((**frozen).clone()),
            State::Archived(archived) => StateImage::Archived(Arc::clone(archived)),
        };
        SalePart {
            sale: self.id,
            applied_index: self.applied_index,
            feed_marks: self.feed_marks.clone(),
            creation: Arc::clone(&self.creation),
            body,
        }
    }

    /// Returns the hash that replicas compare. For a frozen sale it covers only the position of the panic, because each
    /// replica takes checkpoints at different times.
    pub(super) fn digest(&self) -> u64 {
        match &self.state {
            State::Live { sale, .. } => sale.digest(),
            State::Archived(archived) => archived.resident.summary.digest,
            State::Frozen(frozen) => {
                let mut hasher = Xxh3::new();
                hasher.update(b"frozen");
                hasher.update(&frozen.freeze_state.log_index.to_le_bytes());
                hasher.update(&frozen.freeze_state.command.to_le_bytes());
                hasher.digest()
            }
        }
    }

    fn restore(&mut self, part: SalePart) {
        let SalePart { sale: _, applied_index, feed_marks, creation, body } = part;
        self.fail_waiting(FailureReason::NoLeader);
        self.forget_proposals();
        self.applied_index = applied_index;
        self.feed_marks = feed_marks;
        self.shared.delivered_index.store(onsale_map::index_in_group(applied_index), Ordering::Relaxed);
        self.creation = creation;
        self.tail = None;
        self.was_used = true;
        let state = State::from_body(body, self.context.config.journal_bytes);
        self.set_state(state);
        self.time.advance_to(self.state.now_ms());
        self.change_log.restart(self.revision());
    }

    /// Replaces the state, and updates the gauges of frozen and archived sales.
    pub(super) fn set_state(&mut self, state: State) {
        let was_frozen = self.state.is_frozen();
        self.size = state.size().unwrap_or(self.size);
        self.publish_residence(Some(&state));
        *self.shared.fingerprints() = super::references::Fingerprints::of(&state);
        self.shared.is_frozen.store(state.is_frozen(), Ordering::Relaxed);
        self.state = state;
        self.normalizer = NameNormaliser::default();
        match (was_frozen, self.state.is_frozen()) {
            (false, true) => self.context.metrics.observe_frozen(),
            (true, false) => self.context.metrics.observe_unfrozen(),
            _ => {}
        }
    }

    pub(super) fn revision(&self) -> Revision {
        self.state.revision()
    }
}

impl State {
    pub fn revision(&self) -> Revision {
        match self {
            State::Live { sale, .. } => sale.revision(),
            State::Frozen(frozen) => frozen.checkpoint.revision(),
            State::Archived(archived) => archived.resident.summary.revision,
        }
    }

    pub fn feed_end(&self) -> Option<onsale_core::orders::OrderCursor> {
        match self {
            State::Live { sale, .. } => Some(sale.feed_end()),
            State::Frozen(_) | State::Archived(_) => None,
        }
    }

    pub fn is_archived(&self) -> bool {
        matches!(self, State::Archived(_))
    }

    pub fn is_frozen(&self) -> bool {
        matches!(self, State::Frozen(_))
    }

    /// `None` while it is frozen.
    pub fn size(&self) -> Option<Size> {
        match self {
            State::Live { sale, .. } => Some(Size::of(&sale.counts())),
            State::Archived(archived) => Some(Size::of(&archived.resident.summary.counts)),
            State::Frozen(_) => None,
        }
    }

    /// Returns the sale's log time.
    pub fn now_ms(&self) -> u64 {
        match self {
            State::Live { sale, .. } => sale.now_ms(),
            State::Frozen(frozen) => frozen.checkpoint.now_ms(),
            State::Archived(archived) => archived.resident.summary.now_ms,
        }
    }

    pub fn live(sale: Sale, journal_bytes: usize) -> State {
        let journal = Journal::new(&sale, journal_bytes);
        State::Live { sale: Box::new(sale), journal }
    }

    pub(crate) fn from_body(body: StateImage, journal_bytes: usize) -> State {
        match body {
            StateImage::Frozen(frozen) => State::Frozen(Box::new(frozen)),
            StateImage::Archived(archived) => State::Archived(archived),
            StateImage::Live(image) => {
                // The image comes from a sale that was just restored and validated.
                match Sale::restore(image.state()) {
                    Ok(sale) => State::live(sale, journal_bytes),
                    Err(error) => unreachable!("a checked state was refused: {error:?}"),
                }
            }
        }
    }
}
