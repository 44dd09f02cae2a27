//! A fixture that builds a sale from the seating plan, price list and policy of an example in `config/`.
//!
//! After each command, it checks all invariants and restores the sale from its exported state, as after a crash.

use std::sync::Arc;

use onsale_core::check_in::Scan;
use onsale_core::hold_request::{CategoryChoice, HoldLine, PlaceHold};
use onsale_core::ids::{BuyerId, ChannelId, HoldId, IdempotencyKey, OrderId, SeatRef};
use onsale_core::orders::Deal;
use onsale_core::outcome::{Outcome, SeatRun, SeatRuns};
use onsale_core::payment_reference::PaymentReference;
use onsale_core::price::{PurchaseOptions, ShortString, TicketChoice};
use onsale_core::rejection::Rejection;
use onsale_core::rules::SaleRules;
use onsale_domain::Sale;
use onsale_domain::command::{Command, Request, Service};
use onsale_domain::event::policy::Policy;
use onsale_domain::exchanges::make_deal::{MakeDeal, Payer};
use onsale_domain::sale::invariants;
use onsale_prices::policy::PolicyContext;

use crate::policy::shop::{NEWEST_LEVEL, PARTNER, parse_time};

pub fn file(directory: &str, example: &str) -> String {
    let path = format!("{}/../../config/{directory}/{example}.toml", env!("CARGO_MANIFEST_DIR"));
    std::fs::read_to_string(path).unwrap()
}

pub fn at(text: &str) -> u64 {
    parse_time(text).unwrap() as u64
}

/// One line of a hold.
#[derive(Clone, Debug)]
pub enum BasketItem {
    /// A section and a quantity.
    Standing(u16, u16),
    /// A section and seat numbers.
    Seats(u16, std::ops::Range<u32>),
    /// A quantity of adjacent seats, and the sections to search (all, if empty).
    Best(u16, Vec<u16>),
    /// A quantity of seats that need not be adjacent.
    Split(u16),
}

#[derive(Clone)]
pub struct TestEvent {
    pub sale: Sale,
    pub now_ms: u64,
    pub channel: u16,
    pub buyer: u128,
    pub trip: Option<(&'static str, &'static str)>,
    /// The ticket type of new holds.
    pub kind: &'static str,
    /// Whether to check and restore the sale after each command. Long simulations turn this off.
    pub is_checked: bool,
    context: PolicyContext,
    last_id: u64,
}

impl TestEvent {
    pub fn example(name: &str, rules: SaleRules, now: &str) -> TestEvent {
        let (sketch, policy) = (file("plans", name), file("policies", name));
        TestEvent::new(name, &sketch, &policy, rules, now)
    }

    /// Creates a sale with the prices of example `name`, and a custom policy and sketch (a seating plan in TOML).
    pub fn new(name: &str, sketch: &str, policy: &str, rules: SaleRules, now: &str) -> TestEvent {
        TestEvent::at_level(NEWEST_LEVEL, name, sketch, policy, rules, now)
    }

    /// Like `new`, with a given log level.
    pub fn at_level(level: u32, name: &str, sketch: &str, policy: &str, rules: SaleRules, now: &str) -> TestEvent {
        let document = onsale_plan::to_plan_json(sketch.into()).unwrap();
        let onsale_plan::Imported { venue, seat_map: map, .. } =
            onsale_plan::read(&document, &onsale_plan::Options::default()).unwrap();
        let categories: Vec<&str> = map.categories.iter().map(|it| it.name.as_str()).collect();
        let sections: Vec<&str> = map.sections.iter().map(|it| it.name.as_str()).collect();
        let layout = onsale_prices::Event { categories: &categories, sections: &sections, starts_at_ms: None };
        let (list, _) = onsale_prices::PriceList::read(&file("prices", name), parse_time)
            .unwrap()
            .for_event(&layout, &onsale_plan::slots::starts(&map));
        let seats = map.sections.iter().map(|it| it.rows.iter().map(|row| row.seats.len() as u32).sum());
        let context = PolicyContext {
            currency: onsale_prices::Currency::from_code("EUR"),
            types: list.types.iter().map(|kind| kind.id.clone()).collect(),
            sections: sections.iter().map(|name| (*name).to_owned()).collect(),
            seats: seats.map(|seats: u32| (seats > 0).then_some(seats)).collect(),
            partners: vec![(PARTNER, "Shop".into())],
            starts_at_ms: at("2083-07-09T12:00+02:00"),
            ..PolicyContext::default()
        };
        let sale = Sale::new(&venue, rules, 1, level).unwrap();
        let mut event = TestEvent {
            sale,
            now_ms: at(now),
            channel: 1,
            buyer: 1,
            trip: None,
            kind: "",
            is_checked: true,
            context,
            last_id: 0,
        };
        let source = String::new();
        event.run(Command::SetPrices(Arc::new(onsale_core::orders::PriceList { list, source })));
        event.set_policy(policy).unwrap();
        event
    }

