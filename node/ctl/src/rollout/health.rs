//! Assesses a cluster's health for a rollout, and chooses the node to restart next.

use std::collections::BTreeSet;
use std::fmt;
use std::str::FromStr;

use anyhow::{Context as _, Result, bail, ensure};
use onsale_api::responses::{GroupView, NodeView};

use crate::top::dashboard;
use crate::top::poll::Sample;

/// The number of log entries by which a voter may lag. A busy group always has some in flight.
const LAG_MAX: u64 = 100;

/// A version of the program, like `0.2.0` or `0.3.0-rc.1`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Version {
    text: String,
    numbers: Vec<u64>,
}

impl FromStr for Version {
    type Err = anyhow::Error;

    fn from_str(text: &str) -> Result<Version> {
        let text = text.trim().trim_start_matches(['v', 'V']).to_owned();
        let numbers = text.split(['-', '+']).next().unwrap_or_default().split('.');
        let numbers: Option<Vec<u64>> = numbers.map(|number| number.parse().ok()).collect();
        let numbers = numbers.filter(|numbers| numbers.len() == 3);
        let numbers = numbers.context("expected a version such as 0.2.0")?;
        Ok(Version { text, numbers })
    }
}

impl Version {
    pub(crate) fn is_older_than(&self, other: &Version) -> bool {
        self.numbers < other.numbers
    }
}

impl fmt::Display for Version {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.text)
    }
}

#[derive(Clone, Debug, Default)]
pub struct Node {
    pub id: u64,
    pub host: String,
    /// `None` while the node returns no metrics, as is `started_s`.
    pub version: Option<Version>,
    started_s: Option<f64>,
    is_down: bool,
    /// Whether this node gets no response from some other node.
    has_silent_peer: bool,
}

#[derive(Debug, Default)]
pub(crate) struct Health {
    pub nodes: Vec<Node>,
    pub log_level: u32,
    pub problems: Vec<String>,
    groups: Vec<GroupView>,
}

impl Health {
    pub(crate) fn from_sample(sample: &Sample) -> Health {
        let groups = sample.groups.groups.clone();
        let mut problems = dashboard::cluster_problems(sample);
        if problems.is_empty() {
            problems.extend(groups.iter().flat_map(stragglers));
        }
        let nodes = sample.nodes.nodes.iter().map(|view| node(view, sample)).collect();
        Health { nodes, log_level: sample.nodes.log_level, problems, groups }
    }

    pub fn node(&self, id: u64) -> Option<&Node> {
        self.nodes.iter().find(|node| node.id == id)
    }

    /// Returns the node to restart now. A node that is down goes first despite other problems, so that a version that
    /// fails to start can be rolled back. The root group's leader goes last.
    pub(crate) fn next_to_restart(&self, remaining: &BTreeSet<u64>, may_interrupt: bool) -> Result<&Node> {
        let down: Vec<&Node> = self.nodes.iter().filter(|node| node.is_down).collect();
        if let [node] = down[..]
            && remaining.contains(&node.id)
            && node.started_s.is_none()
            // A node whose HTTP hangs may still vote, so every other node must have lost contact with a peer too.
            && self.nodes.iter().all(|other| other.is_down || other.has_silent_peer)
        {
            return Ok(node);
        }
        self.check_healthy()?;
        let root_leader =
            self.groups.iter().find(|it| it.group_id == onsale_map::ROOT_GROUP).and_then(|root| root.leader);
        let due = self.nodes.iter().filter(|it| remaining.contains(&it.id));
        let node = due.min_by_key(|node| (Some(node.id) == root_leader, node.id));
        let node = node.context("the remaining nodes are no longer in the cluster")?;
        // A majority of one or two voters is all of them, so such a group stops while any voter restarts.
        let loses_majority = |group: &&GroupView| group.voters.len() < 3 && group.voters.contains(&node.id);
        match self.groups.iter().find(loses_majority) {
            Some(group) if !may_interrupt => bail!(
                "group {} has no majority without node {}. Pass --interrupt to accept the downtime",
                group.group_id,
                node.id
            ),
            _ => Ok(node),
        }
    }

