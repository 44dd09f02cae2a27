//! Finds customers: by address in the organiser's actor, and by name or phone number in the events' vaults.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use futures::FutureExt as _;
use onsale_admin::routes::{Call, Routes};
use onsale_api::call::Answer;
use onsale_api::customers::{CustomerList, CustomerQuery};
use onsale_api::operations::customers::directory::SearchCustomers;
use onsale_api::problem::Problem;
use onsale_api::requests;
use onsale_core::ids::{OrderId, SaleId};
use onsale_domain::customers::{Customer, Lookup, Selection, Viewer};
use onsale_domain::orders::vault::DisclosureKind;
use onsale_engine::customers::{CONCURRENT_CALLS, events_by_organiser, run_all};

use crate::CustomerAdmin;
use crate::directory::{HISTORY_MAX, summary, unavailable};

const PAGE_SIZE: usize = 25;
/// The contacts of an address from which a row takes its details.
const SUMMARY_CONTACTS: u32 = 2;

pub(crate) fn routes(routes: &mut Routes<'_, CustomerAdmin>) {
    routes.add(CustomerAdmin::search_customers);
}

struct Matches {
    total: u32,
    customers: Vec<Customer>,
    is_complete: bool,
}

impl CustomerAdmin {
    async fn search_customers(&self, call: &Call, SearchCustomers { query }: SearchCustomers) -> Answer<CustomerList> {
        let caller = &call.caller;
        let (client, viewer) = (self.customer_client()?, self.customer_viewer(caller));
        let selection = selection_of(&query)?;
        let from = query.page.as_deref().map_or(Ok(u64::MAX), str::parse);
        let from = from.map_err(|_| Problem::bad_request("page: must be the next_page of an earlier response"))?;
        let mut organisers = events_by_organiser(&self.node.map());
        // A subscriber may outlive all of the organiser's events.
        for name in self.node.organisers_visible_to(caller) {
            organisers.entry(name).or_default();
        }
        organisers.retain(|name, events| {
            events.retain(|event| query.event.is_none_or(|it| it == event.0));
            caller.can_access(name)
                && query.organiser.as_ref().is_none_or(|it| it == name)
                && (query.event.is_none() || !events.is_empty())
        });
        let searches = Vec::from_iter(organisers.iter().map(|(name, events)| {
            self.matching_customers(name, events, selection.as_ref(), &query, from, viewer).boxed()
        }));
        let results = run_all(searches).await;

        let (mut all, mut total, mut is_complete) = (Vec::new(), 0, true);
        for (name, matches) in organisers.keys().zip(results) {
            let matches = matches?;
            total += matches.total;
            is_complete &= matches.is_complete;
            all.extend(matches.customers.into_iter().map(|it| (name, it)));
        }
        all.sort_by_key(|(_, customer)| Reverse(customer.id));
        let next = all.get(PAGE_SIZE).map(|(_, customer)| customer.id);
        let mut page = BTreeMap::<&String, Vec<Customer>>::new();
        for (name, customer) in all.into_iter().take(PAGE_SIZE) {
            page.entry(name).or_default().push(customer);
        }

        let (mut rows, mut events) = (Vec::new(), BTreeSet::new());
        for (name, customers) in page {
            let (contacts, read) = client.contacts(name, &customers, viewer).await;
            is_complete &= read.is_ok();
            let marketing = self.visible_consents(caller, name, &customers).await?;
            if marketing.active().any(|it| contacts.iter().all(|found| found.key != it.key)) {
                client.audit_consents(name, DisclosureKind::List).await.map_err(unavailable)?;
            }
            events.extend(contacts.iter().map(|it| it.event));
            rows.extend(customers.iter().filter_map(|it| Some((it.id, summary(name, it, &contacts, &marketing)?))));
        }
        self.audit_contacts(events, DisclosureKind::List).await?;
        rows.sort_by_key(|(id, _)| Reverse(*id));
        Ok(CustomerList {
            customers: rows.into_iter().map(|(_, row)| row).collect(),
            total: (selection.is_none() && viewer.is_none()).then_some(total),
            next_page: next.filter(|_| selection.is_none()).map(|id| id.to_string()),
            has_more: next.is_some() && selection.is_some(),
            is_complete,
        })
    }

    async fn matching_customers(
        &self,
        organiser: &str,
        events: &[SaleId],
        selection: Option<&Selection>,
        query: &CustomerQuery,
        from: u64,
        viewer: Option<Viewer>,
    ) -> Answer<Matches> {
        let client = self.customer_client()?;
        let mut is_complete = client.refresh(organiser).await.is_ok();
        let count = PAGE_SIZE as u32 + 1;
        let mut lookup = Lookup::Newest { from, count };
        if query.tag.is_some() || query.subscribed {
            let mut tags = BTreeMap::new();
            if let Some(name) = &query.tag {
                tags = self.tags_named(organiser, name).await?;
            }
            if viewer.is_some() || (query.tag.is_some() && tags.is_empty()) {
                return Ok(Matches { total: 0, customers: Vec::new(), is_complete });
            }
            let (mut segments, read) = client.segments(organiser, &tags, None, query.page.is_some()).await;
            is_complete &= read.is_ok();
            lookup = Lookup::Filtered { from, count, segment: segments.pop(), only_subscribed: query.subscribed };
        }
        if let Some(selection) = selection {
            let (mut events, mut exact) = (events, BTreeSet::new());
            if let Selection::Words { text } = selection {
                exact = client.exact_keys(organiser, text);
                if onsale_units::email::address(text).is_some() {
                    events = &[];
                }
            }
            let mut keys = BTreeSet::new();
            for chunk in events.rchunks(CONCURRENT_CALLS) {
                let reads =
                    Vec::from_iter(chunk.iter().map(|event| client.read(organiser, *event, selection.clone(), viewer)));
                for found in run_all(reads).await {
                    is_complete &= found.is_ok();
                    keys.extend(found.into_iter().flatten().map(|it| it.key));
                }
                // Merged keys share a row, so a full page may need more of them.
                if keys.len() > 2 * PAGE_SIZE {
                    break;
                }
            }
            lookup = Lookup::Keys { keys: keys.into_iter().chain(exact).collect() };
        }
        // A point of sale's own contact may be an old one.
        let contacts_max = viewer.map_or(SUMMARY_CONTACTS, |_| HISTORY_MAX);
        let (total, customers) = client.find(organiser, lookup, contacts_max).await.map_err(unavailable)?;
        Ok(Matches { total, customers, is_complete })
    }
}

fn selection_of(query: &CustomerQuery) -> Result<Option<Selection>, Problem> {
    let text = query.q.trim().to_owned();
    requests::validate_text("q", &text)?;
    if (query.tag.is_some() || query.subscribed) && (!text.is_empty() || query.order_id.is_some()) {
        return Err(Problem::bad_request("tag and subscribed cannot be combined with q or order_id"));
    }
    match (&query.order_id, query.event) {
        (None, None) => Ok((!text.is_empty()).then_some(Selection::Words { text })),
        (Some(id), Some(_)) if text.is_empty() => {
            Ok(Some(Selection::Order { order: OrderId(requests::id("order_id", id)?) }))
        }
        _ => Err(Problem::bad_request("event and order_id must be given together, and without q")),
    }
}
