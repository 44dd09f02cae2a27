//! Writes an incoming snapshot to a temporary file, which becomes a snapshot only once it is complete, verified and
//! durable. If it is dropped before that, the file is deleted.

use std::io;
use std::sync::Arc;

use bytes::Bytes;
use onsale_map::GroupId;

use super::store::{SnapshotFile, SnapshotStore, TEMP_SUFFIX, TempFile, recreate};
use crate::bugs::{Bug, planted};
use crate::disk::File;

pub(crate) struct IncomingSnapshot {
    store: SnapshotStore,
    file: Arc<dyn File>,
    temp: Arc<TempFile>,
    length: u64,
    hasher: crc32fast::Hasher,
}

impl IncomingSnapshot {
    pub(super) async fn begin(store: SnapshotStore, group: GroupId) -> io::Result<Self> {
        // Two leaders of different terms may send at once: each gets its own file.
        let number = store.next_file_number();
        let name = format!("received-{group}-{number}{TEMP_SUFFIX}");
        let file_name = name.clone();
        let file = store.run(move |disk| async move { recreate(&disk, &file_name).await }).await?;
        let temp = Arc::new(TempFile { store: store.clone(), name });
        Ok(IncomingSnapshot { store, file, temp, length: 0, hasher: crc32fast::Hasher::new() })
    }

    pub(crate) async fn write(&mut self, chunk: Bytes) -> io::Result<()> {
        self.hasher.update(&chunk);
        let (file, offset) = (self.file.clone(), self.length);
        self.length += chunk.len() as u64;
        self.store.run(move |_| async move { file.write_at(offset, &chunk).await }).await
    }

    pub(crate) async fn finish(self, length: u64, checksum: u32) -> io::Result<SnapshotFile> {
        let actual = self.hasher.finalize();
        if self.length != length || actual != checksum {
            let text = "the received snapshot has the wrong length or checksum";
            return Err(io::Error::new(io::ErrorKind::InvalidData, text));
        }
        let file = self.file.clone();
        // Mutation tests can enable a deliberate bug that skips the sync.
        if !planted(Bug::InstalledUnsynced) {
            self.store.run(move |_| async move { file.sync().await }).await?;
        }
        let name = self.temp.name.clone();
        let received = Some(self.temp);
        Ok(self.store.file(self.file, name, length, checksum, received))
    }
}
