//! Tests the waiting list that reserves tickets.

use onsale_core::ids::{BuyerId, HoldId, SeatRef};
use onsale_core::orders::Deal;
use onsale_core::price::ShortString;
use onsale_core::rejection::{Phase, Rejection};
use onsale_core::rules::SaleRules;
use onsale_core::ticket::TicketNumber;
use onsale_domain::command::{Command, Service};
use onsale_domain::exchanges::waitlist::Wanted;

use crate::policy::railway::train;
use crate::policy::test_event::{BasketItem, TestEvent, file};
use crate::policy::vault::envelope;

const POLICY: &str = "waiting_list.reserve_for = '2 h'\n";
const RESERVE_MS: u64 = 7_200_000;

fn two_seats() -> TestEvent {
    let sketch = "[[section]]\nname = 'Hall'\ncategory = 'Second'\nrows = 1\nseats = 2";
    TestEvent::new("railway", sketch, POLICY, SaleRules::default(), "2083-03-01T00:00Z").open()
}

fn join(event: &mut TestEvent, inbox: &str, tickets: u8) -> Result<HoldId, Rejection> {
    let stop = |name| ShortString::new(name).unwrap();
    let trip = event.trip.map(|(from, to)| (stop(from), stop(to)).into());
    let hold = HoldId(event.next_id());
    event.apply(Service::WaitForTickets {
        hold,
        buyer: BuyerId(hold.0),
        contact: envelope(inbox, |tags, tag| tags.mailbox = tag),
        is_verified: false,
        wanted: Wanted { tickets, section: None, trip },
    })?;
    Ok(hold)
}

fn holds(event: &TestEvent) -> Vec<HoldId> {
    event.sale.holds().map(|hold| hold.id).collect()
}

#[test]
fn tickets_that_come_back_by_any_route_are_reserved_before_the_next_command() {
    let seats = &[0, 1].map(|seat| SeatRef { section: 0, seat });
    for route in ["expiry", "release", "return", "void", "unblock"] {
        let mut event = two_seats();
        let mut hold = HoldId(0);
        if route == "unblock" {
            event.run(Command::BlockSeats { seats });
        } else {
            hold = event.hold(&[BasketItem::Split(2)]).unwrap();
        }
        let party = join(&mut event, "Ada", 2).unwrap();
        match route {
            "expiry" => event.now_ms += RESERVE_MS,
            "release" => event.run(Command::ReleaseHold { hold }),
            "unblock" => event.run(Command::UnblockSeats { seats }),
            "return" => {
                let order = event.confirm(hold).unwrap();
                event.refund(order, &[]).unwrap();
            }
            _ => {
                let order = event.confirm(hold).unwrap();
                event.run(Service::VoidTickets { order, places: Vec::new() });
            }
        }
        assert!(event.hold(&[BasketItem::Split(1)]).is_err(), "{route}");
        let order = event.confirm(party).unwrap();
        assert!(event.total(order) > 0);
        assert_eq!(event.sale.vault().live_count(), 0);
    }
}

#[test]
fn resale_offer_goes_down_the_list_before_anybody_can_buy_it() {
    const TURN_MS: u64 = 1_800_000;
    let mut event = two_seats();
    event.set_policy(&format!("transfer = 'free'\n{POLICY}")).unwrap();
    let order = event.buy(&[BasketItem::Split(2)]).unwrap();
    let [ada, bob] = [("Ada", 2), ("Bob", 1)].map(|(inbox, tickets)| join(&mut event, inbox, tickets).unwrap().0);
    let buy = |event: &mut TestEvent, buyer, place| {
        event.buyer = buyer;
        event.deal(Deal::Resale { ticket: TicketNumber { order: 0, place }, price: 100 }, None).err()
    };
    let waiting = |event: &TestEvent| Vec::from_iter(event.sale.waitlist_places().map(|it| it.party.wanted.tickets));
    let taken = Some(Rejection::OfferTaken);

    // Ada lets her turn pass and keeps her place. Bob buys, and waits for nothing more.
    event.run(Service::OfferTicket { order, place: 0, price: Some(100) });
    assert_eq!([buy(&mut event, 99, 0), buy(&mut event, bob, 0)], [taken; 2]);
    event.now_ms += TURN_MS;
    assert_eq!([buy(&mut event, 99, 0), buy(&mut event, ada, 0)], [taken; 2]);
    assert_eq!((buy(&mut event, bob, 0), waiting(&event)), (None, vec![2]));

    event.run(Service::OfferTicket { order, place: 1, price: Some(100) });
    event.now_ms += TURN_MS - 1;
    assert_eq!(buy(&mut event, 99, 1), taken);
    event.now_ms += 1;
    assert_eq!((buy(&mut event, 99, 1), waiting(&event)), (None, vec![2]));
}

#[test]
fn party_that_gives_up_a_transfer_keeps_the_rest_of_its_turn() {
    let sketch = "[[section]]\nname = 'Hall'\ncategory = 'Second'\nrows = 1\nseats = 2";
    let terms = "bank_transfer = { account_holder = 'A', iban = '12345678', pay_within = '1 day' }";
    let policy = format!("{POLICY}awaited_percent = 100\n{terms}");
    let mut event = TestEvent::new("railway", sketch, &policy, SaleRules::default(), "2083-03-01T00:00Z").open();
    let first = event.hold(&[BasketItem::Split(2)]).unwrap();
    let [hold, _] = ["Ada", "Bob"].map(|name| join(&mut event, name, 2).unwrap());
    event.run(Command::ReleaseHold { hold: first });
    let turn_ends_ms = event.sale.hold(hold).unwrap().deadline_ms;
    let order = onsale_core::ids::OrderId(event.next_id());
    let provider = ShortString::new(onsale_core::orders::Payment::BANK_TRANSFER).unwrap();
    event.run(Command::StartPayment { hold, order, provider });
    event.run(Service::NotePayment { order, provider, note: onsale_domain::payments::PaymentNote::Abandoned });
    assert_eq!(event.sale.hold(hold).unwrap().deadline_ms, turn_ends_ms);
    event.confirm(hold).unwrap();
}

