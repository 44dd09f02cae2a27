//! The sending end of a link: one `ForwardService` stream carries all calls to one peer.
//!
//! If the stream fails, unsent calls are answered NO_LEADER, because they certainly had no effect, and sent calls are
//! answered "unknown". Their `InFlightBatch` decides whether to retry. The peer's answers pass through unchanged.

use std::collections::{BTreeMap, VecDeque};
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use arc_swap::ArcSwap;
use bytes::Bytes;
use onsale_actors::calls::{AnswerReceiver, CallIds, Calls};
use onsale_actors::trace::Stage;
use onsale_auth::bugs::{Bug, planted};
use onsale_core::ids::SaleId;
use onsale_log::peer::v1::forward_service_client::ForwardServiceClient;
use onsale_log::peer::v1::{ForwardAnswers, ForwardBatch, ForwardRequest, ForwardResponse};
use onsale_map::NodeId;
use onsale_proto::channel::v1::FailureReason;
use onsale_units::lock;
use tokio::sync::mpsc;
use tokio::time::{Instant, MissedTickBehavior};
use tokio_stream::wrappers::ReceiverStream;
use tonic::Streaming;

use super::directory::Directory;
use crate::answers::{iter_packed, pack_failures, pack_unknown};
use crate::trace::context;

const CONNECT_TIMEOUT: Duration = Duration::from_secs(1);
const RECONNECT_PAUSE: Duration = Duration::from_millis(100);
/// How long after a batch's deadline the link stops waiting for its answers.
const GRACE: Duration = Duration::from_millis(250);
const SWEEP_EVERY: Duration = Duration::from_millis(100);
/// The number of frames that may wait for the connection.
const STREAM_QUEUE: usize = 64;
/// A frame is full at this many batches, or once it reaches `FRAME_BYTES`.
const FRAME_BATCHES: usize = 256;
const FRAME_BYTES: usize = 64 << 10;
/// Peers may send larger messages than partners. A single batch is at most the size of a partner's message.
pub const FRAME_BYTES_MAX: usize = 64 << 20;

type Batch = (SaleId, Calls);

/// The links to all peers. Each opens on first use and is kept, since an idle one costs only a parked task. Every new
/// stream looks the peer up again, because a node with a new data directory has a new name and may have moved.
pub struct Links {
    directory: Arc<dyn Directory>,
    links: ArcSwap<BTreeMap<NodeId, Arc<Link>>>,
    /// Serialises additions to `links`, so that concurrent callers cannot open two links to one peer.
    opening: Mutex<()>,
    calls_max: usize,
    batches_max: usize,
}

impl Links {
    pub fn new(config: &super::Config, directory: Arc<dyn Directory>) -> Links {
        Links {
            directory,
            links: ArcSwap::default(),
            opening: Mutex::new(()),
            calls_max: config.link_calls_max,
            batches_max: config.link_batches_max,
        }
    }

    /// Queues calls for a peer, or hands them back if the link is full.
    pub fn send(&self, node: NodeId, sale: SaleId, calls: Calls) -> Result<(), Calls> {
        if let Some(link) = self.links.load().get(&node) {
            return link.send(sale, calls);
        }
        self.open(node).send(sale, calls)
    }

    fn open(&self, node: NodeId) -> Arc<Link> {
        let _guard = lock(&self.opening);
        let links = self.links.load_full();
        if let Some(link) = links.get(&node) {
            return link.clone();
        }
        let (queue, queued) = mpsc::channel(self.batches_max);
        let outstanding = Arc::new(AtomicUsize::new(0));
        let link = Arc::new(Link { queue, outstanding: outstanding.clone(), calls_max: self.calls_max });
        tokio::spawn(run(self.directory.clone(), node, queued, outstanding));
        let mut links = BTreeMap::clone(&links);
        links.insert(node, link.clone());
        self.links.store(Arc::new(links));
        link
    }
}

struct Link {
    queue: mpsc::Sender<Batch>,
    /// The number of calls that are queued or sent, but not yet answered. It is limited to `calls_max`.
    outstanding: Arc<AtomicUsize>,
    calls_max: usize,
}

impl Link {
    fn send(&self, sale: SaleId, calls: Calls) -> Result<(), Calls> {
        let count = calls.call_ids.len();
        if self.outstanding.fetch_add(count, Ordering::Relaxed) + count > self.calls_max {
            self.outstanding.fetch_sub(count, Ordering::Relaxed);
            return Err(calls);
        }
        self.queue.try_send((sale, calls)).map_err(|refused| {
            self.outstanding.fetch_sub(count, Ordering::Relaxed);
            refused.into_inner().1
        })
    }
}

