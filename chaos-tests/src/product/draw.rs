//! What a generator works with: the actors' state, random choices from it, and the script that it writes.

use std::cell::{Cell, RefCell};
use std::collections::VecDeque;
use std::sync::Arc;

use bytes::Bytes;
use onsale_actors::codec::record;
use onsale_core::hold_request::{HoldLine, PlaceHold};
use onsale_core::ids::{BuyerId, ChannelId, HoldId, IdempotencyKey, OrderId, SaleId, SeatRef};
use onsale_core::order::OrderState;
use onsale_core::orders::{ChargeName, Money};
use onsale_core::outcome::SeatRun;
use onsale_core::payment_reference::PaymentReference;
use onsale_core::price::{PurchaseOptions, ShortString};
use onsale_core::ticket::Ticket;
use onsale_domain::Sale;
use onsale_domain::command::{Command, Request};
use onsale_domain::holds::cart::CounterCart;
use onsale_domain::orders::till::{Method, Tender};
use onsale_domain::orders::vault::{Envelope, Tags};
use onsale_domain::sale::organiser::Organiser;
use rand::{RngExt as _, SeedableRng as _};

use super::Actors;
use super::fixture::{self, DATES, PARTNER, RULES, SEATS};
use super::oracle::Intent;
use crate::layer1::Rng;

/// Command records with their actors, to be sent one after another, whatever their outcomes. Scripts run concurrently.
pub type Script = VecDeque<(SaleId, Bytes)>;

/// What lasts from one draw to the next.
#[derive(Clone)]
pub struct Workload {
    rng: RefCell<Rng>,
    last_id: Cell<u64>,
    script: RefCell<Script>,
    pub intents: RefCell<Vec<Intent>>,
}

/// Methods take `&self`, so that a generator can draw the fields of a command where it sends it. They return `None` if
/// the state has nothing to choose from, which ends the script.
pub struct Draw<'a> {
    workload: &'a Workload,
    /// Possibly out of date, like any client's view.
    actors: &'a Actors,
    /// The actor that gets the commands, and its state.
    pub event: SaleId,
    pub sale: &'a Sale,
    pub now_ms: u64,
}

impl Workload {
    pub fn new(seed: u64) -> Workload {
        Workload {
            rng: Rng::seed_from_u64(seed ^ 0x7072_6f64_7563_7400).into(),
            // The other clients of a simulated cluster have lower numbers.
            last_id: Cell::new(1 << 48),
            script: RefCell::default(),
            intents: RefCell::default(),
        }
    }

    /// Runs a generator on a random date.
    pub fn draw(&self, actors: &Actors, now_ms: u64, generator: impl FnOnce(&Draw<'_>) -> Option<()>) -> Script {
        let event = DATES[self.rng.borrow_mut().random_range(0..DATES.len())];
        if let Some(sale) = actors.get(&event) {
            generator(&Draw { workload: self, actors, event, sale, now_ms });
        }
        self.script.take()
    }
}

impl<'a> Draw<'a> {
    /// Continues the script in another actor.
    pub fn at(&self, event: SaleId) -> Option<Draw<'a>> {
        let sale = self.actors.get(&event)?;
        Some(Draw { event, sale, ..*self })
    }

    pub fn organiser(&self) -> Option<(Draw<'a>, &'a Organiser)> {
        let draw = self.at(fixture::organiser())?;
        let organiser = draw.sale.organiser()?;
        Some((draw, organiser))
    }

