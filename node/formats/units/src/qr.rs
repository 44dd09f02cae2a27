//! The modules of a QR code, for pages, emails and PDFs.
//!
//! The mask is fixed, because a signed code looks random under each of them. So all codes of one size share a template,
//! and only their data is drawn.

use std::sync::OnceLock;

use qrcode::bits::Bits;
use qrcode::canvas::{Canvas, MaskPattern, Module};
use qrcode::{Color, EcLevel, Version, ec};

const VERSIONS: usize = 40;
/// The column of the vertical timing pattern, which the data skips.
const TIMING_COLUMN: i16 = 6;

/// A QR code without its quiet zone.
pub struct Matrix {
    width: usize,
    modules: Vec<bool>,
}

struct Template {
    /// The code whose bits are all 0.
    blank: Vec<bool>,
    /// The module of each bit.
    positions: Vec<u16>,
    blocks: Blocks,
}

/// Splits the data into blocks, and computes their Reed-Solomon error correction with one lookup for each byte.
struct Blocks {
    count: usize,
    /// The length of each block's correction, which is at most 30.
    correction_bytes: usize,
    /// The correction of each single byte, as the low and high half of a little-endian number.
    corrections: Vec<[u128; 2]>,
}

impl Matrix {
    /// Returns the smallest code with error correction level M, or `None` if the bytes do not fit into any.
    pub fn new(bytes: &[u8]) -> Option<Matrix> {
        (1..=VERSIONS).find_map(|version| Matrix::encode(bytes, version, EcLevel::M))
    }

    /// Returns a code of 29 by 29 modules, with level M if the bytes allow it, and otherwise with level L.
    pub fn of_version_3(bytes: &[u8]) -> Option<Matrix> {
        Matrix::encode(bytes, 3, EcLevel::M).or_else(|| Matrix::encode(bytes, 3, EcLevel::L))
    }

    pub fn width(&self) -> usize {
        self.width
    }

    /// Returns the rows from the top. A dark module is `true`.
    pub fn rows(&self) -> impl Iterator<Item = &[bool]> {
        self.modules.chunks(self.width)
    }

    fn encode(bytes: &[u8], number: usize, level: EcLevel) -> Option<Matrix> {
        static TEMPLATES: [OnceLock<Template>; 2 * VERSIONS] = [const { OnceLock::new() }; 2 * VERSIONS];
        let version = Version::Normal(number as i16);
        let data = padded(bytes, version, level)?;
        let template = TEMPLATES[2 * (number - 1) + usize::from(level == EcLevel::M)]
            .get_or_init(|| Template::new(version, level, data.len()));
        let codewords = template.blocks.codewords(&data);
        let mut modules = template.blank.clone();
        for (byte, positions) in codewords.iter().zip(template.positions.as_chunks::<8>().0) {
            for (bit, position) in positions.iter().enumerate() {
                modules[usize::from(*position)] ^= byte & (0x80 >> bit) != 0;
            }
        }
        Some(Matrix { width: version.width() as usize, modules })
    }
}

fn padded(bytes: &[u8], version: Version, level: EcLevel) -> Option<Vec<u8>> {
    let mut bits = Bits::new(version);
    if 8 * bytes.len() > bits.max_len(level).ok()? {
        return None;
    }
    bits.push_byte_data(bytes).ok()?;
    bits.push_terminator(level).ok()?;
    Some(bits.into_bytes())
}

impl Blocks {
    fn new(version: Version, level: EcLevel, data_bytes: usize) -> Blocks {
        // The library's tables are private, but interleaving puts the second byte after the first of every block.
        let probe = Vec::from_iter((0..data_bytes).map(|at| u8::from(at == 1)));
        let (data, correction) =
            ec::construct_codewords(&probe, version, level).expect("every normal version has every level");
        let count = data.iter().take_while(|byte| **byte == 0).count();
        let correction_bytes = correction.len() / count;
        let corrections = Vec::from_iter((0..=u8::MAX).map(|byte| {
            let mut bytes = ec::create_error_correction_code(&[byte], correction_bytes);
            bytes.resize(32, 0);
            let halves = bytes.as_chunks::<16>().0;
            [halves[0], halves[1]].map(u128::from_le_bytes)
        }));
        Blocks { count, correction_bytes, corrections }
    }

