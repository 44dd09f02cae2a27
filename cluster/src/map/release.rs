//! Behaviours that are released to a share of the buyers. The map keeps them, and the edge of each node knows what they mean.

use bytes::Bytes;
use proto::log::v1::PutRelease;

use super::{Map, MapRejection};

/// The buckets into which buyers are put.
pub const BUCKETS: u32 = 10_000;
/// Each release costs every hold in its scope a hash.
pub const RELEASES_MAX: usize = 16;

impl Map {
    /// Refuses a change that was made from another revision, so that an operator's step and a node's return never
    /// overwrite each other unseen.
    pub(super) fn put_release(&mut self, put: &PutRelease) -> Result<(), MapRejection> {
        let known = self.releases.get(&put.name);
        if known.map_or(0, |known| known.revision) != put.revision {
            return Err(MapRejection::EpochMoved);
        }
        if put.is_removed {
            self.releases.remove(&put.name);
            return Ok(());
        }
        self.keep_release(put, self.version.saturating_add(1))
    }

    pub(super) fn keep_release(
        &mut self,
        put: &PutRelease,
        revision: u64,
    ) -> Result<(), MapRejection> {
        let has_room = self.releases.len() < RELEASES_MAX || self.releases.contains_key(&put.name);
        if !has_room || put.seed.len() != 16 || put.buckets > BUCKETS {
            return Err(MapRejection::BadValue);
        }
        let release = PutRelease {
            revision,
            // A slice would keep the whole entry or snapshot in memory.
            seed: Bytes::copy_from_slice(&put.seed),
            ..put.clone()
        };
        self.releases.insert(put.name.clone(), release);
        Ok(())
    }
}

/// Describes a change for its audit record, without the seed.
pub(super) fn subject(put: &PutRelease) -> String {
    let name = &put.name;
    if put.is_removed {
        return format!("release {name} removed");
    }
    if !put.returned.is_empty() {
        return format!("release {name} returned: {}", put.returned);
    }
    let (whole, hundredths) = (put.buckets / 100, put.buckets % 100);
    let mut said = format!("release {name} at {whole}.{hundredths:02} %");
    said += &format!(", value {}, tolerance {}", put.value, put.tolerance);
    if !put.channels.is_empty() {
        said += &format!(", channels {:?}", put.channels);
    }
    if !put.sale_ids.is_empty() {
        said += &format!(", events {:?}", put.sale_ids);
    }
    said
}

#[cfg(test)]
mod tests {
    use proto::log::v1::map_change::Change;

    use super::*;

    #[test]
    fn a_change_from_another_revision_is_refused_even_after_a_removal() {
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
        assert_eq!(map.releases["hold-time"].revision, 3);
        assert_eq!(Map::decode(map.encode()).expect("is read"), map);
    }
}
