//! Tests that the money and the terms of a purchase follow its tickets to other dates. Each exchange costs 2.00 in cash.

use onsale_core::orders::{Deal, OutsideKind, OutsideRefund};
use onsale_domain::payments::slow::Transfer;

use super::*;
use crate::policy::shop::DAY_MS;

const LAST_ORDER: OrderId = OrderId(902);

fn dispute(order: OrderId, stage: DisputeStage) -> Service {
    dispute_of(order, stage, 10_300)
}

fn dispute_of(order: OrderId, stage: DisputeStage, amount: i64) -> Service {
    let dispute = Dispute { stage, amount, fee: 0 };
    let charge = *charge();
    Service::RecordDispute { order, charge, dispute }
}

pub(super) fn dashboard_refund(order: OrderId, amount: i64) -> Service {
    let refund = OutsideRefund { reference: amount.to_string(), amount, kind: OutsideKind::Refund, has_failed: false };
    let charge = *charge();
    Service::RecordOutsideRefund { order, charge, refund }
}

/// Moves a ticket that was paid by card to the second date, and begins to move it to the third.
fn moving_on() -> (Dates, OrderId) {
    let (mut dates, exchange) = Dates::exchanging(0);
    dates.settle();
    dates.begin(NEW, NEW_ORDER, 2, 0);
    (dates, exchange.trade_in.order)
}

fn cancel(dates: &mut Dates, event: usize) {
    dates.shops[event].run(Service::CancelEvent);
    dates.run(event, Service::SweepOrders);
    dates.settle();
}

#[test]
fn cancellation_refunds_card_and_cash_after_a_round_trip() {
    let (mut dates, paid) = moving_on();
    dates.settle();
    dates.begin(2, LAST_ORDER, OLD, 0);
    dates.settle();
    let shop = &mut dates.shops[OLD];
    let (old, places) = (OrderId(900), Vec::new());
    let last = shop.deal(Deal::Exchange { old, places }, 1).unwrap();
    shop.pay(last);
    assert_eq!(shop.sale.purchase_id(last), Some((id(OLD), paid)));

    cancel(&mut dates, NEW);
    assert_eq!((dates.sold(), dates.shops[OLD].owed(paid)), (vec![1, 0, 0], 0));
    cancel(&mut dates, OLD);
    dates.resolve(&[0, 1, 2]);
    assert_eq!([paid, last].map(|it| dates.shops[OLD].owed(it)), [10_300, 10_200]);
    assert_eq!((dates.money(), dates.debt(OLD, last)), ([600, 0], 600));
}

#[test]
fn money_that_the_provider_returns_ends_the_tickets_at_any_step_of_an_exchange() {
    for steps in 0..4 {
        for is_dispute in [false, true] {
            let (mut dates, paid) = moving_on();
            (0..steps).for_each(|step| dates.deliver(1 + step % 2));
            dates.run(OLD, if is_dispute { dispute(paid, DisputeStage::Lost) } else { dashboard_refund(paid, 10_300) });
            dates.settle();
            assert_eq!((dates.sold(), dates.shops[OLD].owed(paid)), (vec![0; 3], 0));
            let cash = dates.debt(NEW, NEW_ORDER) + dates.debt(2, LAST_ORDER);
            assert_eq!(dates.money(), [cash, 0], "{steps} {is_dispute}");
        }
    }
}

#[test]
fn partial_refund_at_the_provider_is_not_paid_again() {
    for is_racing in [false, true] {
        let (mut dates, paid) = moving_on();
        dates.settle();
        dates.run(OLD, dashboard_refund(paid, 3_000));
        if !is_racing {
            dates.settle();
            // The two exchange fees bear 4.00 of it.
            assert_eq!(dates.shops[2].sale.refundable(LAST_ORDER), Ok(7_700));
            assert_eq!(dates.shops[OLD].owed(paid), 0);
        }
        cancel(&mut dates, 2);
        assert_eq!((dates.shops[OLD].owed(paid), dates.money()), (7_300, [400, 0]));
    }
}

