//! The gRPC service that other nodes call, for Raft messages, snapshots, gossip and forwarded administrative requests.
//!
//! Raft messages arrive on a *lane*: a long-lived stream from one peer that all groups share. `LaneServer` routes each
//! frame to its group's replica. Calls into Raft use `Components::enter` or `spawn`, so that simulations can seed them.

mod feed;
mod receive_snapshot;

use std::sync::{Arc, Weak};

use onsale_log::peer::v1 as pb;
use onsale_log::peer::v1::peer_service_server::PeerService;
use onsale_map::{GroupId, NodeId};
use tokio::sync::mpsc;
use tokio_stream::wrappers::ReceiverStream;
use tonic::{Request, Response, Status, Streaming};

use super::connection::SINGLE_CALL_EPOCH;
use super::fence::Fence;
use super::introduction::FROM_HEADER;
use super::peers::Peers;
use crate::components::Components;
use crate::data_dir::Identity;
use crate::log::Log;
use crate::node::Node;
use crate::node::cross_check::CrossCheck;
use crate::replica::registry::{LeaderReport, Replicas};
use crate::replica::{Replica, TransferRefused};
use crate::root::change::{ChangeOutcome, MapChanger};
use crate::snapshot::SnapshotStore;
use crate::wire::{self, Malformed};

/// The capacity of a lane's response queue, which all groups share.
const RESPONSE_QUEUE_LEN: usize = 256;
const NO_REPLICA: &str = "this node has no replica of the group";

pub(crate) struct PeerServer {
    pub(crate) replicas: Arc<Replicas>,
    pub(crate) components: Components,
    pub(crate) snapshots: SnapshotStore,
    pub(crate) log: Log,
    pub(crate) map_changer: Arc<MapChanger>,
    pub(crate) digest_check: Arc<CrossCheck>,
    pub(crate) fence: Arc<Fence>,
    pub(crate) peers: Arc<Peers>,
    pub(crate) node: Weak<Node>,
}

impl PeerServer {
    fn digests(&self, request: &pb::ListDigestsRequest) -> pb::ListDigestsResponse {
        pb::ListDigestsResponse { groups: self.digest_check.report(&self.replicas, &request.known) }
    }
}

#[tonic::async_trait]
impl PeerService for PeerServer {
    type LaneStream = ReceiverStream<Result<pb::LaneResponse, Status>>;

    async fn lane(&self, request: Request<Streaming<pb::LaneRequest>>) -> Result<Response<Self::LaneStream>, Status> {
        let (responses, receiver) = mpsc::channel(RESPONSE_QUEUE_LEN);
        let from = request.metadata().get(FROM_HEADER);
        let server = LaneServer {
            peer: from.and_then(|from| Identity::parse(from.to_str().ok()?)),
            fence: self.fence.clone(),
            peers: self.peers.clone(),
            replicas: self.replicas.clone(),
            components: self.components.clone(),
            append_streams: feed::AppendStreams::default(),
            responses,
        };
        self.components.spawn(server.run(request.into_inner()));
        Ok(Response::new(ReceiverStream::new(receiver)))
    }

    async fn install_snapshot(
        &self,
        request: Request<Streaming<pb::InstallSnapshotRequest>>,
    ) -> Result<Response<pb::InstallSnapshotResponse>, Status> {
        let (done, outcome) = tokio::sync::oneshot::channel();
        let replicas = self.replicas.clone();
        let snapshots = self.snapshots.clone();
        let stream = request.into_inner();
        // Spawn a task, so that a caller that disconnects cannot cancel an installation halfway.
        self.components.spawn(async move {
            let installed = receive_snapshot::receive(&replicas, &snapshots, stream).await;
            done.send(installed).ok();
        });
        let vote = outcome.await.map_err(|_| shutting_down())??;
        Ok(Response::new(pb::InstallSnapshotResponse { vote: Some(wire::encode_vote(&vote)) }))
    }

    async fn get_clock(&self, _: Request<pb::GetClockRequest>) -> Result<Response<pb::GetClockResponse>, Status> {
        Ok(Response::new(pb::GetClockResponse { wall_ms: self.components.wall.system_ms() }))
    }

