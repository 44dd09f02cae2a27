//! Keeps the serialised states of events in files while a backup is replayed, because they need not fit in memory.
//!
//! The files have no name, so nothing else opens them, and they vanish with the process.

use std::collections::BTreeMap;
use std::fs::File;
use std::io::{self, Write as _};
use std::os::unix::fs::FileExt as _;
use std::path::PathBuf;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex};

use anyhow::{Context as _, Result};
use bytes::Bytes;
use onsale_actors::archive::{Archive, ArchivedBytes, CachedSummary, Reopened};
use onsale_domain::Sale;
use onsale_log::v1::{GroupSnapshot, SaleSnapshot};
use onsale_units::lock;
use prost::Message as _;
use xxhash_rust::xxh3::xxh3_128;

/// The directory for the files. Without one, the serialised states stay in memory.
#[derive(Clone, Default)]
pub struct Scratch(pub Option<PathBuf>);

/// An archive that only appends. Replays that share it decode an event once, until its state changes.
#[derive(Debug)]
struct ScratchArchive {
    file: Option<Arc<File>>,
    end: AtomicU64,
    /// The states that snapshots have had, by their hash. One that only a replay has produced is not listed, because
    /// nothing has shown that it can be decoded.
    decoded: Mutex<BTreeMap<u128, Decoded>>,
}

#[derive(Debug, Default)]
struct Decoded {
    /// The event and its actor's summaries, once it is archived.
    archived: Option<(Archived, Vec<u8>)>,
    /// Whether a snapshot has had it since the last pruning.
    is_recent: bool,
}

#[derive(Clone, Debug)]
enum Archived {
    Memory(Bytes),
    File { file: Arc<File>, offset: u64, len: usize },
}

impl Scratch {
    /// Returns an archive for the finished events of a replay.
    pub fn archive(&self) -> Result<Arc<dyn Archive>> {
        let (file, end) = (self.file()?.map(Arc::new), AtomicU64::new(0));
        Ok(Arc::new(ScratchArchive { file, end, decoded: Mutex::default() }))
    }

    /// Concatenates pieces. The result is mapped from a file, so the kernel can drop its pages at any time.
    pub fn concat(&self, pieces: impl Iterator<Item = Result<Bytes>>) -> Result<Bytes> {
        let Some(mut file) = self.file()? else {
            return Ok(pieces.collect::<Result<Vec<Bytes>>>()?.concat().into());
        };
        for piece in pieces {
            file.write_all(&piece?).context("cannot write a scratch file")?;
        }
        // SAFETY: the file has no name, and its only descriptor is closed here, so nothing can change it.
        let mapped = unsafe { memmap2::Mmap::map(&file) };
        Ok(Bytes::from_owner(mapped.context("cannot map a scratch file")?))
    }

    /// Serialises a group one event at a time.
    pub fn encode(&self, mut group: GroupSnapshot) -> Result<Bytes> {
        let sales = std::mem::take(&mut group.sales).into_iter();
        let messages = sales.map(|sale| GroupSnapshot { sales: vec![sale], ..GroupSnapshot::default() });
        self.concat(messages.chain([group]).map(|it| Ok(it.encode_to_vec().into())))
    }

    fn file(&self) -> Result<Option<File>> {
        let create = |dir: &PathBuf| {
            tempfile::tempfile_in(dir).with_context(|| format!("cannot create a scratch file in {}", dir.display()))
        };
        self.0.as_ref().map(create).transpose()
    }
}

/// Makes the unchanged chapters of an event's new state share their bytes with the old one, which is in a file.
pub(crate) fn share_unchanged(mut new: SaleSnapshot, old: &SaleSnapshot) -> SaleSnapshot {
    for chapter in &mut new.chapters {
        if let Some(same) = old.chapters.iter().find(|it| **it == *chapter) {
            chapter.body = same.body.clone();
        }
    }
    new
}

/// A replay runs no periodic scans, so it needs no summary.
fn empty_summary() -> CachedSummary {
    CachedSummary { content: Box::new(()), until_ms: u64::MAX }
}

impl ScratchArchive {
    fn append(&self, bytes: Vec<u8>) -> io::Result<Archived> {
        let Some(file) = self.file.clone() else {
            return Ok(Archived::Memory(bytes.into()));
        };
        let len = bytes.len();
        let offset = self.end.fetch_add(len as u64, Ordering::Relaxed);
        file.write_all_at(&bytes, offset)?;
        Ok(Archived::File { file, offset, len })
    }
}

impl Archive for ScratchArchive {
    fn put(&self, bytes: Vec<u8>, resident: &[u8], _: &CachedSummary) -> io::Result<Box<dyn ArchivedBytes>> {
        let hash = xxh3_128(&bytes);
        let archived = self.append(bytes)?;
        if let Some(decoded) = lock(&self.decoded).get_mut(&hash) {
            decoded.archived = Some((archived.clone(), resident.to_vec()));
        }
        Ok(Box::new(archived))
    }

    fn reopen(&self, state: &[u8]) -> Option<Reopened> {
        let mut states = lock(&self.decoded);
        // The caller decodes a state that is not found.
        let decoded = states.entry(xxh3_128(state)).or_default();
        decoded.is_recent = true;
        let (archived, resident) = decoded.archived.clone()?;
        Some(Reopened { stored: Box::new(archived), resident, cached: empty_summary() })
    }

    fn prune(&self) {
        lock(&self.decoded).retain(|_, decoded| std::mem::take(&mut decoded.is_recent));
    }

    fn note(&self, _: &Sale, _: u64) -> CachedSummary {
        empty_summary()
    }
}

impl ArchivedBytes for Archived {
    fn read(&self) -> io::Result<Vec<u8>> {
        match self {
            Archived::Memory(bytes) => Ok(bytes.to_vec()),
            Archived::File { file, offset, len } => {
                let mut bytes = vec![0; *len];
                file.read_exact_at(&mut bytes, *offset)?;
                Ok(bytes)
            }
        }
    }
}
