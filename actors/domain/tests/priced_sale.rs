//! Tests the versions of a sale's price list, its validation, and the reports that read prices. The scripts in
//! `tests/scripts` test what holds cost.
//!
//! Amounts are in cents. A `Rule` is a discount, and its `Limits` say who may use it and how often.

// The purity lints are meant for the library.
#![allow(clippy::disallowed_macros)]

use std::sync::Arc;

use onsale_core::features::Feature;
use onsale_core::hold_request::{HoldLine, PlaceHold};
use onsale_core::ids::{BuyerId, ChannelId, HoldId, IdempotencyKey, OrderId, PartnerId, SeatRef};
use onsale_core::orders::PriceList;
use onsale_core::outcome::{Outcome, SeatRun, SeatRuns};
use onsale_core::payment_reference::PaymentReference;
use onsale_core::price::{
    Audience, Fee, FeePer, Kind, Limits, List, Price, PriceLocation, PurchaseOptions, Rule, ShortString, TaxRounding,
    TaxRoundingLevel, Taxes, Terms, TicketChoice, TicketType,
};
use onsale_core::rejection::Rejection;
use onsale_core::rules::SaleRules;
use onsale_core::venue::{RowPlan, SeatPlan, SectionPlan, Venue};
use onsale_domain::Sale;
use onsale_domain::command::{Command, Request};
use onsale_domain::event::QuoteQuery;
use onsale_domain::sale::invariants;

mod digest;

const ADULT: u16 = 0;
const CHILD: u16 = 1;
/// A seat in the more expensive row.
const FRONT: PriceLocation = PriceLocation { category: 0, section: Some(0) };

/// Returns two rows of ten seats and a standing section. The second row is in the cheaper category.
fn venue() -> Venue {
    let row = |category| RowPlan { seats: (0..10).map(|x| SeatPlan { x, category, ..SeatPlan::default() }).collect() };
    let seated = SectionPlan::Seated { focal_x: 5, focal_y: 0, rows: vec![row(0), row(1)] };
    let general = SectionPlan::General { capacity: 50, category: 1 };
    Venue { sections: vec![seated, general] }
}

fn rule(kind: Kind) -> Rule {
    Rule {
        kind,
        types: vec![],
        sections: vec![],
        misses_slot: false,
        add_on_slots: None,
        from_ms: 0,
        until_ms: 0,
        min_count: 0,
        min_total: 0,
        best_of: None,
        gives_rest: false,
        tickets_per_use: None,
    }
}

fn limits(id: &str) -> Limits {
    Limits {
        id: id.into(),
        audience: Audience::default(),
        budget: None,
        uses: None,
        uses_per_buyer: None,
        reopens: true,
    }
}

/// Adults pay 60.00 or 40.00 and children half, including 7% tax. Each ticket adds a fee of 2.00.
fn list(rules: Vec<(Rule, Limits)>) -> List {
    let kind = |id: &str| TicketType {
        id: id.into(),
        names: vec![],
        tax_ppm: 70_000,
        most: 0,
        from_ms: 0,
        until_ms: 0,
        audience: Audience::default(),
        pay_up_to: None,
    };
    let (rules, limits) = rules.into_iter().unzip();
    List {
        presale_until_ms: 0,
        currency: "EUR".into(),
        decimals: 2,
        taxes: Taxes { included: true, per: TaxRoundingLevel::Rate, round: TaxRounding::HalfUp },
        types: vec![kind("Adult"), kind("child")],
        prices: vec![vec![Some(6_000), Some(3_000)], vec![Some(4_000), Some(2_000)]],
        fees: vec![Fee {
            name: "Booking".into(),
            amount: 200,
            per: FeePer::Ticket,
            tax_ppm: 190_000,
            ..Fee::default()
        }],
        limits,
        terms: Terms::new(1, 0, rules).unwrap(),
    }
}

struct TestEvent {
    sale: Sale,
    now_ms: u64,
    key: u128,
}

impl TestEvent {
    fn new() -> TestEvent {
        TestEvent::at_level(Feature::HIGHEST_LEVEL)
    }

    fn at_level(level: u32) -> TestEvent {
        let sale_rules = SaleRules { test_mode: true, ..SaleRules::default() };
        let sale = Sale::new(&venue(), sale_rules, 7, level).unwrap();
        let mut event = TestEvent { sale, now_ms: 1_800_000_000_000, key: 0 };
        event.run(Command::OpenSale);
        event.set_prices(list(vec![])).unwrap();
        event
    }

    /// Applies a command, then checks the invariants and that the sale survives an export and restore.
    fn apply(&mut self, command: Command<'_>) -> Outcome {
        self.key += 1;
        let request = Request {
            partner: PartnerId(1),
            channel: ChannelId(3),
            // A UUIDv7: the time, the version and a counter.
            key: IdempotencyKey(u128::from(self.now_ms) << 80 | 7 << 76 | self.key),
            hash: self.key as u64,
            command,
        };
        let outcome = self.sale.apply(self.now_ms, &request, &mut Vec::new());
        assert_eq!(invariants::check(&self.sale), []);
        let restored = Sale::restore(self.sale.export()).unwrap();
        assert_eq!(restored.full_hash(), self.sale.full_hash());
        assert_eq!(invariants::check(&restored), []);
        outcome
    }

