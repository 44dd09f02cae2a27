//! Shows an organiser's customers to staff. An outside point of sale sees only what it has sold.

mod changes;
mod marketing;
mod member_benefits;
mod members;
mod report;
mod search;
mod tags;

use std::collections::BTreeSet;
use std::sync::Arc;

use futures::FutureExt as _;
use onsale_api::customers::{CustomerDetails, CustomerItem, CustomerSummary};
use onsale_api::operation::{Answer, Operator};
use onsale_api::privacy::Person;
use onsale_api::problem::{Problem, Reason};
use onsale_api::text::{id_text, time_text};
use onsale_domain::ids::SaleId;
use onsale_domain::organiser::customers::{ContactKind, Customer, CustomerId, Lookup, Viewer};
use onsale_domain::vault::DisclosureKind;
use onsale_engine::customers::marketing::Records;
use onsale_engine::customers::{Customers, Found, Unavailable, run_all};

use crate::Admin;
use crate::order_scope::OrderScope;

const HISTORY_MAX: u32 = 1_000;

/// A customer with the contacts that the caller may see.
struct Loaded {
    organiser: String,
    customer: Customer,
    contacts: Vec<Found>,
    marketing: Records,
    has_more: bool,
    /// An error if contacts may be missing.
    outcome: Result<(), Unavailable>,
}

impl Admin {
    pub fn start_customers(&self) {
        Customers::start(self.router(), self.parts.cluster.clone(), self.organiser_client());
    }

    pub async fn customer(&self, caller: &Operator, id: u128) -> Answer<CustomerDetails> {
        let loaded = self.load_customer(caller, id, HISTORY_MAX).await?;
        self.audit_contacts(BTreeSet::from_iter(loaded.contacts.iter().map(|it| it.event)), DisclosureKind::Order)
            .await?;
        let memberships = Box::pin(self.memberships_of(&loaded)).await;
        let mut is_complete = loaded.outcome.is_ok() && memberships.is_ok();
        let mut marketing = None;
        if self.customer_viewer(caller).is_none() {
            let (view, has_all_tags) = Box::pin(self.customer_marketing(&loaded)).await?;
            is_complete &= has_all_tags;
            marketing = Some(view);
        }
        let memberships = memberships.unwrap_or_default();
        Ok(CustomerDetails {
            customer: summary(&loaded.organiser, &loaded.customer, &loaded.contacts, &loaded.marketing)
                .ok_or_else(unknown)?,
            history: loaded.contacts.iter().filter_map(|it| self.history_item(it)).collect(),
            memberships,
            marketing,
            has_more: loaded.has_more,
            is_complete,
        })
    }

    pub(crate) fn customer_client(&self) -> Result<Arc<Customers>, Problem> {
        let customers = Customers::of(&**self.router()).filter(|_| self.parts.cluster.ready());
        customers.ok_or_else(|| Problem::new(Reason::NotReady, "this node is still catching up. Try again shortly"))
    }

    fn customer_viewer(&self, caller: &Operator) -> Option<Viewer> {
        self.order_scope(caller).map(OrderScope::viewer).filter(|it| it.all_orders != Some(true))
    }

    /// Reverses [`public_id`]. Another organiser's customer is unknown.
    fn split_customer_id(&self, caller: &Operator, id: u128) -> Result<(String, CustomerId), Problem> {
        let map = self.map();
        let entry = map.organisers.get(&((id >> 64) as u64)).filter(|it| caller.can_access(&it.organiser));
        Ok((entry.ok_or_else(unknown)?.organiser.clone(), id as u64))
    }

    async fn load_customer(&self, caller: &Operator, id: u128, max: u32) -> Answer<Loaded> {
        let client = self.customer_client()?;
        let (organiser, id) = self.split_customer_id(caller, id)?;
        let refreshed = client.refresh(&organiser, true).await;
        let (_, mut found) = client.find(&organiser, Lookup::Id { id }, max + 1).await.map_err(unavailable)?;
        let (contacts, read) = client.contacts(&organiser, &found, self.customer_viewer(caller)).await;
        let marketing = self.visible_consents(caller, &organiser, &found).await?;
        if contacts.is_empty() && marketing.active().next().is_none() {
            return Err(read.err().map_or_else(unknown, unavailable).into());
        }
        let customer = found.pop().ok_or_else(unknown)?;
        Ok(Loaded {
            has_more: customer.addresses.iter().any(|it| it.contacts.len() > max as usize),
            outcome: refreshed.and(read),
            organiser,
            customer,
            contacts,
            marketing,
        })
    }

