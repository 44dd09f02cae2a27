//! `onsale ctl nodes replace`: readmits a node that lost its data, and waits until it votes in each Raft group again.

use std::collections::BTreeSet;
use std::time::{Duration, Instant};

use onsale_api::requests::Replace;
use onsale_api::responses::{GroupList, GroupView};

use crate::client::Client;
use crate::{Output, api};

const POLL_INTERVAL: Duration = Duration::from_millis(500);
/// Snapshots of large sales take time. After this timeout the command exits, but the replacement continues.
const WATCH_TIMEOUT: Duration = Duration::from_secs(600);

pub fn replace(client: &Client, node: u64, at: Option<String>) -> anyhow::Result<Output> {
    let body = Replace { peer_address: at };
    if let Err(error) = client.execute(&api::ReplaceNode { node_id: node, body }) {
        // If the command is repeated while the node is catching up, only show the progress.
        let in_progress = !pending_groups(&client.send(&api::list_groups())?, node).is_empty();
        if !in_progress || !error.to_string().contains("nothing to replace") {
            return Err(error);
        }
    }
    eprintln!("the cluster has accepted the new data directory of node {node}. Waiting for its groups:");
    let started = Instant::now();
    let mut pending: BTreeSet<u32> = BTreeSet::new();
    loop {
        let groups = client.send(&api::list_groups())?;
        let behind = pending_groups(&groups, node);
        for group in pending.difference(&behind) {
            eprintln!("  group {group}: node {node} is a voter again");
        }
        if behind.is_empty() {
            return Ok(Output::done(&format!("node {node} has rejoined all its groups")));
        }
        if started.elapsed() > WATCH_TIMEOUT {
            anyhow::bail!(
                "node {node} is still catching up in groups {}. Repeat the command to see its progress",
                crate::tables::joined(behind.iter(), ", ")
            );
        }
        pending = behind;
        std::thread::sleep(POLL_INTERVAL);
    }
}

/// Returns the groups that the node belongs to but does not vote in yet.
fn pending_groups(groups: &GroupList, node: u64) -> BTreeSet<u32> {
    let votes = |group: &GroupView| {
        group.members.iter().any(|member| {
            let is_voter = ["leader", "follower", "candidate"].contains(&member.state.as_str());
            member.node_id == node && is_voter
        })
    };
    let groups = groups.groups.iter();
    groups.filter(|group| group.replicas.contains(&node) && !votes(group)).map(|group| group.group_id).collect()
}

#[cfg(test)]
mod tests {
    use onsale_api::responses::MemberView;

    use super::*;

    #[test]
    fn a_node_is_behind_until_its_replica_votes() {
        let group = |group_id, replicas: &[u64], state: &str| GroupView {
            group_id,
            replicas: replicas.to_vec(),
            voters: replicas.to_vec(),
            members: vec![MemberView { node_id: 3, state: state.into(), ..MemberView::default() }],
            ..GroupView::default()
        };
        let groups = GroupList {
            groups: vec![
                group(0, &[1, 2, 3], "follower"),
                group(1, &[1, 2, 3], "learner"),
                group(2, &[1, 2, 3], ""),
                group(3, &[1, 2, 4], ""),
            ],
            silent_nodes: Vec::new(),
        };
        assert_eq!(pending_groups(&groups, 3), [1, 2].into());
    }
}
