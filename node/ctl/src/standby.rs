//! `onsale ctl standby`: a second site, how far it has come, and its takeover.

use std::time::{Duration, Instant};

use anyhow::bail;
use onsale_api::requests::TakeOver;
use onsale_api::responses::{GroupList, GroupView, NodeList, Standby, TakenOver};
use serde_json::json;

use super::operations::escape;
use super::{Shown, tables};
use crate::client::Client;

const LOOK_AGAIN: Duration = Duration::from_millis(250);
/// How long a takeover is watched. It goes on without anybody watching.
pub const WATCHED: Duration = Duration::from_secs(300);

#[derive(clap::Subcommand, Debug)]
pub enum Verb {
    /// Show how far each group has been replicated to the standby site.
    Show,
    /// Make a node a non-voting standby for every group. It must have joined with `node.site` set.
    Add {
        /// Node ID, from `nodes list`.
        node: u64,
    },
    /// Switch sales to the standby site. Without --force, no data is lost and the old site becomes the standby.
    TakeOver {
        /// Name of the standby site (`node.site`).
        site: String,
        /// Fail over from a lost site. Point --url at a standby node. Without --lose-since, only shows what would be
        /// lost.
        #[arg(long)]
        force: bool,
        /// Confirm the failover and accept the loss of sales after this time, such as 2026-09-01T19:30:00Z.
        #[arg(long, requires = "force", value_name = "TIME")]
        lose_since: Option<String>,
        /// Accept the loss of an event that the command has reported, including its earlier orders. Can be repeated.
        #[arg(long, requires = "lose_since", value_name = "EVENT")]
        lose_event: Vec<u64>,
        /// Exclude a standby node that is permanently lost. Can be repeated.
        #[arg(long, requires = "force", value_name = "NODE")]
        without: Vec<u64>,
    },
}

pub fn run(client: &Client, verb: Verb) -> anyhow::Result<Shown> {
    match verb {
        Verb::Show => {
            let standby: Standby = client.get("/v1/standby")?;
            Shown::new(&standby, table(&standby))
        }
        Verb::Add { node } => {
            client.order("POST", &format!("/v1/nodes/{node}/standby"), &json!({}))?;
            let said = format!(
                "node {node} is now a standby. Follow its progress with `onsale ctl standby \
                 show`"
            );
            Ok(Shown::done(&said))
        }
        Verb::TakeOver {
            site,
            force: true,
            lose_since: None,
            ..
        } => {
            let standby: Standby = client.get(&format!("/v1/standby?site={}", escape(&site)))?;
            if standby.nodes.is_empty() {
                bail!(
                    "site {site:?} has no standby nodes. List sites with `onsale ctl nodes \
                     list`"
                );
            }
            let since = &standby.complete_until;
            // An error is told on one line.
            eprintln!("{}", table(&standby));
            if standby.endangered_events.is_none() {
                eprintln!(
                    "A replica is still applying its log, so it is not yet known whether an \
                     event would be lost."
                );
            }
            let way_out = match standby.unfinished {
                true => "restore a backup",
                false => "bring the other site back or restore a backup",
            };
            for event in standby.endangered_events.iter().flatten() {
                eprintln!(
                    "Event {event} may be lost, including its earlier orders, because it \
                     was being moved, created or deleted. To keep them, {way_out} instead. \
                     To accept the loss, add --lose-event {event}"
                );
            }
            bail!(
                "nothing was changed yet. Sales after {since} may be lost. To accept that, \
                 repeat the command with --lose-since {since}"
            )
        }
        Verb::TakeOver {
            site,
            lose_since,
            lose_event,
            without,
            force: _,
        } => take_over(
            client,
            &TakeOver {
                site,
                lose_since,
                lose_events: lose_event,
                without,
            },
        ),
    }
}

fn take_over(client: &Client, asked: &TakeOver) -> anyhow::Result<Shown> {
    let taken: TakenOver = client
        .within(WATCHED)
        .post("/v1/standby/take-over", asked)?;
    let mut said = Vec::new();
    if let Some(standby) = &taken.forced_from {
        said.push(table(standby));
        said.push(format!(
            "Sales after {} may be lost.",
            standby.complete_until
        ));
        let endangered = standby.endangered_events.iter().flatten();
        for event in endangered.filter(|event| !taken.lost_events.contains(event)) {
            said.push(format!(
                "Event {event} continues from a replica that may also lack earlier orders."
            ));
        }
        said.push(
            "This site does not write to the lost site's backup. If backup.to points there, set \
             it to an empty location on every node and restart the nodes one at a time."
                .into(),
        );
    }
    said.extend(affected_events(&taken));
    let replicas = watch(client, &asked.site).inspect_err(|_| eprintln!("{}", said.join("\n")))?;
    said.push(format!(
        "Site {} is now active, with {replicas} replicas of each group.",
        asked.site
    ));
    Shown::new(&taken, said.join("\n"))
}

/// Returns a line for each event that a forced takeover has left to the operator.
pub fn affected_events(taken: &TakenOver) -> Vec<String> {
    let mut said = Vec::new();
    for event in &taken.relisted_events {
        said.push(format!(
            "Event {event} has lost its name and organiser. Set them with `onsale ctl \
             events change`."
        ));
    }
    for event in &taken.lost_events {
        said.push(format!(
            "Event {event} is not in any group. If it was just created, delete it and \
             create it again. If it was being moved, its orders are only in the old data \
             directories and the backup."
        ));
    }
    said
}

/// Waits until all groups have followed. Returns how many voters the smallest one has.
fn watch(client: &Client, site: &str) -> anyhow::Result<usize> {
    let begun = Instant::now();
    loop {
        let NodeList { mut nodes, .. } = client.get("/v1/nodes")?;
        nodes.retain(|node| node.site == site);
        let is_there = |id: &u64| nodes.iter().any(|node| node.node_id == *id);
        let has_followed = |group: &&GroupView| {
            let mut members = group.members.iter();
            members.any(|member| member.state == "leader" && is_there(&member.node_id))
                && group.voters.iter().all(is_there)
        };
        let GroupList { groups, .. } = client.get("/v1/groups")?;
        let Some(behind) = groups.iter().find(|group| !has_followed(group)) else {
            return Ok(groups
                .iter()
                .map(|group| group.voters.len())
                .min()
                .unwrap_or(0));
        };
        if begun.elapsed() > WATCHED {
            bail!(
                "group {} has not switched over yet. Keep both sites running and repeat the \
                 command",
                behind.group_id
            );
        }
        std::thread::sleep(LOOK_AGAIN);
    }
}

fn table(standby: &Standby) -> String {
    if standby.nodes.is_empty() {
        return "The cluster has no standbys.".into();
    }
    let mut table = tables::with(&[
        "group",
        "best replica on",
        "last entry",
        "complete until",
        "seconds ago",
    ]);
    for group in &standby.groups {
        table.add_row([
            group.group_id.to_string(),
            group.node_id.to_string(),
            group.last_log.to_string(),
            (group.complete_until.clone()).unwrap_or_else(|| "NEVER CAUGHT UP".into()),
            tables::number(group.age_s),
        ]);
    }
    tables::numbers(&mut table, &[0, 1, 2, 4]);
    let mut said = vec![table.to_string()];
    said.extend(
        (standby.missing_groups.iter())
            .map(|group| format!("No node has a replica of group {group}.")),
    );
    said.extend(
        (standby.silent_nodes.iter()).map(|node| format!("Node {node} is not responding.")),
    );
    if standby.unfinished {
        said.push("A forced takeover is incomplete. Repeat the command to finish it.".into());
    }
    said.join("\n")
}
