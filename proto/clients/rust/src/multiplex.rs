//! Sends concurrent unary calls to one node on a shared `Multiplex` stream.
//!
//! No call waits for the stream. While it is opening, full or refused, as by a node of release 0.3, calls are sent alone.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use bytes::Bytes;
use futures::StreamExt as _;
use onsale_proto::multiplex::MESSAGE_BYTES;
use onsale_proto::partner_method::MULTIPLEX;
use prost::Message as _;
use tokio::sync::{mpsc, oneshot};
use tokio::time::{Instant, sleep};
use tonic::{Code, Status, Streaming};

use crate::api::{MultiplexCall, MultiplexRequest, MultiplexResponse, MultiplexResult};
use crate::error::{Failure, UNREACHABLE};
use crate::lock;
use crate::transport::{Attempt, Requests, Transport, within};

/// Limits the queued calls, and also the unanswered ones.
const CALLS_MAX: usize = 4096;
/// How often a growing message lets other tasks add their calls before it is sent.
const YIELDS_MAX: usize = 4;
/// A stream is closed after this long without an answer, or after twice as long if calls are unanswered.
const IDLE_MAX: Duration = Duration::from_secs(10);
/// The time before a new stream is opened after a failure.
const FAILED_FOR: Duration = Duration::from_millis(500);
/// The same, if the node lacks the rpc.
const UNSUPPORTED_FOR: Duration = Duration::from_secs(60);

#[derive(Default)]
pub struct Multiplexer(Arc<Mutex<State>>);

#[derive(Default)]
enum State {
    #[default]
    Closed,
    /// The stream is opening, or has just failed.
    Unavailable,
    Open(mpsc::Sender<Queued>),
}

/// If this is dropped, the call was never sent.
type Caller = oneshot::Sender<Attempt<MultiplexResult>>;

struct Queued {
    method: usize,
    request: Bytes,
    until: Instant,
    caller: Caller,
}

impl Multiplexer {
    /// Makes one attempt. If its answer says whether the node leads the event, `on_answer` is given that.
    pub async fn call(
        &self,
        transport: &Transport,
        method: usize,
        request: Bytes,
        until: Instant,
        on_answer: impl FnOnce(bool),
    ) -> Attempt<Bytes> {
        let (caller, answer) = oneshot::channel();
        self.enqueue(transport, Queued { method, request: request.clone(), until, caller });
        let result = within(until, async { answer.await.ok().transpose() }).await?;
        // An older node may carry fewer rpcs.
        let Some(result) = result.filter(|it| it.code != Code::Unimplemented as i32) else {
            return transport.unary(method, request, until).await;
        };
        on_answer(result.is_leader);
        match Code::from_i32(result.code) {
            Code::Ok => Ok(result.payload),
            code => Err(Failure::from_status(Status::with_details(code, result.message, result.payload))),
        }
    }

    /// Drops the call if the stream cannot take it now.
    fn enqueue(&self, transport: &Transport, call: Queued) {
        let mut state = lock(&self.0);
        match &*state {
            State::Open(queue) if call.request.len() <= MESSAGE_BYTES / 2 => _ = queue.try_send(call),
            State::Open(_) | State::Unavailable => {}
            State::Closed => {
                *state = State::Unavailable;
                drop(state);
                let task = StreamTask {
                    state: self.0.clone(),
                    transport: transport.clone(),
                    unanswered: BTreeMap::new(),
                    last_id: 0,
                };
                tokio::spawn(task.run());
            }
        }
    }
}

/// Runs one stream.
struct StreamTask {
    state: Arc<Mutex<State>>,
    transport: Transport,
    unanswered: BTreeMap<u64, Caller>,
    last_id: u64,
}

impl StreamTask {
    async fn run(mut self) {
        let (writer, mut messages) = mpsc::channel(1);
        let messages = futures::stream::poll_fn(move |task| messages.poll_recv(task));
        let request = tonic::Request::new(Requests(messages.boxed()));
        let opened = self.transport.open(MULTIPLEX, request, Instant::now() + IDLE_MAX).await;
        let result = match opened {
            Ok(responses) => self.serve(&writer, responses).await,
            Err(failure) => Err(failure),
        };
        drop(writer);
        if let Err(failure) = result {
            self.close(State::Unavailable, &failure.message);
            sleep(if failure.reason == "UNKNOWN_METHOD" { UNSUPPORTED_FOR } else { FAILED_FOR }).await;
        }
    }

