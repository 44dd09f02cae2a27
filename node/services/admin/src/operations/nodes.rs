//! Lists and manages nodes and Raft groups. The lists combine the cluster map with the status of this node's replicas.

use onsale_api::operation::{Answer, NewNode};
use onsale_api::problem::{Problem, Reason};
use onsale_api::requests::SetAddresses;
use onsale_api::responses::{FatalZone, GroupList, GroupView, LogFilter, MemberView, NodeList, NodeView, Sampling};
use onsale_cluster::map::NodeState;
use onsale_cluster::types::{GroupId, NodeId, ROOT_GROUP};
use onsale_cluster::{DigestStatus, GroupStatus, ReplicaState};
use onsale_proto::log::v1::PutNode;

use crate::Admin;

impl Admin {
    /// Returns a node's log filter, after setting it if one is given.
    pub fn log_filter(&self, node_id: u64, filter: Option<String>) -> Answer<LogFilter> {
        self.require_local(node_id)?;
        let logs = &self.parts.logs;
        if let Some(filter) = filter {
            logs.set_filter(&filter).map_err(|reason| Problem::bad_request(format!("filter: {reason}")))?;
            tracing::info!(filter, "the log filter was changed");
        }
        let filter = logs.filter();
        Ok(LogFilter { filter })
    }

    /// Returns a node's trace sampling ratio, after setting it if one is given.
    pub fn trace_sampling(&self, node_id: u64, ratio: Option<f64>) -> Answer<Sampling> {
        self.require_local(node_id)?;
        let tracer = &self.parts.tracer;
        if let Some(ratio) = ratio {
            tracer.set_ratio(ratio).map_err(|reason| Problem::bad_request(format!("ratio: {reason}")))?;
            tracing::info!(ratio, "the trace sampling ratio was changed");
        }
        let ratio = tracer.ratio();
        Ok(Sampling { ratio })
    }

    /// Redirects a request that is addressed to another node.
    pub(crate) fn require_local(&self, node_id: u64) -> Answer<()> {
        if node_id == self.parts.cluster.node_id() {
            return Ok(());
        }
        if self.is_member(node_id) {
            return Err(self.redirect_to(node_id));
        }
        Err(Problem::new(Reason::UnknownNode, format!("there is no node {node_id}")).into())
    }

