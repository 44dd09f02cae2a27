//! Simulates requests for seats. People repeat what they did in the real sale. If the log does not show that, they copy
//! a *stand-in*: a similar person whose behaviour is known.
//!
//! A recorded *purchase* has `tries` (requests for seats), and a `grant` if the last one got a hold. `guesses` counts
//! the assumptions made, for the report.

use onsale_actors::codec::command::Scratch;
use onsale_core::hold_request::PlaceHold;
use onsale_core::ids::HoldId;
use onsale_core::outcome::Outcome;
use onsale_core::price::PurchaseOptions;
use onsale_domain::command::{Command, Request};

use super::Simulation;
use super::schedule::{Due, UNRECORDED};
use super::seats::Fallback;
use crate::replay::ids::internal_request;
use crate::replay::intentions::{Intentions, Person};
use crate::replay::tally::Cause;

/// A rejected buyer retries after a quarter of the time waited so far, but no sooner than this.
const PAUSE_MIN_MS: u64 = 1_000;

/// One person's purchase in the scenario. The first tasks are the recorded purchases, and have the same indexes.
pub(crate) struct Task {
    pub person: usize,
    purchase: usize,
    /// Whether the purchase is copied from a stand-in.
    pub is_copied: bool,
    /// The earlier task that this one retries.
    retry_of: Option<usize>,
    pub hold: HoldId,
    is_over: bool,
    refused_since_ms: Option<u64>,
}

impl Task {
    pub(crate) fn from_log(intent: &Intentions) -> Vec<Task> {
        let purchases = intent.purchases.iter().enumerate();
        let tasks = purchases.map(|(number, purchase)| Task {
            person: purchase.person,
            purchase: number,
            is_copied: false,
            retry_of: purchase.retry_of,
            hold: purchase.grant.as_ref().map_or(new_hold(number), |grant| grant.hold),
            is_over: false,
            refused_since_ms: None,
        });
        tasks.collect()
    }
}

/// Returns a hold ID that cannot collide with a real UUIDv7.
fn new_hold(task: usize) -> HoldId {
    HoldId(u128::MAX - task as u128)
}

