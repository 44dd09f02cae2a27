//! Makes the `:authority` of a multi-address gRPC target acceptable to the HTTP/2 library.
//!
//! For the target `ipv4:A:P,B:P`, gRPC's C core (Python, PHP, Ruby, C++) sends the authority `A:P,B:P`. That is not
//! valid in a URI, so `h2` resets the stream before any of our code sees it. No service reads the authority, so its
//! punctuation is overwritten as the bytes arrive. The length stays the same, and so do the frames and the size of the
//! header table (RFC 7541). The C core sends it without Huffman coding, padding or priority, and sends it again whenever
//! it has left that table.

const NAME: &[u8] = b":authority";
/// The name's index in HPACK's static table.
const NAME_INDEX: u64 = 1;

const FRAME_HEAD_BYTES: usize = 9;
const HEADERS: u8 = 1;
const CONTINUATION: u8 = 9;
const END_HEADERS: u8 = 0x04;
const PADDED_OR_PRIORITY: u8 = 0x28;

/// Follows the frames that a client sends after its preface. It validates nothing, because `h2` reads the same bytes.
#[derive(Default)]
pub(crate) struct AuthorityFilter {
    head: [u8; FRAME_HEAD_BYTES],
    head_bytes: usize,
    payload_read: usize,
    expected: Expected,
    /// Whether the current field is the authority, as far as its name has been read.
    is_authority: bool,
    /// Whether an authority had several addresses.
    has_seen_list: bool,
}

/// The meaning of the next byte of a header block.
#[derive(Clone, Copy, Default)]
enum Expected {
    #[default]
    Field,
    Length(FieldPart),
    /// A further byte of an integer, with seven bits of its value.
    Digits {
        of: Integer,
        sum: u64,
        shift: u32,
    },
    Text {
        of: FieldPart,
        left: u64,
    },
}

#[derive(Clone, Copy, PartialEq)]
enum FieldPart {
    Name,
    Value,
}

#[derive(Clone, Copy)]
enum Integer {
    /// The index of a whole field, or a new size of the table.
    Standalone,
    NameIndex,
    Length(FieldPart),
}

impl AuthorityFilter {
    /// Rewrites the connection's next bytes, and returns whether the filter is still needed. It is not once the first
    /// request has had an ordinary authority.
    pub(crate) fn rewrite(&mut self, mut bytes: &mut [u8]) -> bool {
        while !bytes.is_empty() {
            if self.head_bytes < FRAME_HEAD_BYTES {
                self.head[self.head_bytes] = bytes[0];
                self.head_bytes += 1;
                bytes = &mut bytes[1..];
                continue;
            }
            let [high, middle, low, kind, flags, ..] = self.head;
            if kind == HEADERS && flags & PADDED_OR_PRIORITY != 0 {
                return false;
            }
            let length = u32::from_be_bytes([0, high, middle, low]) as usize;
            let count = bytes.len().min(length - self.payload_read);
            let has_fields = matches!(kind, HEADERS | CONTINUATION);
            if has_fields {
                for byte in &mut bytes[..count] {
                    self.expected = self.read_byte(byte);
                }
            }
            bytes = &mut bytes[count..];
            self.payload_read += count;
            if self.payload_read == length {
                if has_fields && flags & END_HEADERS != 0 && !self.has_seen_list {
                    return false;
                }
                (self.head_bytes, self.payload_read) = (0, 0);
            }
        }
        true
    }

    fn read_byte(&mut self, byte: &mut u8) -> Expected {
        match self.expected {
            // By their leading bits: an indexed field, a literal that is added to the table, a new table size, and a
            // literal that is not added (RFC 7541, section 6).
            Expected::Field => match *byte {
                0x80.. => self.begin_integer(Integer::Standalone, *byte, 0x7f),
                0x40..0x80 => self.begin_integer(Integer::NameIndex, *byte, 0x3f),
                0x20..0x40 => self.begin_integer(Integer::Standalone, *byte, 0x1f),
                _ => self.begin_integer(Integer::NameIndex, *byte, 0x0f),
            },
            Expected::Length(part) => {
                // The top bit marks Huffman coding.
                self.is_authority &= *byte < 0x80;
                self.begin_integer(Integer::Length(part), *byte, 0x7f)
            }
            Expected::Digits { of, sum, shift } => {
                let sum = sum.saturating_add(u64::from(*byte & 0x7f) << shift);
                if *byte < 0x80 {
                    return self.finish_integer(of, sum);
                }
                let shift = (shift + 7).min(56);
                Expected::Digits { of, sum, shift }
            }
            Expected::Text { of, left } => {
                if self.is_authority && of == FieldPart::Name {
                    self.is_authority = NAME[NAME.len() - left as usize] == *byte;
                } else if self.is_authority && matches!(*byte, b':' | b',' | b'[' | b']' | b'%') {
                    // The list may be percent-encoded.
                    self.has_seen_list |= matches!(*byte, b',' | b'%');
                    *byte = b'-';
                }
                text(of, left - 1)
            }
        }
    }

