//! Reads an organiser's customers from any node. `onsale_domain::customers` explains keys, contacts and mirrors.
//!
//! Each event's leader copies its contacts' keys to the organiser (`feed`), and serves the contacts (`reads`). A reader
//! first *refreshes* that copy, so that it includes recent purchases. It checks every contact against its key, because
//! the copy may lag.

mod feed;
pub mod holders;
pub mod limits;
pub mod marketing;
pub mod members;
mod queries;
mod reads;
mod segments;

use std::any::Any;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use futures::future::BoxFuture;
use futures::{FutureExt as _, StreamExt as _, stream};
use onsale_actors::SaleHandle;
use onsale_actors::codec::answer::{Answer, FailureReason};
use onsale_api::privacy::{Person, normalize};
use onsale_api::sets::set_of;
use onsale_cluster::{Cluster, author};
use onsale_core::ids::{IdempotencyKey, OrderId, PartnerId, SaleId};
use onsale_core::stored::Stored as _;
use onsale_domain::Sale;
use onsale_domain::command::Service;
use onsale_domain::customers::{
    Contact, Customer, FindCustomers, FindEvents, GetMirrors, Key, Lookup, NodeCall, Selection, Viewer,
};
use onsale_domain::sale::organiser::NumberedQuery;
use onsale_log::peer::v1::call_actor_request::Call;
use onsale_map::{Indexes, Map, SaleState};
use tokio::time::{Instant, sleep, timeout_at};

use self::queries::{EventContacts, Feed, ReadContacts};
pub use self::reads::Words;
use crate::invoices::{Invoices, InvoicingServices, OrderInvoices};
use crate::organisers::{Freshness, Organisers};
use crate::outages::{is_actor_down, prove};
use crate::privacy::MasterKeys;
use crate::query::{Gathered, Queries};
use crate::routing::{ClusterRouter, CustomerService, Router};

pub const CONCURRENT_CALLS: usize = 16;
/// The most contacts of one address that an export, an erasure or a correction covers.
pub const CONTACTS_MAX: u32 = 20_000;
/// Long enough to outlast an election.
const TIMEOUT: Duration = Duration::from_secs(8);
const RETRY_DELAY: Duration = Duration::from_millis(100);

/// The event or organiser with this ID has no leader, is frozen or busy, or needs another master key.
#[derive(Clone, Copy, Debug)]
pub struct Unavailable(pub SaleId);

pub struct Customers {
    router: Arc<ClusterRouter>,
    cluster: Cluster,
    organisers: Organisers,
    progress: feed::Progress,
    buyers: segments::Cache,
    pub invoices: Arc<Invoices>,
}

/// What a refresh waits for.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Wanted {
    Contacts,
    ContactsAndRemovals,
}

/// What a page could read of an organiser.
pub struct Available<T> {
    pub value: T,
    /// An error if the value is not from the leader, and so may be out of date.
    pub outcome: Result<(), Unavailable>,
}

/// A decrypted contact.
pub struct Found {
    pub event: SaleId,
    pub contact: Contact,
    pub person: Person,
    pub key: Key,
}

/// Returns the digest that identifies a person to one organiser. Placeholders such as `n/a` identify nobody.
pub fn key_of(master: &MasterKeys, organiser: &str, partner: PartnerId, person: &Person) -> Option<Key> {
    let identity = if let Some(address) = onsale_units::email::address(&person.mail) {
        format!("email {address}")
    } else if onsale_units::phone::read(&person.phone).is_ok() {
        format!("phone {}", normalize::phone(&person.phone))
    } else if !person.subject.trim().is_empty() {
        format!("subject {} {}", partner.0, person.subject.trim())
    } else {
        return None;
    };
    let digest = master.derive("customer", &(organiser.to_owned(), identity).to_bytes());
    digest.first_chunk().copied().map(Key::from_le_bytes)
}

pub fn address_key(master: &MasterKeys, organiser: &str, address: &str) -> Option<Key> {
    let person = Person { mail: address.into(), ..Person::default() };
    key_of(master, organiser, PartnerId(0), &person)
}

/// Returns the events of each organiser, oldest first.
pub fn events_by_organiser(map: &Map) -> BTreeMap<String, Vec<SaleId>> {
    let mut all = BTreeMap::<String, Vec<SaleId>>::new();
    for event in map.sales.values().filter(|it| it.state != SaleState::Reserved) {
        all.entry(event.organiser.clone()).or_default().push(SaleId(event.sale_id));
    }
    all
}

