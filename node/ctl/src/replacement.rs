//! `onsale ctl nodes replace`: has the cluster take a node back, and shows how each group follows.

use std::collections::BTreeSet;
use std::time::{Duration, Instant};

use onsale_api::requests::Replace;
use onsale_api::responses::{GroupList, GroupView};

use super::Shown;
use crate::client::Client;

const LOOK_AGAIN: Duration = Duration::from_millis(500);
/// Large sales come as snapshots; after this it goes on without anybody watching.
const WATCHED: Duration = Duration::from_secs(600);

pub fn replace(client: &Client, node: u64, at: Option<String>) -> anyhow::Result<Shown> {
    let path = format!("/v1/nodes/{node}/replace");
    let body = Replace { peer_address: at };
    if let Err(refused) = client.order("POST", &path, &body) {
        // Typed again while the groups still follow: nothing is left to ask for, but much to see.
        let under_way = !behind(&client.get("/v1/groups")?, node).is_empty();
        if !under_way || !refused.to_string().contains("nothing to replace") {
            return Err(refused);
        }
    }
    eprintln!(
        "the cluster has accepted the new data directory of node {node}. Waiting for its \
         groups:"
    );
    let begun = Instant::now();
    let mut waited: BTreeSet<u32> = BTreeSet::new();
    loop {
        let groups: GroupList = client.get("/v1/groups")?;
        let behind = behind(&groups, node);
        for group in waited.difference(&behind) {
            eprintln!("  group {group}: node {node} is a voter again");
        }
        if behind.is_empty() {
            return Ok(Shown::done(&format!(
                "node {node} has rejoined all its groups"
            )));
        }
        if begun.elapsed() > WATCHED {
            let behind: Vec<String> = behind.iter().map(u32::to_string).collect();
            anyhow::bail!(
                "node {node} is still catching up in groups {}. Repeat the command to see \
                 its progress",
                behind.join(", ")
            );
        }
        waited = behind;
        std::thread::sleep(LOOK_AGAIN);
    }
}

/// The groups that the node belongs to and does not vote in yet.
fn behind(groups: &GroupList, node: u64) -> BTreeSet<u32> {
    let votes = |group: &GroupView| {
        let mut members = group.members.iter();
        members.any(|member| {
            let counts = ["leader", "follower", "candidate"].contains(&member.state.as_str());
            member.node_id == node && counts
        })
    };
    let groups = groups.groups.iter();
    groups
        .filter(|group| group.replicas.contains(&node) && !votes(group))
        .map(|group| group.group_id)
        .collect()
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
            members: vec![MemberView {
                node_id: 3,
                state: state.into(),
                ..MemberView::default()
            }],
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
        assert_eq!(behind(&groups, 3), [1, 2].into());
    }
}
