//! `FindOrders`: finds a partner's orders by its own reference.
//!
//! A search costs one call to each leading node and one read barrier for each group. The leaders compare the
//! reference's fingerprint with those that their sales publish, and read only the sales that match.

use std::collections::BTreeMap;
use std::time::Duration;

use futures::future::try_join_all;
use onsale_cluster::Cluster;
use onsale_core::ids::SaleId;
use onsale_engine::gateway::boxed;
use onsale_engine::routing::peer::{ReaderIdentity, peer_request};
use onsale_map::{GroupId, Map, NodeId, ROOT_GROUP, SaleState};
use onsale_proto::channel::v1::{FindOrdersRequest, FindOrdersResponse, FoundOrder};
use tokio::time::{Instant, sleep};
use tonic::{Code, Request, Status};
use xxhash_rust::xxh3::xxh3_64_with_seed;

use super::Sales;
use crate::orders::{extras, order_message};
use crate::probe::{GROUP, named_groups};
use crate::status::no_leader;
use crate::{CallCategory, Port, peer, reads, references, status};

/// The metadata with a checksum of all events and their groups. Nodes that disagree could overlook a new or moved event.
const PLACEMENT: &str = "x-onsale-placement";
const EVENTS_MAX: usize = 100;
const RETRY_DELAY: Duration = Duration::from_millis(50);

struct Search<'a> {
    port: &'a Port,
    sales: &'a Sales,
    cluster: &'a Cluster,
    message: &'a FindOrdersRequest,
    reference: &'a str,
    reader: ReaderIdentity,
    deadline: Instant,
}

pub async fn run(
    port: &Port,
    sales: &Sales,
    request: &Request<FindOrdersRequest>,
) -> Result<FindOrdersResponse, Status> {
    // Reporting calls are refused under load, which is when partners need this one to settle an unknown outcome.
    let (reader, deadline) = reads::admit(port, CallCategory::Selling, request)?;
    let (router, message) = (port.router(), request.get_ref());
    let search = Search {
        port,
        sales,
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
        return reads::await_peer(deadline, search.in_groups(&map, named_groups(request))).await;
    }
    loop {
        match reads::await_peer(deadline, search.everywhere()).await {
            Err(error) if error.code() == Code::Unavailable && Instant::now() + RETRY_DELAY < deadline => {
                sleep(RETRY_DELAY).await
            }
            result => return result,
        }
    }
}

impl Search<'_> {
    async fn everywhere(&self) -> Result<FindOrdersResponse, Status> {
        let map = self.cluster.map();
        let mut leaders: BTreeMap<NodeId, Vec<GroupId>> = BTreeMap::new();
        // The root group's leader has the current placement, so it takes part even if it leads no sale.
        for &group in std::iter::once(&ROOT_GROUP).chain(map.groups.keys()) {
            let groups = leaders.entry(self.cluster.leader(group).ok_or_else(no_leader)?).or_default();
            groups.extend((group != ROOT_GROUP).then_some(group));
        }
        let pages = Vec::from_iter(leaders.into_iter().map(|(node, groups)| self.at_leader(&map, node, groups)));
        let pages = try_join_all(pages).await?;

        // The response ends before the first event that a leader has left unread, or after `EVENTS_MAX` events.
        let unread = pages.iter().map(|it| it.next_event_id).filter(|id| *id != 0).min();
        let mut orders = Vec::from_iter(pages.into_iter().flat_map(|it| it.orders));
        orders.retain(|it| {
            map.sales.get(&it.event_id).is_some_and(|event| self.reader.bound.can_access(&event.organiser))
        });
        orders.sort_by_key(|it| it.event_id);
        let surplus = orders.chunk_by(|a, b| a.event_id == b.event_id).nth(EVENTS_MAX);
        let next = unread.into_iter().chain(surplus.map(|it| it[0].event_id)).min();
        orders.retain(|it| next.is_none_or(|next| it.event_id < next));
        Ok(FindOrdersResponse { orders, next_event_id: next.unwrap_or(0) })
    }

    async fn at_leader(&self, map: &Map, node: NodeId, groups: Vec<GroupId>) -> Result<FindOrdersResponse, Status> {
        if node == self.cluster.node_id() {
            return self.in_groups(map, groups).await;
        }
        let mut request = peer_request(self.message.clone(), self.reader, Some(self.deadline));
        request.metadata_mut().insert(PLACEMENT, placement_checksum(map).into());
        for group in groups {
            request.metadata_mut().append(GROUP, group.into());
        }
        peer::call(boxed(self.cluster.peer(node).ok_or_else(no_leader)?), request).await
    }

    async fn prove_leadership(&self, id: GroupId) -> Result<u64, Status> {
        let group = self.cluster.group(id).ok_or_else(no_leader)?;
        group.read_barrier().await.map_err(|_| no_leader())
    }

    async fn in_groups(&self, map: &Map, groups: Vec<GroupId>) -> Result<FindOrdersResponse, Status> {
        let proofs = Vec::from_iter(groups.iter().map(|id| self.prove_leadership(*id)));
        try_join_all(proofs).await?;
        let partner = self.reader.partner;
        let fingerprint = onsale_domain::sale::references::fingerprint(partner, self.reference);
        let (mut page, mut events) = (FindOrdersResponse::default(), 0);
        for (&event_id, event) in map.sales.range(self.message.from_event_id..) {
            if event.state != SaleState::Opened || !groups.contains(&event.group) {
                continue;
            }
            let replica = self.port.router().replica(SaleId(event_id));
            // The event is being moved or deleted.
            let replica = replica.filter(|it| it.group() == event.group).ok_or_else(no_leader)?;
            if !replica.may_have_reference(fingerprint).await.map_err(reads::read_error)? {
                continue;
            }
            if events == EVENTS_MAX {
                page.next_event_id = event_id;
                break;
            }
            events += 1;
            let reference = self.reference.to_owned();
            let read = replica.peek(move |sale| {
                let ids = sale.orders_by_reference(partner, &reference).into_iter();
                Vec::from_iter(ids.filter_map(|id| Some((sale.order(id)?, extras(sale, id)))))
            });
            for (order, extras) in read.await.map_err(reads::read_error)? {
                let names =
                    self.sales.seat_names(self.message.name_seats, &replica, &order.seats, self.deadline).await?;
                let order = Some(order_message(order, names, extras));
                page.orders.push(FoundOrder { event_id, order });
            }
        }
        Ok(page)
    }
}

fn placement_checksum(map: &Map) -> u64 {
    let events = map.sales.values().filter(|it| it.state == SaleState::Opened);
    events.fold(0, |sum, it| xxh3_64_with_seed(&it.group.to_le_bytes(), sum ^ it.sale_id))
}
