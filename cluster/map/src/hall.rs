//! Reusable seating plans (halls) in the cluster map, with their versions and quotas. The proposing node validates and
//! compresses a hall. This serves only log levels below 4, from which on the organiser's actor owns the halls.
//!
//! Halls are large, so copies of the map share them. The digest by which replicas compare their maps uses a cached
//! checksum of each.

use std::collections::BTreeMap;
use std::fmt;
use std::sync::Arc;

use bytes::Bytes;
use onsale_log::v1::{PutHall, RemoveHall};
use prost::Message as _;
use xxhash_rust::xxh3::{xxh3_64, xxh3_64_with_seed};

use super::MapRejection;

/// All halls of the cluster with their checksums, by ID.
#[derive(Clone, Default, PartialEq)]
pub struct Halls(Arc<BTreeMap<Arc<str>, Stored>>);

type Stored = (Arc<PutHall>, u64);

impl Eq for Halls {}

impl fmt::Debug for Halls {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_set().entries(self.0.keys()).finish()
    }
}

// Every replica must apply the same limits, so changing one needs a new log level.
impl Halls {
    pub const HALL_BYTES_MAX: usize = 3 << 20;
    pub(crate) const ORGANISER_BYTES_MAX: usize = 16 << 20;
    pub const CLUSTER_BYTES_MAX: usize = 64 << 20;
    /// A smaller hall counts as this size, which bounds their number.
    const COUNTED_BYTES_MIN: usize = 32 << 10;

    pub fn get(&self, id: &str) -> Option<&Arc<PutHall>> {
        self.0.get(id).map(|(hall, _)| hall)
    }

    /// Returns the halls of an organiser, or all.
    pub fn of(&self, organiser: Option<&str>) -> impl Iterator<Item = &PutHall> {
        let all = self.0.values().map(|(hall, _)| &**hall);
        all.filter(move |hall| organiser.is_none_or(|name| name == hall.organiser))
    }

    pub fn used_bytes(&self, organiser: Option<&str>) -> usize {
        self.of(organiser).map(counted_bytes).sum()
    }

    /// Checks that the limits still hold if `put` replaces the hall's current version.
    pub fn check(&self, put: &PutHall) -> Result<(), MapRejection> {
        let usage = |organiser| -> usize {
            let others = self.of(organiser).filter(|hall| hall.id != put.id);
            others.chain([put]).map(counted_bytes).sum()
        };
        if put.id.is_empty() || put.encoded_len() > Self::HALL_BYTES_MAX {
            Err(MapRejection::BadValue)
        } else if usage(Some(put.organiser.as_str())) > Self::ORGANISER_BYTES_MAX
            || usage(None) > Self::CLUSTER_BYTES_MAX
        {
            Err(MapRejection::HallQuotaExceeded)
        } else {
            Ok(())
        }
    }

    pub(super) fn put(&mut self, put: &PutHall) -> Result<(), MapRejection> {
        let current = self.get(&put.id);
        // A retry differs at most in its timestamp. Accept it here, because it would fail the version check.
        let is_retry =
            |current: &Arc<PutHall>| **current == PutHall { saved_at_ms: current.saved_at_ms, ..put.clone() };
        if current.is_some_and(is_retry) {
            return Ok(());
        }
        // A save must carry the next version, which is 1 for a new hall, and cannot change the owner. If two editors
        // both start from version 4, only the first to save version 5 succeeds.
        let (version, organiser) = current.map_or((0, &put.organiser), |current| (current.version, &current.organiser));
        if put.version.checked_sub(1) != Some(version) || *organiser != put.organiser {
            return Err(MapRejection::HallChanged);
        }
        self.check(put)?;
        self.insert(put);
        Ok(())
    }

    pub(super) fn insert(&mut self, put: &PutHall) {
        // Slices would keep the whole entry or snapshot in memory.
        let [plan, document] = [&put.plan, &put.document].map(|bytes| Bytes::copy_from_slice(bytes));
        let hall = PutHall { plan, document, ..put.clone() };
        let stored = (Arc::new(hall), xxh3_64(&put.encode_to_vec()));
        Arc::make_mut(&mut self.0).insert(put.id.as_str().into(), stored);
    }

    /// Removing a hall twice is not an error.
    pub(super) fn remove(&mut self, remove: &RemoveHall) -> Result<(), MapRejection> {
        if self.get(&remove.id).is_some_and(|hall| hall.organiser != remove.organiser) {
            return Err(MapRejection::HallChanged);
        }
        Arc::make_mut(&mut self.0).remove(remove.id.as_str());
        Ok(())
    }

    pub(super) fn remove_all_of(&mut self, organiser: &str) {
        Arc::make_mut(&mut self.0).retain(|_, (hall, _)| hall.organiser != organiser);
    }

    pub(super) fn digest(&self, seed: u64) -> u64 {
        self.0.values().fold(seed, |digest, (_, checksum)| xxh3_64_with_seed(&checksum.to_le_bytes(), digest))
    }
}

fn counted_bytes(hall: &PutHall) -> usize {
    hall.encoded_len().max(Halls::COUNTED_BYTES_MIN)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Map;

    fn hall(id: &str, organiser: &str, version: u32, bytes: usize) -> PutHall {
        PutHall {
            id: id.into(),
            organiser: organiser.into(),
            version,
            plan: vec![1; bytes].into(),
            ..PutHall::default()
        }
    }

    #[test]
    fn save_needs_the_next_version_and_the_same_organiser() {
        let mut halls = Halls::default();
        halls.put(&hall("x", "a", 1, 1)).unwrap();
        halls.put(&PutHall { saved_at_ms: 9, ..hall("x", "a", 1, 1) }).expect("a retry");
        for stale in [hall("x", "a", 1, 2), hall("x", "a", 3, 2), hall("x", "b", 2, 2), hall("deleted", "a", 2, 2)] {
            assert_eq!(halls.put(&stale), Err(MapRejection::HallChanged));
        }
        assert_eq!(halls.put(&hall("x", "a", 2, 2)), Ok(()));
    }

    #[test]
    fn quotas_count_only_the_latest_versions() {
        let (mut halls, bytes) = (Halls::default(), (2 << 20) - 100);
        let full = Err(MapRejection::HallQuotaExceeded);
        assert_eq!(halls.put(&hall("x", "a", 1, 2 * bytes)), Err(MapRejection::BadValue));
        // Eight halls fill an organiser's quota, and four organisers fill the cluster's.
        for organiser in ["a", "b", "c", "d"] {
            for number in 0..8 {
                halls.put(&hall(&format!("{organiser}{number}"), organiser, 1, bytes)).unwrap();
            }
            assert_eq!(halls.put(&hall("x", organiser, 1, 1)), full);
        }
        assert_eq!(halls.put(&hall("x", "e", 1, 1)), full);
        assert_eq!(halls.put(&hall("a0", "a", 2, bytes)), Ok(()));
    }

    #[test]
    fn copies_share_the_halls_and_snapshots_and_digests_cover_them() {
        let mut map = Map::default();
        map.halls.insert(&hall("x", "a", 7, 1_000));
        assert!(Arc::ptr_eq(&map.clone().halls.0, &map.halls.0));
        assert_eq!(map.encode_without_uploads(), Map::default().encode());
        assert_ne!(map.digest(), Map::default().digest());
        assert_eq!(Map::decode(map.encode()).unwrap(), map);
    }
}
