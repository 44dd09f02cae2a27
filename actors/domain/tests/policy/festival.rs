//! Passes, additions, tables, batches and corporate orders, by the festival's files.

use domain::after_sale::Deal;
use domain::command::{Command, Service};
use domain::ids::{ChannelId, OrderId, VisitorId};
use domain::outcome::SeatRuns;
use domain::rejection::Rejection::*;
use domain::rules::{ChannelRules, SaleRules};
use domain::stored::Stored as _;

use crate::policy::house::{House, Want, at, file};
use crate::policy::shop::DAY_MS;

const SPRING: &str = "2083-03-02T10:00Z";
const WEEKEND: [(&str, u16); 4] = [
    ("Weekend", 1),
    ("Friday", 1),
    ("Saturday", 1),
    ("Sunday", 1),
];

pub fn festival(rules: SaleRules) -> House {
    House::example("festival", rules, SPRING).open()
}

fn plain() -> House {
    festival(SaleRules::default())
}

#[test]
fn a_weekend_is_one_ticket_at_its_own_price_with_a_place_on_each_day() {
    let mut house = plain();
    let wants = [("Friday", 1), ("Weekend", 2), ("Camping", 1)]
        .map(|(name, count)| house.standing(name, count));
    let order = house.buy(&wants).unwrap();
    assert_eq!(house.total(order), 100 * (2 * 180 + 80 + 35 + 4 * 2));
    let tickets = house.sale.tickets(order).unwrap();
    let places = tickets
        .iter()
        .map(|one| house.sale.places_of_ticket(one).len());
    assert_eq!(places.collect::<Vec<_>>(), [4, 4, 1, 1]);
    assert_eq!(
        ["Friday", "Sunday", "Weekend"].map(|name| house.left(name)),
        [1997, 1998, 1198]
    );
    let earned = house.sale.image().earnings().earned;
    let earned = earned.iter().map(|one| (one.tickets, one.amount / 100));
    assert_eq!(earned.collect::<Vec<_>>(), [(2, 360), (1, 80), (1, 35)]);

    assert!(house.enters(order, 0, "main", "2083-07-09T12:00Z"));
    assert!(house.enters(order, 1, "main", "2083-07-11T12:00Z"));
    assert!(
        !house.enters(order, 2, "main", "2083-07-11T12:00Z"),
        "Friday's on Sunday"
    );
    assert!(
        !house.enters(order, 3, "main", "2083-07-11T12:00Z"),
        "camping is no way in"
    );
    assert!(house.enters(order, 3, "camp", "2083-07-11T12:00Z"));
}

#[test]
fn a_full_day_ends_the_passes_and_a_refusal_leaves_nothing_behind() {
    let mut house = festival(SaleRules {
        hold_seats_max: 1000,
        ..SaleRules::default()
    });
    house.hold(&[house.standing("Saturday", 1000)]).unwrap();
    house.hold(&[house.standing("Saturday", 999)]).unwrap();
    assert_eq!(house.left("Weekend"), 1);
    let before = house.sale.counts().free;
    let refused = house.hold(&[
        house.standing("VIP weekend", 1),
        house.standing("Weekend", 1),
    ]);
    assert!(
        matches!(
            refused,
            Err(SoldOut {
                free: 0,
                held: 1999,
                ..
            })
        ),
        "{refused:?}"
    );
    assert_eq!(house.sale.counts().free, before);
}

#[test]
fn a_limit_counts_tickets_and_a_quota_the_places_that_admit() {
    let floor = ChannelRules {
        channel: ChannelId(2),
        floor: 6_060,
        cap: u32::MAX,
        hold_ttl_ms: 0,
    };
    let mut house = festival(SaleRules {
        buyer_limit: 3,
        hold_seats_max: 3,
        channels: vec![floor],
        ..SaleRules::default()
    });
    // Days and tables have 6,072 places, so twelve are everybody's.
    let order = house
        .buy(&[house.standing("Weekend", 3), house.standing("Camping", 3)])
        .unwrap();
    assert_eq!(house.sale.channel_left(ChannelId(1)), 3);
    assert_eq!(
        house.hold(&[house.standing("Friday", 1)]),
        Err(LimitPerBuyer {
            limit: 3,
            already: 3
        })
    );
    house.buyer = 2;
    assert_eq!(
        house.hold(&[house.standing("Weekend", 2)]),
        Err(ChannelQuota { left: 3 })
    );
    house.give_back(order, &[0, 3]).unwrap();
    house.buy(&[house.standing("Weekend", 2)]).unwrap();
    house.buyer = 1;
    assert_eq!(
        house.hold(&[house.standing("Friday", 1)]),
        Err(ChannelQuota { left: 0 })
    );
}

