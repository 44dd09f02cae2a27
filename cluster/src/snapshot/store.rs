//! The snapshot directory, which also holds small marker and metadata files about this node. One dedicated thread runs
//! all its disk work as a queue of jobs.
//!
//! A snapshot's *level* is the log level that is needed to read it.

use std::io;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use bytes::Bytes;
use futures::future::BoxFuture;
use futures::{StreamExt as _, TryStreamExt as _, stream};
use onsale_map::level::Level;
use onsale_map::{GroupId, level};
use tokio::sync::{mpsc, oneshot};

use super::chunks::Verified;
use super::format::{self, CHUNK_BYTES, DecodeError, Encoder};
use super::{IncomingSnapshot, chunks};
use crate::components::{Components, WorkerSpawner};
use crate::disk::{Disk, File};
use crate::machine::{ByteStream, Captured};
use crate::restore::MetadataFile;
use crate::shared_level::SharedLevel;
use crate::types::SnapshotMeta;

type Job = Box<dyn FnOnce(Arc<dyn Disk>) -> BoxFuture<'static, ()> + Send>;

const QUEUE_LEN: usize = 64;
/// Log compaction waits for snapshots, so this still leaves them about a third of a normal thread's CPU share.
const NICENESS: i32 = 5;

/// A cheaply cloneable handle to the snapshot thread.
#[derive(Clone)]
pub(crate) struct SnapshotStore {
    jobs: mpsc::Sender<Job>,
    /// A counter that gives received files unique names.
    count: Arc<AtomicU64>,
    level: SharedLevel,
}

#[derive(Clone)]
pub(crate) struct SnapshotFile {
    store: SnapshotStore,
    file: Arc<dyn File>,
    name: String,
    length: u64,
    checksum: u32,
    /// Deletes a received file that is never adopted.
    _received: Option<Arc<TempFile>>,
}

/// Deletes a temporary file when dropped. An adopted file has been renamed by then, and is unaffected.
pub(super) struct TempFile {
    pub(super) store: SnapshotStore,
    pub(super) name: String,
}

impl Drop for TempFile {
    fn drop(&mut self) {
        let name = std::mem::take(&mut self.name);
        let job: Job = Box::new(move |disk| {
            Box::pin(async move {
                // If this fails, the file was adopted, or the next start deletes it.
                disk.remove(&name).await.ok();
            })
        });
        self.store.jobs.try_send(job).ok();
    }
}

impl SnapshotFile {
    pub(crate) fn name(&self) -> &str {
        &self.name
    }

    pub(crate) fn length(&self) -> u64 {
        self.length
    }

    /// CRC-32 of the whole file.
    pub(crate) fn checksum(&self) -> u32 {
        self.checksum
    }

    /// Reads the file in chunks of at most `bytes_max`.
    pub(crate) fn stream(self, bytes_max: usize) -> ByteStream {
        let offsets = stream::iter((0..self.length).step_by(bytes_max));
        Box::pin(offsets.then(move |offset| {
            let (file, len) = (self.clone(), (self.length - offset).min(bytes_max as u64));
            async move { file.read(offset, len as usize).await.map(Bytes::from) }
        }))
    }

    pub(crate) fn state(&self, group: GroupId, meta: &SnapshotMeta) -> io::Result<ByteStream> {
        let (name, index) = (self.name.clone(), meta.last_log_id.map_or(0, |it| it.index));
        let state = format::unpack(group, index, self.clone().stream(CHUNK_BYTES))?;
        Ok(Box::pin(state.map_err(move |error| {
            if error.kind() != io::ErrorKind::InvalidData {
                return error;
            }
            io::Error::new(error.kind(), format!("snapshot {name} is damaged: {error}"))
        })))
    }

    pub(crate) async fn read(&self, offset: u64, len: usize) -> io::Result<Vec<u8>> {
        let file = self.file.clone();
        self.store.run(move |_| async move { file.read_at(offset, len).await }).await
    }
}

impl SnapshotStore {
    /// Starts the thread, and deletes the temporary files of earlier processes.
    pub(crate) async fn open(components: &Components, level: SharedLevel) -> io::Result<Self> {
        let store = Self::start(components.snapshot_disk.clone(), &components.workers, level);
        store
            .run(|disk| async move {
                for name in disk.list().await? {
                    if is_incomplete(&name) {
                        disk.remove(&name).await?;
                    }
                }
                disk.sync_dir().await
            })
            .await?;
        Ok(store)
    }

    fn start(disk: Arc<dyn Disk>, spawner: &Arc<dyn WorkerSpawner>, level: SharedLevel) -> Self {
        let (jobs, mut queue) = mpsc::channel::<Job>(QUEUE_LEN);
        let work = async move {
            while let Some(job) = queue.recv().await {
                job(disk.clone()).await;
            }
        };
        spawner.run_low_priority("snapshots", NICENESS, Box::pin(work));
        SnapshotStore { jobs, count: Arc::default(), level }
    }

