//! Gets one group's answer from one of its replicas: this node's if it will do, or else a peer's.
//!
//! A replica that refuses is followed by the next at once. One that is silent is joined by the next after a while, and
//! the first answer counts, because a slow replica looks like one that is cut off.

use std::collections::{BTreeSet, VecDeque};
use std::sync::Arc;
use std::time::Duration;

use futures::StreamExt as _;
use futures::future::BoxFuture;
use futures::stream::FuturesUnordered;
use onsale_actors::codec::answer::FailureReason;
use onsale_api::problem::Problem;
use onsale_cluster::Cluster;
use onsale_core::ids::SaleId;
use onsale_log::peer::v1::actor_service_client::ActorServiceClient;
use onsale_log::peer::v1::call_actor_request::Call;
use onsale_log::peer::v1::{CallActorRequest, CallActorResponse, GroupAnswer, GroupQuery, QueryFreshness};
use onsale_map::{GroupId, NodeId};
use prost::Message as _;
use tokio::time::{Instant, sleep, timeout, timeout_at};
use tonic::Code;

use super::{Failure, Gaps, PART_BYTES_MAX, RETRY_DELAY, Reply, serve};
use crate::gateway::boxed;
use crate::query_handlers::{AnyQuery, Freshness};
use crate::routing::Router;

/// How long a replica may be silent before the next is asked too.
const HEDGE_DELAY: Duration = Duration::from_secs(1);
/// How many peers are asked before this node's stale replica. Each silent one costs `HEDGE_DELAY`.
const PEERS_BEFORE_STALE: usize = 2;
/// Leaves room for the lists of events beside the part.
const MESSAGE_BYTES_MAX: usize = PART_BYTES_MAX + (1 << 20);

#[derive(Clone)]
pub(super) struct GroupCall<'a> {
    pub router: &'a dyn Router,
    pub query: Arc<dyn AnyQuery>,
    pub freshness: Freshness,
    pub gaps: Gaps,
    pub deadline: Instant,
    pub retry_period: Duration,
}

pub(super) struct Outcome {
    pub group: GroupId,
    pub events: Vec<SaleId>,
    pub result: Result<Reply, Failure>,
}

/// The result of asking one node.
enum Attempt {
    Finished(Result<Reply, Failure>),
    /// The node runs release 0.4, which cannot answer this query.
    TooOld,
}

