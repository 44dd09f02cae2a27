//! Coordinates a takeover, which makes a standby site the active one.
//!
//! A planned takeover is one change to the map, which the groups follow through ordinary membership changes. A forced
//! takeover has five steps: probe the lost site, fence it off in the witness and on every node, wait until its lease has
//! ended, force a new membership onto each group's best replica, and change the map. Its only state is the fence, so
//! after an interruption it repeats all steps in a later term.
//!
//! The *fence* is a durable list of expelled data directories, whose calls a node refuses. The map stores the fence
//! of the last finished takeover.

mod endangered_sales;
mod progress;
mod recovery;
mod renewals;
mod survey;

use std::collections::{BTreeMap, BTreeSet};

pub use endangered_sales::endangered;
use futures::future::join_all;
use onsale_log::peer::v1 as pb;
use onsale_log::peer::v1::take_over_request::Step;
use onsale_log::v1::map_change::Change;
use onsale_log::v1::{PutGroup, Recovery, RecoveryKind, RecoveryStep, SurvivingLog, SwitchSite};
use onsale_map::{AcceptedLoss, CollectMap as _, Fencing, GroupId, Map, NodeId, NodeState, ROOT_GROUP, Term, level};
use survey::Reports;
pub use survey::{BestCopy, SiteProgress};
use tokio::time::{Instant, sleep, timeout};

use super::{AdminFailure, Cluster, Node};
use crate::placement::place_on;

const PLANNED_LAG_MAX_MS: u64 = 10_000;
/// The gap between the terms of two forced takeovers, which is far more than elections use up in the meantime.
const TERM_STEP: Term = 1_000;
/// More entries than a group commits between two attempts at a takeover, while its sales are closed.
const ATTEMPT_ENTRIES_MAX: u64 = 10_000;
/// How long a forced takeover waits for new leaders, in multiples of `leader_timeout`.
const LEADER_WAITS: u32 = 8;

/// A forced takeover whose groups have leaders again. `Cluster::finish_takeover` completes it.
pub struct ForcedTakeover {
    /// The replicas from which the groups continue.
    pub survey: SiteProgress,
    fencing: Fencing,
    /// No surviving node runs a release that could not read the record of the recovery.
    may_record_recovery: bool,
}

impl Cluster {
    /// Collects the replication progress of a site's nodes. The default is the standbys' site.
    pub async fn site_progress(&self, site: Option<&str>) -> SiteProgress {
        let (inner, map) = (&self.inner, self.map());
        let site = site.or_else(|| map.standbys().next().map(|node| map.site(node)));
        let nodes = site.map(|site| nodes_at(&map, site)).unwrap_or_default();
        let call = inner.components.enter(inner.try_on_all(&nodes, report_only));
        let results = call.await.into_iter();
        let reports = results.filter_map(|(node, result)| Some((node, result.ok()?)));
        SiteProgress::new(&map, site.unwrap_or_default(), &nodes, &reports.collect_map())
    }

    /// Starts a planned takeover, which loses nothing. The currently active nodes become standbys.
    pub async fn switch_site(&self, site: &str) -> Result<(), AdminFailure> {
        let map = self.map();
        let nodes = require_nodes_at(&map, site).map_err(AdminFailure::Refused)?;
        if self.inner.fence.pending_fencing(&map).is_some() {
            let reason = "a forced takeover has already started on this node: repeat the command with \
                 --force";
            return Err(AdminFailure::Refused(reason.into()));
        }
        if is_active_set(&map, &nodes) {
            return Ok(());
        }
        if let Some(other) = map.standbys().find(|node| !nodes.contains(node)) {
            let reason = format!("node {other} is a standby outside site {site}: drain it first");
            return Err(AdminFailure::Refused(reason));
        }
        let survey = self.site_progress(Some(site)).await;
        let since_ms = self.inner.confirmed_now_ms().saturating_sub(PLANNED_LAG_MAX_MS);
        survey.check_caught_up(since_ms).map_err(AdminFailure::Refused)?;
        self.change_map(self.inner.site_change(&map, nodes, None)).await?;
        Ok(())
    }

    /// Starts a forced takeover after the other site was lost. Fails if more than the accepted `loss` may be missing.
    /// `without` lists dead nodes of this site. Returns `None` if the site is already active.
    pub async fn force_takeover(
        &self,
        site: &str,
        loss: &AcceptedLoss,
        without: &BTreeSet<NodeId>,
    ) -> Result<Option<ForcedTakeover>, AdminFailure> {
        let inner = &self.inner;
        let takeover = inner.components.enter(inner.force_takeover(site, loss, without));
        takeover.await.map_err(AdminFailure::Refused)
    }

