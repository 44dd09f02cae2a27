//! Shows an organiser's customers to staff. An outside point of sale sees only what it has sold.

use std::collections::BTreeSet;
use std::sync::Arc;

use futures::FutureExt as _;
use onsale_admin::order_scope::OrderScope;
use onsale_admin::routes::{Call, Routes};
use onsale_api::call::{Answer, Caller, Refusal};
use onsale_api::customers::{CustomerDetails, CustomerItem, CustomerSummary};
use onsale_api::operation::Id;
use onsale_api::operations::customers::directory::GetCustomer;
use onsale_api::privacy::Person;
use onsale_api::problem::{Problem, Reason};
use onsale_api::table::decimal;
use onsale_api::text::{id_text, time_text};
use onsale_core::ids::SaleId;
use onsale_domain::customers::{ContactKind, Customer, CustomerId, Lookup, Viewer};
use onsale_domain::orders::vault::DisclosureKind;
use onsale_engine::customers::marketing::Records;
use onsale_engine::customers::{Available, Customers, Found, Unavailable, run_all};
use onsale_units::message;

use crate::CustomerAdmin;

pub(crate) const HISTORY_MAX: u32 = 1_000;

pub(crate) fn routes(routes: &mut Routes<'_, CustomerAdmin>) {
    routes.add(CustomerAdmin::get_customer);
}

/// A customer with the contacts that the caller may see.
pub(crate) struct Loaded {
    pub organiser: String,
    pub customer: Customer,
    pub contacts: Vec<Found>,
    pub marketing: Records,
    pub has_more: bool,
    /// False if the organiser has no leader. `marketing` is then empty, because its read could not be recorded.
    pub is_current: bool,
    /// An error if contacts may be missing.
    pub outcome: Result<(), Unavailable>,
}

impl CustomerAdmin {
    pub fn start_customers(&self) {
        let (cluster, dispatcher) = (self.node.parts.cluster.clone(), self.node.parts.dispatcher.clone());
        Customers::start(self.node.router(), cluster, self.node.organiser_client(), dispatcher);
    }

    async fn get_customer(
        &self,
        call: &Call,
        GetCustomer { customer_id: Id(id) }: GetCustomer,
    ) -> Answer<CustomerDetails> {
        let mut loaded = self.load_customer(&call.caller, id, HISTORY_MAX).await?;
        let audited = self.keep_audited(&mut loaded.contacts, DisclosureKind::Order).await?;
        if loaded.contacts.is_empty() {
            audited.map_err(unavailable)?;
        }
        loaded.outcome = loaded.outcome.and(audited);
        let memberships = Box::pin(self.memberships_of(&loaded)).await;
        let mut is_complete = loaded.outcome.is_ok() && memberships.is_ok();
        let mut marketing = None;
        if loaded.is_current && self.customer_viewer(&call.caller).is_none() {
            let (view, has_all_tags) = Box::pin(self.customer_marketing(&loaded)).await?;
            is_complete &= has_all_tags;
            marketing = Some(view);
        }
        Ok(CustomerDetails {
            customer: summary(&loaded.organiser, &loaded.customer, &loaded.contacts, &loaded.marketing)
                .ok_or_else(unknown)?,
            history: loaded.contacts.iter().filter_map(|it| self.history_item(it)).collect(),
            memberships: memberships.unwrap_or_default(),
            marketing,
            has_more: loaded.has_more,
            is_complete,
        })
    }

    pub fn customer_client(&self) -> Result<Arc<Customers>, Problem> {
        let customers = Customers::of(&**self.node.router()).filter(|_| self.node.parts.cluster.ready());
        customers.ok_or_else(|| Problem::new(Reason::NotReady, "this node is still catching up. Try again shortly"))
    }

    /// Returns the restriction of a caller who may not see all orders.
    pub(crate) fn customer_viewer(&self, caller: &Caller) -> Option<Viewer> {
        self.node.order_scope(caller).map(OrderScope::viewer).filter(|it| it.all_orders != Some(true))
    }

    /// Reverses [`public_id`]. Another organiser's customer is unknown.
    pub(crate) fn split_customer_id(&self, caller: &Caller, id: u128) -> Result<(String, CustomerId), Problem> {
        let map = self.node.map();
        let entry = map.organisers.get(&((id >> 64) as u64)).filter(|it| caller.can_access(&it.organiser));
        Ok((entry.ok_or_else(unknown)?.organiser.clone(), id as u64))
    }

