//! Finds the customers that a tag's rules select, such as the buyers of one ticket type. Each event's leader finds its
//! own, and caches them until the event changes.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use bytes::Bytes;
use onsale_actors::codec::answer::FailureReason;
use onsale_core::ids::SaleId;
use onsale_core::stored::Stored as _;
use onsale_domain::Sale;
use onsale_domain::customers::NodeCall;
use onsale_domain::customers::tags::{Buyers, Rule, Segment, Tag, TagId, TicketFilter};
use onsale_units::lock;
use onsale_units::text::fold;
use tokio::time::Instant;

use super::feed::{VaultCounters, read_counters};
use super::{Customers, Unavailable, events_by_organiser, leading_replica, run_all};
use crate::routing::read_failed;
use crate::seat_names::SeatNames;

/// The orders in one read, during which the event sells nothing.
const ORDERS_PER_READ: u32 = 1_000;
/// The later pages of a list accept a result of this age, so that they do not each read a busy event again.
const STALE_FOR: Duration = Duration::from_secs(60);
const CACHED_FOR: Duration = Duration::from_secs(600);
const CACHED_MAX: usize = 2_000;

type Filters = Vec<Vec<TicketFilter>>;
type Results = BTreeMap<(SaleId, Filters), (VaultCounters, Instant, Bytes)>;
/// For each section and ticket type's ID, the type's names and its buyers' contacts.
type Sold = BTreeMap<(u16, String), (Vec<String>, Vec<u32>)>;

#[derive(Default)]
pub(super) struct Cache(Mutex<Results>);

impl Customers {
    /// Returns a segment for each tag, and whether all events were read. `only` limits the events.
    pub async fn segments(
        &self,
        organiser: &str,
        tags: &BTreeMap<TagId, Arc<Tag>>,
        only: Option<&BTreeSet<SaleId>>,
        may_be_stale: bool,
    ) -> (Vec<Segment>, Result<(), Unavailable>) {
        let (map, mut called, mut calls) = (self.cluster.map(), Vec::new(), Vec::new());
        for event in events_by_organiser(&map).remove(organiser).unwrap_or_default() {
            let applies = |rule: &&Rule| rule.covers(event, map.series_of(event.0));
            let (indexes, filters): (Vec<usize>, Filters) = tags
                .values()
                .map(|tag| Vec::from_iter(tag.rules.iter().filter(applies).map(|it| it.ticket.clone())))
                .enumerate()
                .filter(|(_, filters)| !filters.is_empty())
                .unzip();
            if !filters.is_empty() && only.is_none_or(|it| it.contains(&event)) {
                let call = NodeCall::Buyers { filters, may_be_stale };
                called.push((event, indexes));
                calls.push(self.call_with_retries(event, call));
            }
        }
        let answers = run_all(calls).await;
        let mut segments = Vec::from_iter(tags.keys().map(|&tag| Segment { tag, ..Segment::default() }));
        let mut outcome = Ok(());
        for ((event, indexes), answer) in called.into_iter().zip(answers) {
            let Some(all) = answer.ok().and_then(|it| Vec::<Buyers>::from_bytes(&it)) else {
                outcome = Err(Unavailable(event));
                continue;
            };
            for (index, buyers) in indexes.into_iter().zip(all) {
                segments[index].buyers.insert(event, buyers);
            }
        }
        (segments, outcome)
    }

    pub(super) async fn read_buyers(
        &self,
        event: SaleId,
        filters: Filters,
        may_be_stale: bool,
    ) -> Result<Bytes, FailureReason> {
        let replica = leading_replica(&self.router, event).await?;
        let counters = read_counters(&replica).await?;
        let key = (event, filters);
        let (_, filters) = &key;
        let cached = lock(&self.buyers.0).get(&key).cloned();
        if let Some((seen, at, bytes)) = cached
            && ((seen == counters && at.elapsed() < CACHED_FOR) || (may_be_stale && at.elapsed() < STALE_FOR))
        {
            return Ok(bytes);
        }
        let mut products = Vec::new();
        if filters.iter().flatten().any(|it| !it.product.is_empty()) {
            let layout = self.organisers.layout(event).await?;
            let parsed = tokio::task::spawn_blocking(move || SeatNames::default().map(&layout).ok()).await;
            let map = parsed.ok().flatten().ok_or(FailureReason::BadRequest)?;
            products.extend(map.sections.iter().map(|it| fold(onsale_plan::slots::product_name(it))));
        }
        // Each read of an archived event would load it again.
        let step = counters.archived.map_or(ORDERS_PER_READ, |_| u32::MAX);
        let (mut sold, mut from, mut count) = (Sold::new(), 0u32, 1u32);
        while from < count {
            let to = from.saturating_add(step);
            let read = replica.peek(move |sale: &Sale| (add_sold(sold, sale, from..to), sale.orders_placed()));
            (sold, count) = read.await.map_err(read_failed)?;
            from = to;
        }
        let buyers = Vec::from_iter(filters.iter().map(|it| matching(&sold, &products, it)));
        let (bytes, mut cache) = (Bytes::from(buyers.to_bytes()), lock(&self.buyers.0));
        cache.retain(|_, (_, at, _)| at.elapsed() < CACHED_FOR);
        if cache.len() >= CACHED_MAX {
            cache.pop_first();
        }
        cache.insert(key, (counters, Instant::now(), bytes.clone()));
        Ok(bytes)
    }
}

/// Adds the tickets that these orders still have.
fn add_sold(mut sold: Sold, sale: &Sale, orders: Range<u32>) -> Sold {
    for order in (orders.start..orders.end.min(sale.orders_placed())).filter_map(|it| sale.nth_order(it)) {
        let Some(contact) = sale.buyer_contact(order).filter(|_| !sale.is_disowned(order)) else {
            continue;
        };
        let priced = sale.price_of_order(order);
        for ticket in sale.tickets(order).unwrap_or_default() {
            let kind = priced.as_ref().and_then(|it| it.price_list.list.types.get(usize::from(ticket.kind?)));
            let id = kind.map(|it| it.id.clone()).unwrap_or_default();
            let (_, contacts) = sold.entry((ticket.place.section, id)).or_insert_with_key(|(_, id)| {
                let names = kind.into_iter().flat_map(|it| &it.names).map(|(_, name)| fold(name));
                (names.chain([fold(id)]).collect(), Vec::new())
            });
            contacts.push(contact);
        }
    }
    sold
}

fn matching(sold: &Sold, products: &[String], filters: &[TicketFilter]) -> Buyers {
    let mut buyers = Buyers::default();
    for filter in filters {
        let (product, ticket_type) = (fold(&filter.product), fold(&filter.ticket_type));
        for ((section, _), (names, contacts)) in sold {
            if (filter.product.is_empty() || products.get(usize::from(*section)) == Some(&product))
                && (filter.ticket_type.is_empty() || names.contains(&ticket_type))
            {
                contacts.iter().for_each(|it| buyers.insert(*it));
            }
        }
    }
    buyers
}
