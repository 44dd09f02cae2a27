//! Calls a unary rpc on another node's peer port.

use futures::future::BoxFuture;
use hyper::http::uri::PathAndQuery;
use onsale_engine::gateway::PeerChannel;
use onsale_engine::routing::peer::{ReaderIdentity, peer_request};
use onsale_proto::{PARTNER_METHODS, Rpc, partner_method};
use tokio::time::Instant;
use tonic::{Request, Response, Status};

use crate::codec::{Codec, DEFAULT_BYTES_MAX, Outgoing, Received};
use crate::reads::await_peer;
use crate::seat_maps::LAYOUT_BYTES_MAX;

/// The bitmaps of ten million seats are below 4 MiB.
const SEATS_BYTES_MAX: usize = 64 << 20;

type Reply = BoxFuture<'static, Result<Response<Received>, Status>>;

/// Forwards a read on behalf of `reader`, and awaits the response until the deadline.
pub(crate) async fn forward<M: Rpc>(
    channel: PeerChannel,
    message: M,
    reader: ReaderIdentity,
    deadline: Instant,
) -> Result<M::Response, Status> {
    let request = peer_request(Outgoing::new(message), reader, Some(deadline));
    let response = send(channel, M::METHOD, Codec::decoding::<M::Response>(), request);
    Ok(await_peer(deadline, response).await?.into_inner().downcast())
}

/// Sends a prepared request. Unlike `forward`, it has no deadline of its own, and returns errors unchanged.
pub(crate) async fn call<M: Rpc>(channel: PeerChannel, request: Request<M>) -> Result<M::Response, Status> {
    let response = send(channel, M::METHOD, Codec::decoding::<M::Response>(), request.map(Outgoing::new));
    Ok(response.await?.into_inner().downcast())
}

fn send(channel: PeerChannel, method: usize, codec: Codec, request: Request<Outgoing>) -> Reply {
    let bytes_max = match method {
        partner_method::GET_SEAT_MAP => LAYOUT_BYTES_MAX,
        partner_method::GET_SEATS => SEATS_BYTES_MAX,
        _ => DEFAULT_BYTES_MAX,
    };
    Box::pin(async move {
        let mut grpc = tonic::client::Grpc::new(channel).max_decoding_message_size(bytes_max);
        grpc.ready().await.map_err(|error| Status::unknown(format!("Service was not ready: {error}")))?;
        grpc.unary(request, PathAndQuery::from_static(PARTNER_METHODS[method].path), codec).await
    })
}
