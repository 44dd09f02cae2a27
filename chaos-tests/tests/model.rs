//! Model-checks every interleaving of hold, confirm, expiry, failover and retry within small bounds.
//!
//! The model has one seat, two buyers, two nodes, one failover and four ticks, with the second node's clock one tick
//! behind. A hold lasts two ticks. There are at most two attempts per call, two pending proposals and five log entries.
//!
//! The real domain makes the decisions by replaying the log. A failover commits any prefix of the pending proposals and
//! discards the rest, and waiting buyers do not learn which.

use std::num::NonZeroUsize;

use onsale_chaos_tests::layer1::entry::{Action, Call, HoldRequest, LogEntry};
use onsale_core::hold_request::HoldLine;
use onsale_core::ids::{OrderId, SeatRef};
use onsale_core::outcome::Outcome;
use onsale_core::rejection::Rejection;
use onsale_core::rules::SaleRules;
use onsale_core::venue::{RowPlan, SeatPlan, SectionPlan, Venue};
use onsale_domain::Sale;
use onsale_domain::sale::invariants;
use stateright::{Checker, DiscoveryClassification, Model, Property};

const TTL: u8 = 2;
const TICK_MAX: u8 = 3;
const TERM_MAX: u8 = 1;
const ATTEMPTS_MAX: u8 = 2;
const PROPOSED_MAX: usize = 2;
const LOG_MAX: usize = 5;

/// Log time at tick 0.
const START_MS: u64 = 1_000;

