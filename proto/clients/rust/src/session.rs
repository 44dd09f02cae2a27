//! Batches concurrent calls to one node on a `Session` stream. It makes single attempts, and `retry` repeats them.
//!
//! A caller takes one lock, writes its call into the next message, and waits for its answer. One task reads the answers
//! and times out all calls, so a call has no timer of its own. A call keeps its ID until it is answered or the stream
//! ends, even if its caller has gone, so an answer cannot reach the wrong caller.

use std::collections::VecDeque;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use bytes::Bytes;
use futures::StreamExt as _;
use prost::Message as _;
use tokio::sync::{Notify, Semaphore, oneshot};
use tokio::time::{Instant, sleep, timeout_at};
use tonic::metadata::AsciiMetadataValue;

use crate::api::session_result::Result as Outcome;
use crate::api::{SessionCall, SessionDone, SessionRequest, SessionResponse};
use crate::error::{Failure, UNKNOWN_OUTCOME, UNREACHABLE};
use crate::lock;
use crate::packed::{self, Batchable};
use crate::transport::{Attempt, Requests, Transport};

/// Half of what a node allows by default. Further callers wait.
const OUTSTANDING_MAX: usize = 8192;
const MESSAGE_CALLS: usize = 256;
/// A message is closed at this size, and a larger call is sent alone as a unary call.
const MESSAGE_BYTES: usize = 32 << 10;
/// How often a growing message lets other tasks add their calls before it is sent.
const YIELDS_MAX: usize = 4;
/// The precision of timeouts.
const TICK: Duration = Duration::from_millis(50);
/// A stream without answers is closed after this time, or after twice as long if callers are waiting.
const IDLE_MAX: Duration = Duration::from_secs(10);
/// How long unary calls are used after a node has refused a session, as release 0.3 does for a bound key.
const REFUSED_FOR: Duration = Duration::from_secs(60);

/// `None` means that the call had no effect, and that a unary call must make it or explain its error.
pub type Answer = Attempt<Option<SessionDone>>;

pub struct Session {
    transport: Transport,
    /// Each entry in `State::calls` has taken one permit.
    capacity: Semaphore,
    state: Mutex<State>,
}

/// The state of one stream.
#[derive(Default)]
struct State {
    /// Wakes the stream's writer, and identifies the stream. It is `None` if there is no stream.
    writer: Option<Arc<Notify>>,
    /// Nothing is sent before the node has accepted the stream.
    is_open: bool,
    refused_until: Option<Instant>,
    unsent: VecDeque<Batch>,
    /// The unanswered calls, by ID.
    calls: Vec<Option<Pending>>,
    free_ids: Vec<u32>,
}

struct Pending {
    /// `None` after the timeout.
    caller: Option<oneshot::Sender<Answer>>,
    until: Instant,
}

#[derive(Default)]
struct Batch {
    packed: Vec<u8>,
    nested: Vec<SessionCall>,
    nested_bytes: usize,
    count: usize,
}

impl Batch {
    fn is_full(&self) -> bool {
        self.count >= MESSAGE_CALLS || self.packed.len() + self.nested_bytes >= MESSAGE_BYTES
    }
}

impl Session {
    pub fn new(transport: Transport) -> Session {
        Session { transport, capacity: Semaphore::new(OUTSTANDING_MAX), state: Mutex::default() }
    }

    pub async fn call(self: &Arc<Self>, call: &dyn Batchable, until: Instant) -> Answer {
        let permit = match self.capacity.try_acquire() {
            Ok(permit) => permit,
            Err(_) => match Box::pin(timeout_at(until, self.capacity.acquire())).await {
                Ok(Ok(permit)) => permit,
                _ => return Err(Failure::timeout().unsent()),
            },
        };
        let Some(answer) = self.enqueue(call, until) else {
            return Ok(None);
        };
        permit.forget();
        answer.await.unwrap_or_else(|_| Err(closed()))
    }