#[test]
fn a_waiting_room_s_pass_is_spent_by_tickets_and_gets_them_back() {
    let mut house = House::example("festival", SaleRules::default(), SPRING);
    let plan = crate::policy::walk::room(house.now_ms, 2);
    house.ask(Command::OpenRoom(Box::new(plan))).unwrap();
    house
        .ask(Command::JoinRoom {
            visitor: VisitorId(1),
            class: 0,
            party: 1,
        })
        .unwrap();
    house.now_ms += 2_000;
    house.ask(Command::ReleaseVisitors { up_to: 1 }).unwrap();
    let hold = house
        .hold(&[house.standing("Weekend", 2), house.standing("Camping", 2)])
        .unwrap();
    assert_eq!(
        house.hold(&[house.standing("Friday", 1)]),
        Err(PassSpent { left: 0 })
    );
    house.ask(Command::ReleaseHold { hold }).unwrap();
    assert_eq!(
        house.hold(&[house.standing("Friday", 3)]),
        Err(PassSpent { left: 2 })
    );
}

#[test]
fn a_returned_weekend_frees_its_days_and_camping_does_not_stay_alone() {
    let mut house = plain();
    let (camping, day) = (house.section("Camping"), house.standing("Friday", 1));
    let alone = Err(AdditionAlone { section: camping });
    assert_eq!(house.buy(&[day.clone(), Want::Standing(camping, 1)]), alone);
    let order = house
        .buy(&[
            house.standing("Weekend", 2),
            day,
            Want::Standing(camping, 1),
        ])
        .unwrap();
    assert_eq!(house.give_back(order, &[0]), Ok(18_000));
    assert_eq!(
        ["Friday", "Sunday", "Weekend"].map(|name| house.left(name)),
        [1998, 1999, 1199]
    );
    assert_eq!(house.give_back(order, &[1]), alone.map(|_: OrderId| 0));
    assert_eq!(house.give_back(order, &[1, 3]), Ok(21_500));
    assert_eq!(
        (house.sale.counts().sold, house.sale.desk().tally.returned),
        (1, 3)
    );
}

#[test]
fn a_hold_gives_up_whole_tickets_only() {
    let mut house = plain();
    let hold = house
        .hold(&[house.standing("Weekend", 2), house.standing("Friday", 1)])
        .unwrap();
    let mut release = |places: &[(&str, u16)]| {
        let seats = SeatRuns::from_slice(&house.runs(places));
        house.ask(Command::ReleaseSeats { hold, seats }).map(drop)
    };
    for broken in [
        &[("Weekend", 1)][..],
        &[("Sunday", 1)],
        &[("Friday", 2)],
        &WEEKEND[..3],
    ] {
        assert!(
            matches!(release(broken), Err(NotWhole { .. })),
            "{broken:?}"
        );
    }
    release(&WEEKEND).unwrap();
    release(&[("Friday", 1)]).unwrap();
    assert_eq!(house.sale.price_of_hold(hold).unwrap().price.total, 18_200);
}

#[test]
fn a_day_becomes_a_weekend_and_a_weekend_is_resold_with_its_days() {
    let mut house = plain();
    house
        .set_policy(&format!(
            "handover = 'face value'\n{}",
            file("policies", "festival")
        ))
        .unwrap();
    let old = house.buy(&[house.standing("Friday", 1)]).unwrap();
    let moved = |seats| Deal::Move {
        old,
        places: Vec::new(),
        seats,
    };
    assert!(matches!(
        house.deal(moved(house.runs(&WEEKEND[..1])), None),
        Err(NotWhole { .. })
    ));
    let order = house.deal(moved(house.runs(&WEEKEND)), None).unwrap();
    assert_eq!((house.total(order), house.sale.counts().sold), (18_200, 4));

    house
        .ask(
            Service::OfferTicket {
                order,
                place: 0,
                price: Some(18_000),
            }
            .into(),
        )
        .unwrap();
    let ticket = house.sale.tickets(order).unwrap()[0].number;
    house.buyer = 2;
    let resold = house
        .deal(
            Deal::Resale {
                ticket,
                price: 18_000,
            },
            None,
        )
        .unwrap();
    assert_eq!(
        house.sale.order(resold).unwrap().seats.as_slice(),
        house.runs(&WEEKEND)
    );
    assert_eq!(house.sale.counts().sold, 4);
}

