//! The report of returning buyers. It counts an order by its customer or, without one, by the partner's buyer key.
//!
//! The ranking is kept, and used again until the purchases of an event or the customers of an organiser have changed.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use onsale_admin::routes::{Call, Routes};
use onsale_admin::type_erased::blocking;
use onsale_api::call::{Answer, Caller, Refusal};
use onsale_api::operation::Reply;
use onsale_api::operations::customers::reports::ListReturningBuyers;
use onsale_api::problem::{Problem, Reason};
use onsale_api::table::{Cell, Column, Kind, Row, Table};
use onsale_api::text::id_text;
use onsale_auth::role::Right;
use onsale_core::ids::{IdempotencyKey, SaleId};
use onsale_domain::customers::{GetCustomerIds, Selection};
use onsale_domain::orders::vault::DisclosureKind;
use onsale_engine::customers::Customers;
use onsale_engine::query::{Freshness, Query, Share};
use onsale_reports::buyers::{
    COLUMNS, CustomerContact, EventPurchases, Purchase, ReturningBuyer, ReturningBuyers, Stamp,
};
use serde::{Deserialize, Serialize};

use crate::CustomerAdmin;
use crate::directory::{public_id, unavailable};

const PAGE_SIZE: usize = 500;
/// The number of events whose purchases are in memory together.
const EVENTS_AT_ONCE: usize = 32;
/// An organiser that answers later only prevents the ranking from being kept.
const DIGEST_TIMEOUT: Duration = Duration::from_secs(1);

pub(crate) fn routes(routes: &mut Routes<'_, CustomerAdmin>) {
    routes.add(CustomerAdmin::list_returning_buyers);
    routes.add_query(CustomerAdmin::stamps_in_group);
    routes.add_query(CustomerAdmin::purchases_in_group);
    routes.add_query(CustomerAdmin::organiser_digest);
}

#[derive(Serialize, Deserialize)]
struct GetStamps {}

#[derive(Serialize, Deserialize)]
struct EventStamp {
    event_id: u64,
    stamp: Stamp,
    has_contacts: bool,
}

impl Query for GetStamps {
    const NAME: &'static str = "customers.purchase_stamps";
    type Part = Vec<EventStamp>;

    fn freshness(&self) -> Freshness {
        Freshness::PreferLatest
    }
}

#[derive(Serialize, Deserialize)]
struct ListPurchases {}

impl Query for ListPurchases {
    const NAME: &'static str = "customers.purchases";
    const EVENTS_PER_CALL: usize = 4;
    type Part = Vec<(u64, Stamp, Vec<Purchase>)>;

    fn freshness(&self) -> Freshness {
        Freshness::PreferLatest
    }
}

/// Returns the digest of an organiser's actor, which changes with each of its commands.
#[derive(Serialize, Deserialize)]
struct GetDigest {}

impl Query for GetDigest {
    const NAME: &'static str = "customers.organiser_digest";
    type Part = u64;

    fn freshness(&self) -> Freshness {
        Freshness::Latest
    }
}

/// Everything that a ranking depends on.
#[derive(PartialEq)]
struct Basis {
    /// Derives the pseudonyms.
    secret: [u8; 32],
    /// Each event's organiser and stamp.
    events: BTreeMap<SaleId, (String, Stamp)>,
    /// The digest of each organiser that has customers in them. `None` if it is not known.
    organisers: BTreeMap<String, Option<u64>>,
    /// The organisers whose customers could not be brought up to date.
    lagging: BTreeSet<String>,
}

struct Ranking {
    basis: Basis,
    buyers: Vec<ReturningBuyer>,
    /// The sums over all buyers.
    orders: u64,
    tickets: u64,
}

impl CustomerAdmin {
    async fn list_returning_buyers(
        &self,
        call: &Call,
        ListReturningBuyers { query }: ListReturningBuyers,
    ) -> Answer<Reply> {
        let (page, request) = (query.rows()?, self.node.admit_table(call, query.format)?);
        let (caller, with_names) = (&call.caller, query.names);
        if with_names && !caller.role.may(Right::ReadPersonal) {
            return Err(Problem::new(Reason::Forbidden, "names: needs the permission personal:read").into());
        }
        let mut header = self.node.report_header("returning-buyers", None);
        let (ranking, events_missing) = self.ranking(caller).await?;
        header.events_elsewhere = events_missing;
        let (wanted, count) = (page.range(), ranking.buyers.len());
        let buyers = &ranking.buyers[wanted.start.min(count)..wanted.end.min(count)];
        let (mut columns, mut rows) = (COLUMNS.to_vec(), Vec::from_iter(buyers.iter().map(ReturningBuyer::row)));
        if with_names {
            columns.extend(["name", "email", "phone", "customer_id"].map(|name| Column::new(name, Kind::Text)));
            header.events_elsewhere += self.add_buyer_names(caller, buyers, &mut rows).await?;
            rows.iter_mut().for_each(|row| row.resize(columns.len(), Cell::Empty));
        }
        let mut table = blocking(move || Table::new(header, &columns, rows)).await?;
        if count > 0 {
            // The totals cover all pages.
            (table.totals[2], table.totals[3]) = (Cell::count(ranking.orders), Cell::count(ranking.tickets));
        }
        request.reply(page.of_table(table, count))
    }

