//! The client's handle, and the calls that work for every rpc.

use std::fmt;
use std::marker::PhantomData;
use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;
use std::time::Duration;

use bytes::Bytes;
use futures::StreamExt as _;
use futures::future::BoxFuture;
use onsale_proto::Rpc;
use prost::Message;
use tokio::time::Instant;
use tonic::Streaming;

use crate::api::ListPassKeysRequest;
use crate::error::{Error, Failure};
use crate::nodes::{Choice, Nodes};
use crate::retry::{Reply, Request, Retrier, Stats, is_read};
use crate::transport::Requests;

/// An event remembers a key for at most this long, so no call is retried for longer.
pub const TIMEOUT_MAX: Duration = Duration::from_secs(24 * 3600);

/// A partner's connection to a cluster. Create one, and share it or its cheap clones among all tasks.
///
/// Dropping the future of a call ends its retries and does not disturb other calls. Its outcome is then unknown.
#[derive(Clone)]
#[non_exhaustive]
pub struct Client {
    pub(crate) retrier: Arc<Retrier>,
    pub(crate) timeout: Duration,
}

impl Client {
    /// Calls any unary rpc, with retries and failover. An empty idempotency key is generated.
    pub async fn call<R: Rpc>(&self, request: R) -> Result<R::Response, Error> {
        let mut request = Unary(request);
        let response = self.unary(R::METHOD, &mut request).await?;
        R::Response::decode(response).map_err(|error| unreadable(R::METHOD, &mut request, error))
    }

    /// Like [`call`](Self::call), for the encoded request of the rpc [`Rpc::METHOD`]. It generates no key.
    #[doc(hidden)]
    pub async fn call_encoded(&self, method: usize, mut request: Bytes) -> Result<Bytes, Error> {
        self.unary(method, &mut request).await
    }

    /// Repeats attempts that the caller makes on the node with a given index, and returns the last result.
    #[doc(hidden)]
    pub async fn retry<T, F>(&self, send: impl Fn(usize) -> F) -> Result<T, tonic::Status>
    where
        F: Future<Output = Result<T, tonic::Status>>,
    {
        self.retrier.run_with(send, self.timeout).await
    }

    /// Opens a stream of responses, with retries and failover. It does not resume once it is open: after an error,
    /// call this again with your position.
    pub async fn watch<R: Rpc>(&self, request: R) -> Result<Stream<R::Response>, Error> {
        let mut request = Bytes::from(request.encode_to_vec());
        if onsale_proto::PARTNER_METHODS[R::METHOD].is_stream
            && let Reply::Stream(responses, node) = self.run(R::METHOD, &mut request).await?
        {
            return Ok(self.responses(R::METHOD, *responses, node));
        }
        Err(misuse("this rpc does not stream. Use `call`"))
    }

    /// Opens a stream in both directions, without retries. After an error, the next one goes to another node.
    pub async fn stream<R: Rpc>(
        &self,
        requests: impl futures::Stream<Item = R> + Send + 'static,
    ) -> Result<Stream<R::Response>, Error> {
        let requests = Requests(requests.map(|it| Bytes::from(it.encode_to_vec())).boxed());
        let nodes = &self.retrier.nodes;
        let (node, until) = (nodes.choose(!self.retrier.is_round_robin), Instant::now() + self.retrier.attempt_timeout);
        let transport = &nodes.all[node.index].transport;
        match transport.open(R::METHOD, tonic::Request::new(requests), until).await {
            Ok(responses) => Ok(self.responses(R::METHOD, responses, node)),
            Err(failure) => {
                nodes.observe(node, Some(&failure));
                let may_have_effect = failure.may_have_effect() && !is_read(R::METHOD);
                Err(Error::new(failure, may_have_effect))
            }
        }
    }

    /// Returns a new idempotency key with the cluster's time. Store it before the call that uses it, so that you can
    /// repeat that call after a crash. This fails only if no node has ever responded.
    pub async fn new_key(&self) -> Result<Bytes, Error> {
        if !self.retrier.keys.is_synchronised() {
            self.call(ListPassKeysRequest::default()).await?;
        }
        Ok(self.retrier.keys.generate(Instant::now()))
    }

    /// Returns a clone whose calls, including their retries, take at most this long.
    pub fn with_timeout(&self, timeout: Duration) -> Client {
        Client { retrier: self.retrier.clone(), timeout: timeout.min(TIMEOUT_MAX) }
    }

    pub fn stats(&self) -> Stats {
        Stats {
            retries: self.retrier.retries.load(Relaxed),
            unknown: self.retrier.unknown.load(Relaxed),
            failovers: self.retrier.nodes.failovers.load(Relaxed),
        }
    }

    async fn unary(&self, method: usize, request: &mut dyn Request) -> Result<Bytes, Error> {
        match self.run(method, request).await? {
            Reply::Unary(response) => Ok(response),
            _ => Err(misuse("this rpc streams its responses. Use `watch`")),
        }
    }

    /// Boxed, so that the loop is compiled here and not in each caller.
    fn run<'a>(&'a self, method: usize, request: &'a mut dyn Request) -> BoxFuture<'a, Result<Reply, Error>> {
        Box::pin(self.retrier.run(method, request, self.timeout))
    }

    fn responses<T>(&self, method: usize, responses: Streaming<Bytes>, node: Choice) -> Stream<T> {
        let nodes = self.retrier.nodes.clone();
        Stream { method, responses, nodes, node, message: PhantomData }
    }
}

impl fmt::Debug for Client {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Client").finish_non_exhaustive()
    }
}

/// The responses of a streaming rpc.
#[non_exhaustive]
pub struct Stream<T> {
    method: usize,
    responses: Streaming<Bytes>,
    nodes: Arc<Nodes>,
    node: Choice,
    message: PhantomData<fn() -> T>,
}

impl<T: Message + Default> Stream<T> {
    /// Returns the next message, or `None` at the end of the stream. Dropping the future loses no message.
    pub async fn next(&mut self) -> Result<Option<T>, Error> {
        let message = self.responses.message().await.map_err(Failure::from_status);
        let decode = |it: Option<Bytes>| it.map(T::decode).transpose().map_err(Failure::unreadable);
        message.and_then(decode).map_err(|failure| self.fail(failure))
    }

    pub(crate) fn fail(&self, failure: Box<Failure>) -> Error {
        self.nodes.observe(self.node, Some(&failure));
        Error::new(failure, !is_read(self.method))
    }
}

struct Unary<R>(R);

impl<R: Rpc> Request for Unary<R> {
    fn encoded(&self) -> Bytes {
        self.0.encode_to_vec().into()
    }

    fn key(&mut self) -> Option<&mut Bytes> {
        self.0.idempotency_key_mut()
    }
}

pub fn unreadable(method: usize, request: &mut dyn Request, error: prost::DecodeError) -> Error {
    let mut failure = Failure::unreadable(error);
    failure.idempotency_key = request.key().cloned().unwrap_or_default();
    Error::new(failure, !is_read(method))
}

fn misuse(message: &str) -> Error {
    Error::Refused(Failure::new("BAD_REQUEST", message))
}
