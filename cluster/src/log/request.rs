//! Requests to the log's writer and reader.

use std::io;
use std::sync::Arc;

use onsale_map::GroupId;
use tokio::sync::oneshot;

use super::state::Location;
use crate::disk::File;
use crate::types::{Entry, LogId, Vote};

/// Called once, when the request is durable or the log has failed. It must not block.
pub type CompletionCallback = Box<dyn FnOnce(io::Result<()>) + Send>;

/// Returns a completion callback, and the receiver of its result.
pub(crate) fn completion() -> (CompletionCallback, oneshot::Receiver<io::Result<()>>) {
    let (sender, receiver) = oneshot::channel();
    // The caller may have stopped waiting.
    let done = move |result| drop(sender.send(result));
    (Box::new(done), receiver)
}

pub enum Request {
    Append {
        group: GroupId,
        /// The first entry's serial number. The other entries have consecutive ones.
        serial: u64,
        entries: Vec<Entry>,
        done: CompletionCallback,
    },
    Vote {
        group: GroupId,
        vote: Vote,
        done: CompletionCallback,
    },
    TruncateAfter {
        group: GroupId,
        after: Option<LogId>,
        done: CompletionCallback,
    },
    Purge {
        group: GroupId,
        upto: LogId,
    },
    Forget {
        group: GroupId,
        /// The only state of the group that is retained.
        vote: Option<Vote>,
        done: CompletionCallback,
    },
    /// Starts a new segment before the current one is full.
    Rotate {
        done: CompletionCallback,
    },
    Close,
}

impl Request {
    pub(crate) fn into_done(self) -> Option<CompletionCallback> {
        match self {
            Request::Append { done, .. }
            | Request::Vote { done, .. }
            | Request::TruncateAfter { done, .. }
            | Request::Rotate { done }
            | Request::Forget { done, .. } => Some(done),
            Request::Purge { .. } | Request::Close => None,
        }
    }
}

pub enum Read {
    Entries { group: GroupId, refs: Vec<EntryRef>, reply: oneshot::Sender<io::Result<Vec<Entry>>> },
    Close,
}

pub struct EntryRef {
    pub file: Arc<dyn File>,
    pub location: Location,
    pub index: u64,
    pub term: u64,
}