    /// Lists the nodes. `fatal_zones` are the zones whose failure would cost a group its majority.
    pub fn list_nodes(&self) -> NodeList {
        let cluster = &self.parts.cluster;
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
            leads: leaders.iter().filter(|it| **it == Some(node.id)).count() as u32,
            answering: node.id == cluster.node_id(),
            has_lost_data_dir: replaceable.contains(&node.id),
            knows_log_level: levels.known.get(&node.id).copied().flatten(),
        });
        let exposed = cluster.groups_by_critical_zone().into_iter();
        NodeList {
            fatal_zones: exposed.map(|((site, zone), groups)| FatalZone { site, zone, groups }).collect(),
            underreplicated_groups: cluster.underreplicated_groups(),
            nodes: nodes.collect(),
            log_level: levels.reached,
        }
    }

    /// Adds a node as a learner. Repeating the request with the same addresses succeeds.
    pub async fn add_node(&self, node: NewNode) -> Answer<()> {
        let cluster = &self.parts.cluster;
        let map = cluster.map();
        if let Some(existing) = map.nodes.get(&node.node_id) {
            let same = existing.peer_address == node.peer_address
                && existing.partner_address == node.partner_address
                && existing.http_address == node.http_address;
            return if same {
                Ok(())
            } else {
                Err(Problem::new(
                    Reason::AlreadyExists,
                    "the cluster already has a node with this ID and different addresses. \
                     For a new node, choose another ID. If that node has moved, use `onsale \
                      ctl nodes set-address`; if it lost its data, use `onsale ctl nodes \
                      replace`",
                )
                .with("node_id", node.node_id)
                .with("peer_address", &existing.peer_address)
                .into())
            };
        }
        if self.speaks_tls() && map.has_removed(node.node_id) {
            let reason = "node_id: this node was removed, and adding its ID again would make its old certificate valid. \
                 Choose an unused ID, and issue certificates for that";
            return Err(Problem::new(Reason::Forbidden, reason).with("node_id", node.node_id).into());
        }
        let put = PutNode {
            node_id: node.node_id,
            peer_address: node.peer_address,
            partner_address: node.partner_address,
            http_address: node.http_address,
            state: onsale_proto::log::v1::NodeState::Learner.into(),
        };
        let result = cluster.add_node(put).await;
        result.map_err(|failure| self.admin_failed(failure))
    }

    pub async fn promote(&self, node_id: u64) -> Answer<()> {
        let result = self.parts.cluster.promote(node_id).await;
        result.map_err(|failure| self.admin_failed(failure))
    }

    pub async fn drain(&self, node_id: u64) -> Answer<()> {
        let result = self.parts.cluster.drain(node_id).await;
        result.map_err(|failure| self.admin_failed(failure))
    }

    /// Accepts a node's new data directory in place of a lost one. `address` is its peer address, if that has changed.
    pub async fn replace(&self, node_id: u64, address: Option<&str>) -> Answer<()> {
        let result = self.parts.cluster.replace(node_id, address).await;
        result.map_err(|failure| self.admin_failed(failure))
    }

    pub async fn set_addresses(&self, node_id: u64, request: &SetAddresses) -> Answer<()> {
        let partner = request.partner_address.as_deref();
        let http = request.http_address.as_deref();
        let cluster = &self.parts.cluster;
        let result = cluster.set_addresses(node_id, &request.peer_address, partner, http).await;
        result.map_err(|failure| self.admin_failed(failure))
    }

    pub async fn remove(&self, node_id: u64, may_reduce_redundancy: bool) -> Answer<()> {
        if may_reduce_redundancy {
            let result = self.parts.cluster.reduce_redundancy(node_id).await;
            result.map_err(|failure| self.admin_failed(failure))?;
        }
        let result = self.parts.cluster.remove(node_id).await;
        result.map_err(|failure| self.admin_failed(failure))
    }

    pub fn list_groups(&self) -> GroupList {
        let cluster = &self.parts.cluster;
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
            match local_status(group) {
                Some(status) => with_replica(view, cluster.node_id(), status, check),
                // No replica runs here. This node is still listed if its replica was stopped because its state differed
                // from the others'.
                None => GroupView {
                    leader: cluster.leader(group),
                    members: check
                        .filter(|check| check.is_stopped())
                        .map(|check| stopped_member(cluster.node_id(), *check))
                        .into_iter()
                        .collect(),
                    ..view
                },
            }
        });
        GroupList { groups: groups.collect(), silent_nodes: Vec::new() }
    }

    /// Transfers a group's leadership.
    pub async fn transfer_leadership(&self, group: GroupId, to: NodeId) -> Answer<()> {
        let cluster = &self.parts.cluster;
        let map = cluster.map();
        self.check_group(group)?;
        if !map.nodes.contains_key(&to) {
            let problem = Problem::new(Reason::UnknownNode, format!("there is no node {to}"));
            return Err(problem.with("node_id", to).into());
        }
        let placement = map.groups.get(&group);
        if placement.is_some_and(|it| !it.replicas.contains(&to)) {
            let reason = format!("node {to} has no replica of group {group}");
            let problem = Problem::new(Reason::Conflict, reason);
            return Err(problem.with("node_id", to).into());
        }
        let result = cluster.transfer_leader(group, to).await;
        result.map_err(|failure| self.admin_failed(failure))
    }

    pub async fn take_snapshot(&self, group: GroupId) -> Answer<()> {
        self.check_group(group)?;
        let result = self.parts.cluster.snapshot(group).await;
        result.map_err(|failure| self.admin_failed(failure))
    }

    pub async fn rebuild_replica(&self, group: GroupId) -> Answer<()> {
        self.check_group(group)?;
        let result = self.parts.cluster.rebuild(group).await;
        result.map_err(|failure| self.admin_failed(failure))
    }

    pub(crate) fn check_group(&self, group: GroupId) -> Result<(), Problem> {
        let map = self.map();
        if group == ROOT_GROUP || map.groups.contains_key(&group) {
            return Ok(());
        }
        let problem = Problem::new(Reason::UnknownGroup, format!("there is no group {group}"));
        Err(problem.with("group_id", group))
    }
}

/// Describes a replica that was stopped because its state differed from that of the others.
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

/// Adds this node's replica to a group's view. A leader also knows how far the other replicas lag.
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
