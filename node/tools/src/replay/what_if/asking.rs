//! People ask for seats: as they did on the real night, or as their doubles did.

use actors::codec::command::Scratch;
use domain::command::{Command, PlaceHold, Request};
use domain::ids::HoldId;
use domain::outcome::Outcome;
use domain::price::PurchaseOptions;

use super::World;
use super::agenda::{Due, UNRECORDED};
use super::seats::Fallback;
use crate::replay::ids::unsigned;
use crate::replay::intentions::{Intentions, Person};
use crate::replay::tally::Why;

/// A buyer who is refused asks again after a quarter of the time waited so far, and at least this.
const PAUSE_LEAST_MS: u64 = 1_000;

/// A person going after a want. The first errands are the recorded wants, under their own numbers.
pub struct Errand {
    pub person: usize,
    want: usize,
    /// The want is that of a double.
    pub is_borrowed: bool,
    /// The errand at which this one is a second go.
    repeats: Option<usize>,
    pub hold: HoldId,
    is_over: bool,
    refused_since_ms: Option<u64>,
}

impl Errand {
    pub fn of_all(meant: &Intentions) -> Vec<Errand> {
        let wants = meant.wants.iter().enumerate();
        let errands = wants.map(|(number, want)| Errand {
            person: want.person,
            want: number,
            is_borrowed: false,
            repeats: want.repeats,
            hold: want.got.as_ref().map_or(new_hold(number), |got| got.hold),
            is_over: false,
            refused_since_ms: None,
        });
        errands.collect()
    }
}

/// Makes a hold's id that is no UUIDv7 of our times.
fn new_hold(errand: usize) -> HoldId {
    HoldId(u128::MAX - errand as u128)
}

