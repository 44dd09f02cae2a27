//! Generates legal histories of any length, with a discrete-event simulation of concurrent clients that call the real
//! domain.

use std::collections::BTreeMap;

use onsale_core::hold_request::{CategoryChoice, HoldLine};
use onsale_core::ids::SeatRef;
use onsale_core::outcome;
use onsale_core::outcome::SeatRuns;
use onsale_core::rejection::Rejection;
use onsale_core::rules::SaleRules;
use onsale_core::seating::SectionPlanes;
use onsale_core::venue::{RowPlan, SeatPlan, SectionPlan, Venue};
use onsale_domain::Sale;
use rand::{RngExt as _, SeedableRng as _};

use crate::history::record::{
    Call, Done, Final, FinalHold, FinalOrder, Id, Op, Outcome, Reason, Record, Rejected, Run, SeatView, SectionSize,
    Setup,
};
use crate::layer1::Rng;
use crate::layer1::entry::{self, Action, HoldRequest};

#[derive(Clone, Copy, Debug)]
pub struct Options {
    pub seed: u64,
    pub ops: usize,
    pub clients: u32,
    pub rows: u32,
    pub seats_in_row: u32,
    pub hold_ttl_ms: u32,
    /// The number of calls in 1,000 that get no response.
    pub lost: u32,
    /// The percentage of unanswered calls that are retried with the same key.
    pub retried: u32,
    /// The number of reads in 1,000 calls.
    pub reads: u32,
    /// The number of final replica states to record.
    pub finals: u32,
}

/// The log time at the start, in Unix milliseconds.
const START_MS: u64 = 1_795_000_000_000;

enum Event {
    Invoke {
        retry: Option<Op>,
    },
    /// The call reaches the sale, unless it is lost on the way. Its response may be lost too.
    Execute {
        op: Op,
        arrives: bool,
        acked: bool,
    },
}

struct Client {
    number: u32,
    holds: Vec<(Id, Vec<Run>)>,
    orders: Vec<Id>,
}

struct Generator {
    options: Options,
    rng: Rng,
    sale: Sale,
    clients: Vec<Client>,
    /// The future events and their clients, by time and then in the order of scheduling.
    events: BTreeMap<(u64, u64), (usize, Event)>,
    scheduled: u64,
    next_id: u128,
    index: u64,
    next_client: u32,
    ops: Vec<Op>,
}

/// Returns a legal history: the sale's setup, the operations in order of invocation, and the final states.
pub fn generate(options: &Options) -> Vec<Record> {
    let rows = (0..options.rows as i32)
        .map(|row| RowPlan {
            seats: (0..options.seats_in_row as i32)
                .map(|at| SeatPlan { x: at * 10, y: row * 10, ..SeatPlan::default() })
                .collect(),
        })
        .collect();
    let venue = Venue { sections: vec![SectionPlan::Seated { focal_x: 0, focal_y: 0, rows }] };
    let rules = SaleRules {
        hold_ttl_ms: options.hold_ttl_ms,
        hold_lifetime_max_ms: options.hold_ttl_ms.saturating_mul(4),
        ..SaleRules::default()
    };
    let sale = Sale::new(&venue, rules, options.seed, onsale_core::features::Feature::HIGHEST_LEVEL)
        .expect("the venue is valid");
    let mut generator = Generator {
        options: *options,
        rng: Rng::seed_from_u64(options.seed),
        sale,
        clients: Vec::new(),
        events: BTreeMap::new(),
        scheduled: 0,
        next_id: 0,
        index: 0,
        next_client: options.clients,
        ops: Vec::new(),
    };
    generator.run();
    let mut records =
        vec![Record::House(Setup { sale: 1, sections: vec![SectionSize::Seats(options.rows * options.seats_in_row)] })];
    let finals = (0..options.finals).map(|replica| generator.final_state(replica));
    let finals: Vec<Record> = finals.map(Record::Final).collect();
    let mut ops = generator.ops;
    ops.sort_by_key(|op| op.invoke);
    records.extend(ops.into_iter().map(Record::Op));
    records.extend(finals);
    records
}

