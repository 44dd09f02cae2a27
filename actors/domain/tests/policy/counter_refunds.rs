//! Tests voids, refunds and exchanges at the box-office counter.
//!
//! The sections cost 100.00, 200.00 and 40.00, plus a fee of 3.00 per ticket. Amounts are in cents. A ticket's `place`
//! is its index within its order, and an empty list of places means all tickets. `owed` is the refund that is due to an
//! order's card.

mod other_date;

use std::sync::Arc;

use onsale_core::hold_request::HoldLine;
use onsale_core::ids::{HoldId, OrderId, SaleId};
use onsale_core::orders::Money;
use onsale_core::outcome::SeatRun;
use onsale_core::rejection::Rejection;
use onsale_domain::box_office::{CounterRefund, RefundTerms};
use onsale_domain::command::Service;
use onsale_domain::exchanges::make_deal::CounterExchange;
use onsale_domain::exchanges::{RebookStep, Rebooking, TradeIn};
use onsale_domain::holds::cart::CounterCart;
use onsale_domain::money::Creditor;
use onsale_domain::orders::till::{Method, Tender};
use onsale_domain::orders::vault::Envelope;

use crate::policy::shop::{NEWEST_LEVEL, PARTNER, Shop, charge};

const PRICES: &str = "currency = 'EUR'\ntype.id = 'adult'\nprices = { A = 100, B = 200, C = 40 }\nfee = { name = 'Booking', amount = 3, per = 'ticket' }";
const HALF_REFUND: &str = "returns.refund_tiers = [{ before = '1 h', percent = 50 }]\n";

fn open() -> Shop {
    let policy = format!("{HALF_REFUND}returns.exchange = {{ before = '1 h', fee = 2 }}");
    Shop::at_level(NEWEST_LEVEL, PRICES, &policy)
}

/// Returns a placeholder for encrypted personal data, such as a contact or a note.
fn envelope() -> Option<Arc<Envelope>> {
    Some(Arc::new(Envelope { master: 1, key: vec![2], sealed: vec![3], fingerprint: 4, ..Envelope::default() }))
}

fn cart(shop: &mut Shop, section: u16, quantity: u16, is_complimentary: bool) -> HoldId {
    let hold = HoldId(shop.next_id());
    let lines = vec![HoldLine::General { section, quantity }];
    let cart = Box::new(CounterCart { lines, is_complimentary, ..CounterCart::default() });
    shop.run(Service::HoldAtCounter { hold, cart });
    hold
}

fn sell(shop: &mut Shop, quantity: u16, is_complimentary: bool) -> OrderId {
    let hold = cart(shop, 0, quantity, is_complimentary);
    let order = OrderId(shop.next_id());
    let tender = Tender { seller: PARTNER, ..Tender::default() };
    shop.run(Service::SellAtCounter {
        voucher: None,
        hold,
        order,
        payment: charge().reference,
        contact: envelope(),
        tender,
    });
    order
}

/// Returns the net amount that the counter has collected by this payment method.
fn takings(shop: &Shop, method: Method) -> i64 {
    let entries = shop.sale.all_till_entries();
    let by_method = entries.filter(|it| it.tender.method == method);
    by_method.map(|it| it.amount).sum()
}

/// Refunds tickets at the counter. The sale refuses if `amount` is not the refund that it computes.
fn refund(shop: &mut Shop, order: OrderId, places: &[u16], terms: RefundTerms, amount: i64) -> Result<(), Rejection> {
    let ask = CounterRefund {
        order,
        places: places.to_vec(),
        terms,
        difference: Some(-amount),
        note: envelope(),
        tender: Tender::default(),
    };
    shop.apply(Service::RefundAtCounter { params: Box::new(ask) })
}

/// Exchanges an order's first ticket for one in `section`. `is_overridden` waives the policy, and `difference` is what
/// the buyer expects to pay (negative for a refund).
fn exchange(
    shop: &mut Shop,
    order: OrderId,
    section: u16,
    is_overridden: bool,
    difference: i64,
) -> Result<OrderId, Rejection> {
    let new_order = OrderId(shop.next_id());
    let ask = CounterExchange {
        order,
        places: vec![0],
        new_order,
        seats: vec![SeatRun { section, count: 1, first: 0 }],
        takes_house_seats: false,
        is_overridden,
        difference: Some(difference),
        payment: charge().reference,
        note: envelope(),
        tender: Tender::default(),
    };
    shop.apply(Service::ExchangeAtCounter { params: Box::new(ask) }).map(|()| new_order)
}

/// Applies a step twice, because the coordinator may retry it.
fn apply_twice(shop: &mut Shop, step: RebookStep) {
    for step in [step.clone(), step] {
        shop.run(Service::Rebook { step: Box::new(step) });
    }
}

