//! Tests the periods of membership cards, and the allowance of member tickets.

use std::collections::BTreeSet;
use std::sync::Arc;

use onsale_core::hold_request::{HoldLine, PlaceHold};
use onsale_core::ids::{BuyerId, HoldId, OrderId};
use onsale_core::price::{PurchaseOptions, ShortString, TicketChoice};
use onsale_core::rejection::Rejection;
use onsale_domain::command::{Command, Service};
use onsale_domain::orders::outbox::OutboxTopic;
use onsale_domain::promotions::memberships::{
    Card, CardChange, CardStatus, Member, MembershipChange, Period, Plan, Term,
};

use crate::policy::shop::{DAY_MS, NEWEST_LEVEL, Rng, Shop, charge, parse_time};
use crate::policy::vault::envelope;

const PRICES: &str = "currency = 'EUR'\ntype = { id = 'adult' }\nprices = { A = 10, B = 10, C = 10 }
rule = { id = 'members', kind = 'percent', off = 50, members = 'club' }";
/// The outbox stays empty without a destination.
const WITH_EMAIL: &str = "notifications = 'mail'";

fn club() -> ShortString {
    ShortString::new("club").unwrap()
}

fn set_months(shop: &mut Shop, months: u16) {
    let plan = Arc::new(Plan {
        class: club(),
        term: Term::FromPurchase { months },
        tickets_per_event: 2,
        needs_place: shop.sale.has(onsale_core::features::Feature::CardPlaces),
        entry: None,
        offsets: Vec::new(),
    });
    shop.run(Service::ChangeMemberships { change: MembershipChange::Plan { plan } });
}

fn join(shop: &mut Shop, name: &str) -> OrderId {
    let (order, contact) = (shop.buy(1, ""), Some(envelope(name, |tags, tag| tags.mail = tag)));
    shop.run(Service::DescribeOrder { order, contact, referral: String::new() });
    order
}

fn card(shop: &Shop, order: OrderId) -> Card {
    shop.sale.member_card(&shop.sale.tickets(order).unwrap()[0], shop.now_ms).unwrap()
}

fn end(shop: &mut Shop, order: OrderId) {
    let cards = vec![CardChange { order, place: 0, period: None, is_ended: Some(true) }];
    shop.run(Service::ChangeMemberships { change: MembershipChange::Cards { cards } });
}

/// Takes a card back as staff. Unlike a buyer's return, this has no deadline.
fn void(shop: &mut Shop, order: OrderId) {
    shop.run(Service::VoidTickets { order, places: vec![0] });
}

/// Holds tickets with one card, and starts to pay for them.
fn check_out(shop: &mut Shop, quantity: u16) -> Result<OrderId, Rejection> {
    let hold = HoldId(shop.next_id());
    let member = Some(Box::new(Member { class: club(), cards: [7].into(), tickets_max: 2 }));
    shop.run(Service::AttachMember { hold, member });
    shop.apply(Command::PlaceHold(PlaceHold {
        hold,
        buyer: BuyerId(hold.0),
        ttl_ms: 0,
        lines: &[HoldLine::General { section: 0, quantity }],
        seats: &[],
        sections: &[],
        token: None,
        options: None,
    }))?;
    let (order, provider) = (OrderId(hold.0), charge().provider);
    shop.run(Command::StartPayment { hold, order, provider });
    Ok(order)
}

#[test]
fn renewal_at_level_4_keeps_the_days_that_were_left_once() {
    let shop = &mut Shop::at_level(4, PRICES, "");
    set_months(shop, 1);
    let first = join(shop, "ada");
    let old = card(shop, first).period;
    shop.now_ms += 25 * DAY_MS;
    let [stranger, renewal, further] = ["bob", "ada", "ada"].map(|name| join(shop, name));
    set_months(shop, 12);

    let month = Term::FromPurchase { months: 1 };
    assert_eq!(card(shop, renewal).period.last, month.period_from(old.last + 1).last);
    for order in [stranger, further] {
        assert_eq!(card(shop, order).period, month.period_from(old.first + 25));
    }
    assert_eq!([first, renewal].map(|it| card(shop, it).is_superseded), [true, false]);
    shop.now_ms += 7 * DAY_MS;
    assert_eq!([first, renewal].map(|it| card(shop, it).status), [CardStatus::Expired, CardStatus::Active]);
}

