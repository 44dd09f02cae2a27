//! Tests that resale offers end once the event has started, and that a resale order shows the premium over face value,
//! and that the seller is paid it after the event.

use onsale_proto::channel::v1 as pb;
use onsale_server::config::Config;

use super::TestSale;
use crate::support::partner::rpc;

#[test]
fn offers_end_with_the_event_and_orders_include_the_premium() {
    let sale = TestSale::open(Config::default(), "transfer = 'free'");
    // A ticket that cost 5,000 is offered at 8,000. `place` is the ticket's position in its order.
    let (event_id, order_id, price) = (sale.event, sale.buy_by_card(0, 1), 8_000);
    let quote = pb::QuoteResaleRequest { event_id, order_id: order_id.clone(), place: 1, price: Some(price) };
    let quote = rpc!(sale, AfterSale.quote_resale, quote).unwrap();
    assert_eq!((quote.refund, quote.profit), (5_000, 3_000));
    assert_eq!(quote.price_max, None);
    let terms = pb::GetTermsRequest { event_id, order_id: order_id.clone(), ..Default::default() };
    let terms = rpc!(sale, AfterSale.get_terms, terms).unwrap();
    assert_eq!(terms.transfer(), pb::TransferTerms::Free);
    assert_eq!(terms.tickets[0].places, [1]);
    let offer = pb::OfferTicketRequest {
        event_id,
        idempotency_key: sale.shop.next_key(),
        order_id,
        place: 1,
        price: Some(price),
        ..Default::default()
    };
    rpc!(sale, AfterSale.offer_ticket, offer).unwrap();
    // Moves the event's start, or removes it if `start` is empty, and lists the resale offers.
    let offers_with_start = |start: &str| {
        sale.ctl(&format!("events change EVENT --starts-at={start}"));
        let list = pb::ListOffersRequest { event_id, ..Default::default() };
        rpc!(sale, AfterSale.list_offers, list).unwrap().offers
    };
    assert_eq!(offers_with_start("2020-01-01T20:00:00Z"), []);
    let pb::Offer { ticket, total, .. } = offers_with_start("").remove(0);
    assert_eq!(total, price);

    let deal = pb::MakeDealRequest {
        order: Some(pb::StartPaymentRequest { event_id, idempotency_key: sale.shop.next_key(), ..Default::default() }),
        deal: Some(pb::make_deal_request::Deal::Resale(pb::Resale { ticket, price, ..Default::default() })),
        payment_reference: "cash".into(),
        collected_most: price,
        ..Default::default()
    };
    let order_id = rpc!(sale, AfterSale.make_deal, deal).unwrap().order_id;
    let get = pb::GetOrderRequest { event_id, order_id, ..Default::default() };
    let paid = rpc!(sale, Sales.get_order, get).unwrap().price.unwrap();
    assert_eq!((paid.total, paid.fees[0].amount), (price, 3_000));

    let profit = || sale.ctl("money owed EVENT")["debts"][0].clone();
    let id = profit()["debt_id"].as_str().unwrap().to_owned();
    let pay_one = format!("money mark-paid EVENT resale_profit {id} 10");
    let pay_all = |amount| format!("money record EVENT resale_profit_paid {amount} --reference bank");
    sale.ctl("events change EVENT --starts-at=2083-01-01T20:00:00Z");
    assert!(profit()["due_at"].as_str().unwrap().starts_with("2083"));
    assert!(sale.fails(0, &format!("ctl {pay_one}")) && sale.fails(0, &format!("ctl {}", pay_all(30))));
    sale.ctl(&format!("{pay_one} --early"));
    sale.ctl("events change EVENT --starts-at=2020-01-01T20:00:00Z --correction");
    sale.ctl(&pay_one);
    assert!(sale.fails(0, &format!("ctl {}", pay_all(5))));
    sale.ctl(&pay_all(10));
    assert!(profit().is_null());
}