    /// Appends a command to the script, if the log level allows it.
    pub fn send<'c>(&self, command: impl Into<Command<'c>>) -> Option<()> {
        let command = command.into();
        (command.level() <= self.sale.level()).then(|| {
            let key = self.id();
            let has_reference = (key as u64).is_multiple_of(3)
                && self.sale.has(onsale_core::features::Feature::PartnerReferences)
                && onsale_domain::sale::references::applies_to(&command);
            let mut bytes = encode(key, command);
            if has_reference {
                let referenced = record::with_reference(&bytes, &key.to_string());
                bytes = referenced.expect("the record is short").into();
            }
            let call = (self.event, bytes);
            self.workload.script.borrow_mut().push_back(call);
        })
    }

    pub(crate) fn intend(&self, intent: Intent) {
        self.workload.intents.borrow_mut().push(intent);
    }

    /// Returns a new UUIDv7.
    pub fn id(&self) -> u128 {
        let number = self.workload.last_id.get() + 1;
        self.workload.last_id.set(number);
        u128::from(self.now_ms) << 80 | 7 << 76 | 2 << 62 | u128::from(number)
    }

    pub fn below(&self, limit: u32) -> u32 {
        self.workload.rng.borrow_mut().random_range(0..limit)
    }

    pub fn one_in(&self, odds: u32) -> bool {
        self.below(odds) == 0
    }

    pub(crate) fn pick<T>(&self, items: impl IntoIterator<Item = T>) -> Option<T> {
        let mut items = Vec::from_iter(items);
        (!items.is_empty()).then(|| items.swap_remove(self.below(items.len() as u32) as usize))
    }

    pub fn hold(&self) -> Option<HoldId> {
        self.pick(self.sale.holds().map(|hold| hold.id))
    }

    /// Picks a paid order. It prefers recent ones, so that commands meet on the same order.
    pub fn order(&self) -> Option<OrderId> {
        let newest_first = (0..self.sale.orders_placed()).rev();
        let orders = newest_first.filter_map(|number| self.sale.order(self.sale.nth_order(number)?));
        let paid = orders.filter(|it| it.state == OrderState::Paid);
        self.pick(paid.map(|it| it.id).take(self.pick([3, 20])?))
    }

    pub fn ticket(&self) -> Option<Ticket> {
        self.pick(self.sale.tickets(self.order()?).ok()?)
    }

    /// Selects the first ticket of an order, or all of them.
    pub(crate) fn places(&self) -> Vec<u16> {
        Vec::from_iter(self.one_in(2).then_some(0))
    }

    pub(crate) fn single_seat(&self) -> SeatRun {
        SeatRun { count: 1, ..self.seats() }
    }

    pub fn seats(&self) -> SeatRun {
        let count = 1 + self.below(2) as u16;
        if self.one_in(3) { SeatRun { section: 0, count, first: self.below(SEATS - 1) } } else { standing(count) }
    }

    /// Enters a promo code half of the time. Before the organiser exists, nothing would enforce the shared limits.
    pub fn options(&self) -> PurchaseOptions {
        let is_shared = !self.sale.extensions().shares.is_empty();
        let code = self.pick(RULES).filter(|_| is_shared && self.one_in(2));
        PurchaseOptions { codes: Vec::from_iter(code.map(word)), ..PurchaseOptions::default() }
    }

    pub(crate) fn person(&self) -> Arc<Envelope> {
        let fingerprint = self.id();
        let tags =
            Tags { name: fingerprint as _, mail: fingerprint as _, document: fingerprint as _, ..Tags::default() };
        Arc::new(Envelope { master: 1, key: vec![2], sealed: fingerprint.to_be_bytes().into(), fingerprint, tags })
    }

    /// Returns answers for an order and its first ticket.
    pub fn answers(&self) -> Vec<(u16, Arc<Envelope>)> {
        let mut envelope = Envelope::clone(&self.person());
        envelope.tags = Tags::default();
        envelope.tags.answers_at = Some(0);
        vec![(0, Arc::new(envelope.clone())), (1, Arc::new(envelope))]
    }

    /// Never uses `Method::Other`, by which the oracle recognises the credit of an exchange.
    pub(crate) fn tender(&self) -> Tender {
        let sessions = self.organiser().into_iter().flat_map(|(_, it)| it.tills.sessions());
        Tender {
            clerk: "clerk".into(),
            seller: PARTNER,
            session: sessions.last().map_or(0, |it| it.id),
            method: if self.one_in(2) { Method::Cash } else { Method::Card },
            tendered: 0,
            defers_refund: self.one_in(3),
        }
    }

    pub(crate) fn place_hold(&self, options: &PurchaseOptions) -> Option<HoldId> {
        let hold = HoldId(self.id());
        self.hold_seats(hold, self.seats(), options).map(|()| hold)
    }

    pub(crate) fn hold_seats(&self, hold: HoldId, seats: SeatRun, options: &PurchaseOptions) -> Option<()> {
        let cart = cart(seats);
        self.send(Command::PlaceHold(PlaceHold {
            hold,
            buyer: BuyerId(hold.0),
            ttl_ms: 0,
            lines: &cart.lines,
            seats: &cart.seats,
            sections: &[],
            token: None,
            options: Some(options).filter(|it| **it != PurchaseOptions::default()),
        }))
    }

    pub(crate) fn confirm(&self, hold: HoldId) -> Option<OrderId> {
        let (order, payment) = (OrderId(self.id()), reference());
        self.send(Command::ConfirmHold { hold, order, payment })?;
        Some(order)
    }

    pub(crate) fn record_charge(&self, order: OrderId, money: Money) -> Option<()> {
        self.send(Command::RecordCharge { order, charge: Box::new(charge()), money, is_open: false })
    }
}

pub fn encode(key: u128, command: Command<'_>) -> Bytes {
    let request = Request { partner: PARTNER, channel: ChannelId(1), key: IdempotencyKey(key), hash: 0, command };
    let mut bytes = Vec::new();
    let is_encoded = record::encode(&request, &mut bytes).is_ok();
    assert!(is_encoded, "cannot encode {request:?}");
    bytes.into()
}

pub fn standing(count: u16) -> SeatRun {
    SeatRun { section: 1, count, first: 0 }
}

pub(crate) fn cart(SeatRun { section, count, first }: SeatRun) -> CounterCart {
    let mut cart = CounterCart::default();
    if section == 0 {
        cart.lines.push(HoldLine::Seats { count });
        cart.seats.extend((first..first + u32::from(count)).map(|seat| SeatRef { section, seat }));
    } else {
        let quantity = count;
        cart.lines.push(HoldLine::General { section, quantity });
    }
    cart
}

pub(crate) fn word(text: &str) -> ShortString {
    ShortString::new(text).expect("a short word")
}

/// No node knows this provider, so only the generators answer for it.
pub fn provider() -> ShortString {
    word("scripted")
}

pub fn reference() -> PaymentReference {
    PaymentReference::new(b"paid").expect("a short reference")
}

pub(crate) fn charge() -> ChargeName {
    ChargeName { provider: provider(), reference: reference() }
}