    /// Returns the ranking over the caller's events, and the number of events that it leaves out.
    async fn ranking(&self, caller: &Caller) -> Answer<(Arc<Ranking>, usize)> {
        let (basis, unavailable_events) = self.ranking_basis(caller).await?;
        let scope = SaleId::of_organiser(caller.organiser.as_deref().unwrap_or_default());
        if let Some(kept) = self.node.summaries.get::<Ranking>(scope).filter(|it| it.basis == basis) {
            return Ok((kept, unavailable_events));
        }
        let (mut buyers, mut events_missing) = (ReturningBuyers::default(), 0);
        let mut is_as_stamped = basis.organisers.values().all(Option::is_some);
        // The newest event comes first, so that a customer's name is taken from their latest contact.
        let events = Vec::from_iter(basis.events.keys().rev().copied());
        for chunk in events.chunks(EVENTS_AT_ONCE) {
            let gathered = self.node.queries().ask(ListPurchases {}, chunk.to_vec()).await?;
            events_missing += gathered.missing.events.len();
            let mut found = Vec::from_iter(gathered.parts.into_iter().flatten());
            found.sort_by_key(|(event_id, ..)| Reverse(*event_id));
            for (event_id, stamp, purchases) in found {
                let event = SaleId(event_id);
                let Some((organiser, expected)) = basis.events.get(&event) else { continue };
                is_as_stamped &= stamp == *expected;
                let is_lagging = basis.lagging.contains(organiser);
                let Some(contacts) = self.customer_contacts(organiser, event, &purchases, is_lagging).await else {
                    events_missing += 1;
                    continue;
                };
                for purchase in &purchases {
                    buyers.add(event, purchase, purchase.contact.and_then(|number| contacts.get(&number).copied()));
                }
            }
        }
        let ranking = blocking(move || {
            let buyers = buyers.ranked(&basis.secret);
            let orders = buyers.iter().map(|it| u64::from(it.totals.orders)).sum();
            let tickets = buyers.iter().map(|it| u64::from(it.totals.tickets)).sum();
            Arc::new(Ranking { basis, buyers, orders, tickets })
        });
        let ranking = ranking.await?;
        if is_as_stamped && events_missing == 0 {
            let size_bytes = (ranking.buyers.len() + events.len()) * size_of::<ReturningBuyer>();
            self.node.summaries.put(scope, Arc::clone(&ranking), size_bytes);
        }
        Ok((ranking, unavailable_events + events_missing))
    }

    /// Also brings the organisers' customers up to date, and counts the events that cannot be read.
    async fn ranking_basis(&self, caller: &Caller) -> Answer<(Basis, usize)> {
        // The secret belongs to no event or request (hence the zeros), so all nodes compute the same pseudonyms.
        let secret = self.node.seed(SaleId(0), IdempotencyKey::NONE).await?.0;
        let visible = self.node.events_visible_to(caller);
        let mut owners = BTreeMap::from_iter(visible.into_iter().map(|it| (SaleId(it.sale_id), it.organiser)));
        let ids = Vec::from_iter(owners.keys().copied());
        let gathered = self.node.queries().ask(GetStamps {}, ids).await?;
        let (mut events, mut organisers) = (BTreeMap::new(), BTreeMap::new());
        for EventStamp { event_id, stamp, has_contacts } in gathered.parts.into_iter().flatten() {
            let Some(organiser) = owners.remove(&SaleId(event_id)) else { continue };
            if has_contacts {
                organisers.insert(organiser.clone(), None);
            }
            events.insert(SaleId(event_id), (organiser, stamp));
        }
        let mut lagging = BTreeSet::new();
        if let Some(client) = Customers::of(&**self.node.router()) {
            for (organiser, digest) in &mut organisers {
                if client.refresh(organiser).await.is_ok() {
                    let queries = self.node.queries().within(DIGEST_TIMEOUT);
                    *digest = queries.ask_one(GetDigest {}, SaleId::of_organiser(organiser)).await.ok();
                } else {
                    lagging.insert(organiser.clone());
                }
            }
        }
        Ok((Basis { secret, events, organisers, lagging }, gathered.missing.events.len()))
    }

