//! The receiving end of a gateway link. Calls that a peer forwards go to local sales, and are never forwarded again.
//!
//! The service runs on the peer listener, which admits only cluster nodes. Requests are read only while the response
//! stream is polled, which applies backpressure to a peer that does not read its answers.

use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::task::{Context, Poll, ready};
use std::time::Duration;

use bytes::Bytes;
use futures::Stream;
use onsale_actors::calls::{AnswerReceiver, CallIds, Calls};
use onsale_actors::codec::record::Records;
use onsale_core::ids::SaleId;
use onsale_log::peer::v1::forward_service_server::{ForwardService, ForwardServiceServer};
use onsale_log::peer::v1::{ForwardAnswers, ForwardBatch, ForwardRequest, ForwardResponse};
use onsale_proto::channel::v1::FailureReason;
use tokio::sync::mpsc;
use tokio::time::Instant;
use tonic::service::Routes;
use tonic::{Request, Response, Status, Streaming};

use super::directory::{Directory, Route};
use super::link::FRAME_BYTES_MAX;
use crate::answers::pack_failures;
use crate::trace::{ForwardedSpan, Tracer};

const ANSWERS_PER_FRAME: usize = 256;

pub struct Forwarding {
    directory: Arc<dyn Directory>,
    tracer: Tracer,
    calls_max: usize,
    busy_retry_ms: u32,
}

impl Forwarding {
    pub fn service(
        directory: Arc<dyn Directory>,
        config: &super::Config,
        tracer: Tracer,
    ) -> ForwardServiceServer<Forwarding> {
        ForwardServiceServer::new(Forwarding {
            directory,
            tracer,
            calls_max: config.link_calls_max,
            busy_retry_ms: config.busy_retry_ms,
        })
        .max_decoding_message_size(FRAME_BYTES_MAX)
        .max_encoding_message_size(FRAME_BYTES_MAX)
    }

    /// Adds the service to a listener's routes, so that its codec is compiled at this crate's optimisation level.
    #[inline(never)]
    pub fn add_to(routes: Routes, service: ForwardServiceServer<Forwarding>) -> Routes {
        routes.add_service(service)
    }
}

#[tonic::async_trait]
impl ForwardService for Forwarding {
    type ForwardStream = Forwarded;

    async fn forward(&self, request: Request<Streaming<ForwardRequest>>) -> Result<Response<Forwarded>, Status> {
        // Every queued answer is for at least one outstanding call, so this is never full.
        let (sender, answers) = mpsc::channel(self.calls_max + 1);
        Ok(Response::new(Forwarded {
            requests: request.into_inner(),
            requests_ended: false,
            ready: Vec::new(),
            directory: self.directory.clone(),
            tracer: self.tracer.clone(),
            sender,
            answers,
            outstanding: Arc::default(),
            calls_max: self.calls_max,
            busy_retry_ms: self.busy_retry_ms,
        }))
    }
}

/// The response stream for one peer. Polling it also reads the peer's requests.
pub struct Forwarded {
    requests: Streaming<ForwardRequest>,
    requests_ended: bool,
    directory: Arc<dyn Directory>,
    tracer: Tracer,
    sender: mpsc::Sender<ForwardAnswers>,
    answers: mpsc::Receiver<ForwardAnswers>,
    /// Answers for the next frame.
    ready: Vec<ForwardAnswers>,
    /// The number of calls whose answers have not been dequeued yet.
    outstanding: Arc<AtomicUsize>,
    calls_max: usize,
    busy_retry_ms: u32,
}

