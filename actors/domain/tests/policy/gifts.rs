//! Tests gifts that are offered, accepted, recalled and given back.

use onsale_core::ids::OrderId;
use onsale_core::orders::Deal;
use onsale_core::rejection::Rejection;
use onsale_core::ticket::TicketNumber;
use onsale_domain::command::{Command, Service};
use onsale_domain::orders::ticket_numbers::NumberEnding;

use crate::policy::contacts::email;
use crate::policy::shop::{DAY_MS, NEWEST_LEVEL, PARTNER, PRICES, START_MS, Shop};
use crate::policy::vault::named;

const FIRST: TicketNumber = TicketNumber { order: 0, place: 0 };

fn bought(level: u32) -> (Shop, OrderId) {
    let mut shop = Shop::at_level(level, PRICES, "notifications = 'mail'\nreturns = {}");
    let order = shop.buy(1, "");
    (shop, order)
}

fn offer(shop: &mut Shop, order: OrderId, to: &str) -> u32 {
    shop.run(Service::OfferGift { order, place: 0, recipient: email(to) });
    gift_id(shop)
}

fn accept(order: OrderId, gift: u32) -> Service {
    Service::AcceptGift { order, place: 0, gift, holder: Some(named("Bob")), recipient: None }
}

fn end(shop: &mut Shop, order: OrderId, by_giver: bool) -> Result<(), Rejection> {
    let gift = gift_id(shop);
    shop.apply(Service::EndGift { order, place: 0, gift, by_giver })
}

fn gift_id(shop: &Shop) -> u32 {
    shop.sale.gift(FIRST).unwrap().id
}

fn generation(shop: &Shop) -> u16 {
    shop.sale.ticket(FIRST).unwrap().generation
}

fn postpone(shop: &mut Shop) {
    shop.run(Service::PostponeEvent { starts_at_ms: START_MS + DAY_MS, answer_until_ms: START_MS });
    shop.run(Service::SweepOrders);
}

#[test]
fn code_changes_only_when_the_ticket_changes_hands() {
    let (mut shop, order) = bought(NEWEST_LEVEL);
    shop.run(Service::DescribeTicket { order, place: 0, holder: Some(named("Ada")), medium: None, by_staff: false });
    let mistyped = offer(&mut shop, order, "Bbo");
    end(&mut shop, order, true).unwrap();
    let gift = offer(&mut shop, order, "Bob");
    assert_eq!(shop.apply(accept(order, mistyped)), Err(Rejection::NotOnOffer));
    assert_eq!((generation(&shop), shop.sale.recipient(FIRST)), (0, None));

    shop.run(accept(order, gift));
    assert_eq!(generation(&shop), 1);
    assert_eq!(end(&mut shop, order, true), Err(Rejection::TicketGivenAway));
    end(&mut shop, order, false).unwrap();
    assert_eq!((generation(&shop), shop.sale.gift(FIRST)), (2, None));
    assert_eq!(shop.sale.holder(FIRST), Some(&named("Ada")));
    assert_eq!(shop.sale.vault().live_count(), 1);
}

#[test]
fn pending_gift_is_refunded_to_its_giver_and_its_invitee_gets_no_code() {
    let (mut shop, order) = bought(NEWEST_LEVEL);
    let gift = offer(&mut shop, order, "Bob");
    let before = shop.sale.outbox_len();
    postpone(&mut shop);
    let mut entries = (before..shop.sale.outbox_len()).filter_map(|it| shop.sale.outbox_entry(it));
    assert!(entries.all(|entry| !entry.topic.is_for_guest()));
    assert!(shop.refund(order, &[]).unwrap() > 0);
    assert_eq!(shop.apply(accept(order, gift)), Err(Rejection::OrderCancelled));
    assert_eq!(shop.sale.vault().live_count(), 0);
}

#[test]
fn released_gift_keeps_its_refund_even_if_its_recipient_is_erased() {
    for is_erased in [false, true] {
        let (mut shop, order) = bought(onsale_core::features::Feature::OrderDetails.level());
        let paid = shop.sale.payment(order).unwrap().money.amount;
        shop.run(Service::SendTicket { order, place: 0, holder: None, recipient: email("Bob") });
        shop.sale.raise_level(NEWEST_LEVEL);
        if is_erased {
            shop.run(Service::EraseEnvelopes { numbers: vec![0] });
        }
        assert_eq!(end(&mut shop, order, true), Err(Rejection::TicketGivenAway));
        postpone(&mut shop);
        assert_eq!(end(&mut shop, order, true).is_ok(), is_erased);
        if !is_erased {
            end(&mut shop, order, false).unwrap();
        }
        assert_eq!(shop.refund(order, &[]), Ok(paid));
    }
}

