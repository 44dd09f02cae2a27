//! Finds customers: by address in the organiser's actor, and by name or phone number in the events' vaults.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use futures::FutureExt as _;
use onsale_admin::routes::{Call, Routes};
use onsale_api::call::{Answer, Caller};
use onsale_api::customers::{CustomerList, CustomerQuery};
use onsale_api::operations::customers::directory::SearchCustomers;
use onsale_api::problem::Problem;
use onsale_api::requests;
use onsale_core::ids::{OrderId, SaleId};
use onsale_domain::customers::{Customer, Key, Lookup, Selection, Viewer};
use onsale_domain::orders::vault::DisclosureKind;
use onsale_engine::customers::run_all;
use onsale_engine::query::{Freshness, Gathered, Query, Share, wire};
use serde::{Deserialize, Serialize};

use crate::CustomerAdmin;
use crate::directory::{HISTORY_MAX, summary, unavailable, unless_unavailable};

const PAGE_SIZE: usize = 25;
/// Merged keys share a row, so a full page may need more of them.
const KEYS_WANTED: usize = 2 * PAGE_SIZE;
/// Reads that wait together share the cost of waking the runtime's threads.
const PROBED_AT_ONCE: usize = 64;
/// The refresh before the search and the reads after it may each wait as long for a group that is down.
const SEARCH_TIMEOUT: Duration = Duration::from_secs(8);
/// The contacts of an address from which a row takes its details.
const SUMMARY_CONTACTS: u32 = 2;
/// Used instead while an event cannot be read, because it may have the newest ones.
const OUTAGE_CONTACTS: u32 = 50;

pub(crate) fn routes(routes: &mut Routes<'_, CustomerAdmin>) {
    routes.add(CustomerAdmin::search_customers);
    routes.add_query(CustomerAdmin::find_keys);
}

/// Asks for the customer keys of the matching contacts, by event.
#[derive(Serialize, Deserialize)]
struct FindKeys {
    organiser: String,
    #[serde(with = "wire::stored")]
    selection: Selection,
    #[serde(with = "wire::stored")]
    viewer: Option<Viewer>,
}

impl Query for FindKeys {
    const NAME: &'static str = "customers.find_keys";
    type Part = Vec<(u64, Vec<Key>)>;

    fn freshness(&self) -> Freshness {
        Freshness::Latest
    }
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
        let mut organisers = self.organisers_with_events(caller);
        // A subscriber may outlive all of the organiser's events.
        organisers.extend(self.node.organisers_visible_to(caller));
        let owner = query.event.and_then(|id| self.node.event_entry(SaleId(id)).ok()).map(|it| it.organiser);
        organisers.retain(|name| {
            query.organiser.as_ref().is_none_or(|it| it == name)
                && (query.event.is_none() || owner.as_ref() == Some(name))
        });
        let searches = Vec::from_iter(
            organisers
                .iter()
                .map(|name| self.matching_customers(name, selection.as_ref(), &query, from, viewer).boxed()),
        );
        let results = run_all(searches).await;

        let (mut all, mut total, mut is_complete) = (Vec::new(), 0, true);
        for (name, matches) in organisers.iter().zip(results) {
            let Some(matches) = unless_unavailable(matches)? else {
                is_complete = false;
                continue;
            };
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

        let mut rows = Vec::new();
        for (name, customers) in page {
            let (mut contacts, read) = client.contacts(name, &customers, viewer).await;
            if read.is_err() && viewer.is_none() {
                let keys = customers.iter().flat_map(|it| &it.addresses).map(|it| it.key).collect();
                if let Ok(found) = client.find_available(name, Lookup::Keys { keys }, OUTAGE_CONTACTS).await {
                    (contacts, _) = client.contacts(name, &found.value.1, viewer).await;
                }
            }
            is_complete &= read.is_ok();
            is_complete &= self.keep_audited(&mut contacts, DisclosureKind::List).await?.is_ok();
            let marketing = unless_unavailable(self.visible_consents(caller, name, &customers).await)?;
            is_complete &= marketing.is_some();
            let marketing = marketing.unwrap_or_default();
            if marketing.active().any(|it| contacts.iter().all(|found| found.key != it.key)) {
                client.audit_consents(name, DisclosureKind::List).await.map_err(unavailable)?;
            }
            rows.extend(customers.iter().filter_map(|it| Some((it.id, summary(name, it, &contacts, &marketing)?))));
        }
        rows.sort_by_key(|(id, _)| Reverse(*id));
        Ok(CustomerList {
            customers: rows.into_iter().map(|(_, row)| row).collect(),
            total: (selection.is_none() && viewer.is_none()).then_some(total),
            next_page: next.filter(|_| selection.is_none()).map(|id| id.to_string()),
            has_more: next.is_some() && selection.is_some(),
            is_complete,
        })
    }