#[test]
fn camping_does_not_stand_in_for_a_ticket_in_an_exchange() {
    let mut house = plain();
    let old = house.buy(&[house.standing("Weekend", 2)]).unwrap();
    let hold = house
        .hold(&[house.standing("Weekend", 1), house.standing("Camping", 1)])
        .unwrap();
    let deal = Deal::Exchange {
        old,
        places: Vec::new(),
    };
    assert_eq!(
        house.deal(deal, Some(hold)),
        Err(ExchangeUneven { given: 2, taken: 1 })
    );
}

#[test]
fn a_table_goes_to_one_party_of_its_size_and_comes_back_whole() {
    let mut house = plain();
    let section = house.section("Terrace");
    for broken in [
        Want::Seats(section, 0..5),
        Want::Seats(section, 3..9),
        Want::Best(4, Vec::new()),
    ] {
        assert_eq!(house.hold(&[broken]), Err(NotWhole { section }));
    }
    let order = house
        .buy(&[Want::Seats(section, 0..6), Want::Best(6, Vec::new())])
        .unwrap();
    assert_eq!(
        house.sale.order(order).unwrap().seats.as_slice(),
        house.runs(&[("Terrace", 12)])
    );
    assert_eq!(house.give_back(order, &[0]), Err(NotWhole { section }));
    assert_eq!(
        house.give_back(order, &[6, 7, 8, 9, 10, 11]),
        Ok(6 * 14_000)
    );
}

#[test]
fn batches_begin_at_their_time_for_their_channel_and_end_at_their_count() {
    let rules = SaleRules {
        hold_seats_max: 300,
        ..SaleRules::default()
    };
    let mut house = House::example("festival", rules, "2083-01-10T08:59Z").open();
    let (section, weekend) = (house.section("Weekend"), |house: &House, count| {
        [house.standing("Weekend", count)]
    });
    let from = |text| {
        Err(SectionNotOnSale {
            section,
            from_ms: at(text),
        })
    };
    house.channel = 2;
    assert_eq!(house.buy(&weekend(&house, 1)), from("2083-01-10T09:00Z"));
    // Only VIP weekends and tables are on sale: a waiting room lets visitors in for no more.
    assert_eq!(
        house.sale.tickets_left(house.now_ms),
        (150 + 72, 1_200 + 6_000)
    );
    house.now_ms = at("2083-01-10T09:00Z");
    house.buy(&weekend(&house, 299)).unwrap();
    assert_eq!(
        house.buy(&[weekend(&house, 1), weekend(&house, 1)].concat()),
        from("2083-01-17T09:00Z")
    );
    house.channel = 1;
    assert_eq!(house.buy(&weekend(&house, 1)), from("2083-01-17T09:00Z"));
    house.now_ms = at("2083-01-17T09:00Z");
    house.buy(&weekend(&house, 2)).unwrap();
    assert!(matches!(
        house.buy(&[house.standing("Friday", 1)]),
        Err(SectionNotOnSale { .. })
    ));
}

#[test]
fn best_available_keeps_to_the_sections_that_are_on_sale() {
    let sketch = "[[section]]\nname = 'A'\ncategory = 'Day'\nrows = 1\nseats = 2\n[[section]]\nname = 'B'\ncategory = 'Day'\nrows = 1\nseats = 2";
    let policy = "batch = { sections = 'A', from = 2083-04-01T00:00:00Z }";
    let mut house = House::new("festival", sketch, policy, SaleRules::default(), SPRING).open();
    let order = house.buy(&[Want::Best(2, Vec::new())]).unwrap();
    assert_eq!(
        house.sale.order(order).unwrap().seats.as_slice(),
        house.runs(&[("B", 2)])
    );
    let later = Err(SectionNotOnSale {
        section: 0,
        from_ms: at("2083-04-01T00:00Z"),
    });
    assert_eq!(house.buy(&[Want::Best(1, Vec::new())]), later);
    assert_eq!(house.buy(&[Want::Seats(0, 0..1)]), later);
}