    /// Removes the lost nodes from the map, and places the groups on the surviving ones.
    pub async fn finish_takeover(&self, takeover: &ForcedTakeover) -> Result<(), AdminFailure> {
        let nodes = takeover.survey.nodes.clone();
        let switch = self.inner.site_change(&self.map(), nodes, Some(takeover));
        self.change_map(switch).await?;
        Ok(())
    }
}

impl Node {
    async fn force_takeover(
        &self,
        site: &str,
        loss: &AcceptedLoss,
        without: &BTreeSet<NodeId>,
    ) -> Result<Option<ForcedTakeover>, String> {
        let lock = self.coordinator_lock.try_lock();
        let _guard = lock.map_err(|_| "this node is already coordinating a takeover")?;
        let map = self.map();
        let mut nodes = require_nodes_at(&map, site)?;
        // An interrupted takeover is always repeated, so these checks apply only to a new one.
        if self.fence.pending_fencing(&map).is_none() {
            if is_active_set(&map, &nodes) && self.are_led_by(&map, &nodes) {
                return Ok(None);
            }
            if map.standbys().next().is_none() {
                return Err("the cluster has no standbys".into());
            }
        }
        if let Some(node) = without.iter().find(|node| !nodes.contains(node)) {
            return Err(format!("--without {node}: that node is not at site {site}"));
        }
        nodes.retain(|node| !without.contains(node));
        if !nodes.contains(&self.config.node_id) {
            return Err(format!("a forced takeover must run on a node of site {site}: select one with --url"));
        }
        let reports = self
            .run_on_all(&nodes, report_only)
            .await
            .map_err(|reason| format!("{reason}. If that node is permanently lost, exclude it with --without"))?;
        self.expel_others(&map, site, nodes, reports, loss).await.map(Some)
    }

    /// Expels all other nodes, and makes `nodes` the members of every group. `reports` are their initial states.
    async fn expel_others(
        &self,
        map: &Map,
        site: &str,
        nodes: Vec<NodeId>,
        reports: Reports,
        loss: &AcceptedLoss,
    ) -> Result<ForcedTakeover, String> {
        // Check that the loss is acceptable and that the other site is really down, before changing anything.
        let rank = nodes.partition_point(|node| *node < self.config.node_id);
        let survey = SiteProgress::new(map, site, &nodes, &reports);
        survey.check_complete(loss.since_ms)?;
        let (members, mut fencing) = survey::partition_members(&reports, &nodes)?;
        self.check_unreachable(site, &nodes, &fencing, &reports).await?;
        match survey.check_sales(loss, survey.is_unfinished) {
            Err(reason) if survey.is_unfinished => return Err(interrupted(reason)),
            Err(reason) => return Err(format!("{reason}. Nothing was changed")),
            Ok(()) => {}
        }

        // Fence the lost nodes off, in a term above any that they can have reached.
        self.end_renewals(map, &members, &fencing, loss.is_primary_off).await?;
        let highest = survey::highest_term(&reports).max(map.fencing.term);
        fencing.term = next_term(highest, rank, nodes.len());
        let fence = |_| Some(Step::Fence(fencing.to_proto()));
        let reports = self.run_on_all(&nodes, fence).await.map_err(interrupted)?;
        let survey = SiteProgress::new(map, site, &nodes, &reports);
        // Entries may have arrived until the fence was up.
        let is_fenced = true;
        survey.check_sales(loss, is_fenced).map_err(interrupted)?;
        if !loss.is_primary_off {
            tracing::warn!("waiting until the lost site's lease has ended");
            sleep(self.config.fence_delay()).await;
        }
        // The node with each group's best replica appends the new membership to its log.
        let force = |node| {
            let best = survey.copies.iter().filter(|(_, copy)| copy.node == node);
            Some(Step::Force(pb::ForceMembers {
                term: fencing.term,
                members: members.clone(),
                groups: best.map(|(group, _)| survey::forced_membership(&reports, *group)).collect(),
            }))
        };
        self.run_on_all(&nodes, force).await.map_err(interrupted)?;
        self.await_leaders(fencing.term).await.map_err(interrupted)?;
        let may_record_recovery = map.log_level() >= level::SERVED && reports.values().all(|it| it.knows_recoveries);
        Ok(ForcedTakeover { survey, fencing, may_record_recovery })
    }

