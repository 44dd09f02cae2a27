//! Makes one gRPC request to one node. Messages pass as bytes, so this code is compiled only once for all rpcs.

use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll};
use std::time::Duration;

use bytes::{Buf as _, BufMut as _, Bytes};
use futures::StreamExt as _;
use futures::future::BoxFuture;
use futures::stream::BoxStream;
use tokio::time::{Instant, timeout_at};
use tonic::codec::{BufferSettings, Codec, DecodeBuf, Decoder, EncodeBuf, Encoder};
use tonic::codegen::http::uri::PathAndQuery;
use tonic::metadata::AsciiMetadataValue;
use tonic::transport::Channel;
use tonic::{Request, Status, Streaming};

use crate::error::{Failure, UNREACHABLE};
use crate::keys::Keys;

const RESPONSE_BYTES_MAX: usize = 32 << 20;
/// A node gives up after this time by default, so a longer timeout need not be sent.
const NODE_TIMEOUT: Duration = Duration::from_secs(5);

/// The result of one attempt.
pub type Attempt<T> = Result<T, Box<Failure>>;
pub type Observer = Arc<dyn Fn(&'static str) + Send + Sync>;

#[derive(Clone)]
pub struct Transport {
    pub channel: Channel,
    /// `None` for a channel that the caller has supplied.
    pub address: Option<String>,
    pub authorization: Option<AsciiMetadataValue>,
    pub keys: Arc<Keys>,
    pub on_attempt: Option<Observer>,
}

impl Transport {
    pub fn unary(&self, method: usize, message: Bytes, until: Instant) -> BoxFuture<'_, Attempt<Bytes>> {
        let mut request = Request::new(Requests::one(message));
        let timeout = until.saturating_duration_since(Instant::now());
        if timeout <= NODE_TIMEOUT {
            request.set_timeout(timeout);
        }
        Box::pin(within(until, async move {
            let mut responses = self.send(method, request).await?;
            let response = responses.message().await.map_err(Failure::from_status)?;
            responses.trailers().await.map_err(Failure::from_status)?;
            response.ok_or_else(|| Failure::unreadable("it is empty"))
        }))
    }

    /// Opens a stream. `until` limits only the wait for its headers.
    pub fn open(
        &self,
        method: usize,
        request: Request<Requests>,
        until: Instant,
    ) -> BoxFuture<'_, Attempt<Streaming<Bytes>>> {
        Box::pin(within(until, self.send(method, request)))
    }

    async fn send(&self, method: usize, mut request: Request<Requests>) -> Attempt<Streaming<Bytes>> {
        let method = &onsale_proto::PARTNER_METHODS[method];
        if let Some(on_attempt) = &self.on_attempt {
            on_attempt(method.label);
        }
        if let Some(authorization) = self.authorization.clone() {
            request.metadata_mut().insert("authorization", authorization);
        }
        let mut grpc = tonic::client::Grpc::new(self.channel.clone()).max_decoding_message_size(RESPONSE_BYTES_MAX);
        if let Err(error) = grpc.ready().await {
            return Err(Failure::new(UNREACHABLE, error.to_string()).unsent());
        }
        let (path, sent) = (PathAndQuery::from_static(method.path), Instant::now());
        let result = grpc.streaming(request, path, Raw).await;
        let headers = match &result {
            Ok(response) => Some(response.metadata()),
            // An error without details does not come from a node.
            Err(status) => (!status.details().is_empty()).then(|| status.metadata()),
        };
        if let Some(headers) = headers {
            let date = headers.get("date").and_then(|date| date.to_str().ok());
            self.keys.synchronise(date, sent);
        }
        Ok(result.map_err(Failure::from_status)?.into_inner())
    }
}

pub async fn within<T>(until: Instant, attempt: impl Future<Output = Attempt<T>>) -> Attempt<T> {
    let result = timeout_at(until, attempt).await;
    result.unwrap_or_else(|_| Err(Failure::timeout()))
}

/// The encoded requests of a call. With a bare `BoxStream`, the compiler cannot prove that the call is `Send`.
pub struct Requests(pub BoxStream<'static, Bytes>);

impl Requests {
    pub fn one(message: Bytes) -> Requests {
        Requests(futures::stream::iter([message]).boxed())
    }
}

impl futures::Stream for Requests {
    type Item = Bytes;

    fn poll_next(mut self: Pin<&mut Self>, task: &mut Context<'_>) -> Poll<Option<Bytes>> {
        self.0.poll_next_unpin(task)
    }
}

/// A codec for messages that are already encoded.
struct Raw;

/// Fits a typical call, and grows as needed.
fn small_buffer() -> BufferSettings {
    BufferSettings::new(256, 32 << 10)
}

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

    fn buffer_settings(&self) -> BufferSettings {
        small_buffer()
    }
}

impl Decoder for Raw {
    type Item = Bytes;
    type Error = Status;

    fn decode(&mut self, buffer: &mut DecodeBuf<'_>) -> Result<Option<Bytes>, Status> {
        let length = buffer.remaining();
        Ok(Some(buffer.copy_to_bytes(length)))
    }

    fn buffer_settings(&self) -> BufferSettings {
        small_buffer()
    }
}
