//! The real night: applies a sale's log exactly as its replicas did, and notes on the way what people meant.

use std::collections::HashMap;
use std::panic::{AssertUnwindSafe, catch_unwind};

use actors::codec::command::Scratch;
use anyhow::ensure;
use domain::Sale;
use domain::change::Change;
use domain::command::{Command, PlaceHold, Request, Retry, Service, SetRoom};
use domain::ids::{BuyerId, HoldId, OrderId, PartnerId};
use domain::outcome::Outcome;
use domain::rejection::Rejection;

use super::ids::{expire_holds, hold_of, order_of};
use super::intentions::{Appointment, Cue, Got, Intentions, Person, Shortage, Step, Want};
use super::log::{Body, FROZEN, Line, SaleLog};
use super::tally::{Night, Tally, Why, for_sale};

/// With more seats free than these, a leader sends every request into the log.
const FEW: u32 = 64;
/// The peak rate of admission is measured over this time.
const PEAK_MS: u64 = 2_000;

pub struct Real {
    /// The sale's digest behind the last line.
    pub digest: u64,
    pub night: Night,
    pub intentions: Intentions,
}

pub fn play(log: &SaleLog) -> anyhow::Result<Real> {
    let mut reader = Reader {
        sale: log.start.clone(),
        tally: Tally::default(),
        changes: Vec::new(),
        meant: Intentions::default(),
        known: HashMap::new(),
        last_wants: HashMap::new(),
        holds: HashMap::new(),
        orders: HashMap::new(),
        visitors: Vec::new(),
        admissions: Vec::new(),
        paying_ms: Vec::new(),
    };
    let mut scratch = Scratch::default();
    for (number, line) in log.lines.iter().enumerate() {
        if let Body::Level(level) = line.body {
            reader.sale.raise_level(level);
            reader.appoint(number, Appointment::Command { moved_seats: false });
        } else if let Some(request) = line.request(&mut scratch) {
            reader.apply(number, line, &request)?;
        }
    }
    Ok(reader.finish())
}

struct Reader {
    sale: Sale,
    tally: Tally,
    changes: Vec<Change>,
    meant: Intentions,
    /// The person behind each key.
    known: HashMap<(PartnerId, BuyerId), usize>,
    /// The last want of each person who has one.
    last_wants: HashMap<usize, usize>,
    /// The want behind each hold and each order.
    holds: HashMap<HoldId, usize>,
    orders: HashMap<OrderId, usize>,
    /// The person behind each number of the waiting room.
    visitors: Vec<usize>,
    /// When each visitor was let in.
    admissions: Vec<u64>,
    paying_ms: Vec<u64>,
}

impl Reader {
    fn apply(&mut self, number: usize, line: &Line, request: &Request<'_>) -> anyhow::Result<()> {
        let is_retry = request.command.kind().about().retry == Retry::Remembered
            && self.sale.remembers(request.partner, request.key);
        let (sale, changes) = (&mut self.sale, &mut self.changes);
        changes.clear();
        let applied = catch_unwind(AssertUnwindSafe(|| match line.byline() {
            [] => sale.apply(line.at_ms, request, changes),
            byline => sale.apply_by(line.at_ms, request, byline, changes),
        }));
        ensure!(applied.is_ok() || !self.sale.is_changing(), FROZEN);
        self.tally.see(&self.sale, &self.changes);
        self.note_shortage();
        match applied {
            // A key that was forgotten in this very command is refused as expired, which means nothing either.
            Ok(outcome) if !is_retry => self.understand(number, request, &outcome),
            _ => {}
        }
        Ok(())
    }

    fn understand(&mut self, line: usize, request: &Request<'_>, outcome: &Outcome) {
        if let Command::PlaceHold(ask) = &request.command {
            return self.note_ask(line, request, ask, outcome);
        }
        let of_hold = hold_of(&request.command).and_then(|hold| self.holds.get(&hold));
        let of_order = || order_of(&request.command).and_then(|order| self.orders.get(&order));
        let want = of_hold.or_else(of_order).copied();
        match (outcome, want) {
            (Outcome::Done(_), Some(want)) => self.note_step(line, want, &request.command, true),
            (Outcome::Done(done), None) => self.note_other(line, request, done.seats.seats() > 0),
            // With a longer hold time it would have been in time.
            (Outcome::Rejected(Rejection::HoldExpired | Rejection::UnknownHold), Some(want)) => {
                self.note_step(line, want, &request.command, false);
            }
            (Outcome::Rejected(_), _) => {}
        }
    }

