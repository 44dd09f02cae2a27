//! A seeded simulation of payments. Buyers pay late, slowly, twice, too little or never. Providers refund, refuse
//! refunds and resolve disputes, and their webhooks arrive late, repeatedly and in any order. At the end, the sale's
//! ledger must match the providers' own records.
//!
//! Some buyers pay through a second provider, which uses the same charge references as the first. Every fourth seed
//! disallows slow payments, which are direct debits and bank transfers. `rewind` also loses the end of the log.

mod audit;
mod provider;
mod rewind;
mod slow;

use std::collections::{BTreeMap, BTreeSet};

use onsale_actors::codec::snapshot::chapters;
use onsale_core::features::Feature;
use onsale_core::hold_request::{CategoryChoice, HoldLine, PlaceHold};
use onsale_core::ids::{BuyerId, ChannelId, HoldId, IdempotencyKey, OrderId, PartnerId};
use onsale_core::orders::{ChargeDisposition, Money, Payment, Stage};
use onsale_core::outcome::Outcome;
use onsale_core::payment_reference::PaymentReference;
use onsale_core::price::ShortString;
use onsale_domain::Sale;
use onsale_domain::command::{Command, Request, Service};
use onsale_domain::payments::PaymentNote;
use onsale_domain::sale::invariants;
use rand::{RngExt as _, SeedableRng as _};

use self::provider::ChargeKey;
pub use self::rewind::run_with_rewinds;
use crate::fuzz::samples::{self, START_MS};
use crate::layer1::{Rng, prices};
use crate::provider::Charge;

/// The number of times that each case occurred.
pub type Report = BTreeMap<&'static str, u64>;

/// A description of a failed check.
pub type Violation = String;

/// Payments are started with the first provider. The second one sends unexpected charges.
const PROVIDERS: [&str; 2] = ["sandbox", "other"];

/// A webhook or API response on its way from a provider to the sale.
struct Message {
    at_ms: u64,
    order: u128,
    commands: Vec<Command<'static>>,
}