impl Forwarded {
    /// Submits a batch to its sale. Returns the answers if it is refused immediately.
    fn submit(&self, batch: ForwardBatch) -> Result<Option<ForwardAnswers>, Status> {
        let ForwardBatch { batch_id, sale_id, records, call_ids, timeout_ms, trace } = batch;
        let mismatch = || Status::invalid_argument("the numbers of records and call IDs differ");
        let call_ids = CallIds::packed(call_ids).ok_or_else(mismatch)?;
        let count = call_ids.len();
        if Records::new(&records).count() != count {
            return Err(mismatch());
        }
        let span = ForwardedSpan::begin(&self.tracer, &trace, SaleId(sale_id), count).map(Box::new);
        let refuse = |call_ids: &CallIds, reason, retry_after_ms| {
            let (packed, count) = pack_failures(call_ids, reason, retry_after_ms);
            Ok(Some(ForwardAnswers { batch_id, packed, count }))
        };
        if self.outstanding.load(Ordering::Relaxed) + count > self.calls_max {
            return refuse(&call_ids, FailureReason::Busy, self.busy_retry_ms);
        }
        self.outstanding.fetch_add(count, Ordering::Relaxed);
        let calls = Calls {
            records,
            call_ids,
            deadline: Instant::now() + Duration::from_millis(timeout_ms.into()),
            trace: span.as_ref().map(|span| span.traced()),
            answers: Arc::new(Batch { batch_id, sender: self.sender.clone(), span }),
        };
        let route = self.directory.route_here(SaleId(sale_id), calls);
        let (calls, reason, retry_after_ms) = match route {
            Route::Taken => return Ok(None),
            Route::Full(calls) => (calls, FailureReason::Busy, self.busy_retry_ms),
            // A sale that is unknown here is one that the peer has learnt of first.
            Route::NoLeader(calls) | Route::Node(_, calls) | Route::UnknownSale(calls) => {
                (calls, FailureReason::NoLeader, 0)
            }
        };
        self.outstanding.fetch_sub(count, Ordering::Relaxed);
        refuse(&calls.call_ids, reason, retry_after_ms)
    }
}

impl Stream for Forwarded {
    type Item = Result<ForwardResponse, Status>;

    fn poll_next(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<Option<Self::Item>> {
        let this = &mut *self;
        loop {
            // Ask for at least one answer, because a limit of 0 would not register the waker.
            let room = ANSWERS_PER_FRAME - this.ready.len().min(ANSWERS_PER_FRAME - 1);
            // The queue never closes, because this stream holds a sender.
            if let Poll::Ready(taken) = this.answers.poll_recv_many(cx, &mut this.ready, room) {
                let taken = &this.ready[this.ready.len() - taken..];
                let calls: usize = taken.iter().map(|answers| answers.count as usize).sum();
                this.outstanding.fetch_sub(calls, Ordering::Relaxed);
            }
            if !this.ready.is_empty() {
                let answers = std::mem::take(&mut this.ready);
                return Poll::Ready(Some(Ok(ForwardResponse { answers })));
            }
            if this.requests_ended {
                return if this.outstanding.load(Ordering::Relaxed) == 0 { Poll::Ready(None) } else { Poll::Pending };
            }
            match ready!(Pin::new(&mut this.requests).poll_next(cx)) {
                Some(Ok(ForwardRequest { batches })) => {
                    for batch in batches {
                        match this.submit(batch) {
                            Ok(refused) => this.ready.extend(refused),
                            Err(status) => return Poll::Ready(Some(Err(status))),
                        }
                    }
                }
                Some(Err(status)) => return Poll::Ready(Some(Err(status))),
                None => this.requests_ended = true,
            }
        }
    }
}

/// Sends one batch's answers to the response stream.
struct Batch {
    batch_id: u64,
    sender: mpsc::Sender<ForwardAnswers>,
    /// This node's trace spans, if the peer traces these calls.
    span: Option<Box<ForwardedSpan>>,
}

impl AnswerReceiver for Batch {
    fn answer(&self, packed: Bytes, count: u32) {
        if let Some(span) = &self.span {
            span.answered();
        }
        // This fails only if the peer's stream has closed, in which case nothing awaits the answers.
        let _ = self.sender.try_send(ForwardAnswers { batch_id: self.batch_id, packed, count });
    }

    fn is_abandoned(&self) -> bool {
        self.sender.is_closed()
    }
}
