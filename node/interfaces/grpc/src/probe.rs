//! `ProbeSales`: checks that a hold could reach the leader of every sale group, without writing to the log.
//!
//! A probe costs one call to each leading node and one read barrier for each group, however many events there are.

use std::collections::BTreeMap;

use futures::future::try_join_all;
use onsale_cluster::Cluster;
use onsale_core::ids::{IdempotencyKey, SaleId};
use onsale_engine::gateway::boxed;
use onsale_engine::input::Violations;
use onsale_engine::routing::Router;
use onsale_engine::routing::peer::{ReaderIdentity, peer_request};
use onsale_map::{GroupId, NodeId, ROOT_GROUP, SaleState};
use onsale_proto::channel::v1::{FailureReason, ProbeSalesRequest, ProbeSalesResponse};
use tokio::time::Instant;
use tonic::{Request, Status};

use crate::call::RequestHead;
use crate::status::no_leader;
use crate::{CallCategory, Port, deadline, peer, reads, status};

/// The rate limit for each partner. Probes do not count against its other limits.
pub(crate) const CALLS_PER_S: u32 = 100;
/// The metadata that names the groups which a peer is expected to lead.
pub const GROUP: &str = "x-onsale-group";
/// How many of the newest events are searched for a group's latest one, against which the idempotency key is checked.
const EVENTS_SEARCHED: usize = 1000;

struct Probe<'a> {
    router: &'a dyn Router,
    cluster: &'a Cluster,
    reader: ReaderIdentity,
    key: IdempotencyKey,
    deadline: Instant,
}

pub async fn run(port: &Port, request: Request<ProbeSalesRequest>) -> Result<ProbeSalesResponse, Status> {
    let request = &request;
    let mut violations = Violations::default();
    let key = violations.uuid("idempotency_key", &request.get_ref().idempotency_key);
    let key = violations.finish(key).map_err(status::bad_request)?;
    let reader = match port {
        Port::Partners(partners) => {
            let caller = partners.caller(request)?;
            partners.probe_limit.check(caller.partner, 1).map_err(status::over_limit)?;
            ReaderIdentity::of(&caller)
        }
        Port::Peers(_) => port.admit_reader(CallCategory::Selling, request)?,
    };
    let router: &dyn Router = port.router().as_ref();
    let probe = Probe {
        router,
        cluster: router.cluster().ok_or_else(no_leader)?,
        reader,
        key: IdempotencyKey(key),
        deadline: deadline::for_call(request.metadata(), port.timeout())?,
    };
    if matches!(port, Port::Partners(_)) {
        reads::await_peer(probe.deadline, probe.check_all()).await?;
    } else {
        // A forwarded probe checks only the groups that it names.
        reads::await_peer(probe.deadline, probe.check_local(named_groups(request))).await?;
    }
    Ok(ProbeSalesResponse {})
}

pub(crate) fn named_groups(request: &dyn RequestHead) -> Vec<GroupId> {
    let groups = request.metadata().get_all(GROUP).iter();
    groups.filter_map(|group| group.to_str().ok()?.parse().ok()).collect()
}

impl Probe<'_> {
    async fn check_all(&self) -> Result<(), Status> {
        let mut leaders: BTreeMap<NodeId, Vec<GroupId>> = BTreeMap::new();
        for &group in self.cluster.map().groups.keys() {
            if group != ROOT_GROUP {
                let leader = self.cluster.leader(group).ok_or_else(no_leader)?;
                leaders.entry(leader).or_default().push(group);
            }
        }
        let check = |(node, groups)| self.check_leader(node, groups);
        try_join_all(leaders.into_iter().map(check)).await?;
        Ok(())
    }

    async fn check_leader(&self, node: NodeId, groups: Vec<GroupId>) -> Result<(), Status> {
        if node == self.cluster.node_id() {
            return self.check_local(groups).await;
        }
        let message = ProbeSalesRequest { idempotency_key: crate::output::id(self.key.0) };
        let mut request = peer_request(message, self.reader, Some(self.deadline));
        for group in groups {
            request.metadata_mut().append(GROUP, group.into());
        }
        peer::call(boxed(self.cluster.peer(node).ok_or_else(no_leader)?), request).await.map(drop)
    }

    async fn check_local(&self, groups: Vec<GroupId>) -> Result<(), Status> {
        if self.cluster.is_disk_full() {
            return Err(status::failed(FailureReason::DiskFull, 0));
        }
        try_join_all(groups.into_iter().map(|id| self.check_group(id))).await?;
        Ok(())
    }

    async fn check_group(&self, id: GroupId) -> Result<(), Status> {
        let group = self.cluster.group(id).ok_or_else(no_leader)?;
        group.read_barrier().await.map_err(|_| no_leader())?;
        let latest = self.latest_event(id);
        if let Some(sale) = latest.and_then(|sale| self.router.replica(sale))
            && let Some(rejection) = sale.key_rejection(self.reader.partner, self.key).await
        {
            return Err(status::refused(rejection));
        }
        Ok(())
    }

    /// Returns the event that is least likely to be archived: one without a date, or else the one that starts last.
    fn latest_event(&self, group: GroupId) -> Option<SaleId> {
        let map = self.cluster.map();
        let newest = map.sales.values().rev().take(EVENTS_SEARCHED);
        let latest = newest
            .filter(|sale| sale.group == group && sale.state == SaleState::Opened)
            .max_by_key(|sale| (sale.starts_at_ms == 0, sale.starts_at_ms))?;
        Some(SaleId(latest.sale_id))
    }
}