    pub fn open(mut self) -> TestEvent {
        self.run(Command::OpenSale);
        self
    }

    pub fn parse_policy(&self, policy: &str) -> Result<Policy, String> {
        let starts = onsale_prices::SlotStart::from_names(&self.context.sections);
        onsale_prices::policy::read(policy, &self.context, &starts, parse_time)
            .map(|(policy, ..)| policy)
            .map_err(|errors| errors.to_string())
    }

    pub fn set_policy(&mut self, policy: &str) -> Result<SeatRuns, Rejection> {
        let starts = onsale_prices::SlotStart::from_names(&self.context.sections);
        let (policy, options, _) = onsale_prices::policy::read(policy, &self.context, &starts, parse_time).unwrap();
        self.apply(Service::for_policy(Arc::new(policy), options))
    }

    pub fn section_names(&self) -> &[String] {
        &self.context.sections
    }

    pub fn section(&self, name: &str) -> u16 {
        let at = self.context.sections.iter().position(|it| it == name);
        at.unwrap_or_else(|| panic!("{name} is not in {:?}", self.context.sections)) as u16
    }

    pub fn standing(&self, name: &str, count: u16) -> BasketItem {
        BasketItem::Standing(self.section(name), count)
    }

    /// Returns a run for each section name and count, starting at the section's first seat.
    pub fn runs(&self, places: &[(&str, u16)]) -> Vec<SeatRun> {
        let run = |(name, count): &(&str, u16)| SeatRun { section: self.section(name), count: *count, first: 0 };
        places.iter().map(run).collect()
    }

    /// Returns how many tickets of a section are available to the current channel.
    pub fn left(&self, name: &str) -> u32 {
        let all = self.sale.availability(ChannelId(self.channel), None, self.now_ms);
        all[usize::from(self.section(name))].tickets
    }

    pub fn next_id(&mut self) -> u128 {
        self.last_id += 1;
        self.last_id.into()
    }

