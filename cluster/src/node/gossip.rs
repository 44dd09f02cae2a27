//! Polls every peer about once a second for its clock, its health and the groups that it leads. The reports locate the
//! leaders of remote groups and inform placement. Safety never depends on them.
//!
//! An *outlook* is a node's location and view of the cluster, including the peers that are *silent*: those that it
//! cannot reach.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;

use futures::future::join_all;
use onsale_log::peer::v1 as pb;
use onsale_map::level::Level;
use onsale_map::{CollectMap as _, GroupId, NodeId, NodeState, ROOT_GROUP};
use tokio::time::{Instant, timeout};

use super::outages::Outages;
use super::reachability::{Reachability, StepDown, View, lacks_majority};
use super::{Node, ticker};
use crate::metrics::ClusterMetrics;
use crate::mutex::lock;
use crate::network::fence::EXPELLED;
use crate::network::introduction::WRONG_INCARNATION;
use crate::placement::{ObservedCluster, ObservedGroup};
use crate::replica::registry::LeaderReport;

pub(super) struct Gossip {
    reports: Mutex<BTreeMap<NodeId, LastReport>>,
    /// The peers that failed their last poll. Each outage is logged once.
    silent: Mutex<BTreeSet<NodeId>>,
    /// The peers that run on another data directory than the cluster expects.
    unrecognised: Mutex<BTreeSet<NodeId>>,
    pub(super) outages: Outages,
    metrics: ClusterMetrics,
}

struct LastReport {
    /// When the request was sent. Nothing in the response is older.
    polled_at: Instant,
    received_at: Instant,
    /// The peer's estimated wall clock at `received_at`.
    wall_ms: u64,
    leads: Vec<LeaderReport>,
    disk_full: bool,
    /// The groups that the peer would lead if asked now.
    electable: BTreeSet<GroupId>,
    max_log_level: Level,
    allows_migration: bool,
    /// The peer's location and view of the cluster. It is missing while the peer stops.
    outlook: Option<pb::Outlook>,
}

impl LastReport {
    fn silent(&self) -> &[NodeId] {
        self.outlook.as_ref().map_or(&[], |it| it.silent.as_slice())
    }
}

impl Gossip {
    pub(super) fn new(metrics: ClusterMetrics) -> Gossip {
        Gossip {
            reports: Mutex::default(),
            silent: Mutex::default(),
            unrecognised: Mutex::default(),
            outages: Outages::default(),
            metrics,
        }
    }

    /// Stores a report unless a later poll has already returned, since an operator's poll may overtake the regular one.
    fn record(&self, node: NodeId, report: LastReport) {
        let mut reports = self.lock();
        let current = reports.get(&node);
        if current.is_none_or(|current| current.polled_at <= report.polled_at) {
            reports.insert(node, report);
        }
    }

    pub(super) fn clocks(&self) -> BTreeMap<NodeId, (u64, Instant)> {
        let reports = self.lock();
        reports.iter().map(|(node, it)| (*node, (it.wall_ms, it.received_at))).collect_map()
    }

    /// Returns the peer that claims to lead a group in the highest term.
    pub(super) fn leader(&self, group: GroupId) -> Option<NodeId> {
        let reports = self.lock();
        let claims = reports.iter().flat_map(|(node, report)| {
            let leads = report.leads.iter().filter(|it| it.group == group);
            leads.map(|leadership| (leadership.term, *node))
        });
        claims.max().map(|(_, node)| node)
    }

    pub(super) fn peers_with_full_disk(&self) -> BTreeSet<NodeId> {
        let reports = self.lock();
        let full = reports.iter().filter(|(_, report)| report.disk_full);
        full.map(|(node, _)| *node).collect()
    }

    /// Returns the highest supported log level of each peer that was polled after `since`.
    pub(super) fn max_log_levels(&self, since: Instant) -> BTreeMap<NodeId, Level> {
        let reports = self.lock();
        let fresh = reports.iter().filter(|(_, it)| it.polled_at >= since);
        fresh.map(|(node, it)| (*node, it.max_log_level)).collect_map()
    }

    /// Returns, for each peer that was polled after `since`, whether it lets a migration raise the log level.
    pub(super) fn migration_consents(&self, since: Instant) -> BTreeMap<NodeId, bool> {
        let reports = self.lock();
        let fresh = reports.iter().filter(|(_, it)| it.polled_at >= since);
        fresh.map(|(node, it)| (*node, it.allows_migration)).collect_map()
    }