    /// Checks that no surviving node can reach a node that is to be expelled. Nodes that an interrupted takeover has
    /// already expelled are skipped, because they are being notified to halt.
    async fn check_unreachable(
        &self,
        site: &str,
        nodes: &[NodeId],
        fencing: &Fencing,
        initial_reports: &Reports,
    ) -> Result<(), String> {
        let mut targets = fencing.clone();
        for unfinished in initial_reports.values().flat_map(|it| &it.unfinished) {
            let unfinished = Fencing::from_proto(unfinished);
            (targets.expelled).retain(|dir| !unfinished.is_expelled(dir.node, dir.incarnation));
        }
        let probe = |_| Some(Step::Probe(targets.to_proto()));
        let reports = self.run_on_all(nodes, probe).await?;
        let peers = self.gossip.outlooks();
        let is_same_site = |node| peers.get(node).is_some_and(|(_, it)| it.site == self.config.site);
        match reports.values().flat_map(|report| &report.answering).min() {
            None => Ok(()),
            // Only a recovery (`recovery.rs`) has no site name.
            Some(node) if site.is_empty() => {
                Err(format!("node {node} still answers, so it is not lost. Leave it out of --lost, or stop it first"))
            }
            Some(node) if is_same_site(node) => Err(format!(
                "node {node} of this site still answers, but this node does not know it as \
                 a standby. Try another standby, whose cluster map may be newer. If node \
                 {node} is not a standby, stop it first"
            )),
            Some(node) => Err(format!(
                "node {node} still answers. If its site has a majority, take over without \
                 --force, which loses nothing. Otherwise stop that node first"
            )),
        }
    }

    /// Waits until every replica here has applied an entry of a leader that was elected after the takeover's term.
    async fn await_leaders(&self, term: Term) -> Result<(), String> {
        let deadline = Instant::now() + self.leader_timeout() * LEADER_WAITS;
        let mut goals = BTreeMap::new();
        loop {
            // A group's goal is the first commit index seen in a later term. It then stays fixed, so that a busy group
            // can reach it.
            let mut has_resumed = |group: GroupId| {
                let (committed, ..) = self.log.tail(group);
                let committed = committed.filter(|id| id.leader_id.term > term);
                let goal = committed.map(|id| *goals.entry(group).or_insert(id.index));
                let replica = self.replicas.get(group).zip(goal);
                replica.is_some_and(|(replica, goal)| replica.status().applied >= goal)
            };
            let map = self.map();
            let mut groups = [ROOT_GROUP].into_iter().chain(map.groups.keys().copied());
            let Some(group) = groups.find(|group| !has_resumed(*group)) else {
                return Ok(());
            };
            if Instant::now() > deadline {
                return Err(format!("group {group} has no leader yet"));
            }
            sleep(self.config.heartbeat() / 2).await;
        }
    }

    /// Returns whether every group has a live leader among `nodes`.
    fn are_led_by(&self, map: &Map, nodes: &[NodeId]) -> bool {
        let (groups, alive) = (self.observe().groups, self.alive());
        let mut leaders = map.groups.keys().map(|id| Some(groups.get(id)?.leader)).chain([self.leader(ROOT_GROUP)]);
        leaders.all(|leader| leader.is_some_and(|node| nodes.contains(&node) && alive.contains(&node)))
    }

    /// Returns the map change that moves all groups to `nodes`.
    fn site_change(&self, map: &Map, nodes: Vec<NodeId>, forced: Option<&ForcedTakeover>) -> Change {
        let groups = map.groups.iter().map(|(group, placement)| PutGroup {
            group_id: *group,
            replicas: place_on(map, &nodes, *group, map.replicas_or(self.config.replicas)),
            expected_epoch: placement.epoch,
        });
        Change::SwitchSite(SwitchSite {
            groups: groups.collect(),
            node_ids: nodes,
            fencing: forced.map(|it| it.fencing.to_proto()),
            recovery: forced.filter(|it| it.may_record_recovery).map(|it| self.recovery_of(map, it).into()),
        })
    }