    /// Applies a command that must succeed.
    #[track_caller]
    pub fn run<'a>(&mut self, command: impl Into<Command<'a>>) {
        self.apply(command).unwrap();
    }

    pub fn apply<'a>(&mut self, command: impl Into<Command<'a>>) -> Result<SeatRuns, Rejection> {
        let request = Request {
            partner: PARTNER,
            channel: ChannelId(self.channel),
            // The key has the layout of a UUIDv7: time, version, unique bits.
            key: IdempotencyKey(u128::from(self.now_ms) << 80 | 7 << 76 | self.next_id()),
            hash: 0,
            command: command.into(),
        };
        // `early_rejection` predicts a rejection without applying the command. Any prediction must be right.
        let predicted = self.is_checked.then(|| self.sale.early_rejection(&request, self.now_ms));
        let outcome = self.sale.apply(self.now_ms, &request, &mut Vec::new());
        if self.is_checked {
            if let Some(reason) = predicted.flatten() {
                assert_eq!(outcome, Outcome::Rejected(reason));
            }
            assert_eq!(invariants::check(&self.sale), []);
            self.sale = Sale::restore(self.sale.export()).unwrap();
        }
        match outcome {
            Outcome::Done(done) => Ok(done.seats),
            Outcome::Rejected(reason) => Err(reason),
        }
    }

    pub fn hold(&mut self, items: &[BasketItem]) -> Result<HoldId, Rejection> {
        let (mut lines, mut seats, mut sections, mut count) = (Vec::new(), Vec::new(), Vec::new(), 0);
        let best = |quantity, section_count, split| HoldLine::BestAvailable {
            quantity,
            category: CategoryChoice::Any,
            section_count,
            accessible: false,
            split,
        };
        for item in items.iter().cloned() {
            let (line, tickets) = match item {
                BasketItem::Standing(section, quantity) => (HoldLine::General { section, quantity }, quantity),
                BasketItem::Seats(section, numbers) => {
                    let count = numbers.len() as u16;
                    seats.extend(numbers.map(|seat| SeatRef { section, seat }));
                    (HoldLine::Seats { count }, count)
                }
                BasketItem::Best(quantity, only_in) => {
                    sections.extend(&only_in);
                    (best(quantity, only_in.len() as u16, false), quantity)
                }
                BasketItem::Split(quantity) => (best(quantity, 0, true), quantity),
            };
            lines.push(line);
            count += tickets;
        }
        let word = |text| ShortString::new(text).unwrap();
        let options = PurchaseOptions {
            tickets: vec![TicketChoice { kind: word(self.kind), count }],
            trip: self.trip.map(|(from, to)| (word(from), word(to))),
            ..PurchaseOptions::default()
        };
        let hold = HoldId(self.next_id());
        let place = PlaceHold {
            hold,
            buyer: BuyerId(self.buyer),
            ttl_ms: 0,
            lines: &lines,
            seats: &seats,
            sections: &sections,
            token: None,
            options: Some(&options),
        };
        self.apply(Command::PlaceHold(place)).map(|_| hold)
    }

    pub fn confirm(&mut self, hold: HoldId) -> Result<OrderId, Rejection> {
        let order = OrderId(self.next_id());
        let payment = PaymentReference::new(b"cash").unwrap();
        self.apply(Command::ConfirmHold { hold, order, payment }).map(|_| order)
    }

    pub fn buy(&mut self, items: &[BasketItem]) -> Result<OrderId, Rejection> {
        let hold = self.hold(items)?;
        self.confirm(hold)
    }

    pub fn total(&self, order: OrderId) -> i64 {
        self.sale.price_of_order(order).unwrap().price.total
    }

    /// Returns the tickets at `places` (all, if empty) under the policy. The result is the amount refunded.
    pub fn refund(&mut self, order: OrderId, places: &[u16]) -> Result<i64, Rejection> {
        // `returned` is the order's refunds so far.
        let returned = |sale: &Sale| sale.after_sale_record(order).map_or(0, |record| record.returned);
        let (before, places) = (returned(&self.sale), places.to_vec());
        self.apply(Service::ReturnTickets { order, places, refund_least: 0 })?;
        Ok(returned(&self.sale) - before)
    }

    /// Makes a deal, such as an exchange or a resale. The partner collects any amount due.
    pub fn deal(&mut self, deal: Deal, hold: Option<HoldId>) -> Result<OrderId, Rejection> {
        let order = OrderId(self.next_id());
        let ask = MakeDeal {
            order,
            hold: hold.unwrap_or(HoldId(order.0)),
            buyer: BuyerId(self.buyer),
            deal,
            payer: Payer::Partner { reference: PaymentReference::new(b"cash").unwrap(), most: i64::MAX },
        };
        self.apply(Service::MakeDeal { params: ask }).map(|_| order)
    }

    /// Scans the nth ticket of an order at a gate, and returns whether it is admitted.
    pub fn enters(&mut self, order: OrderId, nth: usize, gate: &str, when: &str) -> bool {
        self.now_ms = at(when);
        let ticket = self.sale.tickets(order).unwrap()[nth];
        let scan = Scan { id: self.next_id() as u64, gate: gate.into(), ..Scan::default() };
        let (ticket, generation) = (ticket.number, ticket.generation);
        self.apply(Service::RecordScan { ticket, generation, scan }).is_ok()
    }
}
