//! The report of returning buyers. It counts an order by its customer or, without one, by the partner's buyer key.

use std::collections::{BTreeMap, BTreeSet, HashMap};

use onsale_admin::routes::{Call, Routes};
use onsale_admin::type_erased::blocking;
use onsale_api::call::{Answer, Caller};
use onsale_api::operation::Reply;
use onsale_api::operations::customers::reports::ListReturningBuyers;
use onsale_api::problem::{Problem, Reason};
use onsale_api::table::{Cell, Column, Kind, Row, Table};
use onsale_api::text::id_text;
use onsale_auth::role::Right;
use onsale_core::ids::{BuyerId, IdempotencyKey, PartnerId, SaleId};
use onsale_domain::Sale;
use onsale_domain::customers::{GetCustomerIds, Selection};
use onsale_domain::orders::vault::DisclosureKind;
use onsale_engine::customers::Customers;
use onsale_engine::organisers::Freshness;
use onsale_engine::recommend::Pseudonym;
use onsale_reports::OrderFacts;
use onsale_reports::tallies::{ReturningBuyers, Tally as _};

use crate::CustomerAdmin;
use crate::directory::{public_id, unavailable};

const PAGE_SIZE: u32 = 500;
/// A made-up partner ID, which keeps the pseudonyms of customers apart from those of buyer keys.
const CUSTOMERS: PartnerId = PartnerId(u32::MAX - 7);

pub(crate) fn routes(routes: &mut Routes<'_, CustomerAdmin>) {
    routes.add(CustomerAdmin::list_returning_buyers);
}

/// The contact from which a customer's name is taken.
#[derive(Clone, Copy)]
struct Source {
    customer: u128,
    event: SaleId,
    number: u32,
    /// Whether the contact came from a merged duplicate. The customer's own contact is preferred.
    is_merged: bool,
}

/// Returns a paid order with its contact's number. An erased buyer's order is not counted.
fn counted_order(sale: &Sale, number: u32) -> Option<(OrderFacts, Option<u32>)> {
    let facts = OrderFacts::of(sale, number).filter(OrderFacts::is_paid)?;
    let contact = sale.buyer_contact(facts.order.id);
    (contact.is_some() || sale.contact_number(facts.order.id).is_none()).then_some((facts, contact))
}

impl CustomerAdmin {
    async fn list_returning_buyers(
        &self,
        call: &Call,
        ListReturningBuyers { query }: ListReturningBuyers,
    ) -> Answer<Reply> {
        let request = self.node.admit_table(call, query.format)?;
        let (caller, with_names) = (&call.caller, query.names);
        if with_names && !caller.role.may(Right::ReadPersonal) {
            return Err(Problem::new(Reason::Forbidden, "names: needs the permission personal:read").into());
        }
        // The secret belongs to no event or request (hence the zeros), so all nodes compute the same pseudonyms.
        let secret = self.node.seed(SaleId(0), IdempotencyKey::NONE).await?.0;
        let (mut buyers, mut sources) = (ReturningBuyers::new(secret), HashMap::new());
        let mut header = self.node.report_header("returning-buyers", None);
        let (client, mut refreshed) = (Customers::of(&**self.node.router()), BTreeSet::new());
        // The organisers whose customers could not be brought up to date.
        let mut lagging = BTreeSet::new();
        for entry in self.node.events_visible_to(caller) {
            let (event, organiser) = (SaleId(entry.sale_id), &entry.organiser);
            let Some((replica, facts)) = self.node.local_event_facts(event).await? else {
                header.events_elsewhere += 1;
                continue;
            };
            for first in (0..facts.orders).step_by(PAGE_SIZE as usize) {
                let page = first..facts.orders.min(first + PAGE_SIZE);
                let orders = self
                    .node
                    .read(&replica, |sale, _| Vec::from_iter(page.filter_map(|number| counted_order(sale, number))));
                // Ask the organiser for the customer of each order's contact.
                let (orders, mut ids) = (orders.await?, BTreeMap::new());
                let numbers = Vec::from_iter(orders.iter().filter_map(|(_, contact)| *contact));
                if let Some(client) = &client
                    && !numbers.is_empty()
                {
                    if refreshed.insert(organiser.clone()) && client.refresh(organiser).await.is_err() {
                        lagging.insert(organiser.clone());
                    }
                    // The report needs no leader. If a lagging organiser lacks customers, the event counts as missing.
                    let (is_lagging, count) = (lagging.contains(organiser), BTreeSet::from_iter(&numbers).len());
                    let freshness = if is_lagging { Freshness::Any } else { Freshness::Latest };
                    let (organisers, query) = (self.node.organiser_client(), GetCustomerIds { event, numbers });
                    let found = organisers.query(organiser, &query, freshness).await;
                    ids = found.map_err(onsale_admin::organisers::unavailable)?;
                    if is_lagging && ids.len() < count {
                        header.events_elsewhere += 1;
                        break;
                    }
                }
                // Count each order under its customer or, without one, under its buyer key.
                for (order, contact) in orders {
                    let Some((&number, &(id, is_merged))) = contact.and_then(|it| ids.get_key_value(&it)) else {
                        buyers.add(&facts, &order);
                        continue;
                    };
                    let customer = public_id(organiser, id);
                    let buyer = Pseudonym::of(&secret, CUSTOMERS, BuyerId(customer));
                    buyers.add_for(buyer, &order);
                    if with_names && sources.get(&buyer).is_none_or(|it: &Source| it.is_merged) {
                        sources.insert(buyer, Source { customer, event, number, is_merged });
                    }
                }
            }
            // This only marks the end of the event.
            buyers.rows(&facts);
        }
        let mut columns = buyers.columns().to_vec();
        let mut rows = blocking(move || buyers.into_rows()).await?;
        if with_names {
            columns.extend(["name", "email", "phone", "customer_id"].map(|name| Column::new(name, Kind::Text)));
            self.add_buyer_names(caller, &mut rows, &sources).await?;
        }
        let rows = Vec::from_iter(rows.into_iter().map(|(_, mut row)| {
            row.resize(columns.len(), Cell::Empty);
            row
        }));
        request.reply(blocking(move || Table::new(header, &columns, rows)).await?)
    }

    async fn add_buyer_names(
        &self,
        caller: &Caller,
        rows: &mut [(Pseudonym, Row)],
        sources: &HashMap<Pseudonym, Source>,
    ) -> Answer<()> {
        let mut by_event = BTreeMap::<SaleId, BTreeMap<u32, (usize, u128)>>::new();
        for (index, (buyer, _)) in rows.iter().enumerate() {
            if let Some(source) = sources.get(buyer) {
                by_event.entry(source.event).or_default().insert(source.number, (index, source.customer));
            }
        }
        for (event, mut wanted) in by_event {
            self.node.audit_read(event, DisclosureKind::List).await?;
            let (client, organiser) = (self.customer_client()?, self.node.event_entry(event)?.organiser);
            let numbers = Vec::from_iter(wanted.keys().copied());
            for page in numbers.chunks(PAGE_SIZE as usize) {
                let selection = Selection::Numbers { numbers: page.to_vec() };
                let read = client.read(&organiser, event, selection, self.customer_viewer(caller));
                for found in read.await.map_err(unavailable)? {
                    if let Some((index, customer)) = wanted.remove(&found.contact.number) {
                        let person = found.person;
                        let cells = [person.name, person.mail, person.phone, id_text(customer)];
                        rows[index].1.extend(cells.map(Cell::Text));
                    }
                }
            }
        }
        Ok(())
    }
}
