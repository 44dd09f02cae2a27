//! Tests the festival example: multi-day passes, add-ons, timed batches of tickets, and corporate orders.
//!
//! `TestEvent` is the fixture: `standing` makes a general-admission basket item, `left` counts a section's available
//! tickets, and `enters` scans an order's nth ticket at a door. `refund` takes the indexes of tickets within an order,
//! and returns cents. A pass occupies one place in its own section, and one in each day that it includes. An add-on
//! (`addition`), such as camping, is sold only with a suitable ticket.

use onsale_core::ids::VisitorId;
use onsale_core::orders::Deal;
use onsale_core::rejection::Rejection::*;
use onsale_core::rules::SaleRules;
use onsale_core::stored::Stored as _;
use onsale_domain::command::{Command, Service};

use crate::policy::shop::DAY_MS;
use crate::policy::test_event::{BasketItem, TestEvent, at, file};

const SPRING: &str = "2083-03-02T10:00Z";
/// The places that one weekend pass occupies, by section.
const WEEKEND: [(&str, u16); 4] = [("Weekend", 1), ("Friday", 1), ("Saturday", 1), ("Sunday", 1)];

pub fn festival(rules: SaleRules) -> TestEvent {
    TestEvent::example("festival", rules, SPRING).open()
}

fn default_festival() -> TestEvent {
    festival(SaleRules::default())
}

#[test]
fn weekend_pass_is_one_ticket_that_takes_a_place_on_each_day() {
    let mut event = default_festival();
    let items = [("Friday", 1), ("Weekend", 2), ("Camping", 1)].map(|(name, count)| event.standing(name, count));
    let order = event.buy(&items).unwrap();
    // Two passes, a day ticket, camping, and a fee on each of the four.
    assert_eq!(event.total(order), 100 * (2 * 180 + 80 + 35 + 4 * 2));
    let tickets = event.sale.tickets(order).unwrap();
    let places = tickets.iter().map(|it| event.sale.places_of_ticket(it).len());
    assert_eq!(places.collect::<Vec<_>>(), [4, 4, 1, 1]);
    assert_eq!(["Friday", "Sunday", "Weekend"].map(|name| event.left(name)), [1997, 1998, 1198]);
    let earned = event.sale.image().earnings().earned;
    let earned = earned.iter().map(|it| (it.tickets, it.amount / 100));
    assert_eq!(earned.collect::<Vec<_>>(), [(2, 360), (1, 80), (1, 35)]);

    assert!(event.enters(order, 0, "main", "2083-07-09T12:00Z"));
    assert!(event.enters(order, 1, "main", "2083-07-11T12:00Z"));
    // A Friday ticket is not valid on Sunday, and a camping ticket is not valid at the main gate.
    assert!(!event.enters(order, 2, "main", "2083-07-11T12:00Z"));
    assert!(!event.enters(order, 3, "main", "2083-07-11T12:00Z"));
    assert!(event.enters(order, 3, "camp", "2083-07-11T12:00Z"));
}

#[test]
fn waiting_room_pass_counts_tickets_and_is_credited_on_release() {
    let mut event = TestEvent::example("festival", SaleRules::default(), SPRING);
    let plan = crate::policy::walk::room(event.now_ms, 2);
    event.run(Command::OpenRoom(Box::new(plan)));
    event.run(Command::JoinRoom { visitor: VisitorId(1), class: 0, party: 1 });
    event.now_ms += 2_000;
    event.run(Command::ReleaseVisitors { up_to: 1 });
    let hold = event.hold(&[event.standing("Weekend", 2), event.standing("Camping", 2)]).unwrap();
    assert_eq!(event.hold(&[event.standing("Friday", 1)]), Err(PassSpent { left: 0 }));
    event.run(Command::ReleaseHold { hold });
    assert_eq!(event.hold(&[event.standing("Friday", 3)]), Err(PassSpent { left: 2 }));
}

#[test]
fn day_ticket_upgrades_to_a_pass_that_is_resold_with_its_days() {
    let mut event = default_festival();
    let policy = format!("transfer = 'face value'\n{}", file("policies", "festival"));
    event.set_policy(&policy).unwrap();
    let old = event.buy(&[event.standing("Friday", 1)]).unwrap();
    let move_to = |seats| Deal::Move { old, places: Vec::new(), seats };
    assert!(matches!(event.deal(move_to(event.runs(&WEEKEND[..1])), None), Err(NotWhole { .. })));
    let order = event.deal(move_to(event.runs(&WEEKEND)), None).unwrap();
    assert_eq!((event.total(order), event.sale.counts().sold), (18_200, 4));

    event.run(Service::OfferTicket { order, place: 0, price: Some(18_000) });
    let ticket = event.sale.tickets(order).unwrap()[0].number;
    event.buyer = 2;
    let price = 18_000;
    let resold = event.deal(Deal::Resale { ticket, price }, None).unwrap();
    assert_eq!(event.sale.order(resold).unwrap().seats.as_slice(), event.runs(&WEEKEND));
    assert_eq!(event.sale.counts().sold, 4);
}

