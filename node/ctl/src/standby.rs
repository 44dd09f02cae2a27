//! `onsale ctl standby`: shows the replication progress of a standby site, and fails over to it.
//!
//! A failover is called a *takeover*. A *forced* one proceeds without the old site, and loses what had not been
//! replicated. An event is *endangered* if it was being moved, created or deleted, so that it may be lost entirely. It
//! is *relisted* if its sale survived, but had to be added to the cluster map again.

use std::time::{Duration, Instant};

use anyhow::bail;
use onsale_api::requests::TakeOver;
use onsale_api::responses::{GroupList, GroupView, NodeList, Standby, TakenOver};
use onsale_core::ids::SaleId;

use crate::client::Client;
use crate::{Output, api, tables};

const POLL_INTERVAL: Duration = Duration::from_millis(250);
/// How long the command waits for a takeover. The takeover itself continues afterwards.
pub(crate) const WATCH_TIMEOUT: Duration = Duration::from_secs(300);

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
        lose_event: Vec<SaleId>,
        /// Exclude a standby node that is permanently lost. Can be repeated.
        #[arg(long, requires = "force", value_name = "NODE")]
        without: Vec<u64>,
        /// Confirm that the primary site is switched off. Required unless both sites use one backup store. The takeover
        /// then does not wait for that site's lease to end.
        #[arg(long, requires = "force")]
        primary_is_off: bool,
    },
}

pub fn run(client: &Client, verb: Verb) -> anyhow::Result<Output> {
    match verb {
        Verb::Show => Output::rendered(&client.send(&api::GetStandby { query: Default::default() })?, table),
        Verb::Add { node } => {
            client.execute(&api::MakeStandby { node_id: node })?;
            let text = format!("node {node} is now a standby. Follow its progress with `onsale ctl standby show`");
            Ok(Output::done(&text))
        }
        // Without `--lose-since`, a forced takeover only shows what would be lost.
        Verb::TakeOver { site, force: true, lose_since: None, .. } => {
            let standby = client.send(&api::GetStandby { query: api::SiteQuery { site: Some(site.clone()) } })?;
            if standby.nodes.is_empty() {
                bail!("site {site:?} has no standby nodes. List sites with `onsale ctl nodes list`");
            }
            let since = &standby.complete_until;
            // The table is printed separately, because an error message is limited to one line.
            eprintln!("{}", table(&standby));
            if standby.endangered_events.is_none() {
                eprintln!(
                    "A replica is still applying its log, so it is not yet known whether an event would be lost."
                );
            }
            let remedy =
                if standby.unfinished { "restore a backup" } else { "bring the other site back or restore a backup" };
            for event in standby.endangered_events.iter().flatten() {
                eprintln!(
                    "Event {event} may be lost, including its earlier orders, because it \
                     was being moved, created or deleted. To keep them, {remedy} instead. \
                     To accept the loss, add --lose-event {event}"
                );
            }
            bail!(
                "nothing was changed yet. Sales after {since} may be lost. To accept that, \
                 repeat the command with --lose-since {since}"
            )
        }
        Verb::TakeOver { site, lose_since, lose_event, without, primary_is_off, force: _ } => take_over(
            client,
            TakeOver {
                site,
                lose_since,
                lose_events: lose_event.iter().map(|id| id.0).collect(),
                without,
                primary_is_off,
            },
        ),
    }
}

fn take_over(client: &Client, body: TakeOver) -> anyhow::Result<Output> {
    let site = body.site.clone();
    let takeover = client.with_timeout(WATCH_TIMEOUT).send(&api::ActivateStandby { body })?;
    let mut lines = Vec::new();
    if let Some(standby) = &takeover.forced_from {
        lines.push(table(standby));
        let since = &standby.complete_until;
        lines.push(format!("Sales after {since} may be lost."));
        let endangered = standby.endangered_events.iter().flatten();
        for event in endangered.filter(|event| !takeover.lost_events.contains(event)) {
            lines.push(format!("Event {event} continues from a replica that may also lack earlier orders."));
        }
        lines.push(crate::recovery::await_report(client));
    }
    lines.extend(affected_events(&takeover));
    let replicas = watch(client, &site).inspect_err(|_| eprintln!("{}", lines.join("\n")))?;
    lines.push(format!("Site {site} is now active, with {replicas} replicas of each group."));
    Output::new(&takeover, lines.join("\n"))
}

/// Returns a line for each event that needs the operator's attention after a forced takeover.
pub(crate) fn affected_events(takeover: &TakenOver) -> Vec<String> {
    let mut lines = Vec::new();
    for event in &takeover.relisted_events {
        lines.push(format!("Event {event} has lost its name and organiser. Set them with `onsale ctl events change`."));
    }
    for event in &takeover.lost_events {
        lines.push(format!(
            "Event {event} is not in any group. If it was just created, delete it and \
             create it again. If it was being moved, its orders are only in the old data directories and the backup."
        ));
    }
    lines
}

/// Waits until all groups have moved to the site. Returns the smallest number of voters in a group.
fn watch(client: &Client, site: &str) -> anyhow::Result<usize> {
    let started = Instant::now();
    loop {
        let NodeList { mut nodes, .. } = client.send(&api::ListNodes {})?;
        nodes.retain(|node| node.site == site);
        let is_on_site = |id: &u64| nodes.iter().any(|node| node.node_id == *id);
        let has_switched = |group: &&GroupView| {
            group.members.iter().any(|member| member.state == "leader" && is_on_site(&member.node_id))
                && group.voters.iter().all(is_on_site)
        };
        let GroupList { groups, .. } = client.send(&api::list_groups())?;
        let Some(behind) = groups.iter().find(|group| !has_switched(group)) else {
            return Ok(groups.iter().map(|it| it.voters.len()).min().unwrap_or(0));
        };
        if started.elapsed() > WATCH_TIMEOUT {
            bail!(
                "group {} has not switched over yet. Keep both sites running and repeat the command",
                behind.group_id
            );
        }
        std::thread::sleep(POLL_INTERVAL);
    }
}

fn table(standby: &Standby) -> String {
    if standby.nodes.is_empty() {
        return "The cluster has no standbys.".into();
    }
    let mut table = tables::new_table(&["group", "best replica on", "last entry", "complete until", "seconds ago"]);
    for group in &standby.groups {
        table.add_row([
            group.group_id.to_string(),
            group.node_id.to_string(),
            group.last_log.to_string(),
            group.complete_until.clone().unwrap_or_else(|| "NEVER CAUGHT UP".into()),
            tables::number(group.age_s),
        ]);
    }
    tables::align_right(&mut table, &[0, 1, 2, 4]);
    let mut lines = vec![table.to_string()];
    for group in &standby.missing_groups {
        lines.push(format!("No node has a replica of group {group}."));
    }
    for node in &standby.silent_nodes {
        lines.push(format!("Node {node} is not responding."));
    }
    if standby.unfinished {
        lines.push("A forced takeover is incomplete. Repeat the command to finish it.".into());
    }
    lines.join("\n")
}
