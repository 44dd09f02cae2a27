//! The directory of uploaded pictures, and their quotas. The node that proposes an upload checks its content.
//!
//! From `level::UPLOAD_FILES` on, an entry only describes a file: see `onsale_cluster::uploads`. Older entries contain the
//! picture, until they are migrated.

mod usage;

use std::collections::BTreeMap;
use std::fmt;
use std::sync::{Arc, OnceLock, Weak};

use bytes::Bytes;
use onsale_log::v1::{PinUploads, PutUpload, RemoveUpload, UploadSettings};
use prost::Message as _;
use xxhash_rust::xxh3::{xxh3_64, xxh3_64_with_seed};

use super::{Map, MapRejection};
use crate::level;
use crate::pictures::{is_file, is_id};

#[derive(Clone, Default, PartialEq, Eq)]
pub struct Uploads {
    entries: Arc<BTreeMap<Arc<str>, Stored>>,
    pub(super) settings: Option<UploadSettings>,
    /// By series.
    pub(super) pins: BTreeMap<u64, PinUploads>,
    reader: NodeLocal<FileReader>,
}

#[derive(Clone, PartialEq, Eq)]
struct Stored {
    upload: Arc<PutUpload>,
    checksum: u64,
    /// The upload with its picture, once `Map::upload` or `Uploads::iter` has read its file.
    loaded: NodeLocal<OnceLock<Arc<PutUpload>>>,
}

pub trait UploadFiles: Send + Sync {
    /// Returns `None` if the file is missing or damaged.
    fn read_blocking(&self, upload: &PutUpload) -> Option<Bytes>;
}

/// Lets a map read the local node's files. The reference is weak, so reads fail once the node has stopped.
#[derive(Clone, Default)]
pub struct FileReader(Arc<OnceLock<Weak<dyn UploadFiles>>>);

impl FileReader {
    /// Only the first call has an effect.
    pub fn attach<F: UploadFiles + 'static>(&self, files: &Arc<F>) {
        self.0.get_or_init(|| Arc::<F>::downgrade(files));
    }

    fn read(&self, upload: &PutUpload) -> Option<Bytes> {
        self.0.get()?.upgrade()?.read_blocking(upload)
    }
}

/// A value that belongs to one node, and does not count when maps are compared.
#[derive(Clone, Default)]
struct NodeLocal<T>(T);

impl<T> PartialEq for NodeLocal<T> {
    fn eq(&self, _: &Self) -> bool {
        true
    }
}

impl<T> Eq for NodeLocal<T> {}

impl fmt::Debug for Uploads {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_set().entries(self.entries.keys()).finish()
    }
}

// Every replica must apply the same limits and defaults, so changing one needs a new log level.
impl Uploads {
    pub const FILE_BYTES_MAX: usize = 1 << 20;
    /// An organiser's quota below log level 4.
    pub(crate) const ORGANISER_BYTES_MAX: usize = 32 << 20;
    /// The cluster's quota below log level 4.
    pub const CLUSTER_BYTES_MAX: usize = 128 << 20;
    /// A smaller file counts as this size, which bounds the number of files.
    const COUNTED_BYTES_MIN: usize = 32 << 10;
    const DEFAULT_SETTINGS: UploadSettings = UploadSettings {
        organiser_mib: 2 << 10,
        cluster_mib: 10 << 10,
        keep_unused_hours: 24,
        // A partner's own shop can show an upload that nothing here refers to.
        free_never_shown: false,
    };

    pub fn set_reader(&mut self, reader: FileReader) {
        self.reader.0 = reader;
    }

    /// Returns the uploads with their pictures, like `Map::upload`.
    pub fn iter(&self) -> impl Iterator<Item = &PutUpload> {
        self.entries.values().map(|stored| self.load(stored))
    }

    fn load<'a>(&self, stored: &'a Stored) -> &'a PutUpload {
        let (entry, loaded) = (&*stored.upload, &stored.loaded.0);
        if is_file(entry)
            && loaded.get().is_none()
            && let Some(content) = self.reader.0.read(entry)
        {
            loaded.get_or_init(|| Arc::new(PutUpload { content, file_bytes: 0, ..entry.clone() }));
        }
        loaded.get().unwrap_or(&stored.upload)
    }

    /// Returns the uploads without reading their files.
    pub fn entries(&self) -> impl Iterator<Item = &PutUpload> {
        self.entries.values().map(|stored| &*stored.upload)
    }

    pub fn files(&self) -> impl Iterator<Item = &PutUpload> {
        self.entries().filter(|upload| is_file(upload))
    }

    /// Returns the quota used by an organiser, or by the whole cluster for `None`.
    pub fn used_bytes(&self, organiser: Option<&str>) -> usize {
        self.entries().filter(|upload| organiser.is_none_or(|name| name == upload.organiser)).map(counted_bytes).sum()
    }

    pub fn largest_usage(&self) -> usize {
        let mut used = BTreeMap::<&str, usize>::new();
        for upload in self.entries() {
            *used.entry(&upload.organiser).or_default() += counted_bytes(upload);
        }
        used.into_values().max().unwrap_or(0)
    }

    /// Checks that a new file fits the limits that apply below log level 4.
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
            loaded: NodeLocal::default(),
            checksum: xxh3_64(&put.encode_to_vec()),
            upload: Arc::new(PutUpload {
                // A slice would keep the whole entry or snapshot in memory.
                content: Bytes::copy_from_slice(&put.content),
                ..put.clone()
            }),
        };
        Arc::make_mut(&mut self.entries).insert(put.id.as_str().into(), stored);
    }

    fn update(&mut self, id: &str, change: impl FnOnce(&mut PutUpload)) {
        if let Some(stored) = self.entries.get(id) {
            let mut upload = PutUpload::clone(&stored.upload);
            change(&mut upload);
            if upload != *stored.upload {
                self.insert(&upload);
            }
        }
    }

    fn remove(&mut self, id: &str) {
        Arc::make_mut(&mut self.entries).remove(id);
    }
}

