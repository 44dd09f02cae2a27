//! Computes the dashboard of `onsale ctl top`: metrics for each node and event, and the problems that need attention.
//! An unknown value is `None`, never zero.

use onsale_api::responses::{GroupList, NodeView, SeatCounts};
use onsale_api::shedding::Class;
use serde::{Serialize, Serializer};

use super::poll::{Event, Sample};
use super::scrape::{Interval, Scrape};
use crate::shedding::classes;

const ANSWERED: &str = "onsale_gateway_answered_calls_total";

/// The threshold of the alert `BackupBehind`.
const BACKUP_LAG_S_MAX: f64 = 20.0;

/// Metrics of a node that should be zero, and what it means when they are not.
const PROBLEM_METRICS: [(&str, &str); 5] = [
    ("onsale_cluster_underreplicated_groups", "has groups with reduced redundancy"),
    ("onsale_sale_oversold_seats", "has oversold seats"),
    ("onsale_sale_frozen", "has a frozen sale"),
    ("onsale_office_ledger_imbalance", "has an unbalanced ledger"),
    ("onsale_log_disk_full", "has a full disk"),
];

#[derive(Serialize)]
pub struct Dashboard {
    pub url: String,
    /// Messages about the problems that need attention.
    pub attention: Vec<String>,
    pub nodes: Vec<NodeRow>,
    pub events: Vec<EventRow>,
    /// Events that are not closed and not shown.
    pub other_events: usize,
}

#[derive(Serialize)]
pub struct NodeRow {
    pub node_id: u64,
    pub state: String,
    pub leads: u32,
    /// The number of log entries by which the node's slowest replica lags.
    pub lag: Option<u64>,
    pub calls_per_s: Option<f64>,
    pub rejected_per_s: Option<f64>,
    /// Calls that ended without the sale accepting or rejecting them.
    pub undecided_per_s: Option<f64>,
    #[serde(serialize_with = "serialise_bound")]
    pub answer_p99_s: Option<f64>,
    #[serde(serialize_with = "serialise_bound")]
    pub sync_p99_s: Option<f64>,
    /// CPU usage, in cores.
    pub cpus: Option<f64>,
    pub resident_bytes: Option<f64>,
    pub disk_free_bytes: Option<f64>,
}

#[derive(Serialize)]
pub struct EventRow {
    pub event_id: u64,
    pub name: String,
    #[serde(skip)]
    pub starts_at: String,
    #[serde(skip)]
    pub is_cancelled: bool,
    pub phase: Option<String>,
    pub seats: Option<SeatCounts>,
    pub orders_per_s: Option<f64>,
    /// Visitors in its waiting room.
    pub waiting: Option<u64>,
}

/// Writes an infinite bucket bound as `+Inf`, like Prometheus. JSON would make it `null`, which means "no data".
fn serialise_bound<S: Serializer>(seconds: &Option<f64>, serializer: S) -> Result<S::Ok, S::Error> {
    if seconds.is_some_and(f64::is_infinite) { serializer.serialize_str("+Inf") } else { seconds.serialize(serializer) }
}

impl Dashboard {
    /// Builds a dashboard. Rates cover the time since `before`.
    pub fn new(before: Option<&Sample>, now: &Sample) -> Dashboard {
        let mut attention = cluster_problems(now);
        attention.extend(active_controls(now));
        attention.extend(backup_lag(now));
        attention.extend(platform_problems(now));
        for event in &now.events {
            for problem in &event.problems {
                attention.push(format!("event {}: {problem}", event.entry.event_id));
            }
        }
        Dashboard {
            url: now.url.clone(),
            attention,
            nodes: now.nodes.nodes.iter().map(|node| node_row(node, before, now)).collect(),
            events: now.events.iter().map(|event| event_row(event, before)).collect(),
            other_events: now.other_events,
        }
    }
}