    /// Returns when the stream is idle or has failed.
    async fn serve(&mut self, writer: &mpsc::Sender<Bytes>, mut responses: Streaming<Bytes>) -> Attempt<()> {
        let (sender, mut queue) = mpsc::channel(CALLS_MAX);
        *lock(&self.state) = State::Open(sender);
        let mut tick = std::pin::pin!(sleep(IDLE_MAX));
        let mut active_at = Instant::now();
        loop {
            tokio::select! {
                biased;
                message = responses.message() => {
                    self.deliver(message)?;
                    active_at = Instant::now();
                }
                Some((slot, first)) = next_call(writer, &mut queue) => {
                    // It is then sent alone, instead of waiting behind the calls of a stalled event.
                    if self.unanswered.len() >= CALLS_MAX {
                        continue;
                    }
                    if self.unanswered.is_empty() {
                        active_at = Instant::now();
                    }
                    slot.send(self.gather(first, &mut queue).await);
                }
                () = &mut tick => {
                    if active_at.elapsed() >= IDLE_MAX * if self.unanswered.is_empty() { 1 } else { 2 } {
                        return Ok(());
                    }
                    tick.as_mut().reset(Instant::now() + IDLE_MAX);
                }
            }
        }
    }

    /// Returns a message with the queued calls. It never waits for a timer, only for tasks that are ready to run.
    async fn gather(&mut self, first: Queued, queue: &mut mpsc::Receiver<Queued>) -> Bytes {
        for _ in 0..YIELDS_MAX {
            let count = queue.len();
            tokio::task::yield_now().await;
            if queue.len() == count {
                break;
            }
        }
        let (mut calls, mut bytes, now) = (Vec::new(), 0, Instant::now());
        let queued = std::iter::once(first).chain(std::iter::from_fn(|| queue.try_recv().ok()));
        // No call is sent after its caller has left for another node.
        for queued in queued.filter(|it| !it.caller.is_closed()) {
            let method = &onsale_proto::PARTNER_METHODS[queued.method];
            if let Some(on_attempt) = &self.transport.on_attempt {
                on_attempt(method.label);
            }
            self.last_id += 1;
            self.unanswered.insert(self.last_id, queued.caller);
            let call = MultiplexCall {
                call_id: self.last_id,
                path: method.path.into(),
                request: queued.request,
                timeout_ms: queued.until.saturating_duration_since(now).as_millis().max(1) as u32,
            };
            bytes += call.encoded_len();
            calls.push(call);
            if bytes >= MESSAGE_BYTES / 4 {
                break;
            }
        }
        MultiplexRequest { calls }.encode_to_vec().into()
    }

    fn deliver(&mut self, message: Result<Option<Bytes>, Status>) -> Attempt<()> {
        let message = message.map_err(Failure::from_status)?;
        let message = message.ok_or_else(|| Failure::new(UNREACHABLE, "the node has ended the stream"))?;
        // Each payload is copied, so that a response that is kept does not keep the whole message.
        let response = MultiplexResponse::decode(&message[..]).map_err(Failure::unreadable)?;
        for result in response.results {
            if let Some(caller) = self.unanswered.remove(&result.call_id) {
                let _ = caller.send(Ok(result));
            }
        }
        Ok(())
    }

    /// Fails the unanswered calls. Their outcome is unknown, whatever has ended the stream.
    fn close(&mut self, next: State, cause: &str) {
        *lock(&self.state) = next;
        for caller in std::mem::take(&mut self.unanswered).into_values() {
            let _ = caller.send(Err(Failure::new(UNREACHABLE, cause)));
        }
    }
}

/// Waits until the stream can take a message, and there is a call for it.
async fn next_call<'a>(
    writer: &'a mpsc::Sender<Bytes>,
    queue: &mut mpsc::Receiver<Queued>,
) -> Option<(mpsc::Permit<'a, Bytes>, Queued)> {
    let slot = writer.reserve().await.ok()?;
    Some((slot, queue.recv().await?))
}

impl Drop for StreamTask {
    fn drop(&mut self) {
        self.close(State::Closed, "the stream has ended");
    }
}
