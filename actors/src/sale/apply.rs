//! Applying what the log committed, on every replica alike, and answering the callers on the one
//! that proposed it.
//!
//! A panic of the sale's logic is caught here. In the check half nothing has changed: the command
//! is rejected as `Bug`. In the change half the sale is frozen at that command.

use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::atomic::Ordering;

use bytes::Bytes;
use cluster::level::Level;
use domain::change::Change;
use domain::command::{Command, CommandKind, Request, Service};
use domain::ids::{HoldId, OrderId, PartnerId};
use domain::outcome::{Done, Outcome};
use domain::rejection::Rejection;
use domain::{Sale, SaleImage};
use proto::log::v1 as log;

use super::answering::{Answering, Piece};
use super::journal::{Journal, JournalEntry};
use super::message::{Delivery, DeliveryBody};
use super::owner::{Owner, State};
use super::view::FreezeState;
use super::waiting_room::buyer_of;
use super::warm::{WARMED_AT_ONCE, warm_next};
use crate::bugs::{Bug, planted};
use crate::codec::answer::{At, FailureReason};
use crate::codec::command::{Malformed, Scratch};
use crate::codec::record::{self, Records};
use crate::codec::{document, payment};
use crate::faults::Faults;
use crate::metrics::OutcomeCount;

/// What one command led to.
pub(super) enum Applied {
    Decided(Outcome),
    /// The change half panicked: the sale may not be touched again.
    Broken(String),
}

/// Changes after which a round reports them: a short list stays in the processor's cache.
const CHANGES_MAX: usize = 48;

impl Owner {
    pub(super) fn deliver(&mut self, delivery: Delivery) {
        if self.is_fenced {
            return self.pass_over(&delivery);
        }
        if self.tail.is_some() {
            self.add_to_tail(&delivery);
        }
        let Delivery {
            index,
            at_ms,
            proposer,
            proposal,
            level,
            body,
            committed_at,
        } = delivery;
        self.applied_index = index;
        self.keep_to_level(level);
        match body {
            DeliveryBody::Commands { count, records } => {
                let pieces = if proposer == self.around.proposer {
                    self.expiring = false;
                    self.time_commit(at_ms);
                    self.in_flight.take(proposal).map(|in_flight| {
                        if let Some(since) = in_flight.since {
                            self.turnstile.serve(count, since.elapsed());
                        }
                        if let Some(traced) = &in_flight.traced {
                            traced.commit(committed_at, index, count);
                        }
                        in_flight.pieces
                    })
                } else {
                    None
                };
                self.around.metrics.observe_delivered(count);
                self.apply_records(index, at_ms, count, records, pieces.unwrap_or_default());
            }
            DeliveryBody::Document(document) => {
                let in_flight = match proposer == self.around.proposer {
                    true => self.in_flight.take(proposal),
                    false => None,
                };
                let pieces = in_flight.map(|in_flight| in_flight.pieces);
                self.around.metrics.observe_delivered(1);
                self.apply_document(index, at_ms, &document, pieces.unwrap_or_default());
            }
            DeliveryBody::Release => {
                self.release();
                self.keep_to_level(level);
            }
        }
        self.time.see(at_ms);
        self.shared.applied.fetch_add(1, Ordering::Relaxed);
        if self.changes.len() >= CHANGES_MAX {
            self.tell_changes();
        }
    }

    /// From the first entry behind a raised level on the sale decides by that. What its journal holds was
    /// decided before, so it begins anew; a frozen sale is raised when it is taken up again.
    fn keep_to_level(&mut self, level: Level) {
        if let State::Live { sale, journal } = &mut self.state
            && sale.level() != level
        {
            sale.raise_level(level);
            *journal = Journal::new(sale, self.around.config.journal_bytes);
        }
    }

    /// Hands what has changed since the last time to watchers and the index.
    pub(super) fn tell_changes(&mut self) {
        if self.changes.is_empty() {
            return;
        }
        if self.term.is_some() {
            self.around
                .metrics
                .observe_changes(self.size, &self.changes);
        }
        self.change_log.push(&self.changes);
        // A watcher counts itself, and then asks through the mailbox before it waits.
        if self.shared.watchers.load(Ordering::Relaxed) > 0 {
            self.change_log.wake();
        }
        self.around.rush.count(self.changes.len());
        self.around.feed.offer(self.id, &self.changes);
        self.changes.clear();
    }

