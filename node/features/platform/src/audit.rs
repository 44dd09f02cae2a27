//! Searches and exports the audit logs, and signs their checkpoints.
//!
//! The cluster and each event have audit logs, which the API calls *trails*. A checkpoint first records the Merkle tree
//! head of each event's log in the cluster's log, and then signs the head of that.
//!
//! Each group's leader answers for the logs in its group, and the node that was called merges the answers. If one group
//! cannot answer, the whole request fails, because a later page would pass over its records. Only a search with
//! `allow_partial` returns the rest.

mod checkpoints;

use std::collections::BTreeMap;
use std::pin::pin;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use bytes::Bytes;
use futures::TryStreamExt as _;
use onsale_actors::sale::ReadFailure;
use onsale_actors::sales::AuditScope;
use onsale_admin::refusals::{internal, no_leader};
use onsale_admin::routes::{Call, Routes};
use onsale_admin::type_erased::blocking;
use onsale_api::audit::{Page, Query, SignedCheckpoint};
use onsale_api::call::{Answer, Refusal};
use onsale_api::operation::Reply;
use onsale_api::operations::platform::audit::{
    CreateCheckpoint, ExportAuditLines, RecordTreeHeads, RecordedTreeHeads, SearchAudit,
};
use onsale_api::problem::{Problem, Reason};
use onsale_api::sets::set_of;
use onsale_audit::log::{AuditLog, CLUSTER, event_of};
use onsale_audit::note::Signer;
use onsale_audit::search::Search;
use onsale_audit::trees::MerkleTrees;
use onsale_auth::secret::random;
use onsale_core::ids::SaleId;
use onsale_engine::forward::ForwardedRequest;
use onsale_engine::query::Missing;
use onsale_log::v1::map_change::Change;
use onsale_log::v1::{ExtendTrail, PutAuditKey};
use onsale_map::{GroupId, Map, ROOT_GROUP};
use onsale_units::lock;
use serde::de::DeserializeOwned;
use tokio::time::{Instant, sleep, timeout};

use crate::PlatformAdmin;

pub(crate) type TreesByGroup = Arc<Mutex<BTreeMap<GroupId, MerkleTrees>>>;

/// The most tree heads in one log entry.
const HEADS_MAX: usize = 500;
/// The most records in one response of an export.
const LINES_MAX: u64 = 5_000;
const CATCH_UP_TIMEOUT: Duration = Duration::from_secs(5);
const LEADER_TIMEOUT: Duration = Duration::from_secs(10);
const RETRY_PAUSE: Duration = Duration::from_millis(100);

pub(crate) fn routes(routes: &mut Routes<'_, PlatformAdmin>) {
    routes.add(PlatformAdmin::search_audit);
    routes.add(PlatformAdmin::checkpoint);
    routes.add(PlatformAdmin::record_tree_heads);
    routes.add(PlatformAdmin::audit_lines);
}

/// Names the event in a frozen sale's error, because a request for an export does not name one.
fn name_frozen(refusal: Refusal, event_id: SaleId) -> Refusal {
    match refusal {
        Refusal::Problem(problem) if problem.is(Reason::SaleFrozen) => {
            let reason =
                format!("the sale of event {event_id} is frozen. Unfreeze it with `onsale ctl events release`");
            Problem::new(Reason::SaleFrozen, reason).with("event_id", event_id).into()
        }
        other => other,
    }
}

fn unavailable(group: GroupId) -> Problem {
    Missing { groups: [group].into(), ..Missing::default() }.to_problem()
}

fn every_event(_event_id: SaleId) -> bool {
    true
}

fn event_moved(event_id: SaleId) -> Problem {
    let reason = format!("event {event_id} moved to another group during the request. Try again");
    Problem::new(Reason::Conflict, reason).with("event_id", event_id)
}

impl PlatformAdmin {
    pub fn has_destination(&self, name: &str) -> bool {
        let mut destinations = self.node.parts.settings.destinations.iter();
        name == onsale_delivery::dispatcher::mail_servers::STORED_SERVER
            || destinations.any(|destination| destination.name == name)
    }

