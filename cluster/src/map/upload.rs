//! Uploaded logos and pictures. The node that proposes one checks its content; the map enforces the quotas.
//!
//! Versions of the map share the files and the digest uses their checksums, so only a snapshot reads their bytes.

use std::collections::BTreeMap;
use std::fmt;
use std::sync::Arc;

use bytes::Bytes;
use prost::Message as _;
use proto::log::v1::{PutUpload, RemoveUpload};
use xxhash_rust::xxh3::{xxh3_64, xxh3_64_with_seed};

use super::{Map, MapRejection};

/// All uploads of the cluster, by ID.
#[derive(Clone, Default, PartialEq, Eq)]
pub struct Uploads(Arc<BTreeMap<Arc<str>, Stored>>);

#[derive(Clone, PartialEq, Eq)]
struct Stored {
    upload: Arc<PutUpload>,
    checksum: u64,
}

impl fmt::Debug for Uploads {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_set().entries(self.0.keys()).finish()
    }
}

// Every replica must apply the same limits, so changing one needs a new log level.
impl Uploads {
    pub const FILE_BYTES_MAX: usize = 1 << 20;
    pub const ORGANISER_BYTES_MAX: usize = 32 << 20;
    pub const CLUSTER_BYTES_MAX: usize = 128 << 20;
    /// A smaller file counts as this size, which bounds the number of files.
    const COUNTED_BYTES_MIN: usize = 32 << 10;

    pub fn iter(&self) -> impl Iterator<Item = &PutUpload> {
        self.0.values().map(|stored| &*stored.upload)
    }

    /// Returns the quota used by an organiser, or by the whole cluster for `None`.
    pub fn used_bytes(&self, organiser: Option<&str>) -> usize {
        self.iter()
            .filter(|upload| organiser.is_none_or(|name| name == upload.organiser))
            .map(counted_bytes)
            .sum()
    }

    /// Checks that a new file fits the limits.
    pub fn check(&self, put: &PutUpload) -> Result<(), MapRejection> {
        let usage = |organiser| self.used_bytes(organiser) + counted_bytes(put);
        if put.id.is_empty() || put.content.len() > Self::FILE_BYTES_MAX {
            Err(MapRejection::BadValue)
        } else if usage(Some(put.organiser.as_str())) > Self::ORGANISER_BYTES_MAX
            || usage(None) > Self::CLUSTER_BYTES_MAX
        {
            Err(MapRejection::UploadQuotaExceeded)
        } else {
            Ok(())
        }
    }

    pub(super) fn insert(&mut self, put: &PutUpload) {
        let stored = Stored {
            checksum: xxh3_64(&put.encode_to_vec()),
            upload: Arc::new(PutUpload {
                // A slice would keep the whole entry or snapshot in memory.
                content: Bytes::copy_from_slice(&put.content),
                ..put.clone()
            }),
        };
        Arc::make_mut(&mut self.0).insert(put.id.as_str().into(), stored);
    }
}

fn counted_bytes(upload: &PutUpload) -> usize {
    upload.content.len().max(Uploads::COUNTED_BYTES_MIN)
}

impl Map {
    pub fn upload(&self, id: &str) -> Option<&PutUpload> {
        self.uploads.0.get(id).map(|stored| &*stored.upload)
    }

    /// IDs are derived from the content, so a repeated upload changes nothing.
    pub(super) fn put_upload(&mut self, put: &PutUpload) -> Result<(), MapRejection> {
        if self.upload(&put.id).is_none() {
            self.uploads.check(put)?;
            self.uploads.insert(put);
        }
        Ok(())
    }

    pub(super) fn remove_upload(&mut self, remove: &RemoveUpload) -> Result<(), MapRejection> {
        let upload = self.upload(&remove.id).ok_or(MapRejection::UnknownUpload)?;
        let profile = self.profile(&upload.organiser);
        let is_listed = (self.listings.values())
            .flat_map(|listing| &listing.0.media)
            .any(|medium| medium.upload_id == remove.id);
        if is_listed || profile.is_some_and(|profile| profile.logo_id == remove.id) {
            return Err(MapRejection::UploadInUse);
        }
        Arc::make_mut(&mut self.uploads.0).remove(remove.id.as_str());
        Ok(())
    }

