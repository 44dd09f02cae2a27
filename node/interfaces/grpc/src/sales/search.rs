//! `FindOrders`: finds a partner's orders by its own reference.
//!
//! The leader of each group that has an event of the partner compares the reference's fingerprint with those that its
//! sales publish, and reads only the sales that match.

use std::sync::Arc;
use std::time::Duration;

use onsale_actors::sale::ReadFailure;
use onsale_api::call::Answer;
use onsale_api::problem::{Problem, Reason};
use onsale_api::sets::set_of;
use onsale_cluster::Cluster;
use onsale_core::ids::{PartnerId, SaleId};
use onsale_engine::gateway::boxed;
use onsale_engine::query::{Freshness, Gathered, Queries, Query, Share, wire};
use onsale_engine::routing::Router;
use onsale_engine::routing::peer::{ReaderIdentity, peer_request};
use onsale_engine::seat_names::SeatNames;
use onsale_map::{GroupId, Map, ROOT_GROUP, SaleEntry, SaleState};
use onsale_proto::channel::v1::{FindOrdersRequest, FindOrdersResponse, FoundOrder};
use serde::{Deserialize, Serialize};
use tokio::time::{Instant, sleep};
use tonic::{Code, Request, Status};
use xxhash_rust::xxh3::xxh3_64_with_seed;

use crate::orders::{extras, order_message};
use crate::probe::{GROUP, named_groups};
use crate::status::no_leader;
use crate::{CallCategory, Port, peer, reads, references, status};

/// The metadata with a checksum of all events and their groups. A node with an old map could overlook a new event.
const PLACEMENT: &str = "x-onsale-placement";
const EVENTS_MAX: usize = 100;
const RETRY_DELAY: Duration = Duration::from_millis(50);

#[derive(Serialize, Deserialize)]
struct FindByReference {
    partner_id: u32,
    reference: String,
    name_seats: bool,
}

#[derive(Serialize, Deserialize)]
struct Page(#[serde(with = "wire::proto")] FindOrdersResponse);

impl Query for FindByReference {
    const NAME: &'static str = "partners.find_by_reference";
    type Part = Page;

    fn freshness(&self) -> Freshness {
        Freshness::Latest
    }
}

struct Search<'a> {
    router: &'a dyn Router,
    cluster: &'a Cluster,
    message: &'a FindOrdersRequest,
    reference: &'a str,
    reader: ReaderIdentity,
    deadline: Instant,
}

pub(crate) fn register(router: &dyn Router) {
    if let Some(handlers) = router.query_handlers() {
        let names = Arc::new(SeatNames::default());
        handlers.add(move || Some(Arc::clone(&names)), find_in_group);
    }
}

pub async fn run(port: &Port, request: &Request<FindOrdersRequest>) -> Result<FindOrdersResponse, Status> {
    // Reporting calls are refused under load, which is when partners need this one to settle an unknown outcome.
    let (reader, deadline) = reads::admit(port, CallCategory::Selling, request)?;
    let (router, message) = (port.router().as_ref(), request.get_ref());
    let search = Search {
        router,
        cluster: router.cluster().ok_or_else(no_leader)?,
        message,
        reference: references::validate(&message.reference).map_err(status::bad_request)?,
        reader,
        deadline,
    };
    if matches!(port, Port::Peers(_)) {
        let map = search.cluster.map();
        let expected = request.metadata().get(PLACEMENT).and_then(|it| it.to_str().ok()?.parse::<u64>().ok());
        if expected != Some(placement_checksum(&map)) {
            return Err(no_leader());
        }
        let groups = named_groups(request);
        let events = search.events(&map, |event| groups.contains(&event.group));
        let pages = reads::await_peer(deadline, search.ask(events)).await?.whole();
        return pages.map(merge).map_err(|_| no_leader());
    }
    loop {
        if let Some(group) = search.stopped_group() {
            return Err(status::group_stopped(group));
        }
        match reads::await_peer(deadline, search.everywhere()).await {
            Err(error) if error.code() == Code::Unavailable && Instant::now() + RETRY_DELAY < deadline => {
                sleep(RETRY_DELAY).await
            }
            result => return result,
        }
    }
}