    async fn search_audit(&self, call: &Call, SearchAudit { query }: SearchAudit) -> Answer<Page> {
        let caller = &call.caller;
        let _permit = self.node.report_permit(caller)?;
        let map = self.node.map();
        if let (Some(event_id), Some(organiser)) = (query.event_id.map(SaleId), &caller.organiser) {
            self.node.check_event_owner(event_id, organiser)?;
        }
        let visible_events = caller.organiser.as_ref().map(|_| {
            map.actors().filter(|sale| caller.can_access(&sale.organiser)).map(|sale| SaleId(sale.sale_id)).collect()
        });
        let mut search = Search::new(query.clone(), caller.role, visible_events).map_err(Problem::bad_request)?;
        search.organiser = caller.organiser.as_deref().map(str::to_owned);
        let cluster_log = AuditLog::of_cluster(self.node.parts.cluster.audit_log());
        let search = blocking(move || {
            search.hide_former_organisers(&cluster_log);
            search
        });
        let search = search.await?;
        let is_limited = query.max_scan.is_some();
        if let Some(group) = query.group {
            return self.search_group(group, &search, is_limited).await;
        }
        // An organiser does not depend on the groups of others. A moving event may be in either of two groups.
        let groups = if search.is_bound && map.assignments.values().all(|it| it.moving.is_none()) {
            set_of(map.actors().filter(|it| search.wants_event(SaleId(it.sale_id))).map(|it| it.group))
        } else {
            set_of(map.groups.keys().copied())
        };
        let (mut pages, mut missing_groups) = (Vec::new(), Vec::new());
        for group in [ROOT_GROUP].into_iter().chain(groups) {
            // A leader that runs release 0.4 would refuse `allow_partial`.
            let params = Query { group: Some(group), allow_partial: false, ..query.clone() };
            let params = serde_urlencoded::to_string(params).unwrap_or_default();
            let local = || self.search_group(group, &search, is_limited);
            let path = format!("/v1/audit?{params}");
            match self.unless_down(group, self.call_leader(local, "GET", &path, &call.credentials)).await {
                Ok(page) => pages.push(page),
                Err(problem) if !problem.is(Reason::NoLeader) && !problem.is(Reason::NodeUnreachable) => {
                    return Err(problem.into());
                }
                Err(_) if query.allow_partial => missing_groups.push(group),
                Err(_) => return Err(unavailable(group).into()),
            }
        }
        self.check_no_event_moved(&map)?;
        Ok(Page { missing_groups, ..search.merge(pages) })
    }

    /// Awaits a group's page, and gives up once the group is known to be down. Such a group is still asked briefly,
    /// because it may have recovered since the last poll.
    async fn unless_down(
        &self,
        group: GroupId,
        page: impl Future<Output = Result<Page, Problem>>,
    ) -> Result<Page, Problem> {
        let mut page = pin!(page);
        loop {
            if let Ok(answer) = timeout(RETRY_PAUSE, page.as_mut()).await {
                return answer;
            }
            if self.node.parts.cluster.is_down(group) {
                return Err(unavailable(group));
            }
        }
    }

    async fn search_group(&self, group: GroupId, search: &Search, is_limited: bool) -> Answer<Page> {
        // A search that is limited to one organiser cannot see deleted events.
        let scope = if search.is_bound { AuditScope::Undeleted } else { AuditScope::All };
        let (map, mut search, mut archived) = (self.node.map(), search.clone(), Vec::new());
        for event in map.sales.values() {
            let id = SaleId(event.sale_id);
            if is_limited
                && event.group == group
                && search.wants_event(id)
                && let Ok(replica) = self.node.leading_replica(id)
                && let Some(period_ms) = replica.archived_audit_period_ms().await
            {
                archived.push((id, period_ms));
            }
        }
        let skipped = search.skip_archived(&archived);
        let wanted = |id: SaleId| search.wants_event(id) && !skipped.contains(&id);
        let logs = self.audit_logs(group, scope, wanted).await?;
        Ok(blocking(move || search.run(&logs)).await?)
    }

    /// Signs the head of the cluster's audit log, once it covers everything that was acknowledged before this request.
    async fn checkpoint(&self, call: &Call, _: CreateCheckpoint) -> Answer<SignedCheckpoint> {
        let _permit = self.node.report_permit(&call.caller)?;
        let signer = self.audit_signer().await?;
        let map = self.node.map();
        // Find the length at which the cluster's log contains every group's tree heads. This node's copy may lag, and
        // must reach that length before it is signed.
        let mut size = 0;
        for group in map.groups.keys().copied().chain([ROOT_GROUP]) {
            let path = format!("/v1/audit/groups/{group}/tree-heads");
            let local = || self.record_tree_heads_of(group, every_event);
            size = self.call_leader(local, "POST", &path, &call.credentials).await?.size.max(size);
        }
        self.check_no_event_moved(&map)?;
        self.sign_cluster_log(&signer, size).await
    }

