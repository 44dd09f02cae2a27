//! Plans the membership changes that a group's leader makes, one safe step at a time: add a learner, wait until it has
//! caught up, change the voters, and remove the former members.

use std::collections::{BTreeMap, BTreeSet};

use onsale_map::{GroupId, Map, NodeId, NodeState};

use super::{ROOT_VOTERS_MAX, active_nodes};

/// The maximum lag, in entries, at which a learner may become a voter.
const CAUGHT_UP_LAG_MAX: u64 = 100;

/// The members of a group as its leader sees them.
#[derive(Clone, Debug, Default)]
pub(crate) struct Members {
    pub(crate) leader: NodeId,
    pub(crate) voters: BTreeSet<NodeId>,
    pub(crate) learners: BTreeSet<NodeId>,
    /// Each other member's lag in entries.
    pub(crate) lag: BTreeMap<NodeId, u64>,
    /// The newest membership is committed and not joint.
    pub(crate) settled: bool,
    pub(crate) entries_since_membership: u64,
    /// The target voters of a committed joint membership whose second phase is still pending.
    pub(crate) pending_voters: Option<BTreeSet<NodeId>>,
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Target {
    pub(crate) voters: BTreeSet<NodeId>,
    pub(crate) learners: BTreeSet<NodeId>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum MemberStep {
    AddLearner(NodeId),
    SetVoters(BTreeSet<NodeId>),
    RemoveLearners(BTreeSet<NodeId>),
    /// Transfers leadership, because the leader is leaving.
    HandOver(NodeId),
}

/// Returns the number of voters that a group of this size can lose.
pub(crate) fn tolerated_failures(voters: usize) -> usize {
    voters.saturating_sub(1) / 2
}

pub(super) fn draining(map: &Map, voters: &BTreeSet<NodeId>) -> Vec<NodeId> {
    let is_draining = |node: &NodeId| {
        let entry = map.nodes.get(node);
        entry.is_some_and(|entry| entry.state == NodeState::Draining)
    };
    voters.iter().copied().filter(is_draining).collect()
}

/// Returns whether a new cluster is still writing its founders into the map, one entry each. Until it has finished, a
/// voter that the map lacks has not been removed.
pub(crate) fn lacks_founders(map: &Map, root_voters: &BTreeSet<NodeId>) -> bool {
    map.groups.is_empty() && root_voters.iter().any(|node| !map.nodes.contains_key(node))
}

/// Returns the root group's target members. Every node holds that group, and up to five vote. Active voters stay, and a
/// *silent* node (one that is not in `alive`) gets no vote. A draining node keeps its vote while the group would
/// tolerate fewer failures without it.
pub(crate) fn root_members(map: &Map, voters: &BTreeSet<NodeId>, alive: &BTreeSet<NodeId>) -> Option<Target> {
    let active: BTreeSet<NodeId> = active_nodes(map).collect();
    if active.is_empty() {
        // The map is not written yet, so keep the founders' membership.
        return None;
    }
    let mut draining = draining(map, voters);
    draining.sort_by_key(|node| !alive.contains(node));
    // Silent active nodes count here: one that is being replaced will vote again, and must find three voters.
    let mut size = ROOT_VOTERS_MAX.min(active.len() + draining.len());
    // Do not keep a draining node only to reach an even size, which tolerates no additional failure.
    if size > active.len() && tolerated_failures(size - 1) == tolerated_failures(size) {
        size -= 1;
    }
    let newcomers = active.difference(voters).filter(|node| alive.contains(node));
    let by_preference = active.intersection(voters).chain(newcomers).chain(&draining);
    let mut wanted: BTreeSet<NodeId> = by_preference.take(size).copied().collect();
    if !voters.is_subset(&wanted) && tolerated_failures(wanted.len()) < tolerated_failures(size) {
        // Some voters are leaving, as in a takeover, and too few live nodes can replace them. Add silent nodes to the
        // target, which delays the change until they have caught up.
        let silent: Vec<NodeId> = active.difference(&wanted).copied().collect();
        wanted.extend(silent.into_iter().take(size - wanted.len()));
    }

    // Dead voters only raise the quorum. Drop dead draining ones if the group then tolerates more failures.
    let mut without_dead = wanted.clone();
    without_dead.retain(|node| alive.contains(node) || !draining.contains(node));
    // The number of further failures that a set of voters survives, or `None` if it has no live majority. With three
    // live nodes, five voters survive none, but three voters survive one.
    let margin = |set: &BTreeSet<NodeId>| {
        let live = set.intersection(alive).count();
        live.checked_sub(set.len() / 2 + 1)
    };
    if tolerated_failures(without_dead.len()) > 0 && margin(&without_dead) > margin(&wanted) {
        wanted = without_dead;
    }
    let learners = map.nodes.keys().filter(|node| !wanted.contains(node));
    Some(Target { learners: learners.copied().collect(), voters: wanted })
}

pub(crate) fn sale_members(map: &Map, group: GroupId) -> Option<Target> {
    let placement = map.groups.get(&group)?;
    Some(Target { voters: placement.replicas.iter().copied().collect(), learners: map.standbys().collect() })
}

/// Returns the next change towards `wanted`, or `None` if the group has reached it or must wait.
pub(crate) fn step(members: &Members, wanted: &Target) -> Option<MemberStep> {
    if !members.settled {
        // Leadership may move between the two phases of a change, and the new leader finishes it.
        return members.pending_voters.clone().map(MemberStep::SetVoters);
    }
    let has_vote = |voters: &BTreeSet<NodeId>| voters.contains(&members.leader);
    if !has_vote(&members.voters) && !has_vote(&wanted.voters) {
        // The leader finished a change that its predecessor started, and thereby lost its own vote.
        let successor = members.voters.iter().find(|it| members.has_caught_up(it))?;
        return Some(MemberStep::HandOver(*successor));
    }
    let is_member = |node: &NodeId| members.voters.contains(node) || members.learners.contains(node);
    let mut all = wanted.voters.union(&wanted.learners);
    if let Some(missing) = all.find(|node| !is_member(node)) {
        return Some(MemberStep::AddLearner(*missing));
    }
    if members.voters != wanted.voters {
        return voters_step(members, wanted);
    }
    let surplus = &members.learners - &wanted.learners;
    (!surplus.is_empty()).then_some(MemberStep::RemoveLearners(surplus))
}

impl Members {
    /// Returns whether a node's log is nearly as long as the leader's, and includes the newest membership. A returning
    /// node does not vote until it has the membership that readmitted it, so promoting it sooner could cost a majority.
    pub(crate) fn has_caught_up(&self, node: &NodeId) -> bool {
        // If 5 entries follow the newest membership, a node that lags by 6 does not have that membership yet.
        let lag_max = CAUGHT_UP_LAG_MAX.min(self.entries_since_membership);
        let lag = self.lag.get(node);
        *node == self.leader || lag.is_some_and(|lag| *lag <= lag_max)
    }
}

fn voters_step(members: &Members, wanted: &Target) -> Option<MemberStep> {
    let lags = |node: &NodeId| !members.voters.contains(node) && !members.has_caught_up(node);
    let mut ready = wanted.voters.clone();
    // No voter is added or removed until all new voters have caught up.
    if ready.iter().any(lags) {
        return None;
    }
    if wanted.voters.contains(&members.leader) {
        return Some(MemberStep::SetVoters(ready));
    }
    // A departing leader leaves last: it first promotes the others, and then transfers leadership.
    ready.insert(members.leader);
    if members.voters != ready {
        return Some(MemberStep::SetVoters(ready));
    }
    let successor = wanted.voters.iter().find(|it| members.has_caught_up(it))?;
    Some(MemberStep::HandOver(*successor))
}
