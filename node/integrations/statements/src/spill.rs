//! Partitions records on disk, so that only one partition at a time is in memory.

use std::fs::File;
use std::io::{self, Read, Seek, SeekFrom, Write};
use std::marker::PhantomData;
use std::path::Path;

use serde::{Serialize, de::DeserializeOwned};

pub(crate) const PARTITIONS: usize = 512;
const CHUNK_BYTES: usize = 8192;

pub(crate) fn partition_of(key: &str) -> usize {
    (xxhash_rust::xxh3::xxh3_64(key.as_bytes()) % PARTITIONS as u64) as usize
}

/// Partitions that share one temporary file. The file has no name, so a crash leaves nothing behind.
pub(crate) struct Spill<T> {
    file: File,
    parts: Vec<Part>,
    buffer: Vec<u8>,
    kind: PhantomData<T>,
}

#[derive(Clone, Default)]
struct Part {
    /// The offset and the length of each chunk in the file.
    chunks: Vec<(u64, usize)>,
    /// The newest records, which are not in the file yet. It always includes the last record pushed.
    tail: Vec<u8>,
}

impl<T: Serialize + DeserializeOwned> Spill<T> {
    pub fn new(dir: &Path) -> io::Result<Self> {
        Ok(Self {
            file: tempfile::tempfile_in(dir)?,
            parts: vec![Part::default(); PARTITIONS],
            buffer: Vec::new(),
            kind: PhantomData,
        })
    }

    pub fn push(&mut self, part: usize, record: &T) -> io::Result<()> {
        self.buffer.clear();
        postcard::to_extend(record, &mut self.buffer).map_err(invalid)?;
        let Part { chunks, tail } = &mut self.parts[part];
        if tail.len() + self.buffer.len() > CHUNK_BYTES {
            chunks.push((self.file.seek(SeekFrom::End(0))?, tail.len()));
            self.file.write_all(tail)?;
            tail.clear();
        }
        tail.reserve_exact(CHUNK_BYTES - tail.len());
        tail.extend_from_slice(&self.buffer);
        Ok(())
    }

    /// Returns the records of a partition in the order in which they were pushed.
    pub fn load(&mut self, part: usize) -> io::Result<Vec<T>> {
        let mut records = Vec::new();
        self.each(part, |record| {
            records.push(record);
            Ok(())
        })?;
        Ok(records)
    }

    /// Visits the records of a partition with one chunk in memory.
    pub fn each(&mut self, part: usize, mut visit: impl FnMut(T) -> io::Result<()>) -> io::Result<()> {
        let mut decode = |mut bytes: &[u8]| {
            while !bytes.is_empty() {
                let (record, rest) = postcard::take_from_bytes(bytes).map_err(invalid)?;
                visit(record)?;
                bytes = rest;
            }
            Ok(())
        };
        let Part { chunks, tail } = &self.parts[part];
        for &(offset, length) in chunks {
            self.buffer.resize(length, 0);
            self.file.seek(SeekFrom::Start(offset))?;
            self.file.read_exact(&mut self.buffer)?;
            decode(&self.buffer)?;
        }
        decode(tail)
    }

    pub fn is_empty(&self, part: usize) -> bool {
        self.parts[part].tail.is_empty()
    }
}

fn invalid(cause: impl std::fmt::Display) -> io::Error {
    io::Error::other(cause.to_string())
}