/// A command. The number identifies the buyer, 0 or 1.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
enum Op {
    Place(u8),
    Confirm(u8),
    /// The leader's *sweep*, which expires overdue holds.
    Expire,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
enum Answer {
    /// Success, with the hold's deadline in ticks.
    Done(u8),
    Rejected,
    /// Rejected because the hold has expired.
    TooLate,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
struct Entry {
    at: u8,
    term: u8,
    op: Op,
}

/// A buyer who places a hold and then confirms it, with the responses received so far.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
struct Buyer {
    is_waiting: bool,
    attempts: u8,
    hold: Option<Answer>,
    order: Option<Answer>,
}

/// The parts of the sale's state that the properties need.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
struct View {
    now: u8,
    held_by: Option<u8>,
    deadline: u8,
    orders: [bool; 2],
    is_valid: bool,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct State {
    log: Vec<(Entry, Answer)>,
    proposed: Vec<Entry>,
    term: u8,
    tick: u8,
    buyers: [Buyer; 2],
    view: View,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
enum Step {
    Tick,
    Request(u8),
    Sweep,
    Commit,
    Respond(u8),
    TimeOut(u8),
    /// The other node becomes leader, after this many pending proposals are committed.
    FailOver(usize),
}

struct SaleModel {
    bug: Option<onsale_core::bugs::Bug>,
}

impl SaleModel {
    fn without_bug() -> SaleModel {
        SaleModel { bug: None }
    }

    /// Returns the sale's state after these entries, and the answer to the last one.
    fn replay(&self, entries: impl Iterator<Item = Entry>) -> (View, Answer) {
        onsale_core::bugs::plant(self.bug);
        let venue = Venue {
            sections: vec![SectionPlan::Seated {
                focal_x: 0,
                focal_y: 0,
                rows: vec![RowPlan { seats: vec![SeatPlan::default()] }],
            }],
        };
        let rules = SaleRules { hold_ttl_ms: u32::from(TTL), ..SaleRules::default() };
        let mut sale =
            Sale::new(&venue, rules, 1, onsale_core::features::Feature::HIGHEST_LEVEL).expect("a valid venue");
        apply(&mut sale, 0, 0, Action::Open);
        let mut answer = Answer::Rejected;
        for entry in entries {
            answer = match apply(&mut sale, entry.at, key(entry.op), action(entry.op)) {
                Outcome::Done(done) => {
                    // One tick is one millisecond. A success that leaves no hold has deadline 0, which stays 0.
                    Answer::Done(done.deadline_ms.saturating_sub(START_MS) as u8)
                }
                Outcome::Rejected(Rejection::HoldExpired) => Answer::TooLate,
                Outcome::Rejected(_) => Answer::Rejected,
            };
        }
        let hold = sale.holds().next();
        let view = View {
            now: sale.now_ms().saturating_sub(START_MS) as u8,
            held_by: hold.map(|hold| hold.id.0 as u8),
            deadline: hold.map_or(0, |hold| (hold.deadline_ms - START_MS) as u8),
            orders: [0, 1].map(|buyer| sale.order(OrderId(buyer)).is_some()),
            is_valid: invariants::check(&sale).is_empty(),
        };
        (view, answer)
    }

    fn commit(&self, state: &mut State) {
        let entry = state.proposed.remove(0);
        let entries = state.log.iter().map(|(entry, _)| *entry);
        let (view, answer) = self.replay(entries.chain([entry]));
        state.view = view;
        state.log.push((entry, answer));
    }
}

fn apply(sale: &mut Sale, at: u8, key: u128, action: Action) -> Outcome {
    let input = LogEntry {
        at_ms: START_MS + u64::from(at),
        call: Call {
            partner: 1,
            channel: 1,
            // An idempotency key is a UUIDv7, whose top 48 bits are its creation time.
            key: u128::from(START_MS) << 80 | (key + 1),
            hash: key as u64,
            action,
        },
    };
    sale.apply(input.at_ms, &input.call.request(), &mut Vec::new())
}

/// Returns an idempotency key that is distinct for each operation, and the same for its retries.
fn key(op: Op) -> u128 {
    match op {
        Op::Expire => 0,
        Op::Place(buyer) => 10 + u128::from(buyer),
        Op::Confirm(buyer) => 20 + u128::from(buyer),
    }
}

fn action(op: Op) -> Action {
    match op {
        Op::Expire => Action::Expire,
        Op::Place(buyer) => Action::Place(Box::new(HoldRequest {
            hold: u128::from(buyer),
            buyer: u128::from(buyer),
            ttl_ms: 0,
            lines: vec![HoldLine::Seats { count: 1 }],
            seats: vec![SeatRef { section: 0, seat: 0 }],
            sections: Vec::new(),
        })),
        Op::Confirm(buyer) => Action::Confirm { hold: u128::from(buyer), order: u128::from(buyer) },
    }
}

impl State {
    /// Reads the leader's clock. The second node's is one tick behind.
    fn clock(&self) -> u8 {
        self.tick.saturating_sub(self.term % 2)
    }
}

impl Buyer {
    /// Returns the buyer's next request, which is a retry if the last one was not answered.
    fn next_op(&self, number: u8) -> Option<Op> {
        match (self.hold, self.order) {
            (None, _) => Some(Op::Place(number)),
            (Some(Answer::Done(_)), None) => Some(Op::Confirm(number)),
            _ => None,
        }
    }
}

impl Model for SaleModel {
    type State = State;
    type Action = Step;

    fn init_states(&self) -> Vec<State> {
        vec![State {
            log: Vec::new(),
            proposed: Vec::new(),
            term: 0,
            tick: 0,
            buyers: [Buyer::default(); 2],
            view: View { is_valid: true, ..View::default() },
        }]
    }

    fn actions(&self, state: &State, steps: &mut Vec<Step>) {
        if state.tick < TICK_MAX {
            steps.push(Step::Tick);
        }
        let has_room = state.proposed.len() < PROPOSED_MAX && state.log.len() + state.proposed.len() < LOG_MAX;
        for number in 0..2 {
            let buyer = &state.buyers[usize::from(number)];
            if !buyer.is_waiting {
                let may_send = buyer.attempts < ATTEMPTS_MAX && buyer.next_op(number).is_some();
                if may_send && has_room {
                    steps.push(Step::Request(number));
                }
                continue;
            }
            steps.push(Step::TimeOut(number));
            // Only the leader that proposed an entry can answer it, so entries of earlier terms do not count.
            let is_answer =
                |(entry, _): &(Entry, Answer)| entry.term == state.term && Some(entry.op) == buyer.next_op(number);
            if state.log.iter().any(is_answer) {
                steps.push(Step::Respond(number));
            }
        }
        let may_sweep = state.proposed.iter().all(|entry| entry.op != Op::Expire);
        let due = state.view.held_by.is_some() && state.view.deadline <= state.clock();
        if due && may_sweep && has_room {
            steps.push(Step::Sweep);
        }
        if !state.proposed.is_empty() {
            steps.push(Step::Commit);
        }
        if state.term < TERM_MAX {
            steps.extend((0..=state.proposed.len()).map(Step::FailOver));
        }
    }

    fn next_state(&self, state: &State, step: Step) -> Option<State> {
        let mut next = state.clone();
        let mut propose = |op: Op| {
            // A leader's timestamps never go back within its term, but the next leader's may.
            let last = state.proposed.last().map_or(0, |entry| entry.at);
            next.proposed.push(Entry { at: state.clock().max(last), term: state.term, op });
        };
        match step {
            Step::Tick => next.tick += 1,
            Step::Request(number) => {
                propose(state.buyers[usize::from(number)].next_op(number)?);
                let buyer = &mut next.buyers[usize::from(number)];
                buyer.is_waiting = true;
                buyer.attempts += 1;
            }
            Step::Sweep => propose(Op::Expire),
            Step::Commit => self.commit(&mut next),
            Step::Respond(number) => {
                let buyer = &mut next.buyers[usize::from(number)];
                let op = buyer.next_op(number)?;
                let latest = state.log.iter().rev().find(|(entry, _)| entry.op == op);
                let answer = latest.map(|(_, answer)| *answer);
                match op {
                    Op::Place(_) => buyer.hold = answer,
                    _ => buyer.order = answer,
                }
                buyer.is_waiting = false;
                buyer.attempts = 0;
            }
            Step::TimeOut(number) => next.buyers[usize::from(number)].is_waiting = false,
            Step::FailOver(committed) => {
                for _ in 0..committed {
                    self.commit(&mut next);
                }
                next.proposed.clear();
                next.term += 1;
            }
        }
        Some(next)
    }

    fn properties(&self) -> Vec<Property<SaleModel>> {
        vec![
            Property::always("the seat has one owner", |_, state: &State| {
                let view = &state.view;
                let owners = usize::from(view.held_by.is_some()) + view.orders.iter().filter(|order| **order).count();
                view.is_valid && owners <= 1
            }),
            Property::always("an acknowledged order exists", |_, state: &State| {
                let is_acked = |buyer: usize| matches!(state.buyers[buyer].order, Some(Answer::Done(_)));
                (0..2).all(|buyer| !is_acked(buyer) || state.view.orders[buyer])
            }),
            Property::always("an acknowledged hold lasts until its deadline", |_, state: &State| {
                (0..2).all(|buyer| match state.buyers[buyer].hold {
                    Some(Answer::Done(deadline)) if state.view.now < deadline => {
                        state.view.orders[buyer] || state.view.held_by == Some(buyer as u8)
                    }
                    _ => true,
                })
            }),
            Property::always("no hold outlives its deadline", |_, state: &State| {
                state.view.held_by.is_none() || state.view.deadline > state.view.now
            }),
            Property::always("log time never goes back", |_, state: &State| {
                let mut log = state.log.iter();
                log.all(|(entry, _)| entry.at <= state.view.now)
            }),
            Property::always("retries get the same answer", |_, state: &State| {
                state.log.iter().all(|(entry, answer)| {
                    let same = |(other, reply): &(Entry, Answer)| {
                        other.op != entry.op || reply == answer || entry.op == Op::Expire
                    };
                    state.log.iter().all(same)
                })
            }),
            // Each remaining property must hold in at least one state. They show that the bounds are wide enough to
            // reach the cases that matter.
            Property::sometimes("a retry after a failover is answered as the first", |_, state: &State| {
                let is_retry = |(entry, answer): &(Entry, Answer)| {
                    let before = |(other, _): &(Entry, Answer)| other.op == entry.op && other.term < entry.term;
                    matches!(entry.op, Op::Confirm(_))
                        && matches!(answer, Answer::Done(_))
                        && state.log.iter().any(before)
                };
                state.log.iter().any(is_retry)
            }),
            Property::sometimes("a confirmation comes too late", |_, state: &State| {
                let mut buyers = state.buyers.iter();
                buyers.any(|buyer| buyer.order == Some(Answer::TooLate))
            }),
            Property::sometimes(
                "the second buyer buys the seat after the first buyer's hold expires",
                |_, state: &State| {
                    let first_held = matches!(state.buyers[0].hold, Some(Answer::Done(_)));
                    first_held && state.view.orders[1]
                },
            ),
            Property::sometimes("an order exists that was never acknowledged", |_, state: &State| {
                state.term > 0 && state.view.orders[0] && state.buyers[0].order.is_none()
            }),
        ]
    }
}

#[test]
#[ignore = "slow: visits every state of the model"]
fn every_interleaving_is_safe() {
    let threads = std::thread::available_parallelism().map_or(1, NonZeroUsize::get);
    let checker = SaleModel::without_bug().checker().threads(threads).spawn_bfs().join();
    println!("{} states", checker.unique_state_count());
    checker.assert_properties();
}

/// Shows that the model is large enough to expose real bugs.
#[test]
fn model_detects_deliberate_bugs() {
    use onsale_core::bugs::Bug;

    for bug in [Bug::KeyForgotten, Bug::StampIsTime, Bug::OnlySweepsExpire, Bug::DeadlineOffByOne] {
        let model = SaleModel { bug: Some(bug) };
        let checker =
            model.checker().finish_when(stateright::HasDiscoveries::AnyFailures).threads(1).spawn_bfs().join();
        let broken = checker.discoveries();
        let broken = broken.keys().filter(|name| {
            let kind = checker.discovery_classification(name);
            matches!(kind, DiscoveryClassification::Counterexample)
        });
        assert!(broken.count() > 0, "{}", bug.name());
    }
}