fn belongs_to(map: &Map, event: SaleId, organiser: &str) -> bool {
    map.sales.get(&event.0).is_some_and(|it| it.organiser == organiser)
}

/// Returns the contacts of the other addresses that staff have merged with this one.
///
/// The address of a duplicate may be a stranger's, so it leads to the others only for staff.
pub(crate) async fn merged_contacts(
    router: &dyn Router,
    organiser: &str,
    address: &str,
    is_staff: bool,
) -> Result<Vec<(SaleId, u32)>, Unavailable> {
    let master = router.master_file().read().ok();
    let key = master.and_then(|master| address_key(&master, organiser, address));
    let Some((customers, key)) = Customers::of(router).zip(key) else {
        return Ok(Vec::new());
    };
    let with_other_addresses = |(_, mut found): (u32, Vec<Customer>)| {
        let mut customer = found.pop()?;
        let own = customer.addresses.iter().position(|it| it.key == key)?;
        let may_reach = !customer.addresses.remove(own).is_merged || is_staff;
        (may_reach && !customer.addresses.is_empty()).then_some(customer)
    };
    let lookup = || Lookup::Keys { keys: vec![key] };
    if with_other_addresses(customers.find(organiser, lookup(), 0).await?).is_none() {
        return Ok(Vec::new());
    }
    customers.refresh(organiser).await?;
    let customer = with_other_addresses(customers.find(organiser, lookup(), CONTACTS_MAX).await?);
    let (found, result) = customers.contacts(organiser, customer.as_slice(), None).await;
    result?;
    Ok(found.iter().map(|it| (it.event, it.contact.number)).collect())
}

/// Completes an erasure in these actors. It removes the customer keys that have no contact left, and raises `indexes`,
/// the log index up to which each group's files must be scrubbed, to cover the organisers.
pub(crate) async fn scrub(router: &dyn Router, actors: Vec<SaleId>, indexes: &mut Indexes) -> Result<(), Unavailable> {
    let Some(customers) = Customers::of(router) else {
        return Ok(());
    };
    let map = customers.cluster.map();
    let names = set_of(actors.iter().filter_map(|id| Some(map.actor(id.0)?.organiser.clone())));
    let refreshes = Vec::from_iter(names.iter().map(|name| customers.refresh_with_removals(name)));
    for result in run_all(refreshes).await {
        result?;
    }
    let (map, mut covered) = (customers.cluster.map(), BTreeSet::new());
    for name in &names {
        let id = SaleId::of_organiser(name);
        let is_created = map.actor(id.0).is_some_and(|it| it.state != SaleState::Reserved);
        let Some(assigned) = map.assignment(id.0).filter(|_| is_created) else {
            continue;
        };
        if assigned.moving.is_some() {
            return Err(Unavailable(id));
        }
        let mut files = Vec::from_iter(assigned.traces.iter().map(|(group, index)| (*group, *index)));
        // The log may still contain a key that was removed earlier, so each group is always scrubbed.
        if covered.insert(assigned.group) {
            let index = customers.submit(id, Service::EraseEnvelopes { numbers: Vec::new() }).await?;
            files.push((assigned.group, assigned.group_index(index).ok_or(Unavailable(id))?));
        }
        for (group, index) in files {
            let last = indexes.entry(group).or_default();
            *last = index.max(*last);
        }
    }
    Ok(())
}