impl Search<'_> {
    /// Returns a group that the search needs and that no node can read. A surviving replica could lack an order.
    fn stopped_group(&self) -> Option<GroupId> {
        self.cluster.down_groups().into_iter().find(|&group| {
            let is_needed = |event: &SaleEntry| event.group == group && self.reader.bound.can_access(&event.organiser);
            self.cluster.is_down_everywhere(group) && !self.events(&self.cluster.map(), is_needed).is_empty()
        })
    }

    async fn everywhere(&self) -> Result<FindOrdersResponse, Status> {
        let map = self.cluster.map();
        if self.cluster.leader(ROOT_GROUP) != Some(self.cluster.node_id()) {
            self.forward(&map, ROOT_GROUP).await?;
        }
        let events = self.events(&map, |event| self.reader.bound.can_access(&event.organiser));
        let Gathered { mut parts, missing } = self.ask(events).await?;
        // A leader that still runs release 0.4 answers no queries.
        let groups = set_of(missing.events.iter().filter_map(|id| Some(map.sales.get(&id.0)?.group)));
        for group in groups {
            let mut page = self.forward(&map, group).await?;
            page.orders.retain(|it| missing.events.contains(&SaleId(it.event_id)));
            parts.push(Page(page));
        }
        Ok(merge(parts))
    }

    fn events(&self, map: &Map, is_wanted: impl Fn(&SaleEntry) -> bool) -> Vec<SaleId> {
        let events = map.sales.range(self.message.from_event_id..).map(|(_, event)| event);
        events.filter(|it| it.state == SaleState::Opened && is_wanted(it)).map(|it| SaleId(it.sale_id)).collect()
    }

    async fn ask(&self, events: Vec<SaleId>) -> Result<Gathered<Page>, Status> {
        let query = FindByReference {
            partner_id: self.reader.partner.0,
            reference: self.reference.to_owned(),
            name_seats: self.message.name_seats,
        };
        let queries = Queries::new(self.router).until(self.deadline).without_retries();
        queries.ask(query, events).await.map_err(|problem| {
            if problem.is(Reason::SaleFrozen) {
                reads::read_error(ReadFailure::Frozen)
            } else {
                status::internal(problem.detail.as_str())
            }
        })
    }

    /// Sends the rpc to a group's leader, which refuses it if its map differs. The root group has no orders, so this
    /// only confirms there that `map` is current.
    async fn forward(&self, map: &Map, group: GroupId) -> Result<FindOrdersResponse, Status> {
        let leader = self.cluster.leader(group).filter(|it| *it != self.cluster.node_id());
        let channel = boxed(leader.and_then(|it| self.cluster.peer(it)).ok_or_else(no_leader)?);
        let mut request = peer_request(self.message.clone(), self.reader, Some(self.deadline));
        request.metadata_mut().insert(PLACEMENT, placement_checksum(map).into());
        if group != ROOT_GROUP {
            request.metadata_mut().append(GROUP, group.into());
        }
        peer::call(channel, request).await
    }
}

async fn find_in_group(seat_names: &SeatNames, query: &FindByReference, share: &Share) -> Answer<Page> {
    let partner = PartnerId(query.partner_id);
    let fingerprint = onsale_domain::sale::references::fingerprint(partner, &query.reference);
    let (mut page, mut events) = (FindOrdersResponse::default(), 0);
    for replica in &share.events {
        // A follower could lack an acknowledged order.
        if share.log_index.is_none() {
            share.skip(replica.id());
            continue;
        }
        if !replica.may_have_reference(fingerprint).await.map_err(read_failed)? {
            continue;
        }
        let event_id = replica.id().0;
        if events == EVENTS_MAX {
            page.next_event_id = event_id;
            break;
        }
        events += 1;
        let reference = query.reference.clone();
        let read = replica.peek(move |sale| {
            let ids = sale.orders_by_reference(partner, &reference).into_iter();
            Vec::from_iter(ids.filter_map(|id| Some((sale.order(id)?, extras(sale, id)))))
        });
        for (order, extras) in read.await.map_err(read_failed)? {
            let names = if query.name_seats {
                let layout = replica.layout().await.map_err(read_failed)?;
                seat_names.of_shared(&layout, &order.seats).map_err(Problem::internal)?
            } else {
                Vec::new()
            };
            page.orders.push(FoundOrder { event_id, order: Some(order_message(order, names, extras)) });
        }
    }
    Ok(Page(page))
}

fn read_failed(failure: ReadFailure) -> Problem {
    match failure {
        ReadFailure::Frozen => Problem::new(Reason::SaleFrozen, "the sale is frozen"),
        ReadFailure::Stopped | ReadFailure::Unproved(_) => Problem::new(Reason::NoLeader, "the replica has stopped"),
    }
}

/// The response ends before the first event that a leader has left unread, or after `EVENTS_MAX` events.
fn merge(pages: Vec<Page>) -> FindOrdersResponse {
    let unread = pages.iter().map(|it| it.0.next_event_id).filter(|id| *id != 0).min();
    let mut orders = Vec::from_iter(pages.into_iter().flat_map(|it| it.0.orders));
    orders.sort_by_key(|it| it.event_id);
    let surplus = orders.chunk_by(|a, b| a.event_id == b.event_id).nth(EVENTS_MAX);
    let next = unread.into_iter().chain(surplus.map(|it| it[0].event_id)).min();
    orders.retain(|it| next.is_none_or(|next| it.event_id < next));
    FindOrdersResponse { orders, next_event_id: next.unwrap_or(0) }
}

fn placement_checksum(map: &Map) -> u64 {
    let events = map.sales.values().filter(|it| it.state == SaleState::Opened);
    events.fold(0, |sum, it| xxh3_64_with_seed(&it.group.to_le_bytes(), sum ^ it.sale_id))
}
