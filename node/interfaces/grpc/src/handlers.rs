//! A table of the handlers of rpcs that take one request message. It replaces tonic's generated servers, which hold a
//! copy of tonic's server code for each rpc.

use std::convert::Infallible;
use std::sync::Arc;

use futures::future::{BoxFuture, Either};
use futures::stream::{self, BoxStream};
use futures::{StreamExt as _, TryStreamExt as _};
use onsale_proto::{PARTNER_METHODS, Rpc};
use prost::Message;
use tonic::body::Body;
use tonic::server::{Grpc, ServerStreamingService};
use tonic::{Request, Response, Status};

use crate::codec::{Codec, Outgoing, Received};
use crate::metrics::Method;

pub(crate) type ResponseFuture = BoxFuture<'static, Result<hyper::Response<Body>, Infallible>>;
type Reply<'a, T> = BoxFuture<'a, Result<T, Status>>;
type Messages<M> = BoxStream<'static, Result<M, Status>>;
type Responses = Either<stream::Iter<std::iter::Once<Result<Outgoing, Status>>>, Messages<Outgoing>>;

pub(crate) fn unary(message: impl Message + 'static) -> Responses {
    Either::Left(stream::iter(std::iter::once(Ok(Outgoing::new(message)))))
}

pub(crate) fn streaming<M: Message + 'static>(messages: Messages<M>) -> Responses {
    Either::Right(messages.map_ok(Outgoing::new).boxed())
}

pub(crate) struct Handlers {
    /// Indexed by `Rpc::METHOD`.
    handlers: Vec<Option<Handler>>,
    /// The maximum size of a request message.
    pub bytes_max: usize,
}

#[derive(Clone)]
struct Handler {
    codec: Codec,
    call: Arc<dyn Fn(Request<Received>) -> Reply<'static, Response<Responses>> + Send + Sync>,
}

impl Handlers {
    pub fn new(bytes_max: usize) -> Handlers {
        Handlers { handlers: vec![None; PARTNER_METHODS.len()], bytes_max }
    }

    /// Makes a method of `service` the handler of its request's rpc. `respond` is [`unary`] or [`streaming`].
    pub fn add<S: Send + Sync + 'static, M: Rpc + Default, T: 'static>(
        &mut self,
        service: &Arc<S>,
        method: fn(&S, Request<M>) -> Reply<'_, T>,
        respond: fn(T) -> Responses,
    ) {
        let service = Arc::clone(service);
        let call = move |request: Request<Received>| -> Reply<'static, Response<Responses>> {
            let service = Arc::clone(&service);
            Box::pin(
                async move { method(&service, request.map(Received::downcast)).await.map(respond).map(Response::new) },
            )
        };
        self.handlers[M::METHOD] = Some(Handler { codec: Codec::decoding::<M>(), call: Arc::new(call) });
    }

    pub fn contains(&self, method: Method) -> bool {
        self.get(method).is_some()
    }

    fn get(&self, method: Method) -> Option<&Handler> {
        self.handlers.get(method.index())?.as_ref()
    }

    pub fn serve(&self, method: Method, request: hyper::Request<Body>) -> ResponseFuture {
        let Some(handler) = self.get(method).cloned() else {
            return Box::pin(std::future::ready(Ok(Status::unimplemented("").into_http())));
        };
        let mut grpc = Grpc::new(handler.codec).max_decoding_message_size(self.bytes_max);
        // On the wire, a unary response is a stream of one message.
        Box::pin(async move { Ok(grpc.server_streaming(handler, request).await) })
    }
}

impl ServerStreamingService<Received> for Handler {
    type Response = Outgoing;
    type ResponseStream = Responses;
    type Future = Reply<'static, Response<Responses>>;

    fn call(&mut self, request: Request<Received>) -> Self::Future {
        (self.call)(request)
    }
}