/// Runs a few of the calls at a time, and returns their results in order.
pub fn run_all<'a, T: Send + 'a>(calls: Vec<BoxFuture<'a, T>>) -> BoxFuture<'a, Vec<T>> {
    stream::iter(calls).buffered(CONCURRENT_CALLS).collect::<Vec<T>>().boxed()
}

impl Customers {
    /// Starts the feed, and makes this node answer calls about customers.
    pub fn start(
        router: &Arc<ClusterRouter>,
        cluster: Cluster,
        organisers: Organisers,
        services: Arc<dyn InvoicingServices>,
    ) {
        let customers = Arc::new(Customers {
            invoices: Invoices::start(Arc::clone(router), cluster.clone(), organisers.clone(), services),
            router: Arc::clone(router),
            cluster,
            organisers,
            progress: Default::default(),
            buyers: Default::default(),
        });
        let service: Arc<dyn CustomerService> = Arc::<Customers>::clone(&customers);
        queries::register(&customers);
        router.set_customers(&service);
        tokio::spawn(customers.run_feed());
    }

    /// Returns `None` until the node has started.
    pub fn of(router: &dyn Router) -> Option<Arc<Customers>> {
        let service: Arc<dyn Any + Send + Sync> = router.customers()?;
        service.downcast().ok()
    }

    /// Waits until the organiser has every acknowledged contact.
    pub fn refresh<'a>(&'a self, organiser: &'a str) -> BoxFuture<'a, Result<(), Unavailable>> {
        self.ask_to_feed(organiser, Wanted::Contacts)
    }

    /// Like `refresh`, but also waits for every removal.
    pub fn refresh_with_removals<'a>(&'a self, organiser: &'a str) -> BoxFuture<'a, Result<(), Unavailable>> {
        self.ask_to_feed(organiser, Wanted::ContactsAndRemovals)
    }

    fn ask_to_feed<'a>(&'a self, organiser: &'a str, wanted: Wanted) -> BoxFuture<'a, Result<(), Unavailable>> {
        Box::pin(async move {
            let mut events = self.router.timeline_of(&self.cluster).all(Some(organiser));
            let map = self.cluster.map();
            events.retain(|event| belongs_to(&map, *event, organiser));
            let feed = Feed { organiser: organiser.to_owned(), is_quick: wanted == Wanted::Contacts };
            let is_whole = match wanted {
                Wanted::Contacts => self.queries().ask(feed, events).await.is_ok_and(|it| it.missing.is_empty()),
                Wanted::ContactsAndRemovals => self.queries().ask_whole(feed, events).await.is_ok(),
            };
            if is_whole { Ok(()) } else { Err(Unavailable(SaleId::of_organiser(organiser))) }
        })
    }

    fn queries(&self) -> Queries<'_> {
        Queries::new(&*self.router).within(TIMEOUT).retrying_for(TIMEOUT)
    }

    /// Returns the keys of a text as an email address, and as the subject of each partner.
    pub fn exact_keys(&self, organiser: &str, text: &str) -> BTreeSet<Key> {
        let Ok(master) = self.router.master_file().read() else {
            return BTreeSet::new();
        };
        let (map, person) = (self.cluster.map(), Person { subject: text.into(), ..Person::default() });
        let partners = map
            .partners
            .keys()
            .map(|id| PartnerId(*id))
            .chain([PartnerId(0), onsale_domain::orders::till::HOUSE_BOX_OFFICE]);
        partners
            .filter_map(|partner| key_of(&master, organiser, partner, &person))
            .chain(address_key(&master, organiser, text))
            .collect()
    }

    /// Returns the number of the organiser's customers, and those that were looked up.
    pub async fn find(
        &self,
        organiser: &str,
        lookup: Lookup,
        contacts_max: u32,
    ) -> Result<(u32, Vec<Customer>), Unavailable> {
        self.query(organiser, &FindCustomers { lookup, contacts_max }).await
    }

    /// Like `find`, but makes do with any replica if the organiser has no leader.
    pub async fn find_available(
        &self,
        organiser: &str,
        lookup: Lookup,
        contacts_max: u32,
    ) -> Result<Available<(u32, Vec<Customer>)>, Unavailable> {
        self.query_available(organiser, &FindCustomers { lookup, contacts_max }).await
    }

    /// Asks any replica of the organiser, so the caller must compare the checksum. Returns `None` if none answers.
    pub(crate) async fn find_events(&self, organiser: &str, query: &FindEvents) -> Option<(u64, BTreeSet<SaleId>)> {
        self.organisers.query(organiser, query, Freshness::Any).await.ok()
    }

    /// Returns the customers' contacts, newest first, and whether all events were read.
    pub async fn contacts(
        &self,
        organiser: &str,
        customers: &[Customer],
        viewer: Option<Viewer>,
    ) -> (Vec<Found>, Result<(), Unavailable>) {
        let (map, mut keys, mut by_event) = (self.cluster.map(), BTreeSet::new(), BTreeMap::<SaleId, Vec<u32>>::new());
        for address in customers.iter().flat_map(|it| &it.addresses) {
            keys.insert(address.key);
            for (event, number) in &address.contacts {
                by_event.entry(*event).or_default().push(*number);
            }
        }
        by_event.retain(|event, _| belongs_to(&map, *event, organiser));
        let events = Vec::from_iter(by_event.keys().copied());
        let gathered = self.queries().ask(ReadContacts { numbers: by_event, viewer }, events).await;
        let Ok(Gathered { parts, missing }) = gathered else {
            return (Vec::new(), Err(Unavailable(SaleId::of_organiser(organiser))));
        };
        let (mut all, mut result) = (Vec::new(), missing.events.first().map_or(Ok(()), |it| Err(Unavailable(*it))));
        let mut parts = Vec::from_iter(parts.into_iter().flatten());
        parts.sort_by_key(|it| it.event);
        for EventContacts { event, contacts } in parts {
            match self.identify(organiser, event, contacts) {
                Ok(found) => all.extend(found.into_iter().filter(|it| keys.contains(&it.key))),
                Err(error) => result = Err(error),
            }
        }
        all.sort_by_key(|it| std::cmp::Reverse((it.contact.at_ms, it.contact.number)));
        (all, result)
    }

    /// Reads contacts at their event's leader, and decrypts them. It omits those that identify nobody.
    pub fn read<'a>(
        &'a self,
        organiser: &'a str,
        event: SaleId,
        selection: Selection,
        viewer: Option<Viewer>,
    ) -> BoxFuture<'a, Result<Vec<Found>, Unavailable>> {
        Box::pin(async move {
            let contacts = self.ask_event::<Vec<Contact>>(event, NodeCall::Read { selection, viewer }).await?;
            self.identify(organiser, event, contacts)
        })
    }

    /// Prepares a search for words. Returns `None` for another selection, or without a master key.
    pub fn words_of(&self, selection: &Selection) -> Option<Arc<Words>> {
        let Selection::Words { text } = selection else { return None };
        Some(Arc::new(Words::new(self.router.master_file().read().ok()?, text)))
    }

    /// Like `read`, from a local replica.
    pub fn read_replica<'a>(
        &'a self,
        organiser: &'a str,
        replica: &'a SaleHandle,
        selection: Selection,
        viewer: Option<Viewer>,
    ) -> BoxFuture<'a, Result<Vec<Found>, Unavailable>> {
        Box::pin(async move {
            let contacts = reads::read(&self.router, replica, selection, viewer).await;
            self.identify(organiser, replica.id(), contacts.map_err(|_| Unavailable(replica.id()))?)
        })
    }

    fn identify(&self, organiser: &str, event: SaleId, contacts: Vec<Contact>) -> Result<Vec<Found>, Unavailable> {
        let (failed, mut found) = (Unavailable(event), Vec::new());
        for contact in contacts {
            let master = self.router.master_file().open().map_err(|_| failed)?;
            let person = master.decrypt_person(event, &contact.envelope).map_err(|_| failed)?;
            if let Some(key) = key_of(&master, organiser, contact.partner, &person) {
                found.push(Found { event, contact, person, key });
            }
        }
        Ok(found)
    }

    /// Returns the organiser's events that had contacts at the last refresh, oldest first. If the organiser has no
    /// leader, the newest may be missing.
    pub async fn events_with_contacts(&self, organiser: &str) -> Result<Vec<SaleId>, Unavailable> {
        let mirrors = self.query_available(organiser, &GetMirrors).await?.value;
        let (map, filled) = (self.cluster.map(), mirrors.into_iter().filter(|(_, mirror)| mirror.checksum != 0));
        Ok(filled.map(|(event, _)| event).filter(|event| belongs_to(&map, *event, organiser)).collect())
    }

    /// Returns the invoices of those orders that have any, once the event's leader has filed them.
    pub fn invoices_of(
        &self,
        event: SaleId,
        orders: Vec<OrderId>,
        replaces_receipt: bool,
    ) -> BoxFuture<'_, Result<Vec<OrderInvoices>, Unavailable>> {
        self.ask_event(event, NodeCall::Invoices { orders, replaces_receipt }).boxed()
    }

    /// Repeats a call while the event's leader is unavailable, unless its group is down.
    fn call_with_retries(&self, event: SaleId, call: NodeCall) -> BoxFuture<'_, Result<Bytes, Unavailable>> {
        Box::pin(async move {
            let deadline = Instant::now() + TIMEOUT;
            while Instant::now() < deadline {
                match timeout_at(deadline, self.call(event, &call)).await {
                    Ok(Ok(result)) => return Ok(result),
                    Ok(Err(FailureReason::NoLeader | FailureReason::Unspecified))
                        if !is_actor_down(&*self.router, event) => {}
                    Ok(Err(_)) | Err(_) => break,
                }
                sleep(RETRY_DELAY).await;
            }
            Err(Unavailable(event))
        })
    }

    fn call<'a>(&'a self, event: SaleId, call: &NodeCall) -> BoxFuture<'a, Result<Bytes, FailureReason>> {
        self.organisers.call_leader(event, Call::Customers(call.to_bytes().into())).boxed()
    }

    pub async fn query<Q: NumberedQuery>(&self, organiser: &str, query: &Q) -> Result<Q::Output, Unavailable> {
        let result = self.organisers.query(organiser, query, Freshness::Latest).await;
        result.map_err(|_| Unavailable(SaleId::of_organiser(organiser)))
    }

    async fn query_available<Q: NumberedQuery>(
        &self,
        organiser: &str,
        query: &Q,
    ) -> Result<Available<Q::Output>, Unavailable> {
        let error = match self.query(organiser, query).await {
            Ok(value) => return Ok(Available { value, outcome: Ok(()) }),
            Err(error) => error,
        };
        let value = self.organisers.query(organiser, query, Freshness::Any).await.map_err(|_| error)?;
        Ok(Available { value, outcome: Err(error) })
    }

    /// Sends an organiser a command that is safe to repeat, after creating its actor if necessary.
    pub async fn send_to(&self, organiser: &str, command: Service) -> Result<u64, Unavailable> {
        let actor = self.organisers.ensure(organiser).await;
        let actor = actor.map_err(|_| Unavailable(SaleId::of_organiser(organiser)))?;
        self.submit(actor, command).await
    }

    /// Returns the command's log index. It is not audited as part of the request that waits for it.
    async fn submit(&self, organiser: SaleId, command: Service) -> Result<u64, Unavailable> {
        match author::scope(None, self.organisers.submit(organiser, IdempotencyKey::NONE, command)).await {
            Answer::Done { log_index, .. } => Ok(log_index),
            _ => Err(Unavailable(organiser)),
        }
    }
}

