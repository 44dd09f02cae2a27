//! A partner's client that retries a call until its outcome is certain or it times out. Transient failures (a dead
//! node, no leader, overload, an unknown outcome) are retried with the same idempotency key.

use std::sync::Arc;
use std::time::Duration;

use onsale_cluster::components::Net;

use super::adapter::Adapter;
use super::call::{Answer, Call, Id};
use super::connect::{self, Bearer};

/// The reason why the client stopped retrying a call.
#[derive(Debug, thiserror::Error)]
pub enum GaveUp {
    /// The call may still have been applied.
    #[error("the request timed out")]
    TimedOut,
    #[error("the node returned {0:?}")]
    Failed(onsale_proto::channel::v1::FailureReason),
    #[error("{0}")]
    Status(String),
}

/// A partner's client. It is cheap to clone, and many buyers can use it at once.
#[derive(Clone)]
pub struct Client(Arc<Adapter>);

impl Client {
    /// Creates a client that keeps one session stream open to the first of `nodes` that responds. Skips invalid
    /// addresses.
    pub fn session(net: Arc<dyn Net>, nodes: Vec<String>, key: Bearer) -> Client {
        let channels = nodes.iter().filter_map(|node| connect::connect_lazily(&net, node).ok());
        Client(Arc::new(Adapter::session(channels.collect(), &key)))
    }

    /// Creates a client that makes unary calls.
    pub fn unary(net: &Arc<dyn Net>, nodes: &[String], key: Bearer) -> Result<Client, tonic::transport::Error> {
        Ok(Client(Arc::new(Adapter::unary(connect::channels(net, nodes)?, &key))))
    }

    /// Calls until the outcome is certain or `limit` has passed.
    pub async fn call(&self, event: u64, key: Id, call: Call, limit: Duration) -> Result<Answer, GaveUp> {
        tokio::time::timeout(limit, self.0.sell(event, key, &call)).await.unwrap_or(Err(GaveUp::TimedOut))
    }
}
