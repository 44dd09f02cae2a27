//! Tests add-ons that are bought after their tickets. In the festival example, camping needs a weekend pass.

use onsale_core::hold_request::HoldLine;
use onsale_core::ids::{BuyerId, HoldId, OrderId};
use onsale_core::orders::Deal;
use onsale_core::outcome::SeatRuns;
use onsale_core::rejection::Rejection;
use onsale_core::rules::SaleRules;
use onsale_domain::Sale;
use onsale_domain::command::{Command, Service};
use onsale_domain::holds::ChangeHold;
use onsale_domain::holds::cart::CounterCart;
use onsale_domain::sale::invariants;

use crate::policy::festival::festival;
use crate::policy::shop::DAY_MS;
use crate::policy::test_event::{TestEvent, file};
use crate::policy::walk::room;

const CAMPING: u16 = 6;
const ALONE: Rejection = Rejection::AdditionAlone { section: CAMPING };

fn with_passes(count: u16) -> (TestEvent, OrderId) {
    let mut event = festival(SaleRules::default());
    let policy = format!("transfer = 'free'\n{}", file("policies", "festival"));
    event.set_policy(&policy).unwrap();
    let order = event.buy(&[event.standing("Weekend", count)]).unwrap();
    (event, order)
}

fn camping(quantity: u16) -> Vec<HoldLine> {
    let section = CAMPING;
    vec![HoldLine::General { section, quantity }]
}

fn hold(event: &mut TestEvent, order: OrderId, lines: Vec<HoldLine>) -> Result<HoldId, Rejection> {
    let hold = HoldId(event.next_id());
    event.apply(Service::HoldAddOns { order, hold, buyer: BuyerId(1), lines, options: Box::default() })?;
    Ok(hold)
}

fn buy(event: &mut TestEvent, order: OrderId, quantity: u16) -> Result<OrderId, Rejection> {
    let hold = hold(event, order, camping(quantity))?;
    event.confirm(hold)
}

fn take_back(event: &mut TestEvent, order: OrderId, place: u16) {
    let places = vec![place];
    event.run(Service::TakeBack { order, places });
}

#[test]
fn each_qualifying_ticket_allows_one_add_on_across_orders_and_holds() {
    let (mut event, passes) = with_passes(3);
    let day = event.buy(&[event.standing("Friday", 1)]).unwrap();
    assert_eq!(buy(&mut event, day, 1), Err(ALONE));
    assert_eq!(event.sale.extensions().add_ons, None);
    let first = buy(&mut event, passes, 1).unwrap();
    let held = hold(&mut event, first, camping(2)).unwrap();
    assert_eq!(buy(&mut event, passes, 1), Err(ALONE));
    let seats = SeatRuns::from_slice(&event.runs(&[("Camping", 1)]));
    event.run(Command::ReleaseSeats { hold: held, seats });
    for (quantity, refusal) in [(3, Some(ALONE)), (2, None)] {
        let change = ChangeHold {
            hold: held,
            lines: &camping(quantity),
            seats: &[],
            sections: &[],
            options: None,
            by_post: false,
        };
        assert_eq!(event.apply(Command::ChangeHold(change)).err(), refusal);
    }
    event.now_ms += DAY_MS;
    let (order, hold) = (passes, HoldId(event.next_id()));
    let cart = Box::new(CounterCart { lines: camping(2), ..CounterCart::default() });
    event.run(Service::HoldForOrder { order, hold, cart });
    let second = event.confirm(hold).unwrap();
    assert_eq!(event.sale.party_orders(passes), [first, second]);
    assert_eq!(event.sale.add_ons_allowed(passes), []);
}

#[test]
fn preview_of_a_cancellation_includes_later_add_ons() {
    let (mut event, passes) = with_passes(1);
    let camping = buy(&mut event, passes, 1).unwrap();
    let (sunday, status) = (event.section("Sunday"), onsale_domain::event::sections::SectionStatus::Cancelled);
    let preview = event.sale.preview_section_status(&[sunday], status, false).unwrap();
    event.run(crate::policy::plan::cancel(sunday));
    event.run(Service::SweepOrders);
    let refunded = [passes, camping].map(|it| event.sale.after_sale_record(it).unwrap().returned);
    assert_eq!(Vec::from_iter(preview.orders.iter().map(|it| it.refund)), refunded);
}