#[test]
fn renewal_starts_when_the_last_card_ends() {
    let shop = &mut Shop::at_level(NEWEST_LEVEL, PRICES, "");
    set_months(shop, 12);
    let first = join(shop, "ada");
    let old = card(shop, first).period;
    shop.now_ms += 5 * DAY_MS;
    let [stranger, second, third] = ["bob", "ada", "ada"].map(|name| join(shop, name));

    let year = Term::FromPurchase { months: 12 };
    let next = year.period_from(old.last + 1);
    let periods = [old, year.period_from(old.first + 5), next, year.period_from(next.last + 1)];
    assert_eq!([first, stranger, second, third].map(|it| card(shop, it).period), periods);
    assert_eq!([first, second, third].map(|it| card(shop, it).can_renew), [false, false, true]);
    assert!(!card(shop, first).is_superseded);
    assert_eq!(card(shop, second).status, CardStatus::Upcoming);
    shop.now_ms += 365 * DAY_MS;
    assert_eq!([first, second].map(|it| card(shop, it).status), [CardStatus::Expired, CardStatus::Active]);

    // After a lapse, nobody pays for the days in between.
    shop.now_ms += 30 * DAY_MS;
    let late = join(shop, "bob");
    assert_eq!(card(shop, late).period, year.period_from(old.first + 400));
}

#[test]
fn refunded_or_ended_renewal_takes_only_its_own_days() {
    let shop = &mut Shop::at_level(NEWEST_LEVEL, PRICES, "");
    set_months(shop, 12);
    let [first, second, third] = ["ada"; 3].map(|name| join(shop, name));
    let periods = [first, second, third].map(|it| card(shop, it).period);
    shop.refund(third, &[]).unwrap();
    let again = join(shop, "ada");
    assert_eq!([first, second, again].map(|it| card(shop, it).period), periods);

    end(shop, again);
    let last = join(shop, "ada");
    shop.refund(second, &[]).unwrap();
    assert_eq!([first, last].map(|it| card(shop, it).period), [periods[0], periods[2]]);
    assert_eq!(card(shop, first).status, CardStatus::Active);
}

/// Lets days pass with their background work, and returns the orders of all reminders so far.
fn reminded_after(shop: &mut Shop, days: u64) -> Vec<OrderId> {
    shop.now_ms += days * DAY_MS;
    while shop.sale.is_sweep_due(shop.now_ms) {
        assert!(shop.sale.has_background_work());
        shop.run(Service::SweepOrders);
    }
    let entries = (0..shop.sale.outbox_len()).filter_map(|it| shop.sale.outbox_entry(it));
    let reminders = entries.filter(|it| matches!(it.topic, OutboxTopic::MembershipEnding { .. }));
    reminders.filter_map(|it| shop.sale.nth_order(it.subject)).collect()
}

#[test]
fn member_is_reminded_once_unless_the_card_is_renewed_or_over() {
    let shop = &mut Shop::at_level(NEWEST_LEVEL, PRICES, WITH_EMAIL);
    set_months(shop, 1);
    join(shop, "lapsed");
    set_months(shop, 12);
    let [due, _, _, ended, erased, refunded] = ["ada", "bob", "bob", "cy", "dee", "eve"].map(|name| join(shop, name));
    let (pair, contact) = (shop.buy(2, ""), Some(envelope("fay", |tags, tag| tags.mail = tag)));
    shop.run(Service::DescribeOrder { order: pair, contact, referral: String::new() });
    end(shop, ended);
    let numbers = Vec::from_iter(shop.sale.contact_number(erased));
    shop.run(Service::EraseEnvelopes { numbers });
    shop.refund(refunded, &[]).unwrap();

    assert_eq!(reminded_after(shop, 334), []);
    let mut earlier = shop.sale.export();
    assert_eq!(reminded_after(shop, 1), [due, pair]);
    assert_eq!(reminded_after(shop, 1), [due, pair]);

    // A queued reminder is dropped after a renewal, and is not repeated once the renewal is voided.
    let number = card(shop, due).number;
    assert!(shop.sale.card_to_renew(number).is_some());
    let renewal = join(shop, "ada");
    assert!(shop.sale.card_to_renew(number).is_none());
    void(shop, renewal);
    assert_eq!(reminded_after(shop, 1), [due, pair]);

    Arc::make_mut(earlier.extensions.memberships.as_mut().unwrap()).keep_later(shop.sale.memberships().unwrap());
    shop.sale = onsale_domain::Sale::restore(earlier).unwrap();
    assert_eq!(reminded_after(shop, 1), []);
}

