//! Tests changes of terms and dates while a payment is awaited.

use super::*;
use crate::policy::shop::PARTNER;

fn postpone(shop: &mut Shop, days_ahead: u64) -> u64 {
    shop.now_ms += 1;
    let starts_at_ms = shop.now_ms + days_ahead * DAY_MS;
    shop.run(Service::PostponeEvent { starts_at_ms, answer_until_ms: starts_at_ms });
    starts_at_ms
}

#[test]
fn terms_date_from_the_checkout() {
    let (mut shop, mut orders) = (Shop::new(POLICY), Vec::new());
    for percent in [100, 50, 20, 10] {
        let source = format!("{POLICY}\n[returns]\nrefund_tiers = [{{ before = '1 h', percent = {percent} }}]");
        shop.run(Service::SetPolicyWithOptions {
            policy: parse_policy(&source).unwrap().into(),
            options: Default::default(),
        });
        let hold = shop.hold(0, 1, "");
        orders.push((start_payment(&mut shop, hold, TRANSFER).unwrap(), percent));
    }
    for (order, percent) in orders.into_iter().rev() {
        receive(&mut shop, order, "line 1", euros(PRICE));
        assert_eq!(shop.refund(order, &[]), Ok(107 * percent));
    }
}

#[test]
fn new_date_reaches_transfers_and_debits_and_moves_their_deadline() {
    for provider in [TRANSFER, CARD] {
        let (mut shop, hold, order) = checkout(POLICY, provider);
        note(&mut shop, order, PaymentNote::Pending);
        let due_ms = payment(&shop, order).slow_deadline_ms();
        let starts_ms = postpone(&mut shop, 3);
        assert_eq!(messages(&shop), [Started; 2]);
        assert_eq!(shop.sale.hold(hold).unwrap().deadline_ms, starts_ms);
        let grace_ms = u64::from(provider == TRANSFER) * DAY_MS;
        assert_eq!(payment(&shop, order).slow_deadline_ms(), starts_ms - grace_ms);

        let starts_ms = postpone(&mut shop, 90);
        assert_eq!(messages(&shop), [Started; 3]);
        assert_eq!(payment(&shop, order).slow_deadline_ms(), due_ms);
        let terms = shop.sale.terms_of_hold(hold, PARTNER, shop.now_ms).unwrap();
        assert_eq!(terms.full_refund_until_ms, Some(starts_ms));
        shop.pay(order);
        assert!(shop.sale.has_full_refund(order, shop.now_ms));
    }
}

#[test]
fn new_date_reaches_a_buyer_on_the_providers_page() {
    let (mut shop, _, order) = checkout(POLICY, CARD);
    postpone(&mut shop, 90);
    shop.pay(order);
    let moved = shop.sale.outbox_of(0).filter(|(_, it)| it.topic == OutboxTopic::EventMoved);
    assert_eq!(moved.count(), 1);
}

#[test]
fn older_log_level_keeps_its_deadline_and_sends_nothing() {
    let mut shop = Shop::at_level(3, PRICES, POLICY);
    let hold = shop.hold(0, 1, "");
    let order = start_payment(&mut shop, hold, TRANSFER).unwrap();
    let before = payment(&shop, order).clone();
    postpone(&mut shop, 3);
    assert_eq!((payment(&shop, order), messages(&shop)), (&before, vec![Started]));
}
