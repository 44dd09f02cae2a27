//! Batches of calls to a sale, and the channels that return their answers.

use std::sync::{Arc, Mutex};

use bytes::Bytes;
use onsale_units::lock;
use tokio::sync::oneshot;
use tokio::time::{Instant, timeout_at};

use crate::codec::answer::{self, Answer, AnswerDetail};
use crate::trace::{CallTrace, Stage};

/// A sink for answers: a session stream, a waiting unary call, or a peer's forwarding stream.
pub trait AnswerReceiver: Send + Sync + 'static {
    /// Accepts packed answers (`onsale.channel.v1.SessionResponse.packed`), each with its call ID. The sale actor calls
    /// this, so it must not block. The sink bounds its queue by limiting the number of outstanding calls.
    fn answer(&self, packed: Bytes, count: u32);

    /// Returns whether it is certain that nobody waits for the answers any more. Every call must still be answered.
    fn is_abandoned(&self) -> bool {
        false
    }
}

/// Caller-assigned call IDs in their wire format, one little-endian `u32` each, so that a batch reaches the sale
/// without being unpacked. Clones share the bytes.
#[derive(Clone, Default, PartialEq, Eq)]
pub struct CallIds(Bytes);

const ID_LEN: usize = 4;

impl CallIds {
    /// Wraps packed IDs. Returns `None` if the last one is truncated.
    pub fn packed(bytes: Bytes) -> Option<CallIds> {
        bytes.len().is_multiple_of(ID_LEN).then_some(CallIds(bytes))
    }

    pub fn bytes(&self) -> &Bytes {
        &self.0
    }

    pub fn len(&self) -> usize {
        self.0.len() / ID_LEN
    }

    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub fn get(&self, at: usize) -> Option<u32> {
        let bytes = self.0.get(at * ID_LEN..)?.first_chunk()?;
        Some(u32::from_le_bytes(*bytes))
    }

    pub fn iter(&self) -> impl ExactSizeIterator<Item = u32> {
        let (ids, _) = self.0.as_chunks::<ID_LEN>();
        ids.iter().map(|id| u32::from_le_bytes(*id))
    }

    /// The first `count` ids.
    pub fn first(&self, count: usize) -> CallIds {
        CallIds(self.0.slice(..(count * ID_LEN).min(self.0.len())))
    }

    /// Removes and returns the IDs after the first `count`.
    pub fn split_off(&mut self, count: usize) -> CallIds {
        CallIds(self.0.split_off((count * ID_LEN).min(self.0.len())))
    }
}

impl FromIterator<u32> for CallIds {
    fn from_iter<I: IntoIterator<Item = u32>>(ids: I) -> Self {
        let ids = ids.into_iter();
        let mut bytes = Vec::with_capacity(ids.size_hint().0 * ID_LEN);
        for id in ids {
            bytes.extend_from_slice(&id.to_le_bytes());
        }
        CallIds(bytes.into())
    }
}

impl std::fmt::Debug for CallIds {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_list().entries(self.iter()).finish()
    }
}

/// An ordered batch of commands from one caller to one sale. Every call is answered exactly once.
pub struct Calls {
    /// Concatenated command records (`onsale.log.v1.Commands.records`).
    pub records: Bytes,
    /// One ID per record, which is echoed in its answer.
    pub call_ids: CallIds,
    /// Calls that have not been proposed by this time fail with `DEADLINE_PASSED`.
    pub deadline: Instant,
    pub answers: Arc<dyn AnswerReceiver>,
    pub trace: Option<Arc<CallTrace>>,
}

/// The pending answer to a single call.
pub struct Reply(oneshot::Receiver<DetailedAnswer>);

type DetailedAnswer = (Answer, Option<AnswerDetail>);

struct ReplySender(Mutex<Option<oneshot::Sender<DetailedAnswer>>>);

impl AnswerReceiver for ReplySender {
    fn answer(&self, packed: Bytes, _count: u32) {
        let sender = lock(&self.0).take();
        let answer = answer::decode(&packed).next().map_or((Answer::Unknown, None), |(_, it, detail)| (it, detail));
        if let Some(sender) = sender {
            // The caller may have given up.
            let _ = sender.send(answer);
        }
    }

    fn is_abandoned(&self) -> bool {
        lock(&self.0).as_ref().is_some_and(oneshot::Sender::is_closed)
    }
}

pub fn reply_channel() -> (Arc<dyn AnswerReceiver>, Reply) {
    let (sender, receiver) = oneshot::channel();
    let sender = ReplySender(Mutex::new(Some(sender)));
    (Arc::new(sender), Reply(receiver))
}

impl Reply {
    /// Waits for the answer. Returns `Answer::Unknown` if none arrives by the deadline.
    pub async fn wait_until(self, deadline: Instant) -> Answer {
        self.wait_detailed_until(deadline).await.0
    }

    /// Like `wait_until`, but also returns the answer's detail.
    pub async fn wait_detailed_until(self, deadline: Instant) -> (Answer, Option<AnswerDetail>) {
        match timeout_at(deadline, self.0).await {
            Ok(Ok(answer)) => answer,
            Ok(Err(_)) | Err(_) => (Answer::Unknown, None),
        }
    }
}

impl Calls {
    pub fn one(records: Bytes, deadline: Instant) -> (Calls, Reply) {
        let (answers, reply) = reply_channel();
        let calls =
            Calls { records, call_ids: CallIds(Bytes::from_static(&[0; ID_LEN])), deadline, answers, trace: None };
        (calls, reply)
    }

    /// Records that the calls have reached `stage`, if they are traced.
    pub fn record_stage(&self, stage: Stage) {
        if let Some(traced) = &self.trace {
            traced.record_stage(stage);
        }
    }
}
