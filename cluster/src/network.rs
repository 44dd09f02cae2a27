//! Implements openraft's network traits on *lanes*: long-lived bidirectional gRPC streams that all groups share.
//!
//! Each peer has a *log* lane for pipelined appends, and a *control* lane for votes, heartbeats and leadership
//! transfers, so that a congested log lane cannot cause an election. Each snapshot uses its own connection.
//!
//! Under load, appends are *paced*: one follower that the quorum does not need, the *spare*, gets fewer and larger
//! ones.

pub(crate) mod connection;
pub(crate) mod date;
pub(crate) mod dialer;
pub(crate) mod fence;
pub(crate) mod guard;
pub(crate) mod heartbeat_acks;
pub(crate) mod incoming;
pub(crate) mod introduction;
pub(crate) mod lane;
pub(crate) mod liveness;
mod pace;
pub(crate) mod peers;
pub(crate) mod pipeline;
pub(crate) mod rivals;
pub(crate) mod secret;
pub(crate) mod send_snapshot;
pub(crate) mod server;

use std::marker::PhantomData;
use std::sync::Arc;

use connection::LaneError;
use futures::future::BoxFuture;
use futures::stream::{BoxStream, Stream, StreamExt};
use heartbeat_acks::HeartbeatAcks;
use onsale_log::peer::v1 as pb;
use onsale_log::peer::v1::lane_request::Request;
use onsale_log::peer::v1::lane_response::Response;
use onsale_map::{GroupId, NodeId, ROOT_GROUP};
use openraft::AsyncRuntime;
use openraft::errors::{NetworkError, RPCError, ReplicationClosed, StreamingError, Unreachable};
use openraft::network::{Backoff, RPCOption, RaftNetworkFactory, RaftNetworkV2};
use openraft::raft::{
    AppendEntriesRequest, AppendError, AppendResult as RaftAppendResult, SnapshotResponse, TransferLeaderRequest,
    VoteRequest, VoteResponse,
};
use pace::{Acknowledged, Paced, SpareFollower};
use peers::{PeerLink, Peers};
use rivals::Rivals;

use crate::data_dir::Identity;
use crate::metrics::GroupMetrics;
use crate::snapshot::SnapshotFile;
use crate::types::{LogId, Peer, Types, Vote};
use crate::wire::{self, Append, AppendRefused, AppendResult, Ballot};

type Snapshot = openraft::Snapshot<crate::types::CommittedLeaderId, crate::types::Membership, SnapshotFile>;
type RpcResult<T, R> = Result<T, RPCError<Types<R>>>;

/// Creates the clients for one group's remote replicas.
pub(crate) struct Network<R> {
    group: GroupId,
    rivals: Arc<Rivals>,
    spare: SpareFollower,
    acks: Arc<HeartbeatAcks>,
    peers: Arc<Peers>,
    metrics: GroupMetrics,
    runtime: PhantomData<fn() -> R>,
}

impl<R> Network<R> {
    pub(crate) fn new(
        group: GroupId,
        peers: Arc<Peers>,
        metrics: GroupMetrics,
        acks: Arc<HeartbeatAcks>,
        rivals: Arc<Rivals>,
        is_always_busy: bool,
    ) -> Self {
        Network { group, spare: SpareFollower::new(is_always_busy), acks, rivals, peers, metrics, runtime: PhantomData }
    }

    fn client(&self, target: NodeId, peer: &Peer, kind: Kind) -> Client<R> {
        let id = Identity { node: target, incarnation: peer.incarnation };
        Client {
            group: self.group,
            target,
            kind,
            spare: self.spare.clone(),
            acks: self.acks.clone(),
            rivals: self.rivals.clone(),
            link: self.peers.link(id, &peer.address),
            peers: self.peers.clone(),
            metrics: self.metrics.clone(),
            runtime: PhantomData,
        }
    }
}

impl<R: AsyncRuntime> RaftNetworkFactory<Types<R>> for Network<R> {
    type Network = Client<R>;

    async fn new_client(&mut self, target: NodeId, peer: &Peer) -> Client<R> {
        self.client(target, peer, Kind::Replication)
    }

