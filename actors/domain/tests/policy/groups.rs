//! Group buying, by the festival's files: four buyers in 48 hours.

use domain::after_sale::{Deal, GroupStage};
use domain::command::{PaymentReference, Service};
use domain::ids::{OrderId, SaleId};
use domain::rejection::Rejection::{self, *};
use domain::rules::SaleRules;

use crate::policy::festival::festival;
use crate::policy::house::House;
use crate::policy::shop::{DAY_MS, PARTNER};

fn buy(house: &mut House, buyer: u128) -> OrderId {
    (house.buyer, house.kind) = (buyer, "crew");
    house.buy(&[house.standing("Weekend", 1)]).unwrap()
}

fn join(house: &mut House, order: OrderId, name: &str) -> Result<(), Rejection> {
    let name = name.to_owned();
    house
        .ask(Service::JoinGroup { order, name }.into())
        .map(drop)
}

fn member(house: &mut House, buyer: u128, name: &str) -> OrderId {
    let order = buy(house, buyer);
    join(house, order, name).unwrap();
    order
}

fn sweep(house: &mut House) {
    while house.sale.is_sweep_due(house.now_ms) {
        house.ask(Service::SweepOrders.into()).unwrap();
    }
}

fn is_barred(house: &House, order: OrderId) -> bool {
    house
        .sale
        .barred(&house.sale.tickets(order).unwrap()[0])
        .is_some()
}

#[test]
fn the_fourth_buyer_makes_the_tickets_of_all_good() {
    let mut house = festival(SaleRules::default());
    let first = member(&mut house, 1, "Anna's crew");
    let again = buy(&mut house, 1);
    assert_eq!(join(&mut house, again, "Anna's crew"), Err(InGroupAlready));
    let leaves = member(&mut house, 2, "annas crew");
    house
        .ask(
            Service::TakeBack {
                order: leaves,
                places: Vec::new(),
            }
            .into(),
        )
        .unwrap();
    member(&mut house, 3, "Anna's crew");
    member(&mut house, 4, "Anna's crew");
    assert!(is_barred(&house, first), "a buyer who left does not count");
    member(&mut house, 5, "Anna's crew");
    assert!(!is_barred(&house, first));
    assert_eq!(join(&mut house, first, "Anna's crew"), Ok(()));
    assert_eq!(join(&mut house, first, "other"), Err(InGroupAlready));
    let late = buy(&mut house, 6);
    assert_eq!(join(&mut house, late, "Anna's crew"), Err(GroupClosed));

    house.now_ms += 2 * DAY_MS;
    sweep(&mut house);
    assert_eq!(
        house.sale.tickets_sold(),
        4,
        "the two that joined no group are let go"
    );
    assert!(!house.sale.has_errands());
}

#[test]
fn a_group_that_stays_small_is_refunded_with_its_fees_when_its_founder_s_time_is_over() {
    let mut house = festival(SaleRules::default());
    // The ladder gives nothing back any more.
    house.now_ms = crate::policy::house::at("2083-07-05T10:00Z");
    let early = buy(&mut house, 1);
    house.now_ms += DAY_MS;
    let orders = [
        member(&mut house, 2, "g"),
        member(&mut house, 3, "g"),
        early,
    ];
    join(&mut house, early, "g").unwrap();
    house.now_ms += DAY_MS;
    sweep(&mut house);
    assert_eq!(
        house.sale.tickets_sold(),
        3,
        "an older order does not shorten the group's time"
    );
    house.now_ms += DAY_MS - 1;
    assert!(!house.sale.is_sweep_due(house.now_ms));
    let late = buy(&mut house, 4);
    house.now_ms += 1;
    assert_eq!(join(&mut house, late, "g"), Err(GroupClosed));
    assert_eq!(
        house.sale.group(PARTNER, "g", house.now_ms).unwrap().stage,
        GroupStage::LetGo
    );
    sweep(&mut house);
    assert_eq!(
        orders.map(|order| house.sale.case(order).unwrap().returned),
        [15_200; 3]
    );
    assert_eq!(house.sale.counts().sold, 4);
}

#[test]
fn a_ticket_for_groups_is_no_way_round_the_ladder_or_the_group() {
    let mut house = festival(SaleRules::default());
    let policy = crate::policy::house::file("policies", "festival");
    house.set_policy(&policy.replace("never = ", "# ")).unwrap();
    let old = house.buy(&[house.standing("Weekend", 1)]).unwrap();
    assert_eq!(join(&mut house, old, "g"), Err(NotForGroups));
    let waiting = buy(&mut house, 2);
    let hold = house.hold(&[house.standing("Weekend", 1)]).unwrap();
    let places = Vec::new;
    assert_eq!(
        house.deal(
            Deal::Exchange {
                old,
                places: places()
            },
            Some(hold)
        ),
        Err(GroupOpen)
    );
    let seats = house.sale.order(waiting).unwrap().seats.as_slice().to_vec();
    assert_eq!(
        house.deal(
            Deal::Move {
                old: waiting,
                places: places(),
                seats
            },
            None
        ),
        Err(GroupOpen)
    );
    let season = Service::BuySeason {
        hold,
        order: OrderId(house.fresh()),
        events: vec![SaleId(1), SaleId(2)],
        payment: PaymentReference::new(b"cash").unwrap(),
    };
    assert_eq!(house.ask(season.into()), Err(GroupOpen));
    let order = house.buy(&[house.standing("Weekend", 2)]).unwrap();
    assert_eq!(
        house.ask(
            Service::TakeBack {
                order,
                places: vec![0]
            }
            .into()
        ),
        Err(GroupOpen)
    );
    let nobody = buy(&mut house, 0);
    assert_eq!(join(&mut house, nobody, "g"), Err(NotForGroups));
}
