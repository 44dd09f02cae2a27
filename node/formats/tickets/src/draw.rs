//! Renders ticket codes as QR codes, in SVG and PNG.

use std::sync::Mutex;

use flate2::Crc;
use libdeflater::{CompressionLvl, Compressor};
use onsale_units::lock;
use qrcode::render::svg;
use qrcode::{EcLevel, QrCode};

use crate::bitmap::Bitmap;

/// The minimum width and height of an SVG, in pixels.
const SIZE: u32 = 240;

/// The first bytes of every PNG file.
pub(crate) const PNG_SIGNATURE: &[u8] = b"\x89PNG\r\n\x1a\n";
/// The pixel formats of PNG, as a bit depth and a colour type.
const GREY_1_BIT: [u8; 2] = [1, 0];
pub(crate) const GREY_8_BIT: [u8; 2] = [8, 0];
pub(crate) const RGB_8_BIT: [u8; 2] = [8, 2];

/// Draws a code as a QR code in SVG. Returns `None` if it is too long for one.
pub fn svg(code: &str) -> Option<String> {
    let qr = QrCode::with_error_correction_level(code, EcLevel::M).ok()?;
    let mut renderer = qr.render::<svg::Color<'_>>();
    Some(renderer.min_dimensions(SIZE, SIZE).build())
}

/// Draws a code as a QR code in PNG, with eight pixels to a module. Returns `None` if it is too long for one.
pub fn png(code: &str) -> Option<Vec<u8>> {
    let Bitmap { side, compressed } = Bitmap::of_code(code)?;
    Some(png_file(side, side, GREY_1_BIT, compressed))
}

/// Returns a PNG file. `compressed` is the zlib stream of the rows, each of which starts with its filter type.
pub(crate) fn png_file(width: u32, height: u32, format: [u8; 2], compressed: Vec<u8>) -> Vec<u8> {
    // The zeros select standard compression and filtering, and no interlacing.
    let header = [&width.to_be_bytes()[..], &height.to_be_bytes(), &format, &[0; 3]].concat();
    let mut png = PNG_SIGNATURE.to_vec();
    for (kind, content) in [(b"IHDR", header), (b"IDAT", compressed), (b"IEND", Vec::new())] {
        push_png_chunk(&mut png, kind, &content);
    }
    png
}

pub(crate) fn push_png_chunk(png: &mut Vec<u8>, kind: &[u8; 4], content: &[u8]) {
    let chunk = [&kind[..], content].concat();
    let mut crc = Crc::new();
    crc.update(&chunk);
    png.extend((content.len() as u32).to_be_bytes());
    png.extend(chunk);
    png.extend(crc.sum().to_be_bytes());
}

pub(crate) fn zlib(bytes: &[u8]) -> Vec<u8> {
    const IDLE_MAX: usize = 8;
    // An encoder allocates 200 kB. These are shared, because each connection to a mail server has a thread.
    static IDLE: Mutex<Vec<Compressor>> = Mutex::new(Vec::new());
    let pooled = lock(&IDLE).pop();
    let level = CompressionLvl::new(1).unwrap_or_default();
    let mut encoder = pooled.unwrap_or_else(|| Compressor::new(level));
    let mut compressed = vec![0; encoder.zlib_compress_bound(bytes.len())];
    let length = encoder.zlib_compress(bytes, &mut compressed);
    compressed.truncate(length.expect("the buffer has the size of the worst case"));
    compressed.shrink_to_fit();
    let mut idle = lock(&IDLE);
    if idle.len() < IDLE_MAX {
        idle.push(encoder);
    }
    compressed
}
