//! Tests moves to another hall.
//!
//! A hall is written as sections separated by `|`. A number is a standing area. Rows are separated by spaces, with a
//! letter for each seat: `a` and `b` are the dearer and the cheaper category, and `w` (wheelchair), `c` (companion) and
//! `r` (restricted view) cost as much as `b`.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use onsale_core::ids::{OrderId, SeatRef};
use onsale_core::rejection::Rejection;
use onsale_core::rules::SaleRules;
use onsale_core::ticket::TicketNumber;
use onsale_core::venue::{Attributes, RowPlan, SeatPlan, SectionPlan};
use onsale_domain::Sale;
use onsale_domain::administration::plan::PlanRevision;
use onsale_domain::administration::plan::reseating::{Assignment, Obstacle, Party, TicketMoves};
use onsale_domain::command::{Command, Service};

use crate::policy::shop::{DAY_MS, PARTNER, Rng, charge, parse_time};
use crate::policy::test_event::BasketItem::{Best, Seats, Standing};
use crate::policy::test_event::TestEvent;
use crate::policy::vault::named;

/// The add-on that stays, and the first section of the hall from `event_in`.
const CAMPING: u16 = 2;
const FIRST: u16 = 3;

fn section(text: &str) -> SectionPlan {
    if let Ok(capacity) = text.parse() {
        return SectionPlan::General { capacity, category: 1 };
    }
    let rows = (1..).zip(text.split(' ')).map(|(y, row)| RowPlan {
        seats: Vec::from_iter((0..).zip(row.chars()).map(|(x, letter)| SeatPlan {
            x,
            y,
            category: u16::from(letter != 'a'),
            attributes: Attributes("wcr".find(letter).map_or(0, |bit| 1 << bit)),
            aisle_after: false,
        })),
    });
    SectionPlan::Seated { focal_x: 0, focal_y: 0, rows: rows.collect() }
}

fn plain_event(policy: &str) -> TestEvent {
    let sketch = ["Weekend", "Day", "Camping"].map(|name| format!("[[section]]\nname = '{name}'\nplaces = 99\n"));
    TestEvent::new("festival", &sketch.concat(), policy, SaleRules::default(), "2083-03-01T00:00Z").open()
}

fn event_in(hall: &str) -> TestEvent {
    let mut event = plain_event("addition = [{ section = 'Camping' }]");
    move_to(&mut event, hall, TicketMoves::default()).unwrap();
    event
}

fn revision(event: &TestEvent, hall: &str, mut moves: TicketMoves) -> PlanRevision {
    let mut venue = onsale_core::venue::Venue::clone(event.sale.venue());
    let retired_sections = Vec::from_iter((0..venue.sections.len() as u16).filter(|it| *it != CAMPING));
    for index in &retired_sections {
        if let SectionPlan::General { capacity, .. } = &mut venue.sections[usize::from(*index)] {
            *capacity = 0;
        }
    }
    venue.sections.extend(hall.split('|').map(section));
    let (replaces, announcement) = (event.sale.plan_version(), &mut moves.announcement);
    announcement.replaces = event.sale.extensions().directory_entry.as_ref().map_or(0, |it| it.version);
    (announcement.schedule.moves, announcement.schedule.refund_until_ms) = (replaces + 1, event.now_ms + DAY_MS);
    PlanRevision { replaces, venue, retired_sections, moves: Some(moves), ..PlanRevision::default() }
}

fn propose(event: &TestEvent, hall: &str, moves: TicketMoves) -> Vec<Party> {
    event.sale.plan_move(&revision(event, hall, moves)).unwrap()
}

fn move_to(event: &mut TestEvent, hall: &str, moves: TicketMoves) -> Result<(), Rejection> {
    event.now_ms += 1;
    let revision = Arc::new(revision(event, hall, moves));
    event.apply(Service::RevisePlan { revision }).map(drop)
}

