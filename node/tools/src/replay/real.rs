//! Replays the real sale: applies its log exactly as the replicas did, and extracts the buyers' intentions from it.
//!
//! An *action* happens at a fixed time. A *purchase* is one person's requests for seats, its *grant* is the hold that
//! they got, and its *steps* are the later commands for that hold. The waiting room (`room`) *releases* visitors when
//! it admits them. A hold is *lost* if it expired without becoming an order.

use std::collections::HashMap;
use std::panic::{AssertUnwindSafe, catch_unwind};

use anyhow::ensure;
use onsale_actors::codec::command::Scratch;
use onsale_core::change::Change;
use onsale_core::hold_request::PlaceHold;
use onsale_core::ids::{BuyerId, HoldId, OrderId, PartnerId};
use onsale_core::outcome::Outcome;
use onsale_core::rejection::Rejection;
use onsale_domain::Sale;
use onsale_domain::command::{Command, Request, Retry, Service};
use onsale_domain::holds::room::SetRoom;

use super::ids::{expire_holds, hold_of, order_of};
use super::intentions::{Action, Grant, Intentions, LogTime, Person, Purchase, Shortage, Step};
use super::log::{Body, FROZEN, Line, SaleLog};
use super::tally::{Cause, SaleResult, Tally, for_sale};

/// While more seats than this are available, the leader writes every request to the log.
const SHORTAGE_SEATS: u32 = 64;
/// The peak rate of admission is measured over this time.
const PEAK_MS: u64 = 2_000;

pub struct RealSale {
    /// The sale's digest after the last line.
    pub digest: u64,
    pub result: SaleResult,
    pub intentions: Intentions,
}

