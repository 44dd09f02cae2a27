//! Tests that baskets are reinstated in all of their events. Event 1 takes the payment.

use std::sync::Arc;

use onsale_core::ids::{HoldId, OrderId, PartnerId, SaleId};
use onsale_core::orders::payments::BankAccount;
use onsale_core::orders::{ChargeName, Money, Payment, PriceList};
use onsale_core::payment_reference::PaymentReference;
use onsale_core::price::{List, ShortString};
use onsale_domain::command::{Command, Service};
use onsale_domain::event::policy::{BankTransferPolicy, Policy};
use onsale_domain::orders::basket_part::{Basket, BasketPart};

use super::{
    NOW_MS, Sales, deliver_all, discrepancies, hold, open_sales, pack, paid, reinstate, resolve_online, run, unpack_all,
};

pub const ORDER: OrderId = OrderId(1);
pub const PRICE: i64 = 1_000;

pub(crate) fn priced_sales() -> Sales {
    let account = BankAccount { holder: "Opera".into(), iban: "DE89370400440532013000".into(), ..Default::default() };
    let terms = BankTransferPolicy { account: Arc::new(account), within_ms: 7 * 86_400_000, ..Default::default() };
    let policy = Arc::new(Policy { bank_transfer: Some(terms), ..Policy::default() });
    let mut sales = open_sales();
    for sale in sales.values_mut() {
        let (list, source) = (List::plain(&[PRICE]), String::new());
        run(sale, Command::SetPrices(Arc::new(PriceList { list, source })));
        let policy = Arc::clone(&policy);
        run(sale, Service::SetPolicy { policy });
    }
    sales
}

pub fn start_payment(sales: &mut Sales, provider: &str) {
    for sale in sales.values_mut() {
        run(sale, hold(1, 0));
    }
    let parts = sales.keys().map(|&event| BasketPart { event, hold: HoldId(1), total: PRICE });
    let basket =
        Basket { order: ORDER, partner: PartnerId(0), currency: *b"EUR", is_test: false, parts: parts.collect() };
    let command = Service::PayBasket {
        event: SaleId(1),
        basket: Arc::new(basket),
        provider: ShortString::new(provider).unwrap(),
    };
    run(sales.get_mut(&SaleId(1)).unwrap(), command);
    deliver_all(sales);
}

fn receive_money(sales: &mut Sales, provider: &str) {
    let is_open = false;
    record_charge(sales, provider, is_open);
}

/// If `is_open`, the provider may still report more about the payment.
pub fn record_charge(sales: &mut Sales, provider: &str, is_open: bool) {
    let charge = Box::new(ChargeName {
        provider: ShortString::new(provider).unwrap(),
        reference: PaymentReference::new(b"charge").unwrap(),
    });
    let command = Command::RecordCharge { order: ORDER, charge, money: Money::new("EUR", 3 * PRICE), is_open };
    run(sales.get_mut(&SaleId(1)).unwrap(), command);
    deliver_all(sales);
}

#[test]
fn paid_basket_is_reinstated_from_before_and_during_its_payment() {
    for provider in ["card", Payment::BANK_TRANSFER] {
        let mut last = priced_sales();
        let before = pack(&last);
        start_payment(&mut last, provider);
        let during = pack(&last);
        receive_money(&mut last, provider);
        for base in [before, during] {
            let mut sales = unpack_all(base.values());
            reinstate(&mut sales, &base, &pack(&last), &[1, 2, 3, 1, 2, 3]);
            resolve_online(&mut sales, 0, NOW_MS + 600_000);
            assert_eq!((paid(&sales), discrepancies(&sales)), (vec![1; 3], 0));
            assert!(sales.values().all(|it| it.basket(ORDER).is_some()));
        }
    }
}

#[test]
fn awaited_basket_is_reinstated_and_can_still_be_paid() {
    let mut last = priced_sales();
    let base = pack(&last);
    start_payment(&mut last, Payment::BANK_TRANSFER);
    let mut sales = unpack_all(base.values());
    reinstate(&mut sales, &base, &pack(&last), &[1, 2, 3, 1, 2, 3]);
    assert_eq!(sales[&SaleId(2)].awaited_basket_parts().count(), 1);
    resolve_online(&mut sales, 0, NOW_MS + 600_000);
    receive_money(&mut sales, Payment::BANK_TRANSFER);
    assert_eq!((paid(&sales), discrepancies(&sales)), (vec![1; 3], 0));
}

#[test]
fn reversed_transfer_suspends_every_event_of_its_basket() {
    use onsale_domain::reconciliation::bank::{Booking, Reason, Status};

    let mut sales = priced_sales();
    start_payment(&mut sales, Payment::BANK_TRANSFER);
    receive_money(&mut sales, Payment::BANK_TRANSFER);
    let (id, mut organiser) =
        (SaleId::of_organiser("Opera"), onsale_domain::Sale::named_organiser("Opera", 1).unwrap());
    super::advance_clock(&mut organiser, super::START_MS);
    organiser.raise_level(onsale_core::features::Feature::HIGHEST_LEVEL);
    sales.insert(id, organiser);
    for (version, status) in [(0, Status::Open { reason: Reason::Returned }), (1, Status::Dismissed)] {
        let before = sales[&SaleId(2)].clone();
        let (money, orders) = (Money::new("EUR", -3 * PRICE), vec![(SaleId(1), ORDER)]);
        let bookings = vec![Booking { money, orders, status, ..Booking::default() }.into()];
        run(sales.get_mut(&id).unwrap(), Service::WriteBookings { version, bookings, texts: Default::default() });
        deliver_all(&mut sales);
        // The second event loses that message.
        sales.insert(SaleId(2), before);
        super::resolve_sales(&mut sales, 0, NOW_MS + version).unwrap();
        assert_eq!([1, 2, 3].map(|event| sales[&SaleId(event)].is_disputed(ORDER)), [version == 0; 3]);
    }
}
