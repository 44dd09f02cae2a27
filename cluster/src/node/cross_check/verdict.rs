//! Decides, from the state digests of a group's replicas, whether the local replica has diverged. This is a pure
//! function.

use std::collections::{BTreeMap, BTreeSet};

use onsale_map::NodeId;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Verdict {
    /// Nothing to compare yet.
    Unknown,
    /// The local digest equals the majority's at this log index.
    Agrees { index: u64 },
    /// Another voter's digest differs at this index, and neither has a majority.
    Disputed { index: u64 },
    /// A majority of the voters has another digest.
    Differs { index: u64 },
}

/// Compares digests, which are keyed by log index. A digest covers all earlier entries, so the newest index with a
/// majority decides. A difference above that index is a dispute until more digests arrive.
pub(super) fn verdict(
    node: NodeId,
    voters: &BTreeSet<NodeId>,
    own: &BTreeMap<u64, u64>,
    peers: &BTreeMap<NodeId, &BTreeMap<u64, u64>>,
) -> Verdict {
    let majority = voters.len() / 2 + 1;
    let mut disputed = None;
    for (index, digest) in own.iter().rev() {
        let mut votes: BTreeMap<u64, usize> = BTreeMap::new();
        for voter in voters {
            let vote =
                if *voter == node { Some(digest) } else { peers.get(voter).and_then(|digests| digests.get(index)) };
            if let Some(vote) = vote {
                *votes.entry(*vote).or_default() += 1;
            }
        }
        let agreed = votes.iter().find(|(_, count)| **count >= majority);
        match agreed {
            Some((agreed, _)) if agreed != digest => return Verdict::Differs { index: *index },
            Some(_) => {
                let agrees = Verdict::Agrees { index: *index };
                return disputed.unwrap_or(agrees);
            }
            None if votes.keys().any(|vote| vote != digest) => {
                disputed.get_or_insert(Verdict::Disputed { index: *index });
            }
            None => {}
        }
    }
    disputed.unwrap_or(Verdict::Unknown)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn digests(pairs: &[(u64, u64)]) -> BTreeMap<u64, u64> {
        pairs.iter().copied().collect()
    }

    /// Returns the verdict for node 1 among voters 1, 2 and 3. Each pair is a log index and its digest.
    fn compare(own: &[(u64, u64)], second: &[(u64, u64)], third: &[(u64, u64)]) -> Verdict {
        let (own, second, third) = (digests(own), digests(second), digests(third));
        let peers = BTreeMap::from([(2, &second), (3, &third)]);
        verdict(1, &BTreeSet::from([1, 2, 3]), &own, &peers)
    }

    #[test]
    fn newest_index_with_a_majority_decides() {
        let index = 8;
        let agrees = compare(&[(4, 1), (8, 2)], &[(4, 1), (8, 2)], &[(4, 1)]);
        assert_eq!(agrees, Verdict::Agrees { index });
        let differs = compare(&[(4, 1), (8, 9)], &[(4, 1), (8, 2)], &[(8, 2)]);
        assert_eq!(differs, Verdict::Differs { index });
        let other_differs = compare(&[(8, 2)], &[(8, 2)], &[(8, 9)]);
        assert_eq!(other_differs, Verdict::Agrees { index });
    }

    #[test]
    fn lagging_replica_settles_a_dispute_at_an_older_index() {
        let own = [(4, 9), (8, 9)];
        let verdict = compare(&own, &[(4, 1), (8, 2)], &[(4, 1)]);
        assert_eq!(verdict, Verdict::Differs { index: 4 });
    }

    #[test]
    fn difference_without_a_majority_is_a_dispute() {
        let disputed = Verdict::Disputed { index: 8 };
        assert_eq!(compare(&[(8, 1)], &[(8, 2)], &[]), disputed);
        assert_eq!(compare(&[(8, 1)], &[(8, 2)], &[(8, 3)]), disputed);
        let before = compare(&[(4, 1), (8, 1)], &[(4, 1), (8, 2)], &[(4, 1)]);
        assert_eq!(before, disputed, "an older agreement does not settle it");
    }

    #[test]
    fn verdict_is_unknown_without_a_common_index() {
        assert_eq!(compare(&[(8, 1)], &[(4, 2)], &[]), Verdict::Unknown);
        assert_eq!(compare(&[], &[(4, 2)], &[(4, 2)]), Verdict::Unknown);
    }

    #[test]
    fn learner_is_checked_but_its_digest_does_not_count() {
        let (own, other) = (digests(&[(8, 9)]), digests(&[(8, 1)]));
        let voters = BTreeSet::from([2, 3]);
        let both = BTreeMap::from([(2, &other), (3, &other)]);
        let differs = Verdict::Differs { index: 8 };
        assert_eq!(verdict(1, &voters, &own, &both), differs);
        let learner = digests(&[(8, 9)]);
        let with_learner = BTreeMap::from([(3, &other), (4, &learner)]);
        let alone = verdict(2, &voters, &other, &with_learner);
        assert_eq!(alone, Verdict::Agrees { index: 8 });
    }
}
