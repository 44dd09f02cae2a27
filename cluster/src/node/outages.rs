//! Knows which groups have been without a leader and a majority for longer than an election takes, including those
//! without a replica here, so that reads need not wait to find out. Safety never depends on it.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Mutex;

use onsale_map::{GroupId, NodeId, ROOT_GROUP};
use tokio::time::{Duration, Instant};

use super::reachability::lacks_majority;
use super::{Cluster, Node};
use crate::mutex::lock;

/// A group is down after the longer of these two.
const DOWN_AFTER: Duration = Duration::from_secs(4);
const DOWN_AFTER_ELECTIONS: u32 = 2;

#[derive(Default)]
pub(super) struct Outages {
    /// For each group that no reachable node leads with a majority, the time at which the polls first showed that.
    leaderless: Mutex<BTreeMap<GroupId, Instant>>,
    /// When each peer last polled this node. One that comes back does so before it is ready.
    polled_by: Mutex<BTreeMap<NodeId, Instant>>,
}

impl Outages {
    /// Records the result of a round of polls.
    pub(super) fn record(&self, leaderless: Vec<GroupId>, now: Instant) {
        let mut since = lock(&self.leaderless);
        since.retain(|group, _| leaderless.contains(group));
        for group in leaderless {
            since.entry(group).or_insert(now);
        }
    }

    fn began_at(&self, group: GroupId) -> Option<Instant> {
        lock(&self.leaderless).get(&group).copied()
    }

    /// Returns those of the `silent` peers that have not polled this node for `limit` either.
    fn lost_among(&self, silent: BTreeSet<NodeId>, limit: Duration, now: Instant) -> Vec<NodeId> {
        let polled_by = lock(&self.polled_by);
        silent.into_iter().filter(|node| polled_by.get(node).is_none_or(|at| *at + limit < now)).collect()
    }
}

impl Node {
    pub(crate) fn record_poll_by(&self, peer: NodeId) {
        if self.map().nodes.contains_key(&peer) {
            lock(&self.gossip.outages.polled_by).insert(peer, Instant::now());
        }
    }

    /// Returns a group's voters or, if no local replica knows them, the nodes that the map places it on.
    fn presumed_voters(&self, group: GroupId) -> BTreeSet<NodeId> {
        let known = self.replicas.get(group).map(|replica| replica.status().voters);
        known.filter(|voters| !voters.is_empty()).unwrap_or_else(|| {
            let map = self.map();
            map.groups.get(&group).into_iter().flat_map(|it| &it.replicas).copied().collect()
        })
    }
}

impl Cluster {
    /// Returns whether this node has long been out of touch with the group's majority and with any leader that has one.
    /// The group may have stopped, or this node may be cut off. A group whose nodes run is not down, however slowly it
    /// starts or elects, so an outage ends as soon as enough of them poll this node or answer it.
    pub fn is_down(&self, group: GroupId) -> bool {
        let inner = &self.inner;
        let limit = DOWN_AFTER.max(inner.config.election_max() * DOWN_AFTER_ELECTIONS);
        if inner.gossip.outages.began_at(group).is_none_or(|at| at.elapsed() <= limit) {
            return false;
        }
        let lost = inner.gossip.outages.lost_among(inner.gossip.silent_peers(), limit, Instant::now());
        // A local follower learns of a new leader before the next poll does.
        let is_following = inner.leader(group) != Some(self.node_id())
            && self.current_at(group).is_some_and(|at| at.elapsed() <= limit);
        !is_following && lacks_majority(&lost, &inner.presumed_voters(group))
    }

    /// Returns the groups that are down, which may include the root group.
    pub fn down_groups(&self) -> BTreeSet<GroupId> {
        let leaderless = Vec::from_iter(lock(&self.inner.gossip.outages.leaderless).keys().copied());
        leaderless.into_iter().filter(|group| self.is_down(*group)).collect()
    }

    /// Returns whether a sale group is down for the whole cluster, so that a caller gains nothing from another node:
    /// this node is with the root group's majority, and no node that it reaches can reach the group's.
    pub fn is_down_everywhere(&self, group: GroupId) -> bool {
        if !self.is_down(group) {
            return false;
        }
        let (inner, voters) = (&self.inner, self.inner.presumed_voters(group));
        !lacks_majority(&Vec::from_iter(inner.gossip.silent_peers()), &inner.presumed_voters(ROOT_GROUP))
            && inner.live_outlooks().all(|(_, outlook)| lacks_majority(&outlook.silent, &voters))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn outage_lasts_from_the_first_poll_without_a_leader_to_the_next_with_one() {
        let (outages, started) = (Outages::default(), Instant::now());
        let at = |seconds| started + Duration::from_secs(seconds);
        outages.record(vec![1], at(1));
        outages.record(vec![1, 2], at(2));
        assert_eq!([1, 2, 3].map(|group| outages.began_at(group)), [Some(at(1)), Some(at(2)), None]);
        outages.record(vec![2], at(3));
        assert_eq!(outages.began_at(1), None);
        outages.record(vec![1, 2], at(4));
        assert_eq!([1, 2].map(|group| outages.began_at(group)), [Some(at(4)), Some(at(2))]);
    }

    #[test]
    fn silent_peer_is_not_lost_while_it_polls() {
        let (outages, started) = (Outages::default(), Instant::now());
        lock(&outages.polled_by).extend([(2, started), (4, started)]);
        let lost_after = |time| outages.lost_among(BTreeSet::from([2, 3]), DOWN_AFTER, started + time);
        assert_eq!(lost_after(DOWN_AFTER), [3]);
        assert_eq!(lost_after(DOWN_AFTER * 2), [2, 3]);
    }
}
