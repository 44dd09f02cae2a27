//! Tests the exchanges between dates that buyers ask for.

use onsale_domain::event::queries::EventQuery as _;
use onsale_domain::exchanges::between_events::Progress;
use onsale_domain::exchanges::between_events::queries::{GetCost, GetOldTickets, GetProgress};

use super::*;

/// Sells a ticket for 103.00, and asks to exchange it for one in `section`.
fn request(section: u16, meanwhile: fn(&mut Shop, OrderId)) -> (Dates, Exchange) {
    let mut shops = vec![open(); 2];
    let (order, hold, partner) = (shops[OLD].buy(1, ""), shops[NEW].hold(section, 1, ""), PARTNER);
    let query = GetOldTickets { order, places: Vec::new(), partner };
    let old = query.run(&shops[OLD].sale, 0).unwrap();
    let query = GetCost { hold, partner, basis: old.basis.clone() };
    let cart = query.run(&shops[NEW].sale, 0).unwrap();
    let quote = shops[OLD].sale.quote_trade_in(order, &[], cart.cost, false, 0).unwrap();
    let links = [(id(OLD), order), (id(NEW), NEW_ORDER)];
    let exchange = Exchange::quoted(links, hold, partner, &old, &cart, quote).unwrap();
    meanwhile(&mut shops[OLD], order);
    let mut dates = Dates::new(shops);
    let command = Service::RequestExchange {
        exchange: Arc::new(exchange.clone()),
        provider: charge().provider,
        contact: envelope(),
        check: None,
        email_changes: 0,
        holders: vec![None],
    };
    dates.run(NEW, command);
    (dates, exchange)
}

/// Reports the difference of 102.00, as the provider does until it is acknowledged.
fn pay(dates: &mut Dates) {
    let shop = &mut dates.shops[NEW];
    shop.run(Command::RecordCharge {
        order: NEW_ORDER,
        charge: charge(),
        money: Money::new("EUR", 10_200),
        is_open: false,
    });
    shop.run(Service::DropCheckouts { orders: vec![NEW_ORDER] });
    dates.history[NEW].push(shop.clone());
}

fn progress(dates: &Dates, hold: HoldId) -> Option<Progress> {
    let query = GetProgress { order: NEW_ORDER, hold, partner: PARTNER };
    query.run(&dates.shops[NEW].sale, 0).unwrap()
}

#[test]
fn cheaper_date_refunds_the_card() {
    let (mut dates, exchange) = request(2, |_, _| ());
    assert_eq!(progress(&dates, exchange.hold), Some(Progress::Deciding));
    dates.settle();
    assert_eq!(progress(&dates, exchange.hold), Some(Progress::Done));
    assert_eq!((dates.sold(), dates.money()), (vec![0, 1], [0, 0]));
    assert_eq!(dates.shops[OLD].owed(exchange.trade_in.order), 2_900);
}

#[test]
fn refusal_without_a_payment_is_reported() {
    let (mut dates, exchange) = request(2, scan);
    dates.settle();
    assert!(matches!(progress(&dates, exchange.hold), Some(Progress::Refused { .. })));
    assert_eq!(dates.sold(), [1, 0]);
}

#[test]
fn dearer_date_waits_for_its_payment_and_is_refunded_to_both() {
    let (mut dates, exchange) = request(1, |_, _| ());
    dates.settle();
    assert_eq!(dates.sold(), [1, 0]);
    pay(&mut dates);
    dates.settle();
    assert_eq!(dates.sold(), [0, 1]);
    assert!(dates.shops[NEW].sale.contact(NEW_ORDER).is_some());
    dates.shops[NEW].run(Service::TakeBack { order: NEW_ORDER, places: Vec::new() });
    dates.settle();
    let refunds = [dates.shops[OLD].owed(exchange.trade_in.order), dates.shops[NEW].owed(NEW_ORDER)];
    assert_eq!((refunds, dates.money()), ([10_100, 10_200], [0, 0]));
}

#[test]
fn difference_is_refunded_whichever_step_fails() {
    let failures: [fn(&mut Dates, &Exchange); 6] = [
        |dates, it| {
            for mail in [1, 2] {
                let mut contact = envelope().unwrap();
                let changed = Arc::make_mut(&mut contact);
                (changed.tags.mail, changed.fingerprint) = (mail, mail);
                dates.shops[OLD].run(Service::DescribeOrder {
                    order: it.trade_in.order,
                    contact: Some(contact),
                    referral: String::new(),
                });
            }
        },
        |dates, it| scan(&mut dates.shops[OLD], it.trade_in.order),
        |dates, _| dates.shops[OLD].now_ms += 70 * 86_400_000,
        |dates, it| dates.shops[NEW].run(Command::ReleaseHold { hold: it.hold }),
        |dates, _| dates.shops[NEW].run(Service::CancelEvent),
        |dates, it| {
            dates.deliver(NEW);
            dates.deliver(OLD);
            scan(&mut dates.shops[OLD], it.trade_in.order);
        },
    ];
    for fail in failures {
        let (mut dates, exchange) = request(1, |_, _| ());
        pay(&mut dates);
        fail(&mut dates, &exchange);
        dates.settle();
        assert_eq!((dates.sold(), dates.money()), (vec![1, 0], [0, 0]));
        assert_eq!(dates.shops[NEW].owed(NEW_ORDER), 10_200);
        // The contact stays for the email about the refund.
        assert_eq!(dates.shops[NEW].sale.payers(NEW_ORDER).count(), 1);
    }
}

#[test]
fn buyer_has_tickets_or_money_wherever_the_logs_end() {
    let (mut whole, exchange) = request(1, |_, _| ());
    pay(&mut whole);
    whole.settle();
    for old in 0..whole.history[OLD].len() {
        for new in 1..whole.history[NEW].len() {
            let mut dates = whole.cut(&[old, new]);
            dates.resolve(&[OLD, NEW]);
            pay(&mut dates);
            dates.settle();
            let refunds = dates.shops[OLD].owed(exchange.trade_in.order) + dates.shops[NEW].owed(NEW_ORDER);
            let result = (dates.sold(), refunds);
            assert!(
                matches!((&result.0[..], refunds), ([0, 1], 0) | ([1, 0], 10_200) | ([0, 0], 20_300..=20_500)),
                "{old} {new}: {result:?}"
            );
            assert_eq!(dates.money(), [0, 0], "{old} {new}");
        }
    }
}
