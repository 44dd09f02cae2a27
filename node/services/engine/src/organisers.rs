//! Creates, commands and reads organiser actors from any node, whether or not it has a replica.
//!
//! An organiser is created on first use: it is reserved in the cluster map, and its group's leader then creates the
//! actor and marks it as opened. Every step is idempotent, so the next use completes an interrupted creation.

mod server;

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use futures::FutureExt as _;
use futures::future::{BoxFuture, select_ok};
use onsale_actors::calls::Calls;
use onsale_actors::codec::answer::{self, Answer, FailureReason};
use onsale_actors::codec::{document, record};
use onsale_cluster::{Cluster, author};
use onsale_core::ids::{IdempotencyKey, SaleId};
use onsale_core::stored::Stored as _;
use onsale_domain::command::{Request, Service};
use onsale_domain::sale::organiser::{NumberedQuery, Organiser};
use onsale_log::peer::v1::actor_service_client::ActorServiceClient;
use onsale_log::peer::v1::call_actor_request::Call;
use onsale_log::peer::v1::{CallActorRequest, OrganiserQuery};
use onsale_log::v1::Document;
use onsale_log::v1::map_change::Change;
use onsale_map::{GroupId, Map, NodeId, ROOT_GROUP, SaleEntry, SaleState};
use tokio::time::{Instant, sleep, timeout, timeout_at};

pub use self::server::ActorServer;
use crate::gateway::{Gateway, boxed};
use crate::outages::is_actor_down;
pub use crate::query_handlers::Freshness;
use crate::routing::{ClusterRouter, Router as _};

/// Long enough to outlast an election or a move.
const TIMEOUT: Duration = Duration::from_secs(10);
/// How much longer to wait for the answer to the last attempt.
const ANSWER_GRACE: Duration = Duration::from_secs(2);
/// How long a read that can do without the leader waits for it, and then for any replica.
const LEADER_TIMEOUT: Duration = Duration::from_secs(1);
const REPLICA_TIMEOUT: Duration = Duration::from_secs(7);
/// How long it retries while every replica refuses, as they do during a move's pause.
const REPLICA_RETRIES: Duration = Duration::from_secs(2);
const RETRY_DELAY: Duration = Duration::from_millis(25);
const MESSAGE_BYTES_MAX: usize = 64 << 20;

/// The other node did not answer, so the call may have taken effect.
const UNANSWERED: FailureReason = FailureReason::Unspecified;

/// A client of all organisers. Cheap to clone.
#[derive(Clone)]
pub struct Organisers {
    router: Arc<ClusterRouter>,
    gateway: Gateway,
}

impl Organisers {
    pub fn new(router: Arc<ClusterRouter>, gateway: Gateway) -> Organisers {
        Organisers { router, gateway }
    }

    /// Returns the ID of an organiser's actor, after creating it if necessary.
    pub async fn ensure(&self, name: &str) -> Result<SaleId, FailureReason> {
        let id = SaleId::of_organiser(name);
        // The audit log records the request that needs the actor, not its creation.
        author::scope(None, retry(&self.router, id, || self.create(id, name))).boxed().await?;
        Ok(id)
    }

    async fn create(&self, id: SaleId, name: &str) -> Result<(), FailureReason> {
        let cluster = self.cluster()?;
        if exists(&cluster.map(), id, name)? {
            return Ok(());
        }
        if cluster.map().actor(id.0).is_none() {
            let group = emptiest_group(cluster).ok_or(FailureReason::NoLeader)?;
            let reserve = SaleEntry::of_organiser(id.0, group, name).to_reserve_change();
            // If another node reserves it first, the next attempt finds that entry.
            let reserved = cluster.change_map(Change::ReserveSale(reserve)).await;
            reserved.map_err(|_| FailureReason::NoLeader)?;
        }
        self.call_leader(id, Call::Create(name.to_owned())).await?;
        // Reads on this node rely on its own map.
        while !exists(&cluster.map(), id, name)? {
            sleep(RETRY_DELAY).await;
        }
        Ok(())
    }

