//! Tests that standing places are kept for the holders of last season's tickets.

use onsale_core::hold_request::{HoldLine, PlaceHold};
use onsale_core::ids::{BuyerId, HoldId, OrderId, SeatRef};
use onsale_core::rejection::Rejection;
use onsale_domain::command::{Command, Service};
use onsale_domain::holds::cart::CounterCart;
use onsale_domain::packages::seasons::renewal::{Offer, Period};

use crate::policy::shop::{DAY_MS, Shop};

fn hold(shop: &mut Shop, quantity: u16) -> Result<(), Rejection> {
    let hold = HoldId(shop.next_id());
    let lines = &[HoldLine::General { section: 0, quantity }];
    let place = PlaceHold {
        hold,
        buyer: BuyerId(hold.0),
        ttl_ms: 0,
        lines,
        seats: &[],
        sections: &[],
        token: None,
        options: None,
    };
    shop.apply(Command::PlaceHold(place))
}

#[test]
fn standing_places_are_kept_until_the_deadline() {
    let shop = &mut Shop::new("");
    let period = Period { previous: "2025".into(), until_ms: shop.now_ms + DAY_MS, secret: 7 };
    let offer = |order, count| Offer {
        order: OrderId(order),
        places: vec![(SeatRef { section: 0, seat: 0 }, String::new()); count],
    };
    // The section has 400 places.
    shop.run(Service::OfferRenewals { period: period.clone(), offers: vec![offer(901, 2), offer(902, 397)] });
    assert!(matches!(hold(shop, 2), Err(Rejection::SoldOut { free: 1, .. })));
    assert_eq!(hold(shop, 1), Ok(()));
    assert!(matches!(hold(shop, 1), Err(Rejection::SoldOut { free: 0, .. })));

    let lines = vec![HoldLine::General { section: 0, quantity: 2 }];
    let cart = Box::new(CounterCart { lines, ..CounterCart::default() });
    shop.run(Service::HoldRenewal { hold: HoldId(900), buyer: BuyerId(900), code: period.code(OrderId(901)), cart });

    shop.now_ms = period.until_ms;
    assert_eq!(hold(shop, 4), Ok(()));
}

#[test]
fn lease_takes_no_kept_standing_place() {
    let shop = &mut Shop::new("sellers = { partner = 1, kind = 'point of sale' }");
    let period = Period { previous: "2025".into(), until_ms: shop.now_ms + DAY_MS, secret: 7 };
    let places = vec![(SeatRef { section: 0, seat: 0 }, String::new()); 399];
    shop.run(Service::OfferRenewals { period, offers: vec![Offer { order: OrderId(901), places }] });
    let seats = vec![onsale_core::outcome::SeatRun { section: 0, first: 0, count: 2 }];
    let lease = Service::LeaseSeats { order: OrderId(shop.next_id()), seats, until_ms: shop.now_ms + DAY_MS };
    assert!(matches!(shop.apply(lease), Err(Rejection::SoldOut { free: 1, .. })));
}