    /// Signs the head of the cluster's audit log, once this node's copy has `size` records.
    async fn sign_cluster_log(&self, signer: &Signer, size: u64) -> Answer<SignedCheckpoint> {
        let log = self.cluster_audit_log(size).await?;
        let size = log.size() as u64;
        let root = self.with_trees(ROOT_GROUP, move |trees| trees.root(&log));
        Ok(SignedCheckpoint { checkpoint: signer.checkpoint(size, root.await?), key: signer.key.to_string(), size })
    }

    async fn record_tree_heads(
        &self,
        call: &Call,
        RecordTreeHeads { group_id }: RecordTreeHeads,
    ) -> Answer<RecordedTreeHeads> {
        let _permit = self.node.report_permit(&call.caller)?;
        self.record_tree_heads_of(group_id, every_event).await
    }

    /// Records the tree head of each `wanted` audit log that has grown. A frozen sale keeps its earlier heads.
    async fn record_tree_heads_of(&self, group: GroupId, wanted: impl Fn(SaleId) -> bool) -> Answer<RecordedTreeHeads> {
        let cluster = &self.node.parts.cluster;
        let logs = self.audit_logs(group, AuditScope::Unfrozen, wanted).await?;
        if group != ROOT_GROUP {
            let cluster_log = cluster.audit_log();
            let heads = self.with_trees(group, move |trees| trees.new_tree_heads(group, &logs, &cluster_log));
            for heads in heads.await?.chunks(HEADS_MAX) {
                self.node.change_map(Change::ExtendTrail(ExtendTrail { tree_heads: heads.to_vec() })).await?;
            }
        }
        Ok(RecordedTreeHeads { size: cluster.audit_log().len() as u64 })
    }

    /// Exports a page of one audit log, with one record on each line.
    async fn audit_lines(&self, call: &Call, ExportAuditLines { query: request }: ExportAuditLines) -> Answer<Reply> {
        let _permit = self.node.report_permit(&call.caller)?;
        let name = request.trail.as_deref().unwrap_or(CLUSTER);
        let log = match event_of(name) {
            Some(event_id) => {
                let logs = self.audit_logs(request.group, AuditScope::All, |id| id == event_id);
                let logs = logs.await.map_err(|refusal| name_frozen(refusal, event_id))?;
                let log = logs.into_iter().find(|log| log.name == name);
                let assignment = self.node.map().assignment(event_id.0);
                // If the event has moved to another group, an empty page would wrongly look like the end of its log.
                if log.is_none() && assignment.is_some_and(|it| it.moves > 0 && it.group != request.group) {
                    return Err(event_moved(event_id).into());
                }
                log
            }
            None if name == CLUSTER => {
                let own = self.node.parts.cluster.audit_log();
                // The local copy suffices if it reaches the requested end, or if no end was requested (`None`).
                if request.through <= Some(own.len() as u64) {
                    Some(AuditLog::of_cluster(own))
                } else {
                    // Only the leader knows whether this node is behind or the log ends earlier.
                    self.audit_logs(ROOT_GROUP, AuditScope::All, every_event).await?.pop()
                }
            }
            None => {
                let reason = "trail: must be the name of an audit log, as given in a tree head";
                return Err(Problem::bad_request(reason).into());
            }
        };
        let end = request.after.saturating_add(LINES_MAX);
        let wanted = request.after..end.min(request.through.unwrap_or(u64::MAX));
        let lines = move || {
            let lines = wanted.map_while(|at| log.as_ref()?.line(at as usize));
            lines.map(|line| line.exported()).collect::<String>()
        };
        Ok(Reply::file("text/plain; charset=utf-8", blocking(lines).await?))
    }

    /// Returns a group's audit logs with every acknowledged record, or a redirect to its leader.
    async fn audit_logs(
        &self,
        group: GroupId,
        scope: AuditScope,
        wanted: impl Fn(SaleId) -> bool,
    ) -> Answer<Vec<AuditLog>> {
        self.node.check_group(group)?;
        let cluster = &self.node.parts.cluster;
        let replica = cluster.group(group).ok_or_else(|| self.node.redirect_to_leader(group))?;
        if group == ROOT_GROUP {
            replica.read_barrier().await.map_err(|failure| self.node.read_failed(ReadFailure::Unproved(failure)))?;
            return Ok(vec![AuditLog::of_cluster(cluster.audit_log())]);
        }
        let sales = self.node.router().sales.audit_logs(group, scope, &wanted).await;
        let sales = sales.map_err(|failure| self.node.read_failed(failure))?;
        // A sale that is paused for a move is in neither group. If an event of this group is missing for that reason,
        // fail with an error that the caller retries.
        let map = cluster.map();
        let mut expected = map.assignments.iter().filter(|(id, it)| it.group == group && wanted(SaleId(**id)));
        let is_missing = |id: SaleId| sales.iter().all(|(sale, _)| *sale != id);
        if expected.any(|(id, it)| it.moving.is_some() && is_missing(SaleId(*id))) {
            return Err(no_leader());
        }
        Ok(sales.iter().flat_map(|(id, logs)| AuditLog::of_event(*id, logs)).collect())
    }