    /// Applies a command that must succeed.
    fn run(&mut self, command: Command<'_>) {
        let outcome = self.apply(command);
        assert!(matches!(outcome, Outcome::Done(_)), "{outcome:?}");
    }

    fn set_prices(&mut self, list: List) -> Result<(), Rejection> {
        let source = "as written".into();
        let command = Command::SetPrices(Arc::new(PriceList { list, source }));
        match self.apply(command) {
            Outcome::Done(_) => Ok(()),
            Outcome::Rejected(reason) => Err(reason),
        }
    }

    /// Holds the given seats of the first section.
    fn hold(&mut self, id: u128, seats: &[u32], options: &PurchaseOptions) -> Result<Price, Rejection> {
        let seat_ref = |&seat: &u32| SeatRef { section: 0, seat };
        let seats: Vec<SeatRef> = seats.iter().map(seat_ref).collect();
        let count = seats.len() as u16;
        let outcome = self.apply(Command::PlaceHold(PlaceHold {
            hold: HoldId(id),
            buyer: BuyerId(id),
            ttl_ms: 60_000,
            lines: &[HoldLine::Seats { count }],
            seats: &seats,
            sections: &[],
            token: None,
            options: Some(options),
        }));
        match outcome {
            Outcome::Done(_) => Ok(self.price(id)),
            Outcome::Rejected(reason) => Err(reason),
        }
    }

    fn price(&self, hold: u128) -> Price {
        let priced = self.sale.price_of_hold(HoldId(hold)).unwrap();
        Price::clone(&priced.price)
    }

    fn confirm(&mut self, id: u128) {
        self.run(Command::ConfirmHold {
            hold: HoldId(id),
            order: OrderId(id),
            payment: PaymentReference::new(b"paid").unwrap(),
        });
    }
}

fn no_options() -> PurchaseOptions {
    PurchaseOptions::default()
}

fn types(counts: &[(&str, u16)]) -> PurchaseOptions {
    let choice = |(kind, count): &(&str, u16)| TicketChoice { kind: ShortString::new(kind).unwrap(), count: *count };
    PurchaseOptions { tickets: counts.iter().map(choice).collect(), ..PurchaseOptions::default() }
}

#[test]
fn buyer_chooses_a_price_between_the_list_price_and_the_maximum() {
    let mut event = TestEvent::new();
    let mut open = list(vec![]);
    open.types[0].pay_up_to = Some(10_000);
    event.set_prices(open).unwrap();
    let paying =
        |amounts: &[Option<i64>]| PurchaseOptions { amounts: amounts.to_vec(), ..types(&[("child", 1), ("adult", 2)]) };
    for (amounts, most) in [
        ([None, Some(5_999)], 10_000),
        ([None, Some(10_001)], 10_000),
        ([None, Some(-1)], 10_000),
        ([Some(3_001), None], 3_000),
    ] {
        assert_eq!(event.hold(1, &[0, 1, 2], &paying(&amounts)), Err(Rejection::AmountNotAllowed { most }));
    }
    let price = event.hold(1, &[0, 1, 2], &paying(&[None, Some(7_550)])).unwrap();
    assert_eq!((price.list_prices(), price.total), (vec![3_000, 7_550, 7_550], 18_700));
    event.set_prices(list(vec![])).unwrap();
    event.confirm(1);
    assert_eq!(event.sale.price_of_order(OrderId(1)).unwrap().price.total, 18_700);
}

#[test]
fn a_hold_keeps_its_price_when_the_list_changes() {
    let mut event = TestEvent::new();
    event.hold(1, &[0], &no_options()).unwrap();
    let mut raised = list(vec![]);
    raised.prices[0][0] = Some(9_000);
    event.set_prices(raised.clone()).unwrap();
    event.set_prices(raised).expect("the list is unchanged");
    assert_eq!(event.sale.price_list().map(|(version, _)| version), Some(2));
    assert_eq!(event.price(1).total, 6_200);
    event.confirm(1);
    let order = event.sale.price_of_order(OrderId(1)).unwrap();
    assert_eq!((order.price.version, order.price.total), (1, 6_200));
    assert_eq!(event.hold(2, &[1], &no_options()).unwrap().total, 9_200);
}

#[test]
fn earnings_are_reported_by_category_and_type() {
    let mut event = TestEvent::new();
    event.hold(1, &[0, 1, 10], &types(&[("adult", 2), ("child", 1)])).unwrap();
    event.hold(2, &[2], &no_options()).unwrap();
    event.hold(3, &[3], &no_options()).unwrap();
    event.hold(4, &[4], &no_options()).unwrap();
    (1..=3).for_each(|hold| event.confirm(hold));
    event.run(Command::CancelOrder { order: OrderId(3) });
    let earnings = event.sale.image().earnings();
    let rows = earnings.earned.iter().map(|row| (row.category, row.kind, row.tickets, row.amount));
    let rows: Vec<_> = rows.collect();
    assert_eq!(rows, [(0, ADULT, 3, 18_000), (1, CHILD, 1, 2_000)]);
    assert_eq!((earnings.orders, earnings.total), (2, 20_000 + 4 * 200));
}