#[test]
fn only_add_ons_skip_the_waiting_room() {
    let mut event = TestEvent::example("festival", SaleRules::default(), "2083-03-02T10:00Z");
    event.run(Command::OpenRoom(Box::new(room(event.now_ms, 2))));
    event.now_ms += 1_000;
    let (section, quantity) = (event.section("Weekend"), 1);
    let cart = CounterCart {
        lines: vec![HoldLine::General { section, quantity }],
        is_in_house: true,
        ..CounterCart::default()
    };
    let held = crate::policy::counter::hold(&mut event, cart).unwrap();
    let passes = event.confirm(held).unwrap();
    let (section, quantity) = (event.section("Friday"), 1);
    let day = vec![HoldLine::General { section, quantity }];
    assert_eq!(hold(&mut event, passes, day), Err(Rejection::NoSuchSeats));
    assert!(buy(&mut event, passes, 1).is_ok());
}

#[test]
fn buyer_returns_the_add_on_before_its_ticket() {
    let (mut event, passes) = with_passes(2);
    let later = buy(&mut event, passes, 2).unwrap();
    assert_eq!(event.refund(passes, &[0]), Err(ALONE));
    assert_eq!(event.refund(later, &[0]), Ok(3_500));
    assert_eq!(event.refund(passes, &[0]), Ok(18_000));
    assert_eq!(event.refund(passes, &[]), Err(ALONE));
    event.refund(later, &[]).unwrap();
    assert_eq!(event.sale.extensions().add_ons, None);
    let unpaid = hold(&mut event, passes, camping(1)).unwrap();
    event.refund(passes, &[]).unwrap();
    assert_eq!(event.confirm(unpaid), Err(ALONE));
}

#[test]
fn staff_refund_of_a_ticket_refunds_an_unused_add_on_and_voids_a_used_one() {
    let (mut event, passes) = with_passes(2);
    let later = buy(&mut event, passes, 2).unwrap();
    assert!(event.enters(later, 1, "camp", "2083-07-09T13:00+02:00"));
    for place in [0, 1] {
        take_back(&mut event, passes, place);
        assert_eq!(event.sale.after_sale_record(later).unwrap().returned, 3_700);
    }
    assert_eq!(event.sale.tickets(later), Err(Rejection::OrderCancelled));
}

#[test]
fn add_on_follows_an_upgrade_and_prevents_a_downgrade() {
    let (mut event, old) = with_passes(1);
    let later = buy(&mut event, old, 1).unwrap();
    let [day, upgraded] = ["Friday", "VIP weekend"].map(|name| {
        let seats = event.sale.complete_places(&event.runs(&[(name, 1)]), None);
        let places = Vec::new();
        event.deal(Deal::Move { old, places, seats }, None)
    });
    assert_eq!(day, Err(ALONE));
    let upgraded = upgraded.unwrap();
    assert_eq!(event.sale.party_orders(later), [upgraded]);
    assert_eq!(buy(&mut event, upgraded, 1), Err(ALONE));
}

#[test]
fn gift_keeps_its_add_on_but_allows_no_new_one() {
    let (mut event, passes) = with_passes(3);
    let later = buy(&mut event, passes, 1).unwrap();
    for (order, place) in [(passes, 0), (passes, 1), (later, 0)] {
        let holder = None;
        event.run(Service::GiveTicket { order, place, holder });
    }
    assert_eq!(event.sale.add_ons_allowed(passes), [(CAMPING, 1)]);
    assert_eq!(buy(&mut event, passes, 2), Err(ALONE));
}

#[test]
fn reinstated_add_on_is_linked_again() {
    let (mut event, passes) = with_passes(1);
    let later = buy(&mut event, passes, 1).unwrap();
    let mut state = event.sale.export();
    let links = state.extensions.add_ons.take().unwrap();
    event.sale = Sale::restore(state).unwrap();
    assert_ne!(invariants::check(&event.sale), []);
    event.sale.reinstate_add_ons(Some(&links));
    take_back(&mut event, passes, 0);
    assert_eq!(event.sale.tickets(later), Err(Rejection::OrderCancelled));
}
