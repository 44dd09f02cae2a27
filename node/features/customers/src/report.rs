//! The report of returning buyers. It counts an order by its customer or, without one, by the partner's buyer key.
//!
//! The ranking is kept, and new purchases are added to it. It is made again when an earlier purchase or customer has
//! changed.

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
use onsale_domain::Sale;
use onsale_domain::customers::{GetCustomerIds, GetGrouping, Grouping, Selection};
use onsale_domain::orders::vault::DisclosureKind;
use onsale_engine::customers::Customers;
use onsale_engine::query::{Freshness, Query, Share};
use onsale_reports::buyers::{
    ADDITIONS_MAX, COLUMNS, CustomerContact, EventPurchases, Purchase, RankedBuyers, ReturningBuyer, ReturningBuyers,
    Stamp,
};
use serde::{Deserialize, Serialize};
use tokio::time::timeout;

use crate::CustomerAdmin;
use crate::directory::{public_id, unavailable};

const PAGE_SIZE: usize = 500;
/// The number of events whose purchases are in memory together.
const EVENTS_AT_ONCE: usize = 32;
/// An organiser that answers later only prevents the ranking from being kept.
const GROUPING_TIMEOUT: Duration = Duration::from_secs(1);

pub(crate) fn routes(routes: &mut Routes<'_, CustomerAdmin>) {
    routes.add(CustomerAdmin::list_returning_buyers);
    routes.add_query(CustomerAdmin::stamps_in_group);
    routes.add_query(CustomerAdmin::purchases_in_group);
    routes.add_query(CustomerAdmin::additions_in_group);
}

#[derive(Serialize, Deserialize)]
struct GetStamps {}

impl Query for GetStamps {
    const NAME: &'static str = "customers.purchase_stamps";
    type Part = Vec<(u64, Stamp)>;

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

/// Returns the purchases that each event has gained from one stamp to another.
#[derive(Serialize, Deserialize)]
struct ListAdditions {
    stamps: BTreeMap<u64, (Stamp, Stamp)>,
}

impl Query for ListAdditions {
    const NAME: &'static str = "customers.added_purchases";
    /// Leaves out an event whose earlier purchases may have changed.
    type Part = Vec<(u64, Vec<Purchase>)>;