impl Simulation<'_> {
    /// Schedules all actions of a visitor who has just been admitted.
    pub(super) fn on_admitted(&mut self, person_index: usize) {
        let intent = self.inputs.intent;
        let person = &intent.people[person_index];
        let has_no_trace = person.purchases.is_empty() && person.left_at.is_none();
        // A no-show after the sell-out reveals nothing about what the visitor would have done earlier.
        let is_unknown = |at_ms: u64| {
            has_no_trace && self.admitter.is_simulated() && intent.sold_out_at_ms.is_some_and(|over_ms| at_ms > over_ms)
        };
        let logged_ms = person.admitted_ms.filter(|at_ms| !is_unknown(*at_ms));
        if let Some(admitted_ms) = logged_ms {
            for purchase in &person.purchases {
                self.plan_tries(*purchase, admitted_ms);
            }
            if let Some(left) = person.left_at {
                let at_ms = self.now_ms + (left.at_ms - admitted_ms);
                let line = left.line;
                self.schedule.add(at_ms, line, Due::Leave { line });
            }
        } else {
            self.guesses.visitors_never_let_in += 1;
        }
        let stand_in = self.inputs.stand_ins.visitor(person_index, person);
        let Some(stand_in) = stand_in.map(|stand_in| &intent.people[stand_in]) else {
            return;
        };
        // A visitor whose behaviour is unknown copies the stand-in. One who was admitted but left no trace may have
        // made a request that was not logged. Everyone else was scheduled above.
        match logged_ms {
            None => self.imitate(person_index, stand_in),
            Some(admitted_ms) if has_no_trace => {
                self.plan_unlogged_request(person_index, admitted_ms, stand_in);
            }
            Some(_) => {}
        }
    }

    /// Schedules copies of all the stand-in's purchases.
    fn imitate(&mut self, person: usize, stand_in: &Person) {
        let admitted_ms = stand_in.admitted_ms.unwrap_or_default();
        let mut previous = None;
        for purchase in &stand_in.purchases {
            let is_retry = self.inputs.intent.purchases[*purchase].retry_of.is_some();
            let task = self.copy_purchase(person, *purchase, previous.filter(|_| is_retry));
            self.plan_tries(task, admitted_ms);
            previous = Some(task);
        }
    }

    /// A visitor without logged requests is a no-show, unless the stand-in's first hold would have been rejected
    /// without a log entry. In that case, assume that the visitor made that request.
    fn plan_unlogged_request(&mut self, person: usize, admitted_ms: u64, stand_in: &Person) {
        let intent = self.inputs.intent;
        let Some(&purchase) = stand_in.purchases.first() else {
            return;
        };
        let Some(grant) = &intent.purchases[purchase].grant else {
            return;
        };
        let delay_ms = grant.at_ms - stand_in.admitted_ms.unwrap_or(grant.at_ms);
        if intent.was_unlogged_refusal(admitted_ms + delay_ms, grant.tickets) {
            self.guesses.visitors_without_trace += 1;
            let task = self.copy_purchase(person, purchase, None);
            let number = intent.purchases[purchase].tries.len() - 1;
            let due = Due::Try { task, number };
            self.schedule.add(self.now_ms + delay_ms, UNRECORDED, due);
        }
    }

    /// Handles a hold that expires only in the scenario. Its buyer tries again, at most once, by copying the second
    /// purchase of someone whose hold expired in the real sale.
    pub(super) fn retry_after_expiry(&mut self, task: usize) {
        let person = self.tasks[task].person;
        if let Some((late_ms, purchase)) = self.inputs.stand_ins.late_payer(person)
            && self.retried.insert(person)
        {
            self.guesses.buyers_who_come_back += 1;
            let retry = self.copy_purchase(person, purchase, Some(task));
            self.plan_tries(retry, late_ms);
        }
    }

    fn copy_purchase(&mut self, person: usize, purchase: usize, retry_of: Option<usize>) -> usize {
        let task = self.tasks.len();
        self.tasks.push(Task {
            person,
            purchase,
            is_copied: true,
            retry_of,
            hold: new_hold(task),
            is_over: false,
            refused_since_ms: None,
        });
        task
    }

    /// Schedules a task's requests with the same delays after now as they originally had after `since_ms`.
    pub(super) fn plan_tries(&mut self, task: usize, since_ms: u64) {
        let purchase = &self.inputs.intent.purchases[self.tasks[task].purchase];
        for (number, time) in purchase.tries.iter().enumerate() {
            let at_ms = self.now_ms + (time.at_ms - since_ms);
            let due = Due::Try { task, number };
            self.schedule.add(at_ms, time.line, due);
        }
    }

    /// Repeats request `number` of a task's purchase, and schedules the checkout or a retry.
    pub(super) fn try_for_seats(&mut self, task: usize, number: usize, scratch: &mut Scratch) {
        let inputs = self.inputs;
        self.settle_previous(task);
        let state = &self.tasks[task];
        let person = &inputs.intent.people[state.person];
        let purchase = &inputs.intent.purchases[state.purchase];
        let line = &inputs.log.lines[purchase.tries[number].line];
        let Some(mut request) = line.request(scratch).filter(|_| !state.is_over) else {
            return;
        };
        let Command::PlaceHold(recorded) = request.command else {
            return;
        };
        if state.is_copied {
            (request.partner, request.channel) = (person.partner, person.channel);
        }
        let was_granted = purchase.grant.is_some() && number + 1 == purchase.tries.len();
        // If the real request succeeded, drop its price limit, which was the shop's quote for the original seats.
        let options = recorded.options.map(|options| PurchaseOptions {
            total_max: options.total_max.filter(|_| !was_granted),
            ..options.clone()
        });
        let place = PlaceHold {
            hold: state.hold,
            buyer: person.buyer,
            // If the scenario sets a hold time, a TTL of 0 selects it.
            ttl_ms: self.settings.hold_ttl_ms.map_or(recorded.ttl_ms, |_| 0),
            options: options.as_ref(),
            ..recorded
        };
        let (person_index, is_assumed) = (state.person, state.is_copied);
        // Keep the original limit for a fallback to another category, unless the scenario changes the prices.
        let agreed = recorded.options.filter(|_| self.settings.prices.is_none());
        let (outcome, is_substitute) = self.hold(&request, place, was_granted, agreed);
        let (sale, tally, channel) = (&self.sale, &mut self.tally, request.channel);
        tally.on_request(sale, person_index, channel, is_assumed, place.hold, &outcome);
        match outcome {
            Outcome::Done(done) => {
                if is_substitute {
                    self.tally.assume(place.hold);
                }
                self.count_pass(person, &done);
                let state = &mut self.tasks[task];
                state.is_over = true;
                self.guesses.holds_after_waiting += u64::from(state.refused_since_ms.is_some());
                let purchase = state.purchase;
                self.plan_checkout(task, purchase);
            }
            Outcome::Rejected(reason) if was_granted => {
                self.plan_retry(task, number, Cause::classify(&self.sale, reason));
            }
            Outcome::Rejected(_) => {}
        }
    }

    /// Cancels a retry if the previous task ended in an order. Otherwise, releases the previous hold if it is still
    /// open.
    fn settle_previous(&mut self, task: usize) {
        let Some(first) = self.tasks[task].retry_of.take() else {
            return;
        };
        let hold = self.tasks[first].hold;
        self.tasks[first].is_over = true;
        if self.tally.is_ordered(hold) {
            // Inherit the hold, so that a further retry finds the order too.
            (self.tasks[task].is_over, self.tasks[task].hold) = (true, hold);
        } else if let Some(held) = self.sale.hold(hold) {
            self.apply(Request {
                partner: held.partner,
                channel: held.channel,
                ..internal_request(Command::ReleaseHold { hold })
            });
        }
    }

    /// Places a hold. A buyer who got seats in the real sale takes the next best if those are taken, but pays no more
    /// than `agreed` for another category. Also returns whether the fallback went beyond the requested category.
    fn hold(
        &mut self,
        request: &Request<'_>,
        place: PlaceHold<'_>,
        may_fall_back: bool,
        agreed: Option<&PurchaseOptions>,
    ) -> (Outcome, bool) {
        let first = self.apply(Request { command: Command::PlaceHold(place), ..*request });
        let seats_taken =
            matches!(first, Outcome::Rejected(reason) if Cause::classify(&self.sale, reason) == Cause::Seats);
        if !may_fall_back || !seats_taken {
            return (first, false);
        }
        for fallback in Fallback::ALL {
            let Some(other) = fallback.substitute(&self.sale, &place) else {
                continue;
            };
            let is_substitute = !matches!(fallback, Fallback::SameCategory);
            let options = agreed.filter(|_| is_substitute).or(place.options);
            let outcome = self.apply(Request {
                command: Command::PlaceHold(other.apply_to(PlaceHold { options, ..place })),
                ..*request
            });
            if matches!(outcome, Outcome::Done(_)) {
                self.guesses.holds_of_other_seats += 1;
                return (outcome, is_substitute);
            }
        }
        (first, false)
    }

    /// Buyers retry only if there is no waiting room. With one, released seats go to the next visitor.
    fn plan_retry(&mut self, task: usize, number: usize, reason: Cause) {
        if self.sale.room().is_some() || !matches!(reason, Cause::Seats | Cause::Allotment) {
            return;
        }
        let since_ms = *self.tasks[task].refused_since_ms.get_or_insert(self.now_ms);
        // After 20 s of rejections, the pause is 5 s. The last attempt is made when the buyer's patience runs out.
        let pause_ms = ((self.now_ms - since_ms) / 4).max(PAUSE_MIN_MS);
        let at_ms = (self.now_ms + pause_ms).min(since_ms + self.settings.patience_ms());
        if at_ms > self.now_ms {
            let due = Due::Try { task, number };
            self.schedule.add(at_ms, UNRECORDED, due);
        }
    }
}