    fn note_other(&mut self, line: usize, request: &Request<'_>, moved_seats: bool) {
        let plain = Appointment::Command { moved_seats };
        if let Some((visitor, party)) = request.command.arrival() {
            let joined = self.sale.room().map_or(0, |room| room.census().joined);
            if joined > self.visitors.len() as u64 {
                let person = self.add_person(request, BuyerId(visitor.0), party);
                self.visitors.push(person);
                self.tally.join(&self.sale, person, request.channel);
                self.appoint(line, Appointment::Join { person });
            }
            return;
        }
        match &request.command {
            Command::LeaveRoom { visitor } => {
                let key = (request.partner, BuyerId(visitor.0));
                let (cue, Some(&person)) = (self.cue(line), self.known.get(&key)) else {
                    return;
                };
                let known = &mut self.meant.people[person];
                if known.admitted_ms.is_some() {
                    known.left.get_or_insert(cue);
                } else {
                    self.appoint(line, Appointment::Leave { person });
                }
            }
            Command::ReleaseVisitors { .. } => {
                self.note_admissions();
                self.appoint(line, Appointment::Release);
            }
            Command::CloseSale
            | Command::PauseSale
            | Command::SetRoom(SetRoom {
                is_paused: true, ..
            }) if u64::from(self.sale.tickets_sold()) * 100 >= for_sale(&self.sale) * 95 => {
                let sold = self.sale.tickets_sold();
                self.appoint(line, Appointment::StopSoldOut { sold });
            }
            command
                if matches!(
                    command.kind().about().name,
                    "reopen_sale" | "leave_test_mode"
                ) =>
            {
                self.meant.obstacle = Some("it is a test event that was reset");
            }
            Command::Service(service) if matches!(**service, Service::PinSeason { .. }) => {
                self.meant.obstacle = Some(SEASON);
            }
            _ => self.appoint(line, plain),
        }
    }

    fn note_admissions(&mut self) {
        let (now_ms, counts) = (self.sale.now_ms(), self.sale.counts());
        let had_choice = self.sale.free_to_admit() >= (counts.held + counts.sold) / 9;
        let released = self.sale.room().map_or(&[][..], |room| room.released());
        for number in &released[self.admissions.len()..] {
            let person = self.visitors[*number as usize];
            let known = &mut self.meant.people[person];
            (known.admitted_ms, known.had_choice) = (Some(now_ms), had_choice);
            self.admissions.push(now_ms);
            self.tally.let_in(person, now_ms);
        }
    }

    fn note_ask(
        &mut self,
        line: usize,
        request: &Request<'_>,
        ask: &PlaceHold<'_>,
        outcome: &Outcome,
    ) {
        // Other refusals are a shop's mistakes, and would be refused on any night.
        if matches!(outcome, Outcome::Rejected(why) if Why::of(&self.sale, *why) == Why::Other) {
            return;
        }
        let known = self.known.get(&(request.partner, ask.buyer));
        let known = known.filter(|_| ask.buyer.0 != 0 || self.sale.room().is_some());
        let person = match known {
            Some(person) => *person,
            None => self.add_person(request, ask.buyer, 1),
        };
        let cue = self.cue(line);
        let want = self.open_want(cue, person, ask.token.is_none());
        self.meant.wants[want].tries.push(cue);
        let asker = (person, request.channel, false);
        self.tally.ask(&self.sale, asker, ask.hold, outcome);
        if let Outcome::Done(done) = outcome {
            self.meant.own_hold_times += u64::from(ask.ttl_ms != 0);
            self.holds.insert(ask.hold, want);
            self.meant.wants[want].got = Some(Got {
                hold: ask.hold,
                at_ms: cue.at_ms,
                tickets: self.sale.counted_tickets(&done.seats),
                late_ms: None,
                steps: Vec::new(),
            });
        }
    }

    /// Returns the want that a person's next request belongs to.
    fn open_want(&mut self, cue: Cue, person: usize, is_on_pass: bool) -> usize {
        let last = self.last_wants.get(&person).copied();
        let repeats = match last.map(|last| (last, &self.meant.wants[last].got)) {
            Some((last, None)) => return last,
            Some((last, Some(got))) => self.tally.is_lost(got.hold).then_some(last),
            None => None,
        };
        let want = self.meant.wants.len();
        self.meant.wants.push(Want {
            person,
            tries: Vec::new(),
            got: None,
            repeats,
        });
        self.last_wants.insert(person, want);
        let known = &mut self.meant.people[person];
        if is_on_pass && known.admitted_ms.is_some() {
            known.wants.push(want);
        } else {
            self.appoint(cue.line, Appointment::Want { want });
        }
        want
    }

