//! Remembers which node has said that it leads an event. A wrong entry costs only a hop, because any node forwards.

use std::collections::BTreeMap;
use std::sync::Mutex;

use crate::lock;

/// Beyond this, all are forgotten. A few calls find a busy event's leader again.
const EVENTS_MAX: usize = 4096;

/// The index of a node for each event.
#[derive(Default)]
pub struct Leaders(Mutex<BTreeMap<u64, usize>>);

impl Leaders {
    pub fn get(&self, event_id: u64) -> Option<usize> {
        lock(&self.0).get(&event_id).copied()
    }

    pub fn observe(&self, event_id: u64, node: usize, is_leader: bool) {
        let mut leaders = lock(&self.0);
        if is_leader {
            if leaders.len() >= EVENTS_MAX {
                leaders.clear();
            }
            leaders.insert(event_id, node);
        } else if leaders.get(&event_id) == Some(&node) {
            leaders.remove(&event_id);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn leader_is_kept_until_it_resigns_or_another_answers() {
        let leaders = Leaders::default();
        for (node, is_leader, expected) in
            [(0, false, None), (1, true, Some(1)), (0, false, Some(1)), (2, true, Some(2)), (2, false, None)]
        {
            leaders.observe(7, node, is_leader);
            assert_eq!(leaders.get(7), expected);
        }
        (0..10_000).for_each(|event_id| leaders.observe(event_id, 0, true));
        assert!(lock(&leaders.0).len() <= EVENTS_MAX);
    }
}
