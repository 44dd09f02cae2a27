//! Records which followers have answered which heartbeats, as proof of leadership for reads.
//!
//! Openraft's own proof is not enough. It credits the answer to an append with the time of a later request without
//! entries, so a leader that wakes from a pause could take answers from before it for fresh ones.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::{AtomicU64, Ordering};

use tokio::sync::watch;

use crate::types::{NodeId, Term};

/// The answered heartbeats of one replica.
#[derive(Default)]
pub(crate) struct Echoes {
    numbers: AtomicU64,
    /// Term and number of the latest heartbeat that each follower has accepted.
    latest: watch::Sender<BTreeMap<NodeId, (Term, u64)>>,
}

impl Echoes {
    /// Returns a number above all earlier ones: for a heartbeat before it is sent, or a read when it has come.
    pub(crate) fn number(&self) -> u64 {
        self.numbers.fetch_add(1, Ordering::SeqCst)
    }

    pub(crate) fn hear(&self, follower: NodeId, term: Term, heartbeat: u64) {
        self.latest.send_modify(|latest| {
            let known = latest.entry(follower).or_default();
            *known = (*known).max((term, heartbeat));
        });
    }

    /// Waits until a majority of each set of voters has accepted a heartbeat of this term that was sent after the read.
    pub(crate) async fn confirm(
        &self,
        leader: NodeId,
        term: Term,
        read: u64,
        voters: impl Fn() -> Vec<BTreeSet<NodeId>>,
    ) {
        let is_proof = |latest: &BTreeMap<NodeId, (Term, u64)>| {
            let agrees = |node: &&NodeId| {
                **node == leader
                    || latest
                        .get(node)
                        .is_some_and(|(of, heartbeat)| *of == term && *heartbeat > read)
            };
            voters()
                .iter()
                .all(|set| 2 * set.iter().filter(agrees).count() > set.len())
        };
        // The sender is ours, so the wait cannot fail.
        self.latest.subscribe().wait_for(is_proof).await.ok();
    }
}

#[cfg(test)]
mod tests {
    use futures::FutureExt as _;

    use super::*;

    #[test]
    fn only_heartbeats_sent_after_a_read_and_in_its_term_prove_it() {
        let echoes = Echoes::default();
        let (before, read, after) = (echoes.number(), echoes.number(), echoes.number());
        let is_proved = |voters: &[&[NodeId]]| {
            let voters = || {
                voters
                    .iter()
                    .map(|set| set.iter().copied().collect())
                    .collect()
            };
            echoes.confirm(1, 7, read, voters).now_or_never().is_some()
        };
        assert!(is_proved(&[&[1]]));
        echoes.hear(2, 7, before);
        echoes.hear(3, 8, after);
        echoes.hear(4, 7, after);
        assert!(!is_proved(&[&[1, 2, 3]]));
        echoes.hear(2, 7, after);
        assert!(is_proved(&[&[1, 2, 3]]));
        assert!(
            !is_proved(&[&[1, 2, 3], &[3, 4, 5]]),
            "a joint membership needs both"
        );
    }
}
