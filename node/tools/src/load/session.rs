//! Sends packed calls over `SessionService.Session`. [`Stream`] is the bare stream, which the benchmark drives itself.
//! [`Sessions`] shares one stream among many buyers: if the stream breaks, it connects to the next node and resends the
//! unanswered calls with the same idempotency keys.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use cluster::components::Net;
use proto::channel::v1::session_service_client::SessionServiceClient;
use proto::channel::v1::{FailureReason, SessionRequest, SessionResponse};
use tokio::sync::{mpsc, oneshot};
use tokio::time::Instant;
use tokio_stream::wrappers::ReceiverStream;
use tonic::Status;
use tonic::transport::Channel;

use super::call::{Answer, Call, Id};
use super::client::{GaveUp, RetryStats};
use super::connect::{self, Bearer};
use super::packed::{Answers, CallHeader, Outcome, Packed, Writer};
use super::slab::Slab;

/// One open session stream.
pub struct Stream {
    requests: mpsc::Sender<SessionRequest>,
    answers: tonic::Streaming<SessionResponse>,
}

impl Stream {
    /// `capacity` is the number of messages that may be queued for sending.
    pub async fn open(channel: Channel, key: Bearer, capacity: usize) -> Result<Stream, Status> {
        let (requests, queued) = mpsc::channel(capacity);
        let answers = SessionServiceClient::with_interceptor(channel, key)
            .max_decoding_message_size(16 << 20)
            .session(ReceiverStream::new(queued))
            .await?
            .into_inner();
        Ok(Stream { requests, answers })
    }

    /// Sends one message. An error means that the stream has closed.
    pub async fn send(&self, packed: Bytes) -> Result<(), Status> {
        let request = SessionRequest {
            calls: Vec::new(),
            packed,
        };
        self.requests
            .send(request)
            .await
            .map_err(|_| Status::unavailable("the stream has closed"))
    }

    /// Receives the next message of packed answers. An error means that the stream has closed.
    pub async fn answers(&mut self) -> Result<Bytes, Status> {
        match self.answers.message().await? {
            Some(response) => Ok(response.packed),
            None => Err(Status::unavailable("the node closed the stream")),
        }
    }
}

/// The maximum number of calls in flight. Further calls wait in the mailbox.
const OUTSTANDING_MAX: usize = 8192;
const CALLS_PER_MESSAGE: usize = 100;
/// A stream is abandoned if it has calls in flight and receives nothing for this long.
const SILENCE_MAX: Duration = Duration::from_secs(6);
const RECONNECT_DELAY: Duration = Duration::from_millis(20);
const RETRY_DELAY_MIN: Duration = Duration::from_millis(20);

struct Pending {
    event: u64,
    key: Id,
    call: Call,
    reply: oneshot::Sender<Result<Answer, GaveUp>>,
}

/// A handle that is cheap to clone. The stream closes when the last one is dropped.
#[derive(Clone)]
pub struct Sessions {
    mailbox: mpsc::Sender<Pending>,
}

impl Sessions {
    pub fn start(
        net: Arc<dyn Net>,
        nodes: Vec<String>,
        key: Bearer,
        stats: Arc<RetryStats>,
    ) -> Sessions {
        let (mailbox, inbox) = mpsc::channel(1024);
        let task = SessionTask {
            net,
            nodes,
            key,
            stats,
            inbox,
            outstanding: Slab::new(OUTSTANDING_MAX),
            retries: BTreeMap::new(),
            retry_count: 0,
        };
        tokio::spawn(task.run());
        Sessions { mailbox }
    }

    pub async fn call(&self, event: u64, key: Id, call: Call) -> Result<Answer, GaveUp> {
        let (reply, answer) = oneshot::channel();
        let pending = Pending {
            event,
            key,
            call,
            reply,
        };
        let ended = || GaveUp::Status("the session has ended".to_owned());
        self.mailbox.send(pending).await.map_err(|_| ended())?;
        answer.await.map_err(|_| ended())?
    }
}

struct SessionTask {
    net: Arc<dyn Net>,
    nodes: Vec<String>,
    key: Bearer,
    stats: Arc<RetryStats>,
    inbox: mpsc::Receiver<Pending>,
    outstanding: Slab<Pending>,
    /// Calls to resend, by due time. The counter makes the keys unique.
    retries: BTreeMap<(Instant, u64), Pending>,
    retry_count: u64,
}

/// All handles have been dropped.
struct Shutdown;