    /// Returns the organisers that have an event, as far as the caller may see them.
    pub(crate) fn organisers_with_events(&self, caller: &Caller) -> BTreeSet<String> {
        let index = self.node.event_index();
        index.organisers().filter(|name| caller.can_access(name)).map(str::to_owned).collect()
    }

    /// Searches a group's events from the newest on, until it has enough keys.
    async fn find_keys(&self, query: &FindKeys, share: &Share) -> Answer<Vec<(u64, Vec<Key>)>> {
        let (client, mut all, mut found) = (self.customer_client()?, BTreeSet::new(), Vec::new());
        let words = client.words_of(&query.selection);
        for replicas in share.events.rchunks(PROBED_AT_ONCE) {
            let ruled_out = match &words {
                Some(words) => Arc::clone(words).rule_out(replicas).await,
                None => BTreeSet::new(),
            };
            for replica in replicas.iter().rev() {
                if ruled_out.contains(&replica.id()) {
                    continue;
                }
                let read = client.read_replica(&query.organiser, replica, query.selection.clone(), query.viewer);
                let Ok(contacts) = read.await else {
                    share.skip(replica.id());
                    continue;
                };
                let keys = Vec::from_iter(contacts.into_iter().map(|it| it.key).filter(|key| all.insert(*key)));
                if !keys.is_empty() {
                    found.push((replica.id().0, keys));
                }
                if all.len() > KEYS_WANTED {
                    return Ok(found);
                }
            }
        }
        Ok(found)
    }

    async fn matching_customers(
        &self,
        organiser: &str,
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
            let (mut events, mut exact) = (Vec::from_iter(query.event.map(SaleId)), BTreeSet::new());
            if let Selection::Words { text } = selection {
                exact = client.exact_keys(organiser, text);
                if onsale_units::email::address(text).is_none() {
                    events = client.events_with_contacts(organiser).await.map_err(unavailable)?;
                }
            }
            let search = FindKeys { organiser: organiser.to_owned(), selection: selection.clone(), viewer };
            let Gathered { parts, missing } = self.node.queries().within(SEARCH_TIMEOUT).ask(search, events).await?;
            is_complete &= missing.is_empty();
            let mut keys = BTreeSet::new();
            for (_, found) in BTreeMap::from_iter(parts.into_iter().flatten()).into_iter().rev() {
                keys.extend(found);
                if keys.len() > KEYS_WANTED {
                    break;
                }
            }
            lookup = Lookup::Keys { keys: keys.into_iter().chain(exact).collect() };
        }
        // A point of sale's own contact may be an old one.
        let contacts_max = viewer.map_or(SUMMARY_CONTACTS, |_| HISTORY_MAX);
        // A replica that lags may still have a consent that was withdrawn, or a tag that was removed.
        if matches!(lookup, Lookup::Filtered { .. }) {
            let (total, customers) = client.find(organiser, lookup, contacts_max).await.map_err(unavailable)?;
            return Ok(Matches { total, customers, is_complete });
        }
        let found = client.find_available(organiser, lookup, contacts_max).await.map_err(unavailable)?;
        let (total, customers) = found.value;
        Ok(Matches { total, customers, is_complete: is_complete && found.outcome.is_ok() })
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