    fn freshness(&self) -> Freshness {
        Freshness::PreferLatest
    }
}

/// Everything that a ranking depends on.
struct Basis {
    /// Derives the pseudonyms.
    secret: [u8; 32],
    /// Each event's organiser and stamp.
    events: BTreeMap<SaleId, (String, Stamp)>,
    /// The customers of each organiser that has any in them. `None` if they are not known.
    organisers: BTreeMap<String, Option<Grouping>>,
    /// The organisers whose customers could not be brought up to date.
    lagging: BTreeSet<String>,
    /// Whether the customers of the kept ranking are known to be unchanged.
    has_same_customers: bool,
}

struct Ranking {
    basis: Basis,
    ranked: RankedBuyers,
}

impl Basis {
    /// Returns the stamps of the events that have changed. Returns `None` unless they have only gained a few purchases.
    fn additions_since(&self, kept: &Basis) -> Option<ListAdditions> {
        let is_still_there = |(event, (organiser, _)): (&SaleId, &(String, Stamp))| {
            self.events.get(event).is_some_and(|(owner, _)| owner == organiser)
        };
        if !self.has_same_customers || self.secret != kept.secret || !kept.events.iter().all(is_still_there) {
            return None;
        }
        let (mut stamps, mut total) = (BTreeMap::new(), 0_u32);
        for (event, (_, stamp)) in &self.events {
            let earlier = kept.events.get(event).map(|(_, it)| *it).unwrap_or_default();
            let count = stamp.additions_since(earlier)?;
            if count > 0 {
                stamps.insert(event.0, (earlier, *stamp));
                total = total.saturating_add(count);
            }
        }
        (total <= ADDITIONS_MAX).then_some(ListAdditions { stamps })
    }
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
        let ranking = &ranking.ranked;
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
        let scope = SaleId::of_organiser(caller.organiser.as_deref().unwrap_or_default());
        let kept = self.node.summaries.get::<Ranking>(scope);
        let (basis, unavailable_events) = self.ranking_basis(caller, kept.as_ref().map(|it| &it.basis)).await?;
        if let Some(kept) = kept
            && let Some(additions) = basis.additions_since(&kept.basis)
        {
            if additions.stamps.is_empty() {
                return Ok((kept, unavailable_events));
            }
            let extended = self.extend_ranking(kept, &basis, additions).await;
            if let Some(ranked) = extended {
                let ranking = Arc::new(Ranking { basis, ranked });
                self.keep_ranking(scope, &ranking);
                return Ok((ranking, unavailable_events));
            }
        }
        let (mut buyers, mut events_missing) = (ReturningBuyers::default(), 0);
        let mut is_as_stamped = basis.organisers.values().all(Option::is_some);
        let events = Vec::from_iter(basis.events.keys().copied());
        for chunk in events.chunks(EVENTS_AT_ONCE) {
            let gathered = self.node.queries().ask(ListPurchases {}, chunk.to_vec()).await?;
            events_missing += gathered.missing.events.len();
            let found = Vec::from_iter(gathered.parts.into_iter().flatten());
            for (event_id, stamp, purchases) in found {
                let event = SaleId(event_id);
                let Some((organiser, expected)) = basis.events.get(&event) else { continue };
                // What was sold since the stamp is left for the next extension.
                let stamped = expected.purchases_among(&purchases, stamp);
                is_as_stamped &= stamped.is_some();
                let purchases = stamped.unwrap_or(&purchases);
                let is_lagging = basis.lagging.contains(organiser);
                let Some(contacts) = self.customer_contacts(organiser, event, purchases, is_lagging).await else {
                    events_missing += 1;
                    continue;
                };
                for purchase in purchases {
                    buyers.add(event, purchase, purchase.contact.and_then(|number| contacts.get(&number).copied()));
                }
            }
        }
        let ranking = blocking(move || Arc::new(Ranking { ranked: buyers.ranked(&basis.secret), basis })).await?;
        if is_as_stamped && events_missing == 0 {
            self.keep_ranking(scope, &ranking);
        }
        Ok((ranking, unavailable_events + events_missing))
    }

    fn keep_ranking(&self, scope: SaleId, ranking: &Arc<Ranking>) {
        let events_bytes = ranking.basis.events.len() * size_of::<(SaleId, String, Stamp)>();
        self.node.summaries.put(scope, Arc::clone(ranking), ranking.ranked.size_bytes() + events_bytes);
    }

    /// Returns `None` if the ranking has to be made again.
    async fn extend_ranking(&self, kept: Arc<Ranking>, basis: &Basis, query: ListAdditions) -> Option<RankedBuyers> {
        let events = Vec::from_iter(query.stamps.keys().copied().map(SaleId));
        let (count, mut added) = (events.len(), ReturningBuyers::default());
        let gathered = self.node.queries().ask(query, events).await.ok()?;
        let found = Vec::from_iter(gathered.parts.into_iter().flatten());
        if found.len() < count {
            return None;
        }
        for (event_id, purchases) in found {
            let event = SaleId(event_id);
            let (organiser, _) = basis.events.get(&event)?;
            let is_lagging = basis.lagging.contains(organiser);
            let contacts = self.customer_contacts(organiser, event, &purchases, is_lagging).await?;
            for purchase in &purchases {
                added.add(event, purchase, purchase.contact.and_then(|number| contacts.get(&number).copied()));
            }
        }
        blocking(move || kept.ranked.extended(added, &kept.basis.secret)).await.ok()?
    }

