//! Searches, seals and checkpoints of the audit trails. Each group's leader answers for the trails that its group keeps,
//! and the node that was called puts the answers together. If one group cannot answer, the whole call fails.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use actors::sale::ReadFailure;
use actors::sales::AuditScope;
use bytes::Bytes;
use cluster::author;
use cluster::map::Map;
use cluster::node::MapFailure;
use cluster::types::{GroupId, ROOT_GROUP};
use domain::Feature;
use futures::TryStreamExt as _;
use onsale_api::operation::{Answer, Operator, Refusal};
use onsale_api::problem::{Problem, Reason};
use onsale_audit::export::{Lines, Signed};
use onsale_audit::log::{AuditLog, CLUSTER, event_of};
use onsale_audit::note::Signer;
use onsale_audit::search::{Page, Query, Search};
use onsale_audit::trees::Trees;
use onsale_auth::secret::random;
use onsale_engine::forward::Hop;
use proto::log::v1::map_change::Change;
use proto::log::v1::{ExtendTrail, PutAuditKey};
use schemars::JsonSchema;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use tokio::time::{Instant, sleep, timeout};

use crate::Admin;
use crate::erased::apart;
use crate::refusals::{map_failed, no_leader};

pub(crate) type TreesByGroup = Arc<Mutex<BTreeMap<GroupId, Trees>>>;

/// Seals in one log entry.
const SEALS_MAX: usize = 500;
/// Records in one answer of an export.
const LINES_MAX: u64 = 5_000;
/// How far this node's copy of the cluster's trail may be behind another's.
const TRAIL_DELAY_MAX: Duration = Duration::from_secs(5);
/// How long a group's leader is looked for, and the pause between two attempts.
const LEADER_LIMIT: Duration = Duration::from_secs(10);
const LEADER_PAUSE: Duration = Duration::from_millis(100);

/// The result of recording the tree heads of a group's audit logs.
#[derive(Clone, Copy, Debug, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "AuditSealed")]
pub struct Sealed {
    /// The number of records in the cluster's audit log, including the tree heads.
    pub size: u64,
}

/// Adds the event to the refusal of a frozen sale, since the caller of an export has named none.
fn name_frozen(refusal: Refusal, event_id: u64) -> Refusal {
    match refusal {
        Refusal::Problem(problem) if problem.is(Reason::SaleFrozen) => {
            let why = format!(
                "the sale of event {event_id} is frozen. Unfreeze it with `onsale ctl \
                 events release`"
            );
            Problem::new(Reason::SaleFrozen, why)
                .with("event_id", event_id)
                .into()
        }
        other => other,
    }
}

fn has_moved(event_id: u64) -> Problem {
    let why = format!("event {event_id} moved to another group during the request. Try again");
    Problem::new(Reason::Conflict, why).with("event_id", event_id)
}

impl Admin {
    /// Returns the byline for a command that is about to be proposed, if a person asks for it.
    pub(crate) fn byline(&self) -> Option<Bytes> {
        author::byline(self.parts.cluster.map().log_level())
    }

    /// Returns whether this node knows a key or a log-in name.
    pub fn has_key(&self, key_id: &str) -> bool {
        self.parts.cluster.map().keys.contains_key(key_id)
    }

    /// Returns whether news goes to a destination of this name.
    pub fn has_destination(&self, name: &str) -> bool {
        let mut destinations = self.parts.settings.destinations.iter();
        name == crate::notifications::dispatcher::STORED_SERVER
            || destinations.any(|destination| destination.name == name)
    }

    /// Writes an entry that holds nothing but the byline of the present call.
    pub async fn record_call(&self) -> Result<(), MapFailure> {
        let cluster = &self.parts.cluster;
        if Feature::AuditLog.is_active_at(cluster.map().log_level()) {
            let nothing = Change::ExtendTrail(ExtendTrail::default());
            cluster.change_map(nothing).await?;
        }
        Ok(())
    }

    pub async fn search_audit(
        &self,
        by: &Operator,
        credentials: &(String, String),
        query: Query,
    ) -> Answer<Page> {
        self.require_feature(Feature::AuditLog)?;
        let map = self.parts.cluster.map();
        if let (Some(event_id), Some(organiser)) = (query.event_id, &by.organiser) {
            self.must_be_of(event_id, organiser)?;
        }
        let own = by.organiser.as_ref().map(|_| {
            let own = map.sales.values().filter(|sale| by.knows(&sale.organiser));
            own.map(|sale| sale.sale_id).collect()
        });
        let mut search = Search::new(query.clone(), by.role, own).map_err(Problem::bad_request)?;
        search.organiser = by.organiser.as_deref().map(str::to_owned);
        if let Some(group) = query.group {
            return self.search_group(group, &search).await;
        }
        let mut pages = Vec::new();
        for group in [ROOT_GROUP].into_iter().chain(map.groups.keys().copied()) {
            let of_group = Query {
                group: Some(group),
                ..query.clone()
            };
            let of_group = serde_urlencoded::to_string(of_group).unwrap_or_default();
            let here = || self.search_group(group, &search);
            let there = ("GET", format!("/v1/audit?{of_group}"));
            pages.push(self.of_leader(here, there, credentials).await?);
        }
        self.must_not_have_moved(&map)?;
        Ok(search.merge(pages))
    }

