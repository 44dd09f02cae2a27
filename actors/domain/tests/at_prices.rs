//! A sale with a price list: what holds cost, and what becomes of discounts when they end.

// The rules of purity are for the sale.
#![allow(clippy::disallowed_macros)]

use std::sync::Arc;

use domain::command::{CategoryChoice, Command, HoldLine, PaymentReference, PlaceHold, Request};
use domain::ids::{BuyerId, ChannelId, HoldId, IdempotencyKey, OrderId, PartnerId, SeatRef};
use domain::outcome::{Outcome, SeatRun, SeatRuns};
use domain::price::{
    Fee, FeePer, Kind, Limits, List, Per, Price, PurchaseOptions, Round, Rule, Skip, Spot, Step,
    Taxes, Terms, TicketChoice, TicketType, Who, Word,
};
use domain::rejection::Rejection;
use domain::rules::SaleRules;
use domain::sale::Enquiry;
use domain::venue::{RowPlan, SeatPlan, SectionPlan, Venue};
use domain::{PriceList, Sale, invariants};

mod buyers;
mod conditions;
mod digest;
mod parting;

const ADULT: u16 = 0;
const CHILD: u16 = 1;
/// A seat of the dearer row.
const FRONT: Spot = Spot {
    category: 0,
    section: Some(0),
};

/// Two rows of ten, the second cheaper, and room to stand.
fn venue() -> Venue {
    let row = |category| RowPlan {
        seats: (0..10)
            .map(|x| SeatPlan {
                x,
                category,
                ..SeatPlan::default()
            })
            .collect(),
    };
    let seated = SectionPlan::Seated {
        focal_x: 5,
        focal_y: 0,
        rows: vec![row(0), row(1)],
    };
    let general = SectionPlan::General {
        capacity: 50,
        category: 1,
    };
    Venue {
        sections: vec![seated, general],
    }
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
    }
}

fn limits(id: &str) -> Limits {
    Limits {
        id: id.into(),
        who: Who::default(),
        budget: None,
        uses: None,
        uses_per_buyer: None,
        reopens: true,
    }
}

/// Adults at 60.00 and 40.00, children at half of it, 2.00 a ticket on top, 7 % inside.
fn list(rules: Vec<(Rule, Limits)>) -> List {
    let kind = |id: &str| TicketType {
        id: id.into(),
        names: vec![],
        tax_ppm: 70_000,
        most: 0,
        from_ms: 0,
        until_ms: 0,
        who: Who::default(),
    };
    let (rules, limits) = rules.into_iter().unzip();
    List {
        currency: "EUR".into(),
        decimals: 2,
        taxes: Taxes {
            included: true,
            per: Per::Rate,
            round: Round::HalfUp,
        },
        types: vec![kind("Adult"), kind("child")],
        prices: vec![
            vec![Some(6_000), Some(3_000)],
            vec![Some(4_000), Some(2_000)],
        ],
        fees: vec![Fee {
            name: "Booking".into(),
            amount: 200,
            per: FeePer::Ticket,
            tax_ppm: 190_000,
            ..Fee::default()
        }],
        limits,
        terms: Terms::new(1, 0, rules).expect("valid"),
    }
}

struct House {
    sale: Sale,
    partner: PartnerId,
    /// `None`: each hold is another buyer's.
    buyer: Option<BuyerId>,
    now_ms: u64,
    key: u128,
}

impl House {
    fn new(rules: Vec<(Rule, Limits)>) -> House {
        let rules_of_sale = SaleRules {
            test_mode: true,
            ..SaleRules::default()
        };
        let mut sale = Sale::new(&venue(), rules_of_sale, 7).expect("is sound");
        sale.raise_level(2);
        let mut house = House {
            sale,
            partner: PartnerId(1),
            buyer: None,
            now_ms: 1_800_000_000_000,
            key: 0,
        };
        house.done(Command::OpenSale);
        house.put(list(rules)).expect("fits");
        house
    }

    fn ask(&mut self, command: Command<'_>) -> Outcome {
        self.key += 1;
        let request = Request {
            partner: self.partner,
            channel: ChannelId(3),
            key: IdempotencyKey(u128::from(self.now_ms) << 80 | 7 << 76 | self.key),
            hash: self.key as u64,
            command,
        };
        let outcome = self.sale.apply(self.now_ms, &request, &mut Vec::new());
        assert_eq!(invariants::check(&self.sale), []);
        let restored = Sale::restore(self.sale.export()).expect("can be restored");
        assert_eq!(restored.full_hash(), self.sale.full_hash());
        assert_eq!(invariants::check(&restored), []);
        outcome
    }

