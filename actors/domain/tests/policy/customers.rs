//! Mirrors an event's contacts into its organiser's customers.

mod marketing;

use std::sync::Arc;

use onsale_core::ids::{ChannelId, IdempotencyKey, OrderId, PartnerId, SaleId};
use onsale_core::outcome::Outcome;
use onsale_core::stored::Stored as _;
use onsale_domain::Sale;
use onsale_domain::command::{Request, Service};
use onsale_domain::customers::{
    Correction, FindCustomers, FindEvents, GetChecksums, GetGrouping, Grouping, Key, Lookup, updates,
};
use onsale_domain::sale::organiser::{Organiser, Query as _};

use crate::policy::shop::{START_MS, Shop};
use crate::policy::vault::envelope;

struct Host(Sale, u128);

impl Host {
    fn new() -> Host {
        Host(Sale::named_organiser("Opera", 1).unwrap(), u128::from(START_MS) << 80)
    }

    fn state(&self) -> &Organiser {
        self.0.organiser().unwrap()
    }

    fn accepts(&mut self, command: Service) -> bool {
        self.1 += 1;
        let request = Request {
            partner: PartnerId(0),
            channel: ChannelId(0),
            key: IdempotencyKey(self.1),
            hash: 0,
            command: command.into(),
        };
        let outcome = self.0.apply(START_MS, &request, &mut Vec::new());
        assert!(onsale_domain::sale::invariants::check(&self.0).is_empty());
        assert_eq!(Organiser::from_bytes(&self.state().to_bytes()).as_ref(), Some(self.state()));
        matches!(outcome, Outcome::Done(_))
    }

    fn due(&self, sale: &Sale) -> Vec<Service> {
        let event = SaleId(1);
        let (mirror, known) = GetChecksums { event, first_block: 0 }.run(self.state());
        let changed = sale.changed_blocks(0..u32::MAX, &known).into_iter();
        let blocks = changed.flat_map(|it| it.with_keys(|_, envelope| Ok::<_, ()>(Some(envelope.sealed[0].into()))));
        let (commands, result) = updates(event, mirror, &known, blocks.collect(), sale.erased_envelopes());
        assert_eq!(result, sale.customer_mirror());
        commands
    }

    /// Feeds the event, and returns each customer's ID and keys, oldest first.
    fn feed(&mut self, sale: &Sale) -> Vec<(u64, Vec<Key>)> {
        for command in self.due(sale) {
            assert!(self.accepts(command));
        }
        assert!(self.due(sale).is_empty());
        let lookup = Lookup::Newest { from: u64::MAX, count: 9 };
        let (_, all) = FindCustomers { lookup, contacts_max: 0 }.run(self.state());
        all.iter().rev().map(|it| (it.id, it.addresses.iter().map(|it| it.key).collect())).collect()
    }
}

fn set_contact(shop: &mut Shop, order: OrderId, key: u8) {
    let mut contact = envelope(&key.to_string(), |tags, tag| tags.mail = tag);
    Arc::make_mut(&mut contact).sealed = vec![key];
    shop.run(Service::DescribeOrder { order, contact: Some(contact), referral: String::new() });
}

fn buy(shop: &mut Shop, key: u8) -> OrderId {
    let order = shop.buy(1, "");
    set_contact(shop, order, key);
    order
}

#[test]
fn id_survives_a_correction_a_merge_and_a_separation() {
    let (mut shop, mut host) = (Shop::new(""), Host::new());
    let [first, second, _] = [9, 9, 2].map(|key| buy(&mut shop, key));
    let all = host.feed(&shop.sale);
    let (customer, duplicate) = (all[0].0, all[1].0);
    set_contact(&mut shop, first, 7);
    assert_eq!(host.feed(&shop.sale).len(), 3);
    set_contact(&mut shop, second, 7);
    assert_eq!(host.feed(&shop.sale), [(customer, vec![7]), (duplicate, vec![2])]);
    assert!(host.accepts(Service::MergeCustomers { customer, duplicate }));
    buy(&mut shop, 2);
    assert_eq!(host.feed(&shop.sale), [(customer, vec![7, 2])]);
    assert!(host.accepts(Service::SeparateCustomer { customer }));
    assert_eq!(host.feed(&shop.sale)[0], (customer, vec![7]));
}

