//! Feature flags (stored as `PutRelease`), which enable a behaviour for a share of buyers. The map only stores them;
//! each node's API layer interprets them.

use bytes::Bytes;
use onsale_log::v1::PutRelease;

use super::{Map, MapRejection};

pub const BUCKETS: u32 = 10_000;
/// The limit on flags. Each one costs a hash for every hold in its scope.
pub const FEATURE_FLAGS_MAX: usize = 16;

impl Map {
    /// Rejects a change based on an outdated revision, so that an operator's change and a node's automatic rollback
    /// cannot silently overwrite each other.
    pub(super) fn put_flag(&mut self, put: &PutRelease) -> Result<(), MapRejection> {
        let stored = self.feature_flags.get(&put.name);
        if stored.map_or(0, |stored| stored.revision) != put.revision {
            return Err(MapRejection::EpochMoved);
        }
        if put.is_removed {
            self.feature_flags.remove(&put.name);
            return Ok(());
        }
        // The map's version serves as the revision, so that a recreated flag never repeats one.
        self.insert_flag(put, self.version.saturating_add(1))
    }

    pub(super) fn insert_flag(&mut self, put: &PutRelease, revision: u64) -> Result<(), MapRejection> {
        let has_room = self.feature_flags.len() < FEATURE_FLAGS_MAX || self.feature_flags.contains_key(&put.name);
        if !has_room || put.seed.len() != 16 || put.buckets > BUCKETS {
            return Err(MapRejection::BadValue);
        }
        let flag = PutRelease {
            revision,
            // A slice would keep the whole entry or snapshot in memory.
            seed: Bytes::copy_from_slice(&put.seed),
            ..put.clone()
        };
        self.feature_flags.insert(put.name.clone(), flag);
        Ok(())
    }
}

/// Describes a change for its audit record, without the seed.
pub(super) fn audit_subject(put: &PutRelease) -> String {
    let name = &put.name;
    if put.is_removed {
        return format!("release {name} removed");
    }
    // `returned` is the reason for an automatic rollback.
    if !put.returned.is_empty() {
        return format!("release {name} returned: {}", put.returned);
    }
    let (whole, hundredths) = (put.buckets / 100, put.buckets % 100);
    let mut text = format!("release {name} at {whole}.{hundredths:02} %");
    text += &format!(", value {}, tolerance {}", put.value, put.tolerance);
    if !put.channels.is_empty() {
        text += &format!(", channels {:?}", put.channels);
    }
    if !put.sale_ids.is_empty() {
        text += &format!(", events {:?}", put.sale_ids);
    }
    text
}

#[cfg(test)]
mod tests {
    use onsale_log::v1::map_change::Change;

    use super::*;

    #[test]
    fn outdated_revision_is_rejected_even_after_a_removal() {
        let put = |revision, is_removed| {
            Change::PutRelease(PutRelease {
                name: "hold-time".into(),
                seed: vec![7; 16].into(),
                revision,
                is_removed,
                ..PutRelease::default()
            })
        };
        let mut map = Map::default();
        assert_eq!(map.apply(&put(0, false)), Ok(()));
        assert_eq!(map.apply(&put(0, false)), Err(MapRejection::EpochMoved));
        assert_eq!(map.apply(&put(1, true)), Ok(()));
        assert_eq!(map.apply(&put(0, false)), Ok(()));
        assert_eq!(map.apply(&put(1, false)), Err(MapRejection::EpochMoved));
        assert_eq!(map.feature_flags["hold-time"].revision, 3);
        assert_eq!(Map::decode(map.encode()).unwrap(), map);
    }
}
