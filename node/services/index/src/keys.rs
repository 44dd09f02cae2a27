//! The key layout of the index's store. Each key is a letter followed by big-endian numbers.
//!
//! ```text
//! f              the format version
//! n              the epoch of the next rebuild of a sale
//! u              marks an unfinished sweep
//! w sale         how far the sale is indexed (`Watermark`)
//! l number       a page of the log of live holds (`Live`)
//! s sale order   marks an order that was cancelled after it was stored
//! s sale order n the order's remaining seats after a partial refund
//! c number piece a part of a full chunk of orders or ended holds; release 0.3 wrote one value, without `piece`
//! d number       that chunk's metadata (`Meta`)
//! m number       a short chunk, which is later merged into a full one
//! ```
//!
//! Rows are stored in chunks because a key for each row and each search field was measured at 100 µs per order in sled.

/// Change this whenever the meaning of a key or value changes. A store with another version is rebuilt.
pub(super) const FORMAT: &[u8] = b"onsale-index-3";
pub(super) const FORMAT_KEY: &[u8] = b"f";
pub(super) const NEXT_EPOCH: &[u8] = b"n";
pub(super) const UNFINISHED_SWEEP: &[u8] = b"u";
pub(super) const WATERMARKS: &[u8] = b"w";
pub(super) const LIVE: &[u8] = b"l";
pub(super) const METAS: &[u8] = b"d";
pub(super) const SHORT_CHUNKS: &[u8] = b"m";

pub(super) fn watermark(sale: u64) -> Vec<u8> {
    prefixed(b'w', sale)
}

pub(super) fn live(number: u64) -> Vec<u8> {
    prefixed(b'l', number)
}

pub(super) fn cancellations(sale: u64) -> Vec<u8> {
    prefixed(b's', sale)
}

/// This key shares the prefix of the sale's cancellations, so that it is removed with them.
pub(super) fn seats_left(sale: u64, order: u128) -> Vec<u8> {
    [cancellation(sale, order), vec![b'n']].concat()
}

pub(super) fn cancellation(sale: u64, order: u128) -> Vec<u8> {
    [&cancellations(sale)[..], &order.to_be_bytes()].concat()
}

pub(super) fn chunk(number: u64) -> Vec<u8> {
    prefixed(b'c', number)
}

pub(super) fn piece(number: u64, piece: usize) -> Vec<u8> {
    [chunk(number), vec![piece as u8]].concat()
}

pub(super) fn meta(number: u64) -> Vec<u8> {
    prefixed(b'd', number)
}

pub(super) fn short_chunk(number: u64) -> Vec<u8> {
    prefixed(b'm', number)
}

/// Returns the sale ID, page number or chunk number at the end of a key.
pub(super) fn number(key: &[u8]) -> Option<u64> {
    key.last_chunk().map(|number| u64::from_be_bytes(*number))
}

/// Returns the exclusive upper bound of the keys with this prefix, or `None` if there is none.
pub(super) fn prefix_end(prefix: &[u8]) -> Option<Vec<u8>> {
    let last = prefix.iter().rposition(|byte| *byte < u8::MAX)?;
    Some([&prefix[..last], &[prefix[last] + 1]].concat())
}

fn prefixed(letter: u8, number: u64) -> Vec<u8> {
    [&[letter][..], &number.to_be_bytes()].concat()
}
