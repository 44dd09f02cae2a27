//! Decides when a node gives up its leaderships because a peer is better connected. The gossip loop acts on it.
//!
//! Raft needs only the connections that a leader opens, but peers forward calls over those that they open. So Raft
//! keeps a leader that nobody can call. That leader learns of it from the answers to its own gossip.
//!
//! Leadership only moves by a transfer to a voter that can win, and elections stay enabled, so a badly connected
//! leader remains if there is no better one. An unreachable node cannot win a group back, because its log lacks the
//! new leader's first entry.

use std::collections::{BTreeMap, BTreeSet};

use onsale_map::{GroupId, NodeId};

/// The consecutive gossip rounds after which a node steps down, and after which it accepts leadership again. Unlike a
/// timer, rounds slow down when the process is overloaded or suspended.
const YIELD_ROUNDS: u32 = 8;
const RETURN_ROUNDS: u32 = 10;

/// One node's report of its connectivity.
pub(super) struct View {
    /// The peers that it cannot reach.
    pub(super) silent: BTreeSet<NodeId>,
    /// Whether the placement algorithm would let this node remain a leader.
    pub(super) is_eligible: bool,
    /// The groups that it is currently able to lead.
    pub(super) electable: BTreeSet<GroupId>,
}

/// The views of this node and of the peers that answered it.
pub(super) struct Reachability {
    pub(super) own: NodeId,
    pub(super) views: BTreeMap<NodeId, View>,
}

impl Reachability {
    /// Counts the peers to or from which a node's connections fail.
    fn broken_links(&self, node: NodeId) -> usize {
        let mut peers = BTreeSet::new();
        for (id, view) in &self.views {
            if *id == node {
                peers.extend(view.silent.iter().copied());
            } else if view.silent.contains(&node) {
                peers.insert(*id);
            }
        }
        peers.len()
    }

    /// Returns the eligible peers that have fewer broken links than this node. A node that is down adds one broken link
    /// to every node, so it does not affect the comparison.
    pub(super) fn better_peers(&self) -> impl Iterator<Item = (&NodeId, &View)> {
        let own = self.broken_links(self.own);
        self.views.iter().filter(move |(node, view)| view.is_eligible && self.broken_links(**node) < own)
    }

    /// Returns the better connected voters that reach a majority of working replicas.
    pub(super) fn successors(&self, group: GroupId, voters: &BTreeSet<NodeId>) -> Vec<NodeId> {
        let works = |node: &NodeId| {
            let is_able = |view: &View| view.electable.contains(&group);
            *node == self.own || self.views.get(node).is_some_and(is_able)
        };
        let working: BTreeSet<NodeId> = voters.iter().copied().filter(works).collect();
        self.better_peers()
            .filter(|(node, _)| working.contains(node))
            .filter(|(_, view)| working.difference(&view.silent).count() > voters.len() / 2)
            .map(|(node, _)| *node)
            .collect()
    }
}

/// Returns whether a node that cannot reach the `silent` peers lacks a majority of these voters. Losing half is enough:
/// 2 of 4 or 2 of 3, but not 2 of 5. An empty set of voters gives false.
pub(super) fn lacks_majority(silent: &[NodeId], voters: &BTreeSet<NodeId>) -> bool {
    let missing = silent.iter().filter(|node| voters.contains(node)).count();
    missing > 0 && missing * 2 >= voters.len()
}

/// Tracks whether this node yields leadership. The state changes only after consistent evidence.
#[derive(Default)]
pub(super) struct StepDown {
    is_yielding: bool,
    /// The number of consecutive rounds whose evidence contradicted `is_yielding`.
    contrary_rounds: u32,
}

impl StepDown {
    /// Records one round of gossip, and returns whether the node should yield leadership.
    pub(super) fn update(&mut self, has_better_peer: bool) -> bool {
        self.contrary_rounds += 1;
        if has_better_peer == self.is_yielding {
            self.contrary_rounds = 0;
        } else if has_better_peer && self.contrary_rounds >= YIELD_ROUNDS {
            tracing::warn!(
                "connections between this node and its peers fail: transferring leadership to better connected \
                 nodes. Check the firewall and the peer address"
            );
            (self.is_yielding, self.contrary_rounds) = (true, 0);
        } else if !has_better_peer && self.contrary_rounds >= RETURN_ROUNDS {
            tracing::info!("this node accepts leadership again");
            *self = StepDown::default();
        }
        self.is_yielding
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns what node 1 of three knows while these connections, as (from, to), fail.
    fn with_broken(links: &[(NodeId, NodeId)]) -> Reachability {
        let view = |node: NodeId| View {
            silent: (1..=3).filter(|to| links.contains(&(node, *to))).collect(),
            is_eligible: true,
            electable: [1].into(),
        };
        let answering = (1..=3).filter(|node| !links.contains(&(1, *node)));
        Reachability { own: 1, views: answering.map(|node| (node, view(node))).collect() }
    }

    fn successors(view: &Reachability) -> Vec<NodeId> {
        view.successors(1, &[1, 2, 3].into())
    }

    #[test]
    fn leadership_goes_to_better_connected_voters() {
        assert_eq!(successors(&with_broken(&[(2, 1), (3, 1)])), [2, 3]);
        assert_eq!(successors(&with_broken(&[(2, 1)])), [3]);
        assert_eq!(successors(&with_broken(&[(2, 1), (1, 2)])), [3]);
    }

    #[test]
    fn leadership_stays_unless_a_better_voter_can_win() {
        for (case, links) in [
            ("healthy", vec![]),
            ("3 is down", vec![(1, 3), (2, 3)]),
            ("3 reaches nobody", vec![(3, 1), (3, 2)]),
            ("only 1 has a majority", vec![(1, 3), (2, 3), (2, 1)]),
            ("ring", vec![(1, 2), (2, 3), (3, 1)]),
        ] {
            assert!(successors(&with_broken(&links)).is_empty(), "{case}");
        }
        let mut view = with_broken(&[(2, 1), (3, 1)]);
        view.views.get_mut(&3).unwrap().electable.clear();
        assert!(successors(&view).is_empty(), "3 may be unable to vote");
    }

    #[test]
    fn step_down_ignores_intermittent_evidence() {
        let mut state = StepDown::default();
        // A streak that breaks one round short never changes the state, but a full one does. Check both directions.
        assert!((1..=5 * YIELD_ROUNDS).all(|n| !state.update(!n.is_multiple_of(YIELD_ROUNDS))));
        assert!((0..YIELD_ROUNDS).any(|_| state.update(true)));
        assert!((1..=5 * RETURN_ROUNDS).all(|n| state.update(n.is_multiple_of(RETURN_ROUNDS))));
        assert!((0..RETURN_ROUNDS).any(|_| !state.update(false)));
    }
}
