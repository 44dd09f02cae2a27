//! Stands in for the feed of customers, which simulated nodes do not run, and checks its result.

use std::collections::BTreeSet;
use std::convert::Infallible;

use onsale_core::ids::{ChannelId, IdempotencyKey, OrderId, PartnerId, SaleId};
use onsale_domain::Sale;
use onsale_domain::command::{Request, Service};
use onsale_domain::customers::consents::Source;
use onsale_domain::customers::tags::{Tag, TagChange};
use onsale_domain::customers::{Customer, FindCustomers, GetChecksums, Key, Lookup, updates};
use onsale_domain::orders::vault::Envelope;
use onsale_domain::sale::organiser::{Organiser, Query as _};

use super::draw::Draw;
use super::{Actors, fixture};

/// There are few keys, so that customers have several contacts.
fn key_of(envelope: &Envelope) -> Key {
    envelope.sealed.last().map_or(0, |byte| byte % 16).into()
}

fn due_updates(organiser: &Organiser, event: SaleId, sale: &Sale) -> Vec<Service> {
    let (mirror, known) = GetChecksums { event, first_block: 0 }.run(organiser);
    let changed = sale.changed_blocks(0..u32::MAX, &known).into_iter();
    let blocks = changed.flat_map(|it| it.with_keys(|_, envelope| Ok::<_, Infallible>(Some(key_of(envelope)))));
    updates(event, mirror, &known, blocks.collect(), sale.erased_envelopes()).0
}

fn all(organiser: &Organiser) -> Vec<Customer> {
    let lookup = Lookup::Newest { from: u64::MAX, count: u32::MAX };
    FindCustomers { lookup, contacts_max: u32::MAX }.run(organiser).1
}

pub(super) fn generate(d: &Draw<'_>) -> Option<()> {
    let (host, organiser) = d.organiser()?;
    for date in fixture::DATES.into_iter().filter_map(|it| d.at(it)) {
        for command in due_updates(organiser, date.event, date.sale) {
            host.send(command)?;
        }
    }
    let (customer, duplicate) = (d.pick(all(organiser))?.id, d.pick(all(organiser))?.id);
    host.send(marketing(d, &d.pick(all(organiser))?)?)?;
    host.send(if d.one_in(3) {
        Service::SeparateCustomer { customer }
    } else {
        Service::MergeCustomers { customer, duplicate }
    })
}

fn marketing(d: &Draw<'_>, customer: &Customer) -> Option<Service> {
    let key = d.pick(&customer.addresses)?.key;
    let tags = || vec![Tag { folded: d.below(3).to_string(), ..Tag::default() }];
    Some(match d.below(6) {
        5 => Service::SuppressAddresses { keys: vec![key] },
        0 => Service::WithdrawConsents { keys: vec![key], by_staff: d.one_in(2) },
        1 => Service::EraseConsents { keys: vec![key] },
        2 => Service::ChangeTags {
            change: Box::new(TagChange::Assign { customer: customer.id, add: tags(), remove: tags() }),
        },
        _ => Service::ConfirmConsent {
            key,
            source: Box::new(Source {
                event: d.event,
                order: OrderId(d.id()),
                partner: PartnerId(1),
                at_ms: d.sale.now_ms(),
            }),
            envelope: d.person(),
        },
    })
}

/// Whatever was lost or repeated, one more feed must leave exactly the events' current contacts.
pub(super) fn check(actors: &Actors) -> Option<String> {
    let (mut host, mut expected) = (Sale::clone(actors.get(&fixture::organiser())?), BTreeSet::new());
    for event in fixture::DATES {
        let sale = actors.get(&event)?;
        for command in due_updates(host.organiser()?, event, sale) {
            let request = Request {
                partner: PartnerId(0),
                channel: ChannelId(0),
                key: IdempotencyKey::NONE,
                hash: 0,
                command: command.into(),
            };
            let _outcome = host.apply(host.now_ms(), &request, &mut Vec::new());
        }
        let contacts = (0..sale.vault().total_stored()).flat_map(|number| sale.customer_history(number, None));
        expected.extend(contacts.map(|it| (key_of(&it.envelope), (event, it.number))));
    }
    let addresses = all(host.organiser()?).into_iter().flat_map(|it| it.addresses);
    let listed = BTreeSet::from_iter(addresses.flat_map(|it| std::iter::repeat(it.key).zip(it.contacts)));
    let difference = listed.symmetric_difference(&expected).next();
    difference.map(|it| format!("the customers and the vaults differ in {it:?}"))
}
