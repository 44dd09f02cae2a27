//! `MultiplexService`: unary calls that share a stream. Each passes through the same layers and services as one that
//! arrives alone.
//!
//! A stream's calls run in one task, so results that are ready together leave in one message. They finish even if the
//! partner stops reading, but then no more are started than the limits allow.

use std::collections::VecDeque;
use std::convert::Infallible;
use std::panic::AssertUnwindSafe;

use bytes::Bytes;
use futures::future::BoxFuture;
use futures::stream::{BoxStream, FuturesUnordered};
use futures::{FutureExt as _, StreamExt as _};
use http_body_util::{BodyExt as _, Full};
use hyper::header::{AUTHORIZATION, HeaderValue};
use onsale_auth::Caller;
use onsale_cluster::components::ClientIdentity;
use onsale_core::ids::SaleId;
use onsale_engine::routing::LeaderLocation;
use onsale_proto::channel::v1::multiplex_service_server::MultiplexService;
use onsale_proto::channel::v1::{MultiplexCall, MultiplexRequest, MultiplexResponse, MultiplexResult};
use onsale_proto::multiplex::{MESSAGE_BYTES, carries, event_id};
use prost::Message as _;
use tokio::sync::mpsc;
use tokio::time::Instant;
use tonic::body::Body;
use tonic::{Code, Request, Response, Status, Streaming};
use tower::Service as _;
use tower::util::BoxCloneSyncService;

use crate::direct::{PREFIX_BYTES, prefix};
use crate::meter::CallMeter;
use crate::metrics::Method;
use crate::stream_end::partner_stream_end;
use crate::{Partners, deadline, status};

/// A stream starts no call while its running requests and unsent results have this size.
const OUTSTANDING_BYTES_MAX: usize = 8 << 20;

type Reply = Result<MultiplexResponse, Status>;

#[derive(Clone)]
pub(crate) struct Multiplex {
    pub partners: Partners,
    /// The other services behind their layers. They must always be ready.
    pub services: BoxCloneSyncService<hyper::Request<Body>, hyper::Response<Body>, Infallible>,
}

#[tonic::async_trait]
impl MultiplexService for Multiplex {
    type MultiplexStream = BoxStream<'static, Reply>;

    async fn multiplex(
        &self,
        request: Request<Streaming<MultiplexRequest>>,
    ) -> Result<Response<Self::MultiplexStream>, Status> {
        let caller = self.partners.caller(&request)?;
        let timeout = deadline::timeout(request.metadata())?;
        let end = partner_stream_end(&self.partners, Method::MULTIPLEX, caller.clone(), None, timeout);
        let calls = Calls {
            multiplex: self.clone(),
            caller,
            authorization: request.metadata().as_ref().get(AUTHORIZATION).cloned(),
            certified: request.extensions().get().cloned(),
            running: FuturesUnordered::new(),
            unsent: VecDeque::new(),
            outstanding_bytes: 0,
        };
        let (sender, mut messages) = mpsc::channel(1);
        tokio::spawn(calls.run(request.into_inner(), Box::pin(end), sender));
        Ok(Response::new(futures::stream::poll_fn(move |cx| messages.poll_recv(cx)).boxed()))
    }
}

struct Calls {
    multiplex: Multiplex,
    caller: Caller,
    authorization: Option<HeaderValue>,
    certified: Option<ClientIdentity>,
    running: FuturesUnordered<BoxFuture<'static, Finished>>,
    unsent: VecDeque<MultiplexResult>,
    outstanding_bytes: usize,
}

struct Finished {
    call_id: u64,
    event: SaleId,
    request_bytes: usize,
    result: Result<Bytes, Status>,
}

impl Calls {
    async fn run(
        mut self,
        mut requests: Streaming<MultiplexRequest>,
        mut end: BoxFuture<'static, Status>,
        sender: mpsc::Sender<Reply>,
    ) {
        let config = self.multiplex.partners.config.clone();
        let mut meter = CallMeter::begin(&self.multiplex.partners.metrics, Method::MULTIPLEX);
        let (mut received, mut received_at) = (VecDeque::new(), Instant::now());
        // Once this is set, nothing more is read.
        let mut final_status: Option<Status> = None;
        let final_status = loop {
            while self.count() < config.session_calls.max(1)
                && self.outstanding_bytes < OUTSTANDING_BYTES_MAX
                && let Some(call) = received.pop_front()
            {
                self.start(call, received_at);
            }
            if let Some(status) = final_status.take_if(|_| self.count() == 0) {
                break status;
            }
            tokio::select! {
                biased;
                Some(finished) = self.running.next() => self.finish(finished),
                Ok(slot) = sender.reserve(), if !self.unsent.is_empty() => {
                    // A sale answers its calls one by one, so let it finish.
                    if !self.running.is_empty() {
                        tokio::task::yield_now().await;
                    }
                    slot.send(Ok(self.take_message()));
                }
                status = &mut end, if final_status.is_none() => final_status = Some(status),
                message = requests.message(), if final_status.is_none() && received.is_empty() => match message {
                    Ok(Some(message)) => (received, received_at) = (VecDeque::from(message.calls), Instant::now()),
                    Ok(None) => final_status = Some(Status::ok("")),
                    Err(error) => {
                        let detailed = status::from_transport_error(&error, config.message_bytes_max + MESSAGE_BYTES);
                        final_status = Some(detailed.unwrap_or(error));
                    }
                },
                () = sender.closed() => return,
            }
        };
        meter.set_code(final_status.code());
        if final_status.code() != Code::Ok {
            // The partner may have gone.
            let _ = sender.send(Err(final_status)).await;
        }
    }

