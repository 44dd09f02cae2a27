//! Copies pictures to the store, each before the root group's entry that lists it, and repairs copies on either side.

use std::collections::BTreeSet;
use std::time::Instant;

use anyhow::Result;
use bytes::Bytes;
use onsale_cluster::machine::Committed;
use onsale_map::ROOT_GROUP;
use onsale_units::lock;

use super::Shared;
use crate::claim::Claim;
use crate::layout::{REPAIRS, UPLOADS};
use crate::uploads::{added_by, list, object_name, prune, read};

/// The uploads in the map that are known to be in the store, or `None` if the store has to be listed.
pub(crate) type StoredUploads = Option<BTreeSet<String>>;

impl Shared {
    /// Ships the pictures that entries of the root group add.
    pub(super) fn ship_added_uploads(&self, claim: &Claim, entries: &[Committed]) -> Result<()> {
        for upload in entries.iter().flat_map(added_by) {
            // A lost picture must not stop the backup of everything else.
            if !self.is_upload_stored(&upload.id)
                && let Some(content) = self.runtime.block_on(self.cluster.read_upload(&upload))
            {
                self.put_upload(claim, &upload.id, content)?;
            }
        }
        Ok(())
    }

    /// Ships the pictures that the store lacks, such as all of them in a new backup. It stops after one interval, so
    /// that they do not hold up the log.
    pub(super) fn ship_missing_uploads(&self, claim: &Claim) -> Result<()> {
        let (map, mut cached) = (self.cluster.map(), lock(&self.stored_uploads));
        let mut stored = match cached.take() {
            Some(stored) => stored,
            None if map.uploads.files().next().is_none() => return Ok(()),
            None => list(&self.store, UPLOADS)?,
        };
        // Retention may delete the others.
        stored.retain(|id| map.upload_entry(id).is_some());
        let missing = Vec::from_iter(map.uploads.files().filter(|it| !stored.contains(&it.id)));
        *cached = Some(stored);
        drop(cached);
        let deadline = Instant::now() + self.interval;
        for upload in missing.into_iter().take_while(|_| Instant::now() < deadline) {
            if let Some(content) = self.cluster.read_local_upload(upload) {
                self.put_upload(claim, &upload.id, content)?;
            }
        }
        Ok(())
    }

    /// Deletes expired pictures. The next round lists the store again, and replaces any that have disappeared.
    pub(super) fn prune_uploads(&self) -> Result<usize> {
        let deleted = prune(&self.store, |id| self.cluster.map().upload_entry(id).is_some());
        *lock(&self.stored_uploads) = None;
        deleted
    }

    /// On the root leader, takes lost files from the store, and rewrites the objects that a drill has found damaged.
    /// The other nodes repair their files from the leader's.
    pub(super) fn repair_uploads(&self) -> Result<()> {
        let (cluster, map) = (&self.cluster, self.cluster.map());
        if !self.led_groups().contains(&ROOT_GROUP) || map.uploads.files().next().is_none() {
            *lock(&self.stored_uploads) = None;
            return Ok(());
        }
        for id in list(&self.store, REPAIRS)? {
            if let Some(content) = map.upload_entry(&id).and_then(|it| cluster.read_local_upload(it)) {
                self.put_upload(&self.claim()?, &id, content)?;
            }
            self.store.delete(&format!("{REPAIRS}/{id}"))?;
        }
        for upload in map.uploads.files() {
            if !cluster.has_upload_file(&upload.id)
                && self.is_upload_stored(&upload.id)
                && let Ok(content) = read(&self.store, upload)
            {
                self.runtime.block_on(cluster.repair_upload(upload, content))?;
            }
        }
        Ok(())
    }

    fn is_upload_stored(&self, id: &str) -> bool {
        let stored = lock(&self.stored_uploads);
        stored.as_ref().is_some_and(|stored| stored.contains(id))
    }

    fn put_upload(&self, claim: &Claim, id: &str, content: Bytes) -> Result<()> {
        let length = content.len() as u64;
        self.put(claim, &object_name(id), content)?;
        self.metrics.written.inc_by(length);
        if let Some(stored) = &mut *lock(&self.stored_uploads) {
            stored.insert(id.to_owned());
        }
        Ok(())
    }
}
