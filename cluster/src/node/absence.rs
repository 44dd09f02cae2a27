//! The root leader's task of keeping node descriptions current. It records each node's site and zone, and marks a node
//! *absent* after a long silence, so that its replicas move to other nodes.

use std::collections::BTreeMap;
use std::sync::atomic::Ordering;
use std::time::Duration;

use onsale_log::peer::v1 as pb;
use onsale_log::v1::Byline;
use onsale_log::v1::map_change::Change;
use onsale_map::{CollectMap as _, GroupId, Map, NodeDescription, NodeId, NodeState, ROOT_GROUP, Term};
use tokio::time::Instant;

use super::{Cluster, Node};
use crate::author::{self, Author};
use crate::placement::{check_repair, critical_zones};

/// The number of gossip periods for which an absent node must respond before it counts as present again.
const RETURN_PERIODS: u32 = 10;
/// A gap of this many gossip periods between two checks means that this process was paused.
const GAP_PERIODS: u32 = 10;

/// Measures how long nodes have been silent, during one uninterrupted term as leader.
#[derive(Default)]
pub(super) struct AbsenceTracker {
    term: Term,
    checked_at: Option<Instant>,
    /// Since when a present node has been silent to all peers, or an absent node has been responding.
    since: BTreeMap<NodeId, Instant>,
    /// The last logged reason why each node cannot be marked absent.
    logged: BTreeMap<NodeId, String>,
}

impl AbsenceTracker {
    /// Starts a check, and discards observations from another term or from before a gap.
    fn start_check(&mut self, term: Term, now: Instant, gap_max: Duration) {
        let has_gap = self.checked_at.is_none_or(|checked_at| now - checked_at > gap_max);
        if term != self.term || has_gap {
            *self = AbsenceTracker::default();
        }
        (self.term, self.checked_at) = (term, Some(now));
    }

    /// Returns how long a node's condition has been true at every check, or `None` if it is false now.
    fn duration(&mut self, node: NodeId, is_true: bool, now: Instant) -> Option<Duration> {
        if !is_true {
            self.since.remove(&node);
            self.logged.remove(&node);
            return None;
        }
        Some(now - *self.since.entry(node).or_insert(now))
    }
}

impl Cluster {
    /// Records whether an event that this node leads is in an on-sale. Automatic repair waits while any node says so.
    pub fn report_on_sale(&self, has_on_sale: bool) {
        self.inner.has_on_sale.store(has_on_sale, Ordering::Relaxed);
    }

    /// Returns the zones, by site and name, whose loss would leave groups without a majority, and these groups.
    pub fn groups_by_critical_zone(&self) -> BTreeMap<(String, String), Vec<GroupId>> {
        let map = self.map();
        let root = self.inner.root();
        let root = root.map(|root| (ROOT_GROUP, root.status().voters.into_iter().collect()));
        let placed = map.groups.iter().map(|(id, it)| (*id, it.replicas.clone()));
        let mut exposed = BTreeMap::<_, Vec<GroupId>>::new();
        for (group, voters) in root.into_iter().chain(placed) {
            for node in critical_zones(&map, &voters) {
                let zone = (map.site(node).to_owned(), map.zone(node).to_owned());
                exposed.entry(zone).or_default().push(group);
            }
        }
        exposed
    }
}

impl Node {
    /// Returns this node's location and view of the cluster, for gossip.
    pub(crate) fn outlook(&self) -> pb::Outlook {
        pb::Outlook {
            site: self.config.site.clone(),
            zone: self.config.zone.clone(),
            silent: self.gossip.silent_peers().into_iter().collect(),
            committed: self.leader_commit_indexes(),
            problems: self.problems.lock().ok().and_then(|it| it.clone()),
            usage: self.usage.lock().map(|it| it.clone()).unwrap_or_default(),
            is_replaced: self.lease.is_replaced(),
            lease_left_ms: self.lease.left_ms(),
            has_on_sale: self.has_on_sale.load(Ordering::Relaxed),
        }
    }