    async fn new_heartbeat_client(&mut self, target: NodeId, peer: &Peer) -> Client<R> {
        self.client(target, peer, Kind::Heartbeat)
    }
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Kind {
    Replication,
    /// Sends single appends on the control lane, so they never queue behind entries.
    Heartbeat,
}

pub(crate) struct Client<R> {
    group: GroupId,
    rivals: Arc<Rivals>,
    target: NodeId,
    kind: Kind,
    spare: SpareFollower,
    acks: Arc<HeartbeatAcks>,
    link: Arc<PeerLink>,
    peers: Arc<Peers>,
    metrics: GroupMetrics,
    runtime: PhantomData<fn() -> R>,
}

impl<R: AsyncRuntime> Client<R> {
    async fn call(&self, request: Request) -> RpcResult<Response, R> {
        let connection = self.link.control.connection().await.map_err(rpc_error)?;
        connection.call(self.group, request).await.map_err(rpc_error)
    }

    async fn append(&self, request: Append) -> RpcResult<AppendResult, R> {
        match self.call(Request::Append(wire::encode_append(request))).await? {
            Response::Append(response) => wire::decode_append_result(response).map_err(network_error),
            _ => Err(network_error(wire::Malformed("unexpected response to an append request"))),
        }
    }

    async fn heartbeat(&self, request: Append) -> RpcResult<AppendResult, R> {
        let (term, number) = (request.vote.leader_id.term, self.acks.next_number());
        let response = self.append(request).await?;
        // Even a log conflict shows that the follower accepts this leader, which is all that a read needs.
        if !matches!(response, Err(AppendRefused::HigherVote(_))) {
            self.acks.record(self.target, term, number);
        }
        Ok(response)
    }

    async fn request_vote(
        &self,
        request: VoteRequest<Types<R>>,
        wrap: fn(pb::VoteRequest) -> Request,
    ) -> RpcResult<VoteResponse<Types<R>>, R> {
        let request = wire::encode_ballot(&Ballot {
            vote: request.vote,
            last_log_id: request.last_log_id,
            leadership_transfer: request.leadership_transfer_from.is_some(),
        });
        match self.call(wrap(request)).await? {
            Response::Vote(response) | Response::PreVote(response) => {
                let response = wire::decode_ballot_result(response).map_err(network_error)?;
                Ok(VoteResponse {
                    vote: response.vote,
                    vote_granted: response.granted,
                    last_log_id: response.last_log_id,
                })
            }
            _ => Err(network_error(wire::Malformed("unexpected response to a vote request"))),
        }
    }
}

impl<R: AsyncRuntime> RaftNetworkV2<Types<R>> for Client<R> {
    type SnapshotData = SnapshotFile;

    async fn append_entries(
        &mut self,
        request: AppendEntriesRequest<Types<R>>,
        _option: RPCOption,
    ) -> RpcResult<RaftAppendResult<Types<R>>, R> {
        self.append(untyped(request)).await.map(typed_result)
    }

    fn stream_append<'s, S>(
        &'s mut self,
        input: S,
        _option: RPCOption,
    ) -> BoxFuture<'s, RpcResult<BoxStream<'s, RpcResult<RaftAppendResult<Types<R>>, R>>, R>>
    where
        S: Stream<Item = AppendEntriesRequest<Types<R>>> + Send + Unpin + 'static,
    {
        Box::pin(async move {
            if self.kind == Kind::Heartbeat {
                let client = &*self;
                let responses = input
                    .then(move |request| async move { client.heartbeat(untyped(request)).await.map(typed_result) });
                return Ok(responses.boxed());
            }
            let lane = &self.link.log;
            let connection = lane.connection_or_delay().await.map_err(rpc_error)?;
            let input = input.map(untyped);
            let acknowledged = Acknowledged::default();
            // The root group is not paced: its changes are rare, and callers expect them on every node promptly.
            let input = if self.group == ROOT_GROUP {
                input.left_stream()
            } else {
                Paced::new(input, self.spare.clone(), acknowledged.clone()).right_stream()
            };
            let responses = pipeline::run(connection, self.group, input).map(move |response| {
                if let Ok(Ok(matching)) = response {
                    acknowledged.set(matching);
                }
                response.map(typed_result).map_err(rpc_error)
            });
            Ok(responses.boxed())
        })
    }

    async fn vote(
        &mut self,
        request: VoteRequest<Types<R>>,
        _option: RPCOption,
    ) -> RpcResult<VoteResponse<Types<R>>, R> {
        self.request_vote(request, Request::Vote).await
    }