    fn apply_records(
        &mut self,
        index: u64,
        at_ms: u64,
        commands: u32,
        records: Bytes,
        pieces: Vec<Piece>,
    ) {
        let at_ms = match planted(Bug::ExpiryByOwnClock) {
            true => self.around.clock.now_ms().max(at_ms),
            false => at_ms,
        };
        let mut answering = Answering::new(pieces);
        let mut broken: Option<(u32, String)> = None;
        let mut has_erased = false;
        let mut count = OutcomeCount::default();
        if let State::Live { sale, journal } = &mut self.state {
            let watches = self.term.is_some() && sale.room().is_some();
            // Counted once in the cluster, where somebody is told.
            let tells = answering.has_callers();
            let erasures = sale.vault().ledger().erasures;
            let mut ahead = Records::new(&records);
            for (number, bytes) in (0..).zip(Records::new(&records)) {
                if commands > WARMED_AT_ONCE && number % WARMED_AT_ONCE == 0 {
                    warm_next(sale, &mut ahead);
                }
                let before = sale.revision();
                let request = record::decode(bytes, &mut self.scratch);
                let buyer = match &request {
                    Ok(request) if watches => buyer_of(request),
                    _ => None,
                };
                let asks = request.as_ref().ok().and_then(Asks::of);
                let (changes, faults) = (&mut self.changes, &self.around.faults);
                let principal = record::principal(bytes);
                match apply_read(sale, at_ms, &request, principal, changes, faults) {
                    Applied::Decided(outcome) => {
                        count.add(&outcome);
                        if tells && let Outcome::Rejected(rejection) = outcome {
                            self.around.metrics.observe_refusal(self.size, rejection);
                        }
                        if let Some(buyer) = buyer {
                            self.turnstile.pass(sale, before, buyer, &outcome);
                        }
                        let is_told = match (&outcome, asks.filter(|_| tells)) {
                            (Outcome::Done(done), Some(asks)) => {
                                asks.tell(sale, index, done, &mut answering)
                            }
                            _ => false,
                        };
                        if !is_told {
                            let revision = sale.revision();
                            let log_index = index;
                            let at = At {
                                revision,
                                log_index,
                            };
                            answering.put(at, &outcome);
                        }
                    }
                    Applied::Broken(why) => {
                        broken = Some((number, why));
                        break;
                    }
                }
            }
            match &broken {
                // The journal of a sale that freezes is written to snapshots, with the state that it follows.
                None if sale.vault().ledger().erasures != erasures => {
                    *journal = Journal::new(sale, self.around.config.journal_bytes);
                }
                None => {
                    journal.add(at_ms, &records);
                    journal.cut_when_long(sale);
                }
                Some((number, _)) => {
                    let good: usize = Records::new(&records)
                        .take(*number as usize)
                        .map(<[u8]>::len)
                        .sum();
                    journal.add(at_ms, &records[..good]);
                    // The records are asked, because a half-changed sale is never read.
                    has_erased = Records::new(&records[..good])
                        .filter_map(|bytes| CommandKind::from_number(record::kind_number(bytes)))
                        .any(|kind| kind.erases());
                }
            }
        }
        self.around
            .metrics
            .observe_outcomes(count.done, count.rejected);
        if let Some((command, why)) = broken {
            self.freeze(FreezeState {
                log_index: index,
                command,
                why,
            });
        }
        if has_erased {
            self.fold_journal();
        }
        if matches!(self.state, State::Frozen(_)) {
            for _ in Records::new(&records) {
                // Those before the panic were answered; the rest was certainly not carried out.
                answering.put_failed(FailureReason::SaleFrozen);
            }
        }
    }

