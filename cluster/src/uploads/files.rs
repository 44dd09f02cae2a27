//! One node's files of uploads. Every read verifies the hash, and only the operating system caches their contents.
//!
//! One thread changes the directory, so that a deletion never overtakes a write. Another one reads, so that serving a
//! picture does not wait for a sync.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::sync::{Arc, Mutex, MutexGuard};

use bytes::Bytes;
use futures::FutureExt as _;
use futures::future::BoxFuture;
use onsale_log::v1::PutUpload;
use onsale_map::pictures::{is_id, is_intact};
use onsale_map::{CollectMap as _, FileReader, Map, UploadFiles, Uploads};
use tokio::sync::{mpsc, oneshot};
use tokio::time::{Duration, Instant};

use super::metrics::UploadMetrics;
use super::{SUFFIX, file_name};
use crate::components::Components;
use crate::disk::{Disk, remove_if_exists, write_atomically};
use crate::mutex::lock;

const QUEUE_LEN: usize = 16;
/// The file that is being written.
const PARTIAL: &str = "upload.partial";

type Queue = mpsc::Sender<BoxFuture<'static, ()>>;

pub(crate) struct Files {
    directory: Arc<Directory>,
    reader: Queue,
    writer: Queue,
}

struct Directory {
    snapshot_disk: Arc<dyn Disk>,
    index: Mutex<Index>,
    metrics: UploadMetrics,
}

/// What the directory contains. Files are keyed by their hexadecimal ID, parsed as a number.
#[derive(Default)]
struct Index {
    present: BTreeSet<u128>,
    /// The last read failed. The file stays until it is replaced, because the error may be temporary.
    damaged: BTreeSet<u128>,
    /// The files that the cluster map does not list, each with the time at which that was noticed.
    unlisted: BTreeMap<u128, Instant>,
}

impl Files {
    pub(crate) fn start(components: &Components, metrics: UploadMetrics, map_reader: &FileReader) -> Files {
        let [reader, writer] = ["upload-reads", "upload-writes"].map(|name| {
            let (queue, mut jobs): (Queue, _) = mpsc::channel(QUEUE_LEN);
            let work = async move {
                while let Some(job) = jobs.recv().await {
                    job.await;
                }
            };
            components.workers.run(name, Box::pin(work));
            queue
        });
        let directory =
            Arc::new(Directory { snapshot_disk: components.snapshot_disk.clone(), index: Mutex::default(), metrics });
        map_reader.attach(&directory);
        Files { directory, reader, writer }
    }

    pub(crate) fn metrics(&self) -> &UploadMetrics {
        &self.directory.metrics
    }

    /// Returns whether the file was intact when it was last listed, read or written.
    pub(crate) fn has(&self, id: &str) -> bool {
        let index = self.directory.index();
        key(id).is_some_and(|key| index.present.contains(&key) && !index.damaged.contains(&key))
    }

    /// Returns `None` if the file is missing or damaged.
    pub(crate) async fn read(&self, upload: &PutUpload) -> Option<Bytes> {
        let (directory, upload) = (self.directory.clone(), upload.clone());
        let read = async move { Ok(directory.read(&upload).await) };
        run(&self.reader, read).await.ok()?
    }

    /// Works like `read`, on the caller's thread.
    pub(crate) fn read_blocking(&self, upload: &PutUpload) -> Option<Bytes> {
        self.directory.read_blocking(upload)
    }

    /// Verifies a picture and stores it durably, unless fewer than `reserve_bytes` are free.
    pub(crate) async fn write(&self, upload: &PutUpload, content: Bytes, reserve_bytes: u64) -> io::Result<()> {
        let (directory, upload) = (self.directory.clone(), upload.clone());
        let write = async move { directory.write(&upload, &content, reserve_bytes).await };
        run(&self.writer, write).await
    }

    /// Lists the directory again, to notice files that were removed or added from outside.
    pub(crate) async fn rescan(&self) -> io::Result<()> {
        let directory = self.directory.clone();
        let rescan = async move {
            let names = directory.open()?.list().await?;
            let keys = names.iter().filter_map(|it| key(it.strip_suffix(SUFFIX)?));
            directory.index().present = keys.collect();
            Ok(())
        };
        run(&self.writer, rescan).await
    }

