//! Tests discounts that each buyer may use a limited number of times.
//!
//! A seat costs 6,200 cents, or 5,200 with the discount. `ReopenSale` resets a sale in test mode.

use super::*;

fn welcome(uses_per_buyer: Option<u32>) -> Vec<(Rule, Limits)> {
    let limits = Limits { uses_per_buyer, ..limits("welcome") };
    vec![(rule(Kind::Amount { off: 1_000 }), limits)]
}

/// Holds seat `id`, and returns whether the hold got the discount.
fn gets_discount(event: &mut TestEvent, id: u128) -> bool {
    let quoted = event.quote(&[FRONT], &no_options());
    let price = event.hold(id, &[id as u32], &no_options()).unwrap();
    let (is_discounted, skipped) = match price.total {
        5_200 => (true, vec![]),
        6_200 => (false, vec![(0, Skip::UsesPerBuyer)]),
        total => panic!("{total}"),
    };
    assert_eq!(quoted, (price.total, skipped), "the quote matches the hold");
    is_discounted
}

#[test]
fn discount_use_is_restored_by_expiry_release_or_cancellation() {
    let mut event = TestEvent::new(welcome(Some(2)));
    event.buyer = Some(BuyerId(7));
    assert_eq!([0, 1, 2].map(|id| gets_discount(&mut event, id)), [true, true, false]);
    event.confirm(0);
    event.now_ms += 60_000;
    event.run(Command::ExpireHolds);
    // One hold was paid for, and the others expired.
    assert_eq!([3, 4].map(|id| gets_discount(&mut event, id)), [true, false]);
    event.run(Command::ReleaseHold { hold: HoldId(3) });
    event.run(Command::CancelOrder { order: OrderId(0) });
    assert_eq!([5, 6, 7].map(|id| gets_discount(&mut event, id)), [true, true, false]);

    let mut permanent = welcome(Some(3));
    // Cancelling an order no longer gives its use back.
    permanent[0].1.reopens = false;
    event.set_prices(list(permanent)).unwrap();
    assert!(gets_discount(&mut event, 8));
    event.confirm(8);
    event.run(Command::CancelOrder { order: OrderId(8) });
    assert!(!gets_discount(&mut event, 9));
    event.run(Command::ReopenSale);
    assert!(gets_discount(&mut event, 8), "reopening resets the count");
}

#[test]
fn uses_are_counted_per_partner_unless_buyers_are_shared() {
    let mut event = TestEvent::new(welcome(Some(1)));
    event.buyer = Some(BuyerId(7));
    assert!(gets_discount(&mut event, 0));
    event.partner = PartnerId(2);
    assert!(gets_discount(&mut event, 1));
    assert!(!gets_discount(&mut event, 2));
    event.run(Command::ReleaseHold { hold: HoldId(1) });

    let shared = SaleRules { shared_buyers: true, test_mode: true, ..SaleRules::default() };
    event.run(Command::SetRules(Box::new(shared.clone())));
    assert!(!gets_discount(&mut event, 3), "used at the other partner");
    let separate = SaleRules { shared_buyers: false, ..shared };
    event.run(Command::SetRules(Box::new(separate)));
    assert!(gets_discount(&mut event, 4));

    event.buyer = Some(BuyerId(0));
    // An anonymous buyer's uses cannot be counted.
    assert!(!gets_discount(&mut event, 5));
}

#[test]
fn new_limit_counts_uses_under_the_old_list() {
    let mut event = TestEvent::new(welcome(None));
    event.buyer = Some(BuyerId(7));
    assert_eq!([0, 1].map(|id| gets_discount(&mut event, id)), [true; 2]);
    event.confirm(0);
    event.set_prices(list(welcome(Some(2)))).unwrap();
    assert!(!gets_discount(&mut event, 2));
    event.buyer = Some(BuyerId(8));
    assert!(gets_discount(&mut event, 3));
}

#[test]
fn partly_released_hold_keeps_its_discount() {
    let mut event = TestEvent::new(welcome(Some(1)));
    event.buyer = Some(BuyerId(7));
    let two = event.hold(0, &[0, 1], &no_options()).unwrap();
    assert_eq!(two.total, 11_400);
    event.run(release_seat(0, 0, 1));
    assert_eq!(event.price(0).total, 5_200);
    assert!(!gets_discount(&mut event, 2));
}
