//! One command: move `now`, expire what is due, recall the key, decide, remember, digest.

use crate::bounds::TIME_MAX_MS;
use crate::bugs::{Bug, planted};
use crate::change::Change;
use crate::command::{Command, Request, Retry, Service};
use crate::digest::mix;
use crate::digest_words::rejection_words;
use crate::features::Feature;
use crate::idempotency::Recall;
use crate::outcome::{Done, Outcome, SeatRuns};
use crate::rejection::Rejection;
use crate::sale::Sale;

impl Sale {
    /// Decides one command at the log time `at_ms` and appends what changed to `changes`. Total:
    /// it answers anything. Log time never goes back: an earlier `at_ms` counts as the latest.
    pub fn apply(
        &mut self,
        at_ms: u64,
        request: &Request<'_>,
        changes: &mut Vec<Change>,
    ) -> Outcome {
        self.now_ms = match planted(Bug::StampIsTime) {
            true => at_ms,
            false => self.now_ms.max(at_ms.min(TIME_MAX_MS)),
        };
        if self.due_ms <= self.now_ms {
            self.pass_time(request, changes);
        }
        let first = changes.len();
        let outcome = self.answer(request, changes);
        if self.seating.has_lent_seats() {
            self.recall_house_seats(first, changes);
        }
        if !self.after_sale.to_invoice.is_empty() {
            self.issue_invoices();
        }
        self.update_digest(request, &outcome);
        self.due_ms = self.next_due_ms();
        self.changing = false;
        outcome
    }

    /// What log time alone does.
    fn pass_time(&mut self, request: &Request<'_>, changes: &mut Vec<Change>) {
        self.changing = true;
        let first = changes.len();
        if !planted(Bug::OnlySweepsExpire) || request.command == Command::ExpireHolds {
            self.expire_due(changes);
        }
        if self.seating.has_lent_seats() {
            self.recall_house_seats(first, changes);
        }
        self.pass_room_time(changes);
        self.open_with_window(changes);
        self.changing = false;
    }

    /// The one place that knows what waits for log time.
    #[inline]
    pub(crate) fn next_due_ms(&self) -> u64 {
        let hold_ms = self.seating.next_deadline_ms().unwrap_or(u64::MAX);
        let due_ms = hold_ms.min(self.opening_due_ms().unwrap_or(u64::MAX));
        match &self.room {
            None => due_ms,
            Some(room) => due_ms.min(room.next_event_ms().unwrap_or(u64::MAX)),
        }
    }

    /// Whether the last command was cut off (by a panic) while it was changing the sale. Then the
    /// sale must be frozen; else nothing but `now` and what was due has changed, and the command
    /// may be rejected as `Bug`.
    pub fn is_changing(&self) -> bool {
        self.changing || self.seating.is_picking()
    }

    /// Returns a rolling digest of all commands, their outcomes and the totals of holds. From log level 4 on, each command
    /// also adds the whole ledger.
    pub fn digest(&self) -> u64 {
        self.digest
    }

    fn answer(&mut self, request: &Request<'_>, changes: &mut Vec<Change>) -> Outcome {
        if request.command.kind().about().retry == Retry::Repeated {
            let decided = match self.seasons {
                Some(_) => self.decide_beside_seasons(request, changes),
                None => self.decide(request, changes),
            };
            return match decided {
                Ok(done) => Outcome::Done(done),
                Err(rejection) => Outcome::Rejected(rejection),
            };
        }
        self.memory.forget_old(self.now_ms);
        match self
            .memory
            .recall(request.partner, request.key, request.hash, self.now_ms)
        {
            Recall::Known(outcome) => return outcome,
            Recall::Refused(Rejection::KeyExpired) if self.is_certainly_unpaid(request) => {}
            Recall::Refused(rejection) => return Outcome::Rejected(rejection),
            Recall::Fresh => {}
        }
        // The commands of a rush go past `decide`, whose frame has room for all others.
        let decided = match &request.command {
            Command::PlaceHold(ask) => self.place_hold(request, ask, changes),
            _ if self.seasons.is_some() => self.decide_beside_seasons(request, changes),
            Command::ConfirmHold {
                hold,
                order,
                payment,
            } => self.confirm_hold(request, *hold, *order, payment, changes),
            _ => self.decide(request, changes),
        };
        let outcome = match decided {
            Ok(done) => Outcome::Done(done),
            Err(rejection) => Outcome::Rejected(rejection),
        };
        self.changing = true;
        self.memory.remember(
            request.partner,
            request.key,
            request.hash,
            self.now_ms,
            &outcome,
        );
        outcome
    }

    /// Returns whether a payment was certainly not taken before, however old its key is: its hold is still there.
    fn is_certainly_unpaid(&self, request: &Request<'_>) -> bool {
        match &request.command {
            Command::ConfirmHold { hold, .. } => {
                self.has(Feature::OldKeysStayUsable) && self.seating.hold(*hold).is_some()
            }
            Command::Service(service) => {
                matches!(**service, Service::SellAtCounter { hold, .. } if self.seating.hold(hold).is_some())
            }
            _ => false,
        }
    }

    /// What a command answers that was carried out.
    pub(crate) fn done(&self, deadline_ms: u64, seats: SeatRuns) -> Done {
        Done {
            revision: self.revision,
            deadline_ms,
            seats,
        }
    }

    fn update_digest(&mut self, request: &Request<'_>, outcome: &Outcome) {
        let key = request.key.0;
        let asked = mix(
            request.hash ^ u64::from(request.partner.0),
            key as u64 ^ (key >> 64) as u64,
        );
        let mut digest = mix(self.digest ^ asked, self.now_ms);
        match outcome {
            Outcome::Done(Done {
                revision,
                deadline_ms,
                seats,
            }) => {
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
        // Replicas raise an idle sale's level at different times, so only a command may change the digest.
        if self.has(Feature::LedgerDigest) {
            digest = mix(digest, self.after_sale.ledger.digest());
        }
        self.digest = digest;
    }
}
