//! The outgoing answers of one session. Sale actors queue them, and the stream merges them into messages.
//! An answer has the form of its call: a *nested* protobuf message, or *packed* bytes.
//!
//! The queue has room for every outstanding call, and a call stays outstanding until its answer is dequeued. A partner
//! that stops reading therefore gets BUSY for further calls, and memory use stays bounded.

use std::collections::HashMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::task::{Context, Poll, ready};

use bytes::{Bytes, BytesMut};
use onsale_actors::calls::AnswerReceiver;
use onsale_actors::codec::answer::{self, Answer, AnswerDetail, DecidedAt};
use onsale_api::rejection;
use onsale_engine::answers::{BUSY, CallOutcome, iter_packed};
use onsale_engine::trace::CallSpan;
use onsale_proto::channel::v1::session_result::Result as Outcome;
use onsale_proto::channel::v1::{
    SessionDone, SessionFailed, SessionPrice, SessionRejected, SessionResponse, SessionResult, SessionUnknown,
    StartPaymentResponse,
};
use tokio::sync::mpsc;

use crate::metrics::CallEncoding::{self, Nested, Packed};
use crate::payment_page::Page;
use crate::{output, references, status};

/// A message is closed when it has this many bytes of packed answers.
const MESSAGE_BYTES: usize = 64 << 10;
const CHUNKS_AT_ONCE: usize = 128;

/// What the node adds to the answers of one message, by call ID.
#[derive(Default)]
pub struct Additions {
    pub pages: HashMap<u32, Page>,
    /// The IDs of the holds and orders that calls with a reference create.
    pub ids: HashMap<u32, Bytes>,
}

/// The answers to `count` calls, queued in packed form. They are sent in the `encoding` of their calls.
struct Chunk {
    packed: Bytes,
    count: u32,
    encoding: CallEncoding,
    additions: Option<Arc<Additions>>,
    /// An answer that has no packed form.
    result: Option<SessionResult>,
    /// The span of the request message. It ends when these answers are sent.
    span: Option<Arc<CallSpan>>,
}

/// Receives answers from a sale actor.
struct Sink {
    queue: mpsc::Sender<Chunk>,
    /// Counts the calls that were answered BUSY. Among answers that arrive together, either all or none are.
    busy_count: Arc<AtomicUsize>,
    encoding: CallEncoding,
    additions: Option<Arc<Additions>>,
    span: Option<Arc<CallSpan>>,
}

impl AnswerReceiver for Sink {
    fn answer(&self, packed: Bytes, count: u32) {
        let first = iter_packed(&packed).next();
        if first.is_some_and(|head| head.ending == CallOutcome::Failed(BUSY)) {
            self.busy_count.fetch_add(count as usize, Ordering::Relaxed);
        }
        // This fails only if the stream was dropped, in which case nobody is waiting.
        let _ = self.queue.try_send(Chunk {
            packed,
            count,
            encoding: self.encoding,
            additions: self.additions.clone(),
            result: None,
            span: self.span.clone(),
        });
    }

    fn is_abandoned(&self) -> bool {
        self.queue.is_closed()
    }
}

/// Delivers the result of a call that is handled outside the sale actors.
pub struct Responder {
    queue: mpsc::Sender<Chunk>,
    call_id: u32,
    calls: u32,
}

impl Responder {
    pub fn answer(self, result: Outcome) {
        // This fails only if the stream was dropped, in which case nobody is waiting.
        let _ = self.queue.try_send(Chunk {
            packed: Bytes::new(),
            count: self.calls,
            encoding: Nested,
            additions: None,
            result: Some(SessionResult { call_id: self.call_id, result: Some(result) }),
            span: None,
        });
    }
}

pub struct Replies {
    queue: mpsc::Sender<Chunk>,
    receiver: mpsc::Receiver<Chunk>,
    batch: Vec<Chunk>,
    /// How many chunks of `batch` have been sent.
    merged: usize,
    /// The number of calls whose answers have not been sent.
    outstanding: Arc<AtomicUsize>,
    busy_count: Arc<AtomicUsize>,
    calls_max: usize,
    packed_sink: Arc<dyn AnswerReceiver>,
    nested_sink: Arc<dyn AnswerReceiver>,
}

