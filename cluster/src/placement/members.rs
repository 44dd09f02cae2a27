//! From a group's members to those it should have, one safe step at a time, taken by the group's
//! own leader: add as learner, wait until caught up, change the voters, let the others go.

use std::collections::{BTreeMap, BTreeSet};

use super::{ROOT_VOTERS_MAX, active};
use crate::map::{Map, NodeState};
use crate::types::{GroupId, NodeId};

/// Entries a learner may be behind when it becomes a voter.
const CAUGHT_UP_LAG_MAX: u64 = 100;

/// The members of a group as its leader sees them.
#[derive(Clone, Debug, Default)]
pub(crate) struct Members {
    pub(crate) leader: NodeId,
    pub(crate) voters: BTreeSet<NodeId>,
    pub(crate) learners: BTreeSet<NodeId>,
    /// Entries each other member is behind.
    pub(crate) lag: BTreeMap<NodeId, u64>,
    /// The newest membership is committed and not joint.
    pub(crate) settled: bool,
    /// Entries that stand behind the newest membership.
    pub(crate) since_members: u64,
    /// What a committed joint membership leads to, when its second half is still to come.
    pub(crate) pending_voters: Option<BTreeSet<NodeId>>,
}

/// The members a group should have.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Wanted {
    pub(crate) voters: BTreeSet<NodeId>,
    pub(crate) learners: BTreeSet<NodeId>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum MemberStep {
    AddLearner(NodeId),
    SetVoters(BTreeSet<NodeId>),
    RemoveLearners(BTreeSet<NodeId>),
    /// The leader is to go: another voter must carry on.
    HandOver(NodeId),
}

/// Returns the number of voters that a group of this size can lose.
pub(crate) fn tolerated(voters: usize) -> usize {
    voters.saturating_sub(1) / 2
}

/// Returns the voters that are being drained.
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

/// Every node holds the root group, and up to five vote. Active voters stay, and a silent node gets no vote. A draining
/// node keeps its vote while the group would tolerate fewer failures without it.
pub(crate) fn root_members(
    map: &Map,
    voters: &BTreeSet<NodeId>,
    alive: &BTreeSet<NodeId>,
) -> Option<Wanted> {
    let active: BTreeSet<NodeId> = active(map).collect();
    if active.is_empty() {
        // The map is not written yet: the founders' membership stands.
        return None;
    }
    let mut draining = draining(map, voters);
    draining.sort_by_key(|node| !alive.contains(node));
    // Silent active nodes count here: one that is being replaced will vote again, and must find three voters.
    let mut size = ROOT_VOTERS_MAX.min(active.len() + draining.len());
    if size > active.len() && tolerated(size - 1) == tolerated(size) {
        size -= 1;
    }
    let newcomers = active
        .difference(voters)
        .filter(|node| alive.contains(node));
    let in_order = active
        .intersection(voters)
        .chain(newcomers)
        .chain(&draining);
    let mut wanted: BTreeSet<NodeId> = in_order.take(size).copied().collect();
    if !voters.is_subset(&wanted) && tolerated(wanted.len()) < tolerated(size) {
        // Voters are to leave, as in a takeover, and too few others answer. The change waits for the silent ones.
        let silent: Vec<NodeId> = active.difference(&wanted).copied().collect();
        wanted.extend(silent.into_iter().take(size - wanted.len()));
    }

    // Dead voters only raise the quorum. Draining ones go if the living tolerate more failures without them.
    let mut fewer = wanted.clone();
    fewer.retain(|node| alive.contains(node) || !draining.contains(node));
    let margin = |set: &BTreeSet<NodeId>| {
        set.intersection(alive)
            .count()
            .checked_sub(set.len() / 2 + 1)
    };
    if tolerated(fewer.len()) > 0 && margin(&fewer) > margin(&wanted) {
        wanted = fewer;
    }
    let learners = map.nodes.keys().filter(|node| !wanted.contains(node));
    Some(Wanted {
        learners: learners.copied().collect(),
        voters: wanted,
    })
}

pub(crate) fn sale_members(map: &Map, group: GroupId) -> Option<Wanted> {
    let placement = map.groups.get(&group)?;
    Some(Wanted {
        voters: placement.replicas.iter().copied().collect(),
        learners: map.standbys().collect(),
    })
}

pub(crate) fn step(members: &Members, wanted: &Wanted) -> Option<MemberStep> {
    if !members.settled {
        // Leadership may move between the halves of a change: who leads now finishes it.
        return members.pending_voters.clone().map(MemberStep::SetVoters);
    }
    let has_vote = |voters: &BTreeSet<NodeId>| voters.contains(&members.leader);
    if !has_vote(&members.voters) && !has_vote(&wanted.voters) {
        // It finished a change that a leader before it had begun, and lost its own vote by that.
        let heir = members
            .voters
            .iter()
            .find(|node| members.has_caught_up(node))?;
        return Some(MemberStep::HandOver(*heir));
    }
    let known = |node: &NodeId| members.voters.contains(node) || members.learners.contains(node);
    let mut all = wanted.voters.union(&wanted.learners);
    if let Some(missing) = all.find(|node| !known(node)) {
        return Some(MemberStep::AddLearner(*missing));
    }
    if members.voters != wanted.voters {
        return voters_step(members, wanted);
    }
    let gone: BTreeSet<NodeId> = members
        .learners
        .difference(&wanted.learners)
        .copied()
        .collect();
    (!gone.is_empty()).then_some(MemberStep::RemoveLearners(gone))
}

impl Members {
    /// Returns whether a node has what its group's leader has, or nearly. One that came back does not vote before
    /// it has the membership by which it did: made a voter sooner, it would be missed from a majority.
    pub(crate) fn has_caught_up(&self, node: &NodeId) -> bool {
        let lag_max = CAUGHT_UP_LAG_MAX.min(self.since_members);
        let lag = self.lag.get(node);
        *node == self.leader || lag.is_some_and(|lag| *lag <= lag_max)
    }
}

fn voters_step(members: &Members, wanted: &Wanted) -> Option<MemberStep> {
    let waits = |node: &NodeId| !members.voters.contains(node) && !members.has_caught_up(node);
    let mut ready: BTreeSet<NodeId> = wanted.voters.iter().copied().collect();
    // Newcomers join when they have caught up; nobody leaves before they have.
    if ready.iter().any(waits) {
        return None;
    }
    if wanted.voters.contains(&members.leader) {
        return Some(MemberStep::SetVoters(ready));
    }
    // The leader goes last: it brings the others in, then hands over.
    ready.insert(members.leader);
    if members.voters != ready {
        return Some(MemberStep::SetVoters(ready));
    }
    let mut heirs = wanted.voters.iter();
    let heir = heirs.find(|node| members.has_caught_up(node))?;
    Some(MemberStep::HandOver(*heir))
}