    /// Fails if an event has changed groups since `before`. Groups are queried one by one, so both may have missed it.
    fn check_no_event_moved(&self, before: &Map) -> Result<(), Problem> {
        let now = self.node.map();
        let mut assignments = now.assignments.iter();
        // `came_by` identifies the move that brought the event to its group.
        let moved =
            assignments.find(|(id, current)| before.assignment(**id).is_some_and(|it| it.came_by != current.came_by));
        match moved {
            Some((event_id, _)) => Err(event_moved(SaleId(*event_id))),
            None => Ok(()),
        }
    }

    /// Waits until the local copy has `size` records.
    async fn cluster_audit_log(&self, size: u64) -> Result<AuditLog, Problem> {
        let cluster = &self.node.parts.cluster;
        let mut versions = cluster.map_version();
        let log = async {
            while (cluster.audit_log().len() as u64) < size {
                versions.changed().await.ok()?;
            }
            Some(AuditLog::of_cluster(cluster.audit_log()))
        };
        let log = timeout(CATCH_UP_TIMEOUT, log).await.ok().flatten();
        let reason = || format!("the cluster's audit log has fewer than {size} records on this node. Try again");
        log.ok_or_else(|| Problem::new(Reason::NotReady, reason()))
    }

    /// Returns the signer of checkpoints. The first request creates its key.
    async fn audit_signer(&self) -> Answer<Signer> {
        let cluster = &self.node.parts.cluster;
        if cluster.audit_log().secret().is_none() {
            let secret: [u8; 32] = random().map_err(internal)?;
            self.node.change_map(Change::PutAuditKey(PutAuditKey { secret: secret.to_vec().into() })).await?;
        }
        let secret = cluster.audit_log().secret().ok_or_else(|| internal("the cluster has no audit key"))?;
        Ok(Signer::new(&secret))
    }

    async fn with_trees<T: Send + 'static>(
        &self,
        group: GroupId,
        work: impl FnOnce(&mut MerkleTrees) -> T + Send + 'static,
    ) -> Result<T, Problem> {
        let trees = Arc::clone(&self.audit_trees);
        blocking(move || work(lock(&trees).entry(group).or_default())).await
    }

    /// Calls `local`, or sends the request to the group's leader. It retries during an election, because a request
    /// that spans all groups would otherwise fail whenever one of them has no leader.
    async fn call_leader<T: DeserializeOwned, F: Future<Output = Answer<T>>>(
        &self,
        local: impl Fn() -> F,
        method: &str,
        path_and_query: &str,
        credentials: &(String, String),
    ) -> Result<T, Problem> {
        let deadline = Instant::now() + LEADER_TIMEOUT;
        loop {
            let result = self.follow_redirect(local().await, method, path_and_query, credentials);
            match result.await {
                Err(problem) if problem.is_transient() && Instant::now() < deadline => {}
                answer => return answer,
            }
            sleep(RETRY_PAUSE).await;
        }
    }

    /// Returns the local result, or follows its redirect with the caller's credentials.
    async fn follow_redirect<T: DeserializeOwned>(
        &self,
        local: Answer<T>,
        method: &str,
        path_and_query: &str,
        credentials: &(String, String),
    ) -> Result<T, Problem> {
        let (node, address) = match local {
            Ok(answer) => return Ok(answer),
            Err(Refusal::Problem(problem)) => return Err(problem),
            Err(Refusal::Elsewhere { node, address }) => (node, address),
        };
        let unreachable = |reason: String| {
            Problem::new(Reason::NodeUnreachable, format!("node {node} {reason}")).with("node_id", node)
        };
        let hop = ForwardedRequest {
            method: method.into(),
            path_and_query: path_and_query.into(),
            headers: vec![credentials.clone()],
            body: Bytes::new(),
        };
        let response = self.node.parts.forward.send(&address, hop).await;
        let response = response.map_err(|failure| unreachable(failure.to_string()))?;
        let is_success = response.status == 200;
        let parts = response.into_stream().try_collect::<Vec<Bytes>>().await;
        let body = parts.map_err(|failure| unreachable(failure.to_string()))?.concat();
        let invalid = |error| unreachable(format!("returned an invalid response: {error}"));
        if is_success {
            serde_json::from_slice(&body).map_err(invalid)
        } else {
            Err(serde_json::from_slice(&body).map_err(invalid)?)
        }
    }
}