#[test]
fn reservation_passes_on_when_it_expires_or_is_declined_or_erased() {
    let mut event = two_seats();
    let hold = event.hold(&[BasketItem::Split(2)]).unwrap();
    let [large, ada, _, bob, cy, dee] = [("Large", 3), ("Ada", 2), ("Ada", 1), ("Bob", 2), ("Cy", 2), ("Dee", 2)]
        .map(|(inbox, tickets)| join(&mut event, inbox, tickets).unwrap());
    event.run(Command::ReleaseHold { hold });
    event.now_ms += RESERVE_MS - 1;
    event.run(Command::ExpireHolds);
    assert_eq!(holds(&event), [ada]);
    event.now_ms += 1;
    event.run(Command::ExpireHolds);
    assert_eq!(holds(&event), [bob]);
    event.run(Service::ChangeWaitlistPlace { hold: bob, tickets: 0, new_hold: None });
    assert_eq!(holds(&event), [cy]);
    // The party that was too large has kept its position.
    event.run(Service::ChangeWaitlistPlace { hold: large, tickets: 2, new_hold: None });
    event.run(Service::EraseEnvelopes { numbers: vec![3] });
    assert_eq!(holds(&event), [large]);
    event.set_policy("").unwrap();
    event.run(Command::ReleaseHold { hold: large });
    assert_eq!(holds(&event), [dee]);
}

#[test]
fn verified_owner_takes_over_the_place_of_their_inbox() {
    let mut event = two_seats();
    let taken = event.hold(&[BasketItem::Split(2)]).unwrap();
    join(&mut event, "Ada", 5).unwrap();
    join(&mut event, "Bob", 2).unwrap();
    let hold = HoldId(event.next_id());
    event.run(Service::WaitForTickets {
        hold,
        buyer: BuyerId(hold.0),
        contact: envelope("Ada", |tags, tag| tags.mailbox = tag),
        is_verified: true,
        wanted: Wanted { tickets: 2, ..Wanted::default() },
    });
    event.run(Command::ReleaseHold { hold: taken });
    assert_eq!(holds(&event), [hold]);
    assert_eq!(event.sale.waitlist_places().count(), 2);
}

#[test]
fn joining_gives_no_long_hold_on_available_tickets() {
    let mut event = two_seats();
    let refusal = Some(Rejection::PhaseForbids { phase: Phase::Open });
    assert_eq!(join(&mut event, "Ada", 2).err(), refusal);
    let hold = join(&mut event, "Ada", 3).unwrap();
    assert_eq!(event.apply(Service::ChangeWaitlistPlace { hold, tickets: 2, new_hold: None }).err(), refusal);
    assert_eq!(event.sale.available_admissions(), 2);
    // Nothing is available during a pause.
    event.run(Command::PauseSale);
    event.run(Service::ChangeWaitlistPlace { hold, tickets: 2, new_hold: None });
    assert_eq!(holds(&event), []);
    event.run(Command::ResumeSale);
    assert_eq!(holds(&event), [hold]);
}

#[test]
fn party_gets_only_the_trip_that_it_wants() {
    let mut event = train(1, 1, 1);
    event.set_policy(&format!("{POLICY}{}", file("policies", "railway"))).unwrap();
    assert_eq!(join(&mut event, "Ada", 1), Err(Rejection::TripInvalid));
    let [_, (hold, party)] = [("Hamburg", "Kassel"), ("Kassel", "Basel")].map(|trip| {
        event.trip = Some(trip);
        let hold = event.hold(&[BasketItem::Split(1)]).unwrap();
        (hold, join(&mut event, trip.0, 1).unwrap())
    });
    event.run(Command::ReleaseHold { hold });
    let reserved = event.sale.waitlist_places().filter_map(|it| Some(it.reservation?.id));
    assert_eq!(Vec::from_iter(reserved), [party]);
}

#[test]
fn moved_reservation_keeps_its_terms_and_ends_the_earlier_hold() {
    let mut event = two_seats();
    let taken = event.hold(&[BasketItem::Split(2)]).unwrap();
    let [hold, _] = ["Ada", "Bob"].map(|inbox| join(&mut event, inbox, 2).unwrap());
    event.run(Command::ReleaseHold { hold: taken });
    let deadline_ms = event.sale.next_deadline_ms();
    let (phone, laptop) = (HoldId(event.next_id()), HoldId(event.next_id()));
    for new in [phone, laptop, laptop] {
        event.now_ms += 1_000;
        event.run(Service::ChangeWaitlistPlace { hold, tickets: 0, new_hold: Some(new) });
        assert_eq!(holds(&event), [new]);
    }
    assert_eq!(event.sale.next_deadline_ms(), deadline_ms);
    let order = event.confirm(laptop).unwrap();
    assert!(event.total(order) > 0);
    assert_eq!(event.confirm(phone), Err(Rejection::HoldReleased));
}