pub(crate) fn scrape(sample: &Sample, node: u64) -> Option<&Scrape> {
    sample.metrics.get(&node)?.as_ref().ok()
}

fn node_row(node: &NodeView, before: Option<&Sample>, now: &Sample) -> NodeRow {
    let node_id = node.node_id;
    let latest = scrape(now, node_id);
    let interval = before.and_then(|before| Interval::new(scrape(before, node_id)?, latest?));
    let per_s = |counter, label| Some(interval.as_ref()?.per_s(counter, label));
    let members = now.groups.groups.iter().flat_map(|group| &group.members);
    let replicas = members.filter(|member| member.node_id == node_id);
    let lag = replicas.map(|replica| replica.lag.unwrap_or(0)).max();
    let is_silent = now.groups.silent_nodes.contains(&node_id);
    let cpu_seconds = latest.and_then(|latest| latest.sum("process_cpu_seconds_total"));
    NodeRow {
        node_id,
        state: if is_silent { "silent" } else { &node.state }.to_owned(),
        leads: node.leads,
        lag: lag.filter(|_| !is_silent),
        calls_per_s: per_s(ANSWERED, ""),
        rejected_per_s: per_s(ANSWERED, "outcome=\"rejected\""),
        undecided_per_s: per_s(ANSWERED, "outcome=\"undecided\""),
        answer_p99_s: interval.as_ref().and_then(|it| it.p99("onsale_gateway_answer_seconds")),
        sync_p99_s: interval.as_ref().and_then(|it| it.p99("onsale_log_fsync_seconds")),
        // A node that does not export CPU time must show as unknown, not as idle.
        cpus: cpu_seconds.and(per_s("process_cpu_seconds_total", "")),
        resident_bytes: latest.and_then(|latest| latest.sum("process_resident_memory_bytes")),
        disk_free_bytes: latest.and_then(|latest| latest.sum("onsale_node_disk_free_bytes")),
    }
}

fn event_row(event: &Event, before: Option<&Sample>) -> EventRow {
    let event_id = event.entry.event_id;
    let orders_per_s = || {
        let earlier = before?.events.iter().find(|earlier| earlier.entry.event_id == event_id)?;
        let (now, then) = (event.summary.as_ref()?, earlier.summary.as_ref()?);
        let placed = now.orders.checked_sub(then.orders)?;
        Some(placed as f64 / (event.at - earlier.at).as_secs_f64())
    };
    EventRow {
        event_id,
        name: event.entry.name.clone(),
        starts_at: event.starts_at.clone(),
        is_cancelled: event.is_cancelled,
        phase: event.summary.as_ref().map(|summary| summary.phase.clone()),
        seats: event.summary.as_ref().map(|summary| summary.seats),
        orders_per_s: orders_per_s(),
        waiting: event.queue.as_ref().map(|queue| queue.waiting),
    }
}

pub(crate) fn cluster_problems(sample: &Sample) -> Vec<String> {
    let by_node = sample.nodes.nodes.iter().flat_map(|node| node_problems(node, sample));
    by_node.chain(group_problems(&sample.groups)).collect()
}

/// Lists the problems that the cluster reports, except the kinds that this module detects itself.
fn platform_problems(sample: &Sample) -> impl Iterator<Item = String> {
    sample
        .problems
        .iter()
        .filter(|it| !["disk_full", "node_down", "backup_behind"].contains(&it.kind.as_str()))
        .map(|it| format!("{}. {} {}", it.title, it.cause, it.remedy))
}

/// Reports the largest lag that any node measures. Unlike `cluster_problems`, it does not stop a rollout.
fn backup_lag(sample: &Sample) -> Option<String> {
    let scrapes = sample.metrics.values().flatten();
    let lag_s = scrapes.filter_map(|it| it.sum("onsale_backup_lag_seconds")).fold(0.0, f64::max);
    (lag_s > BACKUP_LAG_S_MAX).then(|| format!("the backup is {lag_s:.0} s behind"))
}