/// Starts exchanging the first ticket of `order` for a ticket that costs `total` in the event `new`.
///
/// This takes three steps: the new event creates the order (`Begin`), the old event accepts or refuses the `TradeIn`
/// (`Decide`), and the new event keeps or undoes the order (`Finish`).
fn begin_rebooking(old: &Shop, order: OrderId, new: &mut Shop, section: u16, total: i64) -> TradeIn {
    let hold = cart(new, section, 1, false);
    let quote = old.sale.quote_trade_in(order, &[0], total, false, old.now_ms).unwrap();
    let trade_in = TradeIn {
        order,
        places: vec![0],
        new_event: SaleId(2),
        new_order: OrderId(new.next_id()),
        total,
        credit: quote.credit,
        refund: quote.refund,
        is_overridden: false,
        note: None,
        tender: Tender::default(),
    };
    let holders = vec![("adult".into(), envelope())];
    let rebooking =
        Box::new(Rebooking { old_event: SaleId(1), trade_in: trade_in.clone(), contact: envelope(), holders });
    apply_twice(
        new,
        RebookStep::Begin { hold, price: Money::new("EUR", total), payment: charge().reference, rebooking },
    );
    trade_in
}

/// Completes an exchange between events, and returns whether the old event agreed to it.
fn finish_rebooking(old: &mut Shop, new: &mut Shop, trade_in: &TradeIn) -> bool {
    let decide = RebookStep::Decide { trade_in: Box::new(trade_in.clone()) };
    apply_twice(old, decide);
    let order = trade_in.new_order;
    let decision = old.sale.rebooked(trade_in.order, order).unwrap();
    let is_agreed = decision.reversal.is_some();
    apply_twice(new, RebookStep::Finish { order, is_agreed });
    assert!(new.sale.after_sale_header().rebookings.is_empty());
    is_agreed
}

#[test]
fn void_undoes_only_a_whole_fresh_counter_sale() {
    let mut shop = open();
    let [fresh, stale, exchanged] = [2, 1, 1].map(|count| sell(&mut shop, count, false));
    let online = shop.buy(1, "");
    let successor = exchange(&mut shop, exchanged, 0, false, 200).unwrap();
    let is_refused = |shop: &mut Shop, order| {
        matches!(refund(shop, order, &[0], RefundTerms::Void, 10_300), Err(Rejection::NotReturnable { .. }))
    };
    // Refused: one ticket out of two, an online order, and the result of an exchange.
    for order in [fresh, online, successor] {
        assert!(is_refused(&mut shop, order));
    }
    // A sale can be voided for 30 minutes.
    shop.now_ms += 30 * 60_000 - 1;
    refund(&mut shop, fresh, &[], RefundTerms::Void, 20_600).unwrap();
    shop.now_ms += 1;
    assert!(is_refused(&mut shop, stale));
    // The two remaining tickets and the exchange fee.
    assert_eq!(takings(&shop, Method::Cash), 20_800);
    assert!(!shop.sale.has_debts());
}

#[test]
fn refund_pays_the_quoted_amount_by_the_original_method() {
    let mut shop = open();
    let (cash, online) = (sell(&mut shop, 3, false), shop.buy(3, ""));
    for (order, at_counter) in [(cash, 5_000), (online, 0)] {
        let quote = shop.sale.quote_counter_refund(order, &[1], RefundTerms::Policy, shop.now_ms).unwrap();
        assert_eq!((quote.refund, quote.kept, quote.at_counter), (5_000, 5_300, at_counter));
        assert_eq!(
            refund(&mut shop, order, &[1], RefundTerms::Policy, 4_999),
            Err(Rejection::AmountNotAllowed { most: 5_000 })
        );
        refund(&mut shop, order, &[1], RefundTerms::Policy, 5_000).unwrap();
        refund(&mut shop, order, &[2], RefundTerms::Full, 10_300).unwrap();
    }
    assert_eq!(takings(&shop, Method::Cash), 3 * 10_300 - 15_300);
    assert_eq!(shop.owed(online), 15_300);
}

#[test]
fn exchange_follows_the_policy_unless_it_is_overridden() {
    // Under the policy, an upgrade costs 100.00 plus the 2.00 exchange fee, and a downgrade refunds half of 60.00 less
    // that fee: 58.00 / 2. An override settles the plain price difference.
    for (section, is_overridden, difference) in
        [(1, false, 10_200), (2, false, -2_900), (1, true, 10_000), (2, true, -6_000)]
    {
        let mut shop = open();
        let order = sell(&mut shop, 2, false);
        exchange(&mut shop, order, section, is_overridden, difference).unwrap();
        assert_eq!(takings(&shop, Method::Cash), 20_600 + difference);
    }
    let mut shop = Shop::at_level(NEWEST_LEVEL, PRICES, HALF_REFUND);
    let order = shop.buy(1, "");
    assert_eq!(exchange(&mut shop, order, 1, false, 10_000), Err(Rejection::NotReturnable { until_ms: 0 }));
    exchange(&mut shop, order, 1, true, 10_000).unwrap();
}

