//! Applies committed log entries identically on every replica, and answers the callers on the node that proposed them.
//!
//! Panics in the domain logic are caught here. If one occurs during validation, nothing has changed, and the command is
//! rejected as `Bug`. If one occurs during a state change, the sale is *frozen*: it fails all commands until an
//! operator has it rebuilt from its last checkpoint and the journal of commands since.

use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::atomic::Ordering;

use bytes::Bytes;
use onsale_core::change::Change;
use onsale_core::ids::{HoldId, OrderId, PartnerId};
use onsale_core::outcome::{Done, Outcome};
use onsale_core::rejection::Rejection;
use onsale_domain::Sale;
use onsale_domain::command::{Command, Request, Service};
use onsale_domain::sale::SaleImage;
use onsale_domain::sale::references::attempt;
use onsale_log::v1 as log;
use onsale_map::index_in_group;
use onsale_map::level::Level;

use super::journal::{Journal, JournalEntry};
use super::message::{Delivery, DeliveryBody};
use super::owner::{Owner, State};
use super::prefetch::{PREFETCH_BATCH, prefetch_next};
use super::responder::{Caller, Responder};
use super::view::FreezeState;
use super::waiting_room::buyer_of;
use crate::bugs::{Bug, planted};
use crate::codec::answer::{DecidedAt, FailureReason};
use crate::codec::command::{Malformed, Scratch};
use crate::codec::record::{self, Records};
use crate::codec::{document, payment};
use crate::faults::Faults;
use crate::metrics::OutcomeCount;

/// The result of applying one command.
pub(super) enum Applied {
    Decided(Outcome),
    /// The command panicked while changing the state, so the sale must not be used again.
    Panicked(String),
}

/// Changes are published once this many have accumulated, so that the buffer stays in the CPU cache.
const CHANGES_MAX: usize = 48;

impl Owner {
    /// Applies one committed entry. While the sale moves to another group, entries are also copied to the `tail` that
    /// is sent there, and are skipped once the move has stopped writes (`is_fenced`).
    pub(super) fn deliver(&mut self, delivery: Delivery) {
        if self.is_fenced {
            return self.skip(&delivery);
        }
        if self.tail.is_some() {
            self.add_to_tail(&delivery);
        }
        let Delivery { index, at_ms, proposer, proposal, level, body, committed_at } = delivery;
        self.applied_index = index;
        let feed_before = self.state.feed_end();
        self.adopt_log_level(level);
        match body {
            DeliveryBody::Commands { count, records } => {
                // Only the node that proposed the batch has callers to answer.
                let callers = if proposer == self.context.proposer {
                    self.expiring = false;
                    self.record_commit_latency(at_ms);
                    self.in_flight.take(proposal).map(|in_flight| {
                        if let Some(since) = in_flight.since {
                            self.meter.record_latency(count, since.elapsed());
                        }
                        if let Some(traced) = &in_flight.traced {
                            traced.record_commit(committed_at, index, count);
                        }
                        in_flight.callers
                    })
                } else {
                    None
                };
                self.context.metrics.observe_delivered(count);
                self.apply_records(index, at_ms, count, records, callers.unwrap_or_default());
            }
            DeliveryBody::Document(document) => {
                let is_own = proposer == self.context.proposer;
                let in_flight = is_own.then(|| self.in_flight.take(proposal)).flatten();
                let callers = in_flight.map(|in_flight| in_flight.callers);
                self.context.metrics.observe_delivered(1);
                self.apply_document(index, at_ms, &document, callers.unwrap_or_default());
            }
            DeliveryBody::Unfreeze => {
                self.unfreeze();
                self.adopt_log_level(level);
            }
        }
        let feed_after = self.state.feed_end();
        if feed_after != feed_before {
            self.feed_marks.record(index_in_group(index), feed_before, feed_after);
        }
        self.time.advance_to(at_ms);
        self.publish_references();
        self.count_applied();
        if self.changes.len() >= CHANGES_MAX {
            self.publish_changes();
        }
    }

    pub(super) fn count_applied(&self) {
        // In this order, so that a reader who finds the change also sees the new count.
        self.shared.applied.fetch_add(1, Ordering::Relaxed);
        self.context.applied.lock().record(self.id.0);
    }