    async fn pre_vote(
        &mut self,
        request: VoteRequest<Types<R>>,
        _option: RPCOption,
    ) -> RpcResult<VoteResponse<Types<R>>, R> {
        // Do not compete with a candidate that has just received this replica's pre-vote.
        if self.rivals.current().is_some() {
            return Ok(VoteResponse {
                // Openraft would adopt a higher vote, such as the one in the request.
                vote: Vote::new(0, self.target),
                vote_granted: false,
                last_log_id: None,
            });
        }
        self.metrics.count_pre_vote();
        let own_id = request.vote.leader_id.voted_for;
        let mut response = self.request_vote(request, Request::PreVote).await?;
        // If two requests have crossed, only the higher node ID continues.
        response.vote_granted &= self.rivals.current().is_none_or(|rival| rival < own_id);
        Ok(response)
    }

    async fn full_snapshot(
        &mut self,
        vote: Vote,
        snapshot: Snapshot,
        cancel: impl Future<Output = ReplicationClosed> + Send + 'static,
        _option: RPCOption,
    ) -> Result<SnapshotResponse<Types<R>>, StreamingError<Types<R>>> {
        let Snapshot { meta, snapshot } = snapshot;
        let sending = send_snapshot::send(&self.peers, &self.link, self.group, vote, meta, snapshot);
        tokio::select! {
            closed = cancel => Err(StreamingError::Closed(closed)),
            sent = sending => match sent {
                Ok(vote) => Ok(SnapshotResponse::new(vote)),
                Err(failure) => {
                    // `Unreachable` makes openraft back off before it sends the whole file again.
                    let text = format!("cannot send a snapshot to node {}: {failure}", self.target);
                    Err(StreamingError::Unreachable(Unreachable::from_string(text)))
                }
            },
        }
    }

    async fn transfer_leader(
        &mut self,
        request: TransferLeaderRequest<Types<R>>,
        _option: RPCOption,
    ) -> RpcResult<openraft::raft::TransferLeaderResponse<Types<R>>, R> {
        let transfer = pb::TransferLeaderRequest {
            from: Some(wire::encode_vote(request.from_leader())),
            to: *request.to_node_id(),
            last_log_id: request.last_log_id().map(wire::encode_log_id),
        };
        match self.call(Request::TransferLeader(transfer)).await? {
            Response::TransferLeader(response) if response.accepted => Ok(Ok(())),
            Response::TransferLeader(response) => Err(network_error(response.why)),
            _ => Err(network_error(wire::Malformed("unexpected response to a leadership transfer"))),
        }
    }

    fn backoff(&self) -> Option<Backoff> {
        let peers = self.peers.clone();
        let mut attempt = 0;
        Some(Backoff::new(std::iter::from_fn(move || {
            attempt += 1;
            Some(peers.backoff(attempt))
        })))
    }
}

/// Converts a request to a form without the runtime's type parameter.
fn untyped<R: AsyncRuntime>(request: AppendEntriesRequest<Types<R>>) -> Append {
    Append {
        vote: request.vote,
        prev_log_id: request.prev_log_id,
        entries: request.entries,
        leader_commit: request.leader_commit,
    }
}

fn typed_result<R: AsyncRuntime>(appended: AppendResult) -> RaftAppendResult<Types<R>> {
    appended.map_err(|refusal| match refusal {
        AppendRefused::Conflict(log_id) => AppendError::<Types<R>>::Conflict { log_id, hint: None },
        AppendRefused::HigherVote(vote) => AppendError::HigherVote(vote),
    })
}

fn network_error<R: AsyncRuntime>(reason: impl ToString) -> RPCError<Types<R>> {
    RPCError::Network(NetworkError::from_string(reason))
}

fn rpc_error<R: AsyncRuntime>(failure: LaneError) -> RPCError<Types<R>> {
    match failure {
        // Openraft backs off only after `Unreachable`. A lane that has just broken is retried at once.
        LaneError::Unreachable(_) | LaneError::Refused(_) => RPCError::Unreachable(Unreachable::from_string(failure)),
        LaneError::Broken | LaneError::TimedOut | LaneError::Malformed(_) => network_error(failure),
    }
}

/// Returns the log ID that a follower reports after it has accepted all of `append`.
pub(crate) fn last_id(append: &Append) -> Option<LogId> {
    let last = append.entries.last().map(|entry| entry.log_id);
    last.or(append.prev_log_id)
}