    fn done(&mut self, command: Command<'_>) {
        let outcome = self.ask(command);
        assert!(matches!(outcome, Outcome::Done(_)), "{outcome:?}");
    }

    fn put(&mut self, list: List) -> Result<(), Rejection> {
        let source = "as written".into();
        let put = Command::SetPrices(Arc::new(PriceList { list, source }));
        match self.ask(put) {
            Outcome::Done(_) => Ok(()),
            Outcome::Rejected(why) => Err(why),
        }
    }

    /// Holds seats of the first section that were chosen.
    fn hold(
        &mut self,
        id: u128,
        seats: &[u32],
        wishes: &PurchaseOptions,
    ) -> Result<Price, Rejection> {
        let seats: Vec<SeatRef> = seats
            .iter()
            .map(|seat| SeatRef {
                section: 0,
                seat: *seat,
            })
            .collect();
        let count = seats.len() as u16;
        self.place(id, &[HoldLine::Seats { count }], &seats, wishes)
    }

    fn place(
        &mut self,
        id: u128,
        lines: &[HoldLine],
        seats: &[SeatRef],
        wishes: &PurchaseOptions,
    ) -> Result<Price, Rejection> {
        let outcome = self.ask(Command::PlaceHold(PlaceHold {
            hold: HoldId(id),
            buyer: self.buyer.unwrap_or(BuyerId(id)),
            ttl_ms: 60_000,
            lines,
            seats,
            sections: &[],
            token: None,
            wishes: Some(wishes),
        }));
        match outcome {
            Outcome::Done(_) => Ok(self.price(id)),
            Outcome::Rejected(why) => Err(why),
        }
    }

    /// What places would cost now, and the rules that do not apply.
    fn quote(&self, spots: &[Spot], wishes: &PurchaseOptions) -> (i64, Vec<(u8, Skip)>) {
        let mut skipped = Vec::new();
        let enquiry = Enquiry {
            now_ms: self.now_ms,
            partner: self.partner,
            channel: ChannelId(3),
            buyer: self.buyer.unwrap_or_default(),
            wishes,
            spots,
        };
        let tell = |step| {
            if let Step::Skipped { rule, why } = step {
                skipped.push((rule, why));
            }
        };
        let quoted = self.sale.quote(&enquiry, tell).expect("has a price");
        (quoted.price.total, skipped)
    }

    fn price(&self, hold: u128) -> Price {
        let priced = self.sale.price_of_hold(HoldId(hold)).expect("has a price");
        Price::clone(&priced.price)
    }

    fn confirm(&mut self, id: u128) {
        self.done(Command::ConfirmHold {
            hold: HoldId(id),
            order: OrderId(id),
            payment: PaymentReference::new(b"paid").expect("is short"),
        });
    }
}

fn plain() -> PurchaseOptions {
    PurchaseOptions::default()
}

fn types(wanted: &[(&str, u16)]) -> PurchaseOptions {
    let wish = |(kind, count): &(&str, u16)| TicketChoice {
        kind: Word::new(kind).expect("is short"),
        count: *count,
    };
    PurchaseOptions {
        tickets: wanted.iter().map(wish).collect(),
        ..PurchaseOptions::default()
    }
}

fn code(code: &str) -> PurchaseOptions {
    PurchaseOptions {
        codes: vec![Word::new(code).expect("is short")],
        ..PurchaseOptions::default()
    }
}

fn paid(price: &Price) -> Vec<(u16, i64)> {
    let tickets = price.tickets.iter();
    tickets.map(|ticket| (ticket.kind, ticket.price)).collect()
}