    /// Answers a gossip poll with this node's whole status, not only the groups that it leads.
    async fn list_led_groups(
        &self,
        request: Request<pb::ListLedGroupsRequest>,
    ) -> Result<Response<pb::ListLedGroupsResponse>, Status> {
        let peer = request.metadata().get(FROM_HEADER).and_then(|from| Identity::parse(from.to_str().ok()?));
        let digest_request = request.into_inner().digests;
        let electable = self.replicas.electable();
        let groups = self.replicas.led_groups().into_iter().map(LeaderReport::into_proto);
        let node = self.node.upgrade();
        if let (Some(node), Some(peer)) = (&node, peer) {
            node.record_poll_by(peer.node);
        }
        Ok(Response::new(pb::ListLedGroupsResponse {
            groups: groups.collect(),
            erasures: node.as_ref().map_or_else(Vec::new, |node| node.erasures.report()),
            outlook: node.as_ref().map(|node| node.outlook()),
            disk_full: self.log.is_full(),
            catching_up: electable.len() < self.replicas.all().len(),
            highest_log_level: onsale_map::level::HIGHEST,
            allows_migration: node.is_some_and(|node| node.allows_migration()),
            able: Some(pb::Able { groups: electable.into_iter().collect() }),
            clock: Some(pb::GetClockResponse { wall_ms: self.components.wall.system_ms() }),
            digests: digest_request.map(|request| self.digests(&request)),
        }))
    }

    async fn list_digests(
        &self,
        request: Request<pb::ListDigestsRequest>,
    ) -> Result<Response<pb::ListDigestsResponse>, Status> {
        Ok(Response::new(self.digests(request.get_ref())))
    }

    async fn change_map(
        &self,
        request: Request<pb::ChangeMapRequest>,
    ) -> Result<Response<pb::ChangeMapResponse>, Status> {
        use pb::change_map_response::Outcome;
        let proposal = request.into_inner().change.unwrap_or_default();
        let change = proposal.change.ok_or_else(|| Status::invalid_argument("the request contains no change"))?;
        let outcome = match self.map_changer.propose(change, proposal.record).await {
            ChangeOutcome::Applied(map) => Outcome::Version(map.version),
            ChangeOutcome::Rejected(rejection) => Outcome::Rejection(pb::MapRejection::from(rejection) as i32),
            ChangeOutcome::NotLeader { leader } => Outcome::NotLeader(redirect_to(leader)),
            ChangeOutcome::Unknown => Outcome::Unknown(pb::MapUnknown {}),
        };
        Ok(Response::new(pb::ChangeMapResponse { outcome: Some(outcome) }))
    }

    /// Answers the handshake in which nodes exchange their identities.
    async fn meet(&self, request: Request<pb::MeetRequest>) -> Result<Response<pb::MeetResponse>, Status> {
        let node = self.node.upgrade().ok_or_else(shutting_down)?;
        let request = request.into_inner();
        if let Some(expelled) = &request.expelled {
            node.on_expulsion(expelled).await;
        }
        Ok(Response::new(node.handshake_response(&request)))
    }

    /// Runs one step of a standby site's forced takeover.
    async fn take_over(&self, request: Request<pb::TakeOverRequest>) -> Result<Response<pb::TakeOverResponse>, Status> {
        let node = self.node.upgrade().ok_or_else(shutting_down)?;
        let step = node.takeover_step(request.into_inner().step);
        self.components.enter(step).await.map(Response::new).map_err(Status::aborted)
    }

    /// Readmits a node that has lost its data directory.
    async fn replace_node(
        &self,
        request: Request<pb::ReplaceNodeRequest>,
    ) -> Result<Response<pb::ReplaceNodeResponse>, Status> {
        use pb::replace_node_response::Outcome;
        let node = self.node.upgrade().ok_or_else(shutting_down)?;
        let request = request.into_inner();
        let address = Some(request.peer_address.as_str()).filter(|address| !address.is_empty());
        let outcome = if node.leads_root() {
            let replacing = node.replace_as_leader(request.node_id, address);
            match self.components.enter(replacing).await {
                Ok(()) => Outcome::Begun(pb::Begun {}),
                Err(reason) => Outcome::Refused(reason),
            }
        } else {
            Outcome::NotLeader(pb::NotLeader::default())
        };
        Ok(Response::new(pb::ReplaceNodeResponse { outcome: Some(outcome) }))
    }

    /// Transfers the leadership of a group to another node.
    async fn hand_over(&self, request: Request<pb::HandOverRequest>) -> Result<Response<pb::HandOverResponse>, Status> {
        use pb::hand_over_response::Outcome;
        let request = request.into_inner();
        let replica = self.replicas.get(request.group_id).ok_or_else(|| Status::not_found(NO_REPLICA))?;
        let outcome = match self.components.enter(replica.transfer_to(request.to)).await {
            Ok(()) => Outcome::Begun(pb::Begun {}),
            Err(TransferRefused::NotLeader { leader }) => Outcome::NotLeader(redirect_to(leader)),
            Err(error) => Outcome::Refused(error.to_string()),
        };
        Ok(Response::new(pb::HandOverResponse { outcome: Some(outcome) }))
    }
}

/// The protocol uses node 0 for an unknown leader.
fn redirect_to(leader: Option<NodeId>) -> pb::NotLeader {
    pb::NotLeader { leader: leader.unwrap_or(0) }
}

pub(crate) fn shutting_down() -> Status {
    Status::unavailable("the node is shutting down")
}