    /// Compresses and writes a snapshot. Returns once it is durable and the group's other snapshots are deleted. If a
    /// newer snapshot was received meanwhile, this one is discarded instead, because the log between the two is gone.
    pub(crate) async fn save(&self, group: GroupId, meta: &SnapshotMeta, state: Captured) -> io::Result<SnapshotFile> {
        // The state was captured earlier, so it contains nothing of a higher level.
        let level = self.level.get();
        let name = file_name(group, meta, level);
        let (meta, target) = (meta.clone(), name.clone());
        let (file, length, checksum) = self
            .run(move |disk| async move {
                let encoder = Encoder::new(group, &meta, level)?;
                let temporary = format!("{target}{TEMP_SUFFIX}");
                let file = recreate(&disk, &temporary).await?;
                let written = chunks::write(file.as_ref(), encoder, state).await;
                if written.is_err() {
                    // On a full disk, a partial file would take the space that a retry needs.
                    disk.remove(&temporary).await.ok();
                }
                let (length, checksum) = written?;
                if has_newer(&disk, group, &meta).await? {
                    disk.remove(&temporary).await?;
                } else {
                    publish(&disk, &temporary, &target).await?;
                    remove_others(&disk, group, &target).await?;
                }
                Ok((file, length, checksum))
            })
            .await?;
        Ok(self.file(file, name, length, checksum, None))
    }

    /// Returns a group's newest intact snapshot, and logs damaged ones. If all are damaged, it fails, because the
    /// entries that they cover may have been purged.
    pub(crate) async fn newest(&self, group: GroupId) -> io::Result<Option<(SnapshotMeta, SnapshotFile)>> {
        let store = self.clone();
        self.run(move |disk| async move {
            let mut names = list_snapshots(&disk, group).await?;
            let mut damaged = None;
            while let Some(name) = names.pop() {
                let file = disk.open(&name).await?;
                match chunks::verify(group, file.as_ref()).await? {
                    Ok(Verified { head, length, checksum }) => {
                        let file = store.file(file, name, length, checksum, None);
                        return Ok(Some((head.meta, file)));
                    }
                    // A later version wrote this file. Do not fall back to an older one, because the entries after it
                    // may be gone.
                    Err(DecodeError::Later(error)) => {
                        let text = format!("snapshot {name}: {error}");
                        return Err(io::Error::new(io::ErrorKind::Unsupported, text));
                    }
                    Err(damage) => {
                        tracing::error!(file = name, %damage, "a snapshot is damaged");
                        damaged = Some(format!("snapshot {name} is damaged: {damage}"));
                    }
                }
            }
            match damaged {
                Some(text) => Err(io::Error::new(io::ErrorKind::InvalidData, text)),
                None => Ok(None),
            }
        })
        .await
    }

    /// Returns the log level of a group's newest snapshot, or `None` if that is missing or damaged.
    pub(crate) async fn level(&self, group: GroupId) -> io::Result<Option<Level>> {
        self.run(move |disk| async move {
            let Some(name) = list_snapshots(&disk, group).await?.pop() else {
                return Ok(None);
            };
            let file = disk.open(&name).await?;
            let verified = chunks::verify(group, file.as_ref()).await?;
            Ok(verified.ok().map(|file| file.head.level))
        })
        .await
    }

    /// Gives a received file its final name, unless it already has it, and deletes the group's other snapshots.
    pub(crate) async fn adopt(
        &self,
        group: GroupId,
        meta: &SnapshotMeta,
        received: SnapshotFile,
    ) -> io::Result<SnapshotFile> {
        if received.name.starts_with(&file_stem(group, meta)) {
            return Ok(received);
        }
        let name = file_name(group, meta, self.level.get());
        let (from, to) = (received.name.clone(), name.clone());
        self.run(move |disk| async move {
            publish(&disk, &from, &to).await?;
            remove_others(&disk, group, &to).await
        })
        .await?;
        Ok(SnapshotFile { name, ..received })
    }

    pub(crate) async fn receive(&self, group: GroupId) -> io::Result<IncomingSnapshot> {
        IncomingSnapshot::begin(self.clone(), group).await
    }

    /// Deletes the snapshots of a group that has left this node, and then its stop marker.
    pub(crate) async fn remove(&self, group: GroupId) -> io::Result<()> {
        self.run(move |disk| async move {
            // No file has an empty name, so none is kept.
            remove_others(&disk, group, "").await?;
            remove_if_exists(&disk, &stop_marker(group)).await
        })
        .await
    }