    /// Returns a group's leader in the highest term and its report, ignoring polls before `since`.
    pub(super) fn leader_report(&self, group: GroupId, since: Option<Instant>) -> Option<(NodeId, LeaderReport)> {
        let reports = self.lock();
        let fresh = reports.iter().filter(|(_, report)| since.is_none_or(|since| report.polled_at > since));
        let claims = fresh.flat_map(|(node, report)| {
            let leads = report.leads.iter().filter(|it| it.group == group);
            leads.map(|leadership| (*node, leadership))
        });
        let newest = claims.max_by_key(|(_, leadership)| leadership.term);
        newest.map(|(node, leadership)| (node, leadership.clone()))
    }

    /// Returns each peer's latest outlook, and when it was polled.
    pub(super) fn outlooks(&self) -> BTreeMap<NodeId, (Instant, pb::Outlook)> {
        let reports = self.lock();
        reports.iter().filter_map(|(node, it)| Some((*node, (it.polled_at, it.outlook.clone()?)))).collect_map()
    }

    pub(super) fn silent_peers(&self) -> BTreeSet<NodeId> {
        lock(&self.silent).clone()
    }

    pub(super) fn unrecognised(&self) -> BTreeSet<NodeId> {
        lock(&self.unrecognised).clone()
    }

    fn mark_reachable(&self, node: NodeId) {
        lock(&self.unrecognised).remove(&node);
        if lock(&self.silent).remove(&node) {
            tracing::info!(node, "a peer is reachable again");
        }
    }

    fn mark_failed(&self, node: NodeId, reason: &str) {
        if reason.starts_with(WRONG_INCARNATION) {
            // The peer is reachable, and this condition has its own alert.
            lock(&self.silent).remove(&node);
            if lock(&self.unrecognised).insert(node) {
                tracing::error!(
                    node,
                    why = reason,
                    "a peer runs on an unrecognised data directory: the original is lost or \
                     not mounted"
                );
            }
            return;
        }
        lock(&self.unrecognised).remove(&node);
        if lock(&self.silent).insert(node) {
            tracing::warn!(node, why = reason, "a peer is unreachable");
        }
    }

    /// Forgets the nodes that have left the map, and updates the gauges.
    fn retain(&self, others: &[NodeId]) {
        self.lock().retain(|node, _| others.contains(node));
        let mut silent = lock(&self.silent);
        silent.retain(|node| others.contains(node));
        self.metrics.set_silent_peers(silent.len());
        let mut unrecognised = lock(&self.unrecognised);
        unrecognised.retain(|node| others.contains(node));
        self.metrics.set_unrecognised_peers(unrecognised.len());
    }

    fn lock(&self) -> MutexGuard<'_, BTreeMap<NodeId, LastReport>> {
        lock(&self.reports)
    }
}

impl Node {
    /// Returns one second by default, and less with a faster heartbeat.
    pub(super) fn gossip_period(&self) -> Duration {
        (self.config.heartbeat() * 4).min(Duration::from_secs(1))
    }

    /// Returns this node and the peers that have responded recently.
    pub(super) fn alive(&self) -> BTreeSet<NodeId> {
        let limit = self.gossip_period() * 3;
        let reports = self.gossip.lock();
        let recent = reports.iter().filter(|(_, it)| it.received_at.elapsed() < limit).map(|(node, _)| *node);
        recent.chain([self.config.node_id]).collect()
    }

    /// Returns the latest outlook of each peer that has responded recently.
    pub(super) fn live_outlooks(&self) -> impl Iterator<Item = (NodeId, pb::Outlook)> + use<> {
        let alive = self.alive();
        let outlooks = self.gossip.outlooks().into_iter();
        outlooks.filter(move |(node, _)| alive.contains(node)).map(|(node, (_polled_at, outlook))| (node, outlook))
    }