impl CustomerService for Customers {
    fn serve(&self, event: SaleId, call: Bytes) -> BoxFuture<'_, Result<Bytes, FailureReason>> {
        Box::pin(async move {
            match NodeCall::from_bytes(&call).ok_or(FailureReason::BadRequest)? {
                NodeCall::Feed { organiser, events, is_quick } => {
                    self.feed(&organiser, events, is_quick).await.map(|()| Bytes::new())
                }
                NodeCall::Invoices { orders, replaces_receipt } => {
                    let found = self.invoices.read(event, orders, replaces_receipt).await;
                    Ok(found.map_err(|_| FailureReason::NoLeader)?.to_bytes().into())
                }
                NodeCall::Holders { numbers, filter, with_envelopes } => {
                    self.read_holders(event, numbers, filter, with_envelopes).await
                }
                NodeCall::Buyers { filters, may_be_stale } => self.read_buyers(event, filters, may_be_stale).await,
                NodeCall::Vouchers => {
                    let read = |sale: &Sale, _| sale.issued_vouchers().to_bytes();
                    self.read_latest(event, read).await
                }
                NodeCall::CardUse { cards } => {
                    let read = move |sale: &Sale, _| cards.iter().any(|it| sale.has_used_card(*it)).to_bytes();
                    self.read_latest(event, read).await
                }
                NodeCall::Demand { purchase } => {
                    self.read_latest(event, move |sale, _| sale.demand_of(&purchase).to_bytes()).await
                }
                NodeCall::Usage { purchase, inboxes } => self.read_usage(event, purchase, inboxes).await,
                NodeCall::Unanswered { hold, answered } => {
                    let read = move |sale: &Sale, _| {
                        sale.unanswered_question(hold, &answered).map(|it| it.label.clone()).to_bytes()
                    };
                    self.read_latest(event, read).await
                }
                NodeCall::Cards { selection } => self.read_cards(event, selection).await,
                NodeCall::Benefit { members, channel, hold } => self.read_benefit(event, members, channel, hold).await,
                NodeCall::Read { selection, viewer } => {
                    let replica = leading_replica(&self.router, event).await?;
                    reads::read(&self.router, &replica, selection, viewer).await.map(|found| found.to_bytes().into())
                }
            }
        })
    }
}

impl From<Unavailable> for FailureReason {
    fn from(_: Unavailable) -> FailureReason {
        FailureReason::NoLeader
    }
}

/// Returns an event's local replica, after proving that it leads.
async fn leading_replica(router: &ClusterRouter, event: SaleId) -> Result<SaleHandle, FailureReason> {
    let replica = router.replica(event).ok_or(FailureReason::NoLeader)?;
    prove(router, replica.group(), replica.read_barrier()).await.ok_or(FailureReason::NoLeader)?;
    Ok(replica)
}
