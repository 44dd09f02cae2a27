//! How far the log was acknowledged, in two small files beside the segments. It costs no append
//! anything: the files' lane writes it a moment after the sync it speaks of.
//!
//! It lets recovery tell a batch that was acknowledged from one that was not even where the log
//! alone cannot: when the end of the log reads as zeros, as if it had never been written.
//!
//! The files are written in turn, so that one is whole whenever the power fails, also on a disk
//! whose sectors have 4,096 bytes and may read as anything after a write that was cut short. A copy
//! that was being written cannot be told from one that was damaged later, so one damaged file is
//! accepted. The mark is then at most one write old: it speaks of a little less of the log.
//!
//! The first file has two sectors. Data format 1 knows only that file and writes its sectors in turn,
//! and a folder may return to a version that does. So both carry the same copy, and the first file
//! alone is a whole mark.

use std::io;
use std::sync::Arc;

use super::format::{COUNT_MAX, SECTOR, crc, is_zero, u32_at, u64_at};
use crate::disk::{self, Disk, File};

pub const NAME: &str = "acknowledged.mark";
pub const TWIN: &str = "acknowledged.twin";
const PREPARING: &str = "acknowledged.tmp";
const MAGIC: u32 = 0x4b52_414d; // "MARK"
const LEN: usize = 32;

pub struct MarkFile {
    file: Arc<dyn File>,
    /// Missing in a folder of data format 1, until [`MarkFile::pair`] makes it.
    twin: Option<Arc<dyn File>>,
    /// Counts the writes.
    turn: u64,
    /// The twin has the newest copy, so the next one goes to the first file.
    newest_in_twin: bool,
    /// A copy was found damaged.
    damaged: bool,
}

/// What a mark says: everything up to and with this batch was synced.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Mark {
    pub sequence: u64,
    /// The last checksum of that batch.
    pub chain: u32,
}

impl MarkFile {
    /// Makes the first file of a new log.
    pub async fn create(disk: &dyn Disk) -> io::Result<MarkFile> {
        let both = encode(0, Mark::default()).repeat(2);
        Ok(MarkFile {
            file: make(disk, NAME, &both).await?,
            twin: None,
            turn: 0,
            newest_in_twin: false,
            damaged: false,
        })
    }

    /// Opens the files and changes nothing; an inner error says what is wrong with their content.
    pub async fn open(
        disk: &dyn Disk,
        has_twin: bool,
    ) -> io::Result<Result<(MarkFile, Mark), &'static str>> {
        let file = disk.open(NAME).await?;
        let mut bytes = file.read_at(0, 2 * SECTOR + 1).await?;
        let mut whole = bytes.len() == 2 * SECTOR;
        let mut twin = None;
        if has_twin {
            let file = disk.open(TWIN).await?;
            let copy = file.read_at(0, SECTOR + 1).await?;
            whole &= copy.len() == SECTOR;
            bytes.extend(copy);
            twin = Some(file);
        }
        if !whole {
            return Ok(Err("a file has the wrong length"));
        }
        let copies: Vec<_> = bytes.chunks(SECTOR).map(decode).collect();
        let is_damaged = |copies: &[Result<_, ()>]| copies.iter().any(Result::is_err);
        if is_damaged(&copies[..2]) && is_damaged(&copies[2..]) {
            return Ok(Err("both files are damaged"));
        }
        // By the sequence first: a version that does not know the twin counts turns without it.
        let newest = copies
            .iter()
            .enumerate()
            .filter_map(|(at, copy)| copy.ok().flatten().map(|(turn, mark)| (mark, turn, at)))
            .max_by_key(|(mark, turn, _)| (mark.sequence, *turn));
        let Some((mark, turn, at)) = newest else {
            return Ok(Err("no copy is intact"));
        };
        let files = MarkFile {
            file,
            twin,
            turn,
            newest_in_twin: at == 2,
            damaged: is_damaged(&copies),
        };
        Ok(Ok((files, mark)))
    }

    /// Brings what was opened up to `last`, from `found`: makes the second file where it is missing and
    /// writes a damaged one anew. The log must be known to be good.
    pub async fn resume(&mut self, disk: &dyn Disk, found: Mark, last: Mark) -> io::Result<()> {
        if last != found {
            self.write(last).await?;
        }
        if self.twin.is_none() {
            match make(disk, TWIN, &encode(self.turn, last)).await {
                Ok(twin) => (self.twin, self.newest_in_twin) = (Some(twin), true),
                // The first file alone does, as in data format 1.
                Err(error) if disk::is_full(&error) => {}
                Err(error) => return Err(error),
            }
        }
        if self.damaged {
            tracing::warn!("rewriting a damaged copy of the log's acknowledgement mark");
            self.write(last).await?;
            self.write(last).await?;
            self.damaged = false;
        }
        Ok(())
    }

    /// Writes a mark over the older copy and makes it durable.
    pub async fn write(&mut self, mark: Mark) -> io::Result<()> {
        self.turn += 1;
        let copy = encode(self.turn, mark);
        let file = match &self.twin {
            Some(twin) if !self.newest_in_twin => {
                twin.write_at(0, &copy).await?;
                twin
            }
            Some(_) => {
                self.file.write_at(0, &copy.repeat(2)).await?;
                &self.file
            }
            None => {
                let offset = (self.turn % 2) * SECTOR as u64;
                self.file.write_at(offset, &copy).await?;
                &self.file
            }
        };
        file.sync().await?;
        self.newest_in_twin = self.twin.is_some() && !self.newest_in_twin;
        Ok(())
    }
}

/// Makes a durable file; its name appears only when it is whole.
async fn make(disk: &dyn Disk, name: &str, bytes: &[u8]) -> io::Result<Arc<dyn File>> {
    match disk.remove(PREPARING).await {
        Err(error) if error.kind() != io::ErrorKind::NotFound => return Err(error),
        _ => {}
    }
    let file = disk.create(PREPARING).await?;
    file.write_at(0, bytes).await?;
    file.sync().await?;
    disk.rename(PREPARING, name).await?;
    disk.sync_dir().await?;
    Ok(file)
}

fn encode(turn: u64, mark: Mark) -> [u8; SECTOR] {
    let mut sector = [0; SECTOR];
    sector[0..4].copy_from_slice(&MAGIC.to_le_bytes());
    sector[4..8].copy_from_slice(&mark.chain.to_le_bytes());
    sector[8..16].copy_from_slice(&turn.to_le_bytes());
    sector[16..24].copy_from_slice(&mark.sequence.to_le_bytes());
    let crc = crc(0, &sector[..LEN - 4]);
    sector[LEN - 4..LEN].copy_from_slice(&crc.to_le_bytes());
    sector
}

/// `Ok(None)` is a sector never written.
fn decode(sector: &[u8]) -> Result<Option<(u64, Mark)>, ()> {
    if is_zero(sector) {
        return Ok(None);
    }
    let whole = u32_at(sector, 0) == MAGIC
        && u64_at(sector, 8) <= COUNT_MAX
        && u32_at(sector, LEN - 4) == crc(0, &sector[..LEN - 4])
        && is_zero(&sector[LEN..]);
    let mark = Mark {
        sequence: u64_at(sector, 16),
        chain: u32_at(sector, 4),
    };
    whole.then_some(Some((u64_at(sector, 8), mark))).ok_or(())
}