    /// Asks the organiser for the customer of each contact. The report needs no leader, but returns `None` if the
    /// organiser cannot be read, or lags and lacks one of them.
    async fn customer_contacts(
        &self,
        organiser: &str,
        event: SaleId,
        purchases: &[Purchase],
        is_lagging: bool,
    ) -> Option<BTreeMap<u32, CustomerContact>> {
        let numbers = Vec::from_iter(BTreeSet::from_iter(purchases.iter().filter_map(|it| it.contact)));
        let mut contacts = BTreeMap::new();
        for page in numbers.chunks(PAGE_SIZE) {
            let freshness = if is_lagging { Freshness::Any } else { Freshness::Latest };
            let (organisers, query) = (self.node.organiser_client(), GetCustomerIds { event, numbers: page.to_vec() });
            let found = organisers.query(organiser, &query, freshness).await.ok()?;
            contacts.extend(found.into_iter().map(|(number, (id, is_merged))| {
                (number, CustomerContact { customer: public_id(organiser, id), event, number, is_merged })
            }));
        }
        (!is_lagging || contacts.len() == numbers.len()).then_some(contacts)
    }

    async fn stamps_in_group(&self, _: &GetStamps, share: &Share) -> Answer<Vec<EventStamp>> {
        let stamp =
            |event_id, it: &EventPurchases| EventStamp { event_id, stamp: it.stamp, has_contacts: it.has_contacts };
        self.read_purchases(share, stamp).await
    }

    async fn purchases_in_group(&self, _: &ListPurchases, share: &Share) -> Answer<Vec<(u64, Stamp, Vec<Purchase>)>> {
        self.read_purchases(share, |event_id, it| (event_id, it.stamp, it.purchases.to_vec())).await
    }

    /// Reads the summary of each event. A frozen event is reported as missing.
    async fn read_purchases<T: Send>(&self, share: &Share, read: fn(u64, &EventPurchases) -> T) -> Answer<Vec<T>> {
        let mut all = Vec::new();
        for replica in &share.events {
            match self.node.lasting_summary(replica, EventPurchases::default()).await {
                Ok(summary) => all.push(read(replica.id().0, &summary)),
                Err(Refusal::Problem(problem)) if problem.is(Reason::SaleFrozen) => share.skip(replica.id()),
                Err(refusal) => return Err(refusal),
            }
        }
        Ok(all)
    }

    async fn organiser_digest(&self, _: &GetDigest, share: &Share) -> Answer<u64> {
        let summary = share.events[0].summary().await;
        Ok(summary.map_err(|failure| self.node.read_failed(failure))?.digest)
    }

    /// Appends each customer's name, addresses and ID to their row. Returns the number of events whose names are left
    /// out, because their read cannot be recorded.
    async fn add_buyer_names(&self, caller: &Caller, buyers: &[ReturningBuyer], rows: &mut [Row]) -> Answer<usize> {
        let mut by_event = BTreeMap::<SaleId, BTreeMap<u32, (usize, u128)>>::new();
        for (index, buyer) in buyers.iter().enumerate() {
            if let Some(contact) = buyer.totals.contact {
                by_event.entry(contact.event).or_default().insert(contact.number, (index, contact.customer));
            }
        }
        let events = BTreeSet::from_iter(by_event.keys().copied());
        let unaudited = self.node.audit_reads(events, DisclosureKind::List).await?;
        by_event.retain(|event, _| !unaudited.contains(event));
        for (event, mut wanted) in by_event {
            let (client, organiser) = (self.customer_client()?, self.node.event_entry(event)?.organiser);
            let numbers = Vec::from_iter(wanted.keys().copied());
            for page in numbers.chunks(PAGE_SIZE) {
                let selection = Selection::Numbers { numbers: page.to_vec() };
                let read = client.read(&organiser, event, selection, self.customer_viewer(caller));
                for found in read.await.map_err(unavailable)? {
                    if let Some((index, customer)) = wanted.remove(&found.contact.number) {
                        let person = found.person;
                        let cells = [person.name, person.mail, person.phone, id_text(customer)];
                        rows[index].extend(cells.map(Cell::Text));
                    }
                }
            }
        }
        Ok(unaudited.len())
    }
}