#[test]
fn recategorised_seat_entitles_to_the_category_that_was_bought() {
    let mut event = event_in("aa");
    let order = event.buy(&[Seats(FIRST, 0..2)]).unwrap();
    let mut cheaper = PlanRevision {
        replaces: event.sale.plan_version(),
        venue: event.sale.venue().clone(),
        ..PlanRevision::default()
    };
    cheaper.venue.sections[usize::from(FIRST)] = section("bb");
    event.run(Service::RevisePlan { revision: Arc::new(cheaper) });
    move_to(&mut event, "bb|aa", TicketMoves::default()).unwrap();
    assert_eq!(event.sale.tickets(order).unwrap()[0].place.section, FIRST + 2);
}

#[test]
fn cheaper_place_refunds_the_difference_once() {
    let mut event = event_in("aa bb");
    let [dear, cheap] = [0..2, 2..4].map(|seats| event.buy(&[Seats(FIRST, seats)]).unwrap());
    let total = |event: &TestEvent, order| event.sale.price_of_order(order).unwrap().price.total;
    let before = [dear, cheap].map(|order| total(&event, order));
    assert!(before[0] > before[1]);
    for hall in ["bbbb", "aaaa", "bbbb"] {
        move_to(&mut event, hall, TicketMoves { allows_worse: true, ..TicketMoves::default() }).unwrap();
        let refunded = [dear, cheap].map(|order| event.sale.after_sale_record(order).map_or(0, |it| it.returned));
        assert_eq!(refunded, [before[0] - before[1], 0]);
    }
}

fn assigning(party: u128, pairs: &[[(u16, u32); 2]]) -> TicketMoves {
    let places = pairs.iter().map(|it| it.map(|(section, seat)| SeatRef { section, seat }));
    let assigned = places.map(|[from, to]| Assignment { party, from, to }).collect();
    TicketMoves { assigned, ..TicketMoves::default() }
}

/// Returns the code's generation, the type, the price and the place of every valid ticket.
fn tickets(sale: &Sale) -> BTreeMap<TicketNumber, (u16, Option<u16>, i64, SeatRef)> {
    let mut all = BTreeMap::new();
    for order in (0..sale.orders_placed()).filter_map(|it| sale.nth_order(it)) {
        let price = sale.price_of_order(order).unwrap().price;
        for (ticket, paid) in sale.tickets(order).unwrap_or_default().iter().zip(&price.tickets) {
            all.insert(ticket.number, (ticket.generation, ticket.kind, paid.price, ticket.place));
        }
    }
    all
}

#[test]
fn proposal_keeps_what_each_party_chose() {
    // Parties buy the old seats in order. The result shows each party's new seats, with `-` for none.
    for (old, sizes, new, expected) in [
        ("bbbb", "22", "bbb bb", "01 34"),
        ("bbbbb", "23", "bbb bb", "34 012"),
        ("bbb", "3", "bb bb aaa", "456"),
        ("bbbb", "4", "bbb bb", "0134"),
        ("bbaa", "22", "aa b b", "23 01"),
        ("aa", "2", "a bbb", "0-"),
        ("wcb", "21", "w bbcwb", "43 1"),
        ("wbwb", "22", "bwcwc", "12 34"),
        ("wc", "2", "w c", "01"),
        ("w", "1", "aaa", "-"),
        ("b", "1", "wcr|5", "-"),
        ("rb", "11", "br", "1 0"),
    ] {
        let (mut event, mut next) = (event_in(old), 0);
        for size in sizes.chars().map(|it| it.to_digit(10).unwrap()) {
            event.buy(&[Seats(FIRST, next..next + size)]).unwrap();
            next += size;
        }
        let seat = |to: Option<SeatRef>| to.map_or("-".into(), |it| it.seat.to_string());
        let seats = |party: &Party| String::from_iter(party.tickets.iter().map(|it| seat(it.to)));
        let parties = propose(&event, new, TicketMoves::default());
        assert_eq!(Vec::from_iter(parties.iter().map(seats)).join(" "), expected, "{old} to {new}");
    }
}