impl<'a> GroupCall<'a> {
    pub fn run(self, group: GroupId, events: Vec<SaleId>) -> BoxFuture<'a, Outcome> {
        Box::pin(async move {
            let result = timeout_at(self.deadline, self.ask_replicas(group, &events)).await;
            Outcome { group, events, result: result.unwrap_or(Err(Failure::Unavailable(None))) }
        })
    }

    async fn ask_replicas(&self, group: GroupId, events: &[SaleId]) -> Result<Reply, Failure> {
        let cluster = self.router.cluster().ok_or(Failure::Unavailable(None))?;
        let (mut freshness, mut cause, mut give_up_at) = (self.freshness, None, None);
        let mut waiting = candidates(cluster, group, freshness);
        let (mut running, mut busy) = (FuturesUnordered::new(), BTreeSet::new());
        loop {
            while let Some(node) = waiting.pop_front() {
                if busy.insert(node) {
                    running.push(self.attempt(cluster, node, group, events, freshness));
                    break;
                }
            }
            if running.is_empty() {
                if has_moved(cluster, group, events) {
                    return Ok(Reply { part: None, absent: events.to_vec(), skipped: Vec::new() });
                }
                let now = Instant::now();
                let is_futile = self.gaps == Gaps::Reported && is_hopeless(cluster, group);
                if is_futile || now >= *give_up_at.get_or_insert(now + self.retry_period) {
                    return Err(Failure::Unavailable(cause));
                }
                sleep(RETRY_DELAY).await;
                waiting = candidates(cluster, group, freshness);
                continue;
            }
            // A local read that needs no quorum is never cut off, so a second replica would only repeat its work.
            let finished = if freshness != Freshness::Latest && busy.contains(&cluster.node_id()) {
                running.next().await
            } else {
                timeout(HEDGE_DELAY, running.next()).await.ok().flatten()
            };
            let Some((node, attempt)) = finished else {
                // A silent leader may have been replaced by a node that has refused before.
                if waiting.is_empty() {
                    waiting = candidates(cluster, group, freshness);
                }
                continue;
            };
            busy.remove(&node);
            match attempt {
                Attempt::Finished(Err(Failure::Unavailable(reason))) => cause = reason.or(cause),
                Attempt::Finished(result) => return result,
                // During a rolling upgrade, an upgraded follower is the best that there is.
                Attempt::TooOld if freshness == Freshness::Latest && cluster.leader(group) == Some(node) => {
                    freshness = Freshness::PreferLatest;
                    waiting = candidates(cluster, group, freshness);
                }
                Attempt::TooOld => {}
            }
        }
    }

    fn attempt<'b>(
        &'b self,
        cluster: &'b Cluster,
        node: NodeId,
        group: GroupId,
        events: &'b [SaleId],
        freshness: Freshness,
    ) -> BoxFuture<'b, (NodeId, Attempt)> {
        Box::pin(async move {
            if node == cluster.node_id() {
                let result = serve::answer(self.router, Arc::clone(&self.query), group, events, freshness).await;
                return (node, Attempt::Finished(result));
            }
            (node, self.ask_peer(cluster, node, group, events, freshness).await)
        })
    }

    async fn ask_peer(
        &self,
        cluster: &Cluster,
        node: NodeId,
        group: GroupId,
        events: &[SaleId],
        freshness: Freshness,
    ) -> Attempt {
        let arguments = match self.query.to_json() {
            Ok(arguments) => arguments.into(),
            Err(error) => return Attempt::Finished(Err(Failure::Refused(Problem::internal(error)))),
        };
        let freshness = match freshness {
            Freshness::Latest => QueryFreshness::Latest,
            Freshness::PreferLatest => QueryFreshness::PreferLatest,
            Freshness::Any => QueryFreshness::Any,
        };
        let request = GroupQuery {
            name: self.query.name().into(),
            arguments,
            group_id: group,
            event_ids: events.iter().map(|id| id.0).collect(),
            freshness: freshness.into(),
        };
        match send(cluster, node, Call::GroupQuery(request)).await {
            Ok(response) => return Attempt::Finished(self.read_answer(response)),
            // Release 0.4 sees a request without a call.
            Err(Code::InvalidArgument) => {}
            Err(_) => return Attempt::Finished(Err(Failure::Unavailable(None))),
        }
        let Some(call) = self.query.to_older_call(group, events) else {
            return Attempt::TooOld;
        };
        let response = send(cluster, node, call).await.map_err(|_| Failure::Unavailable(None));
        Attempt::Finished(response.and_then(|it| self.read_older_answer(it)))
    }

    fn read_answer(&self, response: CallActorResponse) -> Result<Reply, Failure> {
        let answer = GroupAnswer::decode(response.result).map_err(|_| Failure::Unavailable(None))?;
        let problem = serde_json::from_slice::<Problem>(&answer.problem).ok();
        if answer.is_unavailable || response.failure != 0 {
            return Err(Failure::Unavailable(problem));
        } else if !answer.problem.is_empty() {
            return Err(problem.map_or(Failure::Unavailable(None), Failure::Refused));
        }
        let part = answer.part.map(|json| self.query.part_from_json(&json)).transpose();
        Ok(Reply {
            part: part.map_err(|error| Failure::Refused(Problem::internal(error)))?,
            absent: answer.absent_event_ids.into_iter().map(SaleId).collect(),
            skipped: answer.skipped_event_ids.into_iter().map(SaleId).collect(),
        })
    }

    fn read_older_answer(&self, response: CallActorResponse) -> Result<Reply, Failure> {
        if response.failure == i32::from(FailureReason::SaleFrozen) {
            return Err(Failure::Refused(Problem::failed(FailureReason::SaleFrozen, 0)));
        } else if response.failure != 0 {
            return Err(Failure::Unavailable(None));
        }
        let part = self.query.part_from_older(response.result).ok_or(Failure::Unavailable(None))?;
        Ok(Reply { part: Some(part), absent: Vec::new(), skipped: Vec::new() })
    }
}

fn send(cluster: &Cluster, node: NodeId, call: Call) -> BoxFuture<'_, Result<CallActorResponse, Code>> {
    Box::pin(async move {
        let channel = boxed(cluster.peer(node).ok_or(Code::Unavailable)?);
        let mut client = ActorServiceClient::new(channel).max_decoding_message_size(MESSAGE_BYTES_MAX);
        let response = client.call_actor(CallActorRequest { actor_id: 0, call: Some(call) }).await;
        response.map(tonic::Response::into_inner).map_err(|status| status.code())
    })
}

/// Lists the nodes to ask, the best first. This node's idea of the leader may be wrong, so all replicas follow.
fn candidates(cluster: &Cluster, group: GroupId, freshness: Freshness) -> VecDeque<NodeId> {
    let (here, leader) = (cluster.group(group).map(|_| cluster.node_id()), cluster.leader(group));
    let first = if freshness == Freshness::Any { [here, leader] } else { [leader, here] };
    let (map, mut nodes) = (cluster.map(), VecDeque::new());
    let replicas = map.groups.get(&group).into_iter().flat_map(|it| it.replicas.iter().copied());
    for node in first.into_iter().flatten().chain(replicas) {
        if !nodes.contains(&node) {
            nodes.push_back(node);
        }
    }
    // A replica that has long been without a leader answers only if its peers do not.
    if cluster.is_stale(group) {
        nodes.retain(|node| *node != cluster.node_id());
        nodes.insert(nodes.len().min(PEERS_BEFORE_STALE), cluster.node_id());
    }
    nodes
}

/// Returns whether a group is down, or has long failed to elect a leader although its nodes run.
fn is_hopeless(cluster: &Cluster, group: GroupId) -> bool {
    cluster.is_down(group) || (cluster.is_stale(group) && cluster.leader(group).is_none())
}

fn has_moved(cluster: &Cluster, group: GroupId, events: &[SaleId]) -> bool {
    let map = cluster.map();
    events.iter().any(|id| map.actor(id.0).is_none_or(|it| it.group != group))
}
