//! An LRU cache of decompressed seat maps.
//!
//! When a sale opens, all callers request the same map and share one buffer. A sale stores its map compressed, so a map
//! that nobody requests costs no memory here.

use std::collections::VecDeque;
use std::sync::Mutex;

use bytes::Bytes;
use onsale_plan::{LayoutError, unpack_with_products};
use onsale_units::lock;

/// The largest uncompressed seat map. Plans of about ten million seats are refused when they are imported.
pub(crate) const LAYOUT_BYTES_MAX: usize = 1 << 30;
/// Enough for about ten venues of 20,000 seats.
const CAPACITY_BYTES: usize = 16 << 20;

#[derive(Default)]
pub(crate) struct SeatMaps {
    /// Keyed by the hash of the compressed bytes, with the most recently used last.
    recent: Mutex<VecDeque<(u128, Bytes)>>,
    /// Decoded maps, for requests that need a few of many sections.
    pub(crate) decoded: onsale_engine::seat_names::SeatNames,
}

impl SeatMaps {
    /// Returns the decompressed form of `packed`, whose hash is `hash`.
    pub fn unpacked(&self, hash: u128, packed: &[u8]) -> Result<Bytes, LayoutError> {
        if let Some(map) = self.get(hash) {
            return Ok(map);
        }
        // Decompressing outside the lock blocks nobody, at the cost that concurrent callers may repeat the work.
        let map = unpack_with_products(packed)?;
        self.insert(hash, map.clone());
        Ok(map)
    }

    fn get(&self, hash: u128) -> Option<Bytes> {
        let mut recent = lock(&self.recent);
        let at = recent.iter().position(|(key, _)| *key == hash)?;
        let entry = recent.remove(at)?;
        let map = entry.1.clone();
        recent.push_back(entry);
        Some(map)
    }

    fn insert(&self, hash: u128, map: Bytes) {
        let mut recent = lock(&self.recent);
        if map.len() > CAPACITY_BYTES || recent.iter().any(|(key, _)| *key == hash) {
            return;
        }
        recent.push_back((hash, map));
        let mut bytes: usize = recent.iter().map(|(_, map)| map.len()).sum();
        while bytes > CAPACITY_BYTES {
            let oldest = recent.pop_front();
            bytes -= oldest.map_or(bytes, |(_, map)| map.len());
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn packed(byte: u8, len: usize) -> Vec<u8> {
        zstd::bulk::compress(&vec![byte; len], 1).expect("in memory")
    }

    #[test]
    fn cached_map_shares_its_buffer() {
        let maps = SeatMaps::default();
        let layout = packed(7, 1000);
        let first = maps.unpacked(1, &layout).expect("unpacks");
        let again = maps.unpacked(1, b"not looked at").expect("is known");
        assert_eq!(first.as_ptr(), again.as_ptr());
        assert_eq!(&first[..], &[7; 1000]);
        assert!(maps.unpacked(2, b"no layout").is_err());
    }

    #[test]
    fn cache_is_bounded_and_evicts_least_recently_used() {
        let maps = SeatMaps::default();
        let layout = packed(1, CAPACITY_BYTES / 4);
        for hash in 0..4 {
            maps.unpacked(hash, &layout).expect("unpacks");
        }
        assert!(maps.get(0).is_some());
        maps.unpacked(4, &layout).expect("unpacks");
        assert!(maps.get(0).is_some() && maps.get(4).is_some());
        assert!(maps.get(1).is_none());
        maps.unpacked(5, &packed(2, CAPACITY_BYTES + 1)).expect("unpacks");
        assert!(maps.get(5).is_none());
    }
}
