//! Carries out a call to an actor on this node, for a peer or for this node itself. `NoLeader` means that the caller
//! should look the actor up again and retry.

use std::sync::Arc;

use bytes::Bytes;
use onsale_actors::calls::reply_channel;
use onsale_actors::codec::answer::{self, Answer, FailureReason};
use onsale_actors::sales::CreateFailure;
use onsale_core::ids::SaleId;
use onsale_log::peer::v1::actor_service_server::{ActorService, ActorServiceServer};
use onsale_log::peer::v1::call_actor_request::Call;
use onsale_log::peer::v1::{CallActorRequest, CallActorResponse, OrganiserQuery};
use onsale_log::v1 as log;
use onsale_log::v1::map_change::Change;
use onsale_log::v1::{Document, SetSaleState};
use onsale_map::{ROOT_GROUP, SaleEntry, SaleState};
use tokio::time::Instant;
use tonic::{Request, Response, Status};

use self::FailureReason::NoLeader;
use super::{MESSAGE_BYTES_MAX, TIMEOUT};
use crate::outages::prove;
use crate::routing::{ClusterRouter, Router as _, read_failed};

pub struct ActorServer(Arc<ClusterRouter>);

impl ActorServer {
    pub fn service(router: Arc<ClusterRouter>) -> ActorServiceServer<ActorServer> {
        ActorServiceServer::new(ActorServer(router)).max_decoding_message_size(MESSAGE_BYTES_MAX)
    }
}

#[tonic::async_trait]
impl ActorService for ActorServer {
    async fn call_actor(&self, request: Request<CallActorRequest>) -> Result<Response<CallActorResponse>, Status> {
        let CallActorRequest { actor_id, call } = request.into_inner();
        let call = call.ok_or_else(|| Status::invalid_argument("call: is missing"))?;
        let (failure, result) = match serve(&self.0, SaleId(actor_id), call).await {
            Ok(result) => (0, result),
            Err(reason) => (reason.into(), Bytes::new()),
        };
        Ok(Response::new(CallActorResponse { failure, result }))
    }
}

pub(super) async fn serve(router: &ClusterRouter, id: SaleId, call: Call) -> Result<Bytes, FailureReason> {
    match call {
        Call::Create(name) => create(router, id, &name).await.map(|()| Bytes::new()),
        Call::Submit(document) => submit(router, id, document).await,
        Call::Query(query) => read(router, id, query).await,
        Call::Layout(_) => {
            let actor = router.assigned_actor(id).ok_or(NoLeader)?;
            actor.layout().await.map_err(|_| NoLeader)
        }
        Call::Customers(call) => router.customers().ok_or(NoLeader)?.serve(id, call).await,
        Call::Account(query) => crate::account::serve_older_peer(router, query).await,
        Call::GroupQuery(query) => Ok(crate::query::serve_peer(router, query).await),
        Call::ConfirmAbsent(_) => confirm_absent(router, id).await.map(|()| Bytes::new()),
    }
}

async fn create(router: &ClusterRouter, id: SaleId, name: &str) -> Result<(), FailureReason> {
    let cluster = router.cluster().ok_or(NoLeader)?;
    let group = cluster.map().organisers.get(&id.0).ok_or(NoLeader)?.group;
    let replica = cluster.group(group).ok_or(NoLeader)?;
    // Repeating the reservation brings the map up to date. An actor that has moved on must not be created again.
    let reserve = SaleEntry::of_organiser(id.0, group, name).to_reserve_change();
    let map = cluster.change_map(Change::ReserveSale(reserve)).await;
    let state = map.map_err(|_| NoLeader)?.actor(id.0).map(|it| it.state);
    if state != Some(SaleState::Reserved) {
        return Ok(());
    }
    match router.sales.create_organiser(&*replica, id, name).await {
        Ok(()) => {}
        Err(CreateFailure::DiskFull) => return Err(FailureReason::DiskFull),
        Err(_) => return Err(NoLeader),
    }
    let open = Change::SetSaleState(SetSaleState { sale_id: id.0, state: log::SaleState::Opened.into() });
    cluster.change_map(open).await.map_err(|_| NoLeader)?;
    Ok(())
}

async fn submit(router: &ClusterRouter, id: SaleId, document: Document) -> Result<Bytes, FailureReason> {
    let actor = router.assigned_actor(id).ok_or(NoLeader)?;
    let deadline = Instant::now() + TIMEOUT;
    let (answers, reply) = reply_channel();
    actor.import(document, answers, deadline);
    let mut packed = Vec::new();
    match reply.wait_until(deadline).await {
        Answer::Failed { reason: NoLeader, .. } => return Err(NoLeader),
        result => answer::encode(0, &result, &mut packed),
    }
    Ok(packed.into())
}

async fn read(router: &ClusterRouter, id: SaleId, query: OrganiserQuery) -> Result<Bytes, FailureReason> {
    let actor = router.assigned_actor(id).ok_or(NoLeader)?;
    if query.needs_leader {
        prove(router, actor.group(), actor.read_barrier()).await.ok_or(NoLeader)?;
    } else if !router.has_caught_up(&actor) {
        return Err(NoLeader);
    }
    let result = actor.read_now(move |host, now_ms| host.answer(query.number, &query.arguments, now_ms));
    result.await.map_err(read_failed)?.map(Bytes::from).ok_or(FailureReason::BadRequest)
}

async fn confirm_absent(router: &ClusterRouter, id: SaleId) -> Result<(), FailureReason> {
    let cluster = router.cluster().ok_or(NoLeader)?;
    let root = cluster.group(ROOT_GROUP).ok_or(NoLeader)?;
    root.read_barrier().await.map_err(|_| NoLeader)?;
    match cluster.map().actor(id.0).map(|entry| entry.state) {
        None | Some(SaleState::Reserved) => Ok(()),
        Some(_) => Err(NoLeader),
    }
}
