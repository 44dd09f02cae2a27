//! Splits an encoded seat map into pages, because most gRPC clients accept only 4 MiB per message by default. Rows are
//! copied verbatim, and only the field boundaries are decoded.

use bytes::Bytes;
use prost::encoding::{DecodeContext, WireType, decode_key, decode_varint, encode_key, encode_varint, skip_field};

/// `SeatMap.sections`.
const SECTIONS: u32 = 3;
/// `SeatMap.stage` and `SeatMap.shapes`, which only the first page has.
const DRAWING: [u32; 2] = [6, 7];
/// `Section.rows`.
const ROWS: u32 = 2;
/// The space reserved for the response's ETag, page token and length prefixes.
const OVERHEAD_BYTES: usize = 1 << 10;

/// The first row of a page.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct Start {
    pub section: usize,
    pub row: usize,
}

/// Returns one page and the start of the next, or `None` if `map` is not a valid `SeatMap`. A page has all sections,
/// each with the rows that fit. A row that is larger than a page gets a page of its own.
pub fn page(map: &[u8], start: Start, bytes_max: usize) -> Option<(Bytes, Option<Start>)> {
    let fixed_bytes = map.len() - rows_bytes(map)?;
    let mut budget = bytes_max.saturating_sub(fixed_bytes + OVERHEAD_BYTES);
    let mut page = Vec::with_capacity(bytes_max.min(map.len()));
    let mut next = None;
    let mut is_empty = true;
    let mut section = 0;
    for field in Fields(map) {
        let field = field?;
        if field.number != SECTIONS {
            if start == Start::default() || !DRAWING.contains(&field.number) {
                page.extend_from_slice(field.encoded);
            }
            continue;
        }
        let mut section_bytes = Vec::new();
        let mut row = 0;
        for field in Fields(field.payload) {
            let field = field?;
            if field.number != ROWS {
                section_bytes.extend_from_slice(field.encoded);
                continue;
            }
            let at = Start { section, row };
            row += 1;
            // Skip the rows of earlier pages, and all rows once this page is full.
            if at < start || next.is_some() {
                continue;
            }
            if !is_empty && field.encoded.len() > budget {
                next = Some(at);
                continue;
            }
            is_empty = false;
            budget = budget.saturating_sub(field.encoded.len());
            section_bytes.extend_from_slice(field.encoded);
        }
        encode_key(SECTIONS, WireType::LengthDelimited, &mut page);
        encode_varint(section_bytes.len() as u64, &mut page);
        page.extend_from_slice(&section_bytes);
        section += 1;
    }
    Some((page.into(), next))
}

fn rows_bytes(map: &[u8]) -> Option<usize> {
    let mut bytes = 0;
    for field in Fields(map) {
        let field = field?;
        if field.number == SECTIONS {
            for field in Fields(field.payload) {
                let field = field?;
                if field.number == ROWS {
                    bytes += field.encoded.len();
                }
            }
        }
    }
    Some(bytes)
}

struct Field<'a> {
    number: u32,
    /// The whole field, including its tag and length.
    encoded: &'a [u8],
    /// The content of a length-delimited field. It is empty for other wire types.
    payload: &'a [u8],
}

/// Iterates over the fields of an encoded message. A malformed field yields `None` as the last item.
struct Fields<'a>(&'a [u8]);

impl<'a> Iterator for Fields<'a> {
    type Item = Option<Field<'a>>;

    fn next(&mut self) -> Option<Self::Item> {
        if self.0.is_empty() {
            return None;
        }
        let field = self.read();
        if field.is_none() {
            self.0 = &[];
        }
        Some(field)
    }
}

impl<'a> Fields<'a> {
    fn read(&mut self) -> Option<Field<'a>> {
        let start = self.0;
        let (number, wire) = decode_key(&mut self.0).ok()?;
        let mut payload: &[u8] = &[];
        if wire == WireType::LengthDelimited {
            let len = usize::try_from(decode_varint(&mut self.0).ok()?).ok()?;
            (payload, self.0) = self.0.split_at_checked(len)?;
        } else {
            skip_field(wire, number, &mut self.0, DecodeContext::default()).ok()?;
        }
        Some(Field { number, encoded: &start[..start.len() - self.0.len()], payload })
    }
}

#[cfg(test)]
mod tests {
    use onsale_proto::channel::v1::SeatMap;
    use prost::Message as _;

    use super::*;

    /// Returns a stadium's seat map and its encoding.
    fn bowl(seats: u32) -> (SeatMap, Vec<u8>) {
        let plan = onsale_plan::bowl(seats).to_json();
        let read = onsale_plan::read(&plan, &onsale_plan::Options::default()).expect("a good plan");
        let bytes = read.seat_map.encode_to_vec();
        (read.seat_map, bytes)
    }

    /// Merges all pages as a client would, and also returns their number.
    fn reassemble(map: &[u8], bytes_max: usize) -> (SeatMap, usize) {
        let (mut merged, mut start, mut pages) = (SeatMap::default(), Start::default(), 0);
        loop {
            let (page, next) = page(map, start, bytes_max).expect("is a map");
            let page = SeatMap::decode(page).expect("is a map");
            pages += 1;
            if pages == 1 {
                merged = page;
            } else {
                for (section, more) in merged.sections.iter_mut().zip(page.sections) {
                    section.rows.extend(more.rows);
                }
            }
            match next {
                Some(next) => start = next,
                None => return (merged, pages),
            }
        }
    }

    #[test]
    fn pages_reassemble_into_the_seat_map() {
        let (map, bytes) = bowl(20_000);
        for bytes_max in [1, 64 << 10, 500_000, bytes.len() + OVERHEAD_BYTES] {
            let (merged, pages) = reassemble(&bytes, bytes_max);
            assert!(merged == map, "in pages of {bytes_max} bytes");
            assert_eq!(pages == 1, bytes_max > bytes.len(), "{pages} of {bytes_max}");
        }
    }

    #[test]
    fn page_respects_the_size_limit() {
        let (_, bytes) = bowl(20_000);
        let limit = 300_000;
        let mut start = Start::default();
        while let (page, Some(next)) = page(&bytes, start, limit).expect("is a map") {
            assert!(page.len() <= limit && page.len() > limit / 2, "{}", page.len());
            start = next;
        }
    }

    #[test]
    fn invalid_seat_map_is_refused() {
        assert_eq!(page(b"no layout", Start::default(), 1000), None);
    }
}