    /// Summarises the reports for the placement planner.
    pub(super) fn observe(&self) -> ObservedCluster {
        let alive = self.alive();
        let mut full = self.gossip.peers_with_full_disk();
        if self.log.is_full() {
            full.insert(self.config.node_id);
        }
        let electable = self.replicas.electable();
        let reports = self.gossip.lock();
        // A deposed leader may still claim its group, so take the claim with the highest term.
        let mut newest: BTreeMap<GroupId, (NodeId, LeaderReport)> = BTreeMap::new();
        let local = self.replicas.led_groups().into_iter().map(|leadership| (self.config.node_id, leadership));
        let remote = reports.iter().filter(|(node, _)| alive.contains(node));
        let remote = remote.flat_map(|(node, it)| it.leads.iter().map(|led| (*node, led.clone())));
        for (node, leadership) in local.chain(remote) {
            let term = newest.get(&leadership.group).map(|(_, it)| it.term);
            if leadership.group != ROOT_GROUP && term.is_none_or(|term| term < leadership.term) {
                newest.insert(leadership.group, (node, leadership));
            }
        }
        let groups = newest.into_iter().map(|(group, (leader, leadership))| {
            // A peer is a candidate only if it is ready to lead and can reach a majority of the voters.
            let would_lead = |node: &NodeId| {
                if *node == self.config.node_id {
                    electable.contains(&group)
                } else {
                    reports.get(node).is_some_and(|it| {
                        it.electable.contains(&group) && !lacks_majority(it.silent(), &leadership.voters)
                    })
                }
            };
            let voters = leadership.voters.iter().copied();
            let observed = ObservedGroup {
                leader,
                electable: voters.filter(would_lead).collect(),
                voters: leadership.voters,
                learners: leadership.learners,
            };
            (group, observed)
        });
        ObservedCluster { groups: groups.collect_map(), alive, full }
    }

    pub(super) async fn gossip_loop(self: Arc<Self>) {
        let mut tick = ticker(self.gossip_period());
        let mut applied = BTreeMap::new();
        let mut step_down = StepDown::default();
        for round in 0..=u64::MAX {
            tick.tick().await;
            let others = self.members_among(self.other_nodes());
            self.digest_idle_groups(round, &mut applied).await;
            let started = Instant::now();
            join_all(others.iter().map(|node| self.poll_with_digests(*node))).await;
            self.gossip.retain(&others);
            self.digest_check.retain(&others);
            self.record_broken_links(started);
            self.gossip.outages.record(self.leaderless_groups(started), Instant::now());
            // Give up leaderships while other nodes are better connected than this one.
            let reachability = self.reachability(started);
            let is_yielding = step_down.update(reachability.better_peers().next().is_some());
            self.replicas.set_yielding(is_yielding);
            if is_yielding {
                self.transfer_to_better_peers(&reachability).await;
            }
            self.gossip.metrics.set_absent_nodes(self.map().absent().count());
            self.gossip.metrics.set_underreplicated_groups(self.underreplicated_groups().len());
            self.measure_standby_progress().await;
        }
    }

    /// Records which of the peers asked after `since` cannot reach this node, and which lead without a majority.
    fn record_broken_links(&self, since: Instant) {
        let mut outlooks = self.gossip.outlooks();
        outlooks.retain(|_, (polled_at, _)| *polled_at >= since);
        let own = self.config.node_id;
        let failing = outlooks.values().filter(|(_, it)| it.silent.contains(&own));
        self.gossip.metrics.set_unreachable_from(failing.count());
        for (_, replica) in self.replicas.all() {
            let status = replica.status();
            let in_minority = status.leader.filter(|leader| {
                outlooks.get(leader).is_some_and(|(_, it)| lacks_majority(&it.silent, &status.voters))
            });
            // A leader without a majority may be outdated, so its messages do not prove that this replica is current.
            replica.freshness().ignore(in_minority);
        }
    }

    /// Returns the groups that neither this node nor a peer polled after `since` leads with a majority.
    fn leaderless_groups(&self, since: Instant) -> Vec<GroupId> {
        let mut groups = BTreeSet::from_iter(self.map().groups.keys().copied().chain([ROOT_GROUP]));
        let mut remove_led = |leads: &[LeaderReport], silent: &[NodeId]| {
            for leadership in leads.iter().filter(|it| !lacks_majority(silent, &it.voters)) {
                groups.remove(&leadership.group);
            }
        };
        remove_led(&self.replicas.led_groups(), &Vec::from_iter(self.gossip.silent_peers()));
        for report in self.gossip.lock().values().filter(|it| it.polled_at >= since) {
            remove_led(&report.leads, report.silent());
        }
        groups.into_iter().collect()
    }

