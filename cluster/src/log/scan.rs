//! Parses the batches of one segment for recovery, and distinguishes a torn write from corruption. It does not
//! interpret the frames.
//!
//! Each written sector ends with a *stamp* that identifies its batch and position. A `Mark` is a batch's sequence
//! number and last checksum, which seeds the next batch's checksums (the *chain*).

use bytes::Bytes;

use super::format::{
    BATCH_HEADER, BatchHeader, COUNT_MAX, FRAME_HEADER, FrameHeader, SECTOR, SECTOR_DATA_LEN, copy_without_stamps,
    end_of, is_zero, segment_header, stamp, u32_at,
};
use super::mark::Mark;
use super::{OpenError, corrupt};

pub struct Scanner<'a> {
    number: u64,
    /// The whole file, or a part that ends with an empty sector and has only zeros after it.
    bytes: &'a [u8],
    file_len: u64,
    offset: usize,
    batches: u64,
}

pub enum Scanned {
    Batch { mark: Mark, frames: Vec<Frame> },
    End(Tail),
}

pub enum Tail {
    Clean,
    /// An interrupted write left data up to the offset `to`.
    Torn {
        to: u64,
    },
}

pub struct Frame {
    pub header: FrameHeader,
    pub offset: u64,
    pub body: Bytes,
}

/// The state of a sector after the last valid batch.
enum Sector {
    Empty,
    Stamped,
    Damaged,
}

impl<'a> Scanner<'a> {
    pub fn new(number: u64, bytes: &'a [u8], file_len: u64) -> Result<Self, OpenError> {
        if bytes.len() < SECTOR || bytes[..SECTOR] != segment_header(number, file_len) {
            let reason = "the file is truncated or its header is damaged";
            return Err(corrupt(number, 0, reason));
        }
        Ok(Scanner { number, bytes, file_len, offset: SECTOR, batches: 0 })
    }

    pub fn offset(&self) -> u64 {
        self.offset as u64
    }

    pub fn batches(&self) -> u64 {
        self.batches
    }

    /// Returns the mark of the batch before this segment, according to the header of the segment's first batch.
    pub(crate) fn before_first(&self) -> Result<Mark, OpenError> {
        let header = self.bytes.get(SECTOR..).and_then(BatchHeader::decode);
        let header = header.ok_or_else(|| self.corrupt("the first batch is damaged"))?;
        Ok(Mark { sequence: header.sequence.saturating_sub(1), chain: header.chain })
    }

    /// Reads the batch that follows `last`, or the end of the segment.
    pub fn next(&mut self, last: Mark) -> Result<Scanned, OpenError> {
        let sequence = last.sequence.saturating_add(1);
        if sequence > COUNT_MAX {
            return Err(self.corrupt("the sequence number is out of range"));
        }
        match self.classify(sequence, 0) {
            None => return Ok(Scanned::End(Tail::Clean)),
            Some(Sector::Damaged) => {
                return Err(self.corrupt("a sector has unexpected contents"));
            }
            // Sectors may reach the disk in any order, so later ones may exist even though the first does not.
            Some(Sector::Empty) => return self.tail(sequence, None),
            Some(Sector::Stamped) => {}
        }
        let header = BatchHeader::decode(&self.bytes[self.offset..])
            .filter(|header| header.sequence == sequence)
            .ok_or_else(|| self.corrupt("a batch header is damaged"))?;
        if header.chain != last.chain {
            return Err(self.corrupt("the batch is out of order"));
        }
        let sectors = header.sectors();
        if (self.offset + sectors * SECTOR) as u64 > self.file_len {
            return Err(self.corrupt("a batch extends past the end of the file"));
        }
        for at in 1..sectors {
            match self.classify(sequence, at) {
                Some(Sector::Stamped) => {}
                Some(Sector::Empty) => return self.tail(sequence, Some(sectors)),
                Some(Sector::Damaged) | None => {
                    return Err(self.corrupt("a sector has unexpected contents"));
                }
            }
        }
        self.batch(header)
    }

    /// Reads a batch whose sectors are all present, so any error is corruption.
    fn batch(&mut self, header: BatchHeader) -> Result<Scanned, OpenError> {
        let len = BATCH_HEADER + header.len as usize;
        let padded_len = header.sectors() * SECTOR_DATA_LEN;
        let mut data = Vec::new();
        copy_without_stamps(self.bytes, self.offset, padded_len, &mut data);
        if !is_zero(&data[len..]) {
            return Err(self.corrupt("the padding of a batch is damaged"));
        }
        data.truncate(len);
        let data = Bytes::from(data);
        let mut frames = Vec::with_capacity(header.frames.min(header.len) as usize);
        let mut chain = header.crc;
        let mut at = BATCH_HEADER;
        while at < len {
            let frame = FrameHeader::decode_chained(&data[at..], chain)
                .ok_or_else(|| self.corrupt("a frame header is damaged"))?;
            let body_at = at + FRAME_HEADER;
            let body_end = body_at + frame.len as usize;
            if body_end > len {
                return Err(self.corrupt("a frame extends past the end of its batch"));
            }
            let body = data.slice(body_at..body_end);
            if super::format::crc(0, &body) != frame.body_crc {
                return Err(self.corrupt("the body of a frame is damaged"));
            }
            chain = frame.crc;
            frames.push(Frame { header: frame, offset: end_of(self.offset as u64, at), body });
            at = body_end;
        }
        if frames.len() != header.frames as usize {
            return Err(self.corrupt("a batch has the wrong number of frames"));
        }
        self.offset += header.sectors() * SECTOR;
        self.batches += 1;
        let mark = Mark { sequence: header.sequence, chain };
        Ok(Scanned::Batch { mark, frames })
    }

    /// Checks the end of the log. The remains of batch `sequence` are a torn write only if every sector is either empty
    /// or has that write's stamp. `batch_sectors` is the batch's length, or `None` if the sector with its header is
    /// missing, in which case the write may have been of any length.
    fn tail(&self, sequence: u64, batch_sectors: Option<usize>) -> Result<Scanned, OpenError> {
        let mut torn_end = None;
        let mut at = 0;
        while let Some(sector) = self.classify(sequence, at) {
            match sector {
                Sector::Empty => {}
                Sector::Stamped if batch_sectors.is_none_or(|sectors| at < sectors) => {
                    torn_end = Some((self.offset + (at + 1) * SECTOR) as u64);
                }
                Sector::Stamped | Sector::Damaged => {
                    return Err(self.corrupt("there is data after the end of the log"));
                }
            }
            at += 1;
        }
        Ok(Scanned::End(torn_end.map_or(Tail::Clean, |to| Tail::Torn { to })))
    }

    /// Classifies sector `at` of the batch at the current offset. Returns `None` past the end of the file.
    fn classify(&self, sequence: u64, at: usize) -> Option<Sector> {
        let from = self.offset + at * SECTOR;
        let sector = self.bytes.get(from..from + SECTOR)?;
        Some(if is_zero(sector) {
            Sector::Empty
        } else if u32_at(sector, SECTOR_DATA_LEN) == stamp(self.number, sequence, at) {
            Sector::Stamped
        } else {
            Sector::Damaged
        })
    }

    fn corrupt(&self, reason: &'static str) -> OpenError {
        corrupt(self.number, self.offset as u64, reason)
    }
}