impl Generator {
    fn run(&mut self) {
        // Open the sale at time 1, under a client number that no buyer uses.
        let open = Op { client: u32::MAX - 2, ..self.op(0, Call::Govern, None) };
        self.execute(1, 0, open, true, true);
        for number in 0..self.options.clients {
            self.clients.push(Client { number, holds: Vec::new(), orders: Vec::new() });
            let at = 20 + self.rng.random_range(0..20);
            self.schedule(at, number as usize, Event::Invoke { retry: None });
        }
        while let Some(((now, _), (client, event))) = self.events.pop_first() {
            match event {
                Event::Invoke { retry } => self.invoke(now, client, retry),
                Event::Execute { op, arrives, acked } => {
                    self.execute(now, client, op, arrives, acked);
                }
            }
        }
    }

    fn schedule(&mut self, time: u64, client: usize, event: Event) {
        self.events.insert((time, self.scheduled), (client, event));
        self.scheduled += 1;
    }

    fn id(&mut self) -> Id {
        self.next_id += 1;
        Id(self.next_id)
    }

    fn op(&mut self, invoke: u64, call: Call, chosen: Option<Vec<Run>>) -> Op {
        let key = match call {
            Call::Read { .. } => Id(0),
            // As in a UUIDv7, the top 48 bits of an idempotency key are its creation time.
            _ => Id(u128::from(START_MS) << 80 | self.id().0),
        };
        Op {
            sale: 1,
            client: 0,
            key,
            call,
            asked: chosen,
            ttl_ms: matches!(call, Call::Place { .. }).then_some(u64::from(self.options.hold_ttl_ms)),
            invoke,
            returned: None,
            outcome: Outcome::Unknown,
        }
    }

    fn invoke(&mut self, now: u64, client: usize, retry: Option<Op>) {
        if self.ops.len() >= self.options.ops {
            return;
        }
        let mut op = match retry {
            Some(op) => Op { invoke: now, ..op },
            None => self.choose(now, client),
        };
        op.client = self.clients[client].number;
        let lost = self.rng.random_range(0..1_000) < self.options.lost;
        // Half of the lost calls take effect and lose only their response.
        let arrives = !lost || self.rng.random_bool(0.5);
        let at = now + self.rng.random_range(1..30);
        let acked = !lost;
        self.schedule(at, client, Event::Execute { op, arrives, acked });
    }

    fn choose(&mut self, now: u64, client: usize) -> Op {
        if self.rng.random_range(0..1_000) < self.options.reads {
            return self.op(now, Call::Read { stale: false }, None);
        }
        // Occasionally use another client's hold or order.
        let from = match self.rng.random_range(0..8) {
            0 => self.rng.random_range(0..self.clients.len()),
            _ => client,
        };
        let Client { holds, orders, .. } = &self.clients[from];
        let hold = holds.get(self.rng.random_range(0..holds.len().max(1)));
        let order = orders.get(self.rng.random_range(0..orders.len().max(1)));
        let (hold, order) = (hold.map(|(hold, _)| *hold), order.copied());
        let call = match (self.rng.random_range(0..100), hold, order) {
            (0..30, Some(hold), _) => Call::Confirm { hold, order: self.id() },
            (30..38, Some(hold), _) => Call::Release { hold },
            (38..44, Some(hold), _) => Call::Extend { hold },
            (44..58, _, Some(order)) => Call::Cancel { order },
            _ => return self.place(now),
        };
        self.op(now, call, None)
    }

