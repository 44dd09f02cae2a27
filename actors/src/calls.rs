//! Calls on their way to a sale, and the way their answers go back.

use std::sync::{Arc, Mutex, PoisonError};

use bytes::Bytes;
use tokio::sync::oneshot;
use tokio::time::{Instant, timeout_at};

use crate::codec::answer::{self, Answer, AnswerDetail};
use crate::trace::{Stage, Traced};

/// Where answers go: a session stream, a waiting unary call, a peer's forward stream.
pub trait Answers: Send + Sync + 'static {
    /// Takes packed answers (`onsale.channel.v1.SessionResponse.packed`), one per call, each
    /// carrying its call id. Called from the sale actor: it never blocks. What it queues is
    /// bounded by the calls its owner lets be outstanding.
    fn answer(&self, packed: Bytes, count: u32);
}

/// The callers' own ids of their calls, in the form they travel in: one u32 little-endian each, so
/// that a batch passes gateway, peer and owner without being unpacked. Clones share the bytes.
#[derive(Clone, Default, PartialEq, Eq)]
pub struct CallIds(Bytes);

const ID_LEN: usize = 4;

impl CallIds {
    /// Ids that came packed; `None` when the last one is cut off.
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

    /// Takes away and returns what stands behind the first `count` ids.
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

/// Commands of one caller for one sale, in sequence. Every call is answered exactly once.
pub struct Calls {
    /// Command records, one after the other (`onsale.log.v1.Commands.records`).
    pub records: Bytes,
    /// One per record: put into its answer.
    pub call_ids: CallIds,
    /// After this nobody waits: what is not yet proposed is dropped and answered as failed
    /// (DEADLINE_PASSED).
    pub deadline: Instant,
    pub answers: Arc<dyn Answers>,
    /// Only of calls that are traced.
    pub trace: Option<Arc<Traced>>,
}

/// The answer to one call, when it comes.
pub struct Reply(oneshot::Receiver<Whole>);

/// An answer with what it tells besides.
type Whole = (Answer, Option<AnswerDetail>);

struct Slot(Mutex<Option<oneshot::Sender<Whole>>>);

impl Answers for Slot {
    fn answer(&self, packed: Bytes, _count: u32) {
        let waiting = self.0.lock().unwrap_or_else(PoisonError::into_inner).take();
        let answer = answer::decode_detailed(&packed).next();
        let whole = answer.map_or((Answer::Unknown, None), |(_, answer, told)| (answer, told));
        if let Some(waiting) = waiting {
            // The caller may have given up.
            let _ = waiting.send(whole);
        }
    }
}

/// Returns where the answer to one call goes, and where it comes out.
pub fn one_answer() -> (Arc<dyn Answers>, Reply) {
    let (told, answered) = oneshot::channel();
    (Arc::new(Slot(Mutex::new(Some(told)))), Reply(answered))
}

impl Reply {
    /// Waits for the answer. Every call is answered; should that fail, the truth is that nobody knows.
    pub async fn by(self, latest: Instant) -> Answer {
        self.told_by(latest).await.0
    }

    /// As `by`, with what the answer tells besides.
    pub async fn told_by(self, latest: Instant) -> (Answer, Option<AnswerDetail>) {
        match timeout_at(latest, self.0).await {
            Ok(Ok(whole)) => whole,
            Ok(Err(_)) | Err(_) => (Answer::Unknown, None),
        }
    }
}

impl Calls {
    /// One command of one caller.
    pub fn one(records: Bytes, deadline: Instant) -> (Calls, Reply) {
        let (answers, reply) = one_answer();
        let calls = Calls {
            records,
            call_ids: CallIds(Bytes::from_static(&[0; ID_LEN])),
            deadline,
            answers,
            trace: None,
        };
        (calls, reply)
    }

    pub fn reach(&self, stage: Stage) {
        if let Some(traced) = &self.trace {
            traced.reach(stage);
        }
    }
}
