//! Payments by seed. Buyers pay late, slowly, twice, too little or never. Providers refund, refuse and decide disputes, and
//! report all of it late, repeatedly and in any order. Their books are kept here, and must equal the ledger in the end.
//!
//! Some buyers pay at a second provider, whose names for charges are the same. Every fourth seed allows no slow payments.

mod audit;
mod provider;
mod slow;

use std::collections::{BTreeMap, BTreeSet};

use actors::codec::snapshot::chapters;
use domain::command::{
    CategoryChoice, Command, HoldLine, PaymentNote, PaymentReference, PlaceHold, Request, Service,
};
use domain::ids::{BuyerId, ChannelId, HoldId, IdempotencyKey, OrderId, PartnerId};
use domain::outcome::Outcome;
use domain::price::Word;
use domain::{ChargeDisposition, Feature, Money, Payment, Sale, Stage, invariants};
use rand::{RngExt as _, SeedableRng as _};

use self::provider::{Entry, Taken};
use crate::fuzz::samples::{self, START_MS};
use crate::layer1::{Draw, prices};

/// The number of times that each case occurred.
pub type Report = BTreeMap<&'static str, u64>;

/// What is wrong, in a sentence.
pub type Wrong = String;

/// Where most orders are paid, and where some are that should not be.
const PROVIDERS: [&str; 2] = ["sandbox", "other"];