/// Lists load shedding, open circuit breakers and rolled-back feature flags. None of them stops a rollout, which may be
/// the remedy.
fn active_controls(sample: &Sample) -> Vec<String> {
    let (mut messages, mut manual, mut rolled_back) = (Vec::new(), 0, 0);
    for id in sample.metrics.keys() {
        let Some(scrape) = scrape(sample, *id) else {
            continue;
        };
        let count = |name, label| scrape.sum_with(name, label) as u32;
        // The label `hand` means manual shedding, `pressure` automatic shedding, and `returned` a rollback. Classes of
        // calls are shed in order, so their count identifies the last one.
        manual = manual.max(count("onsale_shed_classes", "hand"));
        rolled_back = rolled_back.max(count("onsale_releases", "returned"));
        if let Some(last) = Class::from_depth(count("onsale_shed_classes", "pressure")) {
            messages.push(format!("node {id} is shedding load automatically: {}", classes(Some(last))));
        }
        if count("onsale_breakers_open", "") > 0 {
            messages.push(format!("node {id} has an open circuit breaker: see `onsale ctl breakers list`"));
        }
    }
    if let Some(last) = Class::from_depth(manual) {
        messages.push(format!("shedding load manually: {}; see `onsale ctl shed`", classes(Some(last))));
    }
    if rolled_back > 0 {
        messages.push("a feature flag was rolled back: see `onsale ctl flags list`".into());
    }
    messages
}

fn node_problems(node: &NodeView, sample: &Sample) -> Vec<String> {
    let id = node.node_id;
    let mut messages = Vec::new();
    let is_silent = sample.groups.silent_nodes.contains(&id);
    if node.has_lost_data_dir {
        messages.push("runs without its original data directory, which is lost or not mounted".to_owned());
    } else if is_silent {
        messages.push("is not responding".to_owned());
    }
    match sample.metrics.get(&id) {
        Some(Ok(scrape)) => {
            if scrape.sum("onsale_node_ready") == Some(0.0) {
                messages.push("is not ready".to_owned());
            }
            let is_set = |name: &str| scrape.sum(name).is_some_and(|sum| sum != 0.0);
            let problems = PROBLEM_METRICS.iter().filter(|(name, _)| is_set(name));
            messages.extend(problems.map(|(_, text)| (*text).to_owned()));
            // If a node is down, every other node reports a silent peer, which would bury the cause.
            if sample.groups.silent_nodes.is_empty() {
                let all_scrapes = sample.metrics.values().flatten();
                messages.extend(connection_problem(scrape, all_scrapes));
            }
        }
        Some(Err(error)) if !is_silent => messages.push(format!("returns no metrics: {error}")),
        _ => {}
    }
    messages.iter().map(|problem| format!("node {id} {problem}")).collect()
}

/// Describes a node's failing connections, unless another node has more. Both ends report each failure: if nodes 1 and
/// 2 cannot reach node 3, they count one each and node 3 counts two, so only node 3 is blamed.
fn connection_problem<'a>(node: &Scrape, mut all: impl Iterator<Item = &'a Scrape>) -> Option<String> {
    let count = |it: &Scrape, name: &str| it.sum(name).unwrap_or(0.0) as u64;
    let inbound = |it: &Scrape| count(it, "onsale_cluster_unreachable_from_peers");
    let total = |it: &Scrape| inbound(it) + count(it, "onsale_cluster_silent_peers");
    if total(node) == 0 || all.any(|other| total(other) > total(node)) {
        return None;
    }
    Some(match inbound(node) {
        0 => "cannot reach a peer".to_owned(),
        peers => format!("cannot be reached by {peers} of its peers: check its firewall and peer address"),
    })
}