impl World<'_> {
    /// Plans all that a visitor does who is let in now.
    pub(super) fn welcome(&mut self, number: usize) {
        let meant = self.script.meant;
        let person = &meant.people[number];
        let has_no_trace = person.wants.is_empty() && person.left.is_none();
        // Staying away after the sell-out does not tell what the visitor would have done before it.
        let is_unknown = |at_ms: u64| {
            has_no_trace
                && self.doorman.steers()
                && meant.sold_out_at_ms.is_some_and(|over_ms| at_ms > over_ms)
        };
        let known_ms = person.admitted_ms.filter(|at_ms| !is_unknown(*at_ms));
        if let Some(admitted_ms) = known_ms {
            for want in &person.wants {
                self.plan_tries(*want, admitted_ms);
            }
            if let Some(left) = person.left {
                let at_ms = self.now_ms + (left.at_ms - admitted_ms);
                let line = left.line;
                self.agenda.add(at_ms, line, Due::Leave { line });
            }
        } else {
            self.guesses.visitors_never_let_in += 1;
        }
        let double = self.script.doubles.visitor(number, person);
        let Some(double) = double.map(|double| &meant.people[double]) else {
            return;
        };
        match known_ms {
            None => self.follow(number, double),
            Some(admitted_ms) if has_no_trace => {
                self.ask_without_trace(number, admitted_ms, double);
            }
            Some(_) => {}
        }
    }

    /// Plans all that the double did.
    fn follow(&mut self, person: usize, double: &Person) {
        let admitted_ms = double.admitted_ms.unwrap_or_default();
        let mut before = None;
        for want in &double.wants {
            let is_second_go = self.script.meant.wants[*want].repeats.is_some();
            let errand = self.borrow(person, *want, before.filter(|_| is_second_go));
            self.plan_tries(errand, admitted_ms);
            before = Some(errand);
        }
    }

    /// A visitor who left no trace stayed away, unless the double's first hold would have been refused without one.
    fn ask_without_trace(&mut self, person: usize, admitted_ms: u64, double: &Person) {
        let meant = self.script.meant;
        let Some(&want) = double.wants.first() else {
            return;
        };
        let Some(got) = &meant.wants[want].got else {
            return;
        };
        let delay_ms = got.at_ms - double.admitted_ms.unwrap_or(got.at_ms);
        if meant.was_hopeless(admitted_ms + delay_ms, got.tickets) {
            self.guesses.visitors_without_trace += 1;
            let errand = self.borrow(person, want, None);
            let number = meant.wants[want].tries.len() - 1;
            let due = Due::Try { errand, number };
            self.agenda.add(self.now_ms + delay_ms, UNRECORDED, due);
        }
    }

    /// A buyer who is too late only on this night does what one did who was too late on the real one, once.
    pub(super) fn come_back(&mut self, errand: usize) {
        let person = self.errands[errand].person;
        if let Some((late_ms, want)) = self.script.doubles.latecomer(person)
            && self.came_back.insert(person)
        {
            self.guesses.buyers_who_come_back += 1;
            let again = self.borrow(person, want, Some(errand));
            self.plan_tries(again, late_ms);
        }
    }

    fn borrow(&mut self, person: usize, want: usize, repeats: Option<usize>) -> usize {
        let errand = self.errands.len();
        self.errands.push(Errand {
            person,
            want,
            is_borrowed: true,
            repeats,
            hold: new_hold(errand),
            is_over: false,
            refused_since_ms: None,
        });
        errand
    }

    /// Plans an errand's tries as long after now as they came after `since_ms`.
    pub(super) fn plan_tries(&mut self, errand: usize, since_ms: u64) {
        let want = &self.script.meant.wants[self.errands[errand].want];
        for (number, cue) in want.tries.iter().enumerate() {
            let at_ms = self.now_ms + (cue.at_ms - since_ms);
            let due = Due::Try { errand, number };
            self.agenda.add(at_ms, cue.line, due);
        }
    }

    pub(super) fn try_for_seats(&mut self, errand: usize, number: usize, scratch: &mut Scratch) {
        let script = self.script;
        self.settle_first_go(errand);
        let of = &self.errands[errand];
        let (person, want) = (
            &script.meant.people[of.person],
            &script.meant.wants[of.want],
        );
        let line = &script.log.lines[want.tries[number].line];
        let Some(mut request) = line.request(scratch).filter(|_| !of.is_over) else {
            return;
        };
        let Command::PlaceHold(recorded) = request.command else {
            return;
        };
        if of.is_borrowed {
            (request.partner, request.channel) = (person.partner, person.channel);
        }
        let was_granted = want.got.is_some() && number + 1 == want.tries.len();
        // The most that a buyer agreed to pay is what the shop had quoted, for those seats and by that list.
        let wishes = recorded.wishes.map(|wishes| PurchaseOptions {
            total_max: wishes.total_max.filter(|_| !was_granted),
            ..wishes.clone()
        });
        let ask = PlaceHold {
            hold: of.hold,
            buyer: person.buyer,
            ttl_ms: self.settings.hold_ttl_ms.map_or(recorded.ttl_ms, |_| 0),
            wishes: wishes.as_ref(),
            ..recorded
        };
        let asker = (of.person, request.channel, of.is_borrowed);
        let agreed = recorded.wishes.filter(|_| self.settings.prices.is_none());
        let (outcome, is_far) = self.hold(&request, ask, was_granted, agreed);
        self.tally.ask(&self.sale, asker, ask.hold, &outcome);
        match outcome {
            Outcome::Done(done) => {
                if is_far {
                    self.tally.assume(ask.hold);
                }
                self.count_pass(person, &done);
                let of = &mut self.errands[errand];
                of.is_over = true;
                self.guesses.holds_after_waiting += u64::from(of.refused_since_ms.is_some());
                let want = of.want;
                self.plan_checkout(errand, want);
            }
            Outcome::Rejected(why) if was_granted => {
                self.ask_again(errand, number, Why::of(&self.sale, why));
            }
            Outcome::Rejected(_) => {}
        }
    }

    /// A second go is needless if the first has ended in an order, and replaces it if it still holds.
    fn settle_first_go(&mut self, errand: usize) {
        let Some(first) = self.errands[errand].repeats.take() else {
            return;
        };
        let hold = self.errands[first].hold;
        self.errands[first].is_over = true;
        if self.tally.is_ordered(hold) {
            // A third go finds that order too.
            (self.errands[errand].is_over, self.errands[errand].hold) = (true, hold);
        } else if let Some(held) = self.sale.hold(hold) {
            self.apply(Request {
                partner: held.partner,
                channel: held.channel,
                ..unsigned(Command::ReleaseHold { hold })
            });
        }
    }

    /// Asks for a hold. A buyer who got seats on the real night takes the next best if those are gone, but pays no more than
    /// was `agreed` for another category. Also returns whether the seats are far from those asked for.
    fn hold(
        &mut self,
        request: &Request<'_>,
        ask: PlaceHold<'_>,
        is_keen: bool,
        agreed: Option<&PurchaseOptions>,
    ) -> (Outcome, bool) {
        let first = self.apply(Request {
            command: Command::PlaceHold(ask),
            ..*request
        });
        let is_gone =
            matches!(first, Outcome::Rejected(why) if Why::of(&self.sale, why) == Why::Seats);
        if !is_keen || !is_gone {
            return (first, false);
        }
        for fallback in Fallback::ALL {
            let Some(other) = fallback.of(&self.sale, &ask) else {
                continue;
            };
            let is_far = !matches!(fallback, Fallback::SameCategory);
            let wishes = agreed.filter(|_| is_far).or(ask.wishes);
            let outcome = self.apply(Request {
                command: Command::PlaceHold(other.instead_of(PlaceHold { wishes, ..ask })),
                ..*request
            });
            if matches!(outcome, Outcome::Done(_)) {
                self.guesses.holds_of_other_seats += 1;
                return (outcome, is_far);
            }
        }
        (first, false)
    }

    /// Behind a waiting room the next visitor gets what comes back. Without one, buyers keep trying.
    fn ask_again(&mut self, errand: usize, number: usize, why: Why) {
        if self.sale.room().is_some() || !matches!(why, Why::Seats | Why::Allotment) {
            return;
        }
        let since_ms = *self.errands[errand]
            .refused_since_ms
            .get_or_insert(self.now_ms);
        let pause_ms = ((self.now_ms - since_ms) / 4).max(PAUSE_LEAST_MS);
        let at_ms = (self.now_ms + pause_ms).min(since_ms + self.settings.patience_ms());
        if at_ms > self.now_ms {
            let due = Due::Try { errand, number };
            self.agenda.add(at_ms, UNRECORDED, due);
        }
    }
}