impl SessionTask {
    async fn run(mut self) {
        let mut node = 0;
        while !self.inbox.is_closed() || !self.inbox.is_empty() {
            let address = &self.nodes[node % self.nodes.len()];
            let stream = match connect::connect(&self.net, address).await {
                Ok(channel) => Stream::open(channel, self.key.clone(), 64).await.ok(),
                Err(_) => None,
            };
            if let Some(stream) = stream {
                if let Err(Shutdown) = self.serve(stream).await {
                    return;
                }
                self.stats.count_reconnect();
                for pending in self.outstanding.drain() {
                    self.retry_after(pending, Duration::ZERO);
                }
            }
            node += 1;
            tokio::time::sleep(RECONNECT_DELAY).await;
        }
    }

    /// Runs one stream. Returns `Ok` when it breaks, so that the caller reconnects.
    async fn serve(&mut self, mut stream: Stream) -> Result<(), Shutdown> {
        let mut writer = Writer::default();
        let mut batch = Vec::with_capacity(CALLS_PER_MESSAGE);
        let mut idle_since = Instant::now();
        loop {
            let capacity = CALLS_PER_MESSAGE.min(OUTSTANDING_MAX - self.outstanding.len());
            let due = self.retries.first_key_value().map(|((at, _), _)| *at);
            tokio::select! {
                answers = stream.answers() => {
                    let Ok(answers) = answers else { return Ok(()) };
                    idle_since = Instant::now();
                    for answer in Answers::new(&answers) {
                        // Switch to another node after a malformed response.
                        let Ok(answer) = answer else { return Ok(()) };
                        self.on_answer(answer);
                    }
                }
                count = self.inbox.recv_many(&mut batch, capacity), if capacity > 0 => {
                    if count == 0 {
                        return Err(Shutdown);
                    }
                    if self.outstanding.is_empty() {
                        idle_since = Instant::now();
                    }
                    for pending in batch.drain(..) {
                        self.write(&mut writer, pending);
                    }
                }
                () = sleep_until_due(due), if due.is_some() && capacity > 0 => {
                    let now = Instant::now();
                    while writer.count() < capacity
                        && let Some(first) = self.retries.first_entry()
                        && first.key().0 <= now
                    {
                        let pending = first.remove();
                        self.write(&mut writer, pending);
                    }
                }
                () = tokio::time::sleep_until(idle_since + SILENCE_MAX),
                    if !self.outstanding.is_empty() => return Ok(()),
            }
            if writer.count() > 0 && stream.send(writer.take()).await.is_err() {
                return Ok(());
            }
        }
    }

    fn write(&mut self, writer: &mut Writer, pending: Pending) {
        if pending.reply.is_closed() {
            return;
        }
        let (event, key) = (pending.event, pending.key);
        let call = pending.call.clone();
        match self.outstanding.insert(pending) {
            Ok(call_id) => writer.call(
                CallHeader {
                    call_id,
                    event,
                    key,
                },
                &call,
            ),
            Err(pending) => self.retry_after(pending, RETRY_DELAY_MIN),
        }
    }

    fn on_answer(&mut self, answer: Packed<'_>) {
        let Some(pending) = self.outstanding.remove(answer.call_id) else {
            return;
        };
        let result = match answer.outcome {
            Outcome::Done { deadline_ms, runs } => Ok(Answer::Done {
                revision: answer.revision,
                log_index: answer.log_index,
                deadline_ms,
                seats: runs.iter().collect(),
            }),
            Outcome::Rejected(rejection) => Ok(Answer::Rejected {
                revision: answer.revision,
                why: rejection,
            }),
            Outcome::Failed {
                reason,
                retry_after_ms,
            } => match FailureReason::try_from(i32::from(reason)).unwrap_or_default() {
                FailureReason::Busy
                | FailureReason::NoLeader
                | FailureReason::DiskFull
                | FailureReason::DeadlinePassed => {
                    return self
                        .retry_after(pending, Duration::from_millis(u64::from(retry_after_ms)));
                }
                reason => Err(GaveUp::Failed(reason)),
            },
            Outcome::Unknown => {
                self.stats.count_unknown();
                return self.retry_after(pending, RETRY_DELAY_MIN);
            }
        };
        // The caller may have timed out.
        let _ = pending.reply.send(result);
    }

    fn retry_after(&mut self, pending: Pending, delay: Duration) {
        self.stats.count_retry();
        self.retry_count += 1;
        let at = Instant::now() + delay.max(RETRY_DELAY_MIN);
        self.retries.insert((at, self.retry_count), pending);
    }
}

async fn sleep_until_due(due: Option<Instant>) {
    if let Some(due) = due {
        tokio::time::sleep_until(due).await;
    }
}
