//! The `onsale ctl nodes` commands that change the set of Raft voters. Each explains the consequences for the cluster.

use anyhow::Result;
use onsale_api::requests::Recover;

use crate::client::Client;
use crate::{Output, api, standby, tables};

pub fn list(client: &Client) -> Result<Output> {
    let nodes = client.send(&api::ListNodes {})?;
    Output::new(&nodes, tables::nodes(&nodes))
}

pub fn promote(client: &Client, node: u64) -> Result<Output> {
    let list = client.send(&api::ListNodes {})?;
    client.execute(&api::PromoteNode { node_id: node })?;
    let condition = if list.nodes.iter().any(|it| it.node_id == node && it.silent) {
        " once it responds and has caught up. It is not responding now"
    } else {
        ""
    };
    Ok(Output::done(&format!("node {node} can host replicas and vote{condition}")))
}

pub fn drain(client: &Client, node: u64) -> Result<Output> {
    // Read first, so that an error means that nothing was done.
    let nodes = client.send(&api::ListNodes {})?;
    let groups = client.send(&api::list_groups())?;
    client.execute(&api::DrainNode { node_id: node })?;
    // A group keeps an odd number of voters, so the node keeps its vote if too few others can fill that number.
    // `silent` means that a node is not responding.
    let others = nodes.nodes.iter().filter(|it| it.node_id != node);
    let candidates = others.filter(|it| it.state == "active" && !it.silent).count();
    let is_needed = |voters: &[u64]| voters.contains(&node) && voters.len() % 2 == 1 && candidates < voters.len();
    let needy = Vec::from_iter(groups.groups.iter().filter(|it| is_needed(&it.voters)).map(|it| it.group_id));
    // The root group, whose ID is 0, has up to five voters, so it can need a node that no sale group needs.
    Ok(Output::done(&if needy == [0] {
        format!(
            "node {node} is draining: its replicas are moving to other nodes. It keeps only its vote in the root \
             group, which would tolerate fewer failures without it. `nodes promote {node}` ends the drain"
        )
    } else if !needy.is_empty() {
        format!(
            "node {node} is draining. It keeps the votes that the cluster needs until another node can take them \
             (`nodes join`, then `nodes promote`). `nodes promote {node}` ends the drain"
        )
    } else {
        format!("node {node} is draining: its replicas are moving to other nodes")
    }))
}

pub fn remove(client: &Client, node: u64, accept_reduced_redundancy: bool) -> Result<Output> {
    let query = api::RemoveQuery { accept_reduced_redundancy };
    client.execute(&api::RemoveNode { node_id: node, query })?;
    Ok(Output::done(&format!("node {node} was removed from the cluster")))
}

pub fn show_replicas(client: &Client) -> Result<Output> {
    let wanted = client.send(&api::GetReplicas {})?;
    let list = client.send(&api::list_groups())?;
    // The root group, whose ID is 0, has up to five voters whatever the number is.
    let groups = Vec::from_iter(list.groups.iter().filter(|group| group.group_id != 0));
    let complete = groups.iter().filter(|it| !it.members_changing && it.voters.len() == wanted.replicas as usize);
    let source = if wanted.is_set { "set for the whole cluster" } else { "from this node's `cluster.replicas`" };
    let text = format!(
        "replicas per group: {} ({source})\ngroups with that many: {} of {}",
        wanted.replicas,
        complete.count(),
        groups.len()
    );
    Output::new(&wanted, text)
}

pub fn set_replicas(client: &Client, body: api::ReplicasChange) -> Result<Output> {
    let set = client.send(&api::SetReplicas { body })?;
    let text =
        format!("the number of replicas is now {}. `onsale ctl nodes replicas` shows the progress", set.replicas);
    Output::new(&set, text)
}

pub fn recover(client: &Client, body: Recover) -> Result<Output> {
    let takeover = client.with_timeout(standby::WATCH_TIMEOUT).send(&api::RecoverCluster { body })?;
    // `forced_from` is set only if a takeover was actually forced.
    if takeover.forced_from.is_none() {
        let output = Output::new(&takeover, String::new())?;
        return Ok(output.unchanged("those nodes are not members"));
    }
    let mut lines = vec![
        crate::recovery::await_report(client),
        "Empty the data directories of the lost nodes. Then join and promote them.".into(),
    ];
    lines.extend(standby::affected_events(&takeover));
    Output::new(&takeover, lines.join("\n"))
}