    /// Writes a marker which records that the local replica was stopped because it diverged.
    pub(crate) async fn mark_stopped(&self, group: GroupId) -> io::Result<()> {
        self.run(move |disk| async move {
            recreate(&disk, &stop_marker(group)).await?.sync().await?;
            disk.sync_dir().await
        })
        .await
    }

    /// Records the log index of the membership that removed the local replica. The file outlives the group's other
    /// data, until the group has returned and its log has reached that index.
    pub(crate) async fn save_removal(&self, group: GroupId, index: u64) -> io::Result<()> {
        self.write_file(removal_file(group), index.to_string()).await
    }

    pub(crate) async fn removal_index(&self, group: GroupId) -> io::Result<Option<u64>> {
        self.run(move |disk| async move {
            let name = removal_file(group);
            let file = match disk.open(&name).await {
                Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(None),
                opened => opened?,
            };
            let text = read_all(file.as_ref()).await?;
            let index = std::str::from_utf8(&text).ok().and_then(|text| text.parse().ok());
            let damaged = || {
                let text = format!("{name} does not hold a log index");
                io::Error::new(io::ErrorKind::InvalidData, text)
            };
            index.map(Some).ok_or_else(damaged)
        })
        .await
    }

    pub(crate) async fn clear_removal(&self, group: GroupId) -> io::Result<()> {
        self.run(move |disk| async move { remove_if_exists(&disk, &removal_file(group)).await }).await
    }

    /// Returns whether no temporary file exists, and none of these groups has a snapshot from before its index.
    pub(crate) async fn has_nothing_before(
        &self,
        indexes: std::collections::BTreeMap<GroupId, u64>,
    ) -> io::Result<bool> {
        self.run(move |disk| async move {
            for (group, index) in indexes {
                let oldest = list_snapshots(&disk, group).await?.into_iter().next();
                // The numbers in a name are zero-padded, so comparing names compares log indexes.
                if oldest.is_some_and(|name| name < format!("g{group:010}-i{index:020}")) {
                    return Ok(false);
                }
            }
            let names = disk.list().await?;
            Ok(!names.iter().any(|name| is_incomplete(name)))
        })
        .await
    }

    /// Replaces a metadata file atomically and durably.
    pub(crate) async fn write_metadata(&self, file: MetadataFile, text: String) -> io::Result<()> {
        self.write_file(file.name().into(), text).await
    }

    async fn write_file(&self, name: String, text: String) -> io::Result<()> {
        self.run(move |disk| async move {
            let temporary = format!("{name}{TEMP_SUFFIX}");
            let file = recreate(&disk, &temporary).await?;
            file.write_at(0, text.as_bytes()).await?;
            file.sync().await?;
            publish(&disk, &temporary, &name).await
        })
        .await
    }

    /// Reads a metadata file. It is empty if it was never written.
    pub(crate) async fn read_metadata(&self, file: MetadataFile) -> io::Result<Vec<u8>> {
        let name = file.name();
        self.run(move |disk| async move {
            match disk.open(name).await {
                Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(Vec::new()),
                opened => read_all(opened?.as_ref()).await,
            }
        })
        .await
    }

    pub(crate) async fn groups(&self) -> io::Result<std::collections::BTreeSet<GroupId>> {
        self.run(|disk| async move {
            let names = disk.list().await?;
            Ok(names.iter().filter_map(|name| group_of(name)).collect())
        })
        .await
    }

    pub(crate) async fn stopped(&self) -> io::Result<Vec<GroupId>> {
        self.run(|disk| async move {
            let names = disk.list().await?;
            let groups = names.iter().filter_map(|name| stopped_group(name));
            Ok(groups.collect())
        })
        .await
    }

    pub(super) fn next_file_number(&self) -> u64 {
        self.count.fetch_add(1, Ordering::Relaxed)
    }

    pub(super) fn file(
        &self,
        file: Arc<dyn File>,
        name: String,
        length: u64,
        checksum: u32,
        received: Option<Arc<TempFile>>,
    ) -> SnapshotFile {
        SnapshotFile { store: self.clone(), file, name, length, checksum, _received: received }
    }

    pub(crate) async fn run<T, F, Fut>(&self, job: F) -> io::Result<T>
    where
        T: Send + 'static,
        F: FnOnce(Arc<dyn Disk>) -> Fut + Send + 'static,
        Fut: Future<Output = io::Result<T>> + Send + 'static,
    {
        let (done, outcome) = oneshot::channel();
        let boxed: Job = Box::new(move |disk| {
            Box::pin(async move {
                // The job runs even if its caller has stopped waiting.
                done.send(job(disk).await).ok();
            })
        });
        let stopped = || io::Error::other("the snapshot thread has stopped");
        self.jobs.send(boxed).await.map_err(|_| stopped())?;
        outcome.await.map_err(|_| stopped())?
    }
}