impl Replies {
    pub fn new(calls_max: usize) -> Replies {
        let (queue, receiver) = mpsc::channel(calls_max.max(1));
        let busy_count = Arc::new(AtomicUsize::new(0));
        let sink = |encoding| {
            Arc::new(Sink {
                queue: queue.clone(),
                busy_count: busy_count.clone(),
                encoding,
                additions: None,
                span: None,
            })
        };
        Replies {
            receiver,
            batch: Vec::new(),
            merged: 0,
            outstanding: Arc::default(),
            calls_max,
            packed_sink: sink(Packed),
            nested_sink: sink(Nested),
            queue,
            busy_count,
        }
    }

    /// Returns and resets the number of calls that were answered BUSY.
    pub(crate) fn take_busy_count(&self) -> usize {
        match self.busy_count.load(Ordering::Relaxed) {
            0 => 0,
            _ => self.busy_count.swap(0, Ordering::Relaxed),
        }
    }

    /// Returns how many more calls may be outstanding.
    pub fn capacity(&self) -> usize {
        self.calls_max.saturating_sub(self.outstanding.load(Ordering::Relaxed))
    }

    pub fn is_idle(&self) -> bool {
        self.outstanding.load(Ordering::Relaxed) == 0
    }

    /// Marks calls as outstanding, and returns the sink for their answers.
    pub fn register(
        &self,
        calls: usize,
        encoding: CallEncoding,
        additions: &Option<Arc<Additions>>,
        span: &Option<Arc<CallSpan>>,
    ) -> Arc<dyn AnswerReceiver> {
        self.outstanding.fetch_add(calls, Ordering::Relaxed);
        if span.is_some() || additions.is_some() {
            Arc::new(Sink {
                queue: self.queue.clone(),
                busy_count: self.busy_count.clone(),
                encoding,
                additions: additions.clone(),
                span: span.clone(),
            })
        } else if encoding == Nested {
            self.nested_sink.clone()
        } else {
            self.packed_sink.clone()
        }
    }

    /// Registers one call that is answered outside the sale actors and counts as `calls` outstanding calls.
    pub fn responder(&self, call_id: u32, calls: u32) -> Responder {
        self.outstanding.fetch_add(calls as usize, Ordering::Relaxed);
        Responder { queue: self.queue.clone(), call_id, calls }
    }

    /// Returns queued answers as one message of at most about 64 KiB.
    pub(crate) fn poll_message(&mut self, cx: &mut Context<'_>) -> Poll<SessionResponse> {
        if self.merged == self.batch.len() {
            self.batch.clear();
            self.merged = 0;
            // The queue never closes, because `self` holds a sender.
            ready!(self.receiver.poll_recv_many(cx, &mut self.batch, CHUNKS_AT_ONCE));
        }
        Poll::Ready(self.merge())
    }

    /// Merges dequeued chunks up to the size of a message, but always at least one.
    fn merge(&mut self) -> SessionResponse {
        let (mut bytes, mut packed_bytes, mut answers) = (0, 0, 0);
        let mut chunks = 0;
        for chunk in &self.batch[self.merged..] {
            bytes += chunk.packed.len();
            if chunks > 0 && bytes > MESSAGE_BYTES {
                break;
            }
            chunks += 1;
            answers += chunk.count as usize;
            packed_bytes += if chunk.encoding == Nested { 0 } else { chunk.packed.len() };
        }
        let mut response = SessionResponse::default();
        let mut packed = BytesMut::new();
        for chunk in &mut self.batch[self.merged..self.merged + chunks] {
            let bytes = std::mem::take(&mut chunk.packed);
            if let Some(span) = chunk.span.take() {
                span.end(false);
            }
            response.results.extend(chunk.result.take());
            if chunk.encoding == Nested {
                let additions = chunk.additions.take();
                response.results.extend(results(&bytes, additions.as_deref()));
            } else if bytes.len() == packed_bytes {
                // This chunk has all the packed bytes, so no copy is needed.
                response.packed = bytes;
            } else {
                packed.reserve(packed_bytes - packed.len());
                packed.extend_from_slice(&bytes);
            }
        }
        if !packed.is_empty() {
            response.packed = packed.freeze();
        }
        self.merged += chunks;
        self.outstanding.fetch_sub(answers, Ordering::Relaxed);
        response
    }
}

