//! The condition of a cluster as a rollout sees it, and which node may be restarted next.

use std::collections::BTreeSet;
use std::fmt;
use std::str::FromStr;

use anyhow::{Context as _, bail, ensure};
use onsale_api::responses::{GroupView, NodeView};

use crate::top::dashboard;
use crate::top::poll::Look;

/// Entries that a voter may be behind: a busy group always has some under way.
const LAG_MAX: u64 = 100;

/// A version of the program, like `0.2.0` or `0.3.0-rc.1`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Version {
    text: String,
    numbers: Vec<u64>,
}

impl FromStr for Version {
    type Err = anyhow::Error;

    fn from_str(text: &str) -> anyhow::Result<Version> {
        let text = text.trim().trim_start_matches(['v', 'V']).to_owned();
        let numbers = text.split(['-', '+']).next().unwrap_or_default().split('.');
        let numbers: Option<Vec<u64>> = numbers.map(|number| number.parse().ok()).collect();
        let numbers = numbers.filter(|numbers| numbers.len() == 3);
        let numbers = numbers.context("expected a version such as 0.2.0")?;
        Ok(Version { text, numbers })
    }
}

impl Version {
    pub fn is_older_than(&self, other: &Version) -> bool {
        self.numbers < other.numbers
    }
}

impl fmt::Display for Version {
    fn fmt(&self, to: &mut fmt::Formatter<'_>) -> fmt::Result {
        to.write_str(&self.text)
    }
}

#[derive(Clone, Debug, Default)]
pub struct Node {
    pub id: u64,
    pub host: String,
    /// Unknown, like the start, while the node shows no metrics.
    pub version: Option<Version>,
    started_s: Option<f64>,
    is_down: bool,
    misses_a_peer: bool,
}

#[derive(Debug, Default)]
pub struct Condition {
    pub nodes: Vec<Node>,
    pub log_level: u32,
    /// All that speaks against a restart.
    pub troubles: Vec<String>,
    groups: Vec<GroupView>,
}

impl Condition {
    pub fn of(look: &Look) -> Condition {
        let groups = look.groups.groups.clone();
        let mut troubles = dashboard::cluster_faults(look);
        if troubles.is_empty() {
            troubles.extend(groups.iter().flat_map(stragglers));
        }
        let nodes = look.nodes.nodes.iter();
        Condition {
            nodes: nodes.map(|view| node(view, look)).collect(),
            log_level: look.nodes.log_level,
            troubles,
            groups,
        }
    }

    pub fn node(&self, id: u64) -> Option<&Node> {
        self.nodes.iter().find(|node| node.id == id)
    }

    /// Returns the node to restart now. One that is down goes first, whatever else is wrong: that is the way back from a
    /// version that does not start. The root group's leader goes last.
    pub fn next(&self, left: &BTreeSet<u64>, may_interrupt: bool) -> anyhow::Result<&Node> {
        let down: Vec<&Node> = self.nodes.iter().filter(|node| node.is_down).collect();
        if let [node] = down[..]
            && left.contains(&node.id)
            && node.started_s.is_none()
            // A node whose HTTP hangs may still vote.
            && (self.nodes.iter()).all(|other| other.is_down || other.misses_a_peer)
        {
            return Ok(node);
        }
        self.is_well()?;
        let root = self.groups.iter().find(|group| group.group_id == 0);
        let root_leader = root.and_then(|root| root.leader);
        let due = self.nodes.iter().filter(|node| left.contains(&node.id));
        let node = due.min_by_key(|node| (Some(node.id) == root_leader, node.id));
        let node = node.context("the remaining nodes are no longer in the cluster")?;
        let needs_it =
            |group: &&GroupView| group.voters.len() < 3 && group.voters.contains(&node.id);
        match self.groups.iter().find(needs_it) {
            Some(group) if !may_interrupt => bail!(
                "group {} has no majority without node {}. Pass --interrupt to accept the \
                 downtime",
                group.group_id,
                node.id
            ),
            _ => Ok(node),
        }
    }

    /// Returns the same node once it runs as another process.
    pub fn successor_of(&self, before: &Node) -> anyhow::Result<&Node> {
        let id = before.id;
        let now = self.node(id).filter(|now| now.started_s.is_some());
        let now = now.with_context(|| format!("node {id} has not come back"))?;
        ensure!(
            now.started_s != before.started_s,
            "node {id} still runs the same process: the command did not restart it"
        );
        Ok(now)
    }

    /// Checks that nothing is wrong and that no restarted node has started once more.
    pub fn stays_well(&self, restarted: &[Node]) -> anyhow::Result<()> {
        self.is_well()?;
        for Node { id, started_s, .. } in restarted {
            ensure!(
                self.node(*id).and_then(|now| now.started_s) == *started_s,
                "node {id} restarted again unexpectedly"
            );
        }
        Ok(())
    }

    fn is_well(&self) -> anyhow::Result<()> {
        ensure!(self.troubles.is_empty(), "{}", self.troubles.join("; "));
        Ok(())
    }
}

