//! Tests the limits that follow a buyer's inbox. Every hold has a buyer key of its own, like a guest's in the shop.

use std::sync::Arc;

use onsale_core::hold_request::{HoldLine, PlaceHold};
use onsale_core::ids::{BuyerId, HoldId, OrderId};
use onsale_core::orders::{Deal, Payment};
use onsale_core::price::ShortString;
use onsale_core::rejection::Rejection;
use onsale_core::rejection::Rejection::*;
use onsale_domain::Sale;
use onsale_domain::command::{Command, Service};
use onsale_domain::customers::Correction;
use onsale_domain::exchanges::make_deal::{MakeDeal, Payer};
use onsale_domain::holds::buyer_limits::BuyerCheck::{ReplaceUnpaid, Unverified, Verified};
use onsale_domain::holds::buyer_limits::{BuyerCheck, EmailTags};
use onsale_domain::orders::vault::Envelope;
use onsale_domain::payments::PaymentNote;

use crate::policy::shop::{DAY_MS, NEWEST_LEVEL, Rng, Shop, charge};
use crate::policy::vault::envelope;

const PRICES: &str = "currency = 'EUR'\ntype = { id = 'adult' }\nprices = { A = 10, B = 10, C = 10 }\n";
/// The event has 1,200 places, so 12 can be awaited.
const POLICY: &str = "awaited_percent = 1
slow_payments = { keep_seats = '10 days' }
bank_transfer = { account_holder = 'Theatre', iban = 'DE89370400440532013000', pay_within = '7 days' }";
const CARD: &str = "bank";
const TRANSFER: &str = Payment::BANK_TRANSFER;

fn shop(buyer_limit: u32, rule: &str) -> Shop {
    let mut shop = Shop::at_level(NEWEST_LEVEL, &format!("{PRICES}{rule}"), POLICY);
    let mut rules = shop.sale.rules().clone();
    rules.buyer_limit = buyer_limit;
    shop.run(Command::SetRules(Box::new(rules)));
    shop
}

fn contact(name: &str) -> Arc<Envelope> {
    let inbox = envelope(name.split('+').next().unwrap(), |tags, tag| tags.mailbox = tag / 2);
    let mut contact = envelope(name, |tags, tag| tags.mail = tag);
    Arc::make_mut(&mut contact).tags.mailbox = inbox.tags.mailbox;
    contact
}

fn hold(shop: &mut Shop, quantity: u16) -> HoldId {
    let hold = HoldId(shop.next_id());
    shop.run(Command::PlaceHold(PlaceHold {
        hold,
        buyer: BuyerId(hold.0),
        ttl_ms: 0,
        lines: &[HoldLine::General { section: 0, quantity }],
        seats: &[],
        sections: &[],
        token: None,
        options: None,
    }));
    hold
}

fn describe(shop: &mut Shop, hold: HoldId, name: &str, check: BuyerCheck, provider: &str) -> Result<(), Rejection> {
    shop.apply(Service::DescribeBuyer {
        order: OrderId(hold.0),
        hold: Some(hold),
        contact: contact(name),
        holders: Vec::new(),
        group: 0,
        check,
        is_transfer: provider == TRANSFER,
    })
}

fn start(shop: &mut Shop, hold: HoldId, provider: &str) -> Result<OrderId, Rejection> {
    let (order, provider) = (OrderId(hold.0), ShortString::new(provider).unwrap());
    shop.apply(Command::StartPayment { hold, order, provider }).map(|()| order)
}

fn order(shop: &mut Shop, quantity: u16, name: &str, check: BuyerCheck, provider: &str) -> Result<OrderId, Rejection> {
    let hold = hold(shop, quantity);
    describe(shop, hold, name, check, provider)?;
    start(shop, hold, provider)
}

fn buy(shop: &mut Shop, quantity: u16, name: &str, check: BuyerCheck) -> Result<OrderId, Rejection> {
    order(shop, quantity, name, check, CARD).map(|order| shop.pay(order))
}

#[test]
fn ticket_limit_follows_the_inbox_through_exchange_and_refund() {
    let shop = &mut shop(2, "");
    let old = buy(shop, 2, "ada", Unverified).unwrap();
    let new = shop.deal(Deal::Exchange { old, places: vec![0] }, 1).unwrap();
    assert_eq!(buy(shop, 1, "ada", Unverified), Err(AddressUnverified));
    assert_eq!(buy(shop, 1, "ada", ReplaceUnpaid), Err(LimitPerBuyer { limit: 2, already: 2 }));
    buy(shop, 2, "bob", Unverified).unwrap();
    shop.refund(new, &[]).unwrap();
    buy(shop, 1, "ada", Unverified).unwrap();
}

