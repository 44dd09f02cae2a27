//! The way back: ladder, parts of orders, handing on, the event's fate, leases and unusual orders.

use domain::TicketNumber;
use domain::after_sale::{Anomaly, Deal, OutboxTopic};
use domain::command::{Command, Service};
use domain::ids::OrderId;
use domain::outcome::SeatRun;
use domain::rejection::Rejection::*;

use crate::policy::shop::{DAY_MS, START_MS, Shop, charge};
use crate::policy::vault::{named, sealed};

const LADDER: &str = r#"returns.ladder = [{ before = "48h", percent = 50, fee = "1,50 €" }, { before = "30 Days" }]"#;
const FIRST: TicketNumber = TicketNumber { order: 0, place: 0 };

#[test]
fn an_order_comes_back_by_the_ladder_that_it_was_bought_under() {
    let mut shop = Shop::new(LADDER);
    let order = shop.buy(3, "");
    shop.set_policy("returns = { never = \"adult\", ladder = { before = 0 } }");
    let later = shop.buy(1, "");
    assert_eq!(
        shop.give_back(later, &[]),
        Err(NotReturnable { until_ms: 0 })
    );
    assert_eq!(
        shop.ask(Command::CancelOrder { order }),
        Err(RefundTooSmall { refund: 32_100 })
    );
    shop.now_ms = START_MS - 30 * DAY_MS - 1;
    assert_eq!(shop.give_back(order, &[1]), Ok(10_700));
    assert_eq!(shop.give_back(order, &[0, 1]), Err(TicketReturned));
    assert_eq!(shop.give_back(order, &[3]), Err(UnknownTicket));
    shop.now_ms += 1;
    assert_eq!(shop.give_back(order, &[2]), Ok(5_350 - 150));
    shop.now_ms = START_MS - 2 * DAY_MS;
    assert_eq!(
        shop.give_back(order, &[0]),
        Err(NotReturnable {
            until_ms: shop.now_ms
        })
    );
    shop.ask(Command::ReopenSale).unwrap();
    assert_eq!(shop.owed(order), 33_000, "a trial keeps nothing");
}

#[test]
fn those_who_stay_lose_the_groups_discount_and_nobody_else_gets_it() {
    let mut shop = Shop::new("");
    let order = shop.buy(4, "");
    assert_eq!(shop.give_back(order, &[3]), Ok(41_200 - 33_000));
    let next = shop.buy(4, "");
    assert_eq!(shop.sale.payment(next).unwrap().money.amount, 44_000);
}

#[test]
fn a_ticket_changes_hands_as_far_as_the_policy_allows() {
    for (policy, gift, dearer) in [
        ("none", Err(HandoverForbidden), Err(HandoverForbidden)),
        ("gift", Ok(()), Err(HandoverForbidden)),
        ("Face_Value", Ok(()), Err(AmountNotAllowed { most: 10_700 })),
        ("free", Ok(()), Ok(())),
    ] {
        let mut shop = Shop::new(&format!("handover = {policy:?}"));
        let order = shop.buy(2, "");
        assert_eq!(
            shop.serve(Service::GiveTicket {
                order,
                place: 0,
                holder: None
            }),
            gift
        );
        assert_eq!(shop.sale.good_ticket(FIRST, 0).is_ok(), gift.is_err());
        assert_eq!(
            shop.serve(Service::OfferTicket {
                order,
                place: 1,
                price: Some(10_701)
            }),
            dearer
        );
    }
}

#[test]
fn a_gift_does_not_go_back_with_the_rest_of_its_order() {
    let mut shop = Shop::new("handover = \"free\"");
    let order = shop.buy(2, "");
    shop.serve(Service::GiveTicket {
        order,
        place: 0,
        holder: Some(named("Friend")),
    })
    .unwrap();
    assert_eq!(shop.give_back(order, &[]), Err(TicketGivenAway));
    assert_eq!(shop.give_back(order, &[1]), Ok(11_000));
    // The shop names the ticket when its new holder asks.
    assert_eq!(shop.give_back(order, &[0]), Ok(11_000));
}

