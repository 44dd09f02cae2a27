//! Lists and manages nodes and Raft groups. The lists combine the cluster map with the status of this node's replicas.

use std::collections::BTreeMap;
use std::time::Duration;

use futures::future::{BoxFuture, join_all};
use onsale_admin::routes::{Call, Routes};
use onsale_api::call::Answer;
use onsale_api::operation::{MessageIds, Reply};
use onsale_api::operations::platform::nodes::{
    DrainNode, GetLogFilter, GetReplicas, GetSampling, ListGroups, ListNodes, PromoteNode, RebuildReplica, RemoveNode,
    ReplaceNode, Replicas, ReplicasChange, SetLogFilter, SetNodeAddresses, SetReplicas, SetSampling, TakeSnapshot,
    TransferLeadership,
};
use onsale_api::problem::{Problem, Reason};
use onsale_api::requests::{Join, Transfer};
use onsale_api::responses::{FatalZone, GroupList, GroupView, LogFilter, MemberView, NodeList, NodeView, Sampling};
use onsale_cluster::{DigestStatus, GroupStatus, ReplicaState};
use onsale_log::v1::PutNode;
use onsale_map::{GroupId, NodeId, NodeState, REPLICA_COUNTS, ROOT_GROUP, level};
use serde::de::DeserializeOwned;

use crate::PlatformAdmin;

/// A node that does not report its groups within this time is listed as silent.
const PEER_TIMEOUT: Duration = Duration::from_secs(1);

pub(crate) fn routes(routes: &mut Routes<'_, PlatformAdmin>) {
    routes.add(PlatformAdmin::get_log_filter);
    routes.add(PlatformAdmin::set_log_filter);
    routes.add(PlatformAdmin::get_trace_sampling);
    routes.add(PlatformAdmin::set_trace_sampling);
    routes.add(PlatformAdmin::get_nodes);
    routes.add(PlatformAdmin::promote_node);
    routes.add(PlatformAdmin::drain_node);
    routes.add(PlatformAdmin::replace_node);
    routes.add(PlatformAdmin::set_addresses);
    routes.add(PlatformAdmin::remove_node);
    routes.add(PlatformAdmin::get_replicas);
    routes.add(PlatformAdmin::set_replicas);
    routes.add(PlatformAdmin::list_groups);
    routes.add(PlatformAdmin::transfer_leadership);
    routes.add(PlatformAdmin::take_snapshot);
    routes.add(PlatformAdmin::rebuild_replica);
}

impl PlatformAdmin {
    async fn get_log_filter(&self, _: &Call, GetLogFilter { node_id }: GetLogFilter) -> Answer<LogFilter> {
        self.node.require_local(node_id)?;
        Ok(LogFilter { filter: self.node.parts.logs.filter() })
    }

    async fn set_log_filter(&self, _: &Call, SetLogFilter { node_id, body }: SetLogFilter) -> Answer<LogFilter> {
        self.node.require_local(node_id)?;
        let (logs, filter) = (&self.node.parts.logs, body.filter);
        logs.set_filter(&filter).map_err(|reason| Problem::bad_request(format!("filter: {reason}")))?;
        tracing::info!(filter, "the log filter was changed");
        Ok(LogFilter { filter: logs.filter() })
    }

    async fn get_trace_sampling(&self, _: &Call, GetSampling { node_id }: GetSampling) -> Answer<Sampling> {
        self.node.require_local(node_id)?;
        Ok(Sampling { ratio: self.node.parts.tracer.ratio() })
    }

    async fn set_trace_sampling(&self, _: &Call, SetSampling { node_id, body }: SetSampling) -> Answer<Sampling> {
        self.node.require_local(node_id)?;
        let (tracer, ratio) = (&self.node.parts.tracer, body.ratio);
        tracer.set_ratio(ratio).map_err(|reason| Problem::bad_request(format!("ratio: {reason}")))?;
        tracing::info!(ratio, "the trace sampling ratio was changed");
        Ok(Sampling { ratio: tracer.ratio() })
    }