    fn note_step(&mut self, line: usize, want: usize, command: &Command<'_>, is_done: bool) {
        let cue = self.cue(line);
        let Some(got) = &mut self.meant.wants[want].got else {
            return;
        };
        let order = order_of(command).filter(|_| is_done);
        let payment = order.and_then(|order| self.sale.payment(order));
        let step = match command {
            Command::ConfirmHold { .. } => Step::Confirm,
            Command::StartPayment { .. } => Step::StartPayment {
                was_awaited: payment.is_some(),
            },
            Command::RecordCharge { money, .. } => match payment {
                Some(payment) if payment.money == *money => {
                    if !self.changes.is_empty() {
                        self.paying_ms.push(cue.at_ms - payment.asked_at_ms);
                    }
                    let was_in_time = !self.tally.has_lapsed(got.hold);
                    Step::Charge { was_in_time }
                }
                _ => Step::Other,
            },
            Command::Service(service) if is_season(service) => {
                self.meant.obstacle = Some(SEASON);
                Step::Other
            }
            _ => Step::Other,
        };
        self.meant.extensions += u64::from(matches!(command, Command::ExtendHold { .. }));
        if step != Step::Other && self.tally.is_lost(got.hold) {
            got.late_ms.get_or_insert(cue.at_ms);
            self.tally.pay(got.hold);
        }
        got.steps.push((cue, step));
        if let Some(order) = order {
            self.orders.insert(order, want);
        }
    }

    /// Where channels have allotments, a request beyond what is left is refused for that, in the log.
    fn note_shortage(&mut self) {
        let (from_ms, free) = (self.sale.now_ms(), self.sale.free_to_admit());
        self.meant.lacks_demand |= free == 0 && self.visitors.is_empty() && !self.holds.is_empty();
        if let Some(last) = self.meant.shortages.last_mut() {
            last.until_ms = last.until_ms.min(from_ms);
        }
        if free <= FEW && self.sale.room().is_some() && self.sale.rules().channels.is_empty() {
            self.meant.shortages.push(Shortage {
                from_ms,
                until_ms: self.sale.next_deadline_ms().unwrap_or(u64::MAX),
                free,
            });
        }
    }

    fn add_person(&mut self, request: &Request<'_>, buyer: BuyerId, party: u8) -> usize {
        let person = self.meant.people.len();
        self.known.insert((request.partner, buyer), person);
        self.meant.people.push(Person {
            partner: request.partner,
            channel: request.channel,
            buyer,
            party,
            admitted_ms: None,
            had_choice: false,
            wants: Vec::new(),
            left: None,
        });
        person
    }

    fn cue(&self, line: usize) -> Cue {
        let at_ms = self.sale.now_ms();
        Cue { at_ms, line }
    }

    fn appoint(&mut self, line: usize, appointment: Appointment) {
        self.meant.appointments.push((self.cue(line), appointment));
    }

    /// Takes the digest, and then lets the holds lapse that are still open, as every other night does.
    fn finish(mut self) -> Real {
        let digest = self.sale.digest();
        self.meant.ended_ms = self.sale.now_ms();
        self.meant.open_holds = self.sale.counts().holds;
        while let Some(due_ms) = self.sale.next_deadline_ms()
            && due_ms > self.sale.now_ms()
        {
            self.changes.clear();
            self.sale.apply(due_ms, &expire_holds(), &mut self.changes);
            self.tally.see(&self.sale, &self.changes);
        }
        self.paying_ms.sort_unstable();
        let median = self.paying_ms.get(self.paying_ms.len() / 2);
        self.meant.paying_ms = median.copied().unwrap_or(0);
        self.meant.peak_per_minute = peak_per_minute(&self.admissions);
        let night = self.tally.finish(&self.sale);
        let sold_out = night.opened_ms.zip(night.figures.sold_99_percent_ms);
        self.meant.sold_out_at_ms = sold_out.map(|(opened_ms, after_ms)| opened_ms + after_ms);
        Real {
            digest,
            night,
            intentions: self.meant,
        }
    }
}

const SEASON: &str = "it is part of a season ticket, so its sales depend on other events";

fn is_season(service: &Service) -> bool {
    use Service::{BuySeason, PaySeason};
    matches!(service, BuySeason { .. } | PaySeason { .. })
}

fn peak_per_minute(admissions: &[u64]) -> Option<u32> {
    let mut first = 0;
    let within = admissions.iter().enumerate().map(|(last, at_ms)| {
        while admissions[first] + PEAK_MS <= *at_ms {
            first += 1;
        }
        (last + 1 - first) as u64
    });
    let most = within.max()?;
    Some(u32::try_from(most * 60_000 / PEAK_MS).unwrap_or(u32::MAX))
}