    /// Updates each node's location and absence in the map, from the gossip of the nodes that respond.
    pub(super) async fn describe_nodes(&self, tracker: &mut AbsenceTracker) {
        let map = self.map();
        let Some(root) = self.root() else {
            return;
        };
        // A node that still runs an earlier release is silent to this one, and must keep its replicas.
        if self.is_level_unserved() {
            return;
        }
        let (now, alive) = (Instant::now(), self.alive());
        tracker.start_check(root.status().term, now, self.gossip_period() * GAP_PERIODS);
        tracker.since.retain(|node, _| map.nodes.contains_key(node));
        let outlooks = self.gossip.outlooks().into_iter();
        let outlooks = outlooks
            .filter(|(node, _)| alive.contains(node))
            .map(|(node, (_, outlook))| (node, outlook))
            .chain([(self.config.node_id, self.outlook())])
            .collect_map();
        for node in map.nodes.keys().copied() {
            // Reload the map, because the previous iteration may have marked a node absent.
            let map = self.map();
            let current = map.descriptions.get(&node).cloned().unwrap_or_default();
            let mut next = current.clone();
            if let Some(outlook) = outlooks.get(&node) {
                (next.site, next.zone) = (outlook.site.clone(), outlook.zone.clone());
            }
            next.is_absent = if current.is_absent {
                // It stays absent until it has responded without a break, so a flapping node gets no replicas back.
                let uptime = tracker.duration(node, alive.contains(&node), now);
                uptime.is_none_or(|uptime| uptime < self.gossip_period() * RETURN_PERIODS)
            } else {
                // A node counts as dead only if it is silent to every peer. If any peer can reach it, it is merely
                // partitioned, or is running with a wiped data directory.
                let is_dead = outlooks.values().all(|other| other.silent.contains(&node));
                let silence = tracker.duration(node, is_dead && !alive.contains(&node), now);
                silence.is_some_and(|silence| self.may_mark_absent(&map, node, silence, tracker))
            };
            if next.is_absent != current.is_absent {
                // The timer measures the opposite condition from now on, so it must restart.
                tracker.since.remove(&node);
                self.record_absence(node, &next).await;
            } else if next != current {
                self.propose_change(Change::DescribeNode(next.to_proto(node))).await;
            }
        }
    }

    /// Returns whether an active node has been silent long enough, and its replicas can be moved safely.
    fn may_mark_absent(&self, map: &Map, node: NodeId, silence: Duration, tracker: &mut AbsenceTracker) -> bool {
        let timeout = Duration::from_millis(self.config.repair_after_ms);
        let is_active = map.nodes.get(&node).is_some_and(|entry| entry.state == NodeState::Active);
        if timeout.is_zero() || silence < timeout || !is_active {
            return false;
        }
        let observed = self.observe();
        let mut peers = self.gossip.outlooks().into_iter();
        let has_on_sale = self.has_on_sale.load(Ordering::Relaxed)
            || peers.any(|(peer, (_, outlook))| outlook.has_on_sale && observed.alive.contains(&peer));
        let reason = match check_repair(map, &observed, node) {
            Err(reason) => reason,
            Ok(()) if has_on_sale => {
                "copying whole groups would slow an on-sale, so the repair waits for its end".into()
            }
            Ok(()) => return true,
        };
        if tracker.logged.get(&node) != Some(&reason) {
            tracing::warn!(node, why = reason, "cannot move the replicas of an unreachable node");
            tracker.logged.insert(node, reason);
        }
        false
    }

    /// Proposes the change with an audit record. It is never forwarded, because a new leader must time the silence
    /// itself.
    async fn record_absence(&self, node: NodeId, next: &NodeDescription) {
        if next.is_absent {
            tracing::warn!(node, "marking an unreachable node absent and moving its replicas and its vote");
        } else {
            tracing::info!(node, "an absent node is back");
        }
        let author = Author::new(&Byline {
            actor: format!("node {}", self.config.node_id),
            role: "cluster".into(),
            route: "repair".into(),
            object: format!("/v1/nodes/{node}"),
            ..Byline::default()
        });
        let change = Change::DescribeNode(next.to_proto(node));
        let drafting = async { author::draft(&change, NodeDescription::LEVEL) };
        let record = author::scope(Some(author), drafting).await;
        self.map_changer.propose(change, record).await;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn silence_is_reset_by_a_response_a_new_term_or_a_gap() {
        let (mut tracker, start) = (AbsenceTracker::default(), Instant::now());
        let mut silence_s = |term, at_s, is_silent| {
            let now = start + Duration::from_secs(at_s);
            tracker.start_check(term, now, Duration::from_secs(10));
            tracker.duration(3, is_silent, now).map(|it| it.as_secs())
        };
        assert_eq!(silence_s(1, 0, true), Some(0));
        assert_eq!(silence_s(1, 9, true), Some(9));
        assert_eq!(silence_s(1, 10, false), None);
        assert_eq!(silence_s(1, 11, true), Some(0));
        assert_eq!(silence_s(2, 12, true), Some(0));
        assert_eq!(silence_s(2, 20, true), Some(8));
        assert_eq!(silence_s(2, 60, true), Some(0), "this process was stopped");
    }
}