#[test]
fn only_a_company_holds_many_tickets_for_weeks() {
    let mut house = festival(SaleRules {
        buyer_limit: 8,
        ..SaleRules::default()
    });
    let many = [house.standing("VIP weekend", 120)];
    assert_eq!(
        house.hold(&many),
        Err(TooManySeats {
            asked: 120,
            max: 100
        })
    );
    let own = house.hold(&[house.standing("Friday", 1)]).unwrap();
    let longer = Command::ExtendHold {
        hold: own,
        ttl_ms: DAY_MS as u32,
    };
    assert!(matches!(house.ask(longer), Err(ExtensionTooLong { .. })));
    house.channel = 3;
    let hold = house.hold(&many).unwrap();
    assert_eq!(
        house.sale.hold(hold).unwrap().deadline_ms,
        house.now_ms + 14 * DAY_MS
    );
    house.now_ms += 13 * DAY_MS;
    let order = house.confirm(hold).unwrap();
    assert_eq!(house.sale.at_partner(order), [(house.now_ms, 120 * 39_200)]);
}

#[test]
fn what_makes_a_ticket_stays_once_something_is_sold_but_batches_may_change() {
    let mut house = plain();
    let policy = file("policies", "festival");
    house.set_policy("").unwrap();
    house.set_policy(&policy).unwrap();
    let order = house.buy(&[house.standing("Weekend", 1)]).unwrap();
    house.give_back(order, &[]).unwrap();
    assert_eq!(house.set_policy(""), Err(InventoryInUse));
    house
        .set_policy(&policy.replace("2083-03-01", "2083-04-01"))
        .unwrap();
    assert_eq!(house.left("Friday"), 0);
}

/// Logs and snapshots hold these bytes.
#[test]
fn an_inventory_is_stored_as_ever() {
    let sums = ["festival", "museum", "railway"].map(|name| {
        // The sums are of the examples as they were released, with their dates in 2027 and no timetable.
        let released = |text: &str| text.replace("2083-", "2027-").replace("2084-", "2028-");
        let [plan, policy] = ["plans", "policies"].map(|part| released(&file(part, name)));
        let policy = policy.replace("\ntimes = [\"06:24\"", "\n# ");
        let house = House::new(
            name,
            &plan,
            &policy,
            SaleRules::default(),
            &released(SPRING),
        );
        domain::after_sale::key_of(house.sale.inventory().to_bytes()) as u32
    });
    assert_eq!(sums, [2_190_311_844, 960_516_036, 2_781_292_123]);
}

#[test]
fn a_policy_that_does_not_fit_the_plan_says_why() {
    let house = plain();
    for (policy, cause) in [
        ("tables = 'Friday'", "\"Friday\" has no seats"),
        (
            "pass = { section = 'Terrace', includes = 'Friday' }",
            "\"Terrace\" has seats",
        ),
        (
            "pass = { section = 'Weekend', includes = 'Weekend' }",
            "cannot be both a pass and included in a pass",
        ),
        (
            "pass = { section = 'Weekend', includes = [] }",
            "must name a section",
        ),
        ("addition = { section = 'Tents' }", "unknown name \"Tents\""),
        (
            "corporate = { channel = 1, hold = '60 days', tickets = 5 }",
            "at most 45 days",
        ),
        (
            "line = { stops = ['A', 'B'] }",
            "no section like \"Coach 1 (A – B)\"",
        ),
        ("slots = { lasts = '1 h' }", "need a time_zone"),
        (
            "groups = { types = 'crew', buyers = 1, within = '1 h' }",
            "2",
        ),
    ] {
        let said = house.read(policy).unwrap_err();
        assert!(said.contains(cause), "{policy}: {said}");
    }
    let typed =
        house.read("[[pass]]\nsection = 'WEEKEND'\nincludes = ['sunday', 'friday', 'Friday']");
    assert_eq!(typed.unwrap().inventory.passes[0].includes, [3, 5]);
}