    /// Raises the sale to the entry's log level. The journal restarts, because its commands were decided under the old
    /// rules. A frozen sale is raised when it is unfrozen.
    fn adopt_log_level(&mut self, level: Level) {
        if let State::Live { sale, journal } = &mut self.state
            && sale.level() != level
        {
            sale.raise_level(level);
            *journal = Journal::new(sale, self.context.config.journal_bytes);
        }
    }

    /// Publishes the buffered changes to watchers and the index.
    pub(super) fn publish_changes(&mut self) {
        if self.changes.is_empty() {
            return;
        }
        let is_leader = self.term.is_some();
        if is_leader {
            self.context.metrics.observe_changes(self.size, &self.changes);
        }
        self.change_log.push(&self.changes);
        // No wake-up is lost, because a watcher registers and then reads through the mailbox before it waits.
        if self.shared.watchers.load(Ordering::Relaxed) > 0 {
            self.change_log.wake();
        }
        self.context.peak_load.record_changes(self.changes.len());
        self.context.feed.offer(self.id, &self.changes);
        self.changes.clear();
    }

    /// Applies a batch in order, answers its callers and journals it. Freezes the sale if a command panics while
    /// changing it.
    fn apply_records(&mut self, index: u64, at_ms: u64, commands: u32, records: Bytes, callers: Vec<Caller>) {
        // `planted` is true only when a mutation test switches on this deliberate bug.
        let at_ms = if planted(Bug::ExpiryByOwnClock) { self.context.clock.now_ms().max(at_ms) } else { at_ms };
        let mut responder = Responder::new(callers);
        let mut panicked: Option<(u32, String)> = None;
        let mut has_erased = false;
        let mut count = OutcomeCount::default();
        if let State::Live { sale, journal } = &mut self.state {
            // The leader measures the use of waiting-room passes, to pace admission.
            let tracks_passes = self.term.is_some() && sale.room().is_some();
            // Only the node that answers counts a rejection, so that it is counted once per cluster.
            let has_callers = responder.has_callers();
            // The vault holds personal data. A change in this counter shows that the batch erased some.
            let erasures = sale.vault().header().erasures;
            let mut lookahead = Records::new(&records);
            for (number, bytes) in (0..).zip(Records::new(&records)) {
                if commands > PREFETCH_BATCH && number % PREFETCH_BATCH == 0 {
                    prefetch_next(sale, &mut lookahead);
                }
                let revision_before = sale.revision();
                let request = record::decode(bytes, &mut self.scratch);
                let buyer = match &request {
                    Ok(request) if tracks_passes => buyer_of(request),
                    _ => None,
                };
                let detail = request.as_ref().ok().and_then(DetailRequest::for_request);
                let (changes, faults) = (&mut self.changes, &self.context.faults);
                // The person who issued the command, if any, for the audit log.
                let principal = record::principal(bytes);
                match apply_decoded(sale, at_ms, &request, principal, changes, faults) {
                    Applied::Decided(outcome) => {
                        count.add(&outcome);
                        if has_callers
                            && let Outcome::Rejected(rejection) = outcome
                            && !rejection.is_pending()
                        {
                            self.context.metrics.observe_refusal(self.size, rejection);
                        }
                        if let Some(buyer) = buyer {
                            self.meter.record_hold(sale, revision_before, buyer, &outcome);
                        }
                        // Answer with a price or payment status if the command has one, else with the outcome.
                        let is_answered = match (&outcome, detail.filter(|_| has_callers)) {
                            (Outcome::Done(done), Some(detail)) => detail.respond(sale, index, done, &mut responder),
                            _ => false,
                        };
                        if !is_answered {
                            let at = DecidedAt { revision: sale.revision(), log_index: index };
                            responder.put(at, &outcome);
                        }
                    }
                    Applied::Panicked(message) => {
                        panicked = Some((number, message));
                        break;
                    }
                }
            }
            match &panicked {
                // Restart the journal after an erasure. If the sale froze, the old checkpoint and journal would be
                // written to snapshots with the erased data.
                None if sale.vault().header().erasures != erasures => {
                    *journal = Journal::new(sale, self.context.config.journal_bytes);
                }
                None => {
                    journal.add(at_ms, &records);
                    journal.checkpoint_if_full(sale);
                }
                // Journal only the commands before the panic.
                Some((number, _)) => {
                    let applied = Records::new(&records).take(*number as usize);
                    let applied_len: usize = applied.map(<[u8]>::len).sum();
                    journal.add(at_ms, &records[..applied_len]);
                    // Detect erasures from the commands' kinds, because a half-changed sale must not be read.
                    has_erased = record::any_erases(&records[..applied_len]);
                }
            }
        }
        self.context.metrics.observe_outcomes(count.done, count.rejected);
        if let Some((command, message)) = panicked {
            self.freeze(FreezeState { log_index: index, command, why: message });
        }
        if has_erased {
            self.compact_journal();
        }
        if matches!(self.state, State::Frozen(_)) {
            for _ in Records::new(&records) {
                // Commands before the panic were already answered. The rest definitely had no effect.
                responder.put_failed(FailureReason::SaleFrozen);
            }
        }
    }