    /// As `apply_records`, of one command. It is not kept in the journal, which begins anew behind it.
    fn apply_document(
        &mut self,
        index: u64,
        at_ms: u64,
        document: &log::Document,
        pieces: Vec<Piece>,
    ) {
        let mut answering = Answering::new(pieces);
        let State::Live { sale, journal } = &mut self.state else {
            answering.put_failed(FailureReason::SaleFrozen);
            return;
        };
        let (changes, faults) = (&mut self.changes, &self.around.faults);
        // Checked before it was proposed.
        let applied = match document::from_proto(document, &mut self.scratch) {
            Ok(request) => apply_request(sale, at_ms, &request, &document.byline, changes, faults),
            Err(_) => Applied::Decided(Outcome::Rejected(Rejection::Bug)),
        };
        // What a long list needs is not kept for the next command.
        self.scratch = Scratch::default();
        match applied {
            Applied::Decided(outcome) => {
                let mut count = OutcomeCount::default();
                count.add(&outcome);
                self.around
                    .metrics
                    .observe_outcomes(count.done, count.rejected);
                let revision = sale.revision();
                let log_index = index;
                answering.put(
                    At {
                        revision,
                        log_index,
                    },
                    &outcome,
                );
                *journal = Journal::new(sale, self.around.config.journal_bytes);
            }
            Applied::Broken(why) => {
                self.freeze(FreezeState {
                    log_index: index,
                    command: 0,
                    why,
                });
                answering.put_failed(FailureReason::SaleFrozen);
            }
        }
    }

    fn freeze(&mut self, freeze_state: FreezeState) {
        if planted(Bug::PanicPassesBy) {
            return;
        }
        tracing::error!(
            sale = self.id.0,
            index = freeze_state.log_index,
            why = freeze_state.why,
            "sale frozen"
        );
        let State::Live { journal, .. } = &mut self.state else {
            return;
        };
        let frozen = journal.freeze(freeze_state);
        self.set_state(State::Frozen(Box::new(frozen)));
        self.fail_waiting(FailureReason::SaleFrozen);
    }

    /// Replaces a frozen sale's checkpoint and journal by the state that they lead to, which lacks what was erased.
    fn fold_journal(&mut self) {
        let State::Frozen(frozen) = &mut self.state else {
            return;
        };
        match replay(&frozen.checkpoint, &frozen.journal, &self.around.faults) {
            Ok(sale) => (frozen.checkpoint, frozen.journal) = (sale.image().into(), Vec::new()),
            Err(why) => tracing::error!(
                sale = self.id.0,
                why,
                "cannot remove erased personal data from a frozen sale"
            ),
        }
    }

    /// Takes a frozen sale up again: its last good state and the journal, without the command that
    /// broke it. Every replica comes to the same state.
    fn release(&mut self) {
        self.tell_changes();
        let State::Frozen(frozen) = &self.state else {
            return;
        };
        let journal = match planted(Bug::JournalForgotten) {
            true => &[][..],
            false => &frozen.journal,
        };
        let replayed = replay(&frozen.checkpoint, journal, &self.around.faults);
        match replayed {
            Ok(sale) => {
                tracing::warn!(sale = self.id.0, "frozen sale released");
                self.set_state(State::live(sale, self.around.config.journal_bytes));
                self.change_log.restart(self.revision());
            }
            Err(why) => tracing::error!(sale = self.id.0, why, "frozen sale cannot be released"),
        }
    }
}

/// What a caller wants to know beside what was done.
#[derive(Clone, Copy)]
enum Asks {
    /// Says what the hold is to cost, and so wants to know the price.
    Price(HoldId, PartnerId),
    Payment(OrderId, PartnerId),
}

impl Asks {
    fn of(request: &Request<'_>) -> Option<Asks> {
        let partner = request.partner;
        match &request.command {
            Command::PlaceHold(ask) if ask.wishes.is_some() => Some(Asks::Price(ask.hold, partner)),
            Command::StartPayment { order, .. } => Some(Asks::Payment(*order, partner)),
            Command::Service(service) => match &**service {
                Service::MakeDeal { ask } => Some(Asks::Payment(ask.order, partner)),
                Service::PaySeason { order, .. } => Some(Asks::Payment(*order, partner)),
                _ => None,
            },
            _ => None,
        }
    }

