//! Draws the default icon for wallet passes: a white ticket on a dark square.

use crate::draw::{GREY_8_BIT, png_file, zlib};

/// The icon's width and height in points.
const SIDE: u32 = 29;

/// Returns the icon as PNG, with `scale` pixels to a point.
pub fn draw(scale: u32) -> Vec<u8> {
    let side = SIDE * scale;
    let mut rows = Vec::new();
    for y in 0..side {
        // Each PNG row starts with its filter type, and 0 means none.
        rows.push(0);
        let pixels = (0..side).map(|x| is_ticket(x / scale, y / scale));
        rows.extend(pixels.map(|is_white| if is_white { 0xff_u8 } else { 0x28 }));
    }
    png_file(side, side, GREY_8_BIT, zlib(&rows))
}

fn is_ticket(x: u32, y: u32) -> bool {
    let (across, down) = (x.abs_diff(SIDE / 2), y.abs_diff(SIDE / 2));
    let is_notch = across.abs_diff(11).pow(2) + down.pow(2) < 8;
    across <= 10 && down <= 6 && !is_notch
}
