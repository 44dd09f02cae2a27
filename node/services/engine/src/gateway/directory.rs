//! The interface through which the gateway locates sales and reaches other nodes.

use onsale_actors::calls::Calls;
use onsale_core::ids::SaleId;
use onsale_map::NodeId;
use tonic::body::Body;
use tonic::codegen::http;
use tower::util::{BoxCloneSyncService, ServiceExt as _};

/// The result of routing a batch. Calls that were not accepted are handed back.
pub enum Route {
    /// This node leads the sale and has queued the calls.
    Taken,
    /// This node leads the sale, but its queue is full.
    Full(Calls),
    /// Another node leads the sale, as far as this node knows.
    Node(NodeId, Calls),
    NoLeader(Calls),
    UnknownSale(Calls),
}

/// A type-erased channel to another node's peer listener. It is called only once per stream.
pub type PeerChannel = BoxCloneSyncService<http::Request<Body>, http::Response<Body>, tonic::transport::Error>;

/// Erases a channel's type.
pub fn boxed<S, B>(channel: S) -> PeerChannel
where
    S: tower::Service<http::Request<Body>, Response = http::Response<B>, Error = tonic::transport::Error>
        + Clone
        + Send
        + Sync
        + 'static,
    S::Future: Send + 'static,
    B: tonic::codegen::Body<Data = bytes::Bytes> + Send + 'static,
    B::Error: Into<tonic::codegen::StdError>,
{
    BoxCloneSyncService::new(channel.map_response(|response| response.map(Body::new)))
}

/// The gateway's view of the cluster. Its methods read from memory and never block.
pub trait Directory: Send + Sync + 'static {
    /// Queues the calls if this node leads the sale, and otherwise returns the leader.
    fn route(&self, sale: SaleId, calls: Calls) -> Route;

    /// Like `route`, but never returns another node. Forwarded calls use this, so that they cannot loop.
    fn route_here(&self, sale: SaleId, calls: Calls) -> Route {
        match self.route(sale, calls) {
            Route::Node(_, calls) => Route::NoLeader(calls),
            route => route,
        }
    }

    /// Returns a channel to another node, which connects on first use.
    fn peer(&self, node: NodeId) -> Option<PeerChannel>;
}
