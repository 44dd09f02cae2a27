//! The number of replicas that an operator has chosen for every sale group. Until one does, each node goes by its
//! setting `cluster.replicas`.

use super::{Map, MapRejection};
use crate::level;

/// The possible numbers of replicas. An even number would tolerate no more failures than the one below it.
pub const REPLICA_COUNTS: [u32; 4] = [1, 3, 5, 7];

impl Map {
    /// Returns the number of replicas that each sale group should have, given a node's setting.
    pub fn replicas_or(&self, configured: usize) -> usize {
        self.replicas.map_or(configured, |count| count as usize)
    }

    pub(super) fn set_replicas(&mut self, count: u32) -> Result<(), MapRejection> {
        if self.log_level() < level::REPLICA_COUNT || !REPLICA_COUNTS.contains(&count) {
            return Err(MapRejection::BadValue);
        }
        self.replicas = Some(count);
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use onsale_log::v1::map_change::Change;

    use super::*;

    #[test]
    fn chosen_number_overrides_the_setting_and_survives_snapshots_and_restores() {
        let mut upgrading = Map { raised_to: level::REPLICA_COUNT - 1, ..Map::default() };
        assert_eq!(upgrading.apply(&Change::SetReplicas(5)), Err(MapRejection::BadValue));

        let mut point = Map { raised_to: level::REPLICA_COUNT, ..Map::default() };
        let mut later = point.clone();
        for count in [0, 2, 9] {
            assert_eq!(later.apply(&Change::SetReplicas(count)), Err(MapRejection::BadValue));
        }
        assert_eq!(Map::decode(later.encode()).unwrap().replicas_or(3), 3);
        later.apply(&Change::SetReplicas(5)).unwrap();
        assert_eq!(Map::decode(later.encode()).unwrap().replicas_or(3), 5);

        let report = point.rewind(&later, &BTreeMap::new());
        assert_eq!(point.replicas_or(3), 5);
        assert!(report.notes.iter().any(|note| note.contains("number of replicas")), "{report:?}");
    }
}
