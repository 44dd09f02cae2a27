//! The state machine trait, through which a Raft group drives the application.

use std::io;
use std::sync::{Arc, LazyLock};

use async_trait::async_trait;
use bytes::Bytes;
use futures::TryStreamExt as _;
use futures::future::BoxFuture;
use futures::stream::BoxStream;
use onsale_log::peer::v1::Inventory;
use onsale_map::{GroupId, Term};

use crate::piece::Piece;

/// A committed entry. A replica receives each entry exactly once per process, in log order.
#[derive(Clone, Debug)]
pub struct Committed {
    pub group: GroupId,
    pub term: Term,
    pub index: u64,
    pub payload: Bytes,
}

/// A state machine error. It stops the replica, which must not continue with a wrong state.
#[derive(Debug, thiserror::Error)]
pub enum MachineError {
    #[error("the entry at index {index} cannot be read: {why}")]
    Unreadable { index: u64, why: String },
    #[error("the snapshot cannot be restored: {0}")]
    BadSnapshot(String),
    #[error("the state machine has stopped")]
    Stopped,
}

/// Serialises a captured state. This can take long, so it must not run on a thread that serves requests.
pub type Encode = Box<dyn FnOnce() -> Bytes + Send>;

/// A captured state. It serialises the piece with a given number, or returns `None` after the last one. The pieces
/// form the snapshot, and can be read again after a failed write. It blocks like [`Encode`].
pub type Captured = Arc<dyn Fn(usize) -> Option<Result<Piece, MachineError>> + Send + Sync>;

/// A file or a serialised state, split at arbitrary positions.
pub type ByteStream = BoxStream<'static, io::Result<Bytes>>;

pub(crate) fn in_one_piece(encode: impl FnOnce() -> Bytes + Send + 'static) -> Captured {
    let state = LazyLock::new(encode);
    Arc::new(move |number| (number == 0).then(|| Ok(Piece::from(Bytes::clone(&state)))))
}

pub async fn read_to_end(mut stream: ByteStream) -> io::Result<Vec<u8>> {
    let mut bytes = Vec::new();
    while let Some(chunk) = stream.try_next().await? {
        bytes.extend_from_slice(&chunk);
    }
    Ok(bytes)
}

/// The application's side of a replica. `actors` implements it for sale groups, and `map` for the root group.
///
/// The state may be split among actors, each with its own queue. A *barrier* is a message in all those queues, after
/// everything delivered so far and before anything delivered later.
#[async_trait]
pub trait Machine: Send + Sync + 'static {
    /// Queues an entry for its actors, after which Raft counts it as applied. This may wait for space in a queue, but
    /// never for the cluster.
    async fn deliver(&self, entry: Committed) -> Result<(), MachineError>;

    /// Queues a snapshot barrier. The returned future resolves to the whole state once all actors have responded.
    async fn snapshot(&self) -> Result<BoxFuture<'static, Result<Encode, MachineError>>, MachineError>;

    /// Replaces the state, and returns once all actors have done so. Pending requests get an unknown outcome.
    async fn restore(&self, snapshot: Bytes) -> Result<(), MachineError>;

    /// Like `snapshot`, for a state that need not fit in memory. Replicas call this one.
    async fn capture(&self) -> Result<BoxFuture<'static, Result<Captured, MachineError>>, MachineError> {
        let pending = self.snapshot().await?;
        Ok(Box::pin(async move { pending.await.map(in_one_piece) }))
    }

    /// Like `restore`, for a state that need not fit in memory. Nothing may change before the stream has ended, because
    /// its checksum is verified last. An error is the stream's, or wraps a [`MachineError`].
    async fn restore_from(&self, state: ByteStream) -> io::Result<()> {
        let state = read_to_end(state).await?;
        self.restore(state.into()).await.map_err(io::Error::other)
    }

    /// Queues a digest barrier. The returned future resolves to a hash of the whole state. Replicas that received the
    /// same entries must return the same hash, and a minority that differs is stopped.
    async fn digest(&self) -> Result<BoxFuture<'static, Result<u64, MachineError>>, MachineError>;

    /// Returns the index of the last entry that erased data which must not remain in any file, or 0. Snapshots preserve
    /// this index. After such an entry, every node removes the old copies from its disk.
    fn erased(&self) -> u64 {
        0
    }

    /// Returns the number of delivered entries that still wait in the actors' queues.
    fn backlog(&self) -> u64 {
        0
    }

    /// Returns the sales that the machine would hold after applying `_entries`, without applying them. The first
    /// entries may already have been delivered.
    async fn inventory(&self, _entries: Vec<Bytes>) -> Inventory {
        Inventory::default()
    }

    /// Finishes work that the next leader would repeat. It is cancelled after a second, and the transfer of leadership
    /// that follows may fail.
    async fn prepare_transfer(&self) {}

    /// Reports a leadership change. `Some(term)` means that this replica leads in that term and has applied all earlier
    /// commits. `None` means that it does not lead.
    async fn lead(&self, term: Option<Term>);
}

/// Creates a group's state machine when its replica starts on this node.
pub trait Machines: Send + Sync + 'static {
    fn machine(&self, group: GroupId, handle: Arc<dyn crate::group::Group>) -> Arc<dyn Machine>;
}
