//! Tests the questions in a policy, and how answers follow payments and exchanges.

use std::sync::Arc;

use onsale_core::ids::OrderId;
use onsale_core::orders::Deal;
use onsale_core::rejection::Rejection;
use onsale_domain::command::{Command, Service};
use onsale_domain::orders::vault::Envelope;

use crate::policy::contacts::email;
use crate::policy::shop::{Shop, charge, parse_policy};
use crate::policy::vault::envelope;

const POLICY: &str = "transfer = 'free'\nreturns = { exchange = { before = 0 } }";

fn answer(position: u16, text: &str) -> (u16, Arc<Envelope>) {
    let mut sealed = envelope(text, |_, _| {});
    Arc::make_mut(&mut sealed).tags.answers_at = Some(position);
    (position, sealed)
}

fn buy_with_answers(shop: &mut Shop) -> OrderId {
    let hold = shop.hold(0, 2, "");
    let (order, provider) = (OrderId(hold.0), charge().provider);
    shop.run(Service::DescribeCheckout {
        order,
        hold: Some(hold),
        contact: Some(email("Ada")),
        holders: vec![answer(0, "firm"), answer(1, "fish"), answer(2, "vegan")],
        group: 0,
    });
    shop.run(Command::StartPayment { hold, order, provider });
    shop.pay(order)
}

#[test]
fn questions_come_and_go_with_the_policy_file() {
    let mut shop = Shop::new("question = { id = 'diet', label = 'Diet' }");
    assert_eq!(shop.sale.options().questions[0].label, "Diet");
    shop.set_policy(POLICY);
    assert!(shop.sale.options().questions.is_empty());
    for bad in [
        "{ id = 'a,b', label = 'A' }",
        "{ id = 'a', label = 'A', kind = 'choice' }",
        "{ id = 'a', label = 'A', types = 'nobody' }",
        "[{ id = 'a', label = 'A' }, { id = 'A', label = 'B' }]",
    ] {
        assert!(parse_policy(&format!("question = {bad}")).is_err(), "{bad}");
    }
}

#[test]
fn correction_replaces_one_position_of_an_existing_ticket() {
    let mut shop = Shop::new(POLICY);
    let order = buy_with_answers(&mut shop);
    for (position, result) in [(1, Ok(())), (3, Err(Rejection::UnknownTicket))] {
        let answers = vec![answer(position, "meat")];
        assert_eq!(shop.apply(Service::SetAnswers { order, answers }), result);
    }
    let expected = [answer(0, "firm"), answer(1, "meat"), answer(2, "vegan")];
    assert_eq!(shop.sale.answers(order), expected);
}

#[test]
fn answers_follow_their_ticket_through_an_exchange() {
    let mut shop = Shop::new(POLICY);
    let (old, places) = (buy_with_answers(&mut shop), vec![1]);
    let new = shop.deal(Deal::Exchange { old, places }, 1).unwrap();
    shop.pay(new);
    assert_eq!(shop.sale.answers(new), [answer(0, "firm"), answer(1, "vegan")]);
    assert_eq!(shop.sale.answers(old), [answer(0, "firm"), answer(1, "fish")]);
}
