//! Consents and tags, while contacts come, move and go.

use std::collections::BTreeSet;

use onsale_domain::customers::consents::{GetConsents, HISTORY_MAX, ListSubscribers, Reach, Source};
use onsale_domain::customers::tags::{Buyers, CountCustomers, Segment, TAGS_MAX, Tag, TagChange};
use rand::rngs::StdRng;
use rand::{RngExt as _, SeedableRng as _};

use super::*;

fn confirm(key: Key, order: u128, at_ms: u64) -> Service {
    let source = Box::new(Source { event: SaleId(1), order: OrderId(order), partner: PartnerId(1), at_ms });
    Service::ConfirmConsent { key, source, envelope: envelope("", |_, _| ()) }
}

fn withdraw(key: Key) -> Service {
    Service::WithdrawConsents { keys: vec![key], by_staff: false }
}

fn tag(customer: u64, names: std::ops::Range<usize>) -> Service {
    let add = Vec::from_iter(names.map(|it| Tag { folded: it.to_string(), ..Tag::default() }));
    Service::ChangeTags { change: Box::new(TagChange::Assign { customer, add, remove: Vec::new() }) }
}

/// Pages through the subscribers, and checks their count.
fn subscribers(host: &Host, segment: Option<Segment>) -> Vec<Key> {
    let (mut query, mut keys) = (ListSubscribers { segment: segment.clone(), after: None, count: 2 }, Vec::new());
    loop {
        let (page, next) = query.run_with_vault(host.state(), host.0.vault());
        keys.extend(page.iter().map(|it| it.key));
        query.after = next;
        if next.is_none() {
            assert_eq!(CountCustomers { segment }.run(host.state()).1 as usize, keys.len());
            return keys;
        }
    }
}

#[test]
fn withdrawal_cancels_earlier_requests_but_not_later_ones() {
    let (mut shop, mut host) = (Shop::new(""), Host::new());
    buy(&mut shop, 1);
    host.feed(&shop.sale);
    for order in 1..15 {
        assert!(host.accepts(confirm(1, order, START_MS + 1)) && host.accepts(withdraw(1)));
        assert!(!host.accepts(confirm(1, order, START_MS + 1)) && !host.accepts(confirm(1, 99, START_MS)));
    }
    assert_eq!(host.0.vault().live_count() as usize, HISTORY_MAX);
}

#[test]
fn suppressed_address_gets_no_campaigns_until_a_later_order_is_confirmed() {
    let (mut shop, mut host) = (Shop::new(""), Host::new());
    for key in [1, 2] {
        buy(&mut shop, key);
    }
    host.feed(&shop.sale);
    assert!(host.accepts(confirm(1, 1, 0)) && host.accepts(confirm(2, 2, 0)));
    assert!(host.accepts(Service::SuppressAddresses { keys: vec![1, 9] }));
    assert_eq!(subscribers(&host, None), [2]);
    assert!(host.accepts(confirm(1, 1, 0)));
    assert_eq!(subscribers(&host, None), [2]);
    assert!(host.accepts(confirm(1, 3, START_MS + 1)));
    assert_eq!((subscribers(&host, None), host.0.vault().live_count()), (vec![1, 2], 2));
}

#[test]
fn tag_follows_a_correction_and_is_shared_only_while_merged() {
    let (mut shop, mut host) = (Shop::new(""), Host::new());
    let [order, _] = [1, 2].map(|key| buy(&mut shop, key));
    let all = host.feed(&shop.sale);
    let (customer, duplicate) = (all[0].0, all[1].0);
    assert!(!host.accepts(tag(customer, 0..TAGS_MAX + 1)) && host.accepts(tag(customer, 0..1)));
    set_contact(&mut shop, order, 3);
    host.feed(&shop.sale);
    assert!(host.accepts(confirm(2, 1, 0)) && host.accepts(confirm(3, 2, 0)));
    let tagged = |host: &Host| subscribers(host, Some(Segment { tag: 1, ..Segment::default() }));
    assert!(host.accepts(Service::MergeCustomers { customer, duplicate }));
    assert_eq!(tagged(&host), [2, 3]);
    let reached = [3, 2].map(|key| {
        let query = GetConsents { keys: vec![key], reach: Reach::UnlessDuplicate };
        query.run_with_vault(host.state(), host.0.vault()).0.len()
    });
    assert_eq!(reached, [2, 1]);
    assert!(host.accepts(Service::SeparateCustomer { customer }));
    assert_eq!(tagged(&host), [3]);
}

#[test]
fn only_its_own_commands_start_or_end_a_consent() {
    for seed in 0..10 {
        let (mut shop, mut host, mut rng) = (Shop::new(""), Host::new(), StdRng::seed_from_u64(seed));
        let (orders, mut expected) = ([1, 2, 3].map(|key| buy(&mut shop, key)), BTreeSet::<Key>::new());
        for step in 0..100 {
            let (all, address) = (host.feed(&shop.sale), rng.random_range(1..6u8));
            let [customer, duplicate] = [(); 2].map(|()| all[rng.random_range(0..all.len())].0);
            let key = Key::from(address);
            match rng.random_range(0..9) {
                0 | 1 => set_contact(&mut shop, orders[rng.random_range(0..3usize)], address),
                2 => assert_eq!(host.accepts(Service::MergeCustomers { customer, duplicate }), customer != duplicate),
                3 => assert!(host.accepts(Service::SeparateCustomer { customer })),
                4 => assert!(host.accepts(tag(customer, 0..1))),
                choice @ (5 | 6) => {
                    assert!(host.accepts(if choice == 5 {
                        withdraw(key)
                    } else {
                        Service::EraseConsents { keys: vec![key] }
                    }));
                    expected.remove(&key);
                }
                _ => {
                    let is_known = all.iter().any(|it| it.1.contains(&key));
                    assert_eq!(host.accepts(confirm(key, step, START_MS + 1)), is_known, "seed {seed}");
                    expected.extend(is_known.then_some(key));
                }
            }
            assert!(subscribers(&host, None).iter().eq(&expected), "seed {seed}");
            let mut buyers = Buyers::default();
            buyers.insert(shop.sale.buyer_contact(orders[0]).unwrap());
            let segment = Segment { tag: 1, buyers: [(SaleId(1), buyers)].into() };
            assert!(subscribers(&host, Some(segment)).iter().all(|it| expected.contains(it)));
        }
        // The subscribers outlive the event's vault, and nothing outlives them.
        let numbers = (0..shop.sale.vault().total_stored()).collect();
        shop.run(Service::EraseEnvelopes { numbers });
        let left = BTreeSet::from_iter(host.feed(&shop.sale).into_iter().flat_map(|it| it.1));
        assert_eq!(left, expected, "seed {seed}");
        assert!(left.into_iter().all(|key| host.accepts(withdraw(key))));
        assert_eq!((host.feed(&shop.sale).len(), host.0.vault().live_count()), (0, 0));
    }
}
