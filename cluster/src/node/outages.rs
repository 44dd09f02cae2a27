//! Knows which groups have been without a leader and a majority for longer than an election takes, including those
//! without a replica here, so that reads need not wait to find out. Safety never depends on it.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Mutex;

use onsale_map::{GroupId, ROOT_GROUP};
use tokio::time::{Duration, Instant};

use super::Cluster;
use super::reachability::lacks_majority;
use crate::mutex::lock;

/// A group is down after the longer of these two.
const DOWN_AFTER: Duration = Duration::from_secs(4);
const DOWN_AFTER_ELECTIONS: u32 = 2;

/// For each group that no reachable node leads with a majority, the time at which the polls first showed that.
#[derive(Default)]
pub(super) struct Outages(Mutex<BTreeMap<GroupId, Instant>>);

impl Outages {
    /// Records the result of a round of polls.
    pub(super) fn record(&self, leaderless: Vec<GroupId>, now: Instant) {
        let mut since = lock(&self.0);
        since.retain(|group, _| leaderless.contains(group));
        for group in leaderless {
            since.entry(group).or_insert(now);
        }
    }

    fn began_at(&self, group: GroupId) -> Option<Instant> {
        lock(&self.0).get(&group).copied()
    }
}

impl Cluster {
    /// Returns whether this node has long been unable to reach a leader of the group that has a majority. The group
    /// may have stopped, or this node may be cut off. The answer lags a recovery by up to one round of polls.
    pub fn is_down(&self, group: GroupId) -> bool {
        let inner = &self.inner;
        let limit = DOWN_AFTER.max(inner.config.election_max() * DOWN_AFTER_ELECTIONS);
        if inner.gossip.outages.began_at(group).is_none_or(|at| at.elapsed() <= limit) {
            return false;
        }
        // A local replica learns of a new leader before the next poll does.
        let Some(replica) = inner.replicas.get(group) else {
            return true;
        };
        if inner.leader(group) == Some(self.node_id()) {
            lacks_majority(&Vec::from_iter(inner.gossip.silent_peers()), &replica.status().voters)
        } else {
            replica.freshness().current_at().elapsed() > limit
        }
    }

    /// Returns the groups that are down, which may include the root group.
    pub fn down_groups(&self) -> BTreeSet<GroupId> {
        let leaderless = Vec::from_iter(lock(&self.inner.gossip.outages.0).keys().copied());
        leaderless.into_iter().filter(|group| self.is_down(*group)).collect()
    }

    /// Returns whether a sale group is down for the whole cluster, so that a caller gains nothing from another node:
    /// this node is with the root group's majority, and no node that it reaches can reach the group's.
    pub fn is_down_everywhere(&self, group: GroupId) -> bool {
        if !self.is_down(group) || self.is_down(ROOT_GROUP) {
            return false;
        }
        let map = self.map();
        let replicas = BTreeSet::from_iter(map.groups.get(&group).into_iter().flat_map(|it| &it.replicas).copied());
        lacks_majority(&Vec::from_iter(self.inner.gossip.silent_peers()), &replicas)
            && self.inner.live_outlooks().all(|(_, outlook)| lacks_majority(&outlook.silent, &replicas))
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
}