#[test]
fn open_dispute_blocks_the_new_order_until_it_is_won() {
    let (mut dates, paid) = moving_on();
    dates.settle();
    for (stage, refundable) in [(DisputeStage::Open, Err(Rejection::OrderDisputed)), (DisputeStage::Won, Ok(10_300))] {
        dates.run(OLD, dispute(paid, stage));
        dates.settle();
        assert_eq!(dates.shops[2].sale.refundable(LAST_ORDER), refundable);
    }
}

#[test]
fn partial_chargeback_pays_nothing_for_a_ticket_of_another_date() {
    let (mut dates, paid) = moving_on();
    dates.settle();
    for stage in [DisputeStage::Open, DisputeStage::Lost] {
        dates.run(OLD, dispute_of(paid, stage, 3_000));
        dates.settle();
    }
    // The two exchange fees bear 4.00 of it.
    assert_eq!((dates.shops[OLD].owed(paid), dates.shops[2].sale.refundable(LAST_ORDER)), (0, Ok(7_700)));
    cancel(&mut dates, 2);
    assert_eq!((dates.shops[OLD].owed(paid), dates.money()), (7_300, [400, 0]));
}

#[test]
fn chargeback_replaces_an_unpaid_refund_however_far_it_has_travelled() {
    for (hops_before_opening, hops_before_loss) in [(0, 0), (0, 1), (0, 2), (1, 2), (2, 2)] {
        for (is_opened, lost, is_partial) in [(true, 9_300, false), (false, 9_300, false), (true, 1_500, true)] {
            let (mut dates, paid) = moving_on();
            dates.settle();
            let refund = |dates: &mut Dates, amount| {
                let order = LAST_ORDER;
                dates.shops[2].run(Service::RefundAmount { order, amount, refuses_repeat: false });
            };
            // The first refund is paid: 4.00 in cash, and 10.00 to the card.
            refund(&mut dates, 1_400);
            dates.settle();
            dates.shops[OLD].run(Command::RecordRefund { order: paid, charge: charge(), number: 0, is_done: true });
            dates.settle();

            refund(&mut dates, 2_000);
            (0..hops_before_opening).for_each(|hop| dates.deliver(2 - hop));
            if is_opened {
                dates.run(OLD, dispute_of(paid, DisputeStage::Open, lost));
            }
            (hops_before_opening..hops_before_loss).for_each(|hop| dates.deliver(2 - hop));
            dates.run(OLD, dispute_of(paid, DisputeStage::Lost, lost));
            dates.settle();

            // After a partial loss the ticket stays valid, and the buyer gets the 20.00 once: 5.00 of it as a refund.
            // An event that has not heard of that refund yet first gives up its exchange fee for the dispute.
            let fees = [1, 0].map(|hops| if hops_before_loss <= hops { 200 } else { 0 });
            let partial = ([fees[0], fees[1], 3_400], 500 + fees[0] + fees[1], vec![0, 0, 1]);
            let orders = [(OLD, paid), (NEW, NEW_ORDER), (2, LAST_ORDER)];
            let refunded = orders.map(|(at, it)| dates.shops[at].sale.after_sale_record(it).unwrap().returned);
            assert_eq!(
                (refunded, dates.shops[OLD].owed(paid), dates.sold()),
                if is_partial { partial } else { ([0, 0, 1_400], 0, vec![0; 3]) },
                "{hops_before_opening} {hops_before_loss} {is_opened} {lost}"
            );
        }
    }
}

#[test]
fn chargeback_replaces_an_unpaid_refund_of_the_whole_charge() {
    let policy = "returns.exchange = { before = '1 h' }";
    for last in [NEW, 2] {
        for (is_opened, rest) in [(true, 0), (false, 0), (true, 1_500)] {
            let mut shops = vec![Shop::at_level(NEWEST_LEVEL, PRICES, policy); 3];
            let paid = shops[OLD].buy(1, "");
            let mut dates = Dates::new(shops);
            let orders = [paid, NEW_ORDER, LAST_ORDER];
            for new in NEW..=last {
                dates.begin(new - 1, orders[new - 1], new, 0);
                dates.settle();
            }
            cancel(&mut dates, last);
            let payment = dates.shops[OLD].sale.payment(paid).unwrap();
            assert!(payment.paying_charge().is_none());

            let lost = payment.money.amount - rest;
            if is_opened {
                dates.run(OLD, dispute_of(paid, DisputeStage::Open, lost));
                dates.settle();
            }
            dates.run(OLD, dispute_of(paid, DisputeStage::Lost, lost));
            dates.settle();
            let refunded = [OLD, NEW, 2].map(|at| {
                let record = dates.shops[at].sale.after_sale_record(orders[at]);
                record.map_or(0, |it| it.returned)
            });
            assert_eq!(
                (refunded, dates.shops[OLD].owed(paid), dates.money()),
                ([OLD, NEW, 2].map(|at| if at == last { rest } else { 0 }), rest, [0, 0]),
                "{last} {is_opened} {rest}"
            );
        }
    }
}