pub fn play(log: &SaleLog) -> anyhow::Result<RealSale> {
    let mut reader = Reader {
        sale: log.start.clone(),
        tally: Tally::default(),
        changes: Vec::new(),
        intent: Intentions::default(),
        people: HashMap::new(),
        last_purchase: HashMap::new(),
        holds: HashMap::new(),
        orders: HashMap::new(),
        visitors: Vec::new(),
        admissions: Vec::new(),
        payment_times_ms: Vec::new(),
    };
    let mut scratch = Scratch::default();
    for (number, line) in log.lines.iter().enumerate() {
        // The log level must change at the same line as in the real sale.
        if let Body::Level(level) = line.body {
            reader.sale.raise_level(level);
            reader.add_action(number, Action::Command { moved_seats: false });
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
    intent: Intentions,
    /// Indexes into `Intentions::people`.
    people: HashMap<(PartnerId, BuyerId), usize>,
    /// Each person's most recent purchase.
    last_purchase: HashMap<usize, usize>,
    /// The purchase to which each hold and each order belongs.
    holds: HashMap<HoldId, usize>,
    orders: HashMap<OrderId, usize>,
    /// Maps the waiting room's visitor numbers to people.
    visitors: Vec<usize>,
    /// The time of each admission.
    admissions: Vec<u64>,
    payment_times_ms: Vec<u64>,
}

impl Reader {
    fn apply(&mut self, number: usize, line: &Line, request: &Request<'_>) -> anyhow::Result<()> {
        // A command is a retry if its kind is deduplicated, and the sale already knows its idempotency key.
        let is_retry = request.command.kind().about().retry == Retry::Remembered
            && self.sale.has_cached_outcome(request.partner, request.key);
        let (sale, changes) = (&mut self.sale, &mut self.changes);
        changes.clear();
        let applied = catch_unwind(AssertUnwindSafe(|| match line.principal() {
            [] => sale.apply(line.at_ms, request, changes),
            principal => sale.apply_audited(line.at_ms, request, principal, changes),
        }));
        // A panic in the middle of a change froze the real sale. A panic before any change left it intact.
        ensure!(applied.is_ok() || !self.sale.is_changing(), FROZEN);
        self.tally.observe(&self.sale, &self.changes);
        self.note_shortage();
        match applied {
            // Retries express no new intention. A retry whose key this command evicts is rejected as expired, and is
            // ignored too.
            Ok(outcome) if !is_retry => self.classify(number, request, &outcome),
            _ => {}
        }
        Ok(())
    }

    /// Records a command as a request for seats, as a step of a known purchase, or as an independent action.
    fn classify(&mut self, line: usize, request: &Request<'_>, outcome: &Outcome) {
        // The recording cannot say what the organiser would have granted to other holds.
        if matches!(outcome, Outcome::Rejected(reason) if reason.is_pending()) {
            self.intent.unsupported = Some("it shares promo code limits with other events");
        }
        if let Command::PlaceHold(place) = &request.command {
            return self.note_hold_request(line, request, place, outcome);
        }
        let by_hold = hold_of(&request.command).and_then(|hold| self.holds.get(&hold));
        let by_order = || order_of(&request.command).and_then(|order| self.orders.get(&order));
        let purchase = by_hold.or_else(by_order).copied();
        match (outcome, purchase) {
            (Outcome::Done(done), None) => self.note_other(line, request, done.seats.seats() > 0),
            // With a longer hold TTL, the rejected commands would have succeeded too.
            (Outcome::Done(_) | Outcome::Rejected(Rejection::HoldExpired | Rejection::UnknownHold), Some(purchase)) => {
                self.note_step(line, purchase, &request.command, outcome);
            }
            (Outcome::Rejected(_), _) => {}
        }
    }

    fn note_other(&mut self, line: usize, request: &Request<'_>, moved_seats: bool) {
        let plain = Action::Command { moved_seats };
        if let Some((visitor, party)) = request.command.arrival() {
            let room = self.sale.room();
            let joined = room.map_or(0, |room| room.visitor_counts().joined);
            // A repeated join adds no visitor.
            if joined > self.visitors.len() as u64 {
                let person = self.add_person(request, BuyerId(visitor.0), party);
                self.visitors.push(person);
                self.tally.on_join(&self.sale, person, request.channel);
                self.add_action(line, Action::Join { person });
            }
            return;
        }
        match &request.command {
            Command::LeaveRoom { visitor } => {
                let key = (request.partner, BuyerId(visitor.0));
                let (time, Some(&person)) = (self.time(line), self.people.get(&key)) else {
                    return;
                };
                let entry = &mut self.intent.people[person];
                if entry.admitted_ms.is_some() {
                    entry.left_at.get_or_insert(time);
                } else {
                    self.add_action(line, Action::Leave { person });
                }
            }
            Command::ReleaseVisitors { .. } => {
                self.note_admissions();
                self.add_action(line, Action::Admit);
            }
            // An operator who stops a sale at 95% or more is assumed to react to the sell-out.
            Command::CloseSale | Command::PauseSale | Command::SetRoom(SetRoom { is_paused: true, .. })
                if u64::from(self.sale.tickets_sold()) * 100 >= for_sale(&self.sale) * 95 =>
            {
                let sold = self.sale.tickets_sold();
                self.add_action(line, Action::StopSoldOut { sold });
            }
            command if matches!(command.kind().about().name, "reopen_sale" | "leave_test_mode") => {
                self.intent.unsupported = Some("it is a test event that was reset");
            }
            Command::Service(service) if pins_season(&self.sale, service) => {
                self.intent.unsupported = Some(SEASON);
            }
            _ => self.add_action(line, plain),
        }
    }

    fn note_admissions(&mut self) {
        let (now_ms, counts) = (self.sale.now_ms(), self.sale.counts());
        // Visitors have a choice while a tenth of all seats is free, which is one free seat for every nine taken.
        let had_choice = self.sale.available_admissions() >= (counts.held + counts.sold) / 9;
        let room = self.sale.room();
        let released = room.map_or(&[][..], |room| room.admitted_visitors());
        for number in &released[self.admissions.len()..] {
            let person = self.visitors[*number as usize];
            let entry = &mut self.intent.people[person];
            (entry.admitted_ms, entry.had_choice) = (Some(now_ms), had_choice);
            self.admissions.push(now_ms);
            self.tally.on_admit(person, now_ms);
        }
    }

    fn note_hold_request(&mut self, line: usize, request: &Request<'_>, place: &PlaceHold<'_>, outcome: &Outcome) {
        // Other rejections are a shop's mistakes, which would be rejected in every scenario.
        if matches!(outcome, Outcome::Rejected(reason) if Cause::classify(&self.sale, *reason) == Cause::Other) {
            return;
        }
        let existing = self.people.get(&(request.partner, place.buyer));
        // Without a waiting room, buyer 0 is anonymous, so each such request counts as a new person.
        let existing = existing.filter(|_| place.buyer.0 != 0 || self.sale.room().is_some());
        let person = match existing {
            Some(person) => *person,
            None => self.add_person(request, place.buyer, 1),
        };
        let time = self.time(line);
        let purchase = self.current_purchase(time, person, place.token.is_none());
        self.intent.purchases[purchase].tries.push(time);
        let is_assumed = false;
        self.tally.on_request(&self.sale, person, request.channel, is_assumed, place.hold, outcome);
        if let Outcome::Done(done) = outcome {
            self.intent.custom_ttl_holds += u64::from(place.ttl_ms != 0);
            self.holds.insert(place.hold, purchase);
            self.intent.purchases[purchase].grant = Some(Grant {
                hold: place.hold,
                at_ms: time.at_ms,
                tickets: self.sale.counted_tickets(&done.seats),
                late_ms: None,
                steps: Vec::new(),
            });
        }
    }

    /// Returns the purchase to which a person's next request belongs, and starts a new one if necessary.
    fn current_purchase(&mut self, time: LogTime, person: usize, is_on_pass: bool) -> usize {
        let last = self.last_purchase.get(&person).copied();
        // A purchase without a hold continues. After a lost hold, the new purchase counts as a retry.
        let retry_of = match last.map(|last| (last, &self.intent.purchases[last].grant)) {
            Some((last, None)) => return last,
            Some((last, Some(grant))) => self.tally.is_lost(grant.hold).then_some(last),
            None => None,
        };
        let purchase = self.intent.purchases.len();
        self.intent.purchases.push(Purchase { person, tries: Vec::new(), grant: None, retry_of });
        self.last_purchase.insert(person, purchase);
        let entry = &mut self.intent.people[person];
        // A purchase with a pass of this waiting room is timed from the admission. Any other has a fixed time.
        if is_on_pass && entry.admitted_ms.is_some() {
            entry.purchases.push(purchase);
        } else {
            self.add_action(time.line, Action::Purchase { purchase });
        }
        purchase
    }

    /// Records a later command for a purchase's hold.
    fn note_step(&mut self, line: usize, purchase: usize, command: &Command<'_>, outcome: &Outcome) {
        let time = self.time(line);
        let Some(grant) = &mut self.intent.purchases[purchase].grant else {
            return;
        };
        let order = order_of(command).filter(|_| matches!(outcome, Outcome::Done(_)));
        let payment = order.and_then(|order| self.sale.payment(order));
        let step = match command {
            Command::ConfirmHold { .. } => Step::Confirm,
            Command::StartPayment { .. } => Step::StartPayment { was_awaited: payment.is_some() },
            Command::RecordCharge { money, .. } => match payment {
                Some(payment) if payment.money == *money => {
                    // A duplicate webhook changes nothing, and must not count towards the payment times.
                    if !self.changes.is_empty() {
                        self.payment_times_ms.push(time.at_ms - payment.asked_at_ms);
                    }
                    let was_in_time = !self.tally.has_expired(grant.hold);
                    Step::Charge { was_in_time }
                }
                _ => Step::Other,
            },
            Command::Service(service) if is_season(service) => {
                self.intent.unsupported = Some(SEASON);
                Step::Other
            }
            _ => Step::Other,
        };
        self.intent.extensions += u64::from(matches!(command, Command::ExtendHold { .. }));
        // The buyer tried to pay after the hold had expired. Remember the time of the first such attempt.
        if step != Step::Other && self.tally.is_lost(grant.hold) {
            grant.late_ms.get_or_insert(time.at_ms);
            self.tally.on_payment(grant.hold);
        }
        grant.steps.push((time, step));
        if let Some(order) = order {
            self.orders.insert(order, purchase);
        }
    }

    /// Records the periods with few seats left, in which the leader rejects requests without logging them. Sales with
    /// channel allocations are exempt, because their quota rejections are logged.
    fn note_shortage(&mut self) {
        let (from_ms, free) = (self.sale.now_ms(), self.sale.available_admissions());
        // After a sell-out without a waiting room, the log has no trace of the buyers who were turned away.
        self.intent.lacks_demand |= free == 0 && self.visitors.is_empty() && !self.holds.is_empty();
        if let Some(last) = self.intent.shortages.last_mut() {
            last.until_ms = last.until_ms.min(from_ms);
        }
        if free <= SHORTAGE_SEATS && self.sale.room().is_some() && self.sale.rules().channels.is_empty() {
            self.intent.shortages.push(Shortage {
                from_ms,
                until_ms: self.sale.next_deadline_ms().unwrap_or(u64::MAX),
                free,
            });
        }
    }

    fn add_person(&mut self, request: &Request<'_>, buyer: BuyerId, party: u8) -> usize {
        let person = self.intent.people.len();
        self.people.insert((request.partner, buyer), person);
        self.intent.people.push(Person {
            partner: request.partner,
            channel: request.channel,
            buyer,
            party,
            admitted_ms: None,
            had_choice: false,
            purchases: Vec::new(),
            left_at: None,
        });
        person
    }

    fn time(&self, line: usize) -> LogTime {
        let at_ms = self.sale.now_ms();
        LogTime { at_ms, line }
    }

    fn add_action(&mut self, line: usize, action: Action) {
        self.intent.actions.push((self.time(line), action));
    }

    /// Takes the digest, and then expires the remaining holds, as every scenario does.
    fn finish(mut self) -> RealSale {
        let digest = self.sale.digest();
        self.intent.ended_ms = self.sale.now_ms();
        self.intent.open_holds = self.sale.counts().holds;
        while let Some(due_ms) = self.sale.next_deadline_ms()
            && due_ms > self.sale.now_ms()
        {
            self.changes.clear();
            self.sale.apply(due_ms, &expire_holds(), &mut self.changes);
            self.tally.observe(&self.sale, &self.changes);
        }
        self.payment_times_ms.sort_unstable();
        let median = self.payment_times_ms.get(self.payment_times_ms.len() / 2);
        self.intent.median_payment_ms = median.copied().unwrap_or(0);
        self.intent.peak_per_minute = peak_per_minute(&self.admissions);
        let result = self.tally.finish(&self.sale);
        let sold_out = result.opened_ms.zip(result.metrics.sold_99_percent_ms);
        self.intent.sold_out_at_ms = sold_out.map(|(opened_ms, after_ms)| opened_ms + after_ms);
        RealSale { digest, result, intentions: self.intent }
    }
}

const SEASON: &str = "it is part of a season ticket, so its sales depend on other events";

/// Returns whether another event has asked this one to prepare its part of a season ticket.
fn pins_season(sale: &Sale, service: &Service) -> bool {
    let mut transactions = sale.protocol().transactions();
    matches!(service, Service::PinSeason { .. })
        || matches!(service, Service::DeliverMessages { .. })
            && transactions.any(|(_, it)| onsale_domain::packages::seasons::round::Round::of(it).is_some())
}

fn is_season(service: &Service) -> bool {
    matches!(service, Service::BuySeason { .. } | Service::PaySeason { .. } | Service::PayBasket { .. })
}

/// Returns the highest admission rate in any window of `PEAK_MS`. `admissions` are sorted times.
fn peak_per_minute(admissions: &[u64]) -> Option<u32> {
    let mut first = 0;
    let counts = admissions.iter().enumerate().map(|(last, at_ms)| {
        while admissions[first] + PEAK_MS <= *at_ms {
            first += 1;
        }
        (last + 1 - first) as u64
    });
    let max = counts.max()?;
    Some(u32::try_from(max * 60_000 / PEAK_MS).unwrap_or(u32::MAX))
}
