//! The acknowledgement mark, which records in two small files how much of the log has been synced. The file manager
//! writes it shortly after each sync, so appends never wait for it.
//!
//! If the end of the log reads as zeros, the mark lets recovery distinguish lost batches from ones that were never
//! acknowledged.
//!
//! Writes alternate between the files, so that one is intact after any power failure, even on a disk that garbles a
//! whole 4,096-byte sector when a write is interrupted. An interrupted write looks like later damage, so one damaged
//! file is tolerated. The mark is then at most one write old, and covers slightly less of the log.
//!
//! The primary file has two sectors. Data format 1 uses only that file and alternates between its sectors, and a node
//! may be rolled back to such a version. Both sectors therefore hold the same copy, and the primary is complete on its
//! own.

use std::io;
use std::sync::Arc;

use super::format::{COUNT_MAX, SECTOR, crc, is_zero, u32_at, u64_at};
use crate::disk::{self, Disk, File, write_atomically};

pub(crate) const PRIMARY: &str = "acknowledged.mark";
pub(crate) const SECONDARY: &str = "acknowledged.twin";
const TEMPORARY: &str = "acknowledged.tmp";
const MAGIC: u32 = 0x4b52_414d; // "MARK"
const LEN: usize = 32;

pub struct MarkFile {
    primary: Arc<dyn File>,
    /// Missing in data format 1, until [`MarkFile::resume`] creates it.
    secondary: Option<Arc<dyn File>>,
    /// The number of writes so far.
    counter: u64,
    /// If set, the next write goes to the primary.
    secondary_is_newer: bool,
    /// Whether a copy was damaged when the files were opened.
    damaged: bool,
}

/// States that the log was synced up to and including the batch `sequence`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Mark {
    pub sequence: u64,
    /// The last checksum of that batch.
    pub chain: u32,
}

impl MarkFile {
    pub async fn create(disk: &dyn Disk) -> io::Result<MarkFile> {
        let both = encode(0, Mark::default()).repeat(2);
        Ok(MarkFile {
            primary: write_atomically(disk, TEMPORARY, PRIMARY, &both).await?,
            secondary: None,
            counter: 0,
            secondary_is_newer: false,
            damaged: false,
        })
    }

    /// Opens the files without changing them. The inner error describes corrupt content.
    pub async fn open(disk: &dyn Disk, has_secondary: bool) -> io::Result<Result<(MarkFile, Mark), &'static str>> {
        let primary = disk.open(PRIMARY).await?;
        let mut bytes = primary.read_at(0, 2 * SECTOR + 1).await?;
        let mut is_intact = bytes.len() == 2 * SECTOR;
        let mut secondary = None;
        if has_secondary {
            let file = disk.open(SECONDARY).await?;
            let copy = file.read_at(0, SECTOR + 1).await?;
            is_intact &= copy.len() == SECTOR;
            bytes.extend(copy);
            secondary = Some(file);
        }
        if !is_intact {
            return Ok(Err("a file has the wrong length"));
        }
        // Copies 0 and 1 are the primary's sectors, and copy 2 is the secondary.
        let copies: Vec<_> = bytes.chunks(SECTOR).map(decode).collect();
        let is_damaged = |copies: &[Result<_, ()>]| copies.iter().any(Result::is_err);
        if is_damaged(&copies[..2]) && is_damaged(&copies[2..]) {
            return Ok(Err("both files are damaged"));
        }
        // Compare sequence numbers first, because older versions count writes without the secondary.
        let valid = copies.iter().enumerate().filter_map(|(at, copy)| {
            let (counter, mark) = copy.ok().flatten()?;
            Some((mark, counter, at))
        });
        let newest = valid.max_by_key(|(mark, counter, _)| (mark.sequence, *counter));
        let Some((mark, counter, at)) = newest else {
            return Ok(Err("no copy is intact"));
        };
        let files = MarkFile { primary, secondary, counter, secondary_is_newer: at == 2, damaged: is_damaged(&copies) };
        Ok(Ok((files, mark)))
    }

    /// Advances the mark from `stored` to `last`, creates a missing secondary, and rewrites a damaged copy. The log
    /// must have been validated first.
    pub async fn resume(&mut self, disk: &dyn Disk, stored: Mark, last: Mark) -> io::Result<()> {
        if last != stored {
            self.write(last).await?;
        }
        if self.secondary.is_none() {
            match write_atomically(disk, TEMPORARY, SECONDARY, &encode(self.counter, last)).await {
                Ok(secondary) => (self.secondary, self.secondary_is_newer) = (Some(secondary), true),
                // The primary alone is enough, as in data format 1.
                Err(error) if disk::is_full(&error) => {}
                Err(error) => return Err(error),
            }
        }
        if self.damaged {
            tracing::warn!("rewriting a damaged copy of the log's acknowledgement mark");
            // Writes alternate, so two of them replace both copies.
            self.write(last).await?;
            self.write(last).await?;
            self.damaged = false;
        }
        Ok(())
    }

    /// Writes a mark over the older copy and makes it durable.
    pub async fn write(&mut self, mark: Mark) -> io::Result<()> {
        self.counter += 1;
        let copy = encode(self.counter, mark);
        let file = match &self.secondary {
            Some(secondary) if !self.secondary_is_newer => {
                secondary.write_at(0, &copy).await?;
                secondary
            }
            Some(_) => {
                self.primary.write_at(0, &copy.repeat(2)).await?;
                &self.primary
            }
            None => {
                let offset = (self.counter % 2) * SECTOR as u64;
                self.primary.write_at(offset, &copy).await?;
                &self.primary
            }
        };
        file.sync().await?;
        self.secondary_is_newer = self.secondary.is_some() && !self.secondary_is_newer;
        Ok(())
    }
}

fn encode(counter: u64, mark: Mark) -> [u8; SECTOR] {
    let mut sector = [0; SECTOR];
    sector[0..4].copy_from_slice(&MAGIC.to_le_bytes());
    sector[4..8].copy_from_slice(&mark.chain.to_le_bytes());
    sector[8..16].copy_from_slice(&counter.to_le_bytes());
    sector[16..24].copy_from_slice(&mark.sequence.to_le_bytes());
    let crc = crc(0, &sector[..LEN - 4]);
    sector[LEN - 4..LEN].copy_from_slice(&crc.to_le_bytes());
    sector
}

/// Returns a sector's write counter and mark, or `Ok(None)` if it was never written.
fn decode(sector: &[u8]) -> Result<Option<(u64, Mark)>, ()> {
    if is_zero(sector) {
        return Ok(None);
    }
    let is_intact = u32_at(sector, 0) == MAGIC
        && u64_at(sector, 8) <= COUNT_MAX
        && u32_at(sector, LEN - 4) == crc(0, &sector[..LEN - 4])
        && is_zero(&sector[LEN..]);
    let mark = Mark { sequence: u64_at(sector, 16), chain: u32_at(sector, 4) };
    is_intact.then_some(Some((u64_at(sector, 8), mark))).ok_or(())
}