    /// Returns the interleaved blocks, followed by their interleaved corrections.
    fn codewords(&self, data: &[u8]) -> Vec<u8> {
        // If the data does not divide evenly, the last blocks have one byte more.
        let (length, first_long) = (data.len() / self.count, self.count - data.len() % self.count);
        let mut codewords = vec![0; data.len() + self.count * self.correction_bytes];
        let mut bytes = data.iter().copied();
        for block in 0..self.count {
            let (mut low, mut high) = (0_u128, 0_u128);
            let block_bytes = length + usize::from(block >= first_long);
            for (at, byte) in bytes.by_ref().take(block_bytes).enumerate() {
                let column = if at < length { block } else { block - first_long };
                codewords[at * self.count + column] = byte;
                let term = self.corrections[usize::from(byte ^ (low as u8))];
                low = ((low >> 8) | (high << 120)) ^ term[0];
                high = (high >> 8) ^ term[1];
            }
            let correction = [low, high].map(u128::to_le_bytes);
            let slots = codewords[data.len() + block..].iter_mut().step_by(self.count);
            for (slot, byte) in slots.zip(correction.as_flattened()) {
                *slot = *byte;
            }
        }
        codewords
    }
}

impl Template {
    fn new(version: Version, level: EcLevel, data_bytes: usize) -> Template {
        let (mut canvas, width) = (Canvas::new(version, level), version.width());
        canvas.draw_all_functional_patterns();
        // The bits fill pairs of columns from the right, upwards and downwards in turn.
        let columns = Vec::from_iter((0..width).rev().filter(|x| *x != TIMING_COLUMN));
        let mut positions = Vec::new();
        for (pair, is_upwards) in columns.chunks(2).zip([true, false].into_iter().cycle()) {
            for step in 0..width {
                let y = if is_upwards { width - 1 - step } else { step };
                let empty = pair.iter().filter(|x| canvas.get(**x, y) == Module::Empty);
                positions.extend(empty.map(|x| (y * width + x) as u16));
            }
        }
        Template { blank: masked(canvas), positions, blocks: Blocks::new(version, level, data_bytes) }
    }
}

fn masked(mut canvas: Canvas) -> Vec<bool> {
    canvas.apply_mask(MaskPattern::DiagonalLines);
    canvas.into_colors().into_iter().map(|color| color == Color::Dark).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn template_gives_the_modules_that_the_library_draws() {
        for (number, level) in (1..=VERSIONS).map(|it| (it, EcLevel::M)).chain([(3, EcLevel::L)]) {
            let bytes = Vec::from_iter((0..12 * number).map(|it| (it * 37) as u8));
            let version = Version::Normal(number as i16);
            let data = padded(&bytes, version, level).unwrap();
            let (data, correction) = ec::construct_codewords(&data, version, level).unwrap();
            let mut canvas = Canvas::new(version, level);
            canvas.draw_all_functional_patterns();
            canvas.draw_data(&data, &correction);
            assert_eq!(Matrix::encode(&bytes, number, level).unwrap().modules, masked(canvas));
        }
    }

    #[test]
    fn code_has_the_smallest_size_that_holds_its_bytes() {
        let width = |length| Matrix::new(&vec![b'a'; length]).map(|it| it.width());
        assert_eq!([14, 15, 2_331, 2_332].map(width), [Some(21), Some(25), Some(177), None]);
        assert!(Matrix::of_version_3(&[0; 53]).is_some() && Matrix::of_version_3(&[0; 54]).is_none());
    }
}
