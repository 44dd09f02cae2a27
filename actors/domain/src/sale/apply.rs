//! Applies one command: advances log time, expires due holds, looks up the idempotency key, decides the command,
//! records the outcome and updates the digest.
//!
//! `planted` switches on a deliberate bug for mutation tests.

use onsale_core::bounds::TIME_MAX_MS;
use onsale_core::bugs::{Bug, planted};
use onsale_core::change::Change;
use onsale_core::digest::mix;
use onsale_core::digest_words::rejection_words;
use onsale_core::features::Feature;
use onsale_core::idempotency::Lookup;
use onsale_core::outcome::{Done, Outcome, SeatRuns};
use onsale_core::rejection::{Phase, Rejection};

use crate::command::{Command, CommandKind, Request, Retry, Service};
use crate::sale::Sale;
use crate::sale::parts::Catalogue;

impl Sale {
    /// Decides one command at log time `at_ms` and appends its effects to `changes`. Every input gets an outcome. Log
    /// time never moves backwards, even if `at_ms` does.
    pub fn apply(&mut self, at_ms: u64, request: &Request<'_>, changes: &mut Vec<Change>) -> Outcome {
        self.apply_with(at_ms, request, changes, Sale::decide_once)
    }

    /// Does everything that precedes and follows the decision.
    #[inline(always)]
    pub(crate) fn apply_with(
        &mut self,
        at_ms: u64,
        request: &Request<'_>,
        changes: &mut Vec<Change>,
        decide: impl FnOnce(&mut Sale, &Request<'_>, &mut Vec<Change>) -> Outcome,
    ) -> Outcome {
        self.now_ms = if planted(Bug::StampIsTime) { at_ms } else { self.now_ms.max(at_ms.min(TIME_MAX_MS)) };
        if self.due_ms <= self.now_ms {
            self.run_timers(request, changes);
        }
        let first_change = changes.len();
        let was_awaiting_prices = self.phase == Phase::Announced && self.awaits_prices();
        let outcome = decide(self, request, changes);
        // Each feature that the sale uses now reacts to what the command has changed.
        if was_awaiting_prices {
            self.open_if_overdue(changes);
        }
        if !self.protocol().orphans.is_empty() {
            self.settle_orphans(changes);
        }
        if let Some(references) = &mut self.extensions.references {
            references.follow(request, changes.get(first_change..).unwrap_or_default());
        }
        if self.extensions.add_ons.is_some() {
            self.settle_add_ons(first_change, changes);
        }
        // House seats that the command released must be blocked again before the public can buy them.
        if self.seating.has_lent_seats() {
            self.recall_house_seats(first_change, changes);
        }
        if !self.extensions.waitlist.is_empty() {
            self.serve_waitlist_after(request.command.kind(), first_change, changes);
        }
        if self.has_cancelled_sections {
            self.queue_late_orders(first_change, changes);
        }
        if !self.after_sale.to_invoice.is_empty() {
            self.issue_invoices();
        }
        if self.extensions.gift_cards.is_some() {
            self.release_gift_cards(first_change, changes);
        }
        if !self.extensions.shares.is_empty() {
            self.settle_shares(&request.command, &outcome);
        }
        self.update_digest(request, &outcome);
        self.due_ms = self.next_due_ms();
        self.checks_passed = false;
        outcome
    }

    /// Performs the work that is due by log time, whatever the command is.
    fn run_timers(&mut self, request: &Request<'_>, changes: &mut Vec<Change>) {
        self.checks_passed = true;
        let first_change = changes.len();
        if !planted(Bug::OnlySweepsExpire) || request.command == Command::ExpireHolds {
            self.expire_due(changes);
        }
        if self.extensions.add_ons.is_some() {
            self.settle_add_ons(first_change, changes);
        }
        if self.seating.has_lent_seats() {
            self.recall_house_seats(first_change, changes);
        }
        self.end_renewals_if_due(changes);
        self.run_share_timers();
        self.run_room_timers(changes);
        self.open_if_due(changes);
        if !self.extensions.waitlist.is_empty() {
            self.serve_waitlist(changes);
        }
        if self.extensions.resale_turns.due_ms.is_some_and(|due_ms| due_ms <= self.now_ms) {
            self.pass_resale_turns_on();
        }
        if self.extensions.gift_cards.is_some() {
            self.release_gift_cards(first_change, changes);
        }
        self.checks_passed = false;
    }

    /// Returns the next log time at which `run_timers` has work. Every timer must be included here.
    #[inline]
    pub(crate) fn next_due_ms(&self) -> u64 {
        let hold_ms = self.seating.next_deadline_ms().unwrap_or(u64::MAX);
        let due_ms = hold_ms.min(self.opening_due_ms().unwrap_or(u64::MAX));
        let due_ms = due_ms.min(self.extensions.shares.due_ms.unwrap_or(u64::MAX));
        let due_ms = due_ms.min(self.extensions.waitlist.due_ms.unwrap_or(u64::MAX));
        let due_ms = due_ms.min(self.extensions.resale_turns.due_ms.unwrap_or(u64::MAX));
        let due_ms = due_ms.min(self.extensions.renewals.due_ms.unwrap_or(u64::MAX));
        let due_ms = due_ms.min(self.stored_value().gift_cards_due_ms());
        match &self.room {
            None => due_ms,
            Some(room) => due_ms.min(room.next_event_ms().unwrap_or(u64::MAX)),
        }
    }

    /// Returns whether the last command panicked while it was changing the sale. If so, the sale must be frozen.
    /// Otherwise only time has advanced and timers have run, so the command can be rejected as `Bug`.
    pub fn is_changing(&self) -> bool {
        self.checks_passed || self.seating.is_picking()
    }

    /// Returns a rolling digest of all commands, their outcomes and the totals of holds. From log level 4 on, each
    /// command also adds the whole ledger.
    pub fn digest(&self) -> u64 {
        self.digest
    }

    /// Decides a command, or returns the cached outcome if it is a retry.
    fn decide_once(&mut self, request: &Request<'_>, changes: &mut Vec<Change>) -> Outcome {
        // Commands that are safe to repeat bypass the idempotency cache.
        if request.command.kind().about().retry == Retry::Repeated {
            return self.decide_uncached(request, changes);
        }
        self.idempotency.evict_expired(self.now_ms);
        match self.idempotency.lookup(request.partner, request.key, request.hash, self.now_ms) {
            Lookup::Retry(outcome) => return outcome,
            Lookup::Refused(Rejection::KeyExpired) if self.catalogue().is_certainly_unpaid(request) => {}
            Lookup::Refused(rejection) => return Outcome::Rejected(rejection),
            Lookup::Fresh => {}
        }
        // The hot commands bypass `decide`, whose stack frame is large enough for every other command.
        let result = match &request.command {
            Command::PlaceHold(params) => self.place_hold(request, params, changes),
            _ if self.commitments().needs_guard() => self.decide_guarded(request, changes),
            Command::ConfirmHold { hold, order, payment } => {
                self.confirm_hold(request, *hold, *order, payment, changes)
            }
            _ => self.decide(request, changes),
        };
        let outcome = match result {
            Ok(done) => Outcome::Done(done),
            // The command will be sent again with this key.
            Err(rejection) if rejection.is_pending() => return Outcome::Rejected(rejection),
            Err(rejection) if request.command.kind() == CommandKind::DescribeBuyer => {
                return Outcome::Rejected(rejection);
            }
            Err(rejection) => Outcome::Rejected(rejection),
        };
        self.checks_passed = true;
        self.idempotency.remember(request.partner, request.key, request.hash, self.now_ms, &outcome);
        outcome
    }

    #[inline]
    pub(crate) fn decide_uncached(&mut self, request: &Request<'_>, changes: &mut Vec<Change>) -> Outcome {
        let result = if self.commitments().needs_guard() {
            self.decide_guarded(request, changes)
        } else {
            self.decide(request, changes)
        };
        result.map_or_else(Outcome::Rejected, Outcome::Done)
    }

    /// Builds the outcome of a successful command that has no seats to report.
    pub(crate) fn done_without_seats(&self) -> Done {
        self.done(0, SeatRuns::default())
    }

    /// Builds the outcome of a successful command. `deadline_ms` is that of its hold, or 0.
    pub(crate) fn done(&self, deadline_ms: u64, seats: SeatRuns) -> Done {
        Done { revision: self.revision, deadline_ms, seats }
    }

    #[inline(always)]
    fn update_digest(&mut self, request: &Request<'_>, outcome: &Outcome) {
        let key = request.key.0;
        let request_hash = mix(request.hash ^ u64::from(request.partner.0), key as u64 ^ (key >> 64) as u64);
        let mut digest = mix(self.digest ^ request_hash, self.now_ms);
        match outcome {
            Outcome::Done(Done { revision, deadline_ms, seats }) => {
                digest = mix(digest ^ revision.0, *deadline_ms);
                for run in seats.as_slice() {
                    digest = mix(digest, run.word());
                }
            }
            Outcome::Rejected(rejection) => {
                let [kind, first, second] = rejection_words(*rejection);
                digest = mix(mix(digest ^ kind, first), second ^ self.revision.0);
            }
        }
        // The ledger is mixed in here, not when the log level rises: replicas raise an idle sale's level at different
        // times, so only a command may change the digest.
        if self.has(Feature::LedgerDigest) {
            digest = mix(digest, self.after_sale.ledger.digest());
        }
        self.digest = digest;
    }
}

impl Catalogue<'_> {
    /// Returns whether the request pays for a hold that still exists. It cannot have succeeded before, however old its
    /// key is.
    fn is_certainly_unpaid(self, request: &Request<'_>) -> bool {
        match &request.command {
            Command::ConfirmHold { hold, .. } => {
                Feature::OldKeysStayUsable.is_active_at(self.calendar.level) && self.seating.hold(*hold).is_some()
            }
            Command::Service(service) => {
                matches!(**service, Service::SellAtCounter { hold, .. } if self.seating.hold(hold).is_some())
            }
            _ => false,
        }
    }
}