/// Serves one lane of one peer until its connection ends.
struct LaneServer {
    peer: Option<Identity>,
    fence: Arc<Fence>,
    peers: Arc<Peers>,
    replicas: Arc<Replicas>,
    components: Components,
    append_streams: feed::AppendStreams,
    responses: mpsc::Sender<Result<pb::LaneResponse, Status>>,
}

impl LaneServer {
    async fn run(mut self, mut frames: Streaming<pb::LaneRequest>) {
        let _inbound_guard = self.peer.map(|peer| self.peers.track_inbound(peer.node));
        let liveness = self.peer.map(|peer| self.peers.liveness(peer.node));
        while let Ok(Some(frame)) = frames.message().await {
            // A peer's identity is checked when its lane opens, but it may have been expelled since.
            if self.peer.is_some_and(|peer| self.fence.is_expelled(peer)) {
                return;
            }
            if let Some(liveness) = &liveness {
                liveness.mark_heard();
            }
            let id = FrameId { group: frame.group_id, epoch: frame.stream_epoch, request_id: frame.request_id };
            let result = match frame.request {
                Some(pb::lane_request::Request::Append(append)) if id.epoch != SINGLE_CALL_EPOCH => {
                    self.push_append(id, append).await
                }
                Some(request) => {
                    self.spawn_call(id, request);
                    Ok(())
                }
                None => Err(Malformed("the frame has no request")),
            };
            if let Err(malformed) = result {
                tracing::warn!(%malformed, "closing a peer's replication stream");
                return;
            }
        }
    }

    async fn push_append(&mut self, id: FrameId, append: pb::AppendRequest) -> Result<(), Malformed> {
        let append = wire::decode_append(append)?;
        if self.append_streams.needs_new_stream(id) {
            let Some(replica) = self.replicas.get(id.group) else {
                // If the lane has closed, reading the next frame fails.
                self.responses.send(Ok(id.response(refused(NO_REPLICA)))).await.ok();
                return Ok(());
            };
            let responses = self.responses.clone();
            self.append_streams.open(id, replica, &self.components, responses);
        }
        self.append_streams.push(id, append)
    }

    /// Handles a request that belongs to no stream. These are few, so each gets its own task.
    fn spawn_call(&self, id: FrameId, request: pb::lane_request::Request) {
        let replica = self.replicas.get(id.group);
        let responses = self.responses.clone();
        self.components.spawn(async move {
            let response = match replica {
                Some(replica) => handle_call(replica.as_ref(), request).await.unwrap_or_else(refused),
                None => refused(NO_REPLICA),
            };
            // The lane may have closed in the meantime.
            responses.send(Ok(id.response(response))).await.ok();
        });
    }
}

/// The fields that a response copies from its request.
#[derive(Clone, Copy)]
struct FrameId {
    group: GroupId,
    /// Identifies a pipelined append stream, unless it is `SINGLE_CALL_EPOCH`.
    epoch: u64,
    request_id: u64,
}

impl FrameId {
    fn response(self, response: pb::lane_response::Response) -> pb::LaneResponse {
        pb::LaneResponse {
            group_id: self.group,
            stream_epoch: self.epoch,
            request_id: self.request_id,
            response: Some(response),
        }
    }
}

fn refused(reason: impl ToString) -> pb::lane_response::Response {
    pb::lane_response::Response::Refused(reason.to_string())
}

async fn handle_call(
    replica: &dyn Replica,
    request: pb::lane_request::Request,
) -> Result<pb::lane_response::Response, String> {
    use pb::lane_request::Request;
    use pb::lane_response::Response;
    let describe = |malformed: Malformed| malformed.to_string();
    match request {
        Request::Append(append) => {
            let append = wire::decode_append(append).map_err(describe)?;
            let appended = replica.append(append).await?;
            Ok(Response::Append(wire::encode_append_result(appended)))
        }
        Request::Vote(request) => {
            let request = wire::decode_ballot(request).map_err(describe)?;
            let response = replica.vote(request).await?;
            Ok(Response::Vote(wire::encode_ballot_result(&response)))
        }
        Request::PreVote(request) => {
            let request = wire::decode_ballot(request).map_err(describe)?;
            let response = replica.pre_vote(request).await?;
            Ok(Response::PreVote(wire::encode_ballot_result(&response)))
        }
        Request::TransferLeader(transfer) => {
            let from = wire::decode_vote(transfer.from).map_err(describe)?;
            let last = transfer.last_log_id.map(wire::decode_log_id);
            let refusal = replica.accept_transfer(from, transfer.to, last).await?.err();
            Ok(Response::TransferLeader(pb::TransferLeaderResponse {
                accepted: refusal.is_none(),
                why: refusal.unwrap_or_default(),
            }))
        }
    }
}
