//! Payments by seed: buyers who pay late, twice, too little or never, and a provider that tells of it often, late and in
//! any sequence. Some pay at another provider, whose names for charges are the same. The providers' books are kept here, and must agree with the sale when all is quiet.

use std::collections::{BTreeMap, BTreeSet};

use domain::command::{CategoryChoice, Command, HoldLine, PaymentReference, PlaceHold, Request};
use domain::ids::{BuyerId, ChannelId, HoldId, IdempotencyKey, OrderId, PartnerId};
use domain::order::OrderState;
use domain::outcome::Outcome;
use domain::price::Word;
use domain::sale::Due;
use domain::{ChargeDisposition, ChargeName, Money, Sale, invariants};
use rand::{RngExt as _, SeedableRng as _};

use crate::fuzz::samples::{self, START_MS};
use crate::layer1::{Draw, prices};

/// What a run came to, for whoever wants to know that it tried something.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Report {
    pub paid: u64,
    /// Paid after the hold had ended, with the same places.
    pub late: u64,
    pub refunded: u64,
    pub unmatched: u64,
    pub failed_refunds: u64,
}

impl Report {
    pub fn add(&mut self, other: Report) {
        self.paid += other.paid;
        self.late += other.late;
        self.refunded += other.refunded;
        self.unmatched += other.unmatched;
        self.failed_refunds += other.failed_refunds;
    }
}

/// What is wrong, in a sentence.
pub type Wrong = String;

/// Where most orders are paid, and where some are that should not be.
const PROVIDERS: [&str; 2] = ["sandbox", "other"];