    /// Returns the node's new state, or fails if it is not yet running as a new process.
    pub(crate) fn restarted(&self, before: &Node) -> Result<&Node> {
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
    pub(crate) fn check_stable(&self, restarted: &[Node]) -> Result<()> {
        self.check_healthy()?;
        for Node { id, started_s, .. } in restarted {
            ensure!(
                self.node(*id).and_then(|now| now.started_s) == *started_s,
                "node {id} restarted again unexpectedly"
            );
        }
        Ok(())
    }

    fn check_healthy(&self) -> Result<()> {
        ensure!(self.problems.is_empty(), "{}", self.problems.join("; "));
        Ok(())
    }
}

fn node(view: &NodeView, sample: &Sample) -> Node {
    let scrape = dashboard::scrape(sample, view.node_id);
    let address = view.http_address.as_str();
    let host = address.rsplit_once(':').map_or(address, |(host, _)| host);
    Node {
        id: view.node_id,
        host: host.trim_matches(['[', ']']).to_owned(),
        version: scrape.and_then(|it| it.label("onsale_build_info", "version")?.parse().ok()),
        started_s: scrape.and_then(|it| it.sum("process_start_time_seconds")),
        has_silent_peer: scrape.and_then(|it| it.sum("onsale_cluster_silent_peers")) > Some(0.0),
        is_down: sample.groups.silent_nodes.contains(&view.node_id),
    }
}

/// Describes the group's voters that lag too much to keep a majority while another node restarts.
fn stragglers(group: &GroupView) -> Vec<String> {
    let keeps_up = |id: &&u64| {
        let member = group.members.iter().find(|member| member.node_id == **id);
        let follower = member.filter(|member| member.state == "follower");
        let lag = follower.and_then(|follower| follower.lag);
        group.leader == Some(**id) || lag.is_some_and(|lag| lag <= LAG_MAX)
    };
    let behind = group.voters.iter().filter(|id| !keeps_up(id));
    behind.map(|id| format!("group {}: node {id} has not caught up", group.group_id)).collect()
}

#[cfg(test)]
mod tests {
    use onsale_api::responses::MemberView;

    use super::*;

    fn cluster() -> Health {
        let node = |id| Node { id, started_s: Some(1.0), ..Node::default() };
        let root = GroupView { leader: Some(1), voters: vec![1, 2, 3], ..GroupView::default() };
        Health { nodes: [1, 2, 3].map(node).to_vec(), groups: vec![root], ..Health::default() }
    }

    fn next(health: &Health, remaining: &[u64]) -> Result<u64, String> {
        let node = health.next_to_restart(&remaining.iter().copied().collect(), false);
        node.map(|node| node.id).map_err(|error| error.to_string())
    }

    #[test]
    fn root_leader_restarts_last_and_problems_block_restarts() {
        let mut health = cluster();
        assert_eq!(next(&health, &[1, 2, 3]), Ok(2));
        assert_eq!(next(&health, &[1]), Ok(1));
        health.problems.push("SaleFrozen fires".into());
        assert_eq!(next(&health, &[1, 2, 3]), Err("SaleFrozen fires".into()));
    }

    #[test]
    fn only_the_down_node_may_restart_while_it_is_down() {
        let mut health = cluster();
        health.problems.push("node 3 does not answer".into());
        health.nodes[2].is_down = true;
        assert!(next(&health, &[1, 2, 3]).is_err(), "it still has metrics");
        health.nodes[2].started_s = None;
        health.nodes[0].has_silent_peer = true;
        assert!(next(&health, &[1, 2, 3]).is_err(), "node 2 still reaches it");
        health.nodes[1].has_silent_peer = true;
        assert_eq!(next(&health, &[1, 2, 3]), Ok(3));
        assert!(next(&health, &[1, 2]).is_err());
        health.nodes[1].is_down = true;
        assert!(next(&health, &[1, 2, 3]).is_err());
    }

    #[test]
    fn a_group_of_two_is_interrupted_only_when_asked() {
        let mut health = cluster();
        health.groups[0].voters.pop();
        let error = next(&health, &[2]).unwrap_err();
        assert!(error.contains("no majority without node 2"));
        assert_eq!(next(&health, &[3]), Ok(3));
        assert!(health.next_to_restart(&[2].into(), true).is_ok());
    }

    #[test]
    fn a_node_must_start_exactly_once() {
        let mut health = cluster();
        let before = health.nodes[1].clone();
        assert!(health.restarted(&before).is_err());
        health.nodes[1].started_s = Some(2.0);
        let after = health.restarted(&before).unwrap().clone();
        assert!(health.check_stable(std::slice::from_ref(&after)).is_ok());
        health.nodes[1].started_s = Some(3.0);
        assert!(health.check_stable(std::slice::from_ref(&after)).is_err());
    }

    #[test]
    fn lagging_or_unresponsive_voters_are_reported() {
        let member = |node_id, lag| MemberView { node_id, state: "follower".into(), lag, ..MemberView::default() };
        let group = GroupView {
            leader: Some(1),
            voters: vec![1, 2, 3, 4, 5],
            members: vec![member(2, Some(100)), member(3, Some(101)), member(4, None)],
            ..GroupView::default()
        };
        // Node 2 is exactly at `LAG_MAX`, and node 3 beyond it. The lag of node 4 is unknown, and node 5 did not
        // report.
        let expected = [3, 4, 5].map(|id| format!("group 0: node {id} has not caught up"));
        assert_eq!(stragglers(&group), expected);
    }

    #[test]
    fn versions_compare_by_their_numbers() {
        let version = |text: &str| text.parse::<Version>();
        assert_eq!(version(" v0.2.0").unwrap(), version("0.2.0").unwrap());
        let [old, new] = ["0.9.0-rc.1", "0.10.0"].map(|it| version(it).unwrap());
        assert!(old.is_older_than(&new));
        assert!(version("0.2").is_err() && version("latest").is_err());
    }
}