    async fn search_group(&self, group: GroupId, search: &Search) -> Answer<Page> {
        let scope = if search.is_bound {
            AuditScope::Undeleted
        } else {
            AuditScope::All
        };
        let trails = self
            .trails(group, scope, |id| search.wants_event(id))
            .await?;
        let search = search.clone();
        Ok(apart(move || search.run(&trails)).await?)
    }

    /// Signs the head of the cluster's trail, once that seals everything that was acknowledged before the call.
    pub async fn checkpoint(&self, credentials: &(String, String)) -> Answer<Signed> {
        self.require_feature(Feature::AuditLog)?;
        let signer = self.audit_signer().await?;
        let map = self.parts.cluster.map();
        let mut size = 0;
        for group in map.groups.keys().copied().chain([ROOT_GROUP]) {
            let there = ("POST", format!("/v1/audit/groups/{group}/seals"));
            let sealed = self.of_leader(|| self.seal_trails(group), there, credentials);
            size = sealed.await?.size.max(size);
        }
        self.must_not_have_moved(&map)?;
        let trail = self.cluster_trail(size).await?;
        let size = trail.size() as u64;
        let root = self.with_trees(ROOT_GROUP, move |trees| trees.root(&trail));
        Ok(Signed {
            checkpoint: signer.checkpoint(size, root.await?),
            key: signer.key.to_string(),
            size,
        })
    }

    /// Writes the heads of a group's trails into the cluster's, as far as they have grown. A frozen sale keeps its
    /// earlier seals.
    pub async fn seal_trails(&self, group: GroupId) -> Answer<Sealed> {
        self.require_feature(Feature::AuditLog)?;
        let cluster = &self.parts.cluster;
        let trails = self.trails(group, AuditScope::Unfrozen, |_| true).await?;
        if group != ROOT_GROUP {
            let sealed = cluster.trail();
            let seals = self.with_trees(group, move |trees| trees.seals(group, &trails, &sealed));
            for seals in seals.await?.chunks(SEALS_MAX) {
                let seals = seals.to_vec();
                let extended = cluster.change_map(Change::ExtendTrail(ExtendTrail { seals }));
                extended.await.map_err(map_failed)?;
            }
        }
        let size = cluster.trail().len() as u64;
        Ok(Sealed { size })
    }

    pub async fn audit_lines(&self, asked: Lines) -> Answer<String> {
        self.require_feature(Feature::AuditLog)?;
        let name = asked.trail.as_deref().unwrap_or(CLUSTER);
        let trail = match event_of(name) {
            Some(event_id) => {
                let trails = self.trails(asked.group, AuditScope::All, |id| id == event_id);
                let trails = trails
                    .await
                    .map_err(|refusal| name_frozen(refusal, event_id))?;
                let trail = trails.into_iter().find(|trail| trail.name == name);
                let stay = self.parts.cluster.map().stay(event_id);
                if trail.is_none() && stay.is_some_and(|it| it.moves > 0 && it.group != asked.group)
                {
                    return Err(has_moved(event_id).into());
                }
                trail
            }
            None if name == CLUSTER => {
                let own = self.parts.cluster.trail();
                if asked.through <= Some(own.len() as u64) {
                    Some(AuditLog::of_cluster(own))
                } else {
                    // This node may be behind, or the trail may end before: the leader knows.
                    let trails = self.trails(ROOT_GROUP, AuditScope::All, |_| true);
                    trails.await?.pop()
                }
            }
            None => {
                return Err(Problem::bad_request(
                    "trail: must be the name of an audit log, as given in a tree head",
                )
                .into());
            }
        };
        let end = asked.after.saturating_add(LINES_MAX);
        let wanted = asked.after..end.min(asked.through.unwrap_or(u64::MAX));
        let lines = move || {
            let lines = wanted.map_while(|at| trail.as_ref()?.line(at as usize));
            lines.map(|line| line.exported()).collect()
        };
        Ok(apart(lines).await?)
    }

    /// Returns the trails that a group keeps, with all that was acknowledged; or the node that can.
    async fn trails(
        &self,
        group: GroupId,
        scope: AuditScope,
        wanted: impl Fn(u64) -> bool,
    ) -> Answer<Vec<AuditLog>> {
        self.check_group(group)?;
        let cluster = &self.parts.cluster;
        let replica = cluster.group(group).ok_or_else(|| self.at_leader(group))?;
        if group == ROOT_GROUP {
            let proof = replica.read_barrier().await;
            proof.map_err(|failure| self.read_failed(ReadFailure::Unproved(failure)))?;
            return Ok(vec![AuditLog::of_cluster(cluster.trail())]);
        }
        let sales = self
            .parts
            .place
            .sales
            .trails(group, scope, |id| wanted(id.0))
            .await;
        let sales = sales.map_err(|failure| self.read_failed(failure))?;
        // A sale in the pause of its move is in neither group.
        let map = cluster.map();
        let mut placed = map
            .stays
            .iter()
            .filter(|(id, stay)| stay.group == group && wanted(**id));
        if placed
            .any(|(id, stay)| stay.moving.is_some() && sales.iter().all(|(sale, _)| sale.0 != *id))
        {
            return Err(no_leader());
        }
        let trails = sales
            .iter()
            .flat_map(|(id, trails)| AuditLog::of_event(id.0, trails));
        Ok(trails.collect())
    }