    /// Lists the nodes. `fatal_zones` are the zones whose failure would cost a group its majority.
    pub fn list_nodes(&self) -> NodeList {
        let cluster = &self.node.parts.cluster;
        let map = cluster.map();
        let leaders: Vec<Option<NodeId>> =
            std::iter::once(ROOT_GROUP).chain(map.groups.keys().copied()).map(|group| cluster.leader(group)).collect();
        let replaceable = cluster.replaceable();
        let levels = cluster.levels();
        let nodes = map.nodes.values().map(|node| NodeView {
            node_id: node.id,
            peer_address: node.peer_address.clone(),
            partner_address: node.partner_address.clone(),
            http_address: node.http_address.clone(),
            state: match node.state {
                NodeState::Learner => "learner",
                NodeState::Active => "active",
                NodeState::Draining => "draining",
                NodeState::Standby => "standby",
            }
            .into(),
            site: map.site(node.id).into(),
            zone: map.zone(node.id).into(),
            absent: map.is_absent(node.id),
            silent: cluster.is_silent(node.id),
            groups: map.replicated_groups(node.id).count() as u32,
            leads: leaders.iter().filter(|it| **it == Some(node.id) && !cluster.is_silent(node.id)).count() as u32,
            answering: node.id == cluster.node_id(),
            has_lost_data_dir: replaceable.contains(&node.id),
            knows_log_level: levels.known.get(&node.id).copied().flatten(),
        });
        let exposed = cluster.groups_by_critical_zone().into_iter();
        NodeList {
            fatal_zones: exposed.map(|((site, zone), groups)| FatalZone { site, zone, groups }).collect(),
            stopped_groups: self.groups_without_majority(),
            underreplicated_groups: self.underreplicated_groups(),
            nodes: nodes.collect(),
            log_level: levels.reached,
        }
    }

    async fn get_nodes(&self, _: &Call, _: ListNodes) -> Answer<NodeList> {
        Ok(self.list_nodes())
    }

