//! Answers one call of a query from this node's replica of a group, for this node or for a peer.

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use onsale_api::call::Refusal;
use onsale_api::problem::{Problem, Reason};
use onsale_core::ids::SaleId;
use onsale_log::peer::v1::{GroupAnswer, GroupQuery, QueryFreshness};
use onsale_map::GroupId;
use prost::Message as _;
use tokio::time::timeout;

use super::{Failure, PART_BYTES_MAX, Reply};
use crate::outages::prove;
use crate::query_handlers::{AnyQuery, Freshness, Share};
use crate::readable::is_readable;
use crate::routing::Router;

/// How long a read that can do without a quorum waits for one.
const QUORUM_TIMEOUT: Duration = Duration::from_secs(1);

pub(super) async fn answer(
    router: &dyn Router,
    query: Arc<dyn AnyQuery>,
    group: GroupId,
    events: &[SaleId],
    freshness: Freshness,
) -> Result<Reply, Failure> {
    let unavailable = || Failure::Unavailable(None);
    let cluster = router.cluster().ok_or_else(unavailable)?;
    let handler = router.query_handlers().and_then(|it| it.get(query.name())).ok_or_else(unavailable)?;
    let replica = cluster.group(group).ok_or_else(unavailable)?;
    let log_index = match freshness {
        Freshness::Latest => Some(prove(router, group, replica.read_barrier()).await.ok_or_else(unavailable)?),
        Freshness::PreferLatest => {
            timeout(QUORUM_TIMEOUT, prove(router, group, replica.read_barrier())).await.ok().flatten()
        }
        Freshness::Any => None,
    };
    if log_index.is_none() && !is_readable(cluster, group) {
        return Err(unavailable());
    }
    let (map, mut present, mut absent) = (cluster.map(), Vec::new(), Vec::new());
    for &id in events {
        // Handlers also read the event's entry, which this node's map may still lack.
        match router.actor(id).filter(|it| it.group() == group && map.actor(id.0).is_some()) {
            Some(event) => present.push(event),
            None => absent.push(id),
        }
    }
    if present.is_empty() && !absent.is_empty() {
        return Ok(Reply { part: None, absent, skipped: Vec::new() });
    }
    let share = Arc::new(Share::new(group, present, log_index));
    let part = (handler.run)(query, Arc::clone(&share)).await.map_err(classify)?;
    Ok(Reply { part: Some(part), absent, skipped: share.take_skipped() })
}

/// Separates what is wrong with this replica from what is wrong with the query.
fn classify(refusal: Refusal) -> Failure {
    use Reason::{Busy, IndexOff, NoLeader, NodeUnreachable, NotReady};
    match refusal {
        Refusal::Elsewhere { .. } => Failure::Unavailable(None),
        Refusal::Problem(it) if it.is(NoLeader) || it.is(NodeUnreachable) => Failure::Unavailable(None),
        Refusal::Problem(it) if it.is(NotReady) || it.is(Busy) || it.is(IndexOff) => Failure::Unavailable(Some(it)),
        Refusal::Problem(it) => Failure::Refused(it),
    }
}

/// Returns an encoded `GroupAnswer`.
pub(crate) async fn serve_peer(router: &dyn Router, request: GroupQuery) -> Bytes {
    let to_json = |problem: Problem| Bytes::from(serde_json::to_vec(&problem).expect("a problem has only text keys"));
    let answer = match answer_peer(router, request).await {
        Ok(answer) => answer,
        Err(Failure::Refused(problem)) => GroupAnswer { problem: to_json(problem), ..GroupAnswer::default() },
        Err(Failure::Unavailable(cause)) => GroupAnswer {
            is_unavailable: true,
            problem: cause.map(to_json).unwrap_or_default(),
            ..GroupAnswer::default()
        },
    };
    answer.encode_to_vec().into()
}

async fn answer_peer(router: &dyn Router, request: GroupQuery) -> Result<GroupAnswer, Failure> {
    let handlers = router.query_handlers().ok_or(Failure::Unavailable(None))?;
    let _permit = handlers.peer_calls.try_acquire().map_err(|_| {
        Failure::Unavailable(Some(Problem::new(Reason::Busy, "too many reads are waiting. Try again shortly")))
    })?;
    let internal = |error: serde_json::Error| Failure::Refused(Problem::internal(error));
    let handler = handlers.get(&request.name).ok_or(Failure::Unavailable(None))?;
    let query = (handler.decode)(&request.arguments).map_err(internal)?;
    let freshness = match request.freshness() {
        QueryFreshness::Latest | QueryFreshness::Unspecified => Freshness::Latest,
        QueryFreshness::PreferLatest => Freshness::PreferLatest,
        QueryFreshness::Any => Freshness::Any,
    };
    let events = Vec::from_iter(request.event_ids.iter().copied().map(SaleId));
    let reply = answer(router, Arc::clone(&query), request.group_id, &events, freshness).await?;
    let part = reply.part.map(|part| query.part_to_json(part)).transpose().map_err(internal)?;
    if part.as_ref().is_some_and(|json| json.len() > PART_BYTES_MAX) {
        let detail = "the answer is too large to pass between nodes. Ask for fewer events or a shorter period";
        return Err(Failure::Refused(Problem::new(Reason::TooLarge, detail)));
    }
    Ok(GroupAnswer {
        part: part.map(Bytes::from),
        absent_event_ids: reply.absent.iter().map(|id| id.0).collect(),
        skipped_event_ids: reply.skipped.iter().map(|id| id.0).collect(),
        ..GroupAnswer::default()
    })
}