#[test]
fn each_seat_has_the_type_that_was_named_for_it() {
    let mut house = House::new(vec![]);
    let all = house.hold(1, &[0, 1], &plain()).expect("is free");
    assert_eq!(paid(&all), [(ADULT, 6_000), (ADULT, 6_000)]);
    assert_eq!(all.total, 12_400);

    // Asked for back to front, over both categories: the child sits in seat 12.
    let family = types(&[("CHILD", 1), ("adult", 2)]);
    let family = house.hold(2, &[12, 3, 11], &family).expect("is free");
    let seats = [(ADULT, 6_000), (ADULT, 4_000), (CHILD, 2_000)];
    assert_eq!(paid(&family), seats);

    let standing = [
        HoldLine::General {
            section: 1,
            quantity: 2,
        },
        HoldLine::BestAvailable {
            quantity: 1,
            category: CategoryChoice::Exactly(0),
            section_count: 0,
            accessible: false,
            split: false,
        },
    ];
    let mixed = types(&[("", 1), ("child", 2)]);
    let mixed = house.place(3, &standing, &[], &mixed).expect("is free");
    let places = [(CHILD, 3_000), (ADULT, 4_000), (CHILD, 2_000)];
    assert_eq!(paid(&mixed), places);
}

#[test]
fn who_may_not_have_it_at_that_price_is_refused_and_holds_nothing() {
    let mut house = House::new(vec![]);
    let mut changed = list(vec![]);
    changed.types[1].most = 1;
    changed.types[1].who.channels = vec![9];
    changed.prices[1][0] = None;
    let refused = |house: &mut House, seats: &[u32], wishes: &PurchaseOptions| {
        let why = house.hold(1, seats, wishes).expect_err("is refused");
        assert_eq!(house.sale.counts().free, 70);
        why
    };
    let why = refused(&mut house, &[0], &types(&[("senior", 1)]));
    assert_eq!(why, Rejection::UnknownTicketType { at: 0 });
    let why = refused(&mut house, &[0, 1], &types(&[("child", 1)]));
    let uneven = Rejection::TicketTypesUneven {
        named: 1,
        tickets: 2,
    };
    assert_eq!(why, uneven);
    let why = refused(&mut house, &[0], &code("friends"));
    assert_eq!(why, Rejection::UnknownCode { at: 0 });
    let cheap = PurchaseOptions {
        total_max: Some(6_199),
        ..plain()
    };
    let why = refused(&mut house, &[0], &cheap);
    assert_eq!(why, Rejection::PriceAboveMaximum { total: 6_200 });

    house.put(changed).expect("fits");
    let why = refused(&mut house, &[0], &types(&[("child", 1)]));
    assert_eq!(why, Rejection::TicketTypeForOthers { ticket_type: 1 });
    let why = refused(&mut house, &[10], &plain());
    let elsewhere = Rejection::TicketTypeNotSoldHere {
        ticket_type: 0,
        category: 1,
    };
    assert_eq!(why, elsewhere);
}

/// The budget of a code is the same whoever spends it, and comes back with a hold that lapses.
#[test]
fn a_budget_is_never_overspent() {
    let friends = Limits {
        who: Who {
            codes: vec!["FRIENDS".into()],
            ..Who::default()
        },
        budget: Some(2_500),
        ..limits("friends")
    };
    let mut house = House::new(vec![(rule(Kind::Amount { off: 1_000 }), friends.clone())]);
    let totals = |house: &mut House, ids: [u128; 3]| {
        ids.map(|id| {
            let price = house.hold(id, &[id as u32], &code("Friends"));
            price.expect("is free").total
        })
    };
    assert_eq!(totals(&mut house, [0, 1, 2]), [5_200, 5_200, 6_200]);
    house.confirm(0);
    house.now_ms += 60_000;
    house.done(Command::ExpireHolds);
    // One was paid for, the other lapsed.
    assert_eq!(totals(&mut house, [3, 4, 5]), [5_200, 6_200, 6_200]);
    house.done(Command::ReleaseHold { hold: HoldId(3) });
    house.done(Command::CancelOrder { order: OrderId(0) });
    assert_eq!(totals(&mut house, [6, 7, 8]), [5_200, 5_200, 6_200]);

    // A new list goes on with what the old one has spent; an order that keeps its discount gives nothing back.
    let keeps = Limits {
        reopens: false,
        budget: Some(3_000),
        ..friends
    };
    let rules = vec![
        (rule(Kind::Percent { off_ppm: 0 }), limits("none")),
        (rule(Kind::Amount { off: 1_000 }), keeps),
    ];
    house.put(list(rules)).expect("fits");
    assert_eq!(totals(&mut house, [9, 10, 11])[..2], [5_200, 4_200]);
}

