//! The replicas that run on this node. Read with every frame, changed rarely.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use arc_swap::ArcSwap;

use super::{Replica, ReplicaState};
use crate::types::{GroupId, NodeId, ROOT_GROUP, Term};

/// More entries than a replica in step leaves for a moment.
const BEHIND_ENTRIES_MAX: u64 = 64;

#[derive(Default)]
pub(crate) struct Replicas {
    by_group: ArcSwap<BTreeMap<GroupId, Arc<dyn Replica>>>,
    declines_leadership: AtomicBool,
    /// A peer is better connected than this node.
    in_retreat: AtomicBool,
}

/// A group led by a node, as placement wants to know it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Led {
    pub(crate) group: GroupId,
    pub(crate) term: Term,
    pub(crate) voters: BTreeSet<NodeId>,
    pub(crate) learners: BTreeSet<NodeId>,
    /// These members are committed and not joint.
    pub(crate) settled: bool,
    /// The log index of these members; 0 when a node of an older version leads, which does not say.
    pub(crate) members_index: u64,
}

impl Led {
    /// Whether the group certainly does not count on a node: it is no voter, of the root group, which
    /// every node holds, and no member at all of any other.
    pub(crate) fn does_without(&self, node: NodeId) -> bool {
        let learns = self.group != ROOT_GROUP && self.learners.contains(&node);
        self.settled && !self.voters.contains(&node) && !learns
    }
}

impl Replicas {
    pub(crate) fn get(&self, group: GroupId) -> Option<Arc<dyn Replica>> {
        self.by_group.load().get(&group).cloned()
    }

    pub(crate) fn all(&self) -> Vec<(GroupId, Arc<dyn Replica>)> {
        let replicas = self.by_group.load();
        replicas
            .iter()
            .map(|(group, replica)| (*group, replica.clone()))
            .collect()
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

    pub(crate) fn set_in_retreat(&self, in_retreat: bool) {
        self.in_retreat.store(in_retreat, Ordering::Relaxed);
    }

    /// The groups whose replicas here have applied what they were sent and may lead.
    pub(crate) fn able(&self) -> BTreeSet<GroupId> {
        if self.declines_leadership.load(Ordering::Relaxed)
            || self.in_retreat.load(Ordering::Relaxed)
        {
            return BTreeSet::new();
        }
        let is_able = |replica: &dyn Replica| {
            replica.is_ready() && replica.may_lead() && replica.behind() <= BEHIND_ENTRIES_MAX
        };
        self.all()
            .into_iter()
            .filter(|(_, replica)| is_able(replica.as_ref()))
            .map(|(group, _)| group)
            .collect()
    }

    /// The groups led here.
    pub(crate) fn led(&self) -> Vec<Led> {
        self.all()
            .into_iter()
            .map(|(_, replica)| replica.status())
            .filter(|status| status.state == ReplicaState::Leader)
            .map(|status| Led {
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
