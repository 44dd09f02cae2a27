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
        static TEMPLATES: [OnceLock<Template>; 2 * VERSIONS] =
            [const { OnceLock::new() }; 2 * VERSIONS];
        let version = Version::Normal(number as i16);
        let (data, correction) = codewords(bytes, version, level)?;
        let template = TEMPLATES[2 * (number - 1) + usize::from(level == EcLevel::M)]
            .get_or_init(|| Template::new(version, level));
        let mut modules = template.blank.clone();
        for (byte, positions) in data
            .iter()
            .chain(&correction)
            .zip(template.positions.as_chunks::<8>().0)
        {
            for (bit, position) in positions.iter().enumerate() {
                modules[usize::from(*position)] ^= byte & (0x80 >> bit) != 0;
            }
        }
        Some(Matrix {
            width: version.width() as usize,
            modules,
        })
    }
}

/// Returns the data and its error correction, if they fit.
fn codewords(bytes: &[u8], version: Version, level: EcLevel) -> Option<(Vec<u8>, Vec<u8>)> {
    let mut bits = Bits::new(version);
    if 8 * bytes.len() > bits.max_len(level).ok()? {
        return None;
    }
    bits.push_byte_data(bytes).ok()?;
    bits.push_terminator(level).ok()?;
    ec::construct_codewords(&bits.into_bytes(), version, level).ok()
}

impl Template {
    fn new(version: Version, level: EcLevel) -> Template {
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
        Template {
            blank: masked(canvas),
            positions,
        }
    }
}

fn masked(mut canvas: Canvas) -> Vec<bool> {
    canvas.apply_mask(MaskPattern::DiagonalLines);
    canvas
        .into_colors()
        .into_iter()
        .map(|it| it == Color::Dark)
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn template_gives_the_modules_that_the_library_draws() {
        for (number, level) in (1..=VERSIONS)
            .map(|it| (it, EcLevel::M))
            .chain([(3, EcLevel::L)])
        {
            let bytes = Vec::from_iter((0..12 * number).map(|it| (it * 37) as u8));
            let version = Version::Normal(number as i16);
            let (data, correction) = codewords(&bytes, version, level).unwrap();
            let mut canvas = Canvas::new(version, level);
            canvas.draw_all_functional_patterns();
            canvas.draw_data(&data, &correction);
            assert_eq!(
                Matrix::encode(&bytes, number, level).unwrap().modules,
                masked(canvas)
            );
        }
    }

    #[test]
    fn code_has_the_smallest_size_that_holds_its_bytes() {
        let width = |length| Matrix::new(&vec![b'a'; length]).map(|it| it.width());
        assert_eq!(
            [14, 15, 2_331, 2_332].map(width),
            [Some(21), Some(25), Some(177), None]
        );
        assert!(
            Matrix::of_version_3(&[0; 53]).is_some() && Matrix::of_version_3(&[0; 54]).is_none()
        );
    }
}