#[test]
fn reminders_start_with_their_log_level() {
    for (level, count) in [(4, 0), (NEWEST_LEVEL, 1)] {
        let shop = &mut Shop::at_level(level, PRICES, WITH_EMAIL);
        set_months(shop, 1);
        join(shop, "ada");
        assert!(!shop.sale.is_sweep_due(shop.now_ms));
        assert_eq!(reminded_after(shop, 15), []);
        assert_eq!(reminded_after(shop, 10).len(), count);
    }
}

#[test]
fn walk_loses_no_paid_day_and_reminds_of_the_last_card_once() {
    let mut reminder_count = 0;
    for seed in 0..6 {
        let (shop, mut rng) = (&mut Shop::at_level(NEWEST_LEVEL, PRICES, WITH_EMAIL), Rng(seed));
        set_months(shop, 3);
        // The cards that are neither voided nor ended, oldest first.
        let mut cards: Vec<(&str, OrderId, Period)> = Vec::new();
        let (mut followed, mut reminded) = (BTreeSet::new(), BTreeSet::new());
        for _ in 0..40 {
            let today = |shop: &Shop| shop.sale.membership_plan().unwrap().day(shop.now_ms);
            let last_of = |name: &str| cards.iter().rfind(|it| it.0 == name).copied();
            match rng.below(8) {
                0 | 1 => {
                    let name = ["ada", "bob", "cy"][rng.below(3)];
                    let first = last_of(name).map_or(0, |it| it.2.last + 1).max(today(shop));
                    followed.extend(cards.iter().filter(|it| it.0 == name).map(|it| it.1));
                    cards.push((name, join(shop, name), Term::FromPurchase { months: 3 }.period_from(first)));
                }
                2 if !cards.is_empty() => {
                    let (_, order, _) = cards.remove(rng.below(cards.len()));
                    if rng.below(2) == 0 {
                        end(shop, order);
                    } else {
                        void(shop, order);
                    }
                }
                _ => {
                    let sent = reminded_after(shop, 1 + rng.below(30) as u64);
                    let last_cards = ["ada", "bob", "cy"].into_iter().filter_map(last_of);
                    let ending = last_cards.filter(|it| (today(shop)..today(shop) + 30).contains(&it.2.last));
                    let ending = Vec::from_iter(ending.map(|it| it.1));
                    for order in &sent[reminded.len()..] {
                        assert!(ending.contains(order) && reminded.insert(*order), "seed {seed}");
                    }
                    // A card that needed no reminder gets none when a later card is voided.
                    assert!(ending.iter().all(|it| reminded.contains(it) || followed.contains(it)), "seed {seed}");
                }
            }
            for (_, order, period) in &cards {
                assert_eq!(card(shop, *order).period, *period, "seed {seed}");
            }
        }
        reminder_count += reminded.len();
    }
    assert!(reminder_count > 0);
}

#[test]
fn buyer_cannot_return_a_card() {
    let shop = &mut Shop::at_level(NEWEST_LEVEL, PRICES, "[returns]");
    set_months(shop, 12);
    let policy = Arc::default();
    assert_eq!(shop.apply(Service::SetPolicy { policy }), Err(Rejection::RulesInvalid));
    let order = join(shop, "ada");
    assert!(shop.refund(order, &[]).is_err());
}

#[test]
fn contact_is_kept_while_its_card_is_valid() {
    let shop = &mut Shop::at_level(NEWEST_LEVEL, PRICES, "");
    set_months(shop, 60);
    let order = join(shop, "ada");
    shop.now_ms += 1_000 * DAY_MS;
    shop.run(Service::ExpireEnvelopes { starts_at_ms: 0 });
    assert!(card(shop, order).contact.is_some());
}