    /// Fails if an event has changed its group since a map: groups that were asked in turn may both have been without it.
    fn must_not_have_moved(&self, before: &Map) -> Result<(), Problem> {
        let now = self.parts.cluster.map();
        let mut stays = now.stays.iter();
        match stays.find(|(id, stay)| {
            before
                .stay(**id)
                .is_some_and(|it| it.came_by != stay.came_by)
        }) {
            Some((event_id, _)) => Err(has_moved(*event_id)),
            None => Ok(()),
        }
    }

    /// Returns this node's copy of the cluster's trail, once it has so many records.
    async fn cluster_trail(&self, size: u64) -> Result<AuditLog, Problem> {
        let cluster = &self.parts.cluster;
        let mut versions = cluster.map_version();
        let grown = async {
            while (cluster.trail().len() as u64) < size {
                versions.changed().await.ok()?;
            }
            Some(AuditLog::of_cluster(cluster.trail()))
        };
        let grown = timeout(TRAIL_DELAY_MAX, grown).await.ok().flatten();
        let why = || {
            format!("the cluster's audit log has fewer than {size} records on this node. Try again")
        };
        grown.ok_or_else(|| Problem::new(Reason::NotReady, why()))
    }

    /// Returns the signer of checkpoints. The first caller has its key made.
    async fn audit_signer(&self) -> Answer<Signer> {
        let cluster = &self.parts.cluster;
        let internal = |why: String| Problem::new(Reason::Internal, why);
        if cluster.trail().secret().is_none() {
            let secret: [u8; 32] = random().map_err(|error| internal(error.to_string()))?;
            let secret = secret.to_vec().into();
            let put = cluster.change_map(Change::PutAuditKey(PutAuditKey { secret }));
            put.await.map_err(map_failed)?;
        }
        let secret = cluster.trail().secret();
        Ok(Signer::new(&secret.ok_or_else(|| {
            internal("the cluster has no audit key".into())
        })?))
    }

    /// Works with a group's trees on a thread that answers nobody.
    async fn with_trees<T: Send + 'static>(
        &self,
        group: GroupId,
        work: impl FnOnce(&mut Trees) -> T + Send + 'static,
    ) -> Result<T, Problem> {
        let trees = Arc::clone(&self.trees);
        let work = move || {
            let mut trees = trees.lock().unwrap_or_else(PoisonError::into_inner);
            work(trees.entry(group).or_default())
        };
        apart(work).await
    }

    /// Returns the answer of a group's leader. It waits out a change of leader, or a call over all groups would fail
    /// whenever one of them has an election.
    async fn of_leader<T: DeserializeOwned, F: Future<Output = Answer<T>>>(
        &self,
        here: impl Fn() -> F,
        there: (&str, String),
        credentials: &(String, String),
    ) -> Result<T, Problem> {
        let deadline = Instant::now() + LEADER_LIMIT;
        loop {
            match self
                .or_there(here().await, there.clone(), credentials)
                .await
            {
                Err(problem) if problem.is_passing() && Instant::now() < deadline => {}
                answer => return answer,
            }
            sleep(LEADER_PAUSE).await;
        }
    }

    /// Returns this node's answer, or else that of the node which it names, asked with the caller's credentials.
    async fn or_there<T: DeserializeOwned>(
        &self,
        here: Answer<T>,
        (method, path_and_query): (&str, String),
        credentials: &(String, String),
    ) -> Result<T, Problem> {
        let (node, address) = match here {
            Ok(answer) => return Ok(answer),
            Err(Refusal::Problem(problem)) => return Err(problem),
            Err(Refusal::Elsewhere { node, address }) => (node, address),
        };
        let silent = |why: String| {
            Problem::new(Reason::NodeUnreachable, format!("node {node} {why}"))
                .with("node_id", node)
        };
        let hop = Hop {
            method: method.into(),
            path_and_query,
            headers: vec![credentials.clone()],
            body: Bytes::new(),
        };
        let passed = self.outside.forward.send(&address, hop).await;
        let passed = passed.map_err(|failure| silent(failure.to_string()))?;
        let is_answer = passed.status == 200;
        let parts = passed.into_stream().try_collect::<Vec<Bytes>>().await;
        let body = parts
            .map_err(|failure| silent(failure.to_string()))?
            .concat();
        let unreadable = |error| silent(format!("returned an invalid response: {error}"));
        if is_answer {
            serde_json::from_slice(&body).map_err(unreadable)
        } else {
            Err(serde_json::from_slice(&body).map_err(unreadable)?)
        }
    }
}