struct Till {
    sale: Sale,
    draw: Draw,
    now_ms: u64,
    asked: u64,
    /// Holds that were placed, with their buyers.
    holds: Vec<u128>,
    /// Orders that wait for money, and what they cost.
    begun: Vec<(u128, Money)>,
    books: BTreeMap<Entry, Taken>,
    /// Orders for which a provider takes no money any more.
    closed: BTreeSet<(u128, &'static str)>,
    /// Messages that are under way, each with its arrival time and its order.
    news: Vec<(u64, u128, Vec<Command<'static>>)>,
    /// What has arrived, to explain a failure.
    heard: Vec<(u128, Command<'static>)>,
    /// The debits that are pending at the provider.
    debits: BTreeMap<u128, Money>,
    /// Orders whose debit was reported while their hold was waiting.
    promised: BTreeSet<u128>,
    /// The money in the bank account for each order that is paid by transfer.
    transfers: BTreeMap<u128, i64>,
    /// The holds that buyers released, and the orders that they abandoned or cancelled.
    given_up: BTreeSet<u128>,
    /// The payments that were seen in the state that the API calls `OVER`.
    over: BTreeSet<u128>,
    report: Report,
}

const PARTNER: PartnerId = PartnerId(1);
const OWN_WORD: &[u8] = b"own";

/// Runs a seed over so many steps.
pub fn run(seed: u64, steps: usize) -> Result<Report, Wrong> {
    let mut till = Till {
        sale: samples::sale(),
        draw: Draw::seed_from_u64(seed),
        now_ms: START_MS,
        asked: 0,
        holds: Vec::new(),
        begun: Vec::new(),
        books: BTreeMap::new(),
        closed: BTreeSet::new(),
        news: Vec::new(),
        heard: Vec::new(),
        debits: BTreeMap::new(),
        promised: BTreeSet::new(),
        transfers: BTreeMap::new(),
        given_up: BTreeSet::new(),
        over: BTreeSet::new(),
        report: Report::default(),
    };
    till.sale.raise_level(Feature::HIGHEST_LEVEL);
    till.ask(Command::SetPrices(prices::list(2, 2)));
    till.ask(Command::OpenSale);
    if !seed.is_multiple_of(4) {
        let policy = slow::policy();
        till.tell(0, Service::SetPolicy { policy }.into())?;
    }
    for step in 0..steps {
        till.step()?;
        if step % 32 == 0 {
            till.look()?;
        }
    }
    till.come_to_rest()?;
    till.compare()?;
    Ok(till.report)
}

fn reference(text: &[u8]) -> PaymentReference {
    PaymentReference::new(text).unwrap_or_default()
}

fn word(text: &str) -> Word {
    Word::new(text).unwrap_or_default()
}

impl Till {
    fn ask(&mut self, command: Command<'_>) -> Outcome {
        self.asked += 1;
        let request = Request {
            partner: PARTNER,
            channel: ChannelId(1),
            key: IdempotencyKey(u128::from(self.now_ms) << 80 | 7 << 76 | u128::from(self.asked)),
            hash: self.asked,
            command,
        };
        self.sale.apply(self.now_ms, &request, &mut Vec::new())
    }

    fn count(&mut self, case: &'static str, has_occurred: bool) {
        *self.report.entry(case).or_default() += u64::from(has_occurred);
    }

    fn fresh(&mut self) -> u128 {
        self.asked += 1;
        u128::from(self.asked)
    }

    fn pick<T: Clone>(&mut self, of: &[T]) -> Option<T> {
        match of.len() {
            0 => None,
            len => of.get(self.draw.random_range(0..len)).cloned(),
        }
    }

    fn pick_begun(&mut self, from: usize) -> Option<(u128, Money)> {
        let at = self.draw.random_range(from..self.begun.len().max(from + 1));
        self.begun.get(at).copied()
    }

    fn pick_hold(&mut self, from: usize) -> Option<HoldId> {
        let at = self.draw.random_range(from..self.holds.len().max(from + 1));
        self.holds.get(at).copied().map(HoldId)
    }

    fn step(&mut self) -> Result<(), Wrong> {
        self.now_ms += self.draw.random_range(0..4_000);
        self.hear()?;
        match self.draw.random_range(0..100) {
            0..25 => self.hold(),
            25..50 => self.begin(),
            50..75 => self.pay(),
            75..85 => self.settle()?,
            85..93 => self.change_mind(),
            93..95 => _ = self.ask(Command::SetPrices(prices::list(self.now_ms as u8, 2))),
            95 => self.pay_for_nothing(),
            96 if self.asked.is_multiple_of(4) => {
                let (since_ms, to_ms) = (self.now_ms - 60_000, self.now_ms + 120_000);
                self.ask(Service::SkipGap { since_ms, to_ms }.into());
                self.now_ms = to_ms;
            }
            96 => self.now_ms += 120_000,
            97 => self.send_back(),
            _ => self.restart()?,
        }
        match self.draw.random_range(0..100) {
            0..14 => self.interfere(),
            14..16 => self.end_debit()?,
            16..19 => self.transfer(),
            19..22 => self.resolve_stops()?,
            _ => {}
        }
        Ok(())
    }

    fn hold(&mut self) {
        let hold = self.fresh();
        let quantity = self.draw.random_range(1..=3);
        let lines = match self.draw.random_range(0..4) {
            0 => [HoldLine::General {
                section: 1,
                quantity,
            }],
            _ => [HoldLine::BestAvailable {
                quantity,
                category: CategoryChoice::Any,
                section_count: 0,
                accessible: false,
                split: true,
            }],
        };
        let buyer = BuyerId(self.draw.random_range(1..40));
        let placed = self.ask(Command::PlaceHold(PlaceHold {
            hold: HoldId(hold),
            buyer,
            ttl_ms: 60_000,
            lines: &lines,
            seats: &[],
            sections: &[],
            token: None,
            wishes: None,
        }));
        if matches!(placed, Outcome::Done(_)) {
            self.holds.push(hold);
        }
    }

    fn begin(&mut self) {
        let Some(hold) = self.pick_hold(0) else {
            return;
        };
        let order = self.fresh();
        let is_transfer = self.draw.random_bool(0.12);
        let started = self.ask(Command::StartPayment {
            hold,
            order: OrderId(order),
            provider: word(if is_transfer {
                Payment::BANK_TRANSFER
            } else {
                PROVIDERS[0]
            }),
        });
        if matches!(started, Outcome::Done(_)) {
            let due = self
                .sale
                .payment(OrderId(order))
                .map(|payment| payment.money);
            if is_transfer {
                self.transfers.extend(due.map(|_| (order, 0)));
            } else {
                self.begun.push((order, due.unwrap_or_default()));
            }
        }
    }

    /// A buyer pays, perhaps again, and not always what was asked for.
    fn pay(&mut self) {
        let newest = self.begun.len().saturating_sub(8);
        let Some((order, due)) = self.pick_begun(newest) else {
            return;
        };
        let money = match self.draw.random_range(0..20) {
            0 => Money {
                amount: due.amount - 1,
                ..due
            },
            1 => Money {
                currency: *b"CHF",
                ..due
            },
            _ => due,
        };
        match self.draw.random_range(0..12) {
            0 => self.take(order, PROVIDERS[1], money),
            _ if self.debits.contains_key(&order) => {}
            1..4 => self.start_debit(order, money),
            _ => self.take(order, PROVIDERS[0], money),
        }
    }

    fn pay_for_nothing(&mut self) {
        let order = self.fresh();
        self.take(order, PROVIDERS[0], Money::new("EUR", 700));
    }

    /// Delivers the messages whose time has come.
    fn hear(&mut self) -> Result<(), Wrong> {
        let mut due = Vec::from_iter(self.news.extract_if(.., |it| it.0 <= self.now_ms));
        due.sort_by_key(|it| it.0);
        for (_, order, commands) in due {
            // What is due at this moment comes before the message.
            self.ask(Command::ExpireHolds);
            for command in commands {
                self.tell(order, command)?;
            }
        }
        Ok(())
    }

    /// Applies a command that must be accepted. Money that comes in time buys, and a payment that is over stays over.
    fn tell(&mut self, order: u128, command: Command<'static>) -> Result<(), Wrong> {
        let was_over = self.check_finality(order)?;
        let payment = self.sale.payment(OrderId(order));
        let waiting = payment.filter(|it| {
            it.is_open && self.sale.hold(it.hold).is_some() && !self.given_up.contains(&order)
        });
        let is_waiting = waiting.is_some();
        let must_buy = matches!(&command, Command::RecordCharge { money, .. } if waiting.is_some_and(|it| it.money == *money));
        if waiting.is_some_and(Payment::allows_slow) && command == slow::pending(order) {
            self.promised.insert(order);
        }
        let charges = |sale: &Sale| sale.payment(OrderId(order)).map(|it| it.charges.len());
        let before = (self.sale.counts().orders, charges(&self.sale));
        let outcome = self.ask(command.clone());
        self.heard.push((order, command));
        if !matches!(outcome, Outcome::Done(_)) {
            return self.require(false, order, &format!("the answer is {outcome:?}"));
        }
        self.count(
            "paid late",
            self.sale.counts().orders > before.0 && !is_waiting,
        );
        self.count(
            "money after the end",
            was_over && charges(&self.sale) > before.1,
        );
        self.check_finality(order)?;
        self.require(
            self.sale.books().imbalance() == 0,
            order,
            "the ledger is unbalanced",
        )?;
        self.require(
            !must_buy || self.sale.order(OrderId(order)).is_some(),
            order,
            "it was paid in time, and there is no order",
        )
    }

    /// Returns whether a payment is over.
    fn check_finality(&mut self, order: u128) -> Result<bool, Wrong> {
        let payment = self.sale.payment(OrderId(order));
        let is_over = payment.is_some_and(|it| it.stage == Stage::Over && !it.is_open);
        self.over.extend(is_over.then_some(order));
        self.require(
            is_over == self.over.contains(&order),
            order,
            "a final state has changed",
        )?;
        Ok(is_over)
    }

    fn change_mind(&mut self) {
        let newest = self.holds.len().saturating_sub(6);
        let Some(hold) = self.pick_hold(newest) else {
            return;
        };
        let order = OrderId(self.fresh());
        let payment = reference(OWN_WORD);
        let paid = self.begun.iter().map(|(order, _)| OrderId(*order));
        let paid: Vec<_> = paid
            .chain(self.transfers.keys().copied().map(OrderId))
            .collect();
        match self.draw.random_range(0..5) {
            0 => {
                self.given_up.insert(hold.0);
                self.ask(Command::ReleaseHold { hold });
            }
            1 => {
                _ = self.ask(Command::ExtendHold {
                    hold,
                    ttl_ms: 90_000,
                })
            }
            2 => {
                _ = self.ask(Command::ConfirmHold {
                    hold,
                    order,
                    payment,
                })
            }
            3 => {
                if let Some(&(order, _)) = self.begun.last() {
                    self.given_up.insert(order);
                    self.ask(slow::note(order, PaymentNote::Abandoned));
                }
            }
            _ => {
                if let Some(order) = self.pick(&paid)
                    && let Outcome::Done(_) = self.ask(Command::CancelOrder { order })
                {
                    self.given_up.insert(order.0);
                    self.heard.push((order.0, Command::CancelOrder { order }));
                }
            }
        }
    }

    /// Somebody has looked at money that fits nothing.
    fn send_back(&mut self) {
        let unmatched = self.sale.unmatched_payments().next();
        let found = unmatched.and_then(|payment| {
            let mut charges = payment.charges.iter();
            let charge = charges.find(|charge| charge.lot == ChargeDisposition::Unmatched)?;
            Some((payment.order, charge.reference.clone()))
        });
        if let Some((order, reference)) = found {
            self.ask(Command::RefundCharge { order, reference });
        }
    }

    fn restart(&mut self) -> Result<(), Wrong> {
        let state = self.sale.export();
        let hash = state.hash();
        let state = chapters::read(&chapters::write(&state)).map_err(|fault| fault.to_string())?;
        self.sale = Sale::restore(state).map_err(|fault| format!("not restored: {fault}"))?;
        match self.sale.full_hash() == hash {
            true => Ok(()),
            false => Err("restored, it is another sale".to_owned()),
        }
    }

    fn look(&self) -> Result<(), Wrong> {
        match invariants::check(&self.sale).first() {
            None => Ok(()),
            Some(violation) => Err(format!("{violation:?}")),
        }
    }

    /// All news arrives, all holds end, and providers do what is due.
    fn come_to_rest(&mut self) -> Result<(), Wrong> {
        self.decide_disputes();
        while !self.debits.is_empty() {
            self.end_debit()?;
        }
        for _ in 0..200 {
            self.now_ms += 25 * 3_600_000;
            self.hear()?;
            self.ask(Command::ExpireHolds);
            self.ask(Service::SweepOrders.into());
            self.resolve_stops()?;
            if !self.sale.has_payments_due() && self.news.is_empty() {
                return Ok(());
            }
            self.settle()?;
        }
        Err("payments do not come to rest".to_owned())
    }
}