#[test]
fn erased_customer_is_scrubbed_and_returns_by_neither_a_late_update_nor_a_migration() {
    let (mut shop, mut host) = (Shop::new(""), Host::new());
    let order = buy(&mut shop, 1);
    set_contact(&mut shop, order, 2);
    let late = host.due(&shop.sale).remove(0);
    assert_eq!(host.feed(&shop.sale).len(), 1);
    shop.run(Service::EraseEnvelopes { numbers: vec![1] });
    assert!(host.due(&shop.sale)[0].kind().erases());
    assert!(host.feed(&shop.sale).is_empty() && !host.accepts(late));
    assert!(Host::new().feed(&shop.sale).is_empty());
}

#[test]
fn envelope_number_that_a_restore_reuses_gets_another_customer() {
    let (mut lost, mut restored, mut host) = (Shop::new(""), Shop::new(""), Host::new());
    buy(&mut lost, 1);
    buy(&mut restored, 2);
    let id = host.feed(&lost.sale)[0].0;
    assert_eq!(host.feed(&restored.sale), [(id + 1, vec![2])]);
}

#[test]
fn id_survives_the_correction_of_an_unpaid_order_with_a_new_subject() {
    let (mut shop, mut host, order) = (Shop::new(""), Host::new(), OrderId(77));
    let [old, contact] = [1, 2].map(|key: u8| {
        let mut contact = envelope(&key.to_string(), |tags, tag| (tags.mail, tags.subject) = (tag, tag));
        Arc::make_mut(&mut contact).sealed = vec![key];
        contact
    });
    let replaces = old.fingerprint();
    shop.run(Service::DescribeCheckout { order, hold: None, contact: Some(old), holders: Vec::new(), group: 0 });
    let id = host.feed(&shop.sale)[0].0;
    let correction = Correction {
        order,
        replaces,
        contact,
        email_changes: 0,
        keeps_codes: false,
        by_staff: true,
        is_dry_run: false,
    };
    shop.run(Service::CorrectContact { correction });
    assert_eq!(host.feed(&shop.sale), [(id, vec![2])]);
}

#[test]
fn events_of_a_key_come_with_a_checksum_that_reveals_lag() {
    let (mut shop, mut host) = (Shop::new(""), Host::new());
    let find = |host: &Host, key: Key, except: &[SaleId]| {
        let except = except.iter().copied().collect();
        let (checksum, events) = FindEvents { key, except }.run(host.state());
        (checksum, events.len())
    };
    let order = buy(&mut shop, 9);
    host.feed(&shop.sale);
    set_contact(&mut shop, order, 7);
    let checksum = shop.sale.customer_mirror().checksum;
    assert_ne!(find(&host, 7, &[]).0, checksum);
    host.feed(&shop.sale);
    assert_eq!(find(&host, 7, &[SaleId(2)]), (checksum, 1));
    assert_eq!(find(&host, 9, &[SaleId(1)]), (0, 0));
}

#[test]
fn grouping_ignores_new_customers_and_reveals_a_merge_or_a_separation() {
    let (mut shop, mut host, mut earlier) = (Shop::new(""), Host::new(), Grouping::default());
    let mut is_same = |host: &Host| {
        let (now, is_same) = GetGrouping { earlier }.run(host.state());
        earlier = now;
        is_same
    };
    for key in [9, 9, 2] {
        buy(&mut shop, key);
        host.feed(&shop.sale);
        assert!(is_same(&host));
    }
    let all = host.feed(&shop.sale);
    let (customer, duplicate) = (all[0].0, all[1].0);
    for command in [Service::MergeCustomers { customer, duplicate }, Service::SeparateCustomer { customer }] {
        assert!(host.accepts(command));
        assert_eq!([is_same(&host), is_same(&host)], [false, true]);
    }
}