#[test]
fn complimentary_ticket_stays_free_in_exchanges() {
    let mut shop = open();
    let mut order = sell(&mut shop, 2, true);
    for section in [1, 2] {
        order = exchange(&mut shop, order, section, false, 0).unwrap();
    }
    assert_eq!(shop.sale.price_of_order(order).unwrap().price.total, 0);
}

#[test]
fn erasing_a_buyer_erases_the_notes_of_all_their_orders() {
    let mut shop = open();
    let (order, other) = (sell(&mut shop, 1, false), sell(&mut shop, 1, false));
    let successor = exchange(&mut shop, order, 0, true, 0).unwrap();
    for order in [successor, other] {
        refund(&mut shop, order, &[], RefundTerms::Full, 10_300).unwrap();
    }
    let has_notes = |shop: &Shop| {
        [order, successor, other].map(|it| {
            let note = shop.sale.reversals(it)[0].note;
            shop.sale.vault().envelope(note).is_some()
        })
    };
    assert_eq!(has_notes(&shop), [true; 3]);
    // Envelope 0 has the first buyer's contact.
    shop.run(Service::EraseEnvelopes { numbers: vec![0] });
    assert_eq!(has_notes(&shop), [false, false, true]);
}

#[test]
fn online_order_moves_to_another_date_for_the_difference() {
    for (section, total, cash, refunded) in [(1, 20_300, 10_200, 0), (2, 4_300, 0, 2_900)] {
        let (mut old, mut new) = (open(), open());
        let order = old.buy(2, "");
        let trade_in = begin_rebooking(&old, order, &mut new, section, total);
        assert!(new.sale.contact(trade_in.new_order).is_none());
        assert!(finish_rebooking(&mut old, &mut new, &trade_in));
        let both = |method| takings(&old, method) + takings(&new, method);
        assert_eq!((both(Method::Cash), both(Method::Other), old.owed(order)), (cash, 0, refunded));
        assert_eq!(old.sale.tickets(order).unwrap().len(), 1);
        let ticket = new.sale.tickets(trade_in.new_order).unwrap()[0];
        assert!(new.sale.contact(ticket.order).is_some() && new.sale.holder(ticket.number).is_some());
    }
}

#[test]
fn second_exchange_of_the_same_ticket_is_undone() {
    let (mut old, mut new, mut third) = (open(), open(), open());
    let order = sell(&mut old, 1, false);
    // Skip an ID, so that the two new orders differ.
    third.next_id();
    let [won, lost] = [&mut new, &mut third].map(|new| begin_rebooking(&old, order, new, 1, 20_300));
    assert!(finish_rebooking(&mut old, &mut new, &won));
    assert!(!finish_rebooking(&mut old, &mut third, &lost));
    assert!(third.sale.tickets(lost.new_order).is_err());
    assert_eq!([Method::Cash, Method::Other].map(|method| takings(&third, method)), [0, 0]);
    let order = lost.new_order;
    assert_eq!(third.sale.debt(Creditor::Buyer { order }), 0);
    assert!(third.sale.ledger().balances().all(|leg| leg.amount == 0));
}

#[test]
fn new_order_pays_nothing_out_until_the_old_event_has_agreed() {
    let (mut old, mut new) = (open(), open());
    let order = sell(&mut old, 1, false);
    let trade_in = begin_rebooking(&old, order, &mut new, 0, 10_300);
    let order = trade_in.new_order;
    let refusals = [
        refund(&mut new, order, &[], RefundTerms::Policy, 5_000).err(),
        refund(&mut new, order, &[], RefundTerms::Full, 10_300).err(),
        exchange(&mut new, order, 0, false, 200).err(),
        exchange(&mut new, order, 0, true, 0).err(),
    ];
    assert_eq!(refusals, [Some(Rejection::PaymentOpen); 4]);
    assert!(finish_rebooking(&mut old, &mut new, &trade_in));
    refund(&mut new, order, &[], RefundTerms::Full, 10_300).unwrap();
}

#[test]
fn counter_owes_the_cash_of_a_twice_exchanged_online_order() {
    let mut shop =
        Shop::at_level(NEWEST_LEVEL, PRICES, "returns = { refund_tiers.before = 0, booking_fees_too = true }");
    let online = shop.buy(1, "");
    let first = exchange(&mut shop, online, 1, true, 10_000).unwrap();
    let second = exchange(&mut shop, first, 1, true, 0).unwrap();
    shop.refund(second, &[]).unwrap();
    let cash = shop.sale.debt(Creditor::Buyer { order: second });
    // The upgrade was paid in cash and the original ticket by card. Each is refunded the way it was paid.
    assert_eq!((cash, shop.owed(online)), (10_000, 10_300));
}