    async fn audit_contacts(&self, events: BTreeSet<SaleId>, kind: DisclosureKind) -> Answer<()> {
        let notes = Vec::from_iter(events.into_iter().map(|event| self.audit_read(event.0, kind).boxed()));
        run_all(notes).await.into_iter().collect()
    }

    fn history_item(&self, found: &Found) -> Option<CustomerItem> {
        let (contact, event) = (&found.contact, self.event_entry(found.event.0).ok()?);
        let total = contact
            .total
            .clone()
            .map(|(minor, (currency, decimals))| (onsale_reports::decimal(minor, decimals), currency));
        let (total, currency) = total.unzip();
        Some(CustomerItem {
            kind: match contact.kind {
                ContactKind::Order => "order",
                ContactKind::CancelledOrder => "cancelled_order",
                ContactKind::AwaitedPayment => "awaited_payment",
                ContactKind::Reservation => "reservation",
                ContactKind::Basket => "basket",
                ContactKind::Gift => "gift",
                ContactKind::WaitingList => "waiting_list",
                ContactKind::Queue => "queue",
                ContactKind::Reminder => "reminder",
            },
            at: time_text(contact.at_ms),
            event_id: event.sale_id,
            starts_at: (event.starts_at_ms != 0)
                .then(|| self.zone(event.sale_id).local(event.starts_at_ms).to_string()),
            event: event.name,
            test_mode: event.test_mode,
            order_id: contact.order.map(|order| id_text(order.0)),
            partner_id: contact.partner.0,
            address: address_of(&found.person),
            is_disowned: contact.is_disowned,
            tickets: contact.tickets,
            total,
            currency,
        })
    }
}

/// Returns an ID that also names the organiser.
pub(crate) fn public_id(organiser: &str, id: CustomerId) -> u128 {
    (u128::from(SaleId::of_organiser(organiser, 0).0) << 64) | u128::from(id)
}

fn address_of(person: &Person) -> String {
    let texts = [&person.mail, &person.phone, &person.subject];
    texts.into_iter().find(|text| !text.is_empty()).cloned().unwrap_or_default()
}

/// Takes each detail from the newest contact that has it, preferring the customer's own address to a duplicate's.
fn summary(organiser: &str, customer: &Customer, contacts: &[Found], marketing: &Records) -> Option<CustomerSummary> {
    // A list reads only the last contacts of the newest event, and must show the same name as the customer's page.
    let mut contacts = Vec::from_iter(contacts);
    contacts.sort_by_key(|it| std::cmp::Reverse((it.event, it.contact.number)));
    let people = |key: u128| {
        // A subscriber may have no contact left.
        let subscriber = marketing.active().filter(move |it| it.key == key);
        contacts
            .iter()
            .copied()
            .filter(move |it| it.key == key)
            .map(|it| &it.person)
            .chain(subscriber.map(|it| &it.person))
    };
    let keys = || customer.addresses.iter().map(|it| it.key);
    let detail = |field: fn(&Person) -> &String| {
        keys().flat_map(people).map(field).find(|text| !text.is_empty()).cloned().unwrap_or_default()
    };
    let mut newest = keys().filter_map(|key| people(key).next());
    let main = newest.next()?;
    let has_only_subject = main.mail.is_empty() && main.phone.is_empty();
    Some(CustomerSummary {
        customer_id: id_text(public_id(organiser, customer.id)),
        organiser: organiser.to_owned(),
        name: detail(|it| &it.name),
        email: main.mail.clone(),
        phone: detail(|it| &it.phone),
        subject: if has_only_subject { main.subject.clone() } else { String::new() },
        merged: newest.map(address_of).collect(),
    })
}

fn unknown() -> Problem {
    Problem::new(Reason::UnknownCustomer, onsale_units::message!("customer.unknown"))
}

pub(crate) fn unavailable(Unavailable(actor_id): Unavailable) -> Problem {
    Problem::new(Reason::NoLeader, onsale_units::message!("customer.unavailable")).with("actor_id", actor_id)
}