/// Moves the packed rejections of a response to its nested results, and adds the delays that depend on the time.
pub(crate) fn explain_rejections(response: &mut SessionResponse, now_ms: u64) {
    let is_rejection = |outcome| matches!(outcome, CallOutcome::Rejected | CallOutcome::KeyExpired);
    if iter_packed(&response.packed).any(|it| is_rejection(it.ending)) {
        let mut others = Vec::new();
        for answer in iter_packed(&response.packed) {
            if is_rejection(answer.ending) {
                response.results.extend(results(answer.bytes, None));
            } else {
                others.extend_from_slice(answer.bytes);
            }
        }
        response.packed = others.into();
    }
    for result in &mut response.results {
        if let Some(Outcome::Rejected(rejected)) = &mut result.result
            && rejected.retry == rejection::retry_name(onsale_core::rejection::Retry::Later)
        {
            rejected.retry_after_ms = status::retry_delay(&rejected.metadata, now_ms).as_millis() as u32;
        }
    }
}

/// Converts packed answers to nested messages.
pub fn results(packed: &[u8], additions: Option<&Additions>) -> impl Iterator<Item = SessionResult> {
    answer::decode(packed).map(move |(call_id, mut answer, detail)| {
        let page = additions.and_then(|it| it.pages.get(&call_id));
        let id = match (&mut answer, additions.and_then(|it| it.ids.get(&call_id))) {
            (Answer::Done { done, .. }, Some(id)) => references::placed_id(id.clone(), done),
            _ => Bytes::new(),
        };
        let mut outcome = result(answer, detail, page);
        if let Outcome::Done(done) = &mut outcome {
            done.id = id;
        }
        SessionResult { call_id, result: Some(outcome) }
    })
}

pub fn result(answer: Answer, detail: Option<AnswerDetail>, page: Option<&Page>) -> Outcome {
    let cost = match (detail, &answer, page) {
        (Some(AnswerDetail::Payment(payment)), Answer::Done { log_index, .. }, Some(page)) => {
            return Outcome::Payment(StartPaymentResponse {
                payment: Some(page.add_url(*payment)),
                log_index: *log_index,
            });
        }
        (Some(AnswerDetail::Cost(cost)), _, _) => Some(cost),
        _ => None,
    };
    match answer {
        Answer::Done { log_index, done } => {
            let onsale_core::outcome::Done { revision, deadline_ms, seats } = done;
            Outcome::Done(SessionDone {
                revision: revision.0,
                log_index,
                deadline_ms,
                seats: output::runs(&seats),
                price: cost.map(|cost| SessionPrice { total: cost.total, tax: cost.tax, tickets: cost.tickets }),
                ..Default::default()
            })
        }
        Answer::Rejected { at: DecidedAt { revision, log_index }, rejection } => Outcome::Rejected(SessionRejected {
            message: rejection::explanation(rejection).into_text(),
            retry_after_ms: 0,
            reason: rejection::reason(rejection).into(),
            retry: rejection::retry_name(rejection.retry()).into(),
            metadata: status::metadata(rejection).into_iter().map(|(name, value)| (name.to_owned(), value)).collect(),
            revision: revision.0,
            log_index,
        }),
        Answer::Failed { reason, retry_after_ms } => {
            Outcome::Failed(SessionFailed { reason: reason.into(), retry_after_ms, detail: String::new() })
        }
        Answer::Unknown => Outcome::Unknown(SessionUnknown {}),
    }
}