    /// Deletes the files that have been neither listed nor written for `grace`.
    pub(crate) async fn delete_unlisted(&self, map: Arc<Map>, grace: Duration) -> io::Result<()> {
        let directory = self.directory.clone();
        let delete = async move { directory.delete_unlisted(&map, grace).await };
        run(&self.writer, delete).await
    }

    /// Restarts the grace period of all unlisted files.
    pub(crate) fn postpone_deletions(&self) {
        self.directory.index().unlisted.clear();
    }
}

impl UploadFiles for Directory {
    fn read_blocking(&self, upload: &PutUpload) -> Option<Bytes> {
        self.read(upload).now_or_never()?
    }
}

impl Directory {
    /// Each operation opens the directory, which recreates it if it was removed.
    fn open(&self) -> io::Result<Arc<dyn Disk>> {
        let own = self.snapshot_disk.uploads()?;
        Ok(own.unwrap_or_else(|| self.snapshot_disk.clone()))
    }

    fn index(&self) -> MutexGuard<'_, Index> {
        lock(&self.index)
    }

    async fn read(&self, upload: &PutUpload) -> Option<Bytes> {
        let key = key(&upload.id)?;
        let read = async {
            let file = self.open()?.open(&file_name(&upload.id)).await?;
            let len = file.len().await?.min(Uploads::FILE_BYTES_MAX as u64);
            let content = file.read_at(0, len as usize).await?;
            verify(upload, &content).map(|_| Bytes::from(content))
        };
        let result = read.await;
        let mut index = self.index();
        match &result {
            Ok(_) => {
                index.damaged.remove(&key);
            }
            Err(error) if error.kind() == io::ErrorKind::NotFound => {
                index.present.remove(&key);
            }
            Err(error) => {
                if index.damaged.insert(key) {
                    self.metrics.damaged.inc();
                    tracing::warn!(upload = upload.id, %error, "the file of an upload is damaged");
                }
            }
        }
        result.ok()
    }

    async fn write(&self, upload: &PutUpload, content: &[u8], reserve_bytes: u64) -> io::Result<()> {
        let (key, disk) = (verify(upload, content)?, self.open()?);
        if disk.available_bytes().is_some_and(|free| free < reserve_bytes) {
            return Err(io::Error::new(io::ErrorKind::StorageFull, "the disk is almost full"));
        }
        write_atomically(&*disk, PARTIAL, &file_name(&upload.id), content).await?;
        let mut index = self.index();
        index.present.insert(key);
        index.damaged.remove(&key);
        index.unlisted.remove(&key);
        Ok(())
    }

    async fn delete_unlisted(&self, map: &Map, grace: Duration) -> io::Result<()> {
        let listed = BTreeSet::from_iter(map.uploads.entries().filter_map(|it| key(&it.id)));
        let now = Instant::now();
        let due: Vec<u128> = {
            let mut index = self.index();
            let old = std::mem::take(&mut index.unlisted);
            let since = |key: &u128| (*key, old.get(key).copied().unwrap_or(now));
            index.unlisted = index.present.difference(&listed).map(since).collect_map();
            let due = index.unlisted.iter().filter(|(_, at)| now - **at > grace);
            due.map(|(key, _)| *key).collect()
        };
        for key in due {
            remove_if_exists(&*self.open()?, &file_name(&format!("{key:032x}"))).await?;
            let mut index = self.index();
            index.present.remove(&key);
            index.damaged.remove(&key);
        }
        Ok(())
    }
}

fn key(id: &str) -> Option<u128> {
    u128::from_str_radix(id, 16).ok().filter(|_| is_id(id))
}

fn verify(upload: &PutUpload, content: &[u8]) -> io::Result<u128> {
    let key = key(&upload.id).filter(|_| is_intact(upload, content));
    key.ok_or_else(|| io::Error::other("the content does not match its hash"))
}

/// Runs a job on a queue's thread, even if the caller stops waiting.
async fn run<T: Send + 'static>(
    queue: &Queue,
    job: impl Future<Output = io::Result<T>> + Send + 'static,
) -> io::Result<T> {
    let (done, outcome) = oneshot::channel();
    let job: BoxFuture<'static, ()> = Box::pin(async move {
        done.send(job.await).ok();
    });
    let stopped = || io::Error::other("the node is shutting down");
    queue.send(job).await.map_err(|_| stopped())?;
    outcome.await.map_err(|_| stopped())?
}
