//! One open gRPC stream to a peer, which multiplexes single calls and append streams. Requests go out through a bounded
//! queue, and one task routes each response to its caller. A timeout closes the connection permanently, and its `Lane`
//! then opens a new one.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use onsale_log::peer::v1 as pb;
use onsale_log::peer::v1::peer_service_client::PeerServiceClient;
use onsale_map::GroupId;
use tokio::sync::{Notify, mpsc, oneshot};
use tokio_stream::wrappers::ReceiverStream;
use tonic::Streaming;

use super::dialer::{Dialer, MESSAGE_BYTES_MAX};
use super::introduction::IdentityInterceptor;
use crate::mutex::lock;

const OUTGOING_QUEUE_LEN: usize = 128;

/// The stream epoch of a request that belongs to no append stream.
pub(super) const SINGLE_CALL_EPOCH: u64 = 0;

/// The maximum number of in-flight appends per stream. The server's queue has the same size, so it never overflows.
pub(crate) const WINDOW: usize = 32;

#[derive(Debug, thiserror::Error)]
pub(crate) enum LaneError {
    #[error("peer unreachable: {0}")]
    Unreachable(String),
    #[error("the connection was lost")]
    Broken,
    #[error("the request timed out")]
    TimedOut,
    #[error("refused by the peer: {0}")]
    Refused(String),
    #[error("{0}")]
    Malformed(crate::wire::Malformed),
}

pub(crate) struct Connection {
    outgoing: mpsc::Sender<pb::LaneRequest>,
    waiting: Mutex<Waiting>,
    /// The counter for request IDs and stream epochs. An epoch identifies one append stream.
    next: AtomicU64,
    closed: AtomicBool,
    close_requested: Notify,
    ended: Notify,
    pub(crate) timeout: Duration,
}

#[derive(Default)]
struct Waiting {
    calls: BTreeMap<u64, oneshot::Sender<pb::lane_response::Response>>,
    streams: BTreeMap<(GroupId, u64), mpsc::Sender<pb::LaneResponse>>,
    closed: bool,
}

impl Connection {
    pub(crate) async fn open(
        dialer: &Dialer,
        interceptor: IdentityInterceptor,
        address: &str,
        timeout: Duration,
    ) -> Result<Arc<Self>, LaneError> {
        let channel = dialer.connect(address).await.map_err(LaneError::Unreachable)?;
        let mut client = PeerServiceClient::with_interceptor(channel, interceptor)
            .max_decoding_message_size(MESSAGE_BYTES_MAX)
            .max_encoding_message_size(MESSAGE_BYTES_MAX);
        let (outgoing, frames) = mpsc::channel(OUTGOING_QUEUE_LEN);
        let opening = client.lane(ReceiverStream::new(frames));
        let responses = match tokio::time::timeout(timeout, opening).await {
            Ok(Ok(response)) => response.into_inner(),
            Ok(Err(status)) => return Err(LaneError::Unreachable(status.message().into())),
            Err(_) => return Err(LaneError::TimedOut),
        };
        let connection = Arc::new(Connection {
            outgoing,
            waiting: Mutex::new(Waiting::default()),
            next: AtomicU64::new(1),
            closed: AtomicBool::new(false),
            close_requested: Notify::new(),
            ended: Notify::new(),
            timeout,
        });
        // This task does not call into Raft, so it need not run in a `RaftScope`.
        tokio::spawn(connection.clone().read(responses));
        Ok(connection)
    }

    pub(crate) fn is_closed(&self) -> bool {
        self.closed.load(Ordering::Acquire)
    }

    pub(crate) async fn until_closed(&self) {
        let ended = self.ended.notified();
        if !self.is_closed() {
            ended.await;
        }
    }

    /// Closes the connection, which fails all pending calls and streams.
    pub(crate) fn close(&self) {
        self.closed.store(true, Ordering::Release);
        self.close_requested.notify_one();
    }

    pub(crate) fn next_id(&self) -> u64 {
        self.next.fetch_add(1, Ordering::Relaxed)
    }