#[test]
fn the_first_tickets_are_cheaper_until_they_are_gone() {
    let tier = Kind::First {
        until_sold: 3,
        price: 3_500,
    };
    let mut house = House::new(vec![(rule(tier), limits("early"))]);
    let two = house.hold(1, &[0, 1], &plain()).expect("is free");
    let next = house.hold(2, &[2, 3], &plain()).expect("is free");
    assert_eq!((two.total, next.total), (7_400, 3_500 + 6_000 + 400));

    // Who gives one back keeps the tier's price of the others; the place in the tier is for the next.
    let seats = SeatRuns::One(SeatRun {
        section: 0,
        count: 1,
        first: 0,
    });
    let hold = HoldId(1);
    house.done(Command::ReleaseSeats { hold, seats });
    assert_eq!(paid(&house.price(1)), [(ADULT, 3_500)]);
    let third = house.hold(3, &[5], &plain()).expect("is free");
    assert_eq!(third.total, 3_700);
    house.confirm(1);
    house.done(Command::ReopenSale);
    let anew = house.hold(4, &[0], &plain()).expect("is free");
    assert_eq!(anew.total, 3_700);
}

#[test]
fn a_discount_for_groups_goes_with_the_group() {
    let mut groups = rule(Kind::Percent { off_ppm: 100_000 });
    groups.min_count = 3;
    let mut house = House::new(vec![(groups, limits("groups"))]);
    let three = house.hold(1, &[0, 1, 2], &plain()).expect("is free");
    assert_eq!(three.total, 3 * 5_400 + 600);
    let seats = SeatRuns::One(SeatRun {
        section: 0,
        count: 1,
        first: 1,
    });
    let hold = HoldId(1);
    house.done(Command::ReleaseSeats { hold, seats });
    assert_eq!(house.price(1).total, 2 * 6_000 + 400);
}

#[test]
fn a_hold_keeps_its_price_when_the_list_changes() {
    let mut house = House::new(vec![]);
    house.hold(1, &[0], &plain()).expect("is free");
    let mut dearer = list(vec![]);
    dearer.prices[0][0] = Some(9_000);
    house.put(dearer.clone()).expect("fits");
    house.put(dearer).expect("is in force already");
    assert_eq!(house.sale.price_list().map(|(version, _)| version), Some(2));
    assert_eq!(house.price(1).total, 6_200);
    house.confirm(1);
    let order = house.sale.price_of_order(OrderId(1)).expect("has a price");
    assert_eq!((order.price.version, order.price.total), (1, 6_200));
    assert_eq!(house.hold(2, &[1], &plain()).expect("is free").total, 9_200);
}

#[test]
fn what_was_earned_is_told_by_category_and_type() {
    let mut house = House::new(vec![]);
    house
        .hold(1, &[0, 1, 10], &types(&[("adult", 2), ("child", 1)]))
        .expect("is free");
    house.hold(2, &[2], &plain()).expect("is free");
    house.hold(3, &[3], &plain()).expect("is free");
    house.hold(4, &[4], &plain()).expect("is free");
    (1..=3).for_each(|hold| house.confirm(hold));
    house.done(Command::CancelOrder { order: OrderId(3) });
    let earnings = house.sale.image().earnings();
    let told = earnings
        .earned
        .iter()
        .map(|one| (one.category, one.kind, one.tickets, one.amount));
    let told: Vec<_> = told.collect();
    assert_eq!(told, [(0, ADULT, 3, 18_000), (1, CHILD, 1, 2_000)]);
    assert_eq!((earnings.orders, earnings.total), (2, 20_000 + 4 * 200));
}

