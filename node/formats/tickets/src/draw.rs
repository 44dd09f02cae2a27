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

/// Draws a code as a QR code in SVG. Returns `None` if it is too long for one.
pub fn svg(code: &str) -> Option<String> {
    let qr = QrCode::with_error_correction_level(code, EcLevel::M).ok()?;
    let mut renderer = qr.render::<svg::Color<'_>>();
    Some(renderer.min_dimensions(SIZE, SIZE).build())
}

/// Draws a code as a QR code in PNG, with eight pixels to a module. Returns `None` if it is too long for one.
pub fn png(code: &str) -> Option<Vec<u8>> {
    let Bitmap { side, compressed } = Bitmap::of_code(code)?;
    Some(png_file(side, side, [1, 0], compressed))
}

/// Encodes a square greyscale PNG from rows that each start with their filter type.
pub(crate) fn grey_png(side: u32, bit_depth: u8, rows: &[u8]) -> Vec<u8> {
    encode_png((side, side), [bit_depth, 0], rows)
}

/// Encodes a PNG whose `format` is the bit depth and the colour type.
pub(crate) fn encode_png(size: (u32, u32), format: [u8; 2], rows: &[u8]) -> Vec<u8> {
    png_file(size.0, size.1, format, zlib(rows))
}

fn png_file(width: u32, height: u32, format: [u8; 2], compressed: Vec<u8>) -> Vec<u8> {
    // The zeros select standard compression and filtering, and no interlacing.
    let header = [&width.to_be_bytes()[..], &height.to_be_bytes(), &format, &[0; 3]].concat();
    let mut png = PNG_SIGNATURE.to_vec();
    for (kind, content) in [(b"IHDR", header), (b"IDAT", compressed), (b"IEND", Vec::new())] {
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
