//! Tests a sale with a price list: the prices of holds, and what happens to their discounts when holds end.
//!
//! Amounts are in cents. A `Rule` is a discount. Its `Limits` say who may use it and how often, and `reopens` whether a
//! cancelled order gives its use back. `Kind::First` is a *tier*: a special price for the first tickets sold. A
//! `QuoteQuery` asks for a quote, with one `PriceLocation` per ticket. `ReopenSale` resets a sale in test mode.

// The purity lints are meant for the library.
#![allow(clippy::disallowed_macros)]

use std::sync::Arc;

use onsale_core::features::Feature;
use onsale_core::hold_request::{CategoryChoice, HoldLine, PlaceHold};
use onsale_core::ids::{BuyerId, ChannelId, HoldId, IdempotencyKey, OrderId, PartnerId, SeatRef};
use onsale_core::orders::PriceList;
use onsale_core::outcome::{Outcome, SeatRun, SeatRuns};
use onsale_core::payment_reference::PaymentReference;
use onsale_core::price::{
    Audience, Fee, FeePer, Kind, Limits, List, Price, PriceLocation, PurchaseOptions, Rule, ShortString, Skip, Step,
    TaxRounding, TaxRoundingLevel, Taxes, Terms, TicketChoice, TicketType,
};
use onsale_core::rejection::Rejection;
use onsale_core::rules::SaleRules;
use onsale_core::venue::{RowPlan, SeatPlan, SectionPlan, Venue};
use onsale_domain::Sale;
use onsale_domain::command::{Command, Request};
use onsale_domain::event::QuoteQuery;
use onsale_domain::sale::invariants;

mod buyers;
mod conditions;
mod digest;
mod partial_release;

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
    partner: PartnerId,
    /// With `None`, each hold has a different buyer.
    buyer: Option<BuyerId>,
    now_ms: u64,
    key: u128,
}

impl TestEvent {
    fn new(rules: Vec<(Rule, Limits)>) -> TestEvent {
        TestEvent::at_level(Feature::HIGHEST_LEVEL, rules)
    }

    fn at_level(level: u32, rules: Vec<(Rule, Limits)>) -> TestEvent {
        let sale_rules = SaleRules { test_mode: true, ..SaleRules::default() };
        let sale = Sale::new(&venue(), sale_rules, 7, level).unwrap();
        let mut event = TestEvent { sale, partner: PartnerId(1), buyer: None, now_ms: 1_800_000_000_000, key: 0 };
        event.run(Command::OpenSale);
        event.set_prices(list(rules)).unwrap();
        event
    }