    /// Returns `None` if the call must be sent as a unary call.
    fn enqueue(self: &Arc<Self>, call: &dyn Batchable, until: Instant) -> Option<oneshot::Receiver<Answer>> {
        let (caller, answer) = oneshot::channel();
        let mut guard = lock(&self.state);
        let state = &mut *guard;
        if state.refused_until.is_some_and(|end| Instant::now() < end) {
            return None;
        }
        if state.unsent.back().is_none_or(Batch::is_full) {
            state.unsent.push_back(Batch::default());
        }
        let batch = state.unsent.back_mut()?;
        let call_id = state.free_ids.last().copied().unwrap_or(state.calls.len() as u32);
        if !packed::write(call, call_id, &mut batch.packed) {
            let call = SessionCall { call_id, call: Some(call.nested()) };
            let bytes = call.encoded_len();
            if bytes > MESSAGE_BYTES {
                return None;
            }
            batch.nested_bytes += bytes;
            batch.nested.push(call);
        }
        batch.count += 1;
        if state.free_ids.pop().is_none() {
            state.calls.push(None);
        }
        state.calls[call_id as usize] = Some(Pending { caller: Some(caller), until });
        // A message's first call wakes the writer, and starts the stream if there is none.
        if batch.count == 1 {
            let is_new = state.writer.is_none();
            state.refused_until = None;
            let writer = state.writer.get_or_insert_default().clone();
            drop(guard);
            writer.notify_one();
            if is_new {
                let task = StreamTask { session: self.clone(), writer, end: closed() };
                tokio::spawn(task.run());
            }
        }
        Some(answer)
    }

    /// Returns the next message, or `None` once the stream of `writer` has ended. It yields to other tasks for as long
    /// as the message grows, up to `YIELDS_MAX` times.
    async fn next_message(&self, writer: &Arc<Notify>) -> Option<Bytes> {
        let (mut count, mut yields) = (0, 0);
        let batch = loop {
            {
                let mut state = lock(&self.state);
                state.writer.as_ref().filter(|it| Arc::ptr_eq(it, writer))?;
                if let Some(batch) = state.unsent.front().filter(|it| state.is_open && it.count > 0) {
                    if batch.is_full() || batch.count == count || yields == YIELDS_MAX {
                        break state.unsent.pop_front()?;
                    }
                    count = batch.count;
                }
            }
            if count == 0 {
                writer.notified().await;
            } else {
                yields += 1;
                tokio::task::yield_now().await;
            }
        };
        let (calls, packed) = (batch.nested, batch.packed.into());
        Some(SessionRequest { calls, packed }.encode_to_vec().into())
    }

    /// Hands the answers of a message to their callers.
    fn deliver(&self, message: Bytes) -> Attempt<()> {
        let SessionResponse { results, packed } = SessionResponse::decode(message).map_err(Failure::unreadable)?;
        let mut answers = Vec::with_capacity(results.len() + packed.len() / 32);
        answers.extend(results.into_iter().map(|it| (it.call_id, answer(it.result))));
        let mut rest = &packed[..];
        while !rest.is_empty() {
            let (call_id, outcome) =
                packed::read(&mut rest).ok_or_else(|| Failure::unreadable("a packed result is cut short"))?;
            answers.push((call_id, answer(Some(outcome))));
        }
        let mut state = lock(&self.state);
        let take = |(call_id, _): &(u32, Answer)| {
            let pending = state.calls.get_mut(*call_id as usize)?.take()?;
            state.free_ids.push(*call_id);
            Some(pending)
        };
        let calls: Vec<Option<Pending>> = answers.iter().map(take).collect();
        drop(state);
        self.capacity.add_permits(calls.iter().flatten().count());
        for (pending, (_, answer)) in calls.into_iter().zip(answers) {
            if let Some(caller) = pending.and_then(|it| it.caller) {
                let _ = caller.send(answer);
            }
        }
        Ok(())
    }

    /// Fails the calls that have timed out, and returns whether any caller is still waiting.
    fn expire(&self, now: Instant) -> bool {
        let mut is_awaited = false;
        for pending in lock(&self.state).calls.iter_mut().flatten() {
            if let Some(caller) = pending.caller.take_if(|_| pending.until <= now) {
                let _ = caller.send(Err(Failure::timeout()));
            }
            is_awaited |= pending.caller.is_some();
        }
        is_awaited
    }
}

/// Runs one stream. When it is dropped, even with its runtime, the unanswered calls fail with `end`.
struct StreamTask {
    session: Arc<Session>,
    writer: Arc<Notify>,
    end: Box<Failure>,
}

impl StreamTask {
    async fn run(mut self) {
        if let Err(failure) = self.serve().await {
            self.end = failure;
        }
    }

