//! Cuts a venue's layout into pages, for clients that take no more than 4 MiB at once: most libraries' default. Rows are
//! copied as they stand, and nothing is decoded but where each begins.

use bytes::Bytes;
use prost::encoding::{
    DecodeContext, WireType, decode_key, decode_varint, encode_key, encode_varint, skip_field,
};

/// `SeatMap.sections`.
const SECTIONS: u32 = 3;
/// `SeatMap.stage` and `SeatMap.shapes`, which only the first page has.
const DRAWING: [u32; 2] = [6, 7];
/// `Section.rows`.
const ROWS: u32 = 2;
/// The answer's etag and token, and the lengths in front of its parts.
const AROUND_BYTES: usize = 1 << 10;

/// The first row of a page.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct Start {
    pub section: usize,
    pub row: usize,
}

/// One page: all sections, each with those of its rows that have room, and where the next page starts. `None` if the
/// layout is no `SeatMap`. A row that is longer than a page goes alone.
pub fn page(map: &[u8], start: Start, bytes_max: usize) -> Option<(Bytes, Option<Start>)> {
    let besides_rows = map.len() - rows_bytes(map)?;
    let mut room = bytes_max.saturating_sub(besides_rows + AROUND_BYTES);
    let mut page = Vec::with_capacity(bytes_max.min(map.len()));
    let mut next = None;
    let mut is_empty = true;
    let mut section = 0;
    for field in Fields(map) {
        let field = field?;
        if field.number != SECTIONS {
            if start == Start::default() || !DRAWING.contains(&field.number) {
                page.extend_from_slice(field.whole);
            }
            continue;
        }
        let mut kept = Vec::new();
        let mut row = 0;
        for field in Fields(field.inside) {
            let field = field?;
            if field.number != ROWS {
                kept.extend_from_slice(field.whole);
                continue;
            }
            let at = Start { section, row };
            row += 1;
            if at < start || next.is_some() {
                continue;
            }
            if !is_empty && field.whole.len() > room {
                next = Some(at);
                continue;
            }
            is_empty = false;
            room = room.saturating_sub(field.whole.len());
            kept.extend_from_slice(field.whole);
        }
        encode_key(SECTIONS, WireType::LengthDelimited, &mut page);
        encode_varint(kept.len() as u64, &mut page);
        page.extend_from_slice(&kept);
        section += 1;
    }
    Some((page.into(), next))
}

fn rows_bytes(map: &[u8]) -> Option<usize> {
    let mut bytes = 0;
    for field in Fields(map) {
        let field = field?;
        if field.number == SECTIONS {
            for field in Fields(field.inside) {
                let field = field?;
                bytes += if field.number == ROWS {
                    field.whole.len()
                } else {
                    0
                };
            }
        }
    }
    Some(bytes)
}

struct Field<'a> {
    number: u32,
    /// With its number and length.
    whole: &'a [u8],
    /// Of a message or a text; else empty.
    inside: &'a [u8],
}

/// The fields of an encoded message; `None` where it is none.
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
        let begun = self.0;
        let (number, wire) = decode_key(&mut self.0).ok()?;
        let mut inside: &[u8] = &[];
        if wire == WireType::LengthDelimited {
            let len = usize::try_from(decode_varint(&mut self.0).ok()?).ok()?;
            (inside, self.0) = self.0.split_at_checked(len)?;
        } else {
            skip_field(wire, number, &mut self.0, DecodeContext::default()).ok()?;
        }
        Some(Field {
            number,
            whole: &begun[..begun.len() - self.0.len()],
            inside,
        })
    }
}

#[cfg(test)]
mod tests {
    use prost::Message as _;
    use proto::channel::v1::SeatMap;

    use super::*;

    /// A layout and its bytes.
    fn bowl(seats: u32) -> (SeatMap, Vec<u8>) {
        let plan = plan::bowl(seats).to_json();
        let read = plan::read(&plan, &plan::Options::default()).expect("a good plan");
        let bytes = read.seat_map.encode_to_vec();
        (read.seat_map, bytes)
    }

    /// All pages, put together as a client does.
    fn together(map: &[u8], bytes_max: usize) -> (SeatMap, usize) {
        let (mut whole, mut start, mut pages) = (SeatMap::default(), Start::default(), 0);
        loop {
            let (page, next) = page(map, start, bytes_max).expect("is a map");
            let page = SeatMap::decode(page).expect("is a map");
            pages += 1;
            if pages == 1 {
                whole = page;
            } else {
                for (section, more) in whole.sections.iter_mut().zip(page.sections) {
                    section.rows.extend(more.rows);
                }
            }
            match next {
                Some(next) => start = next,
                None => return (whole, pages),
            }
        }
    }

    #[test]
    fn pages_put_together_are_the_layout() {
        let (map, bytes) = bowl(20_000);
        for bytes_max in [1, 64 << 10, 500_000, bytes.len() + AROUND_BYTES] {
            let (whole, pages) = together(&bytes, bytes_max);
            assert!(whole == map, "in pages of {bytes_max} bytes");
            assert_eq!(
                pages == 1,
                bytes_max > bytes.len(),
                "{pages} of {bytes_max}"
            );
        }
    }

    #[test]
    fn a_page_is_no_longer_than_was_asked() {
        let (_, bytes) = bowl(20_000);
        let most = 300_000;
        let mut start = Start::default();
        while let (page, Some(next)) = page(&bytes, start, most).expect("is a map") {
            assert!(
                page.len() <= most && page.len() > most / 2,
                "{}",
                page.len()
            );
            start = next;
        }
    }

    #[test]
    fn what_is_no_layout_is_told() {
        assert_eq!(page(b"no layout", Start::default(), 1000), None);
    }
}
