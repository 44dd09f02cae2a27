//! Outside and refused refunds, from the provider to `onsale ctl`.

use super::*;

fn buy(house: &House, stage: &Stage) -> (Payment, uuid::Uuid) {
    let payment = stage
        .runtime
        .block_on(house.start_for(2, &stage.config.name));
    assert!(stage.pay(&next(&house.visit("GET", &payment.url, &Message::default())).unwrap()));
    house.deliver(stage);
    let order = uuid::Uuid::from_slice(&payment.order_id).unwrap();
    (payment, order)
}

fn assert_reconciles(house: &House, stage: &Stage) {
    let name = &stage.config.name;
    config_file(stage);
    house.run(
        stage,
        &format!("fetch-statement {name} --config node.toml --day 2026-09-01 --out day"),
    );
    house.run(
        stage,
        &format!("ctl money reconcile {} day --provider {name}", house.event),
    );
}

#[test]
fn dashboard_refunds_reach_the_order_and_reconcile() {
    let house = House::open();
    for name in ["stripe", "paypal"] {
        let stage = &house.stages[name];
        let (payment, _) = buy(&house, stage);
        for (amount, expected) in [
            (1_000, (PaymentState::Paid, 1_000)),
            (4_000, (PaymentState::Over, 5_000)),
        ] {
            let mut books = stage.server.books();
            let refund = books.refund_outside(0, amount);
            let news = stage.server.twin.refund_news(&books, refund);
            books.news.extend(news);
            drop(books);
            house.deliver(stage);
            let now = stage.runtime.block_on(house.stands(&payment));
            assert_eq!(
                ((now.state(), now.refunded), now.refund_due),
                (expected, 0),
                "{name}"
            );
        }
        assert_reconciles(&house, stage);
    }
}

#[test]
fn refused_refund_is_paid_partly_by_bank_and_then_retried() {
    let house = House::open();
    let (stage, event) = (&house.stages["paypal"], house.event);
    let (payment, order) = buy(&house, stage);
    stage.server.books().refusal = Some((422, "REFUND_TIME_LIMIT_EXCEEDED"));
    house.run(stage, &format!("ctl orders cancel {order} --event {event}"));
    let list = until("the refund stops", || {
        Some(house.run(stage, &format!("ctl payments list {event}")))
            .filter(|it| it.contains("refund stopped"))
    });
    assert!(
        list.contains("REFUND_TIME_LIMIT_EXCEEDED") && list.contains("request ID"),
        "{list}"
    );

    stage.server.books().refusal = None;
    for _ in 0..2 {
        house.run(stage, &format!("ctl payments record-refund {event} {order} --method bank --amount 20.00 --reference TR-1"));
    }
    house.run(stage, &format!("ctl payments retry-refund {event} --all"));
    until("the rest is refunded", || {
        (stage.runtime.block_on(house.stands(&payment)).refunded == 5_000).then_some(())
    });
    assert_eq!(
        Vec::from_iter(stage.server.books().refunds.iter().map(|it| it.amount)),
        [3_000]
    );
    assert!(
        house
            .run(stage, &format!("ctl payments show {event} {order}"))
            .contains("bank TR-1")
    );
    assert_reconciles(&house, stage);
}

#[test]
fn tickets_check_fails_for_an_invalid_code() {
    let house = House::open();
    buy(&house, &house.stages["stripe"]);
    let arguments = format!("ctl --json tickets check {} forged", house.event);
    let output = as_operator(&house.local, 0, &arguments).output().unwrap();
    let check: Value = serde_json::from_slice(&output.stdout).unwrap();
    assert_eq!(
        (output.status.code(), &check["is_good"]),
        (Some(1), &json!(false))
    );
}

#[test]
fn second_lost_dispute_is_reported_beside_the_first() {
    let stage = Stage::new("stripe");
    let terms = stage.terms(5_000, "CNY");
    assert!(stage.pay(&stage.begin(&terms).unwrap()));
    stage.server.books().quirk = "disputed twice";
    let standing = stage
        .runtime
        .block_on(stage.provider().real().unwrap().ask(terms))
        .unwrap();
    assert_eq!(
        (
            standing.charges[0].dispute.unwrap().amount,
            standing.charges[0].left()
        ),
        (500, 3_500)
    );
}