/// Runs one link: opens a stream whenever calls are waiting, and uses it until it fails.
async fn run(
    directory: Arc<dyn Directory>,
    node: NodeId,
    mut queued: mpsc::Receiver<Batch>,
    outstanding: Arc<AtomicUsize>,
) {
    let mut unsent = VecDeque::new();
    loop {
        if unsent.is_empty() {
            match queued.recv().await {
                Some(batch) => unsent.push_back(batch),
                None => return,
            }
        }
        let (requests, outgoing) = mpsc::channel(STREAM_QUEUE);
        let channel = directory.peer(node);
        let opening = async {
            let mut client = ForwardServiceClient::new(channel?)
                .max_decoding_message_size(FRAME_BYTES_MAX)
                .max_encoding_message_size(FRAME_BYTES_MAX);
            client.forward(ReceiverStream::new(outgoing)).await.ok()
        };
        let opening = tokio::time::timeout(CONNECT_TIMEOUT, opening);
        match await_open(opening, &mut unsent, &mut queued, &outstanding).await {
            Ok(Some(response)) => {
                let mut stream =
                    Stream { requests, pending: BTreeMap::new(), last_batch_id: 0, outstanding: &outstanding };
                let unsent = std::mem::take(&mut unsent);
                stream.run(unsent, &mut queued, response.into_inner()).await;
            }
            _ => {
                take_all(&mut unsent, &mut queued);
                for (_, calls) in unsent.drain(..) {
                    fail_unsent(&calls, FailureReason::NoLeader, &outstanding);
                }
                tokio::time::sleep(RECONNECT_PAUSE).await;
            }
        }
    }
}

/// Waits for a stream to open. Meanwhile, fails calls at their deadlines, because connecting may hang for longer.
async fn await_open<T>(
    opening: impl Future<Output = T>,
    unsent: &mut VecDeque<Batch>,
    queued: &mut mpsc::Receiver<Batch>,
    outstanding: &AtomicUsize,
) -> T {
    let mut sweep = sweep();
    let mut opening = std::pin::pin!(opening);
    loop {
        tokio::select! {
            biased;
            opened = &mut opening => return opened,
            _ = sweep.tick() => fail_overdue(unsent, queued, outstanding),
        }
    }
}

fn sweep() -> tokio::time::Interval {
    let mut sweep = tokio::time::interval(SWEEP_EVERY);
    sweep.set_missed_tick_behavior(MissedTickBehavior::Delay);
    sweep
}

fn take_all(unsent: &mut VecDeque<Batch>, queued: &mut mpsc::Receiver<Batch>) {
    while let Ok(batch) = queued.try_recv() {
        unsent.push_back(batch);
    }
}

/// Answers the calls that were not sent by their deadline.
fn fail_overdue(unsent: &mut VecDeque<Batch>, queued: &mut mpsc::Receiver<Batch>, outstanding: &AtomicUsize) {
    take_all(unsent, queued);
    let now = Instant::now();
    unsent.retain(|(_, calls)| {
        let is_in_time = calls.deadline > now;
        if !is_in_time {
            fail_unsent(calls, FailureReason::DeadlinePassed, outstanding);
        }
        is_in_time
    });
}

fn fail_unsent(calls: &Calls, reason: FailureReason, outstanding: &AtomicUsize) {
    outstanding.fetch_sub(calls.call_ids.len(), Ordering::Relaxed);
    let (packed, count) = pack_failures(&calls.call_ids, reason, 0);
    calls.answers.answer(packed, count);
}

/// A batch that was sent and is not fully answered.
struct Pending {
    answers: Arc<dyn AnswerReceiver>,
    /// The calls that are still unanswered.
    call_ids: CallIds,
    expires_at: Instant,
}

/// One stream from its opening to its failure.
struct Stream<'a> {
    requests: mpsc::Sender<ForwardRequest>,
    /// Ordered by batch ID, so that after a failure the batches are retried in their original order.
    pending: BTreeMap<u64, Pending>,
    last_batch_id: u64,
    outstanding: &'a AtomicUsize,
}

