//! A round-robin client for the partner API, with retries. Messages pass as bytes, so the transport is compiled only
//! once.

use std::marker::PhantomData;
use std::pin::Pin;
use std::sync::atomic::{AtomicUsize, Ordering::Relaxed};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::task::Poll;
use std::time::Duration;

use bytes::{Buf as _, BufMut as _, Bytes};
use futures::StreamExt as _;
use futures::future::BoxFuture;
use futures::stream::BoxStream;
use hyper::http::uri::PathAndQuery;
use proto::Rpc as _;
use proto::channel::v1::ListPassKeysRequest;
use tokio::time::{Instant, sleep, timeout};
use tonic::codec::{Codec, DecodeBuf, Decoder, EncodeBuf, Encoder};
use tonic::metadata::AsciiMetadataValue;
use tonic::transport::Channel;
use tonic::{Status, Streaming};

use crate::config::Config;
use crate::error::{Refusal, UNREACHABLE};
use crate::metrics::Metrics;

/// How long a call is retried. It covers the election of a new leader.
const RETRY_FOR: Duration = Duration::from_secs(8);
/// A little longer than a node's default deadline.
const ATTEMPT_TIMEOUT: Duration = Duration::from_secs(6);
/// How long other nodes are preferred to one that has failed, and the time between probes.
const AVOID_FOR: Duration = Duration::from_secs(2);
const MESSAGE_BYTES_MAX: usize = 32 << 20;

pub struct Client {
    nodes: Vec<Arc<Node>>,
    cursor: AtomicUsize,
}

struct Node {
    channel: Channel,
    authorization: AsciiMetadataValue,
    metrics: Arc<Metrics>,
    health: Mutex<Health>,
}

#[derive(Default)]
struct Health {
    /// Set while the node is down.
    probe_at: Option<Instant>,
    avoided_until: Option<Instant>,
}

impl Client {
    pub fn new(config: &Config, metrics: Arc<Metrics>) -> Result<Client, String> {
        if config.nodes.is_empty() {
            return Err("the shop needs the partner address of at least one node".into());
        }
        let mut authorization: AsciiMetadataValue = format!("Bearer {}", config.api_key.trim())
            .parse()
            .map_err(|_| "the shop's API key contains invalid characters. Copy it again")?;
        authorization.set_sensitive(true);
        let nodes = config.nodes.iter().map(|channel| Node {
            channel: channel.clone(),
            authorization: authorization.clone(),
            metrics: metrics.clone(),
            health: Mutex::default(),
        });
        Ok(Client {
            nodes: nodes.map(Arc::new).collect(),
            cursor: AtomicUsize::new(0),
        })
    }

    pub fn metrics(&self) -> &Metrics {
        &self.nodes[0].metrics
    }

    /// Makes a unary call, and retries it with the same bytes while the engine is unavailable.
    pub fn call(&self, method: usize, request: Bytes) -> BoxFuture<'_, Result<Bytes, Refusal>> {
        Box::pin(async move {
            let deadline = Instant::now() + RETRY_FOR;
            let mut backoff = Duration::from_millis(25);
            loop {
                let refusal = match self.next_node().call(method, request.clone()).await {
                    Err(refusal) if is_worth_retrying(&refusal) => refusal,
                    result => return result,
                };
                let delay = refusal.retry_after.unwrap_or_default().max(backoff);
                if Instant::now() + delay >= deadline {
                    return Err(refusal);
                }
                sleep(delay).await;
                backoff = (backoff * 2).min(Duration::from_millis(500));
            }
        })
    }

    /// Opens a stream, without retries.
    pub fn open(
        &self,
        method: usize,
        requests: Requests,
    ) -> BoxFuture<'_, Result<Streaming<Bytes>, Refusal>> {
        Box::pin(async move {
            let node = self.next_node();
            let attempt = timeout(ATTEMPT_TIMEOUT, node.send(method, requests));
            node.observe(attempt.await.ok())
        })
    }

    /// Takes the healthiest nodes in turn. A node that is down gets probes instead, so that no buyer waits for it.
    fn next_node(&self) -> &Node {
        let (cursor, now) = (self.cursor.fetch_add(1, Relaxed), Instant::now());
        let node = |step: usize| &self.nodes[cursor.wrapping_add(step) % self.nodes.len()];
        let best = (0..self.nodes.len()).map(node).min_by_key(|node| {
            let mut health = node.health();
            if health.probe_at.is_some_and(|at| at <= now) {
                health.probe_at = Some(now + AVOID_FOR);
                tokio::spawn(Arc::clone(node).probe());
            }
            // Nodes that are up come first, then those whose avoidance ends soonest. Healthy nodes tie, so the cursor
            // decides.
            let is_down = health.probe_at.is_some();
            (is_down, health.avoided_until.max(Some(now)))
        });
        best.expect("a client has a node")
    }
}

impl Node {
    async fn call(&self, method: usize, request: Bytes) -> Result<Bytes, Refusal> {
        let attempt = timeout(ATTEMPT_TIMEOUT, async {
            let mut responses = self.send(method, Requests::one(request)).await?;
            let response = responses.message().await?;
            responses.trailers().await?;
            response.ok_or_else(|| Status::unavailable("the response is empty"))
        });
        self.observe(attempt.await.ok())
    }

