//! The buffer in which the writer assembles one write: consecutive frames, with a stamp at the end of each sector (see
//! `format.rs`). Payloads are copied only once, into this buffer.

use onsale_map::GroupId;

use super::format::{
    BATCH_HEADER, BatchHeader, FRAME_HEADER, FrameHeader, Kind, SECTOR, SECTOR_DATA_LEN, STAMP_LEN, stamp,
};

#[derive(Default)]
pub struct Batch {
    bytes: Vec<u8>,
    segment: u64,
    sequence: u64,
    /// The last checksum of the previous batch.
    chain: u32,
    pending: Vec<PendingFrame>,
    len: usize,
}

/// A frame whose header is not written yet. The batch header seeds the checksum chain, and is known only after the last
/// frame has been added.
struct PendingFrame {
    header: FrameHeader,
    offset: usize,
}

impl Batch {
    /// Starts batch `sequence` in `segment`, continuing from the checksum `chain`.
    pub fn begin(&mut self, segment: u64, sequence: u64, chain: u32) {
        self.bytes.clear();
        self.pending.clear();
        self.len = 0;
        self.segment = segment;
        self.sequence = sequence;
        self.chain = chain;
        self.put(&[0; BATCH_HEADER]);
    }

    /// Adds a frame, and returns its offset in the batch.
    pub(crate) fn push_frame(&mut self, kind: Kind, group: GroupId, index: u64, term: u64, body: &[u8]) -> usize {
        let header = FrameHeader::new(kind, group, index, term, body);
        let offset = self.bytes.len();
        self.put(&[0; FRAME_HEADER]);
        self.put(body);
        self.len += FRAME_HEADER + body.len();
        self.pending.push(PendingFrame { header, offset });
        offset
    }

    pub fn frames(&self) -> usize {
        self.pending.len()
    }

    pub fn file_len(&self) -> usize {
        Self::file_len_of(self.len)
    }

    /// Returns the size on disk of a batch with `len` bytes of frames.
    pub(crate) fn file_len_of(len: usize) -> usize {
        (BATCH_HEADER + len).div_ceil(SECTOR_DATA_LEN) * SECTOR
    }

    /// Returns the total size of the frames so far.
    pub fn len(&self) -> usize {
        self.len
    }

    /// Finishes the batch. Returns the bytes to write, and the checksum from which the next batch continues.
    pub fn finish(&mut self) -> (&[u8], u32) {
        let header = BatchHeader::new(self.pending.len() as u32, self.sequence, self.len as u32, self.chain);
        self.patch(0, &header.encode());
        let mut chain = header.crc;
        let mut pending = std::mem::take(&mut self.pending);
        for frame in &mut pending {
            let bytes = frame.header.encode_chained(chain);
            self.patch(frame.offset, &bytes);
            chain = frame.header.crc;
        }
        self.pending = pending;
        self.bytes.resize(self.file_len(), 0);
        for (at, sector) in self.bytes.as_chunks_mut::<SECTOR>().0.iter_mut().enumerate() {
            let stamp = stamp(self.segment, self.sequence, at);
            sector[SECTOR_DATA_LEN..].copy_from_slice(&stamp.to_le_bytes());
        }
        (&self.bytes, chain)
    }

    /// Appends data, leaving room for the stamp at the end of each sector.
    fn put(&mut self, mut bytes: &[u8]) {
        loop {
            let room = SECTOR_DATA_LEN - self.bytes.len() % SECTOR;
            if bytes.len() < room {
                self.bytes.extend_from_slice(bytes);
                return;
            }
            let (head, tail) = bytes.split_at(room);
            self.bytes.extend_from_slice(head);
            // Reserve the stamp now, so that the buffer never ends inside one.
            self.bytes.extend_from_slice(&[0; STAMP_LEN]);
            bytes = tail;
        }
    }

    /// Overwrites data from offset `at` on, skipping the stamps.
    fn patch(&mut self, mut at: usize, mut bytes: &[u8]) {
        while !bytes.is_empty() {
            let take = (SECTOR_DATA_LEN - at % SECTOR).min(bytes.len());
            self.bytes[at..at + take].copy_from_slice(&bytes[..take]);
            bytes = &bytes[take..];
            at += take;
            if at % SECTOR == SECTOR_DATA_LEN {
                at += STAMP_LEN;
            }
        }
    }
}
