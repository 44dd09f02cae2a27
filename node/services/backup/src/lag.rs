//! Measures the backup's lag by comparing the store with the committed indexes. Every node does this for every group,
//! so the result does not depend on the configuration of a group's leader. It uses no wall clock.
//!
//! A *mark* says up to which log index a group is backed up. Each node stores its latest marks in its *head* object.

use std::collections::BTreeMap;
use std::time::Instant;

use onsale_log::v1::BackupMark;
use onsale_map::GroupId;

/// An index that the store has to reach, and the store's marks when that goal was set.
struct Goal {
    since: Instant,
    committed: u64,
    marks: Vec<BackupMark>,
}

#[derive(Default)]
pub(crate) struct LagTracker {
    goals: BTreeMap<GroupId, Goal>,
}

impl LagTracker {
    /// Compares the store's heads with the earlier goals, and replaces those that are met. `committed` has 0 for a
    /// group without a local replica. Returns when the oldest unmet goal was set.
    pub fn update(
        &mut self,
        now: Instant,
        committed: &BTreeMap<GroupId, u64>,
        heads: &[BackupMark],
    ) -> Option<Instant> {
        self.goals.retain(|group, goal| {
            // Only a new mark meets a goal. A leader renews its mark in every round, even while its group is idle, so
            // an unchanged mark means that the backup has stalled.
            let mut marks = heads.iter().filter(|mark| mark.group_id == *group);
            let is_met = marks.any(|mark| mark.index >= goal.committed && !goal.marks.contains(mark));
            !is_met && committed.contains_key(group)
        });
        let oldest = self.goals.values().map(|goal| goal.since).min();
        for (group, committed) in committed {
            let marks = heads.iter().filter(|mark| mark.group_id == *group);
            self.goals.entry(*group).or_insert_with(|| Goal {
                since: now,
                committed: *committed,
                marks: marks.copied().collect(),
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
    fn lag_counts_from_the_oldest_unmet_goal() {
        let (mut tracker, start) = (LagTracker::default(), Instant::now());
        let mut behind_since_s = |at_s, committed, (index, as_of_ms)| {
            let mark = BackupMark { group_id: 1, index, as_of_ms, digest: None };
            let now = start + Duration::from_secs(at_s);
            let since = tracker.update(now, &[(1, committed)].into(), &[mark]);
            since.map(|since| (since - start).as_secs())
        };
        assert_eq!(behind_since_s(0, 5, (4, 100)), None);
        assert_eq!(behind_since_s(10, 9, (8, 200)), None);
        // A later time does not make up for a lower index.
        assert_eq!(behind_since_s(20, 12, (8, u64::MAX)), Some(10));
        assert_eq!(behind_since_s(30, 12, (12, 300)), None);
        // An unchanged mark means that no node ships the idle group.
        assert_eq!(behind_since_s(40, 12, (12, 300)), Some(30));
        // A new mark counts even if the clock was set back.
        assert_eq!(behind_since_s(50, 12, (12, 50)), None);
    }
}
