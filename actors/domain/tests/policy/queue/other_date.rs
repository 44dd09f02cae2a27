//! Tests a buyer's exchange into a high-demand date.

use onsale_core::ids::{OrderId, SaleId};
use onsale_domain::event::queries::EventQuery as _;
use onsale_domain::exchanges::between_events::Exchange;
use onsale_domain::exchanges::between_events::queries::{GetCost, GetOldTickets};

use super::*;
use crate::policy::shop::charge;

#[test]
fn exchange_needs_the_name_and_document_that_the_visitor_registered() {
    let (mut old, mut new) = (Shop::new(""), with_lobby(NEWEST_LEVEL));
    set_high_demand(&mut new, true).unwrap();
    join(&mut new, ADA.0, &["Ada"]).unwrap();
    join(&mut new, 2, &["Bo"]).unwrap();
    admit(&mut new);
    let (order, hold, partner) = (old.buy(1, ""), new.hold(0, 1, ""), PARTNER);
    let places = Vec::new();
    let query = GetOldTickets { order, places, partner };
    let tickets = query.run(&old.sale, 0).unwrap();
    let basis = tickets.basis.clone();
    let query = GetCost { hold, partner, basis };
    let cart = query.run(&new.sale, 0).unwrap();
    let quote = old.sale.quote_trade_in(order, &[], cart.cost, false, 0);
    let links = [(SaleId(1), order), (SaleId(2), OrderId(900))];
    let exchange = Exchange::quoted(links, hold, partner, &tickets, &cart, quote.unwrap());
    let exchange = Arc::new(exchange.unwrap());

    let namesake = envelope("Ada", |tags, tag| (tags.name, tags.document) = (tag, 7));
    for (holder, result) in [
        (namesake, Err(Rejection::NamesDiffer)),
        (with_document("Bo"), Err(Rejection::NamesDiffer)),
        (with_document("Ada"), Ok(())),
    ] {
        let request = Service::RequestExchange {
            exchange: Arc::clone(&exchange),
            provider: charge().provider,
            contact: None,
            check: None,
            email_changes: 0,
            holders: vec![Some(holder)],
        };
        assert_eq!(new.apply(request), result);
    }
}