    /// Reads the bits of `mask` as the start of an integer. If all are set, more digits follow.
    fn begin_integer(&mut self, of: Integer, byte: u8, mask: u8) -> Expected {
        let sum = u64::from(byte & mask);
        if byte & mask == mask { Expected::Digits { of, sum, shift: 0 } } else { self.finish_integer(of, sum) }
    }

    fn finish_integer(&mut self, integer: Integer, number: u64) -> Expected {
        match integer {
            Integer::Standalone => Expected::Field,
            Integer::NameIndex => {
                self.is_authority = matches!(number, 0 | NAME_INDEX);
                Expected::Length(if number == 0 { FieldPart::Name } else { FieldPart::Value })
            }
            Integer::Length(part) => {
                self.is_authority &= part == FieldPart::Value || number == NAME.len() as u64;
                text(part, number)
            }
        }
    }
}

fn text(of: FieldPart, left: u64) -> Expected {
    match (of, left) {
        (FieldPart::Name, 0) => Expected::Length(FieldPart::Value),
        (FieldPart::Value, 0) => Expected::Field,
        _ => Expected::Text { of, left },
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn frame(kind: u8, flags: u8, payload: &[u8]) -> Vec<u8> {
        let [_, high, middle, low] = (payload.len() as u32).to_be_bytes();
        [&[high, middle, low, kind, flags, 0, 0, 0, 1][..], payload].concat()
    }

    fn literal(name: &[u8], value: &[u8]) -> Vec<u8> {
        let length = match value.len() as u8 {
            short @ 0..127 => vec![short],
            long => vec![127, long - 127],
        };
        [&[0x40, name.len() as u8][..], name, &length[..], value].concat()
    }

    /// Returns two requests, with bytes that resemble an authority in another header and in the body.
    fn requests(authority: &str) -> Vec<u8> {
        let decoy = literal(NAME, b"a:1,b:2");
        let fields =
            [vec![0x3f, 0xe1, 0x1f, 0x83], literal(NAME, authority.as_bytes()), literal(b"user-agent", &decoy)]
                .concat();
        let request = [
            frame(4, 1, &[]),
            frame(HEADERS, 0, &fields[..20]),
            frame(CONTINUATION, END_HEADERS, &fields[20..]),
            frame(0, 1, &decoy),
        ];
        request.concat().repeat(2)
    }

    #[test]
    fn only_the_authority_changes_however_the_bytes_arrive() {
        let long = ["127.0.0.1:7100"; 11].join(",");
        for list in ["[::1]:7100,[::1]:7101", "a:1%2Cb:2", long.as_str()] {
            let valid = list.replace([':', ',', '[', ']', '%'], "-");
            assert!(valid.parse::<hyper::http::uri::Authority>().is_ok());
            for size in 1..=requests(list).len() {
                let (mut filter, mut bytes) = (AuthorityFilter::default(), requests(list));
                assert!(bytes.chunks_mut(size).all(|chunk| filter.rewrite(chunk)));
                assert_eq!(bytes, requests(&valid), "{list} in chunks of {size}");
            }
        }
    }

    #[test]
    fn filter_ends_after_an_ordinary_request() {
        assert!(!AuthorityFilter::default().rewrite(&mut requests("localhost:7100")));
        let huffman = frame(HEADERS, END_HEADERS, b"\x41\x82:,");
        let mut bytes = huffman.clone();
        assert!(!AuthorityFilter::default().rewrite(&mut bytes));
        assert_eq!(bytes, huffman);
    }

    proptest::proptest! {
        #[test]
        fn malformed_header_block_leaves_the_next_frame_unchanged(fields: Vec<u8>) {
            let data = frame(0, 0, b"a:1,b:2");
            let mut bytes = [frame(HEADERS, 0, &fields), data.clone()].concat();
            AuthorityFilter::default().rewrite(&mut bytes);
            assert!(bytes.ends_with(&data));
        }
    }
}