fn counted_bytes(upload: &PutUpload) -> usize {
    crate::pictures::size(upload).max(Uploads::COUNTED_BYTES_MIN)
}

impl Map {
    /// Returns an upload with its picture, which it reads from this node's disk and then keeps in memory. The `content`
    /// is empty while the node lacks the file.
    pub fn upload(&self, id: &str) -> Option<&PutUpload> {
        Some(self.uploads.load(self.uploads.entries.get(id)?))
    }

    /// Returns an upload without reading its file. `Cluster::read_upload` returns the picture.
    pub fn upload_entry(&self, id: &str) -> Option<&PutUpload> {
        self.uploads.entries.get(id).map(|stored| &*stored.upload)
    }

    pub fn has_upload_files(&self) -> bool {
        self.log_level() >= level::UPLOAD_FILES
    }

    pub fn upload_settings(&self) -> UploadSettings {
        if self.has_upload_files() {
            return self.uploads.settings.unwrap_or(Uploads::DEFAULT_SETTINGS);
        }
        UploadSettings {
            organiser_mib: (Uploads::ORGANISER_BYTES_MAX >> 20) as u32,
            cluster_mib: (Uploads::CLUSTER_BYTES_MAX >> 20) as u32,
            ..Uploads::DEFAULT_SETTINGS
        }
    }

    /// Returns the quota of an organiser, or of the whole cluster for `None`.
    pub fn upload_quota_bytes(&self, organiser: Option<&str>) -> usize {
        let settings = self.upload_settings();
        (organiser.map_or(settings.cluster_mib, |_| settings.organiser_mib) as usize) << 20
    }

    /// Checks that an upload is valid and fits the quotas. Returns the organiser's replaced pictures that have to be
    /// freed early to make room for it.
    pub fn check_upload(&self, put: &PutUpload) -> Result<Vec<String>, MapRejection> {
        let mut freed = Vec::new();
        if self.upload_entry(&put.id).is_some() {
            return Ok(freed);
        }
        if is_file(put) && !(self.has_upload_files() && is_id(&put.id) && put.content.is_empty()) {
            return Err(MapRejection::BadValue);
        }
        if !self.has_upload_files() {
            return self.uploads.check(put).map(|()| freed);
        }
        if put.id.is_empty() || crate::pictures::size(put) > Uploads::FILE_BYTES_MAX {
            return Err(MapRejection::BadValue);
        }
        let excess_of = |organiser| {
            let used = self.uploads.used_bytes(organiser) + counted_bytes(put);
            used.saturating_sub(self.upload_quota_bytes(organiser))
        };
        let mut excess = excess_of(Some(put.organiser.as_str())).max(excess_of(None));
        if excess == 0 {
            return Ok(freed);
        }
        for upload in self.replaced_uploads(&put.organiser) {
            freed.push(upload.id.clone());
            excess = excess.saturating_sub(counted_bytes(upload));
            if excess == 0 {
                return Ok(freed);
            }
        }
        Err(MapRejection::UploadQuotaExceeded)
    }

    /// IDs are derived from the content, so a repeated upload adds nothing.
    pub(super) fn put_upload(&mut self, put: &PutUpload) -> Result<(), MapRejection> {
        for id in self.check_upload(put)? {
            self.uploads.remove(&id);
        }
        if self.upload_entry(&put.id).is_none() {
            self.uploads.insert(put);
        } else if !self.uploads_in_use().contains(put.id.as_str()) {
            // The caller is about to use it, so it must not be freed as a replaced picture.
            self.uploads.update(&put.id, |upload| {
                (upload.was_shown, upload.unused_since_ms) = (false, 0);
            });
        }
        Ok(())
    }

    /// Ignores an upload that was deleted or migrated in the meantime.
    pub(super) fn move_upload_to_file(&mut self, put: &PutUpload) -> Result<(), MapRejection> {
        if !self.has_upload_files() || !is_id(&put.id) {
            return Err(MapRejection::BadValue);
        }
        self.uploads.update(&put.id, |upload| *upload = crate::pictures::file_entry(upload));
        Ok(())
    }

    pub(super) fn remove_upload(&mut self, remove: &RemoveUpload) -> Result<(), MapRejection> {
        self.upload_entry(&remove.id).ok_or(MapRejection::UnknownUpload)?;
        if self.uploads_in_use().contains(remove.id.as_str()) {
            return Err(MapRejection::UploadInUse);
        }
        self.uploads.remove(&remove.id);
        Ok(())
    }

    /// A lower quota deletes nothing. It only refuses new uploads.
    pub(super) fn put_upload_settings(&mut self, put: &UploadSettings) -> Result<(), MapRejection> {
        self.uploads.settings = Some(*put);
        Ok(())
    }

    /// Returns the hash that replicas compare. Without uploads, it is the one that earlier releases compute.
    pub fn digest(&self) -> u64 {
        let seed = self.halls.digest(xxh3_64(&self.encode_without_uploads()));
        let seed = self.tills.digest(seed);
        self.uploads
            .entries
            .values()
            .fold(seed, |digest, stored| xxh3_64_with_seed(&stored.checksum.to_le_bytes(), digest))
    }
}

#[cfg(test)]
mod tests;
