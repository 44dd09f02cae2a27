//! Calls the partner API, on each node in turn. Messages pass as bytes, so the transport is compiled only once.

use std::marker::PhantomData;
use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, AtomicUsize, Ordering::Relaxed};
use std::task::Poll;
use std::time::Duration;

use bytes::{Buf as _, BufMut as _, Bytes};
use futures::StreamExt as _;
use futures::future::BoxFuture;
use futures::stream::BoxStream;
use hyper::http::uri::PathAndQuery;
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
/// How long other nodes are preferred to one that has failed.
const AVOID_MS: u64 = 10_000;
const MESSAGE_BYTES_MAX: usize = 32 << 20;

pub struct Client {
    nodes: Vec<Node>,
    turn: AtomicUsize,
    started: Instant,
    authorization: AsciiMetadataValue,
    metrics: Arc<Metrics>,
}

struct Node {
    channel: Channel,
    /// In milliseconds since the client started.
    avoided_until_ms: AtomicU64,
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
            avoided_until_ms: AtomicU64::new(0),
        });
        Ok(Client {
            nodes: nodes.collect(),
            turn: AtomicUsize::new(0),
            started: Instant::now(),
            authorization,
            metrics,
        })
    }

    /// Makes a unary call, and repeats the same bytes while the engine gives no decision.
    pub fn call(&self, method: usize, request: Bytes) -> BoxFuture<'_, Result<Bytes, Refusal>> {
        Box::pin(async move {
            let deadline = Instant::now() + RETRY_FOR;
            let mut backoff = Duration::from_millis(25);
            loop {
                let node = self.next_node();
                let attempt = timeout(
                    ATTEMPT_TIMEOUT,
                    self.call_once(node, method, request.clone()),
                );
                let refusal = match self.observe(node, attempt.await.ok()) {
                    Err(refusal) if is_worth_retrying(&refusal) => refusal,
                    decided => return decided,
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
            let attempt = timeout(ATTEMPT_TIMEOUT, self.send(node, method, requests));
            self.observe(node, attempt.await.ok())
        })
    }

    async fn call_once(&self, node: &Node, method: usize, request: Bytes) -> Result<Bytes, Status> {
        let mut responses = self.send(node, method, Requests::one(request)).await?;
        let response = responses.message().await?;
        responses.trailers().await?;
        response.ok_or_else(|| Status::unavailable("the response is empty"))
    }

    async fn send(
        &self,
        node: &Node,
        method: usize,
        requests: Requests,
    ) -> Result<Streaming<Bytes>, Status> {
        let method = proto::PARTNER_METHODS[method];
        self.metrics.count_call(method.label);
        let mut request = tonic::Request::new(requests);
        request
            .metadata_mut()
            .insert("authorization", self.authorization.clone());
        let mut grpc = tonic::client::Grpc::new(node.channel.clone())
            .max_decoding_message_size(MESSAGE_BYTES_MAX);
        grpc.ready()
            .await
            .map_err(|error| Status::unavailable(error.to_string()))?;
        let path = PathAndQuery::from_static(method.path);
        Ok(grpc.streaming(request, path, Raw).await?.into_inner())
    }

    fn next_node(&self) -> &Node {
        let (turn, now_ms) = (self.turn.fetch_add(1, Relaxed), self.elapsed_ms());
        let node = |step: usize| &self.nodes[turn.wrapping_add(step) % self.nodes.len()];
        (0..self.nodes.len())
            .map(node)
            .min_by_key(|node| node.avoided_until_ms.load(Relaxed).max(now_ms))
            .unwrap_or_else(|| node(0))
    }

    /// Converts the result of an attempt, which is `None` after a timeout, and remembers a node that has failed.
    fn observe<T>(&self, node: &Node, result: Option<Result<T, Status>>) -> Result<T, Refusal> {
        let refusal = Refusal::from(match result {
            Some(Ok(value)) => return Ok(value),
            Some(Err(status)) => status,
            None => Status::unavailable("the node did not respond in time"),
        });
        let avoid_ms = match refusal.reason.as_str() {
            UNREACHABLE | "SHUTTING_DOWN" => AVOID_MS,
            // The node may be cut off from the others. During an election, it is still better than a dead one.
            "NO_LEADER" | "DEADLINE_PASSED" | "UNKNOWN_OUTCOME" => AVOID_MS / 5,
            _ => 0,
        };
        node.avoided_until_ms
            .fetch_max(self.elapsed_ms() + avoid_ms, Relaxed);
        Err(refusal)
    }

    fn elapsed_ms(&self) -> u64 {
        self.started.elapsed().as_millis() as u64
    }
}

/// Reads that are shed are not repeated: the caches serve stale copies, and the engine gets the relief it asked for.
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