    /// Returns the hash that replicas compare. Without uploads, it is the one that earlier releases compute.
    pub(super) fn digest(&self) -> u64 {
        let seed = self.halls.digest(xxh3_64(&self.encode_without_uploads()));
        let seed = self.tills.digest(seed);
        self.uploads.0.values().fold(seed, |digest, stored| {
            xxh3_64_with_seed(&stored.checksum.to_le_bytes(), digest)
        })
    }
}

#[cfg(test)]
mod tests {
    use proto::log::v1::PutProfile;
    use proto::log::v1::map_change::Change;

    use super::*;

    fn put(id: &str, organiser: &str, content: Vec<u8>) -> Change {
        Change::PutUpload(PutUpload {
            id: id.into(),
            organiser: organiser.into(),
            content: content.into(),
            ..PutUpload::default()
        })
    }

    fn remove(id: &str) -> Change {
        Change::RemoveUpload(RemoveUpload { id: id.into() })
    }

    #[test]
    fn quotas_bound_a_file_an_organiser_and_the_cluster() {
        let mut map = Map::default();
        let too_large = put("x", "a", vec![0; Uploads::FILE_BYTES_MAX + 1]);
        assert_eq!(map.apply(&too_large), Err(MapRejection::BadValue));
        let full = Err(MapRejection::UploadQuotaExceeded);
        // Each tiny file counts as 32 KiB, so 1,024 of them fill an organiser's quota, and four organisers fill the
        // cluster's.
        for organiser in ["a", "b", "c", "d"] {
            for number in 0..1024 {
                map.apply(&put(&format!("{organiser}{number}"), organiser, vec![1]))
                    .unwrap();
            }
            assert_eq!(map.apply(&put("x", organiser, vec![1])), full);
        }
        assert_eq!(map.apply(&put("x", "e", vec![1])), full);
        assert_eq!(map.apply(&put("a0", "a", vec![1])), Ok(()), "a retry");
        map.apply(&remove("a0")).unwrap();
        assert_eq!(map.apply(&put("x", "e", vec![0; 40_000])), full);
        assert_eq!(map.apply(&put("x", "e", vec![1])), Ok(()));
    }

    #[test]
    fn copies_share_the_files_and_the_digest_covers_them() {
        let [map, other] = [1, 2].map(|byte| {
            let mut map = Map::default();
            assert_eq!(map.digest(), xxh3_64(&map.encode()));
            map.apply(&put("x", "a", vec![byte; 100])).unwrap();
            map
        });
        assert_ne!(map.digest(), other.digest());
        assert_eq!(Map::decode(map.encode()).unwrap().digest(), map.digest());
        assert!(Arc::ptr_eq(&map.clone().uploads.0, &map.uploads.0));
    }

    #[test]
    fn logo_is_an_upload_of_the_same_organiser_while_it_is_used() {
        let profile = |organiser: &str, logo_id: &str| {
            Change::PutProfile(PutProfile {
                organiser: organiser.into(),
                logo_id: logo_id.into(),
                ..PutProfile::default()
            })
        };
        let mut map = Map::default();
        map.apply(&put("x", "a", vec![1])).unwrap();
        assert_eq!(
            map.apply(&profile("b", "x")),
            Err(MapRejection::UnknownUpload)
        );
        map.apply(&profile("a", "x")).unwrap();
        assert_eq!(Map::decode(map.encode()).unwrap(), map);
        assert_eq!(map.apply(&remove("x")), Err(MapRejection::UploadInUse));
        map.apply(&profile("a", "")).unwrap();
        assert_eq!(map.profile("a"), None);
        map.apply(&remove("x")).unwrap();
        assert_eq!(map.apply(&remove("x")), Err(MapRejection::UnknownUpload));
    }
}