#[test]
fn former_members_expire_while_the_plan_keeps_selling() {
    for level in [4, NEWEST_LEVEL] {
        let shop = &mut Shop::at_level(level, PRICES, "");
        set_months(shop, 3);
        let lapsed = join(shop, "ada");
        set_months(shop, 600);
        let [ended, refunded, resumed] = ["bob", "cy", "dee"].map(|name| join(shop, name));
        shop.refund(refunded, &[]).unwrap();
        shop.now_ms += 90 * DAY_MS;
        for (order, is_ended) in [(ended, true), (resumed, true), (resumed, false)] {
            let cards = vec![CardChange { order, place: 0, period: None, is_ended: Some(is_ended) }];
            shop.run(Service::ChangeMemberships { change: MembershipChange::Cards { cards } });
        }
        let mut kept_after = |days: u64| {
            shop.now_ms += days * DAY_MS;
            shop.run(Service::ExpireEnvelopes { starts_at_ms: 0 });
            [lapsed, ended, refunded, resumed].map(|it| shop.sale.contact(it).is_some())
        };
        // Old log entries replay as they were decided.
        let is_old = level == 4;
        assert_eq!(kept_after(395), [true, true, is_old, true]);
        assert_eq!(kept_after(10), [is_old, is_old, is_old, true]);
    }
}

#[test]
fn restore_does_not_resume_an_ended_membership() {
    let shop = &mut Shop::at_level(NEWEST_LEVEL, PRICES, "");
    set_months(shop, 12);
    let order = join(shop, "ada");
    let mut state = shop.sale.export();
    end(shop, order);
    Arc::make_mut(state.extensions.memberships.as_mut().unwrap()).keep_later(shop.sale.memberships().unwrap());
    shop.sale = onsale_domain::Sale::restore(state).unwrap();
    assert_eq!(card(shop, order).status, CardStatus::Ended);
}

#[test]
fn allowance_counts_orders_holds_and_late_payments() {
    let shop = &mut Shop::at_level(NEWEST_LEVEL, PRICES, "");
    let paid = check_out(shop, 1).unwrap();
    shop.pay(paid);
    assert_eq!(shop.sale.price_of_order(paid).unwrap().price.total, 500);
    assert_eq!(check_out(shop, 2), Err(Rejection::MemberLimit { left: 1 }));
    let late = check_out(shop, 1).unwrap();
    assert_eq!(check_out(shop, 1), Err(Rejection::MemberLimit { left: 0 }));

    shop.now_ms += DAY_MS;
    check_out(shop, 1).unwrap();
    shop.pay(late);
    assert!(shop.sale.order(late).is_none());
}

#[test]
fn presale_holds_back_every_public_type_and_season_tickets() {
    let until = "2026-08-01T00:00:00Z";
    let prices = format!(
        "currency = 'EUR'\npresale.until = {until}\nprices = {{ A = 10, B = 10, C = 10 }}
        type = [{{ id = 'adult' }}, {{ id = 'student' }}, {{ id = 'season', members = 'season' }},
                {{ id = 'member', members = 'club' }}, {{ id = 'early', codes = 'EARLY' }}]"
    );
    let shop = &mut Shop::at_level(NEWEST_LEVEL, &prices, "");
    let hold = |shop: &mut Shop, kind: &str, class: &str, has_card: bool| {
        let (hold, word) = (HoldId(shop.next_id()), |text| ShortString::new(text).unwrap());
        if has_card {
            let member = Some(Box::new(Member { class: club(), cards: [7].into(), tickets_max: 3 }));
            shop.run(Service::AttachMember { hold, member });
        }
        let options = PurchaseOptions {
            tickets: vec![TicketChoice { kind: word(kind), count: 1 }],
            codes: Vec::from_iter((kind == "early").then(|| word("EARLY"))),
            member: word(class),
            ..PurchaseOptions::default()
        };
        shop.apply(Command::PlaceHold(PlaceHold {
            hold,
            buyer: BuyerId(hold.0),
            ttl_ms: 0,
            lines: &[HoldLine::General { section: 0, quantity: 1 }],
            seats: &[],
            sections: &[],
            token: None,
            options: Some(&options),
        }))
    };
    let public = [("adult", "", 0), ("student", "", 1), ("season", "season", 2), ("adult", "season", 0)];
    for (kind, class, ticket_type) in public {
        assert_eq!(hold(shop, kind, class, false), Err(Rejection::TicketTypeNotOnSale { ticket_type }), "{kind}");
    }
    assert_eq!(hold(shop, "early", "", false), Ok(()));
    assert_eq!(hold(shop, "member", "", true), Ok(()));
    assert_eq!(hold(shop, "season", "season", true), Ok(()));

    shop.now_ms = parse_time(until).unwrap() as u64;
    for (kind, class, _) in public {
        assert_eq!(hold(shop, kind, class, false), Ok(()), "{kind}");
    }
}
