//! Writes a QR code as compressed pixels, for PNG and PDF.
//!
//! A module is eight pixels wide, which is one byte. The picture therefore has only two different bytes, and repeats
//! each row eight times. Writing the deflate stream (RFC 1951) by hand takes 5 µs for a signed code. `libdeflater`
//! takes 90 µs for a result of that size, and every ticket that is sold needs a picture.

use std::sync::{LazyLock, Mutex};

use onsale_units::qr::Matrix;

use crate::cache::{Cache, cached};

/// An email needs each picture twice in quick succession.
const CACHED_MAX: usize = 200;
/// The light margin that scanners need around a QR code, in modules.
const QUIET_ZONE: usize = 4;
const SCALE: usize = 8;
const DARK: u8 = 0;
const LIGHT: u8 = 0xff;
const COPY_MIN: usize = 3;
const COPY_MAX: usize = 258;
const ADLER_MODULUS: u64 = 65_521;

/// A square picture with one bit for each pixel.
#[derive(Clone)]
pub struct Bitmap {
    /// The width and height in pixels, with the quiet zone.
    pub side: u32,
    /// The rows, in the zlib format. Each starts with its PNG filter type, which is 0.
    pub compressed: Vec<u8>,
}

impl Bitmap {
    /// Returns `None` if the code is too long.
    pub(crate) fn of_code(code: &str) -> Option<Bitmap> {
        static RECENT: Cache<String, Option<Bitmap>> = LazyLock::new(Mutex::default);
        cached(&RECENT, CACHED_MAX, code.to_owned(), || Bitmap::draw(code))
    }

    fn draw(code: &str) -> Option<Bitmap> {
        let matrix = Matrix::new(code.as_bytes())?;
        let side = matrix.width() + 2 * QUIET_ZONE;
        let mut blank = vec![LIGHT; 1 + side];
        blank[0] = 0;
        let (mut stream, mut row) = (Stream::new(), blank.clone());
        stream.rows(&blank, SCALE * QUIET_ZONE);
        for modules in matrix.rows() {
            for (byte, is_dark) in row[1 + QUIET_ZONE..].iter_mut().zip(modules) {
                *byte = if *is_dark { DARK } else { LIGHT };
            }
            stream.rows(&row, SCALE);
        }
        stream.rows(&blank, SCALE * QUIET_ZONE);
        Some(Bitmap { side: (SCALE * side) as u32, compressed: stream.finish() })
    }
}

/// A zlib stream of one deflate block, with these Huffman codes:
///
/// | symbol | code |
/// |---|---|
/// | `LIGHT`, `DARK` | `0`, `10` |
/// | the end, the length `COPY_MAX` | `110000`, `110001` |
/// | the 28 other lengths | from `1100100` |
/// | 16 distances, which reach 256 bytes | four bits |
struct Stream {
    bytes: Vec<u8>,
    pending: u64,
    pending_bits: u32,
    /// The two sums of Adler-32. The largest picture does not overflow them.
    adler_low: u64,
    adler_high: u64,
}

impl Stream {
    fn new() -> Stream {
        const ZLIB_HEADER: [u8; 2] = [0x78, 0x01];
        // The block's header lists the code lengths with these symbols, of three bits each. 18 is a run of zeros.
        const USED: [usize; 8] = [0, 1, 2, 4, 6, 7, 17, 18];
        let mut stream =
            Stream { bytes: Vec::with_capacity(1_024), pending: 0, pending_bits: 0, adler_low: 1, adler_high: 0 };
        stream.bytes.extend(ZLIB_HEADER);
        // The fields BFINAL, BTYPE (dynamic codes), HLIT, HDIST and HCLEN of section 3.2.7.
        for (value, bits) in [(1, 1), (2, 2), (286 - 257, 5), (16 - 1, 5), (18 - 4, 4)] {
            stream.number(value, bits);
        }
        for symbol in [16, 17, 18, 0, 8, 7, 9, 6, 10, 5, 11, 4, 12, 3, 13, 2, 14, 1] {
            stream.number(if USED.contains(&symbol) { 3 } else { 0 }, 3);
        }
        // The code lengths of the table above, in the order of their symbols.
        for (symbol, count) in [(2, 1), (18, 2), (1, 1), (6, 1), (7, 28), (6, 1), (4, 16)] {
            for _ in 0..count {
                stream.code(USED.partition_point(|used| *used < symbol), 3);
                if symbol == 18 {
                    stream.number(127 - 11, 7);
                }
            }
        }
        stream
    }

