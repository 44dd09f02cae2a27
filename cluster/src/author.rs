//! The person for whom a task works. The HTTP API names one around the work of each call, and whatever that work
//! proposes takes the byline along into its log entry. So no handler has to pass it on, and none can forget to.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use bytes::Bytes;
use prost::Message as _;
use proto::log::v1::Byline;

use crate::level::{self, Level};

/// The log level from which on entries may have bylines.
pub const LEVEL: Level = level::AUDIT_LOG;

#[derive(Debug)]
pub struct Author {
    byline: Bytes,
    is_recorded: AtomicBool,
}

tokio::task_local! {
    static CURRENT: Option<Arc<Author>>;
}

impl Author {
    pub fn new(byline: &Byline) -> Arc<Author> {
        Arc::new(Author {
            byline: byline.encode_to_vec().into(),
            is_recorded: AtomicBool::new(false),
        })
    }

    /// Returns the same author, for the record of a call that may or may not have taken effect.
    pub fn with_unknown_outcome(&self) -> Arc<Author> {
        Author::new(&Byline {
            is_outcome_unknown: true,
            ..Byline::decode(self.byline.clone()).unwrap_or_default()
        })
    }

    /// Returns whether a proposal has taken the byline along, or another node has taken the call over.
    pub fn is_recorded(&self) -> bool {
        self.is_recorded.load(Ordering::Acquire)
    }

    pub fn set_recorded(&self) {
        self.is_recorded.store(true, Ordering::Release);
    }
}

/// Does work for an author. Tasks that the work spawns have none.
pub async fn within<F: Future>(author: Option<Arc<Author>>, work: F) -> F::Output {
    CURRENT.scope(author, work).await
}

/// Proposes a change that concerns an organiser but no event, so that the organiser can find its record. Replicas store
/// a byline without decoding it, so this needs no new log level.
pub async fn concerning<F: Future>(organiser: &str, proposal: F) -> F::Output {
    let author = byline(LEVEL).map(|byline| {
        Author::new(&Byline {
            organiser: organiser.into(),
            ..Byline::decode(byline).unwrap_or_default()
        })
    });
    within(author, proposal).await
}

/// Returns the byline for an entry that is about to be proposed; `None`: no person asks, or the cluster has not reached
/// the level of bylines.
pub fn byline(reached: Level) -> Option<Bytes> {
    let author = CURRENT.try_with(Clone::clone).ok().flatten();
    let author = author.filter(|_| reached >= LEVEL)?;
    author.set_recorded();
    Some(author.byline.clone())
}
