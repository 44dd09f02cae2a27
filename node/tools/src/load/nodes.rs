//! Calls one gRPC service on several nodes, and fails over to the next node when one does not respond.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use cluster::components::Net;
use tonic::service::interceptor::InterceptedService;
use tonic::transport::Channel;
use tonic::{Response, Status};

use super::call::Rejected;
use super::client::{GaveUp, RetryStats};
use super::connect::{self, Bearer};
use super::unary::{Verdict, classify};

#[doc(hidden)] // Former names, kept for compatibility.
pub use self::AuthenticatedChannel as Keyed;

/// The timeout of a single attempt.
const ATTEMPT_MAX: Duration = Duration::from_secs(3);
pub const RETRY_DELAY: Duration = Duration::from_millis(20);

/// A channel with the partner's key on each call.
pub type AuthenticatedChannel = InterceptedService<Channel, Bearer>;

pub struct Nodes<C> {
    nodes: Vec<C>,
    /// The node that answered last.
    node: AtomicUsize,
    /// Counts retries and failovers.
    pub trouble: Arc<RetryStats>,
}

impl<C: Clone> Nodes<C> {
    /// `client` wraps a channel in a generated client.
    pub fn new(
        net: &Arc<dyn Net>,
        nodes: &[String],
        key: &Bearer,
        client: impl Fn(AuthenticatedChannel) -> C,
    ) -> Result<Nodes<C>, tonic::transport::Error> {
        let new_client = |address: &String| {
            let channel = connect::connect_lazily(net, address)?;
            Ok(client(InterceptedService::new(channel, key.clone())))
        };
        Ok(Nodes {
            nodes: nodes.iter().map(new_client).collect::<Result<_, _>>()?,
            node: AtomicUsize::new(0),
            trouble: Arc::default(),
        })
    }

    /// Retries `send` until it succeeds, is rejected or fails permanently. The caller must apply a timeout.
    pub async fn retry<T, F>(&self, send: impl Fn(C) -> F) -> Result<Result<T, Rejected>, GaveUp>
    where
        F: Future<Output = Result<Response<T>, Status>>,
    {
        loop {
            let node = self.node.load(Ordering::Relaxed);
            let client = self.nodes[node % self.nodes.len()].clone();
            let status = match tokio::time::timeout(ATTEMPT_MAX, send(client)).await {
                Ok(Ok(answer)) => return Ok(Ok(answer.into_inner())),
                Ok(Err(status)) => status,
                Err(_) => Status::deadline_exceeded("silence"),
            };
            let delay = match classify(&status) {
                Verdict::Rejected { why: rejection, .. } => return Ok(Err(rejection)),
                Verdict::Final => return Err(GaveUp::Status(status.to_string())),
                Verdict::Unknown => RETRY_DELAY,
                Verdict::Later(delay) => delay,
                Verdict::Elsewhere => {
                    // If several callers fail at once, only the first advances to the next node.
                    let (next, relaxed) = (node.wrapping_add(1), Ordering::Relaxed);
                    let swapped = self.node.compare_exchange(node, next, relaxed, relaxed);
                    if swapped.is_ok() {
                        self.trouble.count_reconnect();
                    }
                    RETRY_DELAY
                }
            };
            self.trouble.count_retry();
            tokio::time::sleep(delay).await;
        }
    }

    #[deprecated = "renamed to `retry`"]
    pub async fn persist<T, F>(&self, send: impl Fn(C) -> F) -> Result<Result<T, Rejected>, GaveUp>
    where
        F: Future<Output = Result<Response<T>, Status>>,
    {
        self.retry(send).await
    }
}