    fn place(&mut self, now: u64) -> Op {
        let hold = self.id();
        let seats = self.options.rows * self.options.seats_in_row;
        let first = self.rng.random_range(0..seats);
        let count = self.rng.random_range(1..=3).min(seats - first);
        // If lost calls may go without a retry, always choose seats, so that the checker knows what such a call held.
        let picks_seats = self.options.retried < 100 || self.rng.random_bool(0.3);
        let chosen = picks_seats.then(|| vec![Run(0, first, count as u16)]);
        self.op(now, Call::Place { hold }, chosen)
    }

    fn action(&self, op: &Op) -> Action {
        match op.call {
            Call::Place { hold } => {
                let chosen = op.asked.as_deref().and_then(|runs| runs.first());
                let (line, seats) = match chosen {
                    Some(Run(section, first, count)) => (
                        HoldLine::Seats { count: *count },
                        (*first..*first + u32::from(*count)).map(|seat| SeatRef { section: *section, seat }).collect(),
                    ),
                    None => (
                        HoldLine::BestAvailable {
                            quantity: 2,
                            category: CategoryChoice::Any,
                            section_count: 0,
                            accessible: false,
                            split: true,
                        },
                        Vec::new(),
                    ),
                };
                Action::Place(Box::new(HoldRequest {
                    hold: hold.0,
                    buyer: 1,
                    ttl_ms: 0,
                    lines: vec![line],
                    seats,
                    sections: Vec::new(),
                }))
            }
            Call::Extend { hold } => Action::Extend { hold: hold.0, ttl_ms: 0 },
            Call::Release { hold } => Action::Release { hold: hold.0 },
            Call::Confirm { hold, order } => Action::Confirm { hold: hold.0, order: order.0 },
            Call::Cancel { order } => Action::Cancel { order: order.0 },
            Call::Block | Call::Unblock | Call::Govern | Call::Read { .. } => Action::Open,
        }
    }

    /// Runs a call and schedules the client's next one. `arrives` says whether the request reaches the sale, and
    /// `acked` whether the response reaches the client.
    fn execute(&mut self, now: u64, client: usize, mut op: Op, arrives: bool, acked: bool) {
        let at_ms = START_MS + now;
        self.index += 1;
        let outcome = match (op.call, arrives) {
            (Call::Read { .. }, _) => Outcome::Seen(self.view()),
            (_, false) => Outcome::Unknown,
            (_, true) => {
                let call = entry::Call {
                    partner: 1,
                    channel: 1,
                    key: op.key.0,
                    hash: op.key.0 as u64,
                    action: self.action(&op),
                };
                let result = self.sale.apply(at_ms, &call.request(), &mut Vec::new());
                self.to_outcome(at_ms, result)
            }
        };
        if acked {
            op.outcome = outcome;
            let returned = now + self.rng.random_range(1..30);
            op.returned = Some(returned);
            if let Some(client) = self.clients.get_mut(client) {
                client.observe(&op);
            }
            self.ops.push(op);
            let next = returned + self.rng.random_range(1..20);
            // The call at time 1 opened the sale, and has no client that continues.
            if now > 1 {
                self.schedule(next, client, Event::Invoke { retry: None });
            }
            return;
        }
        // Some callers learn that a lost call certainly had no effect.
        let fails = !arrives && self.rng.random_range(0..4) == 0;
        let later = now + self.rng.random_range(20..200);
        if fails {
            op.outcome = Outcome::Failed;
            op.returned = Some(later);
        }
        self.ops.push(op.clone());
        let is_read = matches!(op.call, Call::Read { .. });
        let retry = !is_read && self.rng.random_range(0..100) < self.options.retried;
        if !retry && !fails {
            // An abandoned call stays open for ever, so the client continues under a new number.
            self.clients[client].number = self.next_client;
            self.next_client += 1;
        }
        let retry = retry.then_some(Op { outcome: Outcome::Unknown, returned: None, ..op });
        self.schedule(later + 1, client, Event::Invoke { retry });
    }