#[test]
fn owner_replaces_a_strangers_unpaid_order() {
    for provider in [CARD, TRANSFER] {
        let shop = &mut shop(2, "");
        let strangers = HoldId(order(shop, 2, "ada", Unverified, provider).unwrap().0);
        assert_eq!(buy(shop, 2, "ada", Unverified), Err(AddressUnverified));
        assert_eq!(buy(shop, 2, "ada", Verified), Err(UnpaidOrders));
        assert!(shop.sale.hold(strangers).is_some());
        buy(shop, 2, "ada", ReplaceUnpaid).unwrap();
        assert!(shop.sale.hold(strangers).is_none());
    }
}

#[test]
fn strangers_order_under_an_alias_spares_the_verified_owner() {
    let shop = &mut shop(2, "rule = { id = 'first', kind = 'percent', off = 50, uses_per_buyer = 1 }");
    buy(shop, 2, "ada+1", Unverified).unwrap();
    shop.sale = Sale::restore(shop.sale.export()).unwrap();
    assert_eq!(buy(shop, 1, "ada+2", Unverified), Err(AddressUnverified));
    buy(shop, 2, "ada", Verified).unwrap();
    // A verified order counts under every spelling.
    assert_eq!(buy(shop, 1, "ada+2", Verified), Err(LimitPerBuyer { limit: 2, already: 2 }));
}

#[test]
fn reported_order_stops_counting_only_if_it_was_unverified() {
    let shop = &mut shop(2, "");
    let full = Err(LimitPerBuyer { limit: 2, already: 2 });
    let report = |order| Service::DisownOrder { order, contact: contact("ada").fingerprint(), is_disowned: true };
    let strangers = buy(shop, 2, "ada", Unverified).unwrap();
    assert_eq!(buy(shop, 2, "ada", Verified), full);
    shop.run(report(strangers));
    let own = buy(shop, 2, "ada", Verified).unwrap();
    shop.run(report(own));
    assert_eq!(buy(shop, 2, "ada", Verified), full);
}

#[test]
fn erasure_resets_no_limit() {
    for (limit, provider) in [(10, CARD), (0, TRANSFER)] {
        let shop = &mut shop(limit, "");
        let first = order(shop, 10, "ada", Unverified, provider).unwrap();
        if provider == CARD {
            shop.pay(first);
        }
        let numbers = Vec::from_iter(0..shop.sale.vault().total_stored());
        shop.run(Service::EraseEnvelopes { numbers });
        assert_eq!(order(shop, 1, "ada", Unverified, provider), Err(AddressUnverified));
        order(shop, 1, "bob", Unverified, provider).unwrap();
    }
}

#[test]
fn concurrent_resales_stay_within_the_limit() {
    let shop = &mut shop(1, "");
    shop.set_policy("transfer = 'free'");
    let deals = ["bob", "cy"].map(|seller| {
        let sold = buy(shop, 1, seller, Verified).unwrap();
        shop.run(Service::OfferTicket { order: sold, place: 0, price: Some(1_000) });
        let (order, ticket) = (OrderId(shop.next_id()), shop.sale.tickets(sold).unwrap()[0].number);
        let (contact, holders) = (contact("ada"), Vec::new());
        shop.run(Service::DescribeBuyer {
            order,
            hold: None,
            contact,
            holders,
            group: 0,
            check: Verified,
            is_transfer: false,
        });
        let (deal, payer) = (Deal::Resale { ticket, price: 1_000 }, Payer::Provider { provider: charge().provider });
        MakeDeal { order, hold: HoldId(order.0), buyer: BuyerId(order.0), deal, payer }
    });
    let results = deals.map(|ask| shop.apply(Service::MakeDeal { params: ask }));
    assert_eq!(results, [Ok(()), Err(LimitPerBuyer { limit: 1, already: 1 })]);
}

#[test]
fn late_money_cannot_exceed_the_limit() {
    let shop = &mut shop(2, "");
    let late = order(shop, 2, "ada", Unverified, CARD).unwrap();
    shop.now_ms += DAY_MS;
    buy(shop, 2, "ada", Unverified).unwrap();
    shop.pay(late);
    assert_eq!((shop.sale.order(late), shop.owed(late)), (None, 2_000));
}