    /// Applies a command, then checks the invariants and that the sale survives an export and restore.
    fn apply(&mut self, command: Command<'_>) -> Outcome {
        self.key += 1;
        let request = Request {
            partner: self.partner,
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
        self.place(id, &[HoldLine::Seats { count }], &seats, options)
    }

    fn place(
        &mut self,
        id: u128,
        lines: &[HoldLine],
        seats: &[SeatRef],
        options: &PurchaseOptions,
    ) -> Result<Price, Rejection> {
        let outcome = self.apply(Command::PlaceHold(PlaceHold {
            hold: HoldId(id),
            buyer: self.buyer.unwrap_or(BuyerId(id)),
            ttl_ms: 60_000,
            lines,
            seats,
            sections: &[],
            token: None,
            options: Some(options),
        }));
        match outcome {
            Outcome::Done(_) => Ok(self.price(id)),
            Outcome::Rejected(reason) => Err(reason),
        }
    }

    /// Returns the current total for `spots`, and the rules that were skipped.
    fn quote(&self, spots: &[PriceLocation], options: &PurchaseOptions) -> (i64, Vec<(u8, Skip)>) {
        let mut skipped = Vec::new();
        let enquiry = QuoteQuery {
            now_ms: self.now_ms,
            partner: self.partner,
            channel: ChannelId(3),
            buyer: self.buyer.unwrap_or_default(),
            options,
            spots,
        };
        let on_step = |step| {
            if let Step::Skipped { rule, why: reason } = step {
                skipped.push((rule, reason));
            }
        };
        let quoted = self.sale.quote(&enquiry, &[], on_step).unwrap();
        (quoted.price.total, skipped)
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

fn code(code: &str) -> PurchaseOptions {
    PurchaseOptions { codes: vec![ShortString::new(code).unwrap()], ..PurchaseOptions::default() }
}

/// Returns the command that releases one seat of a hold.
fn release_seat(hold: u128, section: u16, seat: u32) -> Command<'static> {
    let seats = SeatRuns::One(SeatRun { section, count: 1, first: seat });
    let hold = HoldId(hold);
    Command::ReleaseSeats { hold, seats }
}

/// Returns the type and price of each ticket.
fn paid(price: &Price) -> Vec<(u16, i64)> {
    let tickets = price.tickets.iter();
    tickets.map(|ticket| (ticket.kind, ticket.price)).collect()
}

#[test]
fn each_seat_gets_its_requested_ticket_type() {
    let mut event = TestEvent::new(vec![]);
    let all = event.hold(1, &[0, 1], &no_options()).unwrap();
    assert_eq!(paid(&all), [(ADULT, 6_000), (ADULT, 6_000)]);
    assert_eq!(all.total, 12_400);

    // The seats are requested out of order and span both categories. The child gets seat 12.
    let family = types(&[("CHILD", 1), ("adult", 2)]);
    let family = event.hold(2, &[12, 3, 11], &family).unwrap();
    let seats = [(ADULT, 6_000), (ADULT, 4_000), (CHILD, 2_000)];
    assert_eq!(paid(&family), seats);

    let standing = [
        HoldLine::General { section: 1, quantity: 2 },
        HoldLine::BestAvailable {
            quantity: 1,
            category: CategoryChoice::Exactly(0),
            section_count: 0,
            accessible: false,
            split: false,
        },
    ];
    // An empty type means the default, adult. The result lists the seat before the standing places.
    let mixed = types(&[("", 1), ("child", 2)]);
    let mixed = event.place(3, &standing, &[], &mixed).unwrap();
    let places = [(CHILD, 3_000), (ADULT, 4_000), (CHILD, 2_000)];
    assert_eq!(paid(&mixed), places);
}

#[test]
fn pricing_rejection_holds_no_seats() {
    let mut event = TestEvent::new(vec![]);
    let mut changed = list(vec![]);
    // Limit child tickets to one per order and to another channel, and stop selling adult tickets in the cheaper
    // category.
    changed.types[1].most = 1;
    changed.types[1].audience.channels = vec![9];
    changed.prices[1][0] = None;
    let rejection = |event: &mut TestEvent, seats: &[u32], options: &PurchaseOptions| {
        let reason = event.hold(1, seats, options).unwrap_err();
        assert_eq!(event.sale.counts().free, 70);
        reason
    };
    let reason = rejection(&mut event, &[0], &types(&[("senior", 1)]));
    assert_eq!(reason, Rejection::UnknownTicketType { at: 0 });
    let reason = rejection(&mut event, &[0, 1], &types(&[("child", 1)]));
    let mismatch = Rejection::TicketTypesUneven { named: 1, tickets: 2 };
    assert_eq!(reason, mismatch);
    let reason = rejection(&mut event, &[0], &code("friends"));
    assert_eq!(reason, Rejection::UnknownCode { at: 0 });
    let cheap = PurchaseOptions { total_max: Some(6_199), ..no_options() };
    let reason = rejection(&mut event, &[0], &cheap);
    assert_eq!(reason, Rejection::PriceAboveMaximum { total: 6_200 });

    event.set_prices(changed).unwrap();
    let reason = rejection(&mut event, &[0], &types(&[("child", 1)]));
    assert_eq!(reason, Rejection::TicketTypeForOthers { ticket_type: 1 });
    let reason = rejection(&mut event, &[10], &no_options());
    let not_sold = Rejection::TicketTypeNotSoldHere { ticket_type: 0, category: 1 };
    assert_eq!(reason, not_sold);
}

/// All buyers share a promo code's budget. An expired hold returns its part.
#[test]
fn a_budget_is_never_overspent() {
    let friends = Limits {
        audience: Audience { codes: vec!["FRIENDS".into()], ..Audience::default() },
        budget: Some(2_500),
        ..limits("friends")
    };
    let mut event = TestEvent::new(vec![(rule(Kind::Amount { off: 1_000 }), friends.clone())]);
    let totals = |event: &mut TestEvent, ids: [u128; 3]| {
        ids.map(|id| {
            let price = event.hold(id, &[id as u32], &code("Friends"));
            price.unwrap().total
        })
    };
    assert_eq!(totals(&mut event, [0, 1, 2]), [5_200, 5_200, 6_200]);
    event.confirm(0);
    event.now_ms += 60_000;
    event.run(Command::ExpireHolds);
    // One discounted hold was paid for, and the other expired.
    assert_eq!(totals(&mut event, [3, 4, 5]), [5_200, 6_200, 6_200]);
    event.run(Command::ReleaseHold { hold: HoldId(3) });
    event.run(Command::CancelOrder { order: OrderId(0) });
    assert_eq!(totals(&mut event, [6, 7, 8]), [5_200, 5_200, 6_200]);

    // A new list inherits the amount that was spent under the old one.
    let permanent = Limits { reopens: false, budget: Some(3_000), ..friends };
    let rules =
        vec![(rule(Kind::Percent { off_ppm: 0 }), limits("none")), (rule(Kind::Amount { off: 1_000 }), permanent)];
    event.set_prices(list(rules)).unwrap();
    // The budget covers one more discount. Seat 10 is in the cheaper row, so 4,200 is its full price.
    assert_eq!(totals(&mut event, [9, 10, 11])[..2], [5_200, 4_200]);
}

#[test]
fn early_tier_applies_until_it_sells_out() {
    let tier = Kind::First { until_sold: 3, price: 3_500 };
    let mut event = TestEvent::new(vec![(rule(tier), limits("early"))]);
    let two = event.hold(1, &[0, 1], &no_options()).unwrap();
    let next = event.hold(2, &[2, 3], &no_options()).unwrap();
    assert_eq!((two.total, next.total), (7_400, 3_500 + 6_000 + 400));

    // After a seat is released, the other keeps its tier price, and the next buyer gets the freed place in the tier.
    event.run(release_seat(1, 0, 0));
    assert_eq!(paid(&event.price(1)), [(ADULT, 3_500)]);
    let third = event.hold(3, &[5], &no_options()).unwrap();
    assert_eq!(third.total, 3_700);
    event.confirm(1);
    event.run(Command::ReopenSale);
    let fresh = event.hold(4, &[0], &no_options()).unwrap();
    assert_eq!(fresh.total, 3_700);
}

#[test]
fn group_discount_is_lost_when_the_group_shrinks() {
    let mut groups = rule(Kind::Percent { off_ppm: 100_000 });
    groups.min_count = 3;
    let mut event = TestEvent::new(vec![(groups, limits("groups"))]);
    let three = event.hold(1, &[0, 1, 2], &no_options()).unwrap();
    assert_eq!(three.total, 3 * 5_400 + 600);
    event.run(release_seat(1, 0, 1));
    assert_eq!(event.price(1).total, 2 * 6_000 + 400);
}

#[test]
fn a_hold_keeps_its_price_when_the_list_changes() {
    let mut event = TestEvent::new(vec![]);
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
    let mut event = TestEvent::new(vec![]);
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
    let mut event = TestEvent::new(vec![]);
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
    let mut event = TestEvent::at_level(level, vec![]);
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
fn best_available_prefers_seats_sold_for_the_ticket_type() {
    let mut event = TestEvent::new(vec![]);
    let mut restricted = list(vec![]);
    restricted.prices[0][usize::from(CHILD)] = None;
    event.set_prices(restricted).unwrap();
    let best = |category| {
        [HoldLine::BestAvailable { quantity: 2, category, section_count: 0, accessible: false, split: false }]
    };
    let family = types(&[("adult", 1), ("child", 1)]);
    let any = best(CategoryChoice::Any);
    let family = event.place(1, &any, &[], &family).unwrap();
    assert_eq!(paid(&family), [(ADULT, 4_000), (CHILD, 2_000)]);
    let two = event.place(2, &any, &[], &no_options()).unwrap();
    assert_eq!(paid(&two), [(ADULT, 6_000); 2]);
    let front = best(CategoryChoice::Exactly(0));
    let result = event.place(3, &front, &[], &types(&[("child", 2)]));
    let not_sold = Rejection::TicketTypeNotSoldHere { ticket_type: CHILD, category: 0 };
    assert_eq!(result, Err(not_sold));
}

#[test]
fn retried_hold_returns_only_its_own_price() {
    let mut event = TestEvent::new(vec![]);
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
