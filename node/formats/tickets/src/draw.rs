//! Renders ticket codes as QR codes, in SVG and PNG.

use std::io::Write as _;
use std::sync::{Mutex, PoisonError};

use flate2::write::ZlibEncoder;
use flate2::{Compression, Crc};
use qrcode::canvas::{Canvas, MaskPattern};
use qrcode::render::svg;
use qrcode::{Color, EcLevel, QrCode, bits, ec};

/// The minimum width and height of an SVG, in pixels.
const SIZE: u32 = 240;

/// The light margin that scanners need around a QR code, in modules.
pub(crate) const QUIET_ZONE: usize = 4;

/// The first bytes of every PNG file.
pub(crate) const PNG_SIGNATURE: &[u8] = b"\x89PNG\r\n\x1a\n";

/// Draws a code as a QR code in SVG. Returns `None` if it is too long for one.
pub fn svg(code: &str) -> Option<String> {
    let qr = QrCode::with_error_correction_level(code, EcLevel::M).ok()?;
    let mut renderer = qr.render::<svg::Color<'_>>();
    Some(renderer.min_dimensions(SIZE, SIZE).build())
}

/// Draws a code as a QR code in PNG, with eight pixels to a module. Returns `None` if it is too long for one.
pub fn png(code: &str) -> Option<Vec<u8>> {
    let (width, modules) = modules(code)?;
    let side = width + 2 * QUIET_ZONE;
    // At one bit per pixel, a module is one byte wide. Each row starts with its PNG filter type, 0 for none.
    let mut blank = vec![0xff; 1 + side];
    blank[0] = 0;
    let margin = blank.repeat(8 * QUIET_ZONE);
    let mut rows = margin.clone();
    for line in modules.chunks(width) {
        let mut row = blank.clone();
        for (byte, module) in row[1 + QUIET_ZONE..].iter_mut().zip(line) {
            *byte = module.select(0, 0xff);
        }
        rows.extend(row.repeat(8));
    }
    rows.extend(margin);
    Some(grey_png(8 * side as u32, 1, &rows))
}

/// Returns the width of a code's QR symbol, and its modules row by row.
///
/// The mask is fixed. Scoring all eight would take most of the time of an email, and a signed code looks random under
/// each of them.
pub(crate) fn modules(code: &str) -> Option<(usize, Vec<Color>)> {
    let bits = bits::encode_auto(code.as_bytes(), EcLevel::M).ok()?;
    let version = bits.version();
    let (data, correction) =
        ec::construct_codewords(&bits.into_bytes(), version, EcLevel::M).ok()?;
    let mut canvas = Canvas::new(version, EcLevel::M);
    canvas.draw_all_functional_patterns();
    canvas.draw_data(&data, &correction);
    canvas.apply_mask(MaskPattern::DiagonalLines);
    Some((version.width() as usize, canvas.into_colors()))
}

/// Encodes a square greyscale PNG from rows that each start with their filter type.
pub(crate) fn grey_png(side: u32, bit_depth: u8, rows: &[u8]) -> Vec<u8> {
    encode_png((side, side), [bit_depth, 0], rows)
}

/// Encodes a PNG whose `format` is the bit depth and the colour type.
pub(crate) fn encode_png((width, height): (u32, u32), format: [u8; 2], rows: &[u8]) -> Vec<u8> {
    // The zeros select standard compression and filtering, and no interlacing.
    let header = [
        &width.to_be_bytes()[..],
        &height.to_be_bytes(),
        &format,
        &[0; 3],
    ]
    .concat();
    let mut png = PNG_SIGNATURE.to_vec();
    for (kind, content) in [
        (b"IHDR", header),
        (b"IDAT", zlib(rows)),
        (b"IEND", Vec::new()),
    ] {
        let chunk = [&kind[..], &content].concat();
        let mut crc = Crc::new();
        crc.update(&chunk);
        png.extend((content.len() as u32).to_be_bytes());
        png.extend(chunk);
        png.extend(crc.sum().to_be_bytes());
    }
    png
}

pub(crate) fn zlib(bytes: &[u8]) -> Vec<u8> {
    const IDLE_MAX: usize = 8;
    // An encoder allocates 300 kB. These are shared, because each email is rendered on a new thread.
    static IDLE: Mutex<Vec<ZlibEncoder<Vec<u8>>>> = Mutex::new(Vec::new());
    let lock = || IDLE.lock().unwrap_or_else(PoisonError::into_inner);
    let pooled = lock().pop();
    let mut encoder = pooled.unwrap_or_else(|| ZlibEncoder::new(Vec::new(), Compression::fast()));
    let compressed = encoder
        .write_all(bytes)
        .and_then(|()| encoder.reset(Vec::new()));
    let mut idle = lock();
    if idle.len() < IDLE_MAX {
        idle.push(encoder);
    }
    compressed.expect("writing to memory cannot fail")
}