#[test]
fn a_seller_is_paid_when_the_ticket_is_sold_and_a_second_buyers_money_goes_back() {
    let mut shop = Shop::new("handover = \"free\"");
    let order = shop.buy(2, "");
    shop.serve(Service::OfferTicket {
        order,
        place: 0,
        price: Some(15_000),
    })
    .unwrap();
    let deal = Deal::Resale {
        ticket: FIRST,
        price: 15_000,
    };
    let slow = shop.deal(deal.clone(), 0).unwrap();
    assert_eq!(
        (shop.deal(deal.clone(), 0), shop.owed(order)),
        (Err(OfferTaken), 0)
    );
    shop.now_ms += Deal::PAYING_MS;
    let quick = shop.deal(deal, 0).unwrap();
    shop.pay(quick);
    shop.has_posted("Provider 15000, RefundsDue -10700, ResaleProfit -4300");
    shop.pay(slow);
    assert_eq!(
        (shop.owed(order), shop.owed(slow), shop.sale.counts().sold),
        (10_700, 15_000, 2)
    );
}

#[test]
fn an_exchange_keeps_the_holder_and_passes_no_limit() {
    let mut shop = Shop::new("handover = \"none\"");
    let old = shop.buy(1, "");
    let name = |order, holder: &str| Service::DescribeTicket {
        order,
        place: 0,
        holder: Some(named(holder)),
        medium: None,
        by_staff: false,
    };
    shop.serve(name(old, "Buyer")).unwrap();
    shop.ask(Command::SetRules(Box::new(domain::rules::SaleRules {
        buyer_limit: 1,
        ..shop.sale.rules().clone()
    })))
    .unwrap();
    let to = |count| Deal::Move {
        old,
        places: vec![],
        seats: vec![SeatRun {
            section: 2,
            count,
            first: 0,
        }],
    };
    assert_eq!(
        shop.deal(to(2), 0),
        Err(ExchangeUneven { given: 1, taken: 2 })
    );
    let new = shop.deal(to(1), 0).unwrap();
    assert_eq!(shop.serve(name(new, "Stranger")), Err(AlreadyNamed));
}

#[test]
fn a_postponed_event_asks_first() {
    let mut shop = Shop::new("post = \"mail\"\nreturns = {}");
    let order = shop.buy(2, "");
    let answer_until_ms = shop.now_ms + DAY_MS;
    shop.serve(Service::PostponeEvent {
        starts_at_ms: START_MS + DAY_MS,
        answer_until_ms,
    })
    .unwrap();
    let knowing = shop.buy(1, "");
    shop.serve(Service::SweepOrders).unwrap();
    let moved = (0..)
        .map_while(|at| shop.sale.news(at))
        .filter(|news| news.what == OutboxTopic::EventMoved);
    assert_eq!((moved.count(), shop.owed(order)), (1, 0));
    assert_eq!(shop.give_back(order, &[0]), Ok(11_000));
    assert!(shop.give_back(knowing, &[]).is_err());
    shop.now_ms = answer_until_ms;
    assert!(shop.give_back(order, &[1]).is_err());
}

#[test]
fn a_cancelled_event_is_refunded_in_pieces_also_to_who_pays_afterwards() {
    let mut shop = Shop::new("returns = {}");
    let mut orders: Vec<OrderId> = (0..260).map(|_| shop.buy(1, "")).collect();
    let late = shop.begin(1, "");
    shop.serve(Service::CancelEvent).unwrap();
    for left in [10, 0] {
        shop.serve(Service::SweepOrders).unwrap();
        assert_eq!(shop.sale.unswept(), left);
    }
    orders.push(shop.pay(late));
    assert!(shop.sale.has_errands());
    shop.serve(Service::SweepOrders).unwrap();
    assert!(orders.iter().all(|order| shop.owed(*order) == 11_000));
}

