//! Records which heartbeats each follower has acknowledged, as proof of leadership for reads.
//!
//! Openraft's own proof is not enough. It credits the response to an append with the time of a later request without
//! entries, so a leader that wakes from a pause could mistake old responses for fresh ones.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::{AtomicU64, Ordering};

use onsale_map::{NodeId, Term};
use tokio::sync::watch;

#[derive(Default)]
pub(crate) struct HeartbeatAcks {
    counter: AtomicU64,
    /// Term and number of the latest heartbeat that each follower has accepted.
    latest: watch::Sender<BTreeMap<NodeId, (Term, u64)>>,
}

impl HeartbeatAcks {
    /// Returns a number above all earlier ones. A heartbeat takes one before it is sent, and a read when it arrives.
    pub(crate) fn next_number(&self) -> u64 {
        self.counter.fetch_add(1, Ordering::SeqCst)
    }

    pub(crate) fn record(&self, follower: NodeId, term: Term, heartbeat: u64) {
        self.latest.send_modify(|latest| {
            let ack = latest.entry(follower).or_default();
            *ack = (*ack).max((term, heartbeat));
        });
    }

    /// Waits until a majority of each set of voters has accepted a heartbeat of this term that was sent after the read.
    pub(crate) async fn confirm(
        &self,
        leader: NodeId,
        term: Term,
        read_number: u64,
        voters: impl Fn() -> Vec<BTreeSet<NodeId>>,
    ) {
        let has_majorities = |latest: &BTreeMap<NodeId, (Term, u64)>| {
            let is_fresh = |&(ack_term, heartbeat): &(Term, u64)| ack_term == term && heartbeat > read_number;
            let has_acked = |node: &&NodeId| **node == leader || latest.get(node).is_some_and(is_fresh);
            voters().iter().all(|set| 2 * set.iter().filter(has_acked).count() > set.len())
        };
        // `self` holds the sender, so the wait cannot fail.
        self.latest.subscribe().wait_for(has_majorities).await.ok();
    }
}

#[cfg(test)]
mod tests {
    use futures::FutureExt as _;

    use super::*;

    #[test]
    fn only_heartbeats_sent_after_a_read_and_in_its_term_prove_it() {
        let acks = HeartbeatAcks::default();
        let (before, read, after) = (acks.next_number(), acks.next_number(), acks.next_number());
        let is_proved = |voters: &[&[NodeId]]| {
            let voters = || Vec::from_iter(voters.iter().map(|set| set.iter().copied().collect()));
            acks.confirm(1, 7, read, voters).now_or_never().is_some()
        };
        assert!(is_proved(&[&[1]]));
        acks.record(2, 7, before);
        acks.record(3, 8, after);
        acks.record(4, 7, after);
        assert!(!is_proved(&[&[1, 2, 3]]));
        acks.record(2, 7, after);
        assert!(is_proved(&[&[1, 2, 3]]));
        assert!(!is_proved(&[&[1, 2, 3], &[3, 4, 5]]), "a joint membership needs both");
    }
}