    /// Returns the record of where each surviving log ends.
    fn recovery_of(&self, map: &Map, takeover: &ForcedTakeover) -> Recovery {
        let (survey, now_ms) = (&takeover.survey, self.confirmed_now_ms());
        let kind = if survey.site.is_empty() { RecoveryKind::LostMajority } else { RecoveryKind::Takeover };
        let logs = survey.copies.iter().map(|(group, copy)| {
            // An earlier attempt at this takeover may have appended entries, which the lost site never had. Their term
            // is at least `TERM_STEP` above the last finished takeover's. `shared_index` must exclude them, and
            // `(0, 0)` marks the log's original end as unknown.
            let may_be_of_attempt = |term| term >= map.fencing.term + TERM_STEP;
            let (term, index) = copy.committed;
            let shared_index = if may_be_of_attempt(term) { index.saturating_sub(ATTEMPT_ENTRIES_MAX) } else { index };
            let (last_term, last_index) =
                if may_be_of_attempt(copy.last_term) { (0, 0) } else { (copy.last_term, copy.last_index) };
            SurvivingLog { group_id: *group, shared_index, last_term, last_index, is_checked: false }
        });
        Recovery {
            kind: kind.into(),
            started_at_ms: now_ms,
            complete_until_ms: survey.copies.values().map(|it| it.complete_until_ms).min().unwrap_or(0),
            step: RecoveryStep::Reinstating.into(),
            surviving_logs: logs.collect(),
            ..Recovery::default()
        }
    }

    /// Runs a step on all nodes, and fails with the first node that failed.
    async fn run_on_all(&self, nodes: &[NodeId], step: impl Fn(NodeId) -> Option<Step>) -> Result<Reports, String> {
        let results = self.try_on_all(nodes, step).await.into_iter().map(|(node, result)| match result {
            Ok(report) => Ok((node, report)),
            Err(reason) => Err(format!("node {node}: {reason}")),
        });
        results.collect()
    }

    async fn try_on_all(
        &self,
        nodes: &[NodeId],
        step: impl Fn(NodeId) -> Option<Step>,
    ) -> BTreeMap<NodeId, Result<pb::TakeOverResponse, String>> {
        let calls = Vec::from_iter(nodes.iter().map(|id| self.run_on(*id, step(*id))));
        nodes.iter().copied().zip(join_all(calls).await).collect_map()
    }

    async fn run_on(&self, node: NodeId, step: Option<Step>) -> Result<pb::TakeOverResponse, String> {
        if node == self.config.node_id {
            return self.takeover_step(step).await;
        }
        let link = self.link(node).ok_or("it is no longer in the cluster")?;
        let mut client = link.client();
        let call = client.take_over(pb::TakeOverRequest { step });
        match timeout(self.leader_timeout(), call).await {
            Ok(Ok(report)) => Ok(report.into_inner()),
            Ok(Err(status)) if status.code() == tonic::Code::Aborted => Err(status.message().into()),
            Ok(Err(_)) | Err(_) => Err("it does not answer".into()),
        }
    }
}

fn nodes_at(map: &Map, site: &str) -> Vec<NodeId> {
    let nodes = map.nodes.values().filter(|node| map.site(node.id) == site);
    let ready = nodes.filter(|node| matches!(node.state, NodeState::Active | NodeState::Standby));
    ready.map(|node| node.id).collect()
}

fn require_nodes_at(map: &Map, site: &str) -> Result<Vec<NodeId>, String> {
    let nodes = nodes_at(map, site);
    if site.is_empty() || nodes.is_empty() {
        return Err(format!("site {site:?} has no standby nodes: `onsale ctl nodes list` shows the sites"));
    }
    Ok(nodes)
}

fn is_active_set(map: &Map, nodes: &[NodeId]) -> bool {
    map.nodes.values().all(|node| (node.state == NodeState::Active) == nodes.contains(&node.id))
}

/// Returns a term well above `highest`. It depends on this node's `rank` in the site, so no other node chooses it.
fn next_term(highest: Term, rank: usize, nodes: usize) -> Term {
    let (rank, nodes) = (rank as Term, nodes as Term);
    // Terms are divided into blocks of `nodes` steps. Take this node's step in the next block. With three nodes and a
    // highest term of 7, ranks 0, 1 and 2 get 4,000, 5,000 and 6,000.
    ((highest / TERM_STEP / nodes + 1) * nodes + rank + 1) * TERM_STEP
}

/// Without a step, a node only reports its state.
fn report_only(_: NodeId) -> Option<Step> {
    None
}

fn interrupted(reason: String) -> String {
    format!("the takeover has started but is not finished ({reason}): repeat the command")
}