    async fn serve(&self) -> Attempt<()> {
        let session = &self.session;
        let mut responses = self.open().await?;
        lock(&session.state).is_open = true;
        self.writer.notify_one();
        let mut heard = Instant::now();
        let mut tick = std::pin::pin!(sleep(TICK));
        loop {
            tokio::select! {
                biased;
                () = &mut tick => {
                    let now = Instant::now();
                    let limit = if session.expire(now) { 2 * IDLE_MAX } else { IDLE_MAX };
                    if now >= heard + limit {
                        return Ok(());
                    }
                    tick.as_mut().reset(now + TICK);
                }
                message = responses.message() => {
                    session.deliver(message.map_err(Failure::from_status)?.ok_or_else(closed)?)?;
                    heard = Instant::now();
                }
            }
        }
    }

    /// Gives up when any call times out, so that none is sent after its caller has left for another node.
    async fn open(&self) -> Attempt<tonic::Streaming<Bytes>> {
        let session = &self.session;
        let messages =
            futures::stream::unfold((session.clone(), self.writer.clone()), |(session, writer)| async move {
                let message = session.next_message(&writer).await?;
                Some((message, (session, writer)))
            });
        let mut request = tonic::Request::new(Requests(messages.fuse().boxed()));
        request.metadata_mut().insert("onsale-rejections", AsciiMetadataValue::from_static("results"));
        let mut opening =
            session.transport.open(onsale_proto::partner_method::SESSION, request, Instant::now() + IDLE_MAX);
        loop {
            let now = Instant::now();
            if lock(&session.state).calls.iter().flatten().any(|it| it.until <= now) {
                return Err(Failure::timeout());
            }
            if let Ok(result) = timeout_at(now + TICK, &mut opening).await {
                return result;
            }
        }
    }
}

impl Drop for StreamTask {
    fn drop(&mut self) {
        let is_refused = !self.end.is_transient();
        let is_lasting = matches!(&*self.end.reason, "FORBIDDEN" | "TOO_LARGE");
        let next = State { refused_until: is_lasting.then(|| Instant::now() + REFUSED_FOR), ..State::default() };
        let state = std::mem::replace(&mut *lock(&self.session.state), next);
        self.writer.notify_one();
        let answer = if state.is_open {
            // The stream's status says nothing about the calls that it has carried.
            Err(Failure::new(UNREACHABLE, self.end.message.clone()))
        } else if is_refused {
            Ok(None)
        } else {
            Err(self.end.clone().unsent())
        };
        self.session.capacity.add_permits(state.calls.iter().flatten().count());
        for caller in state.calls.into_iter().filter_map(|it| it?.caller) {
            let _ = caller.send(answer.clone());
        }
    }
}

fn closed() -> Box<Failure> {
    Failure::new(UNREACHABLE, "the session has ended")
}

/// Converts a result to what the unary call would report.
fn answer(outcome: Option<Outcome>) -> Answer {
    use crate::api::FailureReason::{Busy, DeadlinePassed, DiskFull, NoLeader};
    use crate::api::RejectionReason::Unspecified;

    let delay = |ms: u32| Duration::from_millis(ms.into());
    match outcome {
        Some(Outcome::Done(done)) => Ok(Some(done)),
        // The node is older and gives no explanation, or newer and gives a reason without a name here.
        Some(Outcome::Rejected(it)) if it.message.is_empty() || it.reason() == Unspecified => Ok(None),
        Some(Outcome::Rejected(rejected)) => {
            let reason = rejected.reason().as_str_name().trim_start_matches("REJECTION_REASON_");
            let mut failure = Failure::new(reason, rejected.message);
            failure.retry_after = (rejected.retry_after_ms > 0).then(|| delay(rejected.retry_after_ms));
            failure.metadata = rejected.metadata;
            failure.metadata.extend([
                ("retry".to_owned(), rejected.retry),
                ("revision".to_owned(), rejected.revision.to_string()),
                ("log_index".to_owned(), rejected.log_index.to_string()),
            ]);
            Err(failure)
        }
        Some(Outcome::Failed(failed)) => {
            let message = match failed.reason() {
                Busy => "the node is overloaded, or the rate limit was exceeded",
                NoLeader => "the event currently has no leader",
                DeadlinePassed => "the deadline passed before the call was processed",
                DiskFull => "the disk of the event's leader is full",
                _ => return Ok(None),
            };
            let reason = failed.reason().as_str_name().trim_start_matches("FAILURE_REASON_");
            let mut failure = Failure::new(reason, message);
            failure.retry_after = Some(delay(failed.retry_after_ms));
            Err(failure)
        }
        _ => Err(Failure::new(UNKNOWN_OUTCOME, "the node got no answer from the event's leader")),
    }
}
