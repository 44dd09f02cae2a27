//! Judges a backup by what the store has against what is committed. Every node does so for every group, so it does not
//! depend on the configuration of a group's leader. It reads no wall clock.

use std::collections::BTreeMap;
use std::time::Instant;

use cluster::types::GroupId;
use proto::log::v1::BackupMark;

/// What the store had, and had to get, at one look.
struct Goal {
    since: Instant,
    committed: u64,
    marks: Vec<BackupMark>,
}

#[derive(Default)]
pub struct Goals(BTreeMap<GroupId, Goal>);

impl Goals {
    /// Compares the store's heads with the goals of earlier looks, and sets new goals where those are met. `committed`
    /// has 0 for a group without a replica here. Returns the time of the oldest goal that is not met.
    pub fn look(
        &mut self,
        now: Instant,
        committed: &BTreeMap<GroupId, u64>,
        heads: &[BackupMark],
    ) -> Option<Instant> {
        self.0.retain(|group, goal| {
            // A leader renews its mark with every round, also while its group is idle.
            let mut marks = heads.iter().filter(|mark| mark.group_id == *group);
            let is_met =
                marks.any(|mark| mark.index >= goal.committed && !goal.marks.contains(mark));
            !is_met && committed.contains_key(group)
        });
        let oldest = self.0.values().map(|goal| goal.since).min();
        for (group, committed) in committed {
            self.0.entry(*group).or_insert_with(|| Goal {
                since: now,
                committed: *committed,
                marks: heads
                    .iter()
                    .filter(|mark| mark.group_id == *group)
                    .copied()
                    .collect(),
            });
        }
        oldest
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;

    #[test]
    fn lag_counts_from_the_first_look_that_the_store_has_not_caught_up_with() {
        let (mut goals, begun) = (Goals::default(), Instant::now());
        let mut behind_since_s = |at_s, committed, (index, as_of_ms)| {
            let mark = BackupMark {
                group_id: 1,
                index,
                as_of_ms,
                digest: None,
            };
            let since = goals.look(
                begun + Duration::from_secs(at_s),
                &[(1, committed)].into(),
                &[mark],
            );
            since.map(|since| (since - begun).as_secs())
        };
        assert_eq!(behind_since_s(0, 5, (4, 100)), None);
        assert_eq!(behind_since_s(10, 9, (8, 200)), None);
        assert_eq!(
            behind_since_s(20, 12, (8, u64::MAX)),
            Some(10),
            "a clock proves nothing"
        );
        assert_eq!(behind_since_s(30, 12, (12, 300)), None);
        assert_eq!(
            behind_since_s(40, 12, (12, 300)),
            Some(30),
            "nobody ships the idle group"
        );
        assert_eq!(
            behind_since_s(50, 12, (12, 50)),
            None,
            "the clock was set back"
        );
    }
}