struct Simulation {
    sale: Sale,
    rng: Rng,
    now_ms: u64,
    last_id: u64,
    /// The IDs of all holds that were placed.
    holds: Vec<u128>,
    /// The orders whose payment was started with a provider, and their prices.
    started: Vec<(u128, Money)>,
    /// The providers' own records.
    charges: BTreeMap<ChargeKey, Charge>,
    /// The orders for which a provider has stopped accepting money.
    closed: BTreeSet<(u128, &'static str)>,
    in_flight: Vec<Message>,
    /// The applied commands and their orders, which are printed on failure.
    log: Vec<(u128, Command<'static>)>,
    /// The debits that are pending at the provider.
    debits: BTreeMap<u128, Money>,
    /// The orders whose debit was reported while their hold was active, so that their seats must be kept.
    debits_holding_seats: BTreeSet<u128>,
    /// The money in the bank account for each order that is paid by transfer.
    transfers: BTreeMap<u128, i64>,
    /// The holds that buyers released, and the orders that they abandoned or cancelled.
    given_up: BTreeSet<u128>,
    /// The payments that were seen to have ended, in the state that the API calls `OVER`.
    ended_payments: BTreeSet<u128>,
    /// Whether the sale may have forgotten refunds that it has requested.
    has_rewinds: bool,
    report: Report,
}

const PARTNER: PartnerId = PartnerId(1);
/// The payment reference of orders whose money the partner collects itself.
const PARTNER_PAYMENT: &[u8] = b"own";

/// Runs `steps` random actions, settles all payments, and audits the ledger.
pub fn run(seed: u64, steps: usize) -> Result<Report, Violation> {
    let mut sim = Simulation::new(seed);
    if !seed.is_multiple_of(4) {
        let policy = slow::policy();
        sim.deliver(0, Service::SetPolicy { policy }.into())?;
    }
    for step in 0..steps {
        sim.step()?;
        if step % 32 == 0 {
            sim.check_invariants()?;
        }
    }
    sim.settle_all()?;
    sim.compare()?;
    Ok(sim.report)
}

fn reference(text: &[u8]) -> PaymentReference {
    PaymentReference::new(text).unwrap_or_default()
}

fn short_string(text: &str) -> ShortString {
    ShortString::new(text).unwrap_or_default()
}

impl Simulation {
    fn new(seed: u64) -> Simulation {
        let mut sim = Simulation {
            sale: samples::sale(Feature::HIGHEST_LEVEL),
            rng: Rng::seed_from_u64(seed),
            now_ms: START_MS,
            last_id: 0,
            holds: Vec::new(),
            started: Vec::new(),
            charges: BTreeMap::new(),
            closed: BTreeSet::new(),
            in_flight: Vec::new(),
            log: Vec::new(),
            debits: BTreeMap::new(),
            debits_holding_seats: BTreeSet::new(),
            transfers: BTreeMap::new(),
            given_up: BTreeSet::new(),
            ended_payments: BTreeSet::new(),
            has_rewinds: false,
            report: Report::default(),
        };
        sim.apply(Command::SetPrices(prices::list(2, 2)));
        sim.apply(Command::OpenSale);
        sim
    }

    fn apply(&mut self, command: Command<'_>) -> Outcome {
        self.last_id += 1;
        let request = Request {
            partner: PARTNER,
            channel: ChannelId(1),
            // A unique key in the UUIDv7 layout: timestamp, version 7 and a counter.
            key: IdempotencyKey(u128::from(self.now_ms) << 80 | 7 << 76 | u128::from(self.last_id)),
            hash: self.last_id,
            command,
        };
        self.sale.apply(self.now_ms, &request, &mut Vec::new())
    }

    fn count(&mut self, case: &'static str, has_occurred: bool) {
        *self.report.entry(case).or_default() += u64::from(has_occurred);
    }

    fn next_id(&mut self) -> u128 {
        self.last_id += 1;
        u128::from(self.last_id)
    }

    fn pick<T: Clone>(&mut self, items: &[T]) -> Option<T> {
        match items.len() {
            0 => None,
            len => items.get(self.rng.random_range(0..len)).cloned(),
        }
    }

    /// Picks a started payment whose index is at least `from`.
    fn pick_started(&mut self, from: usize) -> Option<(u128, Money)> {
        // An empty range would panic. If there is no such payment, draw `from` and let `get` return `None`.
        let end = self.started.len().max(from + 1);
        let at = self.rng.random_range(from..end);
        self.started.get(at).copied()
    }

    fn pick_hold(&mut self, from: usize) -> Option<HoldId> {
        let at = self.rng.random_range(from..self.holds.len().max(from + 1));
        self.holds.get(at).copied().map(HoldId)
    }

    /// Advances time and delivers due messages. Then takes one random action, and sometimes a second one on behalf of a
    /// provider, the bank or staff. The ranges are percentages.
    fn step(&mut self) -> Result<(), Violation> {
        self.now_ms += self.rng.random_range(0..4_000);
        self.deliver_due()?;
        match self.rng.random_range(0..100) {
            0..25 => self.place_hold(),
            25..50 => self.start_payment(),
            50..75 => self.pay(),
            75..85 => self.poll()?,
            85..93 => self.change_mind(),
            93..95 => _ = self.apply(Command::SetPrices(prices::list(self.now_ms as u8, 2))),
            95 => self.pay_unknown_order(),
            // Time jumps by two minutes, longer than a hold lasts. With `SkipGap`, the jump is a confirmed clock
            // correction, across which recent holds keep their remaining time.
            96 if self.last_id.is_multiple_of(4) => {
                let (since_ms, to_ms) = (self.now_ms - 60_000, self.now_ms + 120_000);
                self.apply(Service::SkipGap { since_ms, to_ms }.into());
                self.now_ms = to_ms;
            }
            96 => self.now_ms += 120_000,
            97 => self.refund_unmatched(),
            _ => self.restart()?,
        }
        match self.rng.random_range(0..100) {
            0..14 => self.outside_change(),
            14..16 => self.end_debit()?,
            16..19 => self.transfer(),
            // No provider knows a refund that staff have paid by hand, so a rewind must not lose one.
            19..22 if !self.has_rewinds => self.resolve_stopped_refunds()?,
            22..34 if self.has_rewinds => self.refund_one_ticket(),
            _ => {}
        }
        Ok(())
    }

    /// Takes back one ticket of a recent order that has several.
    fn refund_one_ticket(&mut self) {
        let orders = self.started.iter().rev().filter_map(|(order, _)| self.sale.tickets(OrderId(*order)).ok());
        let tickets = Vec::from_iter(orders.filter(|it| it.len() > 1).take(4).flatten());
        if let Some(ticket) = self.pick(&tickets) {
            let command = Command::from(Service::TakeBack { order: ticket.order, places: vec![ticket.number.place] });
            self.apply(command.clone());
            self.log.push((ticket.order.0, command));
        }
    }

    fn place_hold(&mut self) {
        let hold = self.next_id();
        let quantity = self.rng.random_range(1..=3);
        let lines = match self.rng.random_range(0..4) {
            0 => [HoldLine::General { section: 1, quantity }],
            _ => [HoldLine::BestAvailable {
                quantity,
                category: CategoryChoice::Any,
                section_count: 0,
                accessible: false,
                split: true,
            }],
        };
        let buyer = BuyerId(self.rng.random_range(1..40));
        let placed = self.apply(Command::PlaceHold(PlaceHold {
            hold: HoldId(hold),
            buyer,
            ttl_ms: 60_000,
            lines: &lines,
            seats: &[],
            sections: &[],
            token: None,
            options: None,
        }));
        if matches!(placed, Outcome::Done(_)) {
            self.holds.push(hold);
        }
    }

    fn start_payment(&mut self) {
        let Some(hold) = self.pick_hold(0) else {
            return;
        };
        let order = self.next_id();
        let is_transfer = self.rng.random_bool(0.12);
        let started = self.apply(Command::StartPayment {
            hold,
            order: OrderId(order),
            provider: short_string(if is_transfer { Payment::BANK_TRANSFER } else { PROVIDERS[0] }),
        });
        if matches!(started, Outcome::Done(_)) {
            let due = self.sale.payment(OrderId(order)).map(|it| it.money);
            if is_transfer {
                self.transfers.extend(due.map(|_| (order, 0)));
            } else {
                self.started.push((order, due.unwrap_or_default()));
            }
        }
    }

    /// Pays for a recent order, possibly a second time, and sometimes with the wrong amount or currency.
    fn pay(&mut self) {
        let newest = self.started.len().saturating_sub(8);
        let Some((order, due)) = self.pick_started(newest) else {
            return;
        };
        let money = match self.rng.random_range(0..20) {
            0 => Money { amount: due.amount - 1, ..due },
            1 => Money { currency: *b"CHF", ..due },
            _ => due,
        };
        match self.rng.random_range(0..12) {
            0 => self.charge(order, PROVIDERS[1], money),
            _ if self.debits.contains_key(&order) => {}
            1..4 => self.start_debit(order, money),
            _ => self.charge(order, PROVIDERS[0], money),
        }
    }

    fn pay_unknown_order(&mut self) {
        let order = self.next_id();
        self.charge(order, PROVIDERS[0], Money::new("EUR", 700));
    }

    fn deliver_due(&mut self) -> Result<(), Violation> {
        let mut due = Vec::from_iter(self.in_flight.extract_if(.., |it| it.at_ms <= self.now_ms));
        due.sort_by_key(|it| it.at_ms);
        for message in due {
            // Expire holds first, so that the checks see the state in which the message is applied.
            self.apply(Command::ExpireHolds);
            for command in message.commands {
                if !self.has_rewinds || self.confirms_what_is_owed(&command) {
                    self.deliver(message.order, command)?;
                }
            }
        }
        Ok(())
    }

    /// Applies a command that must succeed. Checks that a timely payment creates its order, that the ledger balances,
    /// and that a final state stays final.
    fn deliver(&mut self, order: u128, command: Command<'static>) -> Result<(), Violation> {
        let was_over = self.check_finality(order)?;
        let payment = self.sale.payment(OrderId(order));
        // While an open payment still has its hold, a charge of the exact price must create the order.
        let waiting =
            payment.filter(|it| it.is_open && self.sale.hold(it.hold).is_some() && !self.given_up.contains(&order));
        let is_waiting = waiting.is_some();
        let must_create_order =
            matches!(&command, Command::RecordCharge { money, .. } if waiting.is_some_and(|it| it.money == *money));
        if waiting.is_some_and(Payment::allows_slow) && command == slow::pending(order) {
            self.debits_holding_seats.insert(order);
        }
        let charges = |sale: &Sale| sale.payment(OrderId(order)).map(|it| it.charges.len());
        let (old_orders, old_charges) = (self.sale.counts().orders, charges(&self.sale));
        let outcome = self.apply(command.clone());
        self.log.push((order, command));
        if !matches!(outcome, Outcome::Done(_)) {
            // A node ignores a webhook without money about a payment that a rewind has lost.
            let is_lost = self.has_rewinds && self.sale.payment(OrderId(order)).is_none();
            return self.require(is_lost, order, &format!("the answer is {outcome:?}"));
        }
        let has_new_order = self.sale.counts().orders > old_orders;
        self.count("paid late", has_new_order && !is_waiting);
        let has_new_charge = charges(&self.sale) > old_charges;
        self.count("money after the end", was_over && has_new_charge);
        self.check_finality(order)?;
        let is_balanced = self.sale.ledger().imbalance() == 0;
        self.require(is_balanced, order, "the ledger is unbalanced")?;
        let has_order = self.sale.order(OrderId(order)).is_some();
        let is_honoured = !must_create_order || has_order;
        self.require(is_honoured, order, "paid in time, but no order")
    }

    /// Checks that a payment that was over is still over. Returns whether it is over now.
    fn check_finality(&mut self, order: u128) -> Result<bool, Violation> {
        let payment = self.sale.payment(OrderId(order));
        let is_over = payment.is_some_and(|it| it.stage == Stage::Over && !it.is_open);
        if is_over {
            self.ended_payments.insert(order);
        }
        // After the insertion above, the two differ only if the payment ended earlier and has since reopened.
        let is_stable = is_over == self.ended_payments.contains(&order);
        self.require(is_stable, order, "a final state has changed")?;
        Ok(is_over)
    }

    /// Releases, extends or confirms a recent hold, abandons a payment, or cancels an order.
    fn change_mind(&mut self) {
        let newest = self.holds.len().saturating_sub(6);
        let Some(hold) = self.pick_hold(newest) else {
            return;
        };
        let order = OrderId(self.next_id());
        let payment = reference(PARTNER_PAYMENT);
        let orders = self.started.iter().map(|(order, _)| OrderId(*order));
        let orders: Vec<_> = orders.chain(self.transfers.keys().copied().map(OrderId)).collect();
        match self.rng.random_range(0..5) {
            0 => {
                self.given_up.insert(hold.0);
                self.apply(Command::ReleaseHold { hold });
            }
            1 => {
                let ttl_ms = 90_000;
                self.apply(Command::ExtendHold { hold, ttl_ms });
            }
            2 => _ = self.apply(Command::ConfirmHold { hold, order, payment }),
            3 => {
                if let Some(&(order, _)) = self.started.last() {
                    self.given_up.insert(order);
                    self.apply(slow::payment_note(order, PaymentNote::Abandoned));
                }
            }
            _ => {
                if let Some(order) = self.pick(&orders)
                    && let Outcome::Done(_) = self.apply(Command::CancelOrder { order })
                {
                    self.given_up.insert(order.0);
                    self.log.push((order.0, Command::CancelOrder { order }));
                }
            }
        }
    }

    /// Refunds a charge that matches no order, as staff would.
    fn refund_unmatched(&mut self) {
        let unmatched = self.sale.unmatched_payments().next();
        let found = unmatched.and_then(|payment| {
            let mut charges = payment.charges.iter();
            let charge = charges.find(|charge| charge.disposition == ChargeDisposition::Unmatched)?;
            Some((payment.order, charge.reference.clone()))
        });
        if let Some((order, reference)) = found {
            self.apply(Command::RefundCharge { order, reference });
        }
    }

    /// Simulates a restart by encoding the sale as a snapshot and restoring it. The state must not change.
    fn restart(&mut self) -> Result<(), Violation> {
        let state = self.sale.export();
        let hash = state.hash();
        let state = chapters::read(&chapters::write(&state)).map_err(|error| error.to_string())?;
        self.sale = Sale::restore(state).map_err(|error| format!("not restored: {error}"))?;
        if self.sale.full_hash() == hash { Ok(()) } else { Err("the sale differs after a restore".to_owned()) }
    }

    fn check_invariants(&self) -> Result<(), Violation> {
        match invariants::check(&self.sale).first() {
            None => Ok(()),
            Some(violation) => Err(format!("{violation:?}")),
        }
    }

    /// Advances time until every message has arrived, every hold has ended and no payment work is due.
    fn settle_all(&mut self) -> Result<(), Violation> {
        self.resolve_disputes();
        while !self.debits.is_empty() {
            self.end_debit()?;
        }
        for _ in 0..200 {
            self.now_ms += 25 * 3_600_000;
            self.deliver_due()?;
            self.apply(Command::ExpireHolds);
            self.apply(Service::SweepOrders.into());
            self.resolve_stopped_refunds()?;
            if !self.sale.has_payments_due() && self.in_flight.is_empty() {
                return Ok(());
            }
            self.poll()?;
        }
        Err("payments never settle".to_owned())
    }
}