    /// Runs a command of any length on an organiser or an event, on behalf of the current task's author.
    pub async fn submit(&self, id: SaleId, key: IdempotencyKey, command: Service) -> Answer {
        let request = Request { key, ..crate::input::node_request(command) };
        let principal = author::audit_record(self.router.log_level());
        let mut bytes = Vec::new();
        let record = match (record::encode(&request, &mut bytes), &principal) {
            (Ok(()), Some(principal)) => record::with_principal(&bytes, principal),
            (Ok(()), None) => Some(bytes),
            (Err(_), _) => None,
        };
        if let Some(record) = record {
            let deadline = Instant::now() + TIMEOUT;
            let (calls, reply) = Calls::one(record.into(), deadline);
            self.gateway.submit(id, calls, None);
            return reply.wait_until(deadline + ANSWER_GRACE).await;
        }
        let Ok(mut document) = document::to_proto(&request) else {
            return failed(FailureReason::BadRequest);
        };
        document.principal = principal.unwrap_or_default();
        self.submit_document(id, document).boxed().await
    }

    async fn submit_document(&self, id: SaleId, document: Document) -> Answer {
        let deadline = Instant::now() + TIMEOUT;
        loop {
            let call = self.call_leader(id, Call::Submit(document.clone()));
            match timeout(TIMEOUT + ANSWER_GRACE, call).await {
                Ok(Ok(packed)) => return answer::decode(&packed).next().map_or(Answer::Unknown, |(_, it, _)| it),
                Ok(Err(UNANSWERED)) | Err(_) => return Answer::Unknown,
                Ok(Err(FailureReason::NoLeader)) if Instant::now() < deadline => sleep(RETRY_DELAY).await,
                Ok(Err(reason)) => return failed(reason),
            }
        }
    }

    /// Reads an event's packed layout from its leader.
    pub async fn layout(&self, event: SaleId) -> Result<Bytes, FailureReason> {
        retry(&self.router, event, || self.call_leader(event, Call::Layout(true))).await
    }

    /// Reads an organiser. One that does not exist yet answers as an empty one.
    pub async fn query<Q: NumberedQuery>(
        &self,
        name: &str,
        query: &Q,
        freshness: Freshness,
    ) -> Result<Q::Output, FailureReason> {
        let encoded = OrganiserQuery { number: Q::NUMBER, arguments: query.to_bytes().into(), needs_leader: true };
        match self.read(name, encoded, freshness).boxed().await? {
            Some(bytes) => Q::Output::from_bytes(&bytes).ok_or(FailureReason::BadRequest),
            None => Ok(query.run(&Organiser::new(name))),
        }
    }

    async fn read(
        &self,
        name: &str,
        mut query: OrganiserQuery,
        freshness: Freshness,
    ) -> Result<Option<Bytes>, FailureReason> {
        let id = SaleId::of_organiser(name);
        if freshness == Freshness::Latest {
            return retry(&self.router, id, || self.read_latest(id, name, &query)).await;
        }
        if !exists(&self.cluster()?.map(), id, name)? {
            return Ok(None);
        }
        if freshness == Freshness::PreferLatest
            && let Ok(Ok(result)) = timeout(LEADER_TIMEOUT, self.read_latest(id, name, &query)).await
        {
            return Ok(result);
        }
        query.needs_leader = false;
        let started = Instant::now();
        loop {
            let read = timeout_at(started + REPLICA_TIMEOUT, self.read_any(id, &query));
            match read.await {
                Ok(Err(FailureReason::NoLeader | UNANSWERED)) | Err(_) => {}
                Ok(result) => return result.map(Some),
            }
            if started.elapsed() > REPLICA_RETRIES || is_actor_down(&*self.router, id) {
                return Err(FailureReason::NoLeader);
            }
            sleep(RETRY_DELAY).await;
        }
    }

    async fn read_latest(
        &self,
        id: SaleId,
        name: &str,
        query: &OrganiserQuery,
    ) -> Result<Option<Bytes>, FailureReason> {
        let cluster = self.cluster()?;
        if exists(&cluster.map(), id, name)? {
            return self.call_leader(id, Call::Query(query.clone())).await.map(Some);
        }
        // This node's map may lag.
        let leader = cluster.leader(ROOT_GROUP).ok_or(FailureReason::NoLeader)?;
        self.call(leader, id, Call::ConfirmAbsent(true)).await?;
        Ok(None)
    }