/// The order, the provider, and its name for the money.
type Entry = (u128, &'static str, Vec<u8>);

/// Money that a provider has taken, in its own books.
#[derive(Clone, Debug)]
struct Taken {
    money: Money,
    /// Refunds that were made, by number, and did not come back.
    refunds: BTreeSet<u16>,
}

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
    /// News that is under way, by the time it arrives.
    news: Vec<(u64, Command<'static>)>,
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
        report: Report::default(),
    };
    till.sale.raise_level(3);
    till.ask(Command::SetPrices(prices::list(2, 2)));
    till.ask(Command::OpenSale);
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
            75..85 => self.settle(),
            85..93 => self.change_mind(),
            93..95 => _ = self.ask(Command::SetPrices(prices::list(self.now_ms as u8, 2))),
            95 => self.pay_for_nothing(),
            96 => self.now_ms += 120_000,
            97 => self.send_back(),
            _ => self.restart()?,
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
        let started = self.ask(Command::StartPayment {
            hold,
            order: OrderId(order),
            provider: word(PROVIDERS[0]),
        });
        if matches!(started, Outcome::Done(_)) {
            let due = self
                .sale
                .payment(OrderId(order))
                .map(|payment| payment.money);
            self.begun.push((order, due.unwrap_or_default()));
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
        self.take(order, money);
    }

    fn pay_for_nothing(&mut self) {
        let order = self.fresh();
        self.take(order, Money::new("EUR", 700));
    }

    /// A provider takes money and tells of it some times, mostly soon.
    fn take(&mut self, order: u128, money: Money) {
        let provider = PROVIDERS[usize::from(self.draw.random_range(0..12) == 0)];
        if self.closed.contains(&(order, provider)) {
            return;
        }
        let refunds = BTreeSet::new();
        let before = self.taken_by(order, provider).count();
        let name = format!("ch_{before}").into_bytes();
        self.books
            .insert((order, provider, name), Taken { money, refunds });
        // Most providers take no more once they have the price.
        let is_open = self.draw.random_range(0..4) == 0;
        if !is_open {
            self.closed.insert((order, provider));
        }
        // News say how the whole payment stands.
        let standing = self.standing(order, provider);
        for _ in 0..self.draw.random_range(0..4) {
            let within_ms = match self.draw.random_range(0..8) {
                0 => 24 * 3_600_000,
                1 => 90_000,
                _ => 3_000,
            };
            let at_ms = self.now_ms + self.draw.random_range(0..within_ms);
            let news = standing.iter().map(|command| (at_ms, command.clone()));
            self.news.extend(news);
        }
    }

    fn taken_by(
        &self,
        order: u128,
        provider: &'static str,
    ) -> impl Iterator<Item = (&Entry, &Taken)> {
        let from = (order, provider, Vec::new());
        let entries = self.books.range(from..);
        entries.take_while(move |((of, by, _), _)| (*of, *by) == (order, provider))
    }

    /// What a provider says of a payment.
    fn standing(&self, order: u128, provider: &'static str) -> Vec<Command<'static>> {
        let is_open = !self.closed.contains(&(order, provider));
        let taken = self.taken_by(order, provider);
        let mut told: Vec<_> = taken
            .map(|((_, _, name), taken)| Command::RecordCharge {
                order: OrderId(order),
                charge: Box::new(ChargeName {
                    provider: word(provider),
                    reference: reference(name),
                }),
                money: taken.money,
                is_open,
            })
            .collect();
        if told.is_empty() && !is_open {
            told.push(Command::ClosePayment {
                order: OrderId(order),
                provider: word(provider),
            });
        }
        told
    }

    /// What providers have sent arrives.
    fn hear(&mut self) -> Result<(), Wrong> {
        let now_ms = self.now_ms;
        let (due, later) = std::mem::take(&mut self.news)
            .into_iter()
            .partition(|(at_ms, _)| *at_ms <= now_ms);
        self.news = later;
        for (_, command) in due {
            self.tell(command)?;
        }
        Ok(())
    }

    /// Tells the sale what a provider says. Money that comes in time buys.
    fn tell(&mut self, command: Command<'static>) -> Result<(), Wrong> {
        let mut in_time = None;
        if let Command::RecordCharge { order, money, .. } = &command {
            // What is due at this moment comes before the news.
            self.ask(Command::ExpireHolds);
            let payment = self
                .sale
                .payment(*order)
                .filter(|payment| payment.money == *money);
            let holds = payment
                .is_some_and(|payment| payment.is_open && self.sale.hold(payment.hold).is_some());
            in_time = holds.then_some(*order);
        }
        let before = self.sale.counts().orders;
        let outcome = self.ask(command.clone());
        let has_bought = self.sale.counts().orders > before;
        self.report.late += u64::from(has_bought && in_time.is_none());
        if !matches!(outcome, Outcome::Done(_)) {
            return Err(format!("{command:?} is answered {outcome:?}"));
        }
        match in_time {
            Some(order) if self.sale.order(order).is_none() => {
                Err(format!("paid in time, and there is no order: {order:?}"))
            }
            _ => Ok(()),
        }
    }

    /// Does at the provider what the sale says is due there.
    fn settle(&mut self) {
        for due in self.sale.payments_due(self.now_ms, 50, |_, _| true) {
            let asked = |provider: &&&str| due.provider().is(provider);
            let Some(provider) = PROVIDERS.iter().find(asked) else {
                continue;
            };
            match &due {
                Due::Ask { order, is_over, .. } => self.answer((*order, provider), *is_over),
                Due::Refund {
                    order,
                    reference,
                    number,
                    ..
                } => self.refund((*order, provider), reference, *number),
            }
        }
    }

    fn answer(&mut self, (order, provider): (OrderId, &'static str), is_over: bool) {
        if is_over {
            self.closed.insert((order.0, provider));
        }
        let told = self.standing(order.0, provider).into_iter();
        self.news.extend(told.map(|command| (self.now_ms, command)));
    }

    fn refund(
        &mut self,
        (order, provider): (OrderId, &'static str),
        reference: &PaymentReference,
        number: u16,
    ) {
        let refunded = |is_done| Command::RecordRefund {
            order,
            charge: Box::new(ChargeName {
                provider: word(provider),
                reference: reference.clone(),
            }),
            number,
            is_done,
        };
        let drawn = self.draw.random_range(0..10);
        let later_ms = self.now_ms + self.draw.random_range(0..600_000);
        let entry = (order.0, provider, reference.as_bytes().to_vec());
        let Some(taken) = self.books.get_mut(&entry) else {
            return;
        };
        match drawn {
            // It does not answer.
            0 => {}
            1 => self.news.push((self.now_ms, refunded(false))),
            // It has sent the money, which comes back.
            2 => {
                self.news.push((self.now_ms, refunded(true)));
                self.news.push((later_ms, refunded(false)));
                self.report.failed_refunds += 1;
            }
            _ => {
                taken.refunds.insert(number);
                let times = 1 + usize::from(drawn == 3);
                let told = std::iter::repeat_n((self.now_ms, refunded(true)), times);
                self.news.extend(told);
            }
        }
    }

    fn change_mind(&mut self) {
        let newest = self.holds.len().saturating_sub(6);
        let Some(hold) = self.pick_hold(newest) else {
            return;
        };
        let order = OrderId(self.fresh());
        let payment = reference(OWN_WORD);
        let paid = self.begun.iter().map(|(order, _)| OrderId(*order));
        let paid: Vec<_> = paid.collect();
        match self.draw.random_range(0..4) {
            0 => _ = self.ask(Command::ReleaseHold { hold }),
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
            _ => {
                if let Some(order) = self.pick(&paid) {
                    self.ask(Command::CancelOrder { order });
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
        for _ in 0..200 {
            self.now_ms += 25 * 3_600_000;
            self.hear()?;
            self.ask(Command::ExpireHolds);
            if !self.sale.has_payments_due() && self.news.is_empty() {
                return Ok(());
            }
            self.settle();
        }
        Err("payments do not come to rest".to_owned())
    }

    /// The provider's books and the sale's say the same: what was taken pays for an order, went back, or is listed.
    fn compare(&mut self) -> Result<(), Wrong> {
        self.look()?;
        let lot = |(order, provider, name): &Entry| {
            let payment = self.sale.payment(OrderId(*order))?;
            let mut charges = payment.charges.iter();
            let charge = charges.find(|charge| {
                charge.reference.as_bytes() == name && payment.taker(charge).is(provider)
            })?;
            Some(charge.lot)
        };
        let mut paying = BTreeSet::new();
        for (entry, taken) in &self.books {
            let (order, provider, name) = entry;
            let lot = lot(entry);
            // News of it may never have come, and nobody waited for it.
            let order_now = self.sale.order(OrderId(*order));
            let pays = order_now.as_ref().is_some_and(|order| {
                order.state == OrderState::Paid && order.payment.as_bytes() == name.as_slice()
            });
            let pays = pays && lot == Some(ChargeDisposition::Pays);
            let is_listed = lot == Some(ChargeDisposition::Unmatched);
            let is_refunded = taken.refunds.len() == 1;
            // Nobody asks a provider that was not meant to be paid at.
            let is_waited_for =
                *provider == PROVIDERS[0] && self.begun.iter().any(|(begun, _)| begun == order);
            let is_unheard = lot.is_none() && !is_waited_for;
            let ends = [pays, is_listed, is_refunded, is_unheard];
            if taken.refunds.len() > 1 || ends.into_iter().filter(|ends| *ends).count() != 1 {
                let payment = self.sale.payment(OrderId(*order));
                return Err(format!(
                    "{} of {:?} at {provider}: pays, listed, refunded, unheard of: {ends:?}; {payment:?}",
                    String::from_utf8_lossy(name),
                    taken.money
                ));
            }
            self.report.refunded += u64::from(is_refunded);
            self.report.unmatched += u64::from(is_listed);
            if pays {
                let price = self.sale.price_of_order(OrderId(*order));
                let total = price.map_or(0, |priced| priced.price.total);
                if taken.money != Money::new("EUR", total) {
                    return Err(format!("{:?} pays for an order of {total}", taken.money));
                }
                paying.insert(*order);
                self.report.paid += 1;
            }
        }
        for order in self.sale.orders() {
            let is_by_word = order.payment.as_bytes() == OWN_WORD;
            if order.state == OrderState::Paid && !is_by_word && !paying.contains(&order.id.0) {
                let price = self.sale.price_of_order(order.id);
                if price.is_none_or(|priced| priced.price.total > 0) {
                    return Err(format!("nobody has paid for {order:?}"));
                }
            }
        }
        Ok(())
    }
}
