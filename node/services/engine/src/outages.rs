//! Remembers the groups that reads have waited for in vain, so that the steps of a page do not each wait again.
//!
//! A group that is down is still asked, but not repeatedly. Its first answer therefore ends the outage.

use std::collections::BTreeMap;
use std::sync::Mutex;
use std::time::Duration;

use onsale_map::GroupId;
use onsale_units::lock;
use tokio::time::Instant;

/// Outlasts an election.
pub(crate) const DOWN_AFTER: Duration = Duration::from_secs(5);
const REMEMBERED_FOR: Duration = Duration::from_secs(30);

/// The time of each such group's last failure.
#[derive(Default)]
pub(crate) struct Outages(Mutex<BTreeMap<GroupId, Instant>>);

impl Outages {
    pub(crate) fn is_down(&self, group: GroupId) -> bool {
        lock(&self.0).get(&group).is_some_and(|at| at.elapsed() < REMEMBERED_FOR)
    }

    /// Records that a read which has been trying for `waited` found no leader.
    pub(crate) fn observe_failure(&self, group: GroupId, waited: Duration) {
        if waited >= DOWN_AFTER || self.is_down(group) {
            lock(&self.0).insert(group, Instant::now());
        }
    }

    pub(crate) fn observe_leader(&self, group: GroupId) {
        lock(&self.0).remove(&group);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn group_is_down_from_a_long_wait_until_its_leader_answers() {
        let outages = Outages::default();
        outages.observe_failure(1, DOWN_AFTER / 2);
        assert!(!outages.is_down(1), "it may be electing a leader");
        outages.observe_failure(1, DOWN_AFTER);
        outages.observe_failure(1, Duration::ZERO);
        assert!(outages.is_down(1) && !outages.is_down(2));
        outages.observe_leader(1);
        outages.observe_failure(1, Duration::ZERO);
        assert!(!outages.is_down(1));
    }
}