#[test]
fn only_gifts_after_the_upgrade_change_the_number() {
    let (mut shop, order) = bought(onsale_core::features::Feature::OrderDetails.level());
    shop.run(Service::SendTicket { order, place: 0, holder: None, recipient: email("Bob") });
    assert_eq!(shop.sale.number_generation(FIRST), 0);
    let before = shop.sale.export();
    shop.sale.raise_level(NEWEST_LEVEL);
    let after = shop.sale.export();
    shop.sale = onsale_domain::Sale::restore(after.clone()).unwrap();
    assert_eq!((generation(&shop), shop.sale.number_generation(FIRST)), (1, 0));

    for recorded in [&before, &after] {
        let mut merged = onsale_domain::Sale::restore(onsale_domain::sale::state::SaleState {
            extensions: Default::default(),
            ..after.clone()
        })
        .unwrap();
        assert_eq!(merged.number_generation(FIRST), 1);
        merged.reinstate_kept_numbers(recorded, &[order].into());
        assert_eq!(merged.number_generation(FIRST), 0);
    }

    end(&mut shop, order, false).unwrap();
    shop.sale.raise_level(NEWEST_LEVEL);
    assert_eq!(shop.sale.number_generation(FIRST), 2);
}

fn resellable(level: u32) -> (Shop, OrderId) {
    let mut shop = Shop::at_level(level, PRICES, "notifications = 'mail'\ntransfer = 'free'");
    let order = shop.buy(1, "");
    (shop, order)
}

#[test]
fn ticket_is_never_both_a_gift_and_a_resale_offer() {
    let (mut shop, order) = resellable(NEWEST_LEVEL);
    let resell = Service::OfferTicket { order, place: 0, price: Some(5_000) };
    let actions = |shop: &Shop| shop.sale.ticket_actions(&shop.sale.ticket(FIRST).unwrap(), PARTNER, shop.now_ms);
    offer(&mut shop, order, "Bob");
    assert!(!actions(&shop).can_resell);
    assert_eq!(shop.apply(resell.clone()), Err(Rejection::TicketGivenAway));

    end(&mut shop, order, true).unwrap();
    shop.run(resell);
    assert!(!actions(&shop).can_give);
    offer(&mut shop, order, "Bob");
    assert_eq!(shop.sale.ticket_record(FIRST).unwrap().offer, None);
    assert!(shop.sale.valid_ticket(FIRST, 2).is_ok());
}

#[test]
fn resale_offer_that_an_earlier_release_made_beside_a_gift_cannot_be_bought() {
    let (mut shop, order) = resellable(onsale_core::features::Feature::GiftOrResale.level() - 1);
    let gift = offer(&mut shop, order, "Bob");
    shop.run(Service::OfferTicket { order, place: 0, price: Some(5_000) });
    shop.sale.raise_level(NEWEST_LEVEL);
    assert_eq!(shop.deal(Deal::Resale { ticket: FIRST, price: 5_000 }, 0), Err(Rejection::TicketGivenAway));
    shop.run(accept(order, gift));
}

#[test]
fn issued_numbers_stay_and_later_ones_depend_on_the_secret() {
    let [second, later] = [TicketNumber { order: 0, place: 1 }, TicketNumber { order: 1, place: 0 }];
    // An event gains keyed numbers with the log level or with its secret, whichever comes last.
    let numbers = |level, secret| {
        let mut shop = Shop::at_level(level, PRICES, "notifications = 'mail'");
        let order = shop.buy(2, "");
        shop.run(Command::ReissueTicket { order, place: 0 });
        shop.run(Command::SetTicketSecret { secret: [secret; 32] });
        shop.sale.raise_level(NEWEST_LEVEL);
        shop.buy(1, "");
        assert_eq!([FIRST, second].map(|it| shop.sale.number_ending(it)), [1, 0].map(public));

        shop.run(Command::ReissueTicket { order, place: 0 });
        shop.run(Service::SendTicket { order, place: 0, holder: None, recipient: email("Bob") });
        let endings = Vec::from_iter(shop.sale.number_endings(FIRST));
        assert_eq!(endings[2..], [1, 0].map(public));
        assert_eq!(shop.sale.number_endings(later).count(), 1);
        [endings[0], endings[1], shop.sale.number_ending(later)]
    };
    let (one, other) = (numbers(4, 1), numbers(NEWEST_LEVEL, 2));
    assert!(one[0] != one[1] && one.iter().zip(other).all(|(a, b)| *a != b), "{one:?} {other:?}");
    assert!(one.iter().all(|it| matches!(it, NumberEnding::Keyed { .. })), "{one:?}");
}

fn public(generation: u16) -> NumberEnding {
    NumberEnding::Public { generation }
}

#[test]
fn order_that_is_reinstated_after_the_upgrade_keeps_its_public_number() {
    let (mut shop, order) = bought(4);
    shop.run(Command::SetTicketSecret { secret: [1; 32] });
    let recorded = shop.sale.export();
    let merged = onsale_domain::sale::state::SaleState { level: NEWEST_LEVEL, ..recorded.clone() };
    let mut merged = onsale_domain::Sale::restore(merged).unwrap();
    assert_ne!(merged.number_ending(FIRST), public(0));
    merged.reinstate_kept_numbers(&recorded, &[order].into());
    assert_eq!(merged.number_ending(FIRST), public(0));
}