    /// Like `apply_records`, for one oversized command. It is not journaled; a new checkpoint is taken after it
    /// instead.
    fn apply_document(&mut self, index: u64, at_ms: u64, document: &log::Document, callers: Vec<Caller>) {
        let mut responder = Responder::new(callers);
        let State::Live { sale, journal } = &mut self.state else {
            responder.put_failed(FailureReason::SaleFrozen);
            return;
        };
        let (changes, faults) = (&mut self.changes, &self.context.faults);
        let applied = {
            let request = document::from_proto(document, &mut self.scratch);
            apply_decoded(sale, at_ms, &request, &document.principal, changes, faults)
        };
        // Free the buffers, which a document may have made very large.
        self.scratch = Scratch::default();
        match applied {
            Applied::Decided(outcome) => {
                let mut count = OutcomeCount::default();
                count.add(&outcome);
                self.context.metrics.observe_outcomes(count.done, count.rejected);
                let at = DecidedAt { revision: sale.revision(), log_index: index };
                responder.put(at, &outcome);
                *journal = Journal::new(sale, self.context.config.journal_bytes);
            }
            Applied::Panicked(message) => {
                self.freeze(FreezeState { log_index: index, command: 0, why: message });
                responder.put_failed(FailureReason::SaleFrozen);
            }
        }
    }

    fn freeze(&mut self, freeze_state: FreezeState) {
        if planted(Bug::PanicPassesBy) {
            return;
        }
        tracing::error!(sale = self.id.0, index = freeze_state.log_index, why = freeze_state.why, "sale frozen");
        let State::Live { journal, .. } = &mut self.state else {
            return;
        };
        let frozen = journal.freeze(freeze_state);
        self.set_state(State::Frozen(Box::new(frozen)));
        self.fail_waiting(FailureReason::SaleFrozen);
    }

    /// Replays a frozen sale's journal into a new checkpoint, which no longer contains erased personal data.
    fn compact_journal(&mut self) {
        let State::Frozen(frozen) = &mut self.state else {
            return;
        };
        match replay(&frozen.checkpoint, &frozen.journal, &self.context.faults) {
            Ok(sale) => (frozen.checkpoint, frozen.journal) = (sale.image().into(), Vec::new()),
            Err(why) => tracing::error!(sale = self.id.0, why, "cannot remove erased personal data from a frozen sale"),
        }
    }

    /// Rebuilds a frozen sale from its checkpoint and journal, without the command that panicked. Every replica reaches
    /// the same state.
    fn unfreeze(&mut self) {
        self.publish_changes();
        let State::Frozen(frozen) = &self.state else {
            return;
        };
        let journal = if planted(Bug::JournalForgotten) { &[][..] } else { &frozen.journal };
        match replay(&frozen.checkpoint, journal, &self.context.faults) {
            Ok(sale) => {
                tracing::warn!(sale = self.id.0, "frozen sale released");
                self.set_state(State::live(sale, self.context.config.journal_bytes));
                self.change_log.restart(self.revision());
            }
            Err(why) => tracing::error!(sale = self.id.0, why, "frozen sale cannot be released"),
        }
    }
}

/// The extra data that a command's successful answer should carry.
#[derive(Clone, Copy)]
enum DetailRequest {
    /// The price of a hold that has purchase options.
    Price(HoldId, PartnerId),
    Payment(OrderId, PartnerId),
}

impl DetailRequest {
    fn for_request(request: &Request<'_>) -> Option<DetailRequest> {
        let partner = request.partner;
        match &request.command {
            Command::PlaceHold(it) if it.options.is_some() => Some(DetailRequest::Price(it.hold, partner)),
            Command::StartPayment { order, .. } => Some(DetailRequest::Payment(*order, partner)),
            Command::Service(service) => match &**service {
                Service::MakeDeal { params } => Some(DetailRequest::Payment(params.order, partner)),
                Service::PaySeason { order, .. } => Some(DetailRequest::Payment(*order, partner)),
                Service::PayBasket { basket, .. } => Some(DetailRequest::Payment(basket.order, partner)),
                _ => None,
            },
            _ => None,
        }
    }