#[test]
fn a_list_must_fit_the_event() {
    let mut event = TestEvent::new();
    let mut short = list(vec![]);
    short.prices.pop();
    assert_eq!(event.set_prices(short), Err(Rejection::PricesInvalid));
    let mut ragged = list(vec![]);
    ragged.prices[0].pop();
    assert_eq!(event.set_prices(ragged), Err(Rejection::PricesInvalid));
    let mut foreign = list(vec![]);
    foreign.currency = "USD".into();
    event.hold(1, &[0], &no_options()).unwrap();
    let result = event.set_prices(foreign.clone());
    assert_eq!(result, Err(Rejection::AnotherCurrency));
    event.run(Command::ReleaseHold { hold: HoldId(1) });
    event.set_prices(foreign).expect("nobody has paid in euros");
    let duplicate_ids =
        vec![(rule(Kind::Amount { off: 1 }), limits("welcome")), (rule(Kind::Amount { off: 2 }), limits("Welcome"))];
    let result = event.set_prices(list(duplicate_ids));
    assert_eq!(result, Err(Rejection::PricesInvalid));
    let mut bad_section = rule(Kind::Amount { off: 1 });
    bad_section.sections = vec![2];
    let bad_section = list(vec![(bad_section, limits("pit"))]);
    assert_eq!(event.set_prices(bad_section), Err(Rejection::PricesInvalid));

    let mut unpriced = Sale::new(&venue(), SaleRules::default(), 7, Feature::HIGHEST_LEVEL).unwrap();
    let request = |command| Request {
        partner: PartnerId(1),
        channel: ChannelId(3),
        key: IdempotencyKey(7 << 76 | 1),
        hash: 1,
        command,
    };
    unpriced.apply(1, &request(Command::OpenSale), &mut Vec::new());
    let enquiry = QuoteQuery {
        now_ms: 1,
        partner: PartnerId(1),
        channel: ChannelId(3),
        buyer: BuyerId(1),
        options: &no_options(),
        spots: &[FRONT],
    };
    assert_eq!(unpriced.quote(&enquiry, &[], |_| {}), Err(Rejection::NoPrices));
}

/// A list is retained only while a hold or an order is priced by it.
#[test]
fn unused_price_lists_are_evicted() {
    check_eviction_of_price_lists(Feature::HIGHEST_LEVEL);
    check_eviction_of_price_lists(Feature::Prices.level());
}

fn check_eviction_of_price_lists(level: u32) {
    let mut event = TestEvent::at_level(level);
    let set_price = |event: &mut TestEvent, price: i64| {
        let mut list = list(vec![]);
        list.prices[0][0] = Some(price);
        // The sale has room for only two lists of this size.
        let source = " ".repeat(6 << 20);
        let command = Command::SetPrices(Arc::new(PriceList { list, source }));
        event.apply(command)
    };
    // Each price equals its list's version. A hold keeps version 2 in use.
    for price in 2..7 {
        assert!(matches!(set_price(&mut event, price), Outcome::Done(_)));
        if price == 2 {
            event.hold(1, &[0], &no_options()).unwrap();
        }
    }
    assert_eq!(event.price(1).version, 2);
    assert!(event.sale.price_list_of(2).is_some());
    assert!(event.sale.price_list_of(3).is_none());
    event.hold(2, &[1], &no_options()).unwrap();
    // Both lists are now in use, so only abridging them makes room for a third.
    let outcome = set_price(&mut event, 8);
    if event.sale.has(Feature::AbridgedPriceLists) {
        assert!(matches!(outcome, Outcome::Done(_)), "{outcome:?}");
        assert_eq!(event.price(1).version, 2);
    } else {
        assert_eq!(outcome, Outcome::Rejected(Rejection::TooManyPriceLists));
    }
}

#[test]
fn retried_hold_returns_only_its_own_price() {
    let mut event = TestEvent::new();
    // Returns the total that a retry would report to `partner`, if the original answer had `count` seats.
    let total = |event: &TestEvent, partner, count| {
        let run = SeatRun { section: 0, count, first: 0 };
        let places = &SeatRuns::One(run);
        let priced = event.sale.reported_price(HoldId(1), PartnerId(partner), places);
        priced.map(|priced| priced.price.total)
    };
    event.hold(1, &[0, 1], &no_options()).unwrap();
    assert_eq!(total(&event, 1, 2), Some(12_400));
    assert_eq!(total(&event, 2, 2), None);
    assert_eq!(total(&event, 1, 3), None);
    event.confirm(1);
    assert_eq!(total(&event, 1, 2), Some(12_400));
    event.hold(1, &[5], &no_options()).expect("the id is free again");
    assert_eq!(total(&event, 1, 2), None);
}