pub(super) const TEMP_SUFFIX: &str = ".tmp";
const SUFFIX: &str = ".snap";

fn is_incomplete(name: &str) -> bool {
    name.ends_with(TEMP_SUFFIX) && name != crate::migration::MARKER_FILE
}

/// Returns the log level of a group's newest intact snapshot, without changing the directory. Fails with `InvalidData`
/// if the group has snapshots, but this version can read none.
pub(crate) async fn stored_level(disk: &Arc<dyn Disk>, group: GroupId) -> io::Result<Option<Level>> {
    let names = list_snapshots(disk, group).await?;
    for name in names.iter().rev() {
        let file = disk.open(name).await?;
        if let Ok(Verified { head, .. }) = chunks::verify(group, file.as_ref()).await? {
            return Ok(Some(head.level));
        }
    }
    if names.is_empty() { Ok(None) } else { Err(io::ErrorKind::InvalidData.into()) }
}

/// Names a snapshot file. If the first release cannot read it, the name includes the release that can. After a
/// downgrade, the first release's error shows only the file name, which must therefore explain the problem.
fn file_name(group: GroupId, meta: &SnapshotMeta, level: Level) -> String {
    let stem = file_stem(group, meta);
    match level {
        ..=level::FIRST => format!("{stem}{SUFFIX}"),
        _ => format!("{stem}-needs-onsale-{}{SUFFIX}", level::first_release(level)),
    }
}

/// The stems of one group sort by log index, which is unique among committed entries.
fn file_stem(group: GroupId, meta: &SnapshotMeta) -> String {
    let (term, index) = meta.last_log_id.map_or((0, 0), |id| (id.leader_id.term, id.index));
    format!("g{group:010}-i{index:020}-t{term:020}")
}

const STOPPED_SUFFIX: &str = "-stopped";

fn stop_marker(group: GroupId) -> String {
    format!("g{group:010}{STOPPED_SUFFIX}")
}

fn removal_file(group: GroupId) -> String {
    format!("g{group:010}-let-go")
}

fn group_of(name: &str) -> Option<GroupId> {
    let stem = name.strip_prefix('g')?.strip_suffix(SUFFIX)?;
    stem.split_once('-')?.0.parse().ok()
}

fn stopped_group(name: &str) -> Option<GroupId> {
    let group = name.strip_prefix('g')?.strip_suffix(STOPPED_SUFFIX)?;
    group.parse().ok()
}

async fn list_snapshots(disk: &Arc<dyn Disk>, group: GroupId) -> io::Result<Vec<String>> {
    let prefix = format!("g{group:010}-");
    let mut names = disk.list().await?;
    names.retain(|name| name.starts_with(&prefix) && name.ends_with(SUFFIX));
    Ok(names)
}

/// Creates a temporary file, replacing any that an interrupted attempt has left.
pub(super) async fn recreate(disk: &Arc<dyn Disk>, name: &str) -> io::Result<Arc<dyn File>> {
    match disk.create(name).await {
        Err(error) if error.kind() == io::ErrorKind::AlreadyExists => {
            disk.remove(name).await?;
            disk.create(name).await
        }
        created => created,
    }
}

async fn remove_if_exists(disk: &Arc<dyn Disk>, name: &str) -> io::Result<()> {
    match disk.remove(name).await {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(()),
        Err(error) => Err(error),
        Ok(()) => disk.sync_dir().await,
    }
}

async fn publish(disk: &Arc<dyn Disk>, from: &str, to: &str) -> io::Result<()> {
    disk.rename(from, to).await?;
    disk.sync_dir().await
}

/// Returns whether the group has an undamaged snapshot of a later state.
async fn has_newer(disk: &Arc<dyn Disk>, group: GroupId, meta: &SnapshotMeta) -> io::Result<bool> {
    let stem = file_stem(group, meta);
    for name in list_snapshots(disk, group).await? {
        // A file of the same state also sorts after the bare stem, because of its suffix, so exclude it.
        if name > stem && !name.starts_with(&stem) {
            let file = disk.open(&name).await?;
            if chunks::verify(group, file.as_ref()).await?.is_ok() {
                return Ok(true);
            }
        }
    }
    Ok(false)
}

async fn remove_others(disk: &Arc<dyn Disk>, group: GroupId, keep: &str) -> io::Result<()> {
    for name in list_snapshots(disk, group).await? {
        if name != keep {
            disk.remove(&name).await?;
        }
    }
    disk.sync_dir().await
}

async fn read_all(file: &dyn File) -> io::Result<Vec<u8>> {
    let len = file.len().await?;
    let len = usize::try_from(len).map_err(|_| io::Error::from(io::ErrorKind::FileTooLarge))?;
    file.read_at(0, len).await
}