    /// Writes the answer with its detail. Returns `false`, without writing, if the detail no longer exists.
    fn respond(self, sale: &Sale, log_index: u64, done: &Done, responder: &mut Responder) -> bool {
        match self {
            DetailRequest::Price(hold, partner) => {
                let mut held = done.clone();
                let hold = attempt::resolve(hold, &mut held);
                sale.reported_price(hold, partner, &held.seats)
                    .map(|priced| responder.put_priced(log_index, done, &priced.price))
                    .is_some()
            }
            DetailRequest::Payment(order, partner) => payment::status(sale, order, partner)
                .map(|payment| responder.put_payment(log_index, done, &payment))
                .is_ok(),
        }
    }
}

/// Applies a decoded record. Records are validated when they are encoded, but an older node may have let a malformed
/// one through. Every replica rejects that as `Bug`.
#[inline(always)]
fn apply_decoded(
    sale: &mut Sale,
    at_ms: u64,
    request: &Result<Request<'_>, Malformed>,
    principal: &[u8],
    changes: &mut Vec<Change>,
    faults: &Faults,
) -> Applied {
    let request = match request {
        Ok(request) if !faults.skips(request.key) => request,
        _ => return Applied::Decided(Outcome::Rejected(Rejection::Bug)),
    };
    let changes_before = changes.len();
    let result = catch_unwind(AssertUnwindSafe(|| {
        faults.inject(request.key);
        if principal.is_empty() {
            sale.apply(at_ms, request, changes)
        } else {
            sale.apply_audited(at_ms, request, principal, changes)
        }
    }));
    match result {
        Ok(outcome) => Applied::Decided(outcome),
        Err(panic) => {
            let why = panic_message(panic.as_ref());
            // A panic before the first mutation leaves the sale intact. After it, the state cannot be trusted, and the
            // command's partial changes must not be published.
            if sale.is_changing() || faults.panics_in_change(request.key) {
                changes.truncate(changes_before);
                Applied::Panicked(why)
            } else {
                tracing::error!(why, "a command was rejected because of an internal error");
                Applied::Decided(Outcome::Rejected(Rejection::Bug))
            }
        }
    }
}

fn panic_message(panic: &(dyn std::any::Any + Send)) -> String {
    match (panic.downcast_ref::<&str>(), panic.downcast_ref::<String>()) {
        (Some(text), _) => (*text).to_owned(),
        (_, Some(text)) => text.clone(),
        _ => "panic without a message".to_owned(),
    }
}

fn replay(checkpoint: &SaleImage, journal: &[JournalEntry], faults: &Faults) -> Result<Sale, String> {
    let mut sale = Sale::restore(checkpoint.state()).map_err(|error| format!("{error:?}"))?;
    let mut scratch = Scratch::default();
    let mut changes = Vec::new();
    for JournalEntry { at_ms, records } in journal {
        for bytes in Records::new(records) {
            changes.clear();
            // Every one of these was applied before without a panic.
            let request = record::decode(bytes, &mut scratch);
            let principal = record::principal(bytes);
            if let Applied::Panicked(why) = apply_decoded(&mut sale, *at_ms, &request, principal, &mut changes, faults)
            {
                return Err(why);
            }
        }
    }
    Ok(sale)
}

/// Replays a log entry that the sale applied in its previous group during a move.
pub(crate) fn apply_part(
    sale: &mut Sale,
    part: &log::Part,
    changes: &mut Vec<Change>,
    faults: &Faults,
) -> Result<(), String> {
    let mut scratch = Scratch::default();
    let mut apply = |request: Result<Request<'_>, Malformed>, principal: &[u8]| match apply_decoded(
        sale, part.at_ms, &request, principal, changes, faults,
    ) {
        Applied::Decided(_) => Ok(()),
        Applied::Panicked(message) => Err(message),
    };
    match &part.body {
        Some(log::part::Body::Commands(commands)) => Records::new(&commands.records).try_for_each(|bytes| {
            let request = record::decode(bytes, &mut scratch);
            apply(request, record::principal(bytes))
        }),
        Some(log::part::Body::Document(it)) => apply(document::from_proto(it, &mut scratch), &it.principal),
        _ => Err("a part has no commands".into()),
    }
}
