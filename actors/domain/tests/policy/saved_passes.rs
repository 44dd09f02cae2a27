//! Tests saved wallet passes: when they are due, what they may show, their limit and their erasure.

use std::sync::Arc;

use onsale_core::ids::OrderId;
use onsale_core::rejection::Rejection;
use onsale_core::rules::SaleRules;
use onsale_domain::command::{Command, Service};
use onsale_domain::event::policy::Policy;
use onsale_domain::orders::saved_passes::{Keeper, PASSES_PER_TICKET_MAX, PassId, Wallet};
use onsale_domain::tickets::passes::PassStatus;

use crate::policy::festival::festival;
use crate::policy::shop::{DAY_MS, START_MS, Shop};
use crate::policy::vault::envelope;

const PHONE: Keeper = Keeper::Device { id: 1 };
const GOOGLE: Keeper = Keeper::Google { edition: 0 };

fn pass_of(shop: &Shop, order: OrderId, place: usize, keeper: Keeper) -> PassId {
    let ticket = shop.sale.tickets(order).unwrap()[place];
    PassId { order, ticket: ticket.number, generation: ticket.generation, keeper }
}

fn save(shop: &mut Shop, pass: PassId) -> Result<(), Rejection> {
    shop.apply(Service::SavePass { pass, push_token: "0a".into(), language: "en".into() })
}

fn due(shop: &Shop) -> Vec<(PassId, u64)> {
    let all = [Wallet::Apple, Wallet::Google].into_iter().flat_map(|it| shop.sale.due_passes(it, shop.now_ms));
    all.map(|it| (it.id, it.saved.changed_ms)).collect()
}

/// Records the due updates, and returns whether each pass is void.
fn update(shop: &mut Shop) -> Vec<bool> {
    let all = [Wallet::Apple, Wallet::Google].into_iter().flat_map(|it| shop.sale.due_passes(it, shop.now_ms));
    let are_void = all.map(|it| it.status == PassStatus::Void).collect();
    shop.run(Service::RecordPassUpdates { updated: due(shop), gone: Vec::new() });
    assert!(!shop.sale.has_due_passes());
    are_void
}

fn saved(shop: &Shop, order: OrderId) -> Vec<PassId> {
    shop.sale.extensions().saved_passes.iter().flat_map(|it| it.of_order(order)).map(|(id, _)| id).collect()
}

#[test]
fn passes_follow_their_tickets_without_a_contact_or_a_destination() {
    let mut shop = Shop::new("");
    let (order, other) = (shop.buy(2, ""), shop.buy(1, ""));
    shop.run(Command::ReissueTicket { order: other, place: 0 });
    assert_eq!(shop.sale.extensions().saved_passes, None);
    for pass in [pass_of(&shop, order, 0, PHONE), pass_of(&shop, order, 1, GOOGLE)] {
        save(&mut shop, pass).unwrap();
    }
    assert!(shop.sale.has_background_work());
    let read_earlier = due(&shop);
    assert_eq!(update(&mut shop), [false, false]);

    shop.run(Service::PostponeEvent { starts_at_ms: START_MS + 10 * DAY_MS, answer_until_ms: START_MS });
    shop.run(Service::SweepOrders);
    // A late result neither hides the change nor removes the device.
    shop.run(Service::RecordPassUpdates { updated: read_earlier.clone(), gone: read_earlier });
    assert_eq!(update(&mut shop), [false, false]);

    shop.run(Command::ReissueTicket { order, place: 0 });
    assert_eq!(update(&mut shop), [true, false]);
    shop.run(Service::TakeBack { order, places: vec![1] });
    assert_eq!(update(&mut shop), [true, true]);
}