impl Stream<'_> {
    async fn run(
        &mut self,
        mut unsent: VecDeque<Batch>,
        queued: &mut mpsc::Receiver<Batch>,
        mut responses: Streaming<ForwardResponse>,
    ) {
        let mut sweep = sweep();
        let requests = self.requests.clone();
        loop {
            tokio::select! {
                response = responses.message() => match response {
                    Ok(Some(ForwardResponse { answers })) => {
                        answers.into_iter().for_each(|answers| self.deliver_answers(answers));
                    }
                    Ok(None) | Err(_) => break,
                },
                permit = requests.reserve(), if !unsent.is_empty() => {
                    let Ok(permit) = permit else { break };
                    let frame = self.frame(&mut unsent, queued);
                    if !frame.batches.is_empty() {
                        permit.send(frame);
                    }
                }
                batch = queued.recv(), if unsent.is_empty() => match batch {
                    Some(batch) => unsent.push_back(batch),
                    None => break,
                },
                _ = sweep.tick(), if !(self.pending.is_empty() && unsent.is_empty()) => {
                    self.expire_pending();
                    fail_overdue(&mut unsent, queued, self.outstanding);
                }
            }
        }
        for (_, calls) in unsent {
            fail_unsent(&calls, FailureReason::NoLeader, self.outstanding);
        }
        for (_, pending) in std::mem::take(&mut self.pending) {
            self.answer_unknown(pending);
        }
    }

    /// Builds a frame from the unsent batches. The first batch is taken whatever its size.
    fn frame(&mut self, unsent: &mut VecDeque<Batch>, queued: &mut mpsc::Receiver<Batch>) -> ForwardRequest {
        let mut batches = Vec::with_capacity((unsent.len() + queued.len()).min(FRAME_BATCHES));
        let mut bytes = 0;
        while batches.len() < FRAME_BATCHES
            && bytes < FRAME_BYTES
            && let Some((sale, calls)) = unsent.pop_front().or_else(|| queued.try_recv().ok())
        {
            bytes += calls.records.len();
            batches.extend(self.register(sale, calls));
        }
        ForwardRequest { batches }
    }

    /// Registers a batch as pending and returns its message. Fails the batch instead if its deadline has passed.
    fn register(&mut self, sale: SaleId, calls: Calls) -> Option<ForwardBatch> {
        let timeout_ms = calls.deadline.duration_since(Instant::now()).as_millis();
        if timeout_ms == 0 {
            fail_unsent(&calls, FailureReason::DeadlinePassed, self.outstanding);
            return None;
        }
        let Calls { records, call_ids, deadline, answers, trace } = calls;
        let packed_ids = call_ids.bytes().clone();
        let trace = trace.map_or_else(Bytes::new, |traced| {
            traced.record_stage(Stage::Sent);
            context::pack(traced.context())
        });
        self.last_batch_id += 1;
        self.pending.insert(self.last_batch_id, Pending { answers, call_ids, expires_at: deadline + GRACE });
        Some(ForwardBatch {
            batch_id: self.last_batch_id,
            sale_id: sale.0,
            records,
            call_ids: packed_ids,
            timeout_ms: u32::try_from(timeout_ms).unwrap_or(u32::MAX),
            trace,
        })
    }

    fn deliver_answers(&mut self, answers: ForwardAnswers) {
        let ForwardAnswers { batch_id, packed, count } = answers;
        // The batch has timed out, and its callers have already been answered.
        let Some(pending) = self.pending.get_mut(&batch_id) else {
            return;
        };
        // A batch may be answered in parts. Track which calls remain, so that only those get "unknown" if the stream
        // fails.
        let is_complete = count as usize == pending.call_ids.len();
        if !is_complete {
            pending.remove_answered(&packed);
        }
        let answers = pending.answers.clone();
        if is_complete || pending.call_ids.is_empty() {
            self.pending.remove(&batch_id);
        }
        self.outstanding.fetch_sub(count as usize, Ordering::Relaxed);
        answers.answer(packed, count);
    }

    fn expire_pending(&mut self) {
        let now = Instant::now();
        let expired = Vec::from_iter(self.pending.extract_if(.., |_, pending| pending.expires_at <= now));
        for (_, pending) in expired {
            self.answer_unknown(pending);
        }
    }

    fn answer_unknown(&self, pending: Pending) {
        let Pending { answers, call_ids, expires_at: _ } = pending;
        self.outstanding.fetch_sub(call_ids.len(), Ordering::Relaxed);
        // `planted` enables a deliberate bug, only in mutation tests.
        let (packed, count) = if planted(Bug::SentIsNeverSent) {
            pack_failures(&call_ids, FailureReason::NoLeader, 0)
        } else {
            pack_unknown(&call_ids)
        };
        answers.answer(packed, count);
    }
}

impl Pending {
    /// Removes the IDs of these answers. They mostly arrive in call order, so each search resumes after the last.
    fn remove_answered(&mut self, packed: &[u8]) {
        let mut open: Vec<Option<u32>> = self.call_ids.iter().map(Some).collect();
        let mut at = 0;
        for answer in iter_packed(packed) {
            let found = (at..open.len()).chain(0..at).find(|index| open[*index] == Some(answer.call_id));
            if let Some(index) = found {
                open[index] = None;
                at = index + 1;
            }
        }
        self.call_ids = open.into_iter().flatten().collect();
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    struct Discard;

    impl AnswerReceiver for Discard {
        fn answer(&self, _: bytes::Bytes, _: u32) {}
    }

    fn ids(ids: &[u32]) -> CallIds {
        ids.iter().copied().collect()
    }

    #[test]
    fn answered_ids_are_removed_in_any_order() {
        let mut pending =
            Pending { answers: Arc::new(Discard), call_ids: ids(&[5, 6, 7, 6, 8]), expires_at: Instant::now() };
        pending.remove_answered(&pack_unknown(&ids(&[7, 6])).0);
        assert_eq!(pending.call_ids, ids(&[5, 6, 8]));
        pending.remove_answered(&pack_unknown(&ids(&[99, 8, 5])).0);
        assert_eq!(pending.call_ids, ids(&[6]));
        pending.remove_answered(&pack_unknown(&ids(&[6])).0);
        assert!(pending.call_ids.is_empty());
    }
}