#[test]
fn correction_counts_against_both_addresses() {
    let shop = &mut shop(2, "");
    buy(shop, 2, "ada", Unverified).unwrap();
    let order = buy(shop, 2, "bob", Unverified).unwrap();
    let correct = |name| Service::CorrectContact {
        correction: Correction {
            order,
            replaces: contact("bob").fingerprint(),
            contact: contact(name),
            email_changes: 0,
            keeps_codes: false,
            by_staff: false,
            is_dry_run: false,
        },
    };
    assert_eq!(shop.apply(correct("ada")), Err(AddressUnverified));
    shop.run(correct("cy"));
    for name in ["bob", "cy"] {
        assert_eq!(buy(shop, 1, name, Unverified), Err(AddressUnverified));
    }
    // Somebody else may have typed his address.
    buy(shop, 2, "bob", Verified).unwrap();
}

#[test]
fn used_discount_is_dropped_from_the_next_order() {
    let shop = &mut shop(0, "rule = { id = 'first', kind = 'percent', off = 50, uses_per_buyer = 1 }");
    let first = buy(shop, 1, "ada", Unverified).unwrap();
    let (hold, email) = (hold(shop, 1), EmailTags::from(&contact("ada").tags));
    assert_eq!(describe(shop, hold, "ada", Unverified, CARD), Err(AddressUnverified));
    assert_eq!(describe(shop, hold, "ada", Verified, CARD), Err(DiscountUsed));
    shop.run(Service::DropUsedDiscounts { hold, email, used_elsewhere: Vec::new() });
    describe(shop, hold, "ada", Verified, CARD).unwrap();
    let second = start(shop, hold, CARD).unwrap();
    assert_eq!([first, second].map(|it| shop.sale.payment(it).unwrap().money.amount), [500, 1_000]);
}

#[test]
fn awaited_seats_are_capped_by_person_and_by_event() {
    let shop = &mut shop(0, "");
    assert_eq!(order(shop, 11, "ada", Unverified, TRANSFER), Err(TransferLimit { max: 10 }));
    order(shop, 6, "ada", Unverified, TRANSFER).unwrap();
    assert_eq!(order(shop, 5, "ada", Unverified, TRANSFER), Err(AddressUnverified));
    assert_eq!(shop.sale.awaited_places_at_cap(), 0);

    // A debit and two transfers all begin while there is room for one of them.
    let debit = order(shop, 6, "bob", Unverified, CARD).unwrap();
    let slower = hold(shop, 6);
    describe(shop, slower, "cy", Unverified, TRANSFER).unwrap();
    order(shop, 6, "di", Unverified, TRANSFER).unwrap();
    assert_eq!(start(shop, slower, TRANSFER), Err(BankTransferNotOffered));
    shop.run(Service::NotePayment { order: debit, provider: charge().provider, note: PaymentNote::Pending });
    assert_eq!(shop.sale.awaited_places_at_cap(), 12);
    assert_eq!(order(shop, 1, "ed", Verified, TRANSFER), Err(TransferLimit { max: 0 }));
    buy(shop, 11, "ada", Unverified).unwrap();
}

#[test]
fn partner_that_asks_for_no_limits_stays_within_the_events_cap() {
    let shop = &mut shop(0, "");
    let [first, second] = [12, 1].map(|quantity| hold(shop, quantity));
    start(shop, first, TRANSFER).unwrap();
    assert_eq!(start(shop, second, TRANSFER), Err(BankTransferNotOffered));
    start(shop, second, CARD).unwrap();
}

#[test]
fn no_sequence_of_checkouts_and_payments_exceeds_the_limit() {
    for seed in 0..20 {
        let (shop, mut rng, mut orders) = (&mut shop(3, ""), Rng(seed), Vec::new());
        for _ in 0..30 {
            let (quantity, check) = (1 + rng.below(2) as u16, [Unverified, Verified, ReplaceUnpaid][rng.below(3)]);
            orders.extend(order(shop, quantity, "ada", check, CARD));
            let some = orders[rng.below(orders.len())];
            match rng.below(5) {
                0 => shop.now_ms += 3_600_000,
                1 => _ = shop.apply(Command::CancelOrder { order: some }),
                _ => _ = shop.pay(some),
            }
            let tickets = orders.iter().map(|it| shop.sale.tickets(*it).unwrap_or_default().len());
            assert!(tickets.sum::<usize>() <= 3, "seed {seed}");
        }
    }
}
