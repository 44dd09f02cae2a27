//! Tests a shared code in an exchange between dates.

use onsale_core::orders::Money;
use onsale_domain::command::Service;
use onsale_domain::exchanges::TradeIn;
use onsale_domain::exchanges::between_events::Exchange;

use super::single_use;
use super::theatre::id;
use crate::policy::shop::{PARTNER, charge};

#[test]
fn discount_follows_the_tickets_and_its_code_stays_used() {
    let theatre = &mut single_use();
    let order = theatre.buy(0, 1, "A");
    for (old, new) in [(0, 1), (1, 2)] {
        let hold = theatre.hold(new, 0, 1, "").unwrap();
        let exchange = Box::new(Exchange {
            old_event: id(old),
            trade_in: TradeIn {
                order,
                places: vec![0],
                new_event: id(new),
                new_order: order,
                total: 5_000,
                credit: 5_000,
                refund: 0,
                is_overridden: false,
                note: None,
                tender: Default::default(),
            },
            ticket_types: vec!["adult".into()],
            hold,
            seller: PARTNER,
            price: Money::new("EUR", 10_000),
            payment: charge().reference,
            by_buyer: true,
        });
        let note = None;
        theatre.send(old, Service::BeginExchange { exchange, note }).unwrap();
        assert_eq!(theatre.actors[new].sale.refundable(order), Ok(5_000));
        theatre.resolve();
        assert_eq!(theatre.totals("A"), [100; 3]);
    }
}
