//! Gives a generated gRPC client the retries and the failover of the client library.

use std::sync::Arc;
use std::time::Duration;

use onsale_cluster::components::Net;
use tonic::service::interceptor::InterceptedService;
use tonic::transport::Channel;
use tonic::{Response, Status};

use super::adapter::Adapter;
use super::call::Rejected;
use super::client::{GaveUp, RetryStats};
use super::connect::{self, Bearer};
use super::unary::{Verdict, classify};

pub const RETRY_DELAY: Duration = Duration::from_millis(20);

/// A channel with the partner's key on each call.
pub type AuthenticatedChannel = InterceptedService<Channel, Bearer>;

pub struct Nodes<C> {
    nodes: Vec<C>,
    pub(super) adapter: Adapter,
    /// Counts retries and failovers.
    pub retry_stats: Arc<RetryStats>,
}

impl<C: Clone> Nodes<C> {
    /// `client` wraps a channel in a generated client.
    pub fn new(
        net: &Arc<dyn Net>,
        nodes: &[String],
        key: &Bearer,
        client: impl Fn(AuthenticatedChannel) -> C,
    ) -> Result<Nodes<C>, tonic::transport::Error> {
        let channels = connect::channels(net, nodes)?;
        let adapter = Adapter::unary(channels.clone(), key);
        let new_client = |channel| client(InterceptedService::new(channel, key.clone()));
        Ok(Nodes {
            nodes: channels.into_iter().map(new_client).collect(),
            retry_stats: Arc::clone(&adapter.stats),
            adapter,
        })
    }

    /// Retries `send` until it succeeds, is rejected or fails permanently. The caller must apply a timeout.
    pub async fn retry<T, F>(&self, send: impl Fn(C) -> F) -> Result<Result<T, Rejected>, GaveUp>
    where
        F: Future<Output = Result<Response<T>, Status>>,
    {
        let attempt = move |node: usize| send(self.nodes[node].clone());
        let result = self.adapter.client()?.retry(attempt).await;
        self.adapter.update_stats();
        match result {
            Ok(response) => Ok(Ok(response.into_inner())),
            Err(status) => match classify(&status) {
                Verdict::Rejected { why: rejection, .. } => Ok(Err(rejection)),
                _ => Err(GaveUp::Status(status.to_string())),
            },
        }
    }
}