    /// Answers with it; `false`: there is nothing to tell any more.
    fn tell(self, sale: &Sale, log_index: u64, done: &Done, answering: &mut Answering) -> bool {
        match self {
            Asks::Price(hold, partner) => {
                let priced = sale.price_told(hold, partner, &done.seats);
                let told =
                    priced.map(|priced| answering.put_priced(log_index, done, &priced.price));
                told.is_some()
            }
            Asks::Payment(order, partner) => {
                let told = payment::told(sale, order, partner);
                let told = told.map(|payment| answering.put_payment(log_index, done, &payment));
                told.is_ok()
            }
        }
    }
}

/// Applies what a record says. It was checked where it was made; one that is no command all the same, as an older
/// node may have let through, is rejected as `Bug` on every replica alike.
#[inline(always)]
fn apply_read(
    sale: &mut Sale,
    at_ms: u64,
    request: &Result<Request<'_>, Malformed>,
    principal: &[u8],
    changes: &mut Vec<Change>,
    faults: &Faults,
) -> Applied {
    match request {
        Ok(request) => apply_request(sale, at_ms, request, principal, changes, faults),
        Err(_) => Applied::Decided(Outcome::Rejected(Rejection::Bug)),
    }
}

#[inline(always)]
fn apply_request(
    sale: &mut Sale,
    at_ms: u64,
    request: &Request<'_>,
    principal: &[u8],
    changes: &mut Vec<Change>,
    faults: &Faults,
) -> Applied {
    if faults.passes_over(request.key) {
        return Applied::Decided(Outcome::Rejected(Rejection::Bug));
    }
    let changes_before = changes.len();
    let result = catch_unwind(AssertUnwindSafe(|| {
        faults.strike(request.key);
        if principal.is_empty() {
            sale.apply(at_ms, request, changes)
        } else {
            sale.apply_by(at_ms, request, principal, changes)
        }
    }));
    match result {
        Ok(outcome) => Applied::Decided(outcome),
        Err(panic) => {
            let why = panic_message(panic.as_ref());
            if sale.is_changing() || faults.strikes_change_half(request.key) {
                changes.truncate(changes_before);
                Applied::Broken(why)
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

/// The state after a checkpoint and a journal.
fn replay(
    checkpoint: &SaleImage,
    journal: &[JournalEntry],
    faults: &Faults,
) -> Result<Sale, String> {
    let mut sale = Sale::restore(checkpoint.state()).map_err(|fault| format!("{fault:?}"))?;
    let mut scratch = Scratch::default();
    let mut changes = Vec::new();
    for JournalEntry { at_ms, records } in journal {
        for bytes in Records::new(records) {
            changes.clear();
            // Every one of these was applied before without a panic.
            let request = record::decode(bytes, &mut scratch);
            let principal = record::principal(bytes);
            match apply_read(&mut sale, *at_ms, &request, principal, &mut changes, faults) {
                Applied::Decided(_) => {}
                Applied::Broken(why) => return Err(why),
            }
        }
    }
    Ok(sale)
}

/// Applies a part that the sale was given in another group, as it was applied there.
pub(crate) fn apply_part(
    sale: &mut Sale,
    part: &log::Part,
    changes: &mut Vec<Change>,
    faults: &Faults,
) -> Result<(), String> {
    let mut scratch = Scratch::default();
    let mut apply = |request: Result<Request<'_>, Malformed>, principal: &[u8]| match apply_read(
        sale, part.at_ms, &request, principal, changes, faults,
    ) {
        Applied::Decided(_) => Ok(()),
        Applied::Broken(why) => Err(why),
    };
    match &part.body {
        Some(log::part::Body::Commands(commands)) => {
            Records::new(&commands.records).try_for_each(|bytes| {
                apply(
                    record::decode(bytes, &mut scratch),
                    record::principal(bytes),
                )
            })
        }
        Some(log::part::Body::Document(it)) => {
            apply(document::from_proto(it, &mut scratch), &it.byline)
        }
        _ => Err("a part has no commands".into()),
    }
}