#[test]
fn new_entry_time_makes_only_its_passes_due_without_a_destination() {
    let mut event = festival(SaleRules::default());
    let passes = [(0, "Friday"), (1, "Sunday")].map(|(number, day)| {
        event.buy(&[event.standing(day, 1)]).unwrap();
        let order = event.sale.nth_order(number).unwrap();
        let ticket = event.sale.tickets(order).unwrap()[0];
        let pass = PassId { order, ticket: ticket.number, generation: ticket.generation, keeper: PHONE };
        event.run(Service::SavePass { pass, push_token: "0a".into(), language: "en".into() });
        pass
    });
    let updated = event.sale.due_passes(Wallet::Apple, 0).iter().map(|it| (it.id, it.saved.changed_ms)).collect();
    event.run(Service::RecordPassUpdates { updated, gone: Vec::new() });
    assert!(!event.sale.has_due_passes());

    let (sunday, mut policy) = (event.section("Sunday"), Policy::clone(event.sale.policy()));
    assert!(policy.destinations.is_empty());
    for rule in policy.entry.rules.iter_mut().filter(|rule| rule.sections.contains(&sunday)) {
        rule.from_ms += 60_000;
    }
    event.run(Service::for_policy(Arc::new(policy), Default::default()));
    assert_eq!(Vec::from_iter(event.sale.due_passes(Wallet::Apple, 0).iter().map(|it| it.id)), [passes[1]]);
}

#[test]
fn earlier_holder_cannot_displace_the_devices_of_a_later_one() {
    let mut shop = Shop::new("");
    let order = shop.buy(1, "");
    let old = pass_of(&shop, order, 0, PHONE);
    assert_eq!(save(&mut shop, PassId { generation: 1, ..old }), Err(Rejection::UnknownTicket));
    save(&mut shop, old).unwrap();
    shop.run(Command::ReissueTicket { order, place: 0 });
    let google = pass_of(&shop, order, 0, GOOGLE);
    save(&mut shop, google).unwrap();
    for id in 0..20 {
        save(&mut shop, PassId { keeper: Keeper::Device { id }, ..google }).unwrap();
    }
    let kept = saved(&shop, order);
    assert!(kept.len() == PASSES_PER_TICKET_MAX && kept.contains(&google) && !kept.contains(&old));
    assert!(matches!(save(&mut shop, old), Err(Rejection::TooMuchToKeep { .. })));
}

#[test]
fn google_object_is_kept_until_it_has_been_voided() {
    let mut shop = Shop::new("");
    let order = shop.buy(1, "");
    let save_edition = |shop: &mut Shop, edition: u32| {
        let pass = pass_of(shop, order, 0, Keeper::Google { edition });
        save(shop, pass)
    };
    for edition in 0..PASSES_PER_TICKET_MAX as u32 {
        save_edition(&mut shop, edition).unwrap();
    }
    update(&mut shop);
    assert!(matches!(save_edition(&mut shop, 99), Err(Rejection::TooMuchToKeep { .. })));
    shop.run(Command::ReissueTicket { order, place: 0 });
    assert!(matches!(save_edition(&mut shop, 0), Err(Rejection::TooMuchToKeep { .. })));
    assert_eq!(update(&mut shop), [true; PASSES_PER_TICKET_MAX]);
    save_edition(&mut shop, 0).unwrap();
}

#[test]
fn devices_are_erased_with_the_buyer() {
    let mut shop = Shop::new("");
    let (order, other) = (shop.buy(1, ""), shop.buy(1, ""));
    let contact = envelope("ada@example.org", |tags, tag| (tags.mail, tags.mailbox) = (tag, tag));
    shop.run(Service::DescribeOrder { order, contact: Some(contact), referral: String::new() });
    let passes = [(order, PHONE), (order, GOOGLE), (other, PHONE)];
    let passes = passes.map(|(order, keeper)| pass_of(&shop, order, 0, keeper));
    for pass in passes {
        save(&mut shop, pass).unwrap();
    }
    shop.run(Service::EraseEnvelopes { numbers: vec![0] });
    assert_eq!([saved(&shop, order), saved(&shop, other)].concat(), passes[1..]);

    // The device of an order without a contact expires with the order's texts.
    shop.now_ms = START_MS + 1_000 * DAY_MS;
    assert!(shop.sale.has_overdue_texts(START_MS, shop.now_ms));
    shop.run(Service::ExpireTexts { starts_at_ms: START_MS });
    assert_eq!([saved(&shop, order), saved(&shop, other)].concat(), passes[1..2]);
}