#[test]
fn camping_does_not_stand_in_for_a_ticket_in_an_exchange() {
    let mut event = default_festival();
    let old = event.buy(&[event.standing("Weekend", 2)]).unwrap();
    let hold = event.hold(&[event.standing("Weekend", 1), event.standing("Camping", 1)]).unwrap();
    let deal = Deal::Exchange { old, places: Vec::new() };
    assert_eq!(event.deal(deal, Some(hold)), Err(ExchangeUneven { given: 2, taken: 1 }));
}

#[test]
fn best_available_keeps_to_the_sections_that_are_on_sale() {
    let sketch = "[[section]]\nname = 'A'\ncategory = 'Day'\nrows = 1\nseats = 2\n[[section]]\nname = 'B'\ncategory = 'Day'\nrows = 1\nseats = 2";
    let policy = "batch = { sections = 'A', from = 2083-04-01T00:00:00Z }";
    let mut event = TestEvent::new("festival", sketch, policy, SaleRules::default(), SPRING).open();
    let order = event.buy(&[BasketItem::Best(2, Vec::new())]).unwrap();
    assert_eq!(event.sale.order(order).unwrap().seats.as_slice(), event.runs(&[("B", 2)]));
    let later = Err(SectionNotOnSale { section: 0, from_ms: at("2083-04-01T00:00Z") });
    assert_eq!(event.buy(&[BasketItem::Best(1, Vec::new())]), later);
    assert_eq!(event.buy(&[BasketItem::Seats(0, 0..1)]), later);
}

#[test]
fn only_the_corporate_channel_holds_many_tickets_for_weeks() {
    let mut event = festival(SaleRules { buyer_limit: 8, ..SaleRules::default() });
    let many = [event.standing("VIP weekend", 120)];
    assert_eq!(event.hold(&many), Err(TooManySeats { asked: 120, max: 100 }));
    let own = event.hold(&[event.standing("Friday", 1)]).unwrap();
    let longer = Command::ExtendHold { hold: own, ttl_ms: DAY_MS as u32 };
    assert!(matches!(event.apply(longer), Err(ExtensionTooLong { .. })));
    // Channel 3 is the example's corporate channel.
    event.channel = 3;
    let hold = event.hold(&many).unwrap();
    assert_eq!(event.sale.hold(hold).unwrap().deadline_ms, event.now_ms + 14 * DAY_MS);
    event.now_ms += 13 * DAY_MS;
    let order = event.confirm(hold).unwrap();
    assert_eq!(event.sale.partner_cash_flows(order), [(event.now_ms, 120 * 39_200)]);
}

#[test]
fn pass_is_fixed_while_it_has_tickets() {
    let mut event = default_festival();
    let policy = file("policies", "festival");
    event.set_policy("").unwrap();
    event.set_policy(&policy).unwrap();
    let order = event.buy(&[event.standing("Weekend", 1)]).unwrap();
    assert_eq!(event.set_policy(""), Err(InventoryInUse));
    event.refund(order, &[]).unwrap();
    event.set_policy("").unwrap();
    assert_eq!(event.sale.issued_ticket_count(order), 1);
    event.set_policy(&policy.replace("2083-03-01", "2083-04-01")).unwrap();
    assert_eq!(event.left("Friday"), 0);
}

/// Logs and snapshots hold these bytes.
#[test]
fn inventory_encoding_is_stable() {
    let hashes = ["festival", "museum", "railway"].map(|name| {
        // The hashes are of the examples as they were released, with their dates in 2027 and no timetable.
        let released = |text: &str| text.replace("2083-", "2027-").replace("2084-", "2028-");
        let [plan, policy] = ["plans", "policies"].map(|part| released(&file(part, name)));
        let policy = policy.replace("\ntimes = [\"06:24\"", "\n# ");
        let now = released(SPRING);
        let event = TestEvent::new(name, &plan, &policy, SaleRules::default(), &now);
        onsale_core::digest::hash_key(event.sale.inventory().to_bytes()) as u32
    });
    assert_eq!(hashes, [2_190_311_844, 960_516_036, 2_781_292_123]);
}

#[test]
fn policy_that_does_not_fit_the_plan_reports_the_cause() {
    let event = default_festival();
    for (policy, cause) in [
        ("tables = 'Friday'", "\"Friday\" has no seats"),
        ("pass = { section = 'Terrace', includes = 'Friday' }", "\"Terrace\" has seats"),
        ("pass = { section = 'Weekend', includes = 'Weekend' }", "cannot be both a pass and included in a pass"),
        ("pass = { section = 'Weekend', includes = [] }", "must name a section"),
        ("addition = { section = 'Tents' }", "unknown name \"Tents\""),
        ("corporate = { channel = 1, hold = '60 days', tickets = 5 }", "at most 45 days"),
        ("line = { stops = ['A', 'B'] }", "no section like \"Coach 1 (A – B)\""),
        ("slots = { lasts = '1 h' }", "need a time_zone"),
        ("groups = { types = 'crew', buyers = 1, within = '1 h' }", "2"),
    ] {
        let error = event.parse_policy(policy).unwrap_err();
        assert!(error.contains(cause), "{policy}: {error}");
    }
    let parsed = event.parse_policy("[[pass]]\nsection = 'WEEKEND'\nincludes = ['sunday', 'friday', 'Friday']");
    assert_eq!(parsed.unwrap().inventory.passes[0].includes, [3, 5]);
}