    /// Makes a cheap call that is never shed, only to update the node's health.
    async fn probe(self: Arc<Self>) {
        let _ = self.call(ListPassKeysRequest::METHOD, Bytes::new()).await;
    }

    async fn send(&self, method: usize, requests: Requests) -> Result<Streaming<Bytes>, Status> {
        let method = proto::ALL_PARTNER_METHODS[method];
        self.metrics.count_call(method.label);
        let mut request = tonic::Request::new(requests);
        request
            .metadata_mut()
            .insert("authorization", self.authorization.clone());
        let mut grpc = tonic::client::Grpc::new(self.channel.clone())
            .max_decoding_message_size(MESSAGE_BYTES_MAX);
        grpc.ready()
            .await
            .map_err(|error| Status::unavailable(error.to_string()))?;
        let path = PathAndQuery::from_static(method.path);
        Ok(grpc.streaming(request, path, Raw).await?.into_inner())
    }

    /// Converts the result of an attempt, which is `None` after a timeout, and updates the node's health.
    fn observe<T>(&self, result: Option<Result<T, Status>>) -> Result<T, Refusal> {
        let result = match result {
            Some(result) => result.map_err(Refusal::from),
            None => Err(Status::unavailable("the node did not respond in time").into()),
        };
        let reason = result.as_ref().err().map_or("", |refusal| &refusal.reason);
        let is_down = matches!(reason, UNREACHABLE | "SHUTTING_DOWN");
        let (mut health, later) = (self.health(), Instant::now() + AVOID_FOR);
        health.probe_at = is_down.then_some(later);
        // The node may be cut off from the others. During an election, it is still better than one that is down.
        if is_down || matches!(reason, "NO_LEADER" | "DEADLINE_PASSED" | "UNKNOWN_OUTCOME") {
            health.avoided_until = Some(later);
        }
        result
    }

    fn health(&self) -> MutexGuard<'_, Health> {
        self.health.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// Reads that the engine sheds under load are not retried, because the caches can serve stale copies. Neither are calls
/// that hit an open circuit breaker or have a rejected API key.
fn is_worth_retrying(refusal: &Refusal) -> bool {
    refusal.is_unavailable()
        && !matches!(refusal.get("shed"), "browsing" | "watching" | "polls")
        && refusal.get("breaker").is_empty()
        && !refusal.reason.starts_with("API_KEY_")
}

pub fn decode<T: prost::Message + Default>(bytes: Bytes) -> Result<T, Refusal> {
    T::decode(bytes).map_err(|error| Refusal {
        message: error.to_string(),
        ..Refusal::new("INTERNAL")
    })
}

/// The responses of a streaming call.
pub struct Stream<T>(Streaming<Bytes>, PhantomData<T>);

impl<T: prost::Message + Default> Stream<T> {
    pub fn new(responses: Streaming<Bytes>) -> Stream<T> {
        Stream(responses, PhantomData)
    }

    /// Returns the next message, or `None` at the end of the stream.
    pub async fn next(&mut self) -> Result<Option<T>, Refusal> {
        self.0.message().await?.map(decode).transpose()
    }
}

/// The encoded requests of a call.
pub struct Requests(pub BoxStream<'static, Bytes>);

impl Requests {
    pub fn one(request: Bytes) -> Requests {
        Requests(futures::stream::iter([request]).boxed())
    }
}

impl futures::Stream for Requests {
    type Item = Bytes;

    fn poll_next(
        mut self: Pin<&mut Self>,
        task: &mut std::task::Context<'_>,
    ) -> Poll<Option<Bytes>> {
        self.0.poll_next_unpin(task)
    }
}

/// A codec for messages that are already encoded.
struct Raw;

impl Codec for Raw {
    type Encode = Bytes;
    type Decode = Bytes;
    type Encoder = Raw;
    type Decoder = Raw;

    fn encoder(&mut self) -> Raw {
        Raw
    }

    fn decoder(&mut self) -> Raw {
        Raw
    }
}

impl Encoder for Raw {
    type Item = Bytes;
    type Error = Status;

    fn encode(&mut self, message: Bytes, buffer: &mut EncodeBuf<'_>) -> Result<(), Status> {
        buffer.put_slice(&message);
        Ok(())
    }
}

impl Decoder for Raw {
    type Item = Bytes;
    type Error = Status;

    fn decode(&mut self, buffer: &mut DecodeBuf<'_>) -> Result<Option<Bytes>, Status> {
        let length = buffer.remaining();
        Ok(Some(buffer.copy_to_bytes(length)))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn silent_node_gets_no_calls_until_it_responds() {
        let silent = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
        let endpoint = Channel::from_shared(format!("http://{}", silent.local_addr().unwrap()));
        let config = Config {
            nodes: vec![endpoint.unwrap().connect_lazy(); 2],
            ..Config::default()
        };
        let metrics = Metrics::new(&prometheus::Registry::new()).unwrap();
        let client = Client::new(&config, Arc::new(metrics)).unwrap();
        let first: &Node = &client.nodes[0];
        let share = || {
            (0..4)
                .filter(|_| std::ptr::eq(client.next_node(), first))
                .count()
        };
        first.observe::<()>(None).unwrap_err();
        for _ in 0..3 {
            assert_eq!(share(), 0);
            sleep(10 * ATTEMPT_TIMEOUT).await;
        }
        first.observe(Some(Ok(()))).unwrap();
        assert_eq!(share(), 2);
    }
}