    pub(crate) async fn load_customer(&self, caller: &Caller, id: u128, max: u32) -> Answer<Loaded> {
        let client = self.customer_client()?;
        let (organiser, id) = self.split_customer_id(caller, id)?;
        let refreshed = client.refresh(&organiser).await;
        let available = client.find_available(&organiser, Lookup::Id { id }, max + 1).await.map_err(unavailable)?;
        let Available { value: (_, mut found), outcome } = available;
        let (contacts, read) = client.contacts(&organiser, &found, self.customer_viewer(caller)).await;
        let (is_current, read) = (outcome.is_ok(), read.and(outcome));
        let marketing =
            if is_current { self.visible_consents(caller, &organiser, &found).await? } else { Records::default() };
        if contacts.is_empty() && marketing.active().next().is_none() {
            return Err(read.err().map_or_else(unknown, unavailable).into());
        }
        let customer = found.pop().ok_or_else(unknown)?;
        Ok(Loaded {
            has_more: customer.addresses.iter().any(|it| it.contacts.len() > max as usize),
            outcome: refreshed.and(read),
            is_current,
            organiser,
            customer,
            contacts,
            marketing,
        })
    }

    /// Records the read of these contacts, and removes those for which that fails. The inner error says that it did.
    pub(crate) async fn keep_audited(
        &self,
        contacts: &mut Vec<Found>,
        kind: DisclosureKind,
    ) -> Answer<Result<(), Unavailable>> {
        let events = BTreeSet::from_iter(contacts.iter().map(|it| it.event));
        let unaudited = self.node.audit_reads(events, kind).await?;
        contacts.retain(|it| !unaudited.contains(&it.event));
        Ok(unaudited.first().map_or(Ok(()), |event| Err(Unavailable(*event))))
    }

    pub(crate) async fn audit_contacts(&self, events: BTreeSet<SaleId>, kind: DisclosureKind) -> Answer<()> {
        let notes = Vec::from_iter(events.into_iter().map(|event| self.node.audit_read(event, kind).boxed()));
        run_all(notes).await.into_iter().collect()
    }

    pub(crate) fn history_item(&self, found: &Found) -> Option<CustomerItem> {
        let (contact, event) = (&found.contact, self.node.event_entry(found.event).ok()?);
        let total = contact.total.clone();
        let (total, currency) = total.map(|(minor, (code, decimals))| (decimal(minor, decimals), code)).unzip();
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
            event_id: found.event.0,
            starts_at: (event.starts_at_ms != 0)
                .then(|| self.node.zone(found.event).local(event.starts_at_ms).to_string()),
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
pub fn public_id(organiser: &str, id: CustomerId) -> u128 {
    (u128::from(SaleId::of_organiser(organiser).0) << 64) | u128::from(id)
}

pub(crate) fn address_of(person: &Person) -> String {
    let texts = [&person.mail, &person.phone, &person.subject];
    texts.into_iter().find(|text| !text.is_empty()).cloned().unwrap_or_default()
}

/// Takes each detail from the newest contact that has it, preferring the customer's own address to a duplicate's.
pub(crate) fn summary(
    organiser: &str,
    customer: &Customer,
    contacts: &[Found],
    marketing: &Records,
) -> Option<CustomerSummary> {
    // A list reads only the last contacts of the newest event, and must show the same name as the customer's page.
    let mut contacts = Vec::from_iter(contacts);
    contacts.sort_by_key(|it| std::cmp::Reverse((it.event, it.contact.number)));
    let people = |key: u128| {
        // A subscriber may have no contact left.
        let subscriber = marketing.active().filter(move |it| it.key == key);
        let own = contacts.iter().copied().filter(move |it| it.key == key);
        own.map(|it| &it.person).chain(subscriber.map(|it| &it.person))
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

/// Returns `None` in place of the error that something has no leader, for a page that goes on without it.
pub(crate) fn unless_unavailable<T>(answer: Answer<T>) -> Answer<Option<T>> {
    match answer {
        Err(Refusal::Problem(problem)) if problem.is(Reason::NoLeader) => Ok(None),
        answer => answer.map(Some),
    }
}

pub(crate) fn unknown() -> Problem {
    Problem::new(Reason::UnknownCustomer, message!("customer.unknown"))
}

pub fn unavailable(Unavailable(actor_id): Unavailable) -> Problem {
    Problem::new(Reason::NoLeader, message!("customer.unavailable")).with("actor_id", actor_id)
}