fn group_problems(list: &GroupList) -> Vec<String> {
    let leaderless = list.groups.iter().filter(|group| group.leader.is_none());
    let leaderless: Vec<String> = leaderless.map(|group| group.group_id.to_string()).collect();
    let mut messages = Vec::new();
    if !leaderless.is_empty() {
        messages.push(format!("groups without a leader: {}", leaderless.join(", ")));
    }
    for group in &list.groups {
        // `digest` is the result of comparing the replicas' state hashes. It is disputed if no majority agrees.
        for member in &group.members {
            let problem = match (member.digest.as_str(), member.state.as_str()) {
                ("differs", _) => "differs from the others",
                ("disputed", _) => "is disputed",
                (_, "stopped") => "has stopped",
                _ => continue,
            };
            let (group, node) = (group.group_id, member.node_id);
            messages.push(format!("group {group}: the replica on node {node} {problem}"));
        }
    }
    messages
}

#[cfg(test)]
mod tests {
    use std::time::Instant;

    use onsale_api::responses::{GroupView, MemberView, NodeList};

    use super::*;

    #[test]
    fn failing_connections_are_blamed_on_their_common_end() {
        // For each node: how many peers it cannot reach, and how many cannot reach it.
        let problems = |nodes: [(u32, u32); 3]| {
            let all = nodes.map(|(silent, from)| {
                Scrape::parse(&format!(
                    "onsale_cluster_silent_peers {silent}\nonsale_cluster_unreachable_from_peers {from}\n"
                ))
            });
            all.each_ref().map(|node| connection_problem(node, all.iter()).unwrap_or_default())
        };
        let blocked = "cannot be reached by 2 of its peers: check its firewall and peer address";
        assert_eq!(problems([(1, 0), (1, 0), (0, 2)]), ["", "", blocked]);
        for others in [(0, 1), (1, 0)] {
            assert_eq!(problems([others, others, (2, 0)]), ["", "", "cannot reach a peer"]);
        }
        assert_eq!(problems([(0, 0); 3]), [""; 3]);
    }

    #[test]
    fn node_and_group_problems_are_listed() {
        let node = |node_id| NodeView {
            node_id,
            peer_address: String::new(),
            partner_address: String::new(),
            http_address: String::new(),
            state: "active".into(),
            site: String::new(),
            zone: String::new(),
            absent: false,
            groups: 1,
            leads: 0,
            answering: false,
            has_lost_data_dir: false,
            silent: false,
            knows_log_level: None,
        };
        let group = GroupView {
            group_id: 4,
            members: vec![MemberView { node_id: 1, digest: "differs".into(), ..MemberView::default() }],
            ..GroupView::default()
        };
        let metrics = "onsale_node_ready 0\nonsale_sale_frozen 0\nonsale_log_disk_full 1\nonsale_cluster_silent_peers 1\n\
                       onsale_backup_lag_seconds 30.2\n";
        let refused = || Err(anyhow::anyhow!("refused"));
        let sample = Sample {
            at: Instant::now(),
            url: String::new(),
            nodes: NodeList {
                underreplicated_groups: Vec::new(),
                stopped_groups: Vec::new(),
                nodes: (1..=3).map(node).collect(),
                fatal_zones: Vec::new(),
                log_level: 2,
            },
            groups: GroupList { groups: vec![group], silent_nodes: vec![2] },
            metrics: [(1, Ok(Scrape::parse(metrics))), (2, refused()), (3, refused())].into(),
            events: Vec::new(),
            other_events: 0,
            problems: Vec::new(),
        };
        let expected = [
            "node 1 is not ready",
            "node 1 has a full disk",
            "node 2 is not responding",
            "node 3 returns no metrics: refused",
            "groups without a leader: 4",
            "group 4: the replica on node 1 differs from the others",
            "the backup is 30 s behind",
        ];
        let dashboard = Dashboard::new(None, &sample);
        assert_eq!(dashboard.attention, expected);
        assert_eq!(dashboard.nodes[1].state, "silent");
    }
}