    async fn read_any(&self, id: SaleId, query: &OrganiserQuery) -> Result<Bytes, FailureReason> {
        let (cluster, group) = (self.cluster()?, self.group(id)?);
        let ask = |node| self.call(node, id, Call::Query(query.clone()));
        let local = ask(cluster.node_id()).await;
        let placement = cluster.map().groups.get(&group).cloned();
        let nodes = placement.map(|it| it.replicas).unwrap_or_default();
        if local.is_ok() || nodes.is_empty() {
            return local;
        }
        Ok(select_ok(nodes.into_iter().map(ask)).await?.0)
    }

    pub(crate) async fn call_leader(&self, id: SaleId, call: Call) -> Result<Bytes, FailureReason> {
        let leader = self.cluster()?.leader(self.group(id)?);
        self.call(leader.ok_or(FailureReason::NoLeader)?, id, call).await
    }

    /// Boxed, so that both ends of the call are compiled here, and not in each crate that awaits it.
    fn call(&self, node: NodeId, id: SaleId, call: Call) -> BoxFuture<'_, Result<Bytes, FailureReason>> {
        Box::pin(async move {
            let cluster = self.cluster()?;
            if node == cluster.node_id() {
                return server::serve(&self.router, id, call).await;
            }
            let channel = boxed(cluster.peer(node).ok_or(FailureReason::NoLeader)?);
            let mut client = ActorServiceClient::new(channel).max_decoding_message_size(MESSAGE_BYTES_MAX);
            let request = CallActorRequest { actor_id: id.0, call: Some(call) };
            let response = client.call_actor(request).await.map_err(|_| UNANSWERED)?.into_inner();
            match response.failure {
                0 => Ok(response.result),
                number => Err(FailureReason::try_from(number).unwrap_or(UNANSWERED)),
            }
        })
    }

    fn cluster(&self) -> Result<&Cluster, FailureReason> {
        self.router.cluster().ok_or(FailureReason::NoLeader)
    }

    fn group(&self, id: SaleId) -> Result<GroupId, FailureReason> {
        let map = self.cluster()?.map();
        Ok(map.actor(id.0).ok_or(FailureReason::UnknownEvent)?.group)
    }
}

/// Returns whether the organiser has been created. IDs are hashes, so it refuses the actor of another name.
fn exists(map: &Map, id: SaleId, name: &str) -> Result<bool, FailureReason> {
    match map.organisers.get(&id.0) {
        Some(entry) if entry.organiser != name => Err(FailureReason::Forbidden),
        entry => Ok(entry.is_some_and(|it| it.state != SaleState::Reserved)),
    }
}

/// Returns the group with the fewest actors among those with a leader. A tie goes to the last.
fn emptiest_group(cluster: &Cluster) -> Option<GroupId> {
    let map = cluster.map();
    let groups = map.groups.keys().rev().copied();
    let led = groups.filter(|group| cluster.leader(*group).is_some());
    led.min_by_key(|group| map.actors().filter(|it| it.group == *group).count())
}

/// Repeats an idempotent call while its node is unavailable, unless the actor's group is down.
async fn retry<T, F>(router: &ClusterRouter, actor: SaleId, attempt: impl Fn() -> F) -> Result<T, FailureReason>
where
    F: Future<Output = Result<T, FailureReason>>,
{
    let attempts = async move {
        loop {
            // A node that was cut off must not use up all the time.
            match timeout(TIMEOUT / 2, attempt()).await {
                Ok(Err(FailureReason::NoLeader | UNANSWERED)) | Err(_) => {}
                Ok(result) => return result,
            }
            if is_actor_down(router, actor) {
                return Err(FailureReason::NoLeader);
            }
            sleep(RETRY_DELAY).await;
        }
    };
    timeout(TIMEOUT, attempts).await.unwrap_or(Err(FailureReason::NoLeader))
}

fn failed(reason: FailureReason) -> Answer {
    Answer::Failed { reason, retry_after_ms: 0 }
}
