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
    /// Show up to which moment the standbys have each group.
    Show,
    /// Have a node follow every group without a vote. It has joined with node.site set.
    Add {
        /// The node's number, as `nodes list` shows it.
        node: u64,
    },
    /// Make the standbys' site the one that sells. Nothing is lost, and the other site stands by from then on.
    TakeOver {
        /// The standbys' node.site.
        site: String,
        /// The other site is lost: show what a takeover would lose. Name a standby with --url.
        #[arg(long)]
        force: bool,
        /// Do it, and accept the loss of what was sold after this moment, like 2026-09-01T19:30:00Z.
        #[arg(long, requires = "force", value_name = "MOMENT")]
        lose_since: Option<String>,
        /// Accept the loss of an event that the command has named, with its earlier orders too; may be repeated.
        #[arg(long, requires = "lose_since", value_name = "EVENT")]
        lose_event: Vec<u64>,
        /// A standby that is dead for good; may be repeated.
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
            let said = format!("node {node} stands by; `standby show` tells when it has caught up");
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
                    "no node stands by at a site {site:?}: `onsale ctl nodes list` shows the sites"
                );
            }
            let since = &standby.complete_until;
            // An error is told on one line.
            eprintln!("{}", table(&standby));
            if standby.endangered_events.is_none() {
                eprintln!(
                    "A copy is still applying its log, so it is not known yet whether an event would be lost."
                );
            }
            let way_out = match standby.unfinished {
                true => "restore a backup",
                false => "bring the other site back or restore a backup",
            };
            for event in standby.endangered_events.iter().flatten() {
                eprintln!(
                    "Event {event} may be lost, with its orders from before that moment too: it was being moved, created or \
                     deleted. To keep them, {way_out} instead. To accept the loss, add --lose-event {event}"
                );
            }
            bail!(
                "nothing was changed yet. Whatever was sold after {since} may be lost. To accept that, repeat \
                 the command with --lose-since {since}"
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
            "Whatever was sold after {} may be lost.",
            standby.complete_until
        ));
        let endangered = standby.endangered_events.iter().flatten();
        for event in endangered.filter(|event| !taken.lost_events.contains(event)) {
            said.push(format!(
                "Event {event} goes on from a copy that may lack earlier orders too."
            ));
        }
        said.push("This site writes nothing into the backup of the lost one. If backup.to names that, give every node an empty place and restart them one by one.".into());
    }
    said.extend(affected_events(&taken));
    let replicas = watch(client, &asked.site).inspect_err(|_| eprintln!("{}", said.join("\n")))?;
    said.push(format!(
        "Site {} sells, with {replicas} replicas of each group.",
        asked.site
    ));
    Shown::new(&taken, said.join("\n"))
}

/// Returns a line for each event that a forced takeover has left to the operator.
pub fn affected_events(taken: &TakenOver) -> Vec<String> {
    let mut said = Vec::new();
    for event in &taken.relisted_events {
        said.push(format!(
            "Event {event} has lost its name and its organiser: `events change` sets them."
        ));
    }
    for event in &taken.lost_events {
        said.push(format!(
            "Event {event} is in no group. If it was just created, delete it and create it again. If it was being moved, only the old folders and the backup have its orders."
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
                "group {} has not followed yet: keep both sites running, and repeat the command",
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
        "best copy on",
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
            .map(|group| format!("No node has a copy of group {group}.")),
    );
    said.extend((standby.silent_nodes.iter()).map(|node| format!("Node {node} does not answer.")));
    if standby.unfinished {
        said.push("A forced takeover has begun and is not finished: repeat it.".into());
    }
    said.join("\n")
}
