//! Tests what happens to tickets after the sale: returns, transfers, postponement and cancellation, leases to offline
//! box offices, and the flagging of unusual orders.
//!
//! `Shop` is the fixture: `buy` takes a quantity and a promo code, `hold` takes a section before those, and `run`
//! applies a command that must succeed. A ticket costs 107.00 plus a fee of 3.00. Amounts are in cents. `owed` is the
//! refund that is due to an order's card. A ticket's `place` is its index within its order, and an empty list of places
//! means all tickets.
//!
//! A `Deal` creates an order by exchange, resale or voucher. A *lease* is an order that assigns seats to a box office,
//! which sells them offline and reports its sales later. A *sweep* is the background pass over the orders that issues
//! the refunds and notices that are due.

use onsale_core::ids::OrderId;
use onsale_core::orders::Deal;
use onsale_core::outcome::SeatRun;
use onsale_core::rejection::Rejection::*;
use onsale_core::ticket::TicketNumber;
use onsale_domain::command::{Command, Service};
use onsale_domain::orders::outbox::{Anomaly, OutboxTopic};

use crate::policy::shop::{DAY_MS, START_MS, Shop, charge};
use crate::policy::vault::{envelope, named};

const TIERS: &str =
    r#"returns.refund_tiers = [{ before = "48h", percent = 50, fee = "1,50 €" }, { before = "30 Days" }]"#;
const FIRST: TicketNumber = TicketNumber { order: 0, place: 0 };

#[test]
fn order_is_refunded_by_the_tiers_in_force_at_purchase() {
    let mut shop = Shop::new(TIERS);
    let order = shop.buy(3, "");
    shop.set_policy("returns = { never = \"adult\", refund_tiers = { before = 0 } }");
    let later = shop.buy(1, "");
    assert_eq!(shop.refund(later, &[]), Err(NotReturnable { until_ms: 0 }));
    assert_eq!(shop.apply(Command::CancelOrder { order }), Err(RefundTooSmall { refund: 32_100 }));
    shop.now_ms = START_MS - 30 * DAY_MS - 1;
    assert_eq!(shop.refund(order, &[1]), Ok(10_700));
    assert_eq!(shop.refund(order, &[0, 1]), Err(TicketReturned));
    assert_eq!(shop.refund(order, &[3]), Err(UnknownTicket));
    shop.now_ms += 1;
    assert_eq!(shop.refund(order, &[2]), Ok(5_350 - 150));
    shop.now_ms = START_MS - 2 * DAY_MS;
    let until_ms = shop.now_ms;
    assert_eq!(shop.refund(order, &[0]), Err(NotReturnable { until_ms }));
    shop.run(Command::ReopenSale);
    assert_eq!(shop.owed(order), 33_000, "a reset refunds everything");
}

#[test]
fn partial_return_forfeits_a_bundle_without_freeing_its_use() {
    let mut shop = Shop::new("");
    let order = shop.buy(4, "");
    // The bundle of four cost 412.00, and the remaining three cost 330.00 without it.
    assert_eq!(shop.refund(order, &[3]), Ok(41_200 - 33_000));
    let next = shop.buy(4, "");
    assert_eq!(shop.sale.payment(next).unwrap().money.amount, 44_000);
}

#[test]
fn transfers_follow_the_policy() {
    for (policy, gift, markup) in [
        ("none", Err(HandoverForbidden), Err(HandoverForbidden)),
        ("gift", Ok(()), Err(HandoverForbidden)),
        ("Face_Value", Ok(()), Err(AmountNotAllowed { most: 10_700 })),
        ("free", Ok(()), Ok(())),
    ] {
        let mut shop = Shop::new(&format!("transfer = {policy:?}"));
        let order = shop.buy(2, "");
        assert_eq!(shop.apply(Service::GiveTicket { order, place: 0, holder: None }), gift);
        // A gift invalidates the ticket's original code (generation 0).
        assert_eq!(shop.sale.valid_ticket(FIRST, 0).is_ok(), gift.is_err());
        assert_eq!(shop.apply(Service::OfferTicket { order, place: 1, price: Some(10_701) }), markup);
    }
}

