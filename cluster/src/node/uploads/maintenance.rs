//! Keeps this node's files of uploads in step with the map: verifies them, fetches missing ones and deletes unlisted
//! ones. The root leader also migrates pictures out of the map, and frees unused ones.
//!
//! Each round derives its work from the map and the directory, so a crash loses nothing.

use std::io;
use std::sync::Arc;
use std::sync::atomic::Ordering;

use onsale_log::v1::map_change::Change;
use onsale_log::v1::{FreeUploads, PutUpload};
use onsale_map::pictures::{file_entry, is_file, is_intact};
use onsale_map::{Map, ROOT_GROUP};
use tokio::time::sleep;

use crate::node::{Cluster, Node};
use crate::uploads::UploadFailure;

/// Once in this many rounds, the directory is listed and failed work is retried.
const ROUNDS_PER_RESCAN: usize = 10;

#[derive(Default)]
struct Progress {
    round: usize,
    /// The map's version in the last round.
    version: u64,
    /// The number of files that the last round could not get.
    missing: usize,
    /// Whether the map itself held pictures in the last round, as it does after an upgrade from an older release.
    had_inline_pictures: bool,
}

impl Node {
    pub(in crate::node) async fn upload_loop(self: Arc<Self>) {
        let (cluster, mut progress) = (Cluster { inner: self.clone() }, Progress::default());
        loop {
            if self.has_current_map() && cluster.is_member() {
                if let Err(error) = self.maintain_uploads(&cluster, &mut progress).await {
                    // Otherwise a fault that affects only pictures would keep the node from becoming ready.
                    self.uploads.has_caught_up.store(true, Ordering::Release);
                    tracing::warn!(%error, "cannot update the files of uploads: check the disk");
                }
                progress.round += 1;
                sleep(self.gossip_period()).await;
            } else {
                self.uploads.files.postpone_deletions();
                sleep(self.config.heartbeat()).await;
            }
        }
    }

    async fn maintain_uploads(&self, cluster: &Cluster, progress: &mut Progress) -> io::Result<()> {
        let (map, files) = (self.map(), &self.uploads.files);
        let is_rescan_due = progress.round.is_multiple_of(ROUNDS_PER_RESCAN);
        let is_due = progress.version != map.version || is_rescan_due;
        progress.version = map.version;
        if is_due {
            files.metrics().observe_quotas(&map);
        }
        let count = map.uploads.files().count();
        let has_inline_pictures = map.uploads.entries().count() > count;
        let has_migration_ended = progress.had_inline_pictures && !has_inline_pictures;
        progress.had_inline_pictures = has_inline_pictures;
        if has_migration_ended {
            // Drop the pictures from the snapshot too. If this fails, the next regular snapshot does so.
            cluster.snapshot(ROOT_GROUP).await.ok();
        }
        if !map.has_upload_files() {
            self.uploads.has_caught_up.store(true, Ordering::Release);
            return Ok(());
        }
        // An outdated map may lack the entry of a file that was acknowledged.
        if cluster.is_stale(ROOT_GROUP) || self.leader(ROOT_GROUP).is_none() {
            files.postpone_deletions();
        }
        if is_due
            && self.leads_root()
            && let Err(error) = self.migrate_and_free_uploads(&map).await
        {
            tracing::warn!(%error, "cannot migrate or free uploads yet");
        }
        if is_rescan_due {
            files.rescan().await?;
            files.delete_unlisted(self.map(), self.upload_grace()).await?;
        }
        // Reading one file in each round finds damage in pictures that nobody requests.
        let next = map.uploads.files().nth(progress.round % count.max(1));
        if let Some(upload) = next {
            files.read(upload).await;
        }
        // Fetch the files that this node lacks.
        let mut missing = Vec::from_iter(map.uploads.files().filter(|it| !files.has(&it.id)));
        files.metrics().missing.set(missing.len() as i64);
        let has_count_changed = progress.missing != missing.len();
        progress.missing = missing.len();
        if is_due || has_count_changed {
            let result = self.copy_uploads(&mut missing).await;
            self.uploads.is_copying.store(false, Ordering::Release);
            result?;
            progress.missing = missing.len();
            if has_count_changed && let Some(upload) = missing.first() {
                tracing::warn!(
                    count = missing.len(),
                    first = upload.id,
                    "no reachable node has the files of some uploads"
                );
            }
        }
        self.uploads.has_caught_up.store(true, Ordering::Release);
        Ok(())
    }

    /// Fetches files until a pass gets no further, and leaves the others in `missing`.
    async fn copy_uploads(&self, missing: &mut Vec<&PutUpload>) -> io::Result<()> {
        while !missing.is_empty() {
            let (count, mut sources) = (missing.len(), self.upload_sources());
            for upload in std::mem::take(missing) {
                if let Some(content) = self.fetch_upload(upload, &mut sources).await {
                    self.uploads.is_copying.store(true, Ordering::Release);
                    self.write_upload(upload, content).await?;
                    self.uploads.files.metrics().missing.dec();
                } else {
                    missing.push(upload);
                }
            }
            if missing.len() == count {
                break;
            }
        }
        Ok(())
    }

    async fn migrate_and_free_uploads(&self, map: &Map) -> Result<(), UploadFailure> {
        let clock = &self.components.wall;
        let now_ms = clock.confirmed_ms();
        if clock.is_confirmed() && map.has_uploads_to_free(now_ms) {
            self.change_map(Change::FreeUploads(FreeUploads { now_ms })).await?;
        }
        let old = Vec::from_iter(map.uploads.entries().filter(|upload| !is_file(upload)));
        for upload in old {
            // A program that embeds the cluster may have chosen an ID that is not the hash.
            if !upload.content.is_empty() && is_intact(upload, &upload.content) {
                self.store_upload(upload, Change::MoveUploadToFile(file_entry(upload))).await?;
            }
        }
        Ok(())
    }
}
