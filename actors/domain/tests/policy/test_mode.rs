//! Tests that nothing bought in test mode becomes a real ticket.
//!
//! `Shop` is the fixture: `buy` takes a quantity and a promo code, `hold` takes a section before those, and `run`
//! applies a command that must succeed. `check_out` starts a payment without completing it. `owed` is the refund that
//! is due to an order's card. `ReopenSale` resets a sale in test mode.

use onsale_core::orders::{ChargeName, Payment};
use onsale_core::price::ShortString;
use onsale_core::rejection::{Phase, Rejection};
use onsale_domain::command::{Command, Service};
use onsale_domain::event::schedule::Schedule;

use super::shop::{Shop, charge};

const POLICY: &str = "transfer = 'free'";
const LEAVE: Service = Service::LeaveTestMode { secret: [2; 32] };

#[test]
fn test_orders_end_and_their_late_payments_are_refunded() {
    let mut shop = Shop::new(POLICY);
    shop.run(Command::SetTicketSecret { secret: [1; 32] });
    let (paid, expired) = (shop.buy(1, ""), shop.check_out(1, ""));
    shop.now_ms += 3_600_000;
    let pending = shop.check_out(1, "");
    let test_rules = shop.sale.rules().clone();

    shop.run(LEAVE);
    assert_eq!(shop.sale.phase(), Phase::Announced);
    assert_eq!(shop.sale.ticket_secret(), Some([2; 32]));
    shop.run(Command::OpenSale);
    for order in [paid, expired, pending] {
        shop.pay(order);
        assert!(shop.sale.order(order).is_none());
        assert_eq!(shop.owed(order), 11_000);
    }
    assert_eq!(shop.sale.counts().free, 1_200);

    // Restoring the old rules must not bring test mode back.
    let real = shop.buy(1, "");
    shop.run(Command::SetRules(Box::new(test_rules)));
    assert_eq!(shop.apply(LEAVE), Err(Rejection::OnlyInTestMode));
    assert_eq!(shop.apply(Command::ReopenSale), Err(Rejection::OnlyInTestMode));
    assert!(shop.sale.order(real).is_some());
}

#[test]
fn sandbox_money_leaves_no_trace_and_buys_no_real_ticket() {
    let pay = |shop: &mut Shop| {
        let provider = ShortString::new(Payment::TEST_PROVIDER).unwrap();
        let (hold, order) = (shop.hold(0, 1, ""), onsale_core::ids::OrderId(shop.next_id()));
        shop.apply(Command::StartPayment { hold, order, provider })?;
        let money = shop.sale.payment(order).unwrap().money;
        let charge = Box::new(ChargeName { provider, ..*charge() });
        shop.apply(Command::RecordCharge { order, charge, money, is_open: false }).map(|()| order)
    };
    let mut shop = Shop::new(POLICY);
    let order = pay(&mut shop).unwrap();
    shop.run(LEAVE);
    assert!(shop.sale.payment(order).is_none());
    assert_eq!(shop.sale.ledger().postings_len(), 0);
    shop.run(Command::OpenSale);
    assert_eq!(pay(&mut shop), Err(Rejection::OnlyInTestMode));
}

#[test]
fn sales_window_opens_the_real_sale_only_if_it_is_still_ahead() {
    for (opens_in_ms, phase) in [(0, Phase::Paused), (1_000, Phase::Open)] {
        let mut shop = Shop::new(POLICY);
        let schedule = Schedule { sale_opens_at_ms: Some(shop.now_ms + opens_in_ms), ..Schedule::default() };
        shop.run(Service::SetSchedule { schedule });
        shop.run(LEAVE);
        shop.now_ms += 2_000;
        // Repeat a command, so that the sale sees the new time.
        shop.run(Service::SetSchedule { schedule });
        assert_eq!(shop.sale.phase(), phase);
    }
}
