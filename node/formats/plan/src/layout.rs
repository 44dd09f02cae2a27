//! Encodes a seat map as a *layout*: zstd-compressed protobuf, which is stored with the sale and sent to partners.

use std::io::Read as _;

use bytes::Bytes;
use onsale_proto::channel::v1::{Leg, SeatMap, Section, TimeSlot};
use prost::Message as _;

/// The size limit of a decompressed layout. 200,000 seats need a tenth of it.
const UNPACKED_MAX: u64 = 128 << 20;

#[derive(Debug, thiserror::Error)]
pub enum LayoutError {
    #[error("cannot decompress the layout")]
    Unpack(#[source] std::io::Error),
    #[error("the decompressed layout is larger than {UNPACKED_MAX} bytes")]
    TooLong,
    #[error("cannot decode the layout")]
    Decode(#[source] prost::DecodeError),
}

/// Returns the ETag and the compressed layout. The ETag hashes the uncompressed bytes, so it does not depend on zstd.
pub fn layout_bytes(seat_map: &SeatMap) -> Result<(String, Bytes), std::io::Error> {
    let plain = seat_map.encode_to_vec();
    Ok((etag(&plain), pack(&plain)?))
}

/// Compresses bytes for `unpack`.
pub fn pack(plain: &[u8]) -> Result<Bytes, std::io::Error> {
    zstd::bulk::compress(plain, zstd::DEFAULT_COMPRESSION_LEVEL).map(Bytes::from)
}

/// Decompresses a layout to its protobuf bytes.
pub fn unpack(packed: &[u8]) -> Result<Bytes, LayoutError> {
    let mut plain = Vec::new();
    zstd::stream::read::Decoder::with_buffer(packed)
        .and_then(|decoder| decoder.take(UNPACKED_MAX + 1).read_to_end(&mut plain))
        .map_err(LayoutError::Unpack)?;
    if plain.len() as u64 > UNPACKED_MAX {
        return Err(LayoutError::TooLong);
    }
    Ok(plain.into())
}

/// A seat map without its seats and shapes, which are most of its bytes.
#[derive(Clone, PartialEq, prost::Message)]
struct Outline {
    #[prost(message, repeated, tag = "3")]
    sections: Vec<SectionOutline>,
}

#[derive(Clone, PartialEq, prost::Message)]
struct SectionOutline {
    #[prost(string, tag = "1")]
    name: String,
    #[prost(message, optional, tag = "110")]
    slot: Option<TimeSlot>,
    #[prost(message, optional, tag = "120")]
    leg: Option<Leg>,
}

/// Like `unpack`, but adds the slots, legs and product IDs that a layout of an earlier release lacks.
pub fn unpack_with_products(packed: &[u8]) -> Result<Bytes, LayoutError> {
    let plain = unpack(packed)?;
    let Ok(outline) = Outline::decode(&plain[..]) else { return Ok(plain) };
    let section = |SectionOutline { name, slot, leg }| Section { name, slot, leg, ..Section::default() };
    let stored = Vec::from_iter(outline.sections.into_iter().map(section));
    let mut completed = stored.clone();
    crate::products::read_names(&mut completed);
    if completed == stored {
        return Ok(plain);
    }
    let (_, seat_map) = layout_from_bytes(packed)?;
    Ok(seat_map.encode_to_vec().into())
}

/// Decodes a compressed layout, and returns its ETag and seat map.
pub fn layout_from_bytes(packed: &[u8]) -> Result<(String, SeatMap), LayoutError> {
    let plain = unpack(packed)?;
    let mut seat_map = SeatMap::decode(&plain[..]).map_err(LayoutError::Decode)?;
    crate::products::read_names(&mut seat_map.sections);
    Ok((etag(&plain), seat_map))
}

fn etag(plain: &[u8]) -> String {
    format!("{:016x}", xxhash_rust::xxh3::xxh3_64(plain))
}
