//! Keeps two followers that campaign at the same moment from splitting the vote, which would cost an election timeout.
//!
//! A replica that has just granted a pre-vote to another candidate, its *rival*, briefly requests none itself.

use std::sync::Mutex;

use onsale_map::NodeId;
use tokio::time::{Duration, Instant};

use crate::mutex::lock;

pub(crate) struct Rivals {
    /// How long a rival has to ask for the real vote.
    head_start: Duration,
    granted: Mutex<Option<(NodeId, Instant)>>,
}

impl Rivals {
    pub(crate) fn new(heartbeat: Duration) -> Rivals {
        // Shorter than a follower's turn in `replica::failover`, so that a failed rival makes nobody miss theirs.
        Rivals { head_start: heartbeat / 3, granted: Mutex::default() }
    }

    pub(crate) fn record_grant(&self, candidate: NodeId) {
        *lock(&self.granted) = Some((candidate, Instant::now()));
    }

    /// Returns the candidate that has just got this replica's pre-vote.
    pub(super) fn current(&self) -> Option<NodeId> {
        let granted = *lock(&self.granted);
        let (candidate, at) = granted?;
        (at.elapsed() < self.head_start).then_some(candidate)
    }
}