    /// Adds a node as a learner. Repeating the request with the same addresses succeeds.
    pub fn add_node(&self, node: Join) -> BoxFuture<'_, Answer<()>> {
        Box::pin(async move {
            let cluster = &self.node.parts.cluster;
            let map = cluster.map();
            if let Some(existing) = map.nodes.get(&node.node_id) {
                let same = existing.peer_address == node.peer_address
                    && existing.partner_address == node.partner_address
                    && existing.http_address == node.http_address;
                if same {
                    return Ok(());
                }
                let reason = "the cluster already has a node with this ID and different addresses. For a new node, \
                              choose another ID. If that node has moved, use `onsale ctl nodes set-address`; if it \
                              lost its data, use `onsale ctl nodes replace`";
                let problem = Problem::new(Reason::AlreadyExists, reason).with("node_id", node.node_id);
                return Err(problem.with("peer_address", &existing.peer_address).into());
            }
            if self.node.speaks_tls() && map.has_removed(node.node_id) {
                let reason = "node_id: this node was removed, and adding its ID again would make its old certificate valid. \
                     Choose an unused ID, and issue certificates for that";
                return Err(Problem::new(Reason::Forbidden, reason).with("node_id", node.node_id).into());
            }
            let put = PutNode {
                node_id: node.node_id,
                peer_address: node.peer_address,
                partner_address: node.partner_address,
                http_address: node.http_address,
                state: onsale_log::v1::NodeState::Learner.into(),
            };
            cluster.add_node(put).await.map_err(|failure| self.node.admin_failed(failure))
        })
    }

    async fn promote_node(&self, _: &Call, PromoteNode { node_id }: PromoteNode) -> Answer<()> {
        self.node.parts.cluster.promote(node_id).await.map_err(|failure| self.node.admin_failed(failure))
    }

    async fn drain_node(&self, _: &Call, DrainNode { node_id }: DrainNode) -> Answer<()> {
        self.node.parts.cluster.drain(node_id).await.map_err(|failure| self.node.admin_failed(failure))
    }

    /// Accepts a node's new data directory in place of a lost one.
    async fn replace_node(&self, _: &Call, ReplaceNode { node_id, body }: ReplaceNode) -> Answer<()> {
        let result = self.node.parts.cluster.replace(node_id, body.peer_address.as_deref()).await;
        result.map_err(|failure| self.node.admin_failed(failure))
    }

    async fn set_addresses(&self, _: &Call, SetNodeAddresses { node_id, body }: SetNodeAddresses) -> Answer<()> {
        body.check()?;
        let (partner, http) = (body.partner_address.as_deref(), body.http_address.as_deref());
        let cluster = &self.node.parts.cluster;
        let result = cluster.set_addresses(node_id, &body.peer_address, partner, http).await;
        result.map_err(|failure| self.node.admin_failed(failure))
    }

    async fn remove_node(&self, _: &Call, RemoveNode { node_id, query }: RemoveNode) -> Answer<()> {
        if query.accept_reduced_redundancy {
            let result = self.node.parts.cluster.reduce_redundancy(node_id).await;
            result.map_err(|failure| self.node.admin_failed(failure))?;
        }
        self.node.parts.cluster.remove(node_id).await.map_err(|failure| self.node.admin_failed(failure))
    }

    async fn get_replicas(&self, _: &Call, _: GetReplicas) -> Answer<Replicas> {
        let cluster = &self.node.parts.cluster;
        Ok(Replicas { replicas: cluster.replica_count() as u32, is_set: cluster.map().replicas.is_some() })
    }

    async fn set_replicas(&self, _: &Call, SetReplicas { body }: SetReplicas) -> Answer<Replicas> {
        let ReplicasChange { replicas, accept_reduced_redundancy } = body;
        self.node.require_level(level::REPLICA_COUNT)?;
        if !REPLICA_COUNTS.contains(&replicas) {
            return Err(Problem::bad_request(format!("replicas: must be 1, 3, 5 or 7, but is {replicas}")).into());
        }
        let cluster = &self.node.parts.cluster;
        let map = cluster.map();
        // Until a number is set, groups may have more replicas than this node's setting says, and would lose them.
        let placed = map.groups.values().map(|placement| placement.replicas.len()).max().unwrap_or_default();
        let current = map.replicas_or(placed.max(cluster.replica_count()));
        if (replicas as usize) < current && !accept_reduced_redundancy {
            let reason = format!(
                "the cluster would tolerate fewer failures than with {current} replicas. To lower the number anyway, \
                 pass --accept-reduced-redundancy"
            );
            return Err(Problem::new(Reason::Conflict, reason).into());
        }
        cluster.set_replica_count(replicas).await.map_err(|failure| self.node.admin_failed(failure))?;
        Ok(Replicas { replicas, is_set: true })
    }

    /// Merges the views of all nodes, because each knows only its own replicas, and only a leader knows its followers' lag.
    async fn list_groups(&self, call: &Call, ListGroups { query }: ListGroups) -> Answer<Reply> {
        let mut groups = self.local_groups();
        if !query.local && !call.is_forwarded {
            groups = merge(groups, self.ask_other_nodes(call, "/v1/groups?local=true", PEER_TIMEOUT).await);
            // Replicas that cannot elect a leader still name the last one.
            let is_down =
                |node: &NodeId| groups.silent_nodes.contains(node) && self.node.parts.cluster.is_silent(*node);
            for group in &mut groups.groups {
                group.leader = group.leader.filter(|node| !is_down(node));
            }
        }
        Ok(Reply::json(&groups, MessageIds::Omitted)?)
    }

    /// Sends a GET request to every other node with the caller's credentials. A node that fails has no response.
    pub(crate) async fn ask_other_nodes<T: DeserializeOwned>(
        &self,
        call: &Call,
        path: &str,
        limit: Duration,
    ) -> Vec<(NodeId, Option<T>)> {
        let (map, forward) = (self.node.map(), &self.node.parts.forward);
        let (mut ids, mut requests) = (Vec::new(), Vec::new());
        for node in map.nodes.values() {
            if node.id != self.node.parts.cluster.node_id() {
                ids.push(node.id);
                requests.push(forward.get_json::<T>(&node.http_address, path, call.credentials.clone(), limit));
            }
        }
        let responses = join_all(requests).await;
        ids.into_iter().zip(responses).collect()
    }

    fn local_groups(&self) -> GroupList {
        let cluster = &self.node.parts.cluster;
        let map = cluster.map();
        let status = cluster.status();
        let digests = cluster.digest_statuses();
        let local_status = |group: GroupId| status.iter().find(|status| status.group == group);
        let root =
            GroupView { group_id: ROOT_GROUP, replicas: map.nodes.keys().copied().collect(), ..GroupView::default() };
        let sale_groups = map.groups.iter().map(|(group, placement)| GroupView {
            group_id: *group,
            replicas: placement.replicas.clone(),
            epoch: placement.epoch,
            sales: map.sales.values().filter(|it| it.group == *group).count() as u64,
            ..GroupView::default()
        });
        let groups = std::iter::once(root).chain(sale_groups).map(|view| {
            let group = view.group_id;
            let check = digests.get(&group);
            let stopped = check.filter(|check| check.is_stopped());
            match local_status(group) {
                Some(status) => with_replica(view, cluster.node_id(), status, check),
                // No replica runs here. This node is still listed if its replica was stopped because its state differed
                // from the others'.
                None => GroupView {
                    leader: cluster.leader(group),
                    members: Vec::from_iter(stopped.map(|check| stopped_member(cluster.node_id(), *check))),
                    ..view
                },
            }
        });
        GroupList { groups: groups.collect(), silent_nodes: Vec::new() }
    }

    async fn transfer_leadership(
        &self,
        _: &Call,
        TransferLeadership { group_id: group, body: Transfer { to } }: TransferLeadership,
    ) -> Answer<()> {
        let cluster = &self.node.parts.cluster;
        let map = cluster.map();
        self.node.check_group(group)?;
        if !map.nodes.contains_key(&to) {
            let problem = Problem::new(Reason::UnknownNode, format!("there is no node {to}"));
            return Err(problem.with("node_id", to).into());
        }
        let placement = map.groups.get(&group);
        if placement.is_some_and(|it| !it.replicas.contains(&to)) {
            let problem = Problem::new(Reason::Conflict, format!("node {to} has no replica of group {group}"));
            return Err(problem.with("node_id", to).into());
        }
        cluster.transfer_leader(group, to).await.map_err(|failure| self.node.admin_failed(failure))
    }

    async fn take_snapshot(&self, _: &Call, TakeSnapshot { group_id: group }: TakeSnapshot) -> Answer<()> {
        self.node.check_group(group)?;
        self.node.parts.cluster.snapshot(group).await.map_err(|failure| self.node.admin_failed(failure))
    }

    async fn rebuild_replica(&self, _: &Call, RebuildReplica { group_id: group }: RebuildReplica) -> Answer<()> {
        self.node.check_group(group)?;
        self.node.parts.cluster.rebuild(group).await.map_err(|failure| self.node.admin_failed(failure))
    }
}