fn node(view: &NodeView, look: &Look) -> Node {
    let scrape = look.metrics.get(&view.node_id);
    let scrape = scrape.and_then(|scrape| scrape.as_ref().ok());
    let address = view.http_address.as_str();
    let host = address.rsplit_once(':').map_or(address, |(host, _)| host);
    Node {
        id: view.node_id,
        host: host.trim_matches(['[', ']']).to_owned(),
        version: scrape.and_then(|of| of.label("onsale_build_info", "version")?.parse().ok()),
        started_s: scrape.and_then(|of| of.sum("process_start_time_seconds")),
        misses_a_peer: scrape.and_then(|of| of.sum("onsale_cluster_silent_peers")) > Some(0.0),
        is_down: look.groups.silent_nodes.contains(&view.node_id),
    }
}

/// Names the replicas of a group that could not stand in for a node that restarts.
fn stragglers(group: &GroupView) -> Vec<String> {
    let keeps_up = |id: &&u64| {
        let member = group.members.iter().find(|member| member.node_id == **id);
        let follower = member.filter(|member| member.state == "follower");
        let lag = follower.and_then(|follower| follower.lag);
        group.leader == Some(**id) || lag.is_some_and(|lag| lag <= LAG_MAX)
    };
    let behind = group.voters.iter().filter(|id| !keeps_up(id));
    let said = |id| format!("group {}: node {id} has not caught up", group.group_id);
    behind.map(said).collect()
}

#[cfg(test)]
mod tests {
    use onsale_api::responses::MemberView;

    use super::*;

    fn cluster() -> Condition {
        let node = |id| Node {
            id,
            started_s: Some(1.0),
            ..Node::default()
        };
        let root = GroupView {
            leader: Some(1),
            voters: vec![1, 2, 3],
            ..GroupView::default()
        };
        Condition {
            nodes: [1, 2, 3].map(node).to_vec(),
            groups: vec![root],
            ..Condition::default()
        }
    }

    fn next(now: &Condition, left: &[u64]) -> Result<u64, String> {
        let node = now.next(&left.iter().copied().collect(), false);
        node.map(|node| node.id).map_err(|why| why.to_string())
    }

    #[test]
    fn the_root_leader_goes_last_and_nobody_goes_in_trouble() {
        let mut now = cluster();
        assert_eq!(next(&now, &[1, 2, 3]), Ok(2));
        assert_eq!(next(&now, &[1]), Ok(1));
        now.troubles.push("SaleFrozen fires".into());
        assert_eq!(next(&now, &[1, 2, 3]), Err("SaleFrozen fires".into()));
    }

    #[test]
    fn beside_a_node_that_is_down_only_that_one_is_restarted() {
        let mut now = cluster();
        now.troubles.push("node 3 does not answer".into());
        now.nodes[2].is_down = true;
        assert!(
            next(&now, &[1, 2, 3]).is_err(),
            "only the asked node misses it"
        );
        now.nodes[2].started_s = None;
        now.nodes[0].misses_a_peer = true;
        assert!(next(&now, &[1, 2, 3]).is_err(), "node 2 still hears it");
        now.nodes[1].misses_a_peer = true;
        assert_eq!(next(&now, &[1, 2, 3]), Ok(3));
        assert!(next(&now, &[1, 2]).is_err());
        now.nodes[1].is_down = true;
        assert!(next(&now, &[1, 2, 3]).is_err());
    }

    #[test]
    fn a_group_of_two_is_interrupted_only_when_asked() {
        let mut now = cluster();
        now.groups[0].voters.pop();
        assert!(
            next(&now, &[2])
                .unwrap_err()
                .contains("no majority without node 2")
        );
        assert_eq!(next(&now, &[3]), Ok(3));
        assert!(now.next(&[2].into(), true).is_ok());
    }

    #[test]
    fn a_node_must_start_exactly_once() {
        let mut now = cluster();
        let before = now.nodes[1].clone();
        assert!(now.successor_of(&before).is_err());
        now.nodes[1].started_s = Some(2.0);
        let back = now.successor_of(&before).unwrap().clone();
        assert!(now.stays_well(std::slice::from_ref(&back)).is_ok());
        now.nodes[1].started_s = Some(3.0);
        assert!(now.stays_well(std::slice::from_ref(&back)).is_err());
    }

    #[test]
    fn a_voter_that_is_far_behind_or_unheard_is_named() {
        let member = |node_id, lag| MemberView {
            node_id,
            state: "follower".into(),
            lag,
            ..MemberView::default()
        };
        let group = GroupView {
            leader: Some(1),
            voters: vec![1, 2, 3, 4, 5],
            members: vec![member(2, Some(100)), member(3, Some(101)), member(4, None)],
            ..GroupView::default()
        };
        let named = [3, 4, 5].map(|id| format!("group 0: node {id} has not caught up"));
        assert_eq!(stragglers(&group), named);
    }

    #[test]
    fn versions_compare_by_their_numbers() {
        let version = |text: &str| text.parse::<Version>();
        assert_eq!(version(" v0.2.0").unwrap(), version("0.2.0").unwrap());
        assert!(
            version("0.9.0-rc.1")
                .unwrap()
                .is_older_than(&version("0.10.0").unwrap())
        );
        assert!(version("0.2").is_err() && version("latest").is_err());
    }
}