    /// Writes a row as literals, and then repeats it by back-references until there are `count` rows.
    fn rows(&mut self, row: &[u8], count: usize) {
        let (mut sum, mut weighted) = (0, 0);
        for bytes in row.chunks(16) {
            let (mut codes, mut bits) = (0, 0);
            for byte in bytes {
                codes |= usize::from(*byte == DARK) << bits;
                bits += 1 + u32::from(*byte == DARK);
                sum += u64::from(*byte);
                weighted += sum;
            }
            self.number(codes, bits);
        }
        for _ in 0..count {
            self.adler_high += self.adler_low * row.len() as u64 + weighted;
            self.adler_low += sum;
        }
        let mut left = (count - 1) * row.len();
        while left > 0 {
            let length = if left > COPY_MAX { COPY_MAX.min(left - COPY_MIN) } else { left };
            if length == COPY_MAX {
                self.code(0b11_0001, 6);
            } else {
                self.ranged(length - COPY_MIN, 2, 0b110_0100, 7);
            }
            self.ranged(row.len() - 1, 1, 0, 4);
            left -= length;
        }
    }

    /// Writes a length or a distance: a symbol for its magnitude and next `precision` bits, and then its other bits.
    fn ranged(&mut self, value: usize, precision: u32, first_code: usize, bits: u32) {
        let extra = value.max(1).ilog2().saturating_sub(precision);
        self.code(first_code + ((extra as usize) << precision) + (value >> extra), bits);
        self.number(value % (1 << extra), extra);
    }

    /// Huffman codes start with their highest bit, and numbers with their lowest.
    fn code(&mut self, code: usize, bits: u32) {
        self.number(code.reverse_bits() >> (usize::BITS - bits), bits);
    }

    fn number(&mut self, value: usize, bits: u32) {
        self.pending |= (value as u64) << self.pending_bits;
        self.pending_bits += bits;
        if self.pending_bits >= 32 {
            self.bytes.extend((self.pending as u32).to_le_bytes());
            self.pending >>= 32;
            self.pending_bits -= 32;
        }
    }

    fn finish(mut self) -> Vec<u8> {
        self.code(0b11_0000, 6);
        self.bytes.extend(&self.pending.to_le_bytes()[..self.pending_bits.div_ceil(8) as usize]);
        for sum in [self.adler_high, self.adler_low] {
            self.bytes.extend(((sum % ADLER_MODULUS) as u16).to_be_bytes());
        }
        self.bytes
    }
}

#[cfg(test)]
mod tests {
    use std::io::Read as _;

    use super::*;

    fn inflate(compressed: &[u8]) -> Vec<u8> {
        let mut bytes = Vec::new();
        flate2::read::ZlibDecoder::new(compressed).read_to_end(&mut bytes).unwrap();
        bytes
    }

    #[test]
    fn rows_of_every_width_are_read_back() {
        for width in 29..=186 {
            let row = Vec::from_iter((0..width).map(|at| [DARK, LIGHT, LIGHT][at % 3]));
            let mut stream = Stream::new();
            stream.rows(&row, 32);
            stream.rows(&row, 8);
            assert_eq!(inflate(&stream.finish()), row.repeat(40));
        }
    }

    #[test]
    fn picture_has_the_modules_within_a_quiet_zone() {
        let code = "aB3/".repeat(31);
        let bitmap = Bitmap::of_code(&code).unwrap();
        assert!(bitmap.side == 8 * 57 && bitmap.compressed.len() < 900);
        let mut expected = [&[0][..], &[LIGHT; 57]].concat().repeat(8 * 57);
        for (y, row) in (4..).zip(Matrix::new(code.as_bytes()).unwrap().rows()) {
            for (x, _) in (4..).zip(row).filter(|it| *it.1) {
                (0..8).for_each(|line| expected[(8 * y + line) * 58 + 1 + x] = DARK);
            }
        }
        assert_eq!(inflate(&bitmap.compressed), expected);
    }
}