#[test]
fn leased_seats_come_back_only_with_a_report_or_at_a_named_risk() {
    let mut shop = Shop::new("sellers = { partner = 1, kind = \"reseller\" }");
    let (order, until_ms) = (OrderId(99), shop.now_ms + DAY_MS);
    let lease = Service::LeaseSeats {
        order,
        seats: vec![SeatRun {
            section: 0,
            count: 5,
            first: 0,
        }],
        until_ms,
    };
    assert_eq!(shop.serve(lease.clone()), Err(NoPointOfSale));
    shop.set_policy("sellers = { partner = 1, kind = \"point of sale\" }");
    shop.serve(lease).unwrap();
    shop.serve(Service::ReportLease {
        order,
        sold: vec![0],
        is_last: false,
    })
    .unwrap();
    let end = |unreported| Service::EndLease { order, unreported };
    assert_eq!(shop.serve(end(4)), Err(LeaseRunning { until_ms }));
    shop.now_ms += 30 * DAY_MS;
    assert_eq!(
        shop.ask(Command::CancelOrder { order }),
        Err(LeaseRunning { until_ms })
    );
    assert_eq!(shop.serve(end(0)), Err(RiskNotAccepted { unreported: 4 }));
    assert_eq!(
        (
            shop.sale.counts().sold,
            shop.sale.office_counts(shop.now_ms).overdue_leases
        ),
        (5, 1)
    );
    shop.serve(end(4)).unwrap();
    shop.has_posted("Partner -42800, Organiser 40000, Tax 2800");
    shop.serve(Service::ReportLease {
        order,
        sold: vec![0, 1],
        is_last: true,
    })
    .unwrap();
    assert_eq!(
        (
            shop.sale.counts().sold,
            &shop.sale.lease(order).unwrap().lost
        ),
        (1, &vec![1])
    );
}

#[test]
fn unusual_orders_are_listed_with_their_reason() {
    let mut shop = Shop::new(
        "unusual = { paying_longer_than = \"5 min\", unfinished_payments = 2, orders_per_address = 1 }",
    );
    for address in ["Main Street 1", "MAIN STREET, 1"] {
        let (order, contact) = (
            shop.buy(1, ""),
            Some(sealed(address, |tags, tag| tags.paper_to = tag)),
        );
        shop.serve(Service::DescribeOrder {
            order,
            contact,
            referral: String::new(),
        })
        .unwrap();
    }
    let [.., last] = [(); 3].map(|()| shop.begin(1, ""));
    shop.now_ms += 300_001;
    shop.pay(last);
    let listed: Vec<Anomaly> = (0..)
        .map_while(|at| Some(shop.sale.unusual(at)?.why))
        .collect();
    assert_eq!(
        listed,
        [
            Anomaly::SharedAddress { orders: 2 },
            Anomaly::ManyTries { tries: 3 },
            Anomaly::PaidSlowly { after_ms: 300_001 }
        ]
    );
    shop.serve(Service::ReviewUnusual { up_to: 2 }).unwrap();
    assert_eq!(shop.sale.office_counts(0).unusual, 1);
}

#[test]
fn a_lost_dispute_over_a_part_leaves_the_rest_to_the_buyer() {
    for is_returned_first in [false, true] {
        let mut shop = Shop::new("");
        let order = shop.buy(1, "");
        if is_returned_first {
            shop.give_back(order, &[]).unwrap();
        }
        let dispute = domain::Dispute {
            stage: domain::DisputeStage::Lost,
            amount: 3_000,
            fee: 0,
        };
        shop.serve(Service::RecordDispute {
            order,
            charge: *charge(),
            dispute,
        })
        .unwrap();
        assert_eq!(shop.owed(order), 8_000);
    }
}

