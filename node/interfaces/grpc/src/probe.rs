//! `ProbeSales`: follows the route of a hold to the leader of every sale group, and stops short of the log.
//!
//! A probe costs one call to each leading node and one read barrier for each group, however many events there are.

use std::collections::BTreeMap;

use cluster::Cluster;
use cluster::map::SaleState;
use cluster::types::{GroupId, NodeId, ROOT_GROUP};
use domain::ids::{IdempotencyKey, SaleId};
use futures::future::try_join_all;
use onsale_engine::gateway::boxed;
use onsale_engine::routing::Router;
use onsale_engine::routing::peer::{Reader, passed_on};
use proto::channel::v1::sales_service_client::SalesServiceClient;
use proto::channel::v1::{FailureReason, ProbeSalesRequest};
use tokio::time::Instant;
use tonic::{Code, Request, Status};

use crate::{Entrance, Lane, deadline, reads, status};

/// The limit for each partner. Probes take nothing from its other limits.
pub const CALLS_PER_S: u32 = 100;
/// The metadata that names the groups which a peer is expected to lead.
const GROUP: &str = "x-onsale-group";
/// So many of the newest events are searched for the latest date of each group, which judges the key.
const EVENTS_SEARCHED: usize = 1000;

struct Probe<'a> {
    router: &'a dyn Router,
    cluster: &'a Cluster,
    reader: Reader,
    key: IdempotencyKey,
    until: Instant,
}

pub async fn run(
    entrance: &Entrance,
    request: &Request<ProbeSalesRequest>,
    key: u128,
) -> Result<(), Status> {
    let reader = match entrance {
        Entrance::Partners(partners) => {
            let caller = partners.caller(request)?;
            partners
                .probes
                .check(caller.partner, 1)
                .map_err(status::over_limit)?;
            Reader::of(&caller)
        }
        Entrance::Peers(_) => entrance.reader(Lane::Selling, request)?,
    };
    let router: &dyn Router = entrance.router().as_ref();
    let probe = Probe {
        router,
        cluster: router.cluster().ok_or_else(no_leader)?,
        reader,
        key: IdempotencyKey(key),
        until: deadline::of_call(request.metadata(), entrance.timeout())?,
    };
    if matches!(entrance, Entrance::Partners(_)) {
        return reads::told_in_time(probe.until, probe.all_leaders()).await;
    }
    let groups: Vec<GroupId> = request
        .metadata()
        .get_all(GROUP)
        .iter()
        .filter_map(|group| group.to_str().ok()?.parse().ok())
        .collect();
    reads::told_in_time(probe.until, probe.this_node(groups)).await
}

impl Probe<'_> {
    async fn all_leaders(&self) -> Result<(), Status> {
        let mut leaders: BTreeMap<NodeId, Vec<GroupId>> = BTreeMap::new();
        for &group in self.cluster.map().groups.keys() {
            if group != ROOT_GROUP {
                let leader = self.cluster.leader(group).ok_or_else(no_leader)?;
                leaders.entry(leader).or_default().push(group);
            }
        }
        try_join_all(
            leaders
                .into_iter()
                .map(|(node, groups)| self.leader(node, groups)),
        )
        .await?;
        Ok(())
    }

    async fn leader(&self, node: NodeId, groups: Vec<GroupId>) -> Result<(), Status> {
        if node == self.cluster.node_id() {
            return self.this_node(groups).await;
        }
        let idempotency_key = self.key.0.to_be_bytes().to_vec().into();
        let mut request = passed_on(
            ProbeSalesRequest { idempotency_key },
            self.reader,
            Some(self.until),
        );
        for group in groups {
            request.metadata_mut().append(GROUP, group.into());
        }
        let mut client =
            SalesServiceClient::new(boxed(self.cluster.peer(node).ok_or_else(no_leader)?));
        match client.probe_sales(request).await {
            // Release 0.3 lacks the rpc. Its response still shows that the leader is reachable.
            Err(status) if status.code() != Code::Unimplemented => Err(status),
            _ => Ok(()),
        }
    }

    async fn this_node(&self, groups: Vec<GroupId>) -> Result<(), Status> {
        if self.cluster.is_disk_full() {
            return Err(status::failed(FailureReason::DiskFull, 0));
        }
        try_join_all(groups.into_iter().map(|id| self.group(id))).await?;
        Ok(())
    }

    async fn group(&self, id: GroupId) -> Result<(), Status> {
        let group = self.cluster.group(id).ok_or_else(no_leader)?;
        group.read_barrier().await.map_err(|_| no_leader())?;
        if let Some(sale) = self
            .latest_event(id)
            .and_then(|sale| self.router.replica(sale))
            && let Some(rejection) = sale.key_rejection(self.reader.partner, self.key).await
        {
            return Err(status::rejected(rejection, 0));
        }
        Ok(())
    }

    /// Returns the event that is least likely to be archived.
    fn latest_event(&self, group: GroupId) -> Option<SaleId> {
        let map = self.cluster.map();
        let newest = map.sales.values().rev().take(EVENTS_SEARCHED);
        let found = newest
            .filter(|sale| sale.group == group && sale.state == SaleState::Opened)
            .max_by_key(|sale| (sale.starts_at_ms == 0, sale.starts_at_ms))?;
        Some(SaleId(found.sale_id))
    }
}

fn no_leader() -> Status {
    status::failed(FailureReason::NoLeader, 0)
}
