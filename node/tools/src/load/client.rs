//! A partner's client that retries a call until its outcome is certain or it times out. Transient failures (a dead
//! node, no leader, overload, an unknown outcome) are retried with the same idempotency key.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use onsale_cluster::components::Net;

use super::call::{Answer, Call, Id};
use super::connect::Bearer;
use super::session::Sessions;
use super::unary::Unary;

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

/// Counts the transient failures that a client has recovered from.
#[derive(Debug, Default)]
pub struct RetryStats {
    /// Attempts beyond the first.
    pub retries: AtomicU64,
    /// Outcomes that were unknown at first.
    pub unknown: AtomicU64,
    /// Failures of a node that was healthy.
    pub reconnects: AtomicU64,
}

impl RetryStats {
    pub(super) fn count_retry(&self) {
        self.retries.fetch_add(1, Ordering::Relaxed);
    }
}

/// The transport that a client uses.
#[derive(Clone)]
pub(crate) enum ClientTransport {
    /// All calls share one stream.
    Session(Sessions),
    /// Each call is a separate gRPC request.
    Unary(Arc<Unary>),
}

/// A partner's client. It is cheap to clone, and many buyers can use it at once.
#[derive(Clone)]
pub struct Client {
    transport: ClientTransport,
    stats: Arc<RetryStats>,
}

impl Client {
    /// Creates a client that keeps one session stream open to the first of `nodes` that responds.
    pub fn session(net: Arc<dyn Net>, nodes: Vec<String>, key: Bearer) -> Client {
        let stats = Arc::new(RetryStats::default());
        let sessions = Sessions::start(net, nodes, key, Arc::clone(&stats));
        Client { transport: ClientTransport::Session(sessions), stats }
    }

    /// Creates a client that makes unary calls.
    pub fn unary(net: &Arc<dyn Net>, nodes: &[String], key: Bearer) -> Result<Client, tonic::transport::Error> {
        let stats = Arc::new(RetryStats::default());
        let unary = Unary::new(net, nodes, key, Arc::clone(&stats))?;
        Ok(Client { transport: ClientTransport::Unary(Arc::new(unary)), stats })
    }

    /// Calls until the outcome is certain or `limit` has passed.
    pub async fn call(&self, event: u64, key: Id, call: Call, limit: Duration) -> Result<Answer, GaveUp> {
        let answer = async {
            match &self.transport {
                ClientTransport::Session(sessions) => sessions.call(event, key, call).await,
                ClientTransport::Unary(unary) => unary.call(event, key, &call).await,
            }
        };
        tokio::time::timeout(limit, answer).await.unwrap_or(Err(GaveUp::TimedOut))
    }

    pub fn retry_stats(&self) -> &RetryStats {
        &self.stats
    }
}