#[test]
fn gift_is_not_returned_with_the_rest_of_its_order() {
    let mut shop = Shop::new("transfer = \"free\"");
    let order = shop.buy(2, "");
    shop.run(Service::GiveTicket { order, place: 0, holder: Some(named("Friend")) });
    assert_eq!(shop.refund(order, &[]), Err(TicketGivenAway));
    assert_eq!(shop.refund(order, &[1]), Ok(11_000));
    // The partner can still return that ticket explicitly, at its new holder's request.
    assert_eq!(shop.refund(order, &[0]), Ok(11_000));
}

#[test]
fn resale_pays_the_seller_and_refunds_a_second_buyer() {
    let mut shop = Shop::new("transfer = \"free\"");
    let order = shop.buy(2, "");
    shop.run(Service::OfferTicket { order, place: 0, price: Some(15_000) });
    let deal = Deal::Resale { ticket: FIRST, price: 15_000 };
    let slow = shop.deal(deal.clone(), 0).unwrap();
    assert_eq!((shop.deal(deal.clone(), 0), shop.owed(order)), (Err(OfferTaken), 0));
    // The first buyer's reservation runs out, and another buyer pays first.
    shop.now_ms += Deal::PAYING_MS;
    let quick = shop.deal(deal, 0).unwrap();
    shop.pay(quick);
    shop.assert_posted("Held 15000, RefundsDue -10700, ResaleProfit -4300");
    shop.pay(slow);
    assert_eq!((shop.owed(order), shop.owed(slow), shop.sale.counts().sold), (10_700, 15_000, 2));
}

#[test]
fn exchange_keeps_the_holder_and_cannot_bypass_the_buyer_limit() {
    let mut shop = Shop::new("transfer = \"none\"");
    let old = shop.buy(1, "");
    let name = |order, holder: &str| Service::DescribeTicket {
        order,
        place: 0,
        holder: Some(named(holder)),
        medium: None,
        by_staff: false,
    };
    shop.run(name(old, "Buyer"));
    shop.run(Command::SetRules(Box::new(onsale_core::rules::SaleRules {
        buyer_limit: 1,
        ..shop.sale.rules().clone()
    })));
    let move_to = |count| Deal::Move { old, places: vec![], seats: vec![SeatRun { section: 2, count, first: 0 }] };
    assert_eq!(shop.deal(move_to(2), 0), Err(ExchangeUneven { given: 1, taken: 2 }));
    let new = shop.deal(move_to(1), 0).unwrap();
    assert_eq!(shop.apply(name(new, "Stranger")), Err(AlreadyNamed));
}

#[test]
fn postponement_offers_earlier_buyers_a_refund_until_the_deadline() {
    let mut shop = Shop::new("notifications = \"mail\"\nreturns = {}");
    let order = shop.buy(2, "");
    let answer_until_ms = shop.now_ms + DAY_MS;
    shop.run(Service::PostponeEvent { starts_at_ms: START_MS + DAY_MS, answer_until_ms });
    let later = shop.buy(1, "");
    shop.run(Service::SweepOrders);
    let notices =
        (0..).map_while(|at| shop.sale.outbox_entry(at)).filter(|entry| entry.topic == OutboxTopic::EventMoved);
    assert_eq!((notices.count(), shop.owed(order)), (1, 0));
    assert_eq!(shop.refund(order, &[0]), Ok(11_000));
    assert!(shop.refund(later, &[]).is_err());
    shop.now_ms = answer_until_ms;
    assert!(shop.refund(order, &[1]).is_err());
}

