//! A partner's feed and statement across events. Any node asks each group's leader for its part, so a node that is cut
//! off fails instead of answering from stale data. `active_events` selects the events of a period in the same way.

mod entries;
mod feed;
mod group_feed;
mod statement;

use std::time::Duration;

use bytes::Bytes;
use futures::FutureExt as _;
use futures::future::BoxFuture;
use onsale_account_proto::{AccountPart, AccountQuery, ActiveEventsQuery};
use onsale_actors::codec::answer::FailureReason::{self, BadRequest, NoLeader};
use onsale_auth::Caller;
use onsale_cluster::Cluster;
use onsale_core::ids::{PartnerId, SaleId};
use onsale_log::peer::v1::CallActorRequest;
use onsale_log::peer::v1::actor_service_client::ActorServiceClient;
use onsale_log::peer::v1::call_actor_request::Call;
use prost::Message as _;
use tokio::time::{Instant, timeout_at};

pub(crate) use self::group_feed::history;
pub use self::statement::partner_sums;
use crate::gateway::boxed;
use crate::routing::Router;

/// How long a read retries a group that has no reachable leader. It outlasts an election.
const RETRY_PERIOD: Duration = Duration::from_secs(5);
const SELECTION_TIMEOUT: Duration = Duration::from_millis(500);
const RETRY_DELAY: Duration = Duration::from_millis(100);

/// A partner's business in all events, or in one organiser's.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Account {
    pub partner: PartnerId,
    pub organiser: Option<String>,
}

#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum AccountError {
    #[error("{field}: {why}")]
    Invalid { field: &'static str, why: String },
    #[error("cannot read all events: {}", .0.as_str_name())]
    Failed(FailureReason),
}

impl Account {
    pub fn of(caller: &Caller) -> Account {
        Account { partner: caller.partner, organiser: caller.organiser.as_deref().map(str::to_owned) }
    }
}

fn started_cluster(router: &dyn Router) -> Result<&Cluster, AccountError> {
    router.cluster().filter(|it| !it.map().groups.is_empty()).ok_or(AccountError::Failed(NoLeader))
}

fn ask_leader(
    router: &dyn Router,
    query: AccountQuery,
    deadline: Instant,
) -> BoxFuture<'_, Result<AccountPart, FailureReason>> {
    let ask = async move {
        let cluster = router.cluster().ok_or(NoLeader)?;
        let leader = cluster.leader(query.group_id).ok_or(NoLeader)?;
        if leader == cluster.node_id() {
            return answer(router, query).await;
        }
        let mut client = ActorServiceClient::new(boxed(cluster.peer(leader).ok_or(NoLeader)?));
        let call = Some(Call::Account(query.encode_to_vec().into()));
        let response = client.call_actor(CallActorRequest { actor_id: 0, call });
        let response = response.boxed().await.map_err(|_| NoLeader)?.into_inner();
        match response.failure {
            0 => AccountPart::decode(response.result).map_err(|_| NoLeader),
            number => Err(FailureReason::try_from(number).unwrap_or(NoLeader)),
        }
    };
    timeout_at(deadline, ask).map(|it| it.unwrap_or(Err(NoLeader))).boxed()
}

/// Asks each group's leader for the events that may have had business in a period, or have a balance with `partner`.
/// This node's own replicas could lack a recent refund. Returns `None` if the caller has to read all events.
pub async fn active_events(
    router: &dyn Router,
    organiser: Option<&str>,
    period_ms: std::ops::Range<u64>,
    partner: Option<PartnerId>,
) -> Option<Vec<SaleId>> {
    let (map, mut calls) = (started_cluster(router).ok()?.map(), Vec::new());
    for &group_id in map.groups.keys() {
        let query = AccountQuery {
            group_id,
            partner_id: partner.map_or(0, |it| it.0),
            active: Some(ActiveEventsQuery {
                organiser: organiser.map(str::to_owned),
                from_ms: period_ms.start,
                until_ms: period_ms.end,
                with_balances: partner.is_some(),
                map_version: map.version,
            }),
            ..AccountQuery::default()
        };
        calls.push(ask_leader(router, query, Instant::now() + SELECTION_TIMEOUT));
    }
    let mut ids = Vec::new();
    for part in futures::future::join_all(calls).await {
        ids.extend(part.ok()?.active_event_ids.into_iter().map(SaleId));
    }
    ids.sort_unstable();
    ids.dedup();
    Some(ids)
}

fn select_active(router: &dyn Router, query: &AccountQuery, active: &ActiveEventsQuery) -> Option<AccountPart> {
    let view = router.timeline().filter(|it| it.map.version >= active.map_version)?;
    let (map, organiser) = (&view.map, active.organiser.as_deref());
    let mut ids = view.during(organiser, active.from_ms..active.until_ms);
    if active.with_balances {
        ids.extend(view.unsettled(organiser, PartnerId(query.partner_id)));
    }
    // Two leaders may disagree on the group of an event that has moved, so each reports it.
    let is_in_group =
        |id: &u64| map.assignments.contains_key(id) || map.sales.get(id).is_some_and(|it| it.group == query.group_id);
    let active_event_ids = ids.iter().map(|id| id.0).filter(is_in_group).collect();
    Some(AccountPart { active_event_ids, ..AccountPart::default() })
}

/// Answers a peer's encoded query.
pub(crate) async fn serve(router: &dyn Router, query: Bytes) -> Result<Bytes, FailureReason> {
    let query = AccountQuery::decode(query).map_err(|_| BadRequest)?;
    Ok(answer(router, query).boxed().await?.encode_to_vec().into())
}

async fn answer(router: &dyn Router, query: AccountQuery) -> Result<AccountPart, FailureReason> {
    let (group, partner) = (query.group_id, PartnerId(query.partner_id));
    let replica = router.cluster().and_then(|it| it.group(group)).ok_or(NoLeader)?;
    let index = replica.read_barrier().await.map_err(|_| NoLeader)?;
    if let Some(active) = &query.active {
        return select_active(router, &query, active).ok_or(NoLeader);
    }
    match query.feed {
        Some(feed) => group_feed::read(router, group, index, partner, feed).await,
        None => statement::read(router, group, partner, query.statement).await,
    }
}