#[test]
fn a_list_must_fit_the_event() {
    let mut house = House::new(vec![]);
    let mut short = list(vec![]);
    short.prices.pop();
    assert_eq!(house.put(short), Err(Rejection::PricesInvalid));
    let mut torn = list(vec![]);
    torn.prices[0].pop();
    assert_eq!(house.put(torn), Err(Rejection::PricesInvalid));
    let mut foreign = list(vec![]);
    foreign.currency = "USD".into();
    house.hold(1, &[0], &plain()).expect("is free");
    assert_eq!(house.put(foreign.clone()), Err(Rejection::AnotherCurrency));
    house.done(Command::ReleaseHold { hold: HoldId(1) });
    house.put(foreign).expect("nobody has paid in euros");
    let twice = vec![
        (rule(Kind::Amount { off: 1 }), limits("welcome")),
        (rule(Kind::Amount { off: 2 }), limits("Welcome")),
    ];
    assert_eq!(house.put(list(twice)), Err(Rejection::PricesInvalid));
    let mut nowhere = rule(Kind::Amount { off: 1 });
    nowhere.sections = vec![2];
    let nowhere = list(vec![(nowhere, limits("pit"))]);
    assert_eq!(house.put(nowhere), Err(Rejection::PricesInvalid));

    let mut free = Sale::new(&venue(), SaleRules::default(), 7).expect("is sound");
    free.raise_level(2);
    let request = |command| Request {
        partner: PartnerId(1),
        channel: ChannelId(3),
        key: IdempotencyKey(7 << 76 | 1),
        hash: 1,
        command,
    };
    free.apply(1, &request(Command::OpenSale), &mut Vec::new());
    let enquiry = Enquiry {
        now_ms: 1,
        partner: PartnerId(1),
        channel: ChannelId(3),
        buyer: BuyerId(1),
        wishes: &plain(),
        spots: &[FRONT],
    };
    assert_eq!(free.quote(&enquiry, |_| {}), Err(Rejection::NoPrices));
}

/// Lists are kept for the holds and orders that have their price by them; the others make room.
#[test]
fn there_is_room_for_any_number_of_lists() {
    let mut house = House::new(vec![]);
    let put = |house: &mut House, at: i64| {
        let mut list = list(vec![]);
        list.prices[0][0] = Some(at);
        let source = " ".repeat(6 << 20);
        let put = Command::SetPrices(Arc::new(PriceList { list, source }));
        house.ask(put)
    };
    for at in 2..7 {
        assert!(matches!(put(&mut house, at), Outcome::Done(_)));
        if at == 2 {
            house.hold(1, &[0], &plain()).expect("is free");
        }
    }
    assert_eq!(house.price(1).version, 2);
    assert!(house.sale.price_list_of(2).is_some());
    assert!(house.sale.price_list_of(3).is_none());
    house.hold(2, &[1], &plain()).expect("is free");
    let full = Outcome::Rejected(Rejection::TooManyPriceLists);
    assert_eq!(put(&mut house, 8), full);
}

/// Nobody is led to a seat that their ticket is not sold for, unless there is no other.
#[test]
fn the_best_seats_are_those_that_are_sold() {
    let mut house = House::new(vec![]);
    let mut partly = list(vec![]);
    partly.prices[0][usize::from(CHILD)] = None;
    house.put(partly).expect("fits");
    let best = |category| {
        [HoldLine::BestAvailable {
            quantity: 2,
            category,
            section_count: 0,
            accessible: false,
            split: false,
        }]
    };
    let family = types(&[("adult", 1), ("child", 1)]);
    let any = best(CategoryChoice::Any);
    let family = house.place(1, &any, &[], &family).expect("is free");
    assert_eq!(paid(&family), [(ADULT, 4_000), (CHILD, 2_000)]);
    let two = house.place(2, &any, &[], &plain()).expect("is free");
    assert_eq!(paid(&two), [(ADULT, 6_000); 2]);
    let dear = best(CategoryChoice::Exactly(0));
    let why = house.place(3, &dear, &[], &types(&[("child", 2)]));
    let elsewhere = Rejection::TicketTypeNotSoldHere {
        ticket_type: CHILD,
        category: 0,
    };
    assert_eq!(why, Err(elsewhere));
}

#[test]
fn a_repeated_hold_is_told_its_own_price() {
    let mut house = House::new(vec![]);
    let told = |house: &House, partner, count| {
        let run = SeatRun {
            section: 0,
            count,
            first: 0,
        };
        let places = &SeatRuns::One(run);
        let priced = house.sale.price_told(HoldId(1), PartnerId(partner), places);
        priced.map(|priced| priced.price.total)
    };
    house.hold(1, &[0, 1], &plain()).expect("is free");
    assert_eq!(told(&house, 1, 2), Some(12_400));
    assert_eq!(told(&house, 2, 2), None);
    assert_eq!(told(&house, 1, 3), None);
    house.confirm(1);
    assert_eq!(told(&house, 1, 2), Some(12_400));
    house.hold(1, &[5], &plain()).expect("the id is free again");
    assert_eq!(told(&house, 1, 2), None);
}