#[test]
fn cancellation_refunds_in_batches_including_late_payments() {
    let mut shop = Shop::new("returns = {}");
    let mut orders: Vec<OrderId> = (0..260).map(|_| shop.buy(1, "")).collect();
    let late = shop.check_out(1, "");
    shop.run(Service::CancelEvent);
    // One sweep handles 250 orders.
    for left in [10, 0] {
        shop.run(Service::SweepOrders);
        assert_eq!(shop.sale.orders_to_sweep(), left);
    }
    orders.push(shop.pay(late));
    assert!(shop.sale.has_background_work());
    shop.run(Service::SweepOrders);
    assert!(orders.iter().all(|order| shop.owed(*order) == 11_000));
}

#[test]
fn lease_ends_only_with_a_report_or_an_accepted_risk() {
    let mut shop = Shop::new("sellers = { partner = 1, kind = \"reseller\" }");
    let (order, until_ms) = (OrderId(99), shop.now_ms + DAY_MS);
    let lease = Service::LeaseSeats { order, seats: vec![SeatRun { section: 0, count: 5, first: 0 }], until_ms };
    assert_eq!(shop.apply(lease.clone()), Err(NoPointOfSale));
    shop.set_policy("sellers = { partner = 1, kind = \"point of sale\" }");
    shop.run(lease);
    shop.run(Service::ReportLease { order, sold: vec![0], is_last: false });
    // To end an overdue lease, staff must confirm how many tickets may have been sold without a report.
    let end = |unreported| Service::EndLease { order, unreported };
    assert_eq!(shop.apply(end(4)), Err(LeaseRunning { until_ms }));
    shop.now_ms += 30 * DAY_MS;
    assert_eq!(shop.apply(Command::CancelOrder { order }), Err(LeaseRunning { until_ms }));
    assert_eq!(shop.apply(end(0)), Err(RiskNotAccepted { unreported: 4 }));
    assert_eq!(shop.sale.counts().sold, 5);
    assert_eq!(shop.sale.after_sale_counts(shop.now_ms).overdue_leases, 1);
    shop.run(end(4));
    shop.assert_posted("Partner -42800, Organiser 40000, Tax 2800");
    // Ticket 1 is reported as sold after the lease has ended, so it is recorded as `lost`.
    shop.run(Service::ReportLease { order, sold: vec![0, 1], is_last: true });
    assert_eq!(shop.sale.counts().sold, 1);
    assert_eq!(shop.sale.lease(order).unwrap().lost, [1]);
}

#[test]
fn unusual_orders_are_listed_with_their_reason() {
    let mut shop =
        Shop::new("unusual = { paying_longer_than = \"5 min\", unfinished_payments = 2, orders_per_address = 1 }");
    for address in ["Main Street 1", "MAIN STREET, 1"] {
        let order = shop.buy(1, "");
        let contact = Some(envelope(address, |tags, tag| tags.paper_to = tag));
        shop.run(Service::DescribeOrder { order, contact, referral: String::new() });
    }
    let [.., last] = [(); 3].map(|()| shop.check_out(1, ""));
    shop.now_ms += 300_001;
    shop.pay(last);
    let anomalies: Vec<Anomaly> = (0..).map_while(|at| Some(shop.sale.flagged_order(at)?.why)).collect();
    assert_eq!(
        anomalies,
        [
            Anomaly::SharedAddress { orders: 2 },
            Anomaly::ManyTries { tries: 3 },
            Anomaly::PaidSlowly { after_ms: 300_001 }
        ]
    );
    shop.run(Service::ReviewUnusual { up_to: 2 });
    assert_eq!(shop.sale.after_sale_counts(0).unusual, 1);
}

#[test]
fn lost_partial_dispute_refunds_only_the_remainder() {
    for is_returned_first in [false, true] {
        let mut shop = Shop::new("");
        let order = shop.buy(1, "");
        if is_returned_first {
            shop.refund(order, &[]).unwrap();
        }
        let dispute =
            onsale_core::orders::Dispute { stage: onsale_core::orders::DisputeStage::Lost, amount: 3_000, fee: 0 };
        shop.run(Service::RecordDispute { order, charge: *charge(), dispute });
        assert_eq!(shop.owed(order), 8_000);
    }
}