#[test]
fn a_new_code_does_not_make_a_ticket_unused() {
    for (scanned_after_ms, is_used) in [(0, true), (2, false)] {
        let mut shop = Shop::new("");
        let (order, at_ms) = (shop.buy(1, ""), shop.now_ms + scanned_after_ms);
        shop.now_ms += 1;
        shop.ask(Command::ReissueTicket { order, place: 0 })
            .unwrap();
        shop.now_ms += DAY_MS;
        let scan = domain::check_in::Scan {
            at_ms,
            is_offline: true,
            ..Default::default()
        };
        shop.serve(Service::RecordScan {
            ticket: FIRST,
            generation: 0,
            scan,
        })
        .unwrap();
        assert_eq!(shop.give_back(order, &[]) == Err(TicketUsed), is_used);
    }
}

#[test]
fn stray_money_does_not_stand_in_for_what_a_partner_collected() {
    let (mut shop, order) = (Shop::new(""), OrderId(99));
    let hold = shop.hold(0, 1, "");
    shop.ask(Command::ConfirmHold {
        hold,
        order,
        payment: charge().reference,
    })
    .unwrap();
    shop.ask(Command::RecordCharge {
        order,
        charge: charge(),
        money: domain::Money::new("EUR", 1),
        is_open: false,
    })
    .unwrap();
    shop.give_back(order, &[]).unwrap();
    shop.has_posted("Partner -11000, Organiser 10000, Tax 748, FeeIncome 252");
}

#[test]
fn after_a_lost_discount_a_ticket_is_worth_its_share_of_what_was_paid() {
    let mut shop = Shop::new("handover = \"face value\"");
    let order = shop.buy(3, "TRIO");
    assert_eq!(
        shop.give_back(order, &[2]),
        Ok(0),
        "two cost 220.00, and 110.00 was paid"
    );
    let offer = |price| Service::OfferTicket {
        order,
        place: 0,
        price: Some(price),
    };
    assert_eq!(
        shop.serve(offer(10_700)),
        Err(AmountNotAllowed { most: 5_200 })
    );
    shop.serve(offer(5_200)).unwrap();
    let bought = shop
        .deal(
            Deal::Resale {
                ticket: FIRST,
                price: 5_200,
            },
            0,
        )
        .unwrap();
    shop.pay(bought);
    assert_eq!(shop.owed(order), 5_200);
}

#[test]
fn an_exchange_seats_each_holder_as_asked_and_keeps_the_right_of_a_postponement() {
    let mut shop = Shop::new("returns.exchange.before = 0");
    let old = shop.begin(2, "");
    shop.now_ms += 1;
    shop.serve(Service::PostponeEvent {
        starts_at_ms: START_MS,
        answer_until_ms: START_MS,
    })
    .unwrap();
    shop.pay(old);
    shop.serve(Service::DescribeTicket {
        order: old,
        place: 0,
        holder: Some(named("First")),
        medium: None,
        by_staff: false,
    })
    .unwrap();
    let seats = [2, 1]
        .map(|section| SeatRun {
            section,
            count: 1,
            first: 0,
        })
        .into();
    let new = shop
        .deal(
            Deal::Move {
                old,
                places: vec![0, 1],
                seats,
            },
            0,
        )
        .unwrap();
    let named = shop
        .sale
        .tickets(new)
        .unwrap()
        .into_iter()
        .find(|ticket| shop.sale.stub(ticket.number).is_some());
    assert_eq!(named.unwrap().place.section, 2);
    shop.give_back(new, &[]).unwrap();
    assert_eq!(shop.owed(old), 22_000);
}

#[test]
fn a_second_refund_does_not_wait_for_the_rest_after_the_first() {
    let mut shop = Shop::new("");
    let order = shop.buy(3, "");
    shop.give_back(order, &[0]).unwrap();
    let resting = shop.sale.payments_due(0, 9, |_, _| true)[0].step();
    shop.give_back(order, &[1]).unwrap();
    assert_eq!(
        shop.sale
            .payments_due(0, 9, |_, step| step != resting)
            .len(),
        2
    );
}
