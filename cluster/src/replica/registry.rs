//! The registry of replicas that run on this node. Every peer message reads it, and it rarely changes.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use arc_swap::ArcSwap;
use onsale_log::peer::v1 as pb;
use onsale_map::{GroupId, NodeId, ROOT_GROUP, Term};

use super::{Replica, ReplicaState};

/// The backlog above which a replica counts as lagging. A healthy one stays below it.
const BACKLOG_MAX: u64 = 64;

#[derive(Default)]
pub(crate) struct Replicas {
    by_group: ArcSwap<BTreeMap<GroupId, Arc<dyn Replica>>>,
    declines_leadership: AtomicBool,
    /// Whether this node yields leadership, because a peer is better connected.
    is_yielding: AtomicBool,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct LeaderReport {
    pub(crate) group: GroupId,
    pub(crate) term: Term,
    pub(crate) voters: BTreeSet<NodeId>,
    pub(crate) learners: BTreeSet<NodeId>,
    /// Whether the membership is committed and not joint.
    pub(crate) settled: bool,
    pub(crate) members_index: u64,
}

impl LeaderReport {
    pub(crate) fn into_proto(self) -> pb::LedGroup {
        let LeaderReport { group, term, voters, learners, settled, members_index } = self;
        let (voters, learners) = (Vec::from_iter(voters), Vec::from_iter(learners));
        pb::LedGroup { group_id: group, term, voters, learners, settled, members_index }
    }

    pub(crate) fn lists(&self, node: NodeId) -> bool {
        self.voters.contains(&node) || self.learners.contains(&node)
    }

    /// Returns whether the group certainly does not depend on `node`, which must not be a member. In the root group,
    /// which every node holds, it may still be a learner.
    pub(crate) fn is_independent_of(&self, node: NodeId) -> bool {
        let is_learner = self.group != ROOT_GROUP && self.learners.contains(&node);
        self.settled && !self.voters.contains(&node) && !is_learner
    }
}

impl Replicas {
    pub(crate) fn get(&self, group: GroupId) -> Option<Arc<dyn Replica>> {
        self.by_group.load().get(&group).cloned()
    }

    pub(crate) fn all(&self) -> Vec<(GroupId, Arc<dyn Replica>)> {
        let replicas = self.by_group.load();
        replicas.iter().map(|(id, it)| (*id, it.clone())).collect()
    }

    pub(crate) fn insert(&self, group: GroupId, replica: Arc<dyn Replica>) {
        self.by_group.rcu(|replicas| {
            let mut replicas = BTreeMap::clone(replicas);
            replicas.insert(group, replica.clone());
            replicas
        });
    }

    pub(crate) fn remove(&self, group: GroupId) {
        self.by_group.rcu(|replicas| {
            let mut replicas = BTreeMap::clone(replicas);
            replicas.remove(&group);
            replicas
        });
    }

    pub(crate) fn decline_leadership(&self) {
        self.declines_leadership.store(true, Ordering::Relaxed);
    }

    pub(crate) fn set_yielding(&self, is_yielding: bool) {
        self.is_yielding.store(is_yielding, Ordering::Relaxed);
    }

    /// Returns the groups whose local replica has caught up and may lead.
    pub(crate) fn electable(&self) -> BTreeSet<GroupId> {
        if self.declines_leadership.load(Ordering::Relaxed) || self.is_yielding.load(Ordering::Relaxed) {
            return BTreeSet::new();
        }
        let is_electable =
            |replica: &dyn Replica| replica.is_ready() && replica.may_lead() && replica.backlog() <= BACKLOG_MAX;
        self.all().into_iter().filter(|(_, replica)| is_electable(replica.as_ref())).map(|(group, _)| group).collect()
    }

    pub(crate) fn led_groups(&self) -> Vec<LeaderReport> {
        self.all()
            .into_iter()
            .map(|(_, replica)| replica.status())
            .filter(|status| status.state == ReplicaState::Leader)
            .map(|status| LeaderReport {
                group: status.group,
                term: status.term,
                voters: status.voters,
                learners: status.learners,
                settled: status.settled,
                members_index: status.members_index,
            })
            .collect()
    }
}
