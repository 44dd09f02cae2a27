//! The pieces in which a state machine hands over its snapshot. What rarely changes can be compressed once, as a
//! [`Frame`], which each snapshot file then copies.

use std::io;

use bytes::Bytes;
use zstd::zstd_safe::{find_frame_compressed_size, get_frame_content_size};

/// The zstd level. It is fast, and halving the size is enough.
pub(crate) const COMPRESSION: i32 = 1;

/// A part of a serialised state.
#[derive(Clone, Debug)]
pub struct Piece(pub Vec<Segment>);

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Segment {
    Plain(Bytes),
    Compressed(Frame),
}

/// One whole zstd frame. It has no checksum, so its storage must detect damage.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Frame {
    bytes: Bytes,
    plain_len: u64,
}

impl From<Bytes> for Piece {
    fn from(bytes: Bytes) -> Piece {
        Piece(vec![Segment::Plain(bytes)])
    }
}

impl Piece {
    /// Decompresses and joins the segments.
    pub fn into_bytes(self) -> io::Result<Bytes> {
        let parts = self.0.into_iter().map(|segment| match segment {
            Segment::Plain(bytes) => Ok(bytes),
            Segment::Compressed(frame) => frame.decompress().map(Bytes::from),
        });
        let parts = parts.collect::<io::Result<Vec<Bytes>>>()?;
        Ok(if let [only] = parts.as_slice() { only.clone() } else { parts.concat().into() })
    }
}

impl Segment {
    pub fn plain_len(&self) -> u64 {
        match self {
            Segment::Plain(bytes) => bytes.len() as u64,
            Segment::Compressed(frame) => frame.plain_len,
        }
    }
}

impl Frame {
    pub fn compress(plain: &[u8]) -> io::Result<Frame> {
        Ok(Frame { bytes: zstd::bulk::compress(plain, COMPRESSION)?.into(), plain_len: plain.len() as u64 })
    }

    /// Returns the frame with which `bytes` begin, and the rest of them. It reads only the frame's headers.
    pub fn split_from(mut bytes: Bytes) -> io::Result<(Frame, Bytes)> {
        let invalid = || io::Error::new(io::ErrorKind::InvalidData, "the data does not begin with a whole zstd frame");
        let len = find_frame_compressed_size(&bytes).map_err(|_| invalid())?;
        let plain_len = get_frame_content_size(&bytes).ok().flatten().ok_or_else(invalid)?;
        Ok((Frame { bytes: bytes.split_to(len), plain_len }, bytes))
    }

    pub fn as_bytes(&self) -> &[u8] {
        &self.bytes
    }

    pub fn plain_len(&self) -> u64 {
        self.plain_len
    }

    pub fn decompress(&self) -> io::Result<Vec<u8>> {
        zstd::bulk::decompress(&self.bytes, usize::try_from(self.plain_len).map_err(io::Error::other)?)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn frame_is_found_before_other_bytes_only_if_it_is_whole() {
        for plain in [Vec::new(), b"many seats, ".repeat(50_000)] {
            let frame = Frame::compress(&plain).unwrap();
            let stored = Bytes::from([frame.as_bytes(), b"rest".as_slice()].concat());
            let (found, rest) = Frame::split_from(stored.clone()).unwrap();
            assert_eq!((&found, rest), (&frame, Bytes::from("rest")));
            assert!(found.decompress().unwrap() == plain);
            for len in 0..frame.as_bytes().len() {
                assert!(Frame::split_from(stored.slice(..len)).is_err(), "cut at {len}");
            }
        }
    }
}