fn stopped_member(node_id: NodeId, check: DigestStatus) -> MemberView {
    let (digest, digest_index) = digest_status(check);
    MemberView { node_id, state: "stopped".into(), digest: digest.into(), digest_index, ..MemberView::default() }
}

/// Describes the last comparison of a replica's state digest with its peers', and gives its log index.
fn digest_status(check: DigestStatus) -> (&'static str, Option<u64>) {
    match check {
        DigestStatus::Agrees { index } => ("agrees", Some(index)),
        DigestStatus::Disputed { index } => ("disputed", Some(index)),
        DigestStatus::Stopped => ("differs", None),
        DigestStatus::Rebuilding => ("rebuilding", None),
    }
}

/// Adds this node's replica to a group's view. A leader also knows the others' lag.
fn with_replica(view: GroupView, node_id: NodeId, status: &GroupStatus, check: Option<&DigestStatus>) -> GroupView {
    let (digest, digest_index) = check.map_or(("", None), |check| digest_status(*check));
    let own = MemberView {
        node_id,
        digest: digest.into(),
        digest_index,
        state: match status.state {
            ReplicaState::Leader => "leader",
            ReplicaState::Follower => "follower",
            ReplicaState::Candidate => "candidate",
            ReplicaState::Learner => "learner",
            ReplicaState::Stopped => "stopped",
        }
        .into(),
        last_log: status.last_log,
        committed: status.committed,
        applied: status.applied,
        snapshot: status.snapshot,
        lag: None,
    };
    let others = status.lag.iter().map(|(node_id, lag)| MemberView {
        node_id: *node_id,
        lag: Some(*lag),
        ..MemberView::default()
    });
    GroupView {
        leader: status.leader,
        term: status.term,
        voters: status.voters.iter().copied().collect(),
        learners: status.learners.iter().copied().collect(),
        members_changing: !status.settled,
        members: std::iter::once(own).chain(others).collect(),
        ..view
    }
}

/// Takes the leader, term, membership and lag from each group's leader, and each replica's state from its own node.
fn merge(local: GroupList, responses: Vec<(u64, Option<GroupList>)>) -> GroupList {
    let mut merged: BTreeMap<GroupId, GroupView> = BTreeMap::new();
    let mut silent_nodes = Vec::new();
    let mut lists = vec![local];
    for (node_id, response) in responses {
        match response {
            Some(list) => lists.push(list),
            None => silent_nodes.push(node_id),
        }
    }
    for view in lists.into_iter().flat_map(|list| list.groups) {
        match merged.get_mut(&view.group_id) {
            None => _ = merged.insert(view.group_id, view),
            Some(group) => merge_group(group, view),
        }
    }
    for group in merged.values_mut() {
        group.members.sort_by_key(|member| member.node_id);
    }
    GroupList { groups: merged.into_values().collect(), silent_nodes }
}

fn merge_group(group: &mut GroupView, view: GroupView) {
    let is_newer = view.term > group.term;
    let is_from_leader = view.term >= group.term && view.members.iter().any(|member| member.state == "leader");
    if is_newer || is_from_leader {
        // Keep the known leader only within the same term.
        group.leader = view.leader.or(group.leader.filter(|_| !is_newer));
        group.term = view.term;
        group.voters = view.voters;
        group.learners = view.learners;
        group.members_changing = view.members_changing;
    }
    for member in view.members {
        match group.members.iter_mut().find(|existing| existing.node_id == member.node_id) {
            None => group.members.push(member),
            Some(existing) => {
                let lag = existing.lag.or(member.lag);
                // Prefer a replica's own report, which has a state, to the leader's estimate, which has none.
                if existing.state.is_empty() {
                    *existing = member;
                }
                existing.lag = lag;
            }
        }
    }
}
