//! Tests exchanges of tickets from a basket. The first event takes the payment.

use onsale_domain::orders::basket_part::{Basket, BasketPart};

use super::*;
use crate::policy::shop::DAY_MS;

const ORDER: OrderId = OrderId(800);

/// Sells a basket with one ticket for the first event, and `quantity` for the second.
fn bought(quantity: u16) -> Dates {
    let mut shops = vec![open(); 3];
    let part = |(event, quantity): (usize, u16)| BasketPart {
        event: id(event),
        hold: shops[event].hold(0, quantity, ""),
        total: 10_300 * i64::from(quantity),
    };
    let basket = Arc::new(Basket {
        parts: [(0, 1), (1, quantity)].into_iter().map(part).collect(),
        order: ORDER,
        partner: PARTNER,
        currency: *b"EUR",
        is_test: shops[0].sale.rules().test_mode,
    });
    for event in [1, 0] {
        shops[event].run(Service::PayBasket {
            event: id(event),
            basket: Arc::clone(&basket),
            provider: charge().provider,
        });
    }
    let mut dates = Dates::new(shops);
    dates.shops[0].run(Command::RecordCharge { order: ORDER, charge: charge(), money: basket.total(), is_open: false });
    dates.settle();
    dates
}

#[test]
fn reversed_basket_ends_the_tickets_from_its_exchanges() {
    // One ticket is exchanged, which is all of the part or half of it.
    for quantity in [1, 2] {
        for turns in [[0, 1, 2], [2, 1, 0]] {
            let mut dates = bought(quantity);
            dates.begin(1, ORDER, 2, 0);
            dates.settle();
            assert_eq!(dates.sold(), [1, u32::from(quantity) - 1, 1]);

            // The first event loses the purchase, and then its hold.
            dates.shops[0] = dates.history[0][0].clone();
            dates.shops.iter_mut().for_each(|it| it.now_ms += DAY_MS);
            dates.shops[0].run(Command::ExpireHolds);
            dates.resolve(&turns);
            assert_eq!(
                (dates.sold(), dates.shops[0].owed(ORDER)),
                (vec![0, 0, 0], 10_300 * i64::from(quantity + 1)),
                "{quantity} {turns:?}"
            );
            assert_eq!(dates.money()[1], 0);
            assert!((dates.findings(1).iter()).any(|it| *it == Finding::Compensated { peer: id(0) }));
        }
    }
}

#[test]
fn reversed_basket_ends_the_tickets_for_which_a_lost_part_was_exchanged() {
    for turns in [[0, 1, 2], [2, 1, 0]] {
        let mut dates = bought(1);
        dates.begin(0, ORDER, 2, 0);
        dates.settle();
        dates.shops[0] = open();
        dates.resolve(&turns);
        assert_eq!((dates.sold(), dates.money()[1]), (vec![0, 0, 0], 0));
    }
}

#[test]
fn chargeback_replaces_the_refund_of_the_order_that_it_was_for() {
    for paid in 0..3 {
        let mut dates = bought(2);
        // The exchange passes a part of the second event's share on to the third.
        dates.begin(1, ORDER, 2, 0);
        dates.settle();
        let orders = [ORDER, ORDER, OrderId(902)];
        for (shop, order) in orders.into_iter().enumerate() {
            dates.shops[shop].run(Service::RefundAmount { order, amount: 2_000, refuses_repeat: false });
            dates.settle();
        }
        let by_card = |dates: &Dates| {
            [0, 1, 2].map(|at| {
                let sale = &dates.shops[at].sale;
                let cash: i64 = sale.reversals(orders[at]).iter().map(|it| it.by_partner).sum();
                sale.after_sale_record(orders[at]).unwrap().returned - cash
            })
        };
        let granted = by_card(&dates);
        assert!(granted.iter().all(|it| *it > 0), "{granted:?}");

        dates.shops[0].run(Command::RecordRefund {
            order: ORDER,
            charge: charge(),
            number: paid as u16,
            is_done: true,
        });
        let dispute = Dispute { stage: DisputeStage::Lost, amount: 3 * 10_300 - granted[paid], fee: 0 };
        dates.run(0, Service::RecordDispute { order: ORDER, charge: *charge(), dispute });
        dates.settle();
        dates.resolve(&[0, 1, 2]);
        assert_eq!(by_card(&dates), [0, 1, 2].map(|at| if at == paid { granted[at] } else { 0 }));
        assert_eq!((dates.sold(), dates.shops[0].owed(ORDER)), (vec![0; 3], 0));
    }
}