#[test]
fn assignment_needs_an_available_place_in_the_new_hall() {
    let mut event = event_in("bbb");
    let order = event.buy(&[Seats(FIRST, 0..2)]).unwrap();
    for second in [(4, 1), (4, 9), (9, 0), (FIRST, 2), (CAMPING, 0)] {
        let moves = assigning(order.0, &[[(FIRST, 0), (4, 1)], [(FIRST, 1), second]]);
        assert_eq!(propose(&event, "bbb", moves.clone())[0].obstacle, Some(Obstacle::BadAssignment));
        assert_eq!(move_to(&mut event, "bbb", moves), Err(Rejection::InventoryInUse));
    }
}

#[test]
fn holder_of_an_unpaid_ticket_follows_it() {
    let mut event = event_in("ab");
    let (hold, order) = (event.hold(&[Seats(FIRST, 0..2)]).unwrap(), OrderId(900));
    let holders = vec![(0, named("Ada"))];
    event.run(Service::DescribeCheckout { order, hold: Some(hold), contact: None, holders, group: 0 });
    let provider = charge().provider;
    event.run(Command::StartPayment { hold, order, provider });
    move_to(&mut event, "ba", TicketMoves::default()).unwrap();
    let money = event.sale.payment(order).unwrap().money;
    event.run(Command::RecordCharge { order, charge: charge(), money, is_open: false });
    let all = tickets(&event.sale).into_iter();
    let named = all.filter(|(number, _)| event.sale.holder(*number).is_some());
    assert_eq!(Vec::from_iter(named.map(|(_, it)| (it.2, it.3.seat))), [(18_000, 1)]);
    assert!(event.sale.has_full_refund(order, event.now_ms));
}

#[test]
fn discount_for_an_old_section_survives_a_later_return() {
    let mut event = plain_event("");
    let text = "currency = 'EUR'\ntype = { id = 'adult' }\nprices = { A = 100, B = 50, C = 10 }\n\
                rule = [{ id = 'half', kind = 'percent', off = 50, sections = 'B' }]";
    let names = &["A", "B", "C"];
    let layout = onsale_prices::Event { categories: names, sections: names, starts_at_ms: None };
    let (list, _) = onsale_prices::PriceList::read(text, parse_time).unwrap().for_event(&layout, &[None, None, None]);
    event.run(Command::SetPrices(Arc::new(onsale_core::orders::PriceList { list, source: String::new() })));
    let order = event.buy(&[Standing(1, 2)]).unwrap();
    move_to(&mut event, "bb", TicketMoves::default()).unwrap();
    event.now_ms += 2 * DAY_MS;
    assert_eq!(event.refund(order, &[0]), Ok(2_500));
}

#[test]
fn nobody_moves_to_a_section_without_entry() {
    let mut event = plain_event("entry = [{ sections = ['Weekend', 'Day', 'Camping'] }]");
    let order = event.buy(&[Standing(1, 1)]).unwrap();
    for moves in [TicketMoves::default(), assigning(order.0, &[[(1, 0), (FIRST, 0)]])] {
        assert_eq!(move_to(&mut event, "9", moves), Err(Rejection::InventoryInUse));
    }
}

fn random_hall(rng: &mut Rng) -> String {
    let rows = ["aaaa", "bbbbbb", "bbaabb", "wcbbb", "rbbb", "bcwwcb", "aa"];
    let mut sections = Vec::from_iter((0..2).map(|_| [(); 3].map(|()| rows[rng.below(rows.len())]).join(" ")));
    sections.insert(rng.below(3), (1 + rng.below(6)).to_string());
    sections.join("|")
}