    /// Also brings the organisers' customers up to date, and counts the events that cannot be read.
    async fn ranking_basis(&self, caller: &Caller, kept: Option<&Basis>) -> Answer<(Basis, usize)> {
        // The secret belongs to no event or request (hence the zeros), so all nodes compute the same pseudonyms.
        let secret = self.node.seed(SaleId(0), IdempotencyKey::NONE).await?.0;
        let visible = self.node.events_visible_to(caller);
        let mut owners = BTreeMap::from_iter(visible.into_iter().map(|it| (SaleId(it.sale_id), it.organiser)));
        let ids = Vec::from_iter(owners.keys().copied());
        let gathered = self.node.queries().ask(GetStamps {}, ids).await?;
        let (mut events, mut organisers) = (BTreeMap::new(), BTreeMap::new());
        for (event_id, stamp) in gathered.parts.into_iter().flatten() {
            let Some(organiser) = owners.remove(&SaleId(event_id)) else { continue };
            if stamp.has_contacts() {
                organisers.insert(organiser.clone(), None);
            }
            events.insert(SaleId(event_id), (organiser, stamp));
        }
        let (mut lagging, mut unchanged) = (BTreeSet::new(), 0);
        if let Some(client) = Customers::of(&**self.node.router()) {
            for (organiser, grouping) in &mut organisers {
                if client.refresh(organiser).await.is_ok() {
                    let earlier = kept.and_then(|it| *it.organisers.get(organiser)?).unwrap_or_default();
                    let query = GetGrouping { earlier };
                    if let Ok(Ok((now, is_same))) = timeout(GROUPING_TIMEOUT, client.query(organiser, &query)).await {
                        *grouping = Some(now);
                        unchanged += usize::from(is_same);
                    }
                } else {
                    lagging.insert(organiser.clone());
                }
            }
        }
        let has_same_customers = unchanged == organisers.len();
        Ok((Basis { secret, events, organisers, lagging, has_same_customers }, gathered.missing.events.len()))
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

    async fn stamps_in_group(&self, _: &GetStamps, share: &Share) -> Answer<Vec<(u64, Stamp)>> {
        let mut all = Vec::new();
        for replica in &share.events {
            // An archived event is loaded once, for both its stamp and its purchases.
            let stamp = if replica.is_archived() {
                self.node.lasting_summary(replica, EventPurchases::default()).await.map(|it| it.stamp)
            } else {
                self.node.summary(replica, Stamp::default()).await.map(|it| *it)
            };
            all.extend(unless_frozen(share, replica.id(), stamp)?.map(|it| (replica.id().0, it)));
        }
        Ok(all)
    }

    async fn purchases_in_group(&self, _: &ListPurchases, share: &Share) -> Answer<Vec<(u64, Stamp, Vec<Purchase>)>> {
        let mut all = Vec::new();
        for replica in &share.events {
            let summary = self.node.lasting_summary(replica, EventPurchases::default()).await;
            let summary = unless_frozen(share, replica.id(), summary)?;
            all.extend(summary.map(|it| (replica.id().0, it.stamp, it.purchases.to_vec())));
        }
        Ok(all)
    }

    async fn additions_in_group(&self, query: &ListAdditions, share: &Share) -> Answer<Vec<(u64, Vec<Purchase>)>> {
        let mut all = Vec::new();
        for replica in &share.events {
            let Some(&(earlier, stamp)) = query.stamps.get(&replica.id().0) else { continue };
            let added = replica.peek(move |sale: &Sale| stamp.purchases_since(earlier, sale)).await;
            all.extend(added.ok().flatten().map(|purchases| (replica.id().0, purchases)));
        }
        Ok(all)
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

/// Reports a frozen event as missing.
fn unless_frozen<T>(share: &Share, event: SaleId, read: Answer<T>) -> Answer<Option<T>> {
    match read {
        Err(Refusal::Problem(problem)) if problem.is(Reason::SaleFrozen) => {
            share.skip(event);
            Ok(None)
        }
        other => other.map(Some),
    }
}
