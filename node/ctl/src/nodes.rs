//! The verbs of `onsale ctl nodes` that change who votes. Each says what the cluster can and cannot do as a result.

use onsale_api::requests::Recover;
use onsale_api::responses::{GroupList, NodeList, TakenOver};
use serde_json::json;

use crate::client::Client;
use crate::{Shown, standby};

pub fn promote(client: &Client, node: u64) -> anyhow::Result<Shown> {
    let list: NodeList = client.get("/v1/nodes")?;
    client.order("POST", &format!("/v1/nodes/{node}/promote"), &json!({}))?;
    let mut nodes = list.nodes.iter();
    let when = if nodes.any(|it| it.node_id == node && it.silent) {
        " once it answers and has caught up. It does not answer at the moment"
    } else {
        ""
    };
    Ok(Shown::done(&format!(
        "node {node} may carry replicas and vote{when}"
    )))
}

pub fn drain(client: &Client, node: u64) -> anyhow::Result<Shown> {
    // Read first, so that an error means that nothing was done.
    let nodes: NodeList = client.get("/v1/nodes")?;
    let groups: GroupList = client.get("/v1/groups")?;
    client.order("POST", &format!("/v1/nodes/{node}/drain"), &json!({}))?;
    let others = nodes.nodes.iter().filter(|it| it.node_id != node);
    let heirs = others
        .filter(|it| it.state == "active" && !it.silent)
        .count();
    let mut voting = groups.groups.iter().map(|group| &group.voters);
    let is_needed = voting
        .any(|voters| voters.contains(&node) && voters.len() % 2 == 1 && heirs < voters.len());
    Ok(Shown::done(&if is_needed {
        format!(
            "node {node} is draining. It keeps the votes that the cluster needs until another node can take them \
             (`nodes join`, then `nodes promote`). `nodes promote {node}` ends the drain"
        )
    } else {
        format!("node {node} gives its replicas away")
    }))
}

pub fn remove(client: &Client, node: u64, may_reduce_redundancy: bool) -> anyhow::Result<Shown> {
    let query = if may_reduce_redundancy {
        "?accept_reduced_redundancy=true"
    } else {
        ""
    };
    client.order("DELETE", &format!("/v1/nodes/{node}{query}"), &json!({}))?;
    Ok(Shown::done(&format!("node {node} is out of the cluster")))
}

pub fn recover(client: &Client, asked: &Recover) -> anyhow::Result<Shown> {
    let taken: TakenOver = client
        .within(standby::WATCHED)
        .post("/v1/cluster/recover", asked)?;
    if taken.forced_from.is_none() {
        return Shown::new(
            &taken,
            "Nothing was changed: those nodes are not members.".to_owned(),
        );
    }
    let mut lines = vec![
        "The cluster sells again from the surviving nodes. It may lack the last orders before the loss.".to_owned(),
        "Keep the lost nodes off the network until their data directories are empty. Then join and promote them.".into(),
        "If the cluster has a backup, give every node an empty place as backup.to, and keep the old one.".into(),
    ];
    lines.extend(standby::affected_events(&taken));
    Shown::new(&taken, lines.join("\n"))
}