#[test]
fn reissuing_a_scanned_ticket_keeps_it_used() {
    // An offline scan of the old code counts only if it happened before the reissue.
    for (scanned_after_ms, is_used) in [(0, true), (2, false)] {
        let mut shop = Shop::new("");
        let (order, at_ms) = (shop.buy(1, ""), shop.now_ms + scanned_after_ms);
        shop.now_ms += 1;
        shop.run(Command::ReissueTicket { order, place: 0 });
        shop.now_ms += DAY_MS;
        let scan = onsale_core::check_in::Scan { at_ms, is_offline: true, ..Default::default() };
        shop.run(Service::RecordScan { ticket: FIRST, generation: 0, scan });
        assert_eq!(shop.refund(order, &[]) == Err(TicketUsed), is_used);
    }
}

#[test]
fn unmatched_payment_does_not_fund_a_partners_refund() {
    let (mut shop, order) = (Shop::new(""), OrderId(99));
    let hold = shop.hold(0, 1, "");
    shop.run(Command::ConfirmHold { hold, order, payment: charge().reference });
    shop.run(Command::RecordCharge {
        order,
        charge: charge(),
        money: onsale_core::orders::Money::new("EUR", 1),
        is_open: false,
    });
    shop.refund(order, &[]).unwrap();
    shop.assert_posted("Partner -11000, Organiser 10000, Tax 748, FeeIncome 252");
}

#[test]
fn after_a_lost_discount_a_ticket_is_worth_its_share_of_what_was_paid() {
    let mut shop = Shop::new("transfer = \"face value\"");
    let order = shop.buy(3, "TRIO");
    // The two remaining tickets would cost 220.00, and only 110.00 was paid.
    assert_eq!(shop.refund(order, &[2]), Ok(0));
    let offer = |price| Service::OfferTicket { order, place: 0, price: Some(price) };
    assert_eq!(shop.apply(offer(10_700)), Err(AmountNotAllowed { most: 5_200 }));
    shop.run(offer(5_200));
    let (ticket, price) = (FIRST, 5_200);
    let bought = shop.deal(Deal::Resale { ticket, price }, 0).unwrap();
    shop.pay(bought);
    assert_eq!(shop.owed(order), 5_200);
}

#[test]
fn exchange_seats_holders_in_order_and_keeps_the_postponement_refund() {
    let mut shop = Shop::new("returns.exchange.before = 0");
    let old = shop.check_out(2, "");
    shop.now_ms += 1;
    shop.run(Service::PostponeEvent { starts_at_ms: START_MS, answer_until_ms: START_MS });
    shop.pay(old);
    shop.run(Service::DescribeTicket {
        order: old,
        place: 0,
        holder: Some(named("First")),
        medium: None,
        by_staff: false,
    });
    let seats = [2, 1].map(|section| SeatRun { section, count: 1, first: 0 }).into();
    let places = vec![0, 1];
    let new = shop.deal(Deal::Move { old, places, seats }, 0).unwrap();
    let mut tickets = shop.sale.tickets(new).unwrap().into_iter();
    let with_holder = tickets.find(|ticket| shop.sale.ticket_record(ticket.number).is_some());
    assert_eq!(with_holder.unwrap().place.section, 2);
    shop.refund(new, &[]).unwrap();
    assert_eq!(shop.owed(old), 22_000);
}

#[test]
fn second_refund_is_not_delayed_by_the_backoff_of_the_first() {
    let mut shop = Shop::new("");
    let order = shop.buy(3, "");
    shop.refund(order, &[0]).unwrap();
    // Skip the first refund's task, as the worker does during a backoff. A new refund must make the order due again.
    let delayed = shop.sale.payments_due(0, 9, |_, _| true)[0].step();
    shop.refund(order, &[1]).unwrap();
    let due = shop.sale.payments_due(0, 9, |_, step| step != delayed);
    assert_eq!(due.len(), 2);
}