    /// Sends one request, and waits for its response until the timeout.
    pub(crate) async fn call(
        &self,
        group: GroupId,
        request: pb::lane_request::Request,
    ) -> Result<pb::lane_response::Response, LaneError> {
        let request_id = self.next_id();
        let (sender, receiver) = oneshot::channel();
        {
            let mut waiting = lock(&self.waiting);
            if waiting.closed {
                return Err(LaneError::Broken);
            }
            waiting.calls.insert(request_id, sender);
        }
        let _guard = CallGuard { connection: self, request_id };
        let stream_epoch = SINGLE_CALL_EPOCH;
        self.send(pb::LaneRequest { group_id: group, stream_epoch, request_id, request: Some(request) }).await?;
        match tokio::time::timeout(self.timeout, receiver).await {
            Ok(Ok(pb::lane_response::Response::Refused(reason))) => Err(LaneError::Refused(reason)),
            Ok(Ok(response)) => Ok(response),
            Ok(Err(_)) => Err(LaneError::Broken),
            Err(_) => {
                self.close();
                Err(LaneError::TimedOut)
            }
        }
    }

    pub(crate) async fn send(&self, frame: pb::LaneRequest) -> Result<(), LaneError> {
        match tokio::time::timeout(self.timeout, self.outgoing.send(frame)).await {
            Ok(Ok(())) => Ok(()),
            Ok(Err(_)) => Err(LaneError::Broken),
            Err(_) => {
                self.close();
                Err(LaneError::TimedOut)
            }
        }
    }

    /// Registers an append stream. The receiver yields its responses in order, and ends with the connection.
    pub(crate) fn subscribe(
        self: &Arc<Self>,
        group: GroupId,
    ) -> Result<(Subscription, mpsc::Receiver<pb::LaneResponse>), LaneError> {
        let epoch = self.next_id();
        let (sender, receiver) = mpsc::channel(WINDOW + 1);
        let mut waiting = lock(&self.waiting);
        if waiting.closed {
            return Err(LaneError::Broken);
        }
        waiting.streams.insert((group, epoch), sender);
        drop(waiting);
        let subscription = Subscription { connection: self.clone(), group, epoch };
        Ok((subscription, receiver))
    }

    async fn read(self: Arc<Self>, mut responses: Streaming<pb::LaneResponse>) {
        loop {
            tokio::select! {
                biased;
                () = self.close_requested.notified() => break,
                response = responses.message() => match response {
                    Ok(Some(response)) => self.deliver(response),
                    Ok(None) | Err(_) => break,
                },
            }
        }
        self.closed.store(true, Ordering::Release);
        self.ended.notify_waiters();
        let mut waiting = lock(&self.waiting);
        // Dropping the senders wakes all waiting callers.
        *waiting = Waiting { closed: true, ..Waiting::default() };
    }

    fn deliver(&self, response: pb::LaneResponse) {
        let mut waiting = lock(&self.waiting);
        if response.stream_epoch == SINGLE_CALL_EPOCH {
            let caller = waiting.calls.remove(&response.request_id);
            if let (Some(caller), Some(response)) = (caller, response.response) {
                // The caller may have stopped waiting.
                caller.send(response).ok();
            }
            return;
        }
        // Responses for a stream that has ended are dropped.
        let key = (response.group_id, response.stream_epoch);
        if let Some(stream) = waiting.streams.get(&key)
            && stream.try_send(response).is_err()
        {
            waiting.streams.remove(&key);
        }
    }
}

struct CallGuard<'a> {
    connection: &'a Connection,
    request_id: u64,
}

impl Drop for CallGuard<'_> {
    fn drop(&mut self) {
        lock(&self.connection.waiting).calls.remove(&self.request_id);
    }
}

/// The registration of an append stream, which is removed on drop.
pub(crate) struct Subscription {
    pub(crate) connection: Arc<Connection>,
    pub(crate) group: GroupId,
    pub(crate) epoch: u64,
}

impl Drop for Subscription {
    fn drop(&mut self) {
        lock(&self.connection.waiting).streams.remove(&(self.group, self.epoch));
    }
}
