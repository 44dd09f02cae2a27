//! The root leader keeps the nodes' descriptions up to date: the site and zone that each names, and whether it has been
//! silent for so long that the cluster does without it.

use std::collections::BTreeMap;
use std::time::Duration;

use proto::cluster::v1 as pb;
use proto::log::v1::Byline;
use proto::log::v1::map_change::Change;
use tokio::time::Instant;

use super::{Cluster, Inner};
use crate::author::{self, Author};
use crate::map::{Description, Map, NodeState, trail};
use crate::placement::{exposed_by, may_give_up};
use crate::types::{GroupId, NodeId, ROOT_GROUP, Term};

/// Periods of the gossip for which an absent node must answer before it is counted on again.
const RETURN_PERIODS: u32 = 10;
/// Periods between two looks after which this process has not been watching.
const GAP_PERIODS: u32 = 10;

/// What one leadership has watched without a break. A new one begins with nothing.
#[derive(Default)]
pub(super) struct Vigil {
    term: Term,
    looked: Option<Instant>,
    /// Since when each node has been silent to all, or has been answering although it is absent.
    since: BTreeMap<NodeId, Instant>,
    /// Why each node was last said to stay.
    said: BTreeMap<NodeId, String>,
}

impl Vigil {
    /// Begins a look, and forgets what was seen in another term or before a gap.
    fn look(&mut self, term: Term, now: Instant, gap_max: Duration) {
        let is_broken = self.looked.is_none_or(|looked| now - looked > gap_max);
        if term != self.term || is_broken {
            *self = Vigil::default();
        }
        (self.term, self.looked) = (term, Some(now));
    }

    /// Returns for how long something has been true of a node at every look; `None` while it is not.
    fn lasts(&mut self, node: NodeId, is_true: bool, now: Instant) -> Option<Duration> {
        if !is_true {
            self.since.remove(&node);
            self.said.remove(&node);
            return None;
        }
        Some(now - *self.since.entry(node).or_insert(now))
    }
}

impl Cluster {
    /// Returns the zones, by site and name, whose loss would leave groups without a majority, and these groups.
    pub fn exposed_groups(&self) -> BTreeMap<(String, String), Vec<GroupId>> {
        let map = self.map();
        let root = self.inner.replicas.get(ROOT_GROUP);
        let root = root.map(|root| (ROOT_GROUP, root.status().voters.into_iter().collect()));
        let placed = map
            .groups
            .iter()
            .map(|(group, placed)| (*group, placed.replicas.clone()));
        let mut exposed = BTreeMap::<_, Vec<GroupId>>::new();
        for (group, voters) in root.into_iter().chain(placed) {
            for node in exposed_by(&map, &voters) {
                let zone = (map.site(node).to_owned(), map.zone(node).to_owned());
                exposed.entry(zone).or_default().push(group);
            }
        }
        exposed
    }
}

impl Inner {
    /// Returns what this node tells others of its place and its view.
    pub(crate) fn outlook(&self) -> pb::Outlook {
        pb::Outlook {
            site: self.config.site.clone(),
            zone: self.config.zone.clone(),
            silent: self.gossip.silent_peers().into_iter().collect(),
            committed: self.committed_here(),
            problems: self.problems.lock().ok().and_then(|it| it.clone()),
            usage: self.usage.lock().map(|it| it.clone()).unwrap_or_default(),
        }
    }

    pub(super) async fn describe_nodes(&self, vigil: &mut Vigil) {
        let map = self.published.map();
        let Some(root) = self.replicas.get(ROOT_GROUP) else {
            return;
        };
        if map.log_level() < Description::LEVEL {
            return;
        }
        let (now, alive) = (Instant::now(), self.alive());
        vigil.look(root.status().term, now, self.gossip_period() * GAP_PERIODS);
        vigil.since.retain(|node, _| map.nodes.contains_key(node));
        let outlooks = self.gossip.outlooks().into_iter();
        let outlooks: BTreeMap<NodeId, pb::Outlook> = outlooks
            .filter(|(node, _)| alive.contains(node))
            .map(|(node, (_, outlook))| (node, outlook))
            .chain([(self.config.node_id, self.outlook())])
            .collect();
        for node in map.nodes.keys().copied() {
            // The node before this one may have been given up.
            let map = self.published.map();
            let known = map.descriptions.get(&node).cloned().unwrap_or_default();
            let mut found = known.clone();
            if let Some(outlook) = outlooks.get(&node) {
                (found.site, found.zone) = (outlook.site.clone(), outlook.zone.clone());
            }
            found.is_absent = if known.is_absent {
                let answers = vigil.lasts(node, alive.contains(&node), now);
                answers.is_none_or(|answers| answers < self.gossip_period() * RETURN_PERIODS)
            } else {
                // A node that anybody hears is cut off, not dead. One with an empty folder answers, too.
                let is_dead = outlooks.values().all(|other| other.silent.contains(&node));
                let silence = vigil.lasts(node, is_dead && !alive.contains(&node), now);
                silence.is_some_and(|silence| self.gives_up(&map, node, silence, vigil))
            };
            if found.is_absent != known.is_absent {
                vigil.since.remove(&node);
                self.record_absence(node, &found).await;
            } else if found != known {
                self.write(Change::DescribeNode(found.put(node))).await;
            }
        }
    }

    fn gives_up(&self, map: &Map, node: NodeId, silence: Duration, vigil: &mut Vigil) -> bool {
        let patience = Duration::from_millis(self.config.repair_after_ms);
        let is_active =
            (map.nodes.get(&node)).is_some_and(|entry| entry.state == NodeState::Active);
        if patience.is_zero() || silence < patience || !is_active {
            return false;
        }
        let Err(why) = may_give_up(map, &self.observe(), node) else {
            return true;
        };
        if vigil.said.get(&node) != Some(&why) {
            tracing::warn!(node, why, "cannot move the replicas of an unreachable node");
            vigil.said.insert(node, why);
        }
        false
    }

    /// Proposes the change with a record for the audit trail. Never through another leader: that one has its own
    /// patience.
    async fn record_absence(&self, node: NodeId, found: &Description) {
        if found.is_absent {
            tracing::warn!(
                node,
                "marking an unreachable node absent and moving its replicas and its vote"
            );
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
        let change = Change::DescribeNode(found.put(node));
        let drafting = async { trail::draft(&change, Description::LEVEL) };
        let record = author::within(Some(author), drafting).await;
        self.changer.propose(change, record).await;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn patience_begins_again_with_an_answer_a_new_term_or_a_gap() {
        let (mut vigil, begun) = (Vigil::default(), Instant::now());
        let mut silence_s = |term, at_s, is_silent| {
            let now = begun + Duration::from_secs(at_s);
            vigil.look(term, now, Duration::from_secs(10));
            vigil
                .lasts(3, is_silent, now)
                .map(|silence| silence.as_secs())
        };
        assert_eq!(
            [silence_s(1, 0, true), silence_s(1, 9, true)],
            [Some(0), Some(9)]
        );
        assert_eq!(
            [silence_s(1, 10, false), silence_s(1, 11, true)],
            [None, Some(0)]
        );
        assert_eq!(
            [silence_s(2, 12, true), silence_s(2, 20, true)],
            [Some(0), Some(8)]
        );
        assert_eq!(silence_s(2, 60, true), Some(0), "this process was stopped");
    }
}