#[test]
fn refund_is_made_once_whichever_event_loses_it() {
    for lost in 0..3 {
        let (mut dates, paid) = moving_on();
        dates.settle();
        let before = dates.shops[lost].clone();
        cancel(&mut dates, 2);
        dates.shops[lost] = before;
        dates.resolve(&[0, 1, 2]);
        if lost == 2 {
            assert_eq!(dates.findings(NEW), [Finding::Kept { peer: id(2) }]);
            cancel(&mut dates, 2);
        }
        assert_eq!((dates.shops[OLD].owed(paid), dates.money()), (10_300, [400, 0]));
    }
}

#[test]
fn voucher_gets_its_money_back() {
    let mut dates = Dates::new(vec![open(); 2]);
    dates.shops[OLD].run(Service::RecordTransfer {
        reference: "gift".into(),
        transfer: Transfer::VoucherSold { key: 7, provider: None },
        amount: 20_000,
    });
    let order = dates.shops[OLD].deal(Deal::Voucher { key: 7 }, 0).unwrap();
    dates.begin(OLD, order, NEW, 0);
    dates.settle();
    cancel(&mut dates, NEW);
    assert_eq!(dates.shops[OLD].sale.voucher(7), Some(20_000));
    assert_eq!(dates.shops[NEW].sale.reversals(NEW_ORDER)[0].to_voucher, 10_100);
}

#[test]
fn new_order_keeps_the_buyer_the_goodwill_and_the_refund_terms() {
    let mut dates = Dates::new(vec![open(), Shop::at_level(NEWEST_LEVEL, PRICES, "")]);
    let order = dates.shops[OLD].buy(1, "");
    dates.shops[OLD].run(Service::RefundAmount { order, amount: 2_000, refuses_repeat: false });
    dates.begin(OLD, order, NEW, 0);
    dates.settle();
    assert_eq!(dates.money(), [200, 0]);
    let buyer = |event: usize, order| dates.shops[event].sale.order(order).unwrap().buyer;
    assert_eq!(buyer(NEW, NEW_ORDER), buyer(OLD, order));
    let quote = dates.shops[NEW].sale.quote_return(NEW_ORDER, &[], PARTNER, 0);
    assert_eq!(quote.unwrap().refund, 4_000);
}

#[test]
fn later_date_does_not_reopen_a_refund_tier() {
    let mut dates = Dates::new(vec![open(); 2]);
    dates.shops[OLD].set_policy("returns = { refund_tiers = [{ before = '300 days' }], exchange.before = '1 h' }");
    let mut policy = onsale_domain::event::policy::Policy::clone(dates.shops[NEW].sale.policy());
    policy.starts_at_ms += 400 * DAY_MS;
    dates.shops[NEW].run(Service::for_policy(Arc::new(policy), Default::default()));
    let order = dates.shops[OLD].buy(1, "");
    dates.begin(OLD, order, NEW, 0);
    dates.settle();
    assert_eq!(dates.shops[NEW].refund(NEW_ORDER, &[]), Err(Rejection::NotReturnable { until_ms: 0 }));
}

#[test]
fn reset_of_any_event_refunds_the_card_and_ends_the_tickets() {
    for (event, refund) in [(0, 10_300), (1, 10_100), (2, 9_900)] {
        let (mut dates, paid) = moving_on();
        dates.settle();
        dates.shops[event].run(Command::ReopenSale);
        dates.settle();
        assert_eq!((dates.sold(), dates.shops[OLD].owed(paid)), (vec![0; 3], refund));
    }
}