    fn to_outcome(&self, at_ms: u64, result: outcome::Outcome) -> Outcome {
        let (index, at_ms) = (self.index, Some(at_ms));
        match result {
            outcome::Outcome::Done(done) => Outcome::Done(Done {
                index,
                revision: done.revision.0,
                // A retry gets the first attempt's response, whose log time is not known here.
                at_ms: at_ms.filter(|_| done.revision == self.sale.revision()),
                deadline_ms: done.deadline_ms,
                runs: runs(&done.seats),
            }),
            outcome::Outcome::Rejected(rejection) => Outcome::Rejected(Rejected {
                index,
                revision: self.sale.revision().0,
                at_ms,
                reason: reason(rejection),
            }),
        }
    }

    fn view(&self) -> SeatView {
        let (held, sold) = match self.sale.planes(0) {
            Some(SectionPlanes::Seated { held, sold, .. }) => (bitmap_runs(&held), bitmap_runs(&sold)),
            _ => (Vec::new(), Vec::new()),
        };
        SeatView { index: self.index, revision: self.sale.revision().0, held, sold, blocked: Vec::new() }
    }

    fn final_state(&self, replica: u32) -> Final {
        let holds = self.sale.holds().map(|hold| FinalHold {
            hold: Id(hold.id.0),
            deadline_ms: hold.deadline_ms,
            runs: runs(&hold.seats),
        });
        let orders = self.sale.orders().map(|order| FinalOrder {
            order: Id(order.id.0),
            paid: order.state == onsale_core::order::OrderState::Paid,
            runs: runs(&order.seats),
        });
        Final {
            sale: 1,
            replica,
            now_ms: self.sale.now_ms(),
            seen: self.view(),
            holds: holds.collect(),
            orders: orders.collect(),
        }
    }
}

impl Client {
    fn observe(&mut self, op: &Op) {
        let Outcome::Done(done) = &op.outcome else {
            return;
        };
        match op.call {
            Call::Place { hold } => self.holds.push((hold, done.runs.clone())),
            Call::Confirm { order, .. } => self.orders.push(order),
            _ => {}
        }
        // Keep the last few IDs, so that holds and orders are also used after they have ended.
        if self.holds.len() > 6 {
            self.holds.remove(0);
        }
        if self.orders.len() > 6 {
            self.orders.remove(0);
        }
    }
}

fn runs(seats: &SeatRuns) -> Vec<Run> {
    let runs = seats.as_slice().iter();
    runs.map(|run| Run(run.section, run.first, run.count)).collect()
}

/// Converts a bitmap of seats to runs of adjacent seats.
fn bitmap_runs(bitmap: &[u64]) -> Vec<Run> {
    let mut runs: Vec<Run> = Vec::new();
    for (at, word) in bitmap.iter().enumerate() {
        for bit in (0..64).filter(|bit| word >> bit & 1 == 1) {
            let seat = (at * 64 + bit) as u32;
            match runs.last_mut() {
                Some(Run(_, first, count)) if *first + u32::from(*count) == seat => *count += 1,
                _ => runs.push(Run(0, seat, 1)),
            }
        }
    }
    runs
}

fn reason(rejection: Rejection) -> Reason {
    match rejection {
        Rejection::SeatTaken { seat, .. } => Reason::SeatTaken { section: seat.section, seat: seat.seat },
        Rejection::HoldIdInUse => Reason::HoldInUse,
        Rejection::HoldReleased => Reason::HoldReleased,
        Rejection::HoldExpired => Reason::HoldExpired,
        Rejection::HoldConfirmed => Reason::HoldConfirmed,
        Rejection::UnknownHold => Reason::UnknownHold,
        Rejection::OrderIdInUse => Reason::OrderInUse,
        Rejection::UnknownOrder => Reason::UnknownOrder,
        Rejection::OrderCancelled => Reason::OrderCancelled,
        other => Reason::Other { name: format!("{other:?}") },
    }
}