    fn count(&self) -> usize {
        self.running.len() + self.unsent.len()
    }

    fn start(&mut self, mut call: MultiplexCall, received_at: Instant) {
        if call.timeout_ms > 0 {
            // 0 would mean the default. 1 ms is refused, because the deadline has a margin.
            let waited_ms = u32::try_from(received_at.elapsed().as_millis()).unwrap_or(u32::MAX);
            call.timeout_ms = call.timeout_ms.saturating_sub(waited_ms).max(1);
        }
        let (call_id, request_bytes) = (call.call_id, call.request.len());
        let event = SaleId(event_id(&call.request));
        self.outstanding_bytes += request_bytes;
        let response = self.request(&call).map(|it| self.multiplex.services.call(it));
        let result = async move {
            let Ok(response) = response?.await;
            read_response(response).await
        };
        // As in a task of its own, a panic ends only that call.
        let finished = AssertUnwindSafe(result).catch_unwind().map(move |result| Finished {
            call_id,
            event,
            request_bytes,
            result: result.unwrap_or_else(|_| Err(status::internal("internal error: the call was aborted"))),
        });
        self.running.push(Box::pin(finished));
    }

    /// Returns the request by which the call would have arrived alone.
    fn request(&self, call: &MultiplexCall) -> Result<hyper::Request<Body>, Status> {
        let methods = &onsale_proto::PARTNER_METHODS;
        let Some(method) = methods.iter().position(|it| it.path == call.path).filter(|it| carries(*it)) else {
            return Err(status::unimplemented(
                "UNKNOWN_METHOD",
                "this stream does not carry that method. Send it as a call of its own",
            ));
        };
        let mut request = hyper::Request::post(hyper::Uri::from_static(methods[method].path));
        if let Some(authorization) = &self.authorization {
            request = request.header(AUTHORIZATION, authorization);
        }
        if let Some(certified) = &self.certified {
            request = request.extension(certified.clone());
        }
        if call.timeout_ms > 0 {
            let timeout_ms = u64::from(call.timeout_ms).min(deadline::TIMEOUT_MS_MAX);
            request = request.header(&deadline::TIMEOUT, format!("{timeout_ms}m"));
        }
        let frame = Bytes::from([&prefix(call.request.len())[..], &call.request[..]].concat());
        request.body(Body::new(Full::new(frame))).map_err(status::internal_error)
    }

    fn finish(&mut self, call: Finished) {
        let mut result = MultiplexResult { call_id: call.call_id, ..MultiplexResult::default() };
        match call.result {
            Ok(response) => result.payload = response,
            Err(status) => {
                result.code = status.code() as i32;
                result.message = status.message().to_owned();
                result.payload = Bytes::copy_from_slice(status.details());
            }
        }
        // The hint must not reveal that another organiser's event exists.
        let partners = &self.multiplex.partners;
        result.is_leader = matches!(partners.router.leader_location(call.event), LeaderLocation::Here)
            && partners.check_visible(&self.caller, call.event).is_ok();
        self.outstanding_bytes = self.outstanding_bytes + result.encoded_len() - call.request_bytes;
        self.unsent.push_back(result);
    }

    fn take_message(&mut self) -> MultiplexResponse {
        while let Some(Some(finished)) = self.running.next().now_or_never() {
            self.finish(finished);
        }
        let (mut results, mut bytes) = (Vec::new(), 0);
        while bytes < MESSAGE_BYTES
            && let Some(result) = self.unsent.pop_front()
        {
            bytes += result.encoded_len();
            results.push(result);
        }
        self.outstanding_bytes -= bytes;
        MultiplexResponse { results }
    }
}

/// Returns the message of a unary response. tonic puts an error into the headers, and a message into one frame.
async fn read_response(response: hyper::Response<Body>) -> Result<Bytes, Status> {
    if let Some(error) = Status::from_header_map(response.headers()) {
        return Err(error);
    }
    let frame = response.into_body().frame().await.transpose()?;
    let frame = frame.and_then(|it| it.into_data().ok()).unwrap_or_default();
    match frame.split_first_chunk::<PREFIX_BYTES>() {
        Some((head, message)) if *head == prefix(message.len()) => Ok(frame.slice(PREFIX_BYTES..)),
        _ => Err(status::internal("internal error: the response is incomplete")),
    }
}