    /// Returns the connectivity reported by peers polled after `since`. Links to learners and standbys do not affect
    /// leadership.
    fn reachability(&self, since: Instant) -> Reachability {
        let (map, own) = (self.map(), self.config.node_id);
        let state = |node: &NodeId| map.nodes.get(node).map(|entry| entry.state);
        let is_voter = |node: &NodeId| matches!(state(node), Some(NodeState::Active | NodeState::Draining));
        let silent = self.gossip.silent_peers();
        // This node is never its own successor, so only its broken links matter.
        let local = View {
            silent: silent.into_iter().filter(is_voter).collect(),
            is_eligible: false,
            electable: BTreeSet::new(),
        };
        let mut views = BTreeMap::new();
        views.insert(own, local);
        for (node, report) in self.gossip.lock().iter() {
            if let Some(outlook) = &report.outlook
                && report.polled_at >= since
                && is_voter(node)
            {
                let is_active = state(node) == Some(NodeState::Active) && !map.is_absent(*node);
                let view = View {
                    silent: outlook.silent.iter().copied().filter(is_voter).collect(),
                    is_eligible: is_active && !report.disk_full,
                    electable: report.electable.clone(),
                };
                views.insert(*node, view);
            }
        }
        Reachability { own, views }
    }

    /// Retains only the root group's members. A joining node is not polled until its incarnation ID is known.
    pub(super) fn members_among(&self, mut nodes: Vec<NodeId>) -> Vec<NodeId> {
        if let Some(root) = self.root() {
            nodes.retain(|node| root.member_incarnation(*node).is_some());
        }
        nodes
    }

    /// Polls a peer and records its report. Returns the digests that came with it.
    pub(super) async fn poll_peer(
        &self,
        node: NodeId,
        digests: Option<pb::ListDigestsRequest>,
    ) -> Option<pb::ListDigestsResponse> {
        let link = self.link(node)?;
        let limit = self.config.request_timeout();
        let call = async {
            let mut client = link.client();
            let polled_at = Instant::now();
            let request = pb::ListLedGroupsRequest { digests };
            let reply = client.list_led_groups(request).await?.into_inner();
            let no_clock = || tonic::Status::unimplemented("it runs an older version of onsale");
            let clock = reply.clock.ok_or_else(no_clock)?;
            let received_at = Instant::now();
            // Ignore the peer's personal-data erasures during a forced takeover, which may still discard the log
            // entries to which they refer.
            if self.fence.pending_fencing(&self.map()).is_none() {
                self.erasures.record_peer(node, &reply.erasures);
            }
            let report = LastReport {
                polled_at,
                received_at,
                wall_ms: super::clocks::estimate_ms(clock.wall_ms, received_at - polled_at),
                leads: reply.groups.into_iter().map(decode_leader_report).collect(),
                disk_full: reply.disk_full,
                outlook: reply.outlook,
                electable: reply.able.into_iter().flat_map(|it| it.groups).collect(),
                max_log_level: reply.highest_log_level,
                allows_migration: reply.allows_migration,
            };
            Ok::<_, tonic::Status>((report, reply.digests))
        };
        match timeout(limit, call).await {
            Ok(Ok((report, digests))) => {
                self.gossip.record(node, report);
                self.gossip.mark_reachable(node);
                return digests;
            }
            Ok(Err(status)) if status.message() == EXPELLED => self.halt_as_expelled().await,
            Ok(Err(status)) => self.gossip.mark_failed(node, status.message()),
            Err(_) => self.gossip.mark_failed(node, "the request timed out"),
        }
        None
    }
}

fn decode_leader_report(leadership: pb::LedGroup) -> LeaderReport {
    LeaderReport {
        group: leadership.group_id,
        term: leadership.term,
        voters: leadership.voters.into_iter().collect(),
        learners: leadership.learners.into_iter().collect(),
        settled: leadership.settled,
        members_index: leadership.members_index,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn late_response_does_not_replace_a_newer_report() {
        let metrics = ClusterMetrics::new(&prometheus::Registry::new()).expect("a new registry");
        let gossip = Gossip::new(metrics);
        let earlier = Instant::now();
        let later = earlier + Duration::from_millis(1);
        let response = |polled_at| LastReport {
            polled_at,
            received_at: later,
            wall_ms: 0,
            leads: Vec::new(),
            disk_full: false,
            electable: BTreeSet::new(),
            max_log_level: 1,
            allows_migration: true,
            outlook: None,
        };
        gossip.record(3, response(earlier));
        assert!(gossip.max_log_levels(later).is_empty());
        gossip.record(3, response(later));
        gossip.record(3, response(earlier));
        assert_eq!(gossip.max_log_levels(later), [(3, 1)].into());
    }
}
