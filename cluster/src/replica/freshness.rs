//! Tracks when a replica was last known to have everything that its group had committed.
//!
//! Knowing a leader is not enough, because a follower that is cut off keeps naming its last one.

use std::sync::Mutex;

use onsale_map::NodeId;
use tokio::time::Instant;

use crate::mutex::lock;

pub(crate) struct Freshness(Mutex<State>);

struct State {
    current_at: Instant,
    /// The oldest and the newest commit index that are not applied yet, and when each was reported. The oldest is kept
    /// because, under load, the newest is always replaced before it is applied.
    unapplied: [Option<(Instant, u64)>; 2],
    ignored_leader: Option<NodeId>,
}

impl Freshness {
    pub(super) fn new(started: Instant) -> Self {
        Freshness(Mutex::new(State { current_at: started, unapplied: [None; 2], ignored_leader: None }))
    }

    /// Returns when the replica was last up to date, or else when it started.
    pub(crate) fn current_at(&self) -> Instant {
        lock(&self.0).current_at
    }

    /// Sets the leader whose heartbeats prove nothing, because it has lost its majority.
    pub(crate) fn ignore(&self, leader: Option<NodeId>) {
        lock(&self.0).ignored_leader = leader;
    }

    pub(super) fn record_commit(&self, leader: NodeId, index: u64, at: Instant) {
        let mut state = lock(&self.0);
        if state.ignored_leader != Some(leader) {
            let newest = Some((at, index));
            state.unapplied = [state.unapplied[0].or(newest), newest];
        }
    }

    pub(super) fn record_applied(&self, applied: u64) {
        let state = &mut *lock(&self.0);
        for unapplied in &mut state.unapplied {
            if let Some((at, _)) = unapplied.take_if(|(_, index)| *index <= applied) {
                state.current_at = state.current_at.max(at);
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;

    #[test]
    fn heartbeat_counts_once_its_commit_index_is_applied() {
        let started = Instant::now();
        let at = |seconds| started + Duration::from_secs(seconds);
        let freshness = Freshness::new(started);
        for second in 1..=3 {
            freshness.record_commit(1, second * 10, at(second));
        }
        for (applied, second) in [(9, 0), (15, 1), (30, 3)] {
            freshness.record_applied(applied);
            assert_eq!(freshness.current_at(), at(second));
        }
    }
}