/// Returns a place's letter, or `s` for standing.
fn letter(sale: &Sale, place: SeatRef) -> char {
    let SectionPlan::Seated { rows, .. } = &sale.venue().sections[usize::from(place.section)] else {
        return 's';
    };
    let seat = rows.iter().flat_map(|it| &it.seats).nth(place.seat as usize).unwrap();
    if seat.category == 0 { 'a' } else { b"bwc?r"[usize::from(seat.attributes.0)].into() }
}

#[test]
fn repeated_moves_during_a_sale_keep_every_ticket() {
    let mut outcomes = BTreeSet::new();
    for seed in 0..25 {
        let mut rng = Rng(seed);
        let (mut event, mut bought) = (event_in(&random_hall(&mut rng)), BTreeMap::new());
        for _ in 0..4 {
            event.is_checked = false;
            for _ in 0..5 {
                let (section, seat) =
                    ((event.sale.venue().sections.len() - 1 - rng.below(3)) as u16, rng.below(10) as u32);
                let main = [Seats(section, seat..seat + 3), Standing(section, 2), Best(2, vec![])];
                let items = [main[rng.below(3)].clone(), Standing(CAMPING, 1)];
                event.buyer += 1;
                if let Ok(hold) = event.hold(&items[..=rng.below(2)])
                    && rng.below(5) > 0
                {
                    event.confirm(hold).unwrap();
                }
            }
            event.is_checked = true;
            let mut expected = tickets(&event.sale);
            if let Some(number) = expected.keys().nth(rng.below(12)).copied()
                && let Ok(refund) = event.refund(event.sale.nth_order(number.order).unwrap(), &[number.place])
            {
                assert_eq!(refund, expected.remove(&number).unwrap().2 + 200, "seed {seed}");
            }
            for (number, ticket) in &expected {
                bought.entry(*number).or_insert(letter(&event.sale, ticket.3));
            }

            let hall = random_hall(&mut rng);
            let parties = propose(&event, &hall, TicketMoves::default());
            let fits = parties.iter().all(|it| it.obstacle.is_none());
            assert_eq!(move_to(&mut event, &hall, TicketMoves::default()).is_ok(), fits, "seed {seed}");
            outcomes.insert(fits);
            for party in parties.iter().filter(|it| fits && it.order.is_some()) {
                let terms = event.sale.terms_of_order(party.order.unwrap(), PARTNER, event.now_ms);
                assert!(terms.unwrap().full_refund_until_ms.is_some(), "seed {seed}");
                for ticket in &party.tickets {
                    let number = TicketNumber { order: party.order_number.unwrap(), place: ticket.number };
                    expected.get_mut(&number).unwrap().3 = ticket.to.unwrap();
                    let (old, new) = (bought[&number], letter(&event.sale, ticket.to.unwrap()));
                    assert!(old == new || !"aw".contains(old) && "abc".contains(new), "seed {seed}: {old} to {new}");
                }
            }
            assert_eq!(tickets(&event.sale), expected, "seed {seed}");
        }
    }
    assert_eq!(outcomes.len(), 2);
}

#[test]
#[ignore = "slow: sells 40,000 tickets"]
fn forty_thousand_tickets_move_in_linear_time() {
    let hall = |sections: usize, width: usize| vec![vec!["b".repeat(width); 40].join(" "); sections].join("|");
    let [small, large] = [4, 40].map(|sections| {
        let mut event = event_in(&hall(2 * sections, 25));
        event.is_checked = false;
        for party in 0..sections as u16 * 400 {
            event.buyer += 1;
            event.buy(&[Best(1 + party % 4, vec![])]).unwrap();
        }
        let started = std::time::Instant::now();
        move_to(&mut event, &hall(sections, 26), TicketMoves::default()).unwrap();
        assert_eq!(event.sale.counts().sold as usize, sections * 1_000);
        started.elapsed()
    });
    println!("4,000 tickets: {small:?}; 40,000 tickets: {large:?}");
    assert!(large < small * 50);
}
